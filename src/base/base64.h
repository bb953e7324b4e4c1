/* SPDX-License-Identifier: MIT */
/* base64.h -- encodes bytes as text, as the JSON form of protobuf does (RFC 4648).
 *
 * The encoder writes the standard alphabet, with padding. The decoder accepts the standard and the
 * URL alphabet, even mixed, with or without padding. Bits that are left over must be zero.
 */
#ifndef DECREE_BASE_BASE64_H
#define DECREE_BASE_BASE64_H

#include <stddef.h>
#include <stdint.h>

/* Returns the number of characters that encode size bytes. */
static inline size_t base64_encoded_size(size_t size)
{
    return size / 3 * 4 + (size % 3 != 0 ? 4 : 0);
}

/* Returns an upper bound for the number of bytes that size characters encode. */
static inline size_t base64_decoded_size_max(size_t size)
{
    return size / 4 * 3 + 3;
}

/* Encodes `size` bytes as base64_encoded_size(size) characters, without a final zero byte. */
void base64_encode(char *text, const uint8_t *data, size_t size);

/* Decodes a text. `data` must have room for base64_decoded_size_max(size) bytes. Returns false if
 * the text is not base64. */
bool base64_decode(uint8_t *data, size_t *ret_size, const char *text, size_t size);

#endif
