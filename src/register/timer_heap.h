/* SPDX-License-Identifier: MIT */
/* timer_heap.h -- a binary heap of timers, embedded in the structs that they belong to.
 *
 * Timers with equal times expire in the order in which they were set, so that a simulation can be
 * repeated.
 */
#ifndef DECREE_REGISTER_TIMER_HEAP_H
#define DECREE_REGISTER_TIMER_HEAP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct timer_node { /* all zero: not set */
    uint64_t at_ns;
    uint64_t order;
    uint32_t place; /* its place in the heap, from 1; 0 if it is not in the heap */
    int kind;       /* For the owner of the timer; the heap does not read it. */
};

struct timer_heap { /* all zero: empty */
    struct timer_node **nodes;
    uint32_t count, room;
    uint64_t order;
};

void timer_heap_release(struct timer_heap *heap);

/* Makes room for count timers in all. Returns false if memory runs out. */
bool timer_heap_reserve(struct timer_heap *heap, uint32_t count);

/* Sets the timer, or changes its time. Room must have been reserved. */
void timer_set(struct timer_heap *heap, struct timer_node *node, uint64_t at_ns);

/* Stops the timer. Does nothing if the timer is not set. */
void timer_stop(struct timer_heap *heap, struct timer_node *node);

/* Returns the timer that expires first, or NULL. */
struct timer_node *timer_first(const struct timer_heap *heap);

#endif
