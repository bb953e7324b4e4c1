/* SPDX-License-Identifier: MIT */
/* value.h -- values that share one block of memory with their bytes. */
#ifndef DECREE_BASE_VALUE_H
#define DECREE_BASE_VALUE_H

#include <stdlib.h>

#include <decree/paxos.h>

static inline void value_free(struct decree_value *value)
{
    free(value);
}

/* The bytes of a value from value_new(), for its maker to write. */
static inline uint8_t *value_room(struct decree_value *value)
{
    return (uint8_t *)(value + 1);
}

/* Returns a value with one reference, or NULL if memory runs out. Its maker may lower the size. */
static inline struct decree_value *value_new(size_t size)
{
    struct decree_value *value = malloc(sizeof(*value) + size);

    if (value != NULL)
        *value = (struct decree_value){
            .refs = 1, .size = (uint32_t)size, .data = value_room(value), .release = value_free};
    return value;
}

#endif
