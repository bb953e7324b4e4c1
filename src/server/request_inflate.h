/* SPDX-License-Identifier: MIT */
/* request_inflate.h -- inflates requests with zlib. It is not in io/rpc/, because members do not compress their
 * messages, and libdecree then needs no zlib. */
#ifndef DECREE_SERVER_REQUEST_INFLATE_H
#define DECREE_SERVER_REQUEST_INFLATE_H

#include "byte_buffer.h"

/* Implements inflate() of struct grpc_port_options. */
int request_inflate(struct byte_buffer *out, const uint8_t *data, uint32_t size,
                    uint32_t bytes_max);

#endif
