/* SPDX-License-Identifier: MIT */
/* value.c -- reference counts of values, and values that own a copy of their bytes. */
#include "value.h"

#include <assert.h>
#include <string.h>

struct decree_value *decree_value_ref(struct decree_value *value)
{
    return value_ref(value);
}

void decree_value_unref(struct decree_value *value)
{
    value_unref(value);
}

struct decree_value *decree_value_copy(const void *data, uint32_t size)
{
    struct decree_value *value = value_new(size);

    assert(data != NULL || size == 0);
    if (value != NULL && size > 0)
        memcpy(value_buffer(value), data, size);
    return value;
}
