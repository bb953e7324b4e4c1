/* SPDX-License-Identifier: MIT */
/* sized.c -- copies public structs that begin with their size; see sized.h. */
#include "sized.h"

#include <assert.h>
#include <string.h>

#include <decree/error.h>

#include "sentence.h"

/* A struct_size above this is refused, because it suggests that the program has not initialized
 * that field. */
#define STRUCT_BYTES_MAX 4096u

static bool size_is_plausible(size_t size)
{
    return size >= sizeof(size_t) && size <= STRUCT_BYTES_MAX && size % sizeof(size_t) == 0;
}

int sized_copy_in(void *ret_own, size_t own_size, const void *given, const char *name,
                  char *sentence)
{
    const unsigned char *bytes = given;
    char ignored[SENTENCE_BYTES];
    size_t size = sizeof(size_t);

    assert(size_is_plausible(own_size));
    if (sentence == NULL)
        sentence = ignored;
    if (given != NULL)
        memcpy(&size, given, sizeof(size));
    if (!size_is_plausible(size))
        return sentence_fail(sentence, DECREE_INVALID,
                             "struct_size is %zu; set it to sizeof(struct %s)", size, name);
    for (size_t at = own_size; at < size; at++)
        if (bytes[at] != 0)
            return sentence_fail(sentence, DECREE_INVALID,
                                 "struct %s sets a field at byte %zu, which this release of "
                                 "libdecree does not know; install a later one",
                                 name, at);
    memset(ret_own, 0, own_size);
    if (given != NULL)
        memcpy(ret_own, given, size < own_size ? size : own_size);
    memcpy(ret_own, &own_size, sizeof(own_size));
    return 0;
}

int sized_copy_out(void *ret_given, const void *own, size_t own_size)
{
    size_t size;

    assert(size_is_plausible(own_size));
    memcpy(&size, ret_given, sizeof(size));
    if (!size_is_plausible(size))
        return DECREE_INVALID;
    memset(ret_given, 0, size);
    memcpy(ret_given, own, size < own_size ? size : own_size);
    memcpy(ret_given, &size, sizeof(size));
    return 0;
}
