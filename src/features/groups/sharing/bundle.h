/* SPDX-License-Identifier: MIT */
/* bundle.h -- packs into one message all that the groups of a process send to another process in a
 * turn.
 *
 * A bundle is the value of a member_message, so every transport can send it. An "urgent" bundle has
 * small messages that must overtake large ones. The sender and receiver of that message are the ids of
 * the processes; see shared_links.h.
 *
 * THE FORMAT, as commit b8a7f54d first sends it. Numbers of 8 bytes are little-endian. It uses
 * these words:
 *
 *     run       the random number of one start of a process
 *     life      the generation of a group, which rises when it is made again (group_folders.h)
 *     wire id   the cluster id of a group, which never changes (roster.h)
 *     disk      the random number that identifies a process's data directory (disk_notes.h)
 *
 * A bundle has these fields:
 *
 *     1 byte    version: 1
 *     8 bytes   the sender's run
 *     varint    0 if the bundle is not urgent; otherwise its number among the urgent ones for this receiver, from 1
 *     sections, up to the end; a receiver ignores kinds that it does not know
 *
 * Each section has this head, and then a body:
 *
 *     8 bytes   key: the checksum of the group's name
 *     8 bytes   the wire id of the group's roster
 *     varints   kind, life, the sending member, the receiving member, the size of the body
 *
 * The body depends on the kind:
 *
 *      1 message, 2 pulse   1 byte: the type of a frame of codec.h; then that frame's payload
 *      3 sleep              varints: round and node of the leader's ballot, the last applied slot
 *      4 wake, 6 ask        nothing
 *      5 absent             varint: life + 1 if the sender has another life of the group, else 0.
 *                           The head has the receiver's wire id and life
 *      7 roster             as roster_encode() writes it
 *
 * Commit abc42960 is the first that sends the following kinds.
 * Kinds 8 and 9 concern the process, so their heads have only kind and size.
 *
 *      8 report    The first section of each urgent bundle.
 *                  8 bytes   the sender's disk
 *                  8 bytes   the disk that the sender has noted for the receiver
 *                  varint    flags: 1 began_empty, 2 wants_census, 4 takes_leads; 8 always, for PROTOCOL_0_6
 *                  varint    the number of groups that the sender leads
 *                  Since commit d3e56bd5, one of the disks that the sender has recorded may follow.
 *                  They take turns:
 *                  varint    a process
 *                  8 bytes   its disk
 *      9 census    8 bytes   the receiver's disk
 *                  the rest  the Bloom filter of disk_notes.h. A key sets three bits, whose numbers are the key's
 *                            first three groups of 16 bits, each modulo 32768
 *     10 inquiry   8 bytes   the sender's run
 *                  varints   the epoch of its roster, its port, and 1 for https or else 0
 *                  2 texts   its host, and the group's name; each is a varint for its size, and then its bytes
 *     11 reply     The head has the inquiry's wire id and life.
 *                  8 bytes   the run from the inquiry
 *                  varints   enum holding, and the life that the sender has or has removed
 *                  the rest  the sender's roster, if that is later than the inquirer's
 *
 * Later releases may add bytes at the end of a report or an inquiry.
 */
#ifndef DECREE_GROUPS_BUNDLE_H
#define DECREE_GROUPS_BUNDLE_H

#include <sys/uio.h>

#include "bytes.h"
#include "first_contact.h"
#include "roster.h"

#define GROUP_NAME_BYTES 65u /* with the zero at the end */
#define REPORT_BYTES_MAX (3u * 8u + 3u * VARINT_BYTES_MAX)
#define INQUIRY_BYTES_MAX (8u + 5u * VARINT_BYTES_MAX + ROSTER_HOST_BYTES + GROUP_NAME_BYTES)
#define REPLY_HEAD_BYTES_MAX (8u + 2u * VARINT_BYTES_MAX)

enum section_kind {
    SECTION_MESSAGE = 1,
    /* This section carries a message that a member sends even when idle: a heartbeat, its answer,
     * a note (member/messages.h), or a message about clocks. */
    SECTION_PULSE,
    SECTION_SLEEP, /* see group_sleep.h */
    SECTION_WAKE,  /* see group_sleep.h */
    /* The sending process does not run the member of the group that a message was for. */
    SECTION_ABSENT,
    SECTION_ASK,    /* A member that joins asks for the roster. */
    SECTION_ROSTER, /* This answers SECTION_ASK. */
    SECTION_REPORT,
    SECTION_CENSUS,
    SECTION_INQUIRY,
    SECTION_REPLY
};

/* What a process regularly tells the others: the number that identifies its disk (disk_notes.h),
 * and how many groups it leads (lead_spread.h). */
struct process_report {
    uint64_t disk, your_disk;
    bool began_empty, wants_census;
    bool takes_leads;
    uint64_t leads; /* the number of groups that it leads */
    decree_node_id other;
    /* The random number that identifies the data directory of the process `other` (disk_notes.h),
     * as the sender has recorded it, or 0. */
    uint64_t other_disk;
};

struct process_address {
    char host[ROSTER_HOST_BYTES];
    uint16_t port;
    bool is_https;
};

/* With an inquiry, a member asks another process which files of the group are on that process's
 * disk. It carries the member's own address, because the other process may not know where to
 * send the reply. */
struct inquiry {
    uint64_t run, epoch;
    struct process_address address;
    char name[GROUP_NAME_BYTES];
};

enum holding { HOLDING_NOTHING = 1, HOLDING_GROUP, HOLDING_REMOVED };

struct reply {
    uint64_t run;
    enum holding holding;
    uint64_t life;
    const uint8_t *roster; /* borrowed */
    size_t roster_size;    /* 0 if the reply has no roster */
};

struct section {
    uint64_t key, wire_id, life;
    uint64_t kind;
    decree_node_id from, to;
    const uint8_t *body; /* section_read() sets this. It points into the bundle. */
    size_t size;
};

struct bundle {
    /* This field must be first. Only its size is valid until bundle_seal() fills in the rest. */
    struct decree_value value;
    struct bundle *next;
    size_t capacity;
    bool is_urgent;
    uint8_t bytes[] __attribute__((counted_by(capacity)));
};

/*
 * Returns an empty bundle with `room` bytes for sections, or NULL when out of memory. The caller
 * frees it with free().
 */
struct bundle *bundle_new(uint64_t run, uint64_t number, size_t room);

/* Adds a section whose body is in pieces, with section->size bytes in all. *bundle may be
 * reallocated. Returns false when out of memory. */
bool bundle_add(struct bundle **bundle, const struct section *section, const struct iovec *pieces,
                uint32_t count);

/* Makes the message that carries the bundle. Afterwards bundle->value has one reference, which belongs
 * to the caller. */
struct member_message bundle_seal(struct bundle *bundle, decree_node_id from, decree_node_id to);

/* These read the head of a bundle, and its next section. The input is untrusted, and they return false if it is invalid. */
bool bundle_open(const struct peer_message *message, struct reader *ret_sections, uint64_t *ret_run,
                 uint64_t *ret_number);
bool section_read(struct reader *sections, struct section *ret_section);

/* These write the bodies of sections, and return their sizes. A reply's roster is not included:
 * the caller passes it to bundle_add() as a separate piece. */
size_t report_encode(const struct process_report *report, uint8_t data[REPORT_BYTES_MAX]);
size_t inquiry_encode(const struct inquiry *inquiry, uint8_t data[INQUIRY_BYTES_MAX]);
size_t reply_encode_head(const struct reply *reply, uint8_t data[REPLY_HEAD_BYTES_MAX]);

/* These read the bodies of sections. The input is untrusted. They return false if it is invalid, and the output is
 * undefined then. */
bool report_decode(const struct section *section, struct process_report *report);
bool inquiry_decode(const struct section *section, struct inquiry *inquiry);
bool reply_decode(const struct section *section, struct reply *reply);

#endif
