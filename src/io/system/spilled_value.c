/* SPDX-License-Identifier: MIT */
/* spilled_value.c -- see spilled_value.h. */
#include "spilled_value.h"

#include <assert.h>
#include <string.h>

struct spilled_value {
    struct decree_value value; /* first */
    struct spill_heap *heap;
    uint8_t bytes[];
};

static void spilled_value_release(struct decree_value *value)
{
    struct spilled_value *spilled = (struct spilled_value *)value;

    assert(value->data == spilled->bytes);
    (void)spill_heap_resize(spilled->heap, spilled, 0);
}

struct decree_value *spilled_value(struct spill_heap *heap, struct decree_value *value)
{
    struct spilled_value *spilled = heap != NULL && value != NULL && value->size > 0
                                        ? spill_heap_in_file(heap, sizeof(*spilled) + value->size)
                                        : NULL;

    if (spilled == NULL)
        return decree_value_ref(value);
    spilled->value = (struct decree_value){
        .refs = 1, .size = value->size, .data = spilled->bytes, .release = spilled_value_release};
    spilled->heap = heap;
    memcpy(spilled->bytes, value->data, value->size);
    return &spilled->value;
}
