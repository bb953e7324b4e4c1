/* SPDX-License-Identifier: MIT */
/* holdback.c -- a ring of early messages for each origin that needs one; see holdback.h. */
#include "holdback.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

void holdback_init(struct holdback *holdback)
{
    assert(holdback != NULL);
    memset(holdback, 0, sizeof(*holdback));
}

void early_message_unref(struct early_message *held)
{
    if (held == NULL)
        return;
    assert(held->refs > 0);
    if (--held->refs == 0)
        free(held);
}

static void drop_held(struct holdback_origin *origin)
{
    for (uint32_t i = 0; origin->count > 0; i++) {
        assert(i < HOLDBACK_WINDOW);
        if (origin->ring[i] == NULL)
            continue;
        early_message_unref(origin->ring[i]);
        origin->ring[i] = NULL;
        origin->count--;
    }
}

void holdback_release(struct holdback *holdback)
{
    for (uint32_t id = 0; id <= DECREE_MEMBERS_MAX; id++) {
        drop_held(&holdback->origins[id]);
        free(holdback->origins[id].ring);
    }
    early_message_unref(holdback->given);
    holdback_init(holdback);
}

static struct early_message **place_of(struct holdback_origin *origin, uint64_t sequence)
{
    assert(origin->ring != NULL);
    return &origin->ring[sequence & (HOLDBACK_WINDOW - 1)];
}

/* Keeps a copy of an early message. Returns false without memory. */
static bool hold(struct holdback *holdback, struct holdback_origin *origin,
                 const struct envelope *message)
{
    struct early_message **place, *held;

    if (origin->ring == NULL)
        origin->ring = calloc(HOLDBACK_WINDOW, sizeof(struct early_message *));
    if (origin->ring == NULL)
        return false;
    place = place_of(origin, message->sequence);
    if (*place != NULL) {
        holdback->dropped++;
        return true;
    }
    held = calloc(1, sizeof(*held) + message->size);
    if (held == NULL)
        return false;
    held->refs = 1;
    held->size = message->size;
    if (message->size > 0)
        memcpy(held->message, message->message, message->size);
    *place = held;
    origin->count++;
    return true;
}

static void begin_incarnation(struct holdback *holdback, struct holdback_origin *origin,
                              uint64_t incarnation)
{
    holdback->dropped += origin->count;
    drop_held(origin);
    origin->incarnation = incarnation;
    origin->next = 1;
}

bool holdback_take_in(struct holdback *holdback, const uint8_t *command, uint32_t size)
{
    struct holdback_origin *origin;
    struct envelope message;

    assert(holdback->ready.origin == 0 && holdback->current == 0);
    if (!envelope_read(&message, command, size)) {
        holdback->dropped++;
        return true;
    }
    origin = &holdback->origins[message.origin];
    if (message.incarnation > origin->incarnation)
        begin_incarnation(holdback, origin, message.incarnation);
    if (message.incarnation < origin->incarnation || message.sequence < origin->next ||
        message.sequence - origin->next >= HOLDBACK_WINDOW) {
        holdback->dropped++;
        return true;
    }
    if (message.sequence > origin->next)
        return hold(holdback, origin, &message);
    holdback->ready = message;
    holdback->current = message.origin;
    return true;
}

/* Takes the current origin's next message out of its ring of early messages. Returns false if that
 * message has not arrived yet. */
static bool next_held(struct holdback *holdback, struct envelope *ret_message)
{
    struct holdback_origin *origin = &holdback->origins[holdback->current];
    struct early_message **place;

    if (origin->count == 0)
        return false;
    place = place_of(origin, origin->next);
    if (*place == NULL)
        return false;
    holdback->given = *place;
    *place = NULL;
    origin->count--;
    *ret_message = (struct envelope){.origin = holdback->current,
                                     .incarnation = origin->incarnation,
                                     .sequence = origin->next,
                                     .message = holdback->given->message,
                                     .size = holdback->given->size};
    return true;
}

bool holdback_next(struct holdback *holdback, struct envelope *ret_message)
{
    early_message_unref(holdback->given);
    holdback->given = NULL;
    if (holdback->current == 0)
        return false;
    if (holdback->ready.origin != 0) {
        *ret_message = holdback->ready;
        holdback->ready = (struct envelope){.origin = 0};
    } else if (!next_held(holdback, ret_message)) {
        holdback->current = 0;
        return false;
    }
    holdback->origins[holdback->current].next++;
    return true;
}

void holdback_restore(struct holdback *holdback, decree_node_id origin, uint64_t incarnation,
                      uint64_t next)
{
    assert(origin >= 1 && origin <= DECREE_MEMBERS_MAX);
    assert(next >= 1);
    holdback->origins[origin].incarnation = incarnation;
    holdback->origins[origin].next = next;
}

bool holdback_restore_held(struct holdback *holdback, const struct envelope *message)
{
    struct holdback_origin *origin = &holdback->origins[message->origin];

    assert(message->sequence > origin->next);
    assert(message->sequence - origin->next < HOLDBACK_WINDOW);
    return hold(holdback, origin, message);
}
