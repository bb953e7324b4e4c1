/* SPDX-License-Identifier: MIT */
/* sized.h -- copies the public structs that begin with their size.
 *
 * Such a struct has `size_t struct_size` as its first field, which the program sets to sizeof. It grows only at its
 * end, and 0 in a new field means the earlier behaviour. So program and library may be of different releases:
 *
 *   - If the program's struct is shorter, the library takes the missing fields as 0.
 *   - If the program's struct is longer, the extra fields must be 0, or the library refuses it.
 *
 * A released struct must not end with padding, because a field that is later added there would get undefined bytes
 * from old programs. So its last field is a pointer or a size_t. It may be a uint64_t if all other fields are too.
 */
#ifndef DECREE_BASE_SIZED_H
#define DECREE_BASE_SIZED_H

#include <stddef.h>

/* Fills all own_size bytes of ret_own from the program's struct. If given is NULL, it counts as all
 * zeros. name is the struct's name, for the error text. sentence has room for SENTENCE_BYTES, or is
 * NULL. Errors: INVALID. */
[[nodiscard]] int sized_copy_in(void *ret_own, size_t own_size, const void *given, const char *name,
                                char *sentence);

/* Fills the program's struct, whose struct_size stays as it is. Fields that the library lacks become 0. Errors:
 * INVALID, if struct_size is not set. */
[[nodiscard]] int sized_copy_out(void *ret_given, const void *own, size_t own_size);

#endif
