/* SPDX-License-Identifier: MIT */
/* request_inflate.h -- decompresses clients' requests with zlib. It is not in io/rpc/, because
 * members do not compress their messages, and libdecree then needs no zlib. */
#ifndef DECREE_SERVER_REQUEST_INFLATE_H
#define DECREE_SERVER_REQUEST_INFLATE_H

#include "byte_buffer.h"

/* Decompresses a request into `out`. It serves as inflate() of struct grpc_port_options. */
[[nodiscard]] int request_inflate(struct byte_buffer *out, const uint8_t *data, uint32_t size,
                                  uint32_t bytes_max);

#endif
