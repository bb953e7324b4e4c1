/* SPDX-License-Identifier: MIT */
/* bundle.h -- packs into one message all that the groups of a process send to another process in a turn.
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
 *
 * Commit abc42960 is the first that sends the following kinds, and release 0.3.0 ignores them.
 * The first two concern the process, so their heads have only kind and size.
 *
 *      8 report    is the first section of each urgent bundle. 8 bytes each: the sender's disk, and the disk that it has noted
 *                  for the receiver. Varints: flags (1 began_empty, 2 wants_census, 4 takes_leads), and leads.
 *                  Since commit d3e56bd5, one of the sender's notes may follow, each in its turn: the process as a
 *                  varint, and its disk in 8 bytes
 *      9 census    8 bytes: the receiver's disk; then the filter of disk_notes.h. The bits of a key are its first three
 *                  groups of 16 bits, modulo 32768
 *     10 inquiry   8 bytes: the sender's run. Varints: the epoch of its roster, its port, and 1 for https or else 0. Two
 *                  texts, each as the varint of its size and its bytes: its host, and the group's name
 *     11 reply     has wire id and life of the inquiry in its head. 8 bytes: the run of the inquiry. Varints: enum holding,
 *                  and the life that the sender has or has removed; then its roster, if that is later than the inquirer's
 *
 * Later releases may add bytes at the end of a report or an inquiry.
 */
#ifndef DECREE_GROUPS_BUNDLE_H
#define DECREE_GROUPS_BUNDLE_H

#include <sys/uio.h>

#include "bytes.h"
#include "peer_message.h"
#include "roster.h"

#define GROUP_NAME_BYTES 65u /* with the zero at the end */
#define REPORT_BYTES_MAX (3u * 8u + 3u * VARINT_BYTES_MAX)
#define INQUIRY_BYTES_MAX (8u + 5u * VARINT_BYTES_MAX + ROSTER_HOST_BYTES + GROUP_NAME_BYTES)
#define REPLY_HEAD_BYTES_MAX (8u + 2u * VARINT_BYTES_MAX)

enum section_kind {
    SECTION_MESSAGE = 1,
    /* This is a message that a member sends even when idle: a heartbeat, its answer, or a note. */
    SECTION_PULSE,
    SECTION_SLEEP,  /* see group_sleep.h */
    SECTION_WAKE,   /* see group_sleep.h */
    SECTION_ABSENT, /* the sender does not run this member of this group */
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
    /* This is the disk number that the sender has recorded for the process `other`, or 0. */
    uint64_t other_disk;
};

struct process_address {
    char host[ROSTER_HOST_BYTES];
    uint16_t port;
    bool is_https;
};

/*
 * A member asks another process which files of the group it has on its disk. The inquiry carries an
 * address, because that process may not know where to answer.
 */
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
    struct decree_value value; /* This field must be first. It is complete after bundle_seal(). */
    struct bundle *next;
    size_t capacity;
    bool is_urgent;
    uint8_t bytes[];
};

/*
 * Returns an empty bundle with `room` bytes for sections, or NULL when out of memory. The caller
 * frees it with free().
 */
struct bundle *bundle_new(uint64_t run, uint64_t number, size_t room);

/* Adds a section whose body is in pieces, with section->size bytes in all. The bundle may move. Returns false without memory. */
bool bundle_add(struct bundle **bundle, const struct section *section, const struct iovec *pieces,
                uint32_t count);

/* Makes the peer message that carries the bundle. The message points to `carrier`, which this
 * function fills. Afterwards bundle->value has one reference, which belongs to the caller. */
struct decree_message bundle_seal(struct bundle *bundle, decree_node_id from, decree_node_id to,
                                  struct decree_pvalue *carrier);

/* These read the head of a bundle, and its next section. The input is untrusted, and they return false if it is invalid. */
bool bundle_open(const struct peer_message *message, struct reader *ret_sections, uint64_t *ret_run,
                 uint64_t *ret_number);
bool section_read(struct reader *sections, struct section *ret_section);

/* These write the bodies of sections, and return their sizes. The roster of a reply is a piece of its own. */
size_t report_encode(const struct process_report *report, uint8_t data[REPORT_BYTES_MAX]);
size_t inquiry_encode(const struct inquiry *inquiry, uint8_t data[INQUIRY_BYTES_MAX]);
size_t reply_encode_head(const struct reply *reply, uint8_t data[REPLY_HEAD_BYTES_MAX]);

/* These read the bodies of sections. The input is untrusted. They return false if it is invalid, and the output is
 * undefined then. */
bool report_decode(const struct section *section, struct process_report *report);
bool inquiry_decode(const struct section *section, struct inquiry *inquiry);
bool reply_decode(const struct section *section, struct reply *reply);

#endif
