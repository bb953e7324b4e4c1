/* SPDX-License-Identifier: MIT */
/* fuzz.h -- what all fuzzers share. Each file fuzz_NAME.c is one program. Under `make fuzz`,
 * libFuzzer drives it. Under `make test`, it runs its seeds and the inputs in failed/NAME/.
 *
 * CHECKSUMS. In these programs every checksum is the same number, for writers and readers alike.
 * So a mutated input still passes all checks of checksums, and reaches the code behind them.
 *
 * PARTS. Most inputs are a list of parts. A part is one byte for its kind, then its contents,
 * and then the mark FUZZ_PART_END. Parts have no length field, so a mutation can grow or shrink
 * one part without breaking the later ones.
 */
#ifndef DECREE_TESTS_FUZZ_H
#define DECREE_TESTS_FUZZ_H

#include "byte_buffer.h"
#include "bytes.h"

#define FUZZ_PART_END "\xf5\xfa\xf5"
#define FUZZ_COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* ---- each fuzzer defines the next two functions ---- */

/* Takes any bytes, and asserts what must hold. Returns true if the parsers have accepted all of them. */
bool fuzz_take(const uint8_t *data, size_t size);

/* Calls fuzz_seed() with inputs that fuzz_take() accepts. */
void fuzz_make_seeds(void);

/* ---- helpers for the fuzzers ---- */

void fuzz_seed(const struct byte_buffer *input);

/* Adds a seed that consists of one part. */
void fuzz_seed_part(unsigned kind, const void *data, size_t size);

void fuzz_add_part(struct byte_buffer *input, unsigned kind, const void *data, size_t size);
void fuzz_add_varint(struct byte_buffer *buffer, uint64_t number);

/* A callback that gets one part of an input. `data` is a block of memory of its own, so
 * AddressSanitizer sees a read past its end. */
typedef bool fuzz_take_part(void *context, unsigned kind, const uint8_t *data, size_t size);

/* Calls take for each part. Returns true if there is one, and all calls have returned true. */
bool fuzz_each_part(const uint8_t *data, size_t size, fuzz_take_part *take, void *context);

/* Calls take with the data in portions of `portion` bytes, or all at once if that is 0. Each
 * portion has a block of memory of its own. Stops at the first error of take and returns it, or
 * else returns 0. */
int fuzz_in_portions(const uint8_t *data, size_t size, size_t portion,
                     int (*take)(void *context, const uint8_t *data, size_t size), void *context);

bool fuzz_equal(const void *a, size_t a_size, const void *b, size_t b_size);

#endif
