/* SPDX-License-Identifier: MIT */
/* value.h -- values that share one block of memory with their bytes. */
#ifndef DECREE_BASE_VALUE_H
#define DECREE_BASE_VALUE_H

#include <assert.h>
#include <stdlib.h>

#include <decree/paxos.h>

/* These are inline forms of decree_value_ref() and decree_value_unref(), for hot code that runs
 * for every command. */
static inline struct decree_value *value_ref(struct decree_value *value)
{
    if (value == NULL)
        return NULL;
    assert(value->refs > 0 && value->refs < UINT32_MAX);
    value->refs++;
    return value;
}

static inline void value_unref(struct decree_value *value)
{
    if (value == NULL)
        return;
    assert(value->refs > 0);
    if (--value->refs == 0)
        value->release(value);
}

static inline void value_free(struct decree_value *value)
{
    free(value);
}

/* Returns the bytes of a value from value_new(), for the caller to fill. */
static inline uint8_t *value_buffer(struct decree_value *value)
{
    return (uint8_t *)(value + 1);
}

/* Returns a value with one reference and room for size bytes, or NULL if memory runs out. The
 * caller may lower its size. */
static inline struct decree_value *value_new(size_t size)
{
    struct decree_value *value = malloc(sizeof(*value) + size);

    if (value != NULL)
        *value = (struct decree_value){
            .refs = 1, .size = (uint32_t)size, .data = value_buffer(value), .release = value_free};
    return value;
}

#endif
