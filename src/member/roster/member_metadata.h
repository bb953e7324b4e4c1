/* SPDX-License-Identifier: MIT */
/* member_metadata.h -- defines a node's metadata: its id, its roster, and whether it has lost records.
 * The node needs these facts before it reads its journal, and also if the journal is unreadable.
 * So they are kept in a file of their own, "members" (journal/members_file.h):
 *
 *     varints: version: 1, self, flags (1 fresh, 2 recovering), start bound, repair incarnation; then the roster
 *
 * The flags 64 and 128 are the two steps of enum metadata_divergence; 256 is has_met_all. Commit
 * eca6e676 is the first that writes them.
 *
 * Bits 9 and 10 of the flags are the enum holder, and bits 11 and 12 the enum program_kind. Releases
 * before 0.7.0 ignore them, and write 0.
 *
 * The flags hold the term from bit 16 on. Releases before 0.6.0 ignore these bits, and write 0.
 * Commit ab13ea59 is the first that writes them.
 *
 * The format has version 2 once the node has agreed to a switch of its state machine's version, or
 * knows of such a switch (switcher.h). agreed_version then follows that 2. A release that cannot
 * switch does not know version 2, and so refuses the data directory. Commit f5ac819d is the first
 * that writes version 2.
 *
 * Version 3 has the same fields as version 2. It is written once PROTOCOL_0_7 is in force, so that
 * a release with PROTOCOL_0_6, which does not read the roster's protocol, refuses the directory.
 * Commit 8b4edfa6 is the first that writes it.
 */
#ifndef DECREE_MEMBER_METADATA_H
#define DECREE_MEMBER_METADATA_H

#include "program_kind.h"
#include "roster.h"

/* metadata.start_bound is a stored upper bound for the node's count of starts (its incarnation).
 * The bound is set this far ahead, so that only few starts have to raise it. */
#define METADATA_STARTS 1024u

/* The steps in the repair of a node whose state has differed from a majority's. */
enum metadata_divergence {
    METADATA_FILES_WRONG = 1, /* a start must set journal and checkpoints aside */
    /* The journal and the checkpoints have been set aside. The repair uses the votes in these
     * files, but not their decisions. */
    METADATA_FILES_ASIDE
};

/* The kind of program that a member is. Each kind writes commands that the other would misread, so the two
 * share neither a data directory nor a cluster. 0 is an unknown kind, which fits both. */
enum holder {
    HOLDER_SERVER = 1, /* `decree serve` */
    HOLDER_PROGRAM     /* a program that embeds the library, or `decree log` */
};

struct member_metadata {
    decree_node_id self;
    /* The data directory was never used by a release without rosters. */
    bool fresh;
    bool recovering; /* The node is making a new cluster of itself alone. */
    /* All incarnations of the node are below this number. It is 0 if unknown. */
    uint64_t start_bound;
    /* If this is not 0, the node has lost records, and must not vote. The value is above all its
     * earlier incarnations, and the node numbers its next incarnations from it. */
    uint64_t repair_incarnation;
    enum metadata_divergence diverged; /* 0 if the node has not diverged */
    enum holder holder;                /* as stored; see metadata_holder() */
    /* This is set only in a new directory. A program that opens one of 0.6.0 may be the wrong one. */
    enum program_kind program;
    bool has_met_all;        /* see members_have_met() */
    uint32_t agreed_version; /* the machine version that the node has agreed to switch to, or 0 */
    uint64_t term; /* the round of the latest leader that the node has known; see engine_term() */
    /* This is the latest roster that is known to be decided. The log may be behind it. */
    struct roster roster;
};

static inline bool holders_differ(enum holder one, enum holder other)
{
    return one != 0 && other != 0 && one != other;
}

/* Returns the kind of program that has founded a cluster, or 0 if the roster does not show it. Only a server
 * gives its cluster and its founders ids for clients. A recovery may give a cluster of any kind a new id. */
enum holder metadata_holder_of_roster(const struct roster *roster);

/* Returns the stored holder. If an earlier release has stored none, the roster decides. */
enum holder metadata_holder(const struct member_metadata *metadata);

/* Returns true if the peers can repair this node. They cannot if the node is or just was a voter
 * and a quorum has the size 1. The node may then have had the only copy of a vote or promise
 * that counted. */
bool metadata_can_repair(const struct member_metadata *metadata);

/* Marks in the metadata that the node has lost records. The metadata must be stored durably
 * before the node's journal is set aside. */
void metadata_require_repair(struct member_metadata *metadata);

/* Returns true if the node has almost used up the incarnation numbers that the side core allows,
 * because metadata->repair_incarnation is too high. No engine may start then. */
bool metadata_is_spent(const struct member_metadata *metadata);

/* Encodes the metadata as the contents of the file "members". Returns NULL without memory. */
struct decree_value *metadata_encode(const struct member_metadata *metadata);

/* Decodes the contents of the file "members". Errors, after which *metadata is undefined: VERSION,
 * CORRUPT. */
[[nodiscard]] int metadata_decode(const struct decree_value *bytes,
                                  struct member_metadata *metadata);

#endif
