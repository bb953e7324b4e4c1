/* SPDX-License-Identifier: MIT */
/* envelope.h -- encodes a broadcast message as a command of the log. A header before the message
 * identifies it.
 *
 *    1       0x42: a command for the broadcast machine
 *    varint  origin: the seat of the member that broadcast it, 1 to DECREE_MEMBERS_MAX
 *    varint  incarnation: 2^32 * the epoch of that member + a number that grows with its starts, from 1
 *    varint  sequence: 1 for the first message of the incarnation, then without holes
 *    ...     the message
 *
 * A member's id is 32 * epoch + seat (roster.h). A member that takes over a seat has a higher epoch, and
 * so a higher incarnation. To the receivers, it looks like a restart of the seat's earlier member.
 *
 * The Paxos core gives every command a similar id, which is of no use here. A state machine sees only the
 * command's bytes. And the core numbers all proposals of a node, while this sequence counts only broadcasts.
 */
#ifndef DECREE_BROADCAST_ENVELOPE_H
#define DECREE_BROADCAST_ENVELOPE_H

#include <decree/paxos.h>

#define ENVELOPE_MACHINE 0x42u
#define ENVELOPE_BYTES_MAX 26u /* An envelope puts at most this many bytes before the message. */
#define ENVELOPE_SEATS 32u
#define ENVELOPE_EPOCH_SHIFT 32u

struct envelope {
    decree_node_id origin;
    uint64_t incarnation, sequence;
    const uint8_t *message; /* points into the command */
    uint32_t size;          /* the size of the message */
};

/* Returns the id of the member that broadcast the message. */
decree_node_id envelope_member(const struct envelope *envelope);

/* Writes the header that precedes the message, and returns its size. `data` must have room for
 * ENVELOPE_BYTES_MAX bytes. */
uint32_t envelope_write(const struct envelope *envelope, uint8_t *data);

/* Decodes a command. Returns false if it is not a broadcast. The message points into the
 * command. */
bool envelope_read(struct envelope *ret_envelope, const uint8_t *command, uint32_t size);

#endif
