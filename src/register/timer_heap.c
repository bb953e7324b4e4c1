/* SPDX-License-Identifier: MIT */
/* timer_heap.c -- see timer_heap.h. */
#include "timer_heap.h"

#include <assert.h>
#include <stdlib.h>

#include "array.h"

void timer_heap_release(struct timer_heap *heap)
{
    free(heap->nodes);
    *heap = (struct timer_heap){.nodes = NULL};
}

bool timer_heap_reserve(struct timer_heap *heap, uint32_t count)
{
    return ARRAY_RESERVE(heap->nodes, heap->room, count, 16);
}

static bool timer_is_before(const struct timer_node *a, const struct timer_node *b)
{
    return a->at_ns != b->at_ns ? a->at_ns < b->at_ns : a->order < b->order;
}

static void timer_heap_put(struct timer_heap *heap, uint32_t place, struct timer_node *node)
{
    heap->nodes[place - 1] = node;
    node->place = place;
}

static void timer_heap_sift_up(struct timer_heap *heap, struct timer_node *node)
{
    uint32_t place = node->place;

    while (place > 1 && timer_is_before(node, heap->nodes[place / 2 - 1])) {
        timer_heap_put(heap, place, heap->nodes[place / 2 - 1]);
        place /= 2;
    }
    timer_heap_put(heap, place, node);
}

static void timer_heap_sift_down(struct timer_heap *heap, struct timer_node *node)
{
    uint32_t place = node->place;

    while (2 * place <= heap->count) {
        uint32_t child = 2 * place;

        if (child < heap->count && timer_is_before(heap->nodes[child], heap->nodes[child - 1]))
            child++;
        if (!timer_is_before(heap->nodes[child - 1], node))
            break;
        timer_heap_put(heap, place, heap->nodes[child - 1]);
        place = child;
    }
    timer_heap_put(heap, place, node);
}

void timer_set(struct timer_heap *heap, struct timer_node *node, uint64_t at_ns)
{
    if (node->place == 0) {
        assert(heap->count < heap->room);
        heap->count++;
        timer_heap_put(heap, heap->count, node);
    }
    node->at_ns = at_ns;
    node->order = ++heap->order;
    timer_heap_sift_up(heap, node);
    timer_heap_sift_down(heap, node);
}

void timer_stop(struct timer_heap *heap, struct timer_node *node)
{
    struct timer_node *last;
    uint32_t place = node->place;

    if (place == 0)
        return;
    assert(heap->nodes[place - 1] == node);
    last = heap->nodes[--heap->count];
    node->place = 0;
    if (last == node)
        return;
    timer_heap_put(heap, place, last);
    timer_heap_sift_up(heap, last);
    timer_heap_sift_down(heap, last);
}

struct timer_node *timer_first(const struct timer_heap *heap)
{
    return heap->count == 0 ? NULL : heap->nodes[0];
}
