/* SPDX-License-Identifier: MIT */
/* holdback_state.h -- saves and loads the held-back messages. Saving works in slices, while more
 * messages arrive.
 *
 * Version 1. The state is a stream of elements (state_stream.h). Their heads:
 *
 *    4       "DHLD"
 *    1       1: the version
 *
 *    for each origin of which a message was decided, by id:
 *      varint  origin, from 1
 *      varint  its incarnation
 *      varint  next: the sequence to be delivered next
 *
 *      for each message that is held of it, by sequence:
 *        varint  its sequence - next, from 1 to HOLDBACK_WINDOW - 1
 *        varint  its size; the body is the message
 *
 *      varint  0: no more messages of this origin
 *
 *    varint  0: no more origins
 *    8       the checksum of the stream
 */
#ifndef DECREE_BROADCAST_HOLDBACK_STATE_H
#define DECREE_BROADCAST_HOLDBACK_STATE_H

#include "holdback.h"

/* ---- saving ---- */

struct holdback_save;

/* Begins to save the state as it is now, between two commands. Returns NULL without memory. */
struct holdback_save *holdback_save_new(const struct holdback *holdback);

/* Works like save_next of struct decree_machine. */
[[nodiscard]] int holdback_save_next(struct holdback_save *save, uint8_t *data, size_t size,
                                     size_t *ret_size);
void holdback_save_free(struct holdback_save *save);

/* ---- loading ---- */

struct holdback_load;

/* Begins to load a saved state. Returns NULL without memory. */
struct holdback_load *holdback_load_new(void);

/* Takes untrusted bytes, in portions of any size. Errors: CORRUPT, VERSION, NOMEM. */
[[nodiscard]] int holdback_load_next(struct holdback_load *load, const uint8_t *data, size_t size);

/* Replaces the state. Returns CORRUPT, and changes nothing, if the bytes are not complete. */
[[nodiscard]] int holdback_load_apply(struct holdback_load *load, struct holdback *holdback);
void holdback_load_free(struct holdback_load *load);

#endif
