/* SPDX-License-Identifier: MIT */
/* sha256.h -- computes SHA-256 with OpenSSL's libcrypto, so that callers need not include OpenSSL's
 * headers. */
#ifndef DECREE_SERVER_SHA256_H
#define DECREE_SERVER_SHA256_H

#include "etcd_ports.h"

/* Returns NULL when out of memory, or if OpenSSL's configuration allows no SHA-256. */
struct sha256 *sha256_new(void);
/* Says which of the two holds, in `sentence`. Returns NOMEM for both, so that no caller takes a file for damaged. */
[[nodiscard]] int sha256_explain(char *sentence);
void sha256_free(struct sha256 *sha256); /* NULL is fine */

void sha256_add(struct sha256 *sha256, const void *data, size_t size);

/* Writes the sum of all bytes that were added. Call it only once. */
void sha256_end(struct sha256 *sha256, uint8_t sum[SHA256_BYTES]);

#endif
