/* SPDX-License-Identifier: MIT */
/* roster.h -- defines the roster, which lists the members of a cluster with their names, addresses
 * and data directories.
 *
 * A roster is stored in the `notes` field of a configuration (<decree/paxos.h>). So the members
 * agree on it through the log, and every checkpoint holds it. The roster of epoch 0 comes from the
 * settings of the first members, the founders. The first roster in the log gives the cluster its
 * identity.
 *
 *     id = 32 * epoch + seat      epoch: that of the roster that has added the member; seat: 1 to 31
 *
 * A seat is free again when its member has left, but no id is used twice. If a sender is not in
 * the roster, the epoch in its id shows whether it was removed, or was added by a later roster.
 *
 * BYTES. Numbers are varints; a text is its size and its bytes.
 *
 *     version: 1, epoch, identity, former identity, wire id, public id, flags,
 *     founders, era; four pairs of quorums: first, now, before, next; number of members
 *     each member: id, flags, public id, folder, renewed, renewed era, name, host, port, urls
 *
 * The flags hold `protocol` in bits 8 to 15 (from commit 05eea47e), and next_version from bit 16 on.
 * Earlier releases pass these bits on unchanged. If machine_version is not 0, the format has version 2, and
 * machine_version follows that 2. No release before 0.4.0 can read version 2. Commit f5ac819d is the first that writes
 * next_version or machine_version.
 */
#ifndef DECREE_MEMBER_ROSTER_H
#define DECREE_MEMBER_ROSTER_H

#include "bytes.h"
#include "membership.h"
#include "protocol.h"

#define ROSTER_SEATS 32u
#define ROSTER_EPOCH_MAX (INT32_MAX / ROSTER_SEATS)
/* roster.former has this value if the cluster before a recovery had no identity yet. It cannot be
 * mistaken for a real identity, because those are odd numbers. */
#define ROSTER_FORMER_UNKNOWN 2u
#define ROSTER_NAME_BYTES 254u /* with the zero at the end */
#define ROSTER_HOST_BYTES 254u
#define ROSTER_URLS_BYTES 512u

struct roster_contact {           /* a member's name and address, without control characters */
    char name[ROSTER_NAME_BYTES]; /* if empty, the member supplies it when it starts */
    char host[ROSTER_HOST_BYTES]; /* An IPv6 address is stored without its [ ]. */
    uint16_t port;                /* 0: no address */
    /* The URLs as an operator gave them, separated by commas. If this is empty, host and port
     * apply. */
    char urls[ROSTER_URLS_BYTES];
};

enum roster_member_flag {
    ROSTER_VOTER = 1 << 0, /* without this flag, the member is a learner */
    /* The member has run, and the id of its data directory is known. */
    ROSTER_STARTED = 1 << 1,
    /* A change of members has set this member's address. The addresses in a node's settings then
     * no longer override it. */
    ROSTER_PINNED = 1 << 2,
    ROSTER_JOINING = 1 << 3, /* a learner that is promoted when it has caught up */
    ROSTER_LEAVING = 1 << 4, /* This voter is removed when all joining members have caught up. */
    /* Another member has taken its address, so it gets no messages. */
    ROSTER_REPLACED = 1 << 5,
    /* The member was a voter before the change of voters that is under way. */
    ROSTER_WAS_VOTER = 1 << 6,
    /* The member is removed, and clients do not see it. But it serves its peers until they have
     * copied its data. */
    ROSTER_REMOVED = 1 << 7,
    /* The member had PROTOCOL_0_7 when a leader last heard it; see peers_find_old(). */
    ROSTER_HAS_0_7 = 1 << 8
};

struct roster_member {
    decree_node_id id;
    uint32_t flags;
    uint64_t public_id; /* the id that clients of the server see */
    /* The random id of the member's data directory, or 0 if it is unknown. A member without a
     * data directory gets a new id each time it starts. */
    uint64_t folder;
    /* A member that has lost records may vote again only after a "renewal", in which the cluster
     * begins a new era (member_repair.h). This field is the value of the member's
     * metadata.repair_incarnation at its last renewal. */
    uint64_t renewed;
    /* The value of roster.era that began when this member was last readmitted after losing
     * records. */
    uint64_t renewed_era;
    struct roster_contact contact;
};

struct roster_quorums {
    uint32_t prepare, vote; /* 0: a majority of the voters */
};

enum roster_flag {
    /* A "move" is under way: the voters have changed, and still copy the side core's data. */
    ROSTER_MOVING = 1 << 0,
    /* The members have changed since the founding, so the founders' settings are outdated. */
    ROSTER_CHANGED = 1 << 1,
    ROSTER_HAS_BASE = 1 << 2, /* the founders began with a state that is not in the log */
    ROSTER_FRESH = 1 << 3     /* no member has ever run a release without rosters */
};

struct roster {
    uint64_t epoch;
    uint64_t identity; /* A random number that names the cluster. It is 0 in epoch 0. */
    uint64_t former;   /* the identity of the cluster that this one was recovered from; 0: none */
    uint64_t wire_id;  /* the transports' cluster id; never changes */
    uint64_t public_id;
    uint32_t flags;
    uint32_t protocol; /* the protocol in force (protocol.h); 0 if no release has noted it */
    /* The version of the state machine that applies from the slot in which this roster was
     * decided. 0 stands for the first version. */
    uint32_t machine_version;
    /* The version of the state machine to which the members are asked to switch (switcher.h), or
     * 0 if no switch is asked for. */
    uint32_t next_version;
    uint32_t founders; /* the number of founders, whose ids are 1, 2, ... */
    /* The era numbers the periods between changes of voters. It also rises when the cluster
     * readmits a member that has lost records (roster_member.renewed). */
    uint64_t era;
    struct roster_quorums first_quorums, quorums;
    /* During a change of voters (ROSTER_MOVING), these are the quorums of the former voters. They
     * are never 0 then. */
    struct roster_quorums quorums_before;
    /* These quorums take effect when the joining members have caught up. */
    struct roster_quorums next_quorums;
    uint32_t count;
    struct roster_member members[DECREE_MEMBERS_MAX];
};

/* Returns the protocol that each member must have at least. */
static inline uint32_t roster_protocol(const struct roster *roster)
{
    return roster->protocol > PROTOCOL_OLDEST ? roster->protocol : PROTOCOL_OLDEST;
}

static inline uint32_t roster_seat(decree_node_id id)
{
    return id % ROSTER_SEATS;
}

/* Returns the member's bit in a set of members. The bit's index is the member's seat, which is its
 * id modulo 32. */
static inline uint32_t roster_seat_bit(decree_node_id id)
{
    return UINT32_C(1) << roster_seat(id);
}

/* Returns the epoch in which the member was added, or 0 for a founder. */
static inline uint32_t roster_added_in(decree_node_id id)
{
    return id / ROSTER_SEATS;
}

/* Returns true if the member was added to a running cluster, and has never started. */
static inline bool roster_is_unstarted(const struct roster_member *member)
{
    return roster_added_in(member->id) != 0 && (member->flags & ROSTER_STARTED) == 0;
}

static inline uint32_t roster_version(const struct roster *roster)
{
    return roster->machine_version == 0 ? 1 : roster->machine_version;
}

/* Makes the roster of epoch 0. The caller adds contacts, public ids, wire_id and ROSTER_HAS_BASE. */
void roster_init(struct roster *roster, uint32_t founders, struct roster_quorums quorums);

/* Copies a roster more cheaply than an assignment does. */
void roster_copy(struct roster *roster, const struct roster *from);

/* These return NULL if there is no such member. The second function also returns NULL for a member
 * with ROSTER_REMOVED. */
const struct roster_member *roster_find(const struct roster *roster, decree_node_id id);
const struct roster_member *roster_find_public(const struct roster *roster, uint64_t public_id);

/* Returns the members with one of these flags as a set, in which bit i stands for members[i]. */
uint32_t roster_set(const struct roster *roster, uint32_t flags);

/* Returns true if the node was a member, and takes no part any more. */
bool roster_has_dismissed(const struct roster *roster, decree_node_id id);

/* Returns true if no change of voters is under way, and no change of a member or quorum is
 * pending. */
bool roster_is_at_rest(const struct roster *roster);

/* roster_quorum_sizes() returns the actual quorum sizes for this number of voters: a size of 0
 * becomes a majority. roster_quorums_fit() returns true if these sizes are safe.
 * roster_quorums_need() returns the larger of the two sizes, which is how many voters must run
 * for the cluster to work. */
struct roster_quorums roster_quorum_sizes(struct roster_quorums quorums, uint32_t voters);
bool roster_quorums_fit(struct roster_quorums quorums, uint32_t voters);
uint32_t roster_quorums_need(struct roster_quorums quorums, uint32_t voters);

/* Converts the roster to a struct membership, which the protocol cores of node `self` use to
 * count quorums. */
void roster_membership(const struct roster *roster, decree_node_id self,
                       struct membership *ret_membership);

/* ---- bytes ---- */

#define ROSTER_CONTACT_BYTES_MAX (sizeof(struct roster_contact) + 16)

size_t roster_bytes_max(const struct roster *roster);
void roster_write(const struct roster *roster, struct writer *writer);
void roster_contact_write(const struct roster_contact *contact, struct writer *writer);

/* These decode untrusted input. They return false if it is invalid, and the output is undefined
 * then. */
bool roster_read(struct reader *reader, struct roster *roster);
bool roster_contact_read(struct reader *reader, struct roster_contact *contact);
bool roster_decode(const void *data, size_t size, struct roster *roster);

bool roster_contact_is_valid(const struct roster_contact *contact);

/* Returns true if the contact's first URL requires TLS. That is the URL to which the other
 * members connect. */
bool roster_contact_is_https(const struct roster_contact *contact);

/* roster_encode() encodes the roster alone. roster_command() encodes the command that makes it the
 * cluster's roster. Both return NULL without memory. */
struct decree_value *roster_encode(const struct roster *roster);
struct decree_value *roster_command(const struct roster *roster);

/* roster_value_begin() allocates a value with room for `size` bytes, and sets up a writer that
 * fills it. It returns NULL without memory. roster_value_end() then sets the value's size to
 * what was written. */
struct decree_value *roster_value_begin(size_t size, struct writer *ret_writer);
struct decree_value *roster_value_end(struct decree_value *value, const struct writer *writer);

#endif
