/* SPDX-License-Identifier: MIT */
/* value.c -- reference counts of values, and values that own a copy of their bytes. */
#include "value.h"

#include <assert.h>
#include <string.h>

struct decree_value *decree_value_ref(struct decree_value *value)
{
    if (value == NULL)
        return NULL;
    assert(value->refs > 0);
    assert(value->refs < UINT32_MAX);
    value->refs++;
    return value;
}

void decree_value_unref(struct decree_value *value)
{
    if (value == NULL)
        return;
    assert(value->refs > 0);
    if (--value->refs == 0)
        value->release(value);
}

struct decree_value *decree_value_copy(const void *data, uint32_t size)
{
    struct decree_value *value = value_new(size);

    assert(data != NULL || size == 0);
    if (value != NULL && size > 0)
        memcpy(value_room(value), data, size);
    return value;
}
