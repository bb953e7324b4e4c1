/* SPDX-License-Identifier: MIT */
/* crc32c.h -- computes the checksum that etcd's hashes use: CRC-32 with Castagnoli's polynomial. "123456789" gives
 * 0xE3069283. */
#ifndef DECREE_ETCD_CRC32C_H
#define DECREE_ETCD_CRC32C_H

#include <stddef.h>
#include <stdint.h>

struct crc32c {
    uint32_t sum; /* the checksum of the bytes so far */
    /* Entry [n][byte] is the CRC remainder of that byte followed by n zero bytes. */
    uint32_t tables[8][256];
    /* Entry [n][byte] is what becomes of that byte of a remainder after a lane of zeros (crc32c.c). */
    uint32_t skips[4][256];
};

void crc32c_init(struct crc32c *crc);
void crc32c_add(struct crc32c *crc, const uint8_t *data, size_t size);

#endif
