/* SPDX-License-Identifier: MIT */
/* bundle.h -- what the groups of one process say to those of another in one turn of the loop, as one message.
 *
 * A bundle travels like the bytes of a note (member/messages.h), so each transport can carry it: an urgent one in a
 * HEARTBEAT_ACK, any other in a DECISION. Sender and receiver are the ids of the processes; see shared_links.h.
 *
 * BYTES, as commit b8a7f54d first sends them. Numbers of 8 bytes are little-endian.
 *
 *     1 byte    version: 1
 *     8 bytes   the random number of the sender's run
 *     varint    urgent bundles for this receiver count from 1; 0: the bundle is not urgent
 *     sections, up to the end; a receiver ignores kinds that it does not know:
 *       8 bytes   key: the checksum of the group's name
 *       8 bytes   the wire id of its roster
 *       varints   kind, life (group_folders.h), the sending member, the receiving member, the size of the body
 *       ...       the body:
 *                   1 message, 2 pulse   the type of a frame of codec.h in one byte, and its payload
 *                   3 sleep              varints: round and node of the leader's ballot, the last applied slot
 *                   4 wake, 6 ask        nothing
 *                   5 absent             the varint life + 1 if the sender has another life of the group, else 0;
 *                                        wire id and life in the head are those of the receiver
 *                   7 roster             as roster_encode() writes it
 */
#ifndef DECREE_GROUPS_BUNDLE_H
#define DECREE_GROUPS_BUNDLE_H

#include <sys/uio.h>

#include "bytes.h"
#include "peer_message.h"

enum section_kind {
    SECTION_MESSAGE = 1,
    SECTION_PULSE, /* a message that a member sends even if nothing happens: a heartbeat, its answer, a note */
    SECTION_SLEEP,  /* see group_sleep.h */
    SECTION_WAKE,   /* likewise */
    SECTION_ABSENT, /* the sender does not run this member of this group */
    SECTION_ASK,    /* of a member that joins, ... */
    SECTION_ROSTER  /* ... and the answer */
};

struct section {
    uint64_t key, wire_id, life;
    uint64_t kind;
    decree_node_id from, to;
    const uint8_t *body; /* of one that was read; borrowed */
    size_t size;
};

struct bundle {
    struct decree_value value; /* first; it is complete after bundle_seal() */
    struct bundle *next;
    size_t capacity;
    bool is_urgent;
    uint8_t bytes[];
};

/* Returns a bundle without sections, which free() frees; NULL without memory. room: for sections. */
struct bundle *bundle_new(uint64_t run, uint64_t number, size_t room);

/* Adds a section whose body is in pieces, with section->size bytes in all. The bundle may move. Returns false without memory. */
bool bundle_add(struct bundle **bundle, const struct section *section, const struct iovec *pieces,
                uint32_t count);

/* Makes the message that carries the bundle. It borrows carrier. The caller has the value's only reference. */
struct decree_message bundle_seal(struct bundle *bundle, decree_node_id from, decree_node_id to,
                                  struct decree_pvalue *carrier);

/* Input is untrusted. They return false if it is invalid. */
bool bundle_open(const struct peer_message *message, struct reader *ret_sections, uint64_t *ret_run,
                 uint64_t *ret_number);
bool section_read(struct reader *sections, struct section *ret_section);

#endif
