/* SPDX-License-Identifier: MIT */
/* takeover_plan.h -- decides how the folders of a stopped etcd cluster become one cluster of decree. These functions are pure.
 *
 * A BASE is a store with which a cluster begins. A CLAIM describes one member's etcd folder to the others. The steps are:
 *
 *  1. Each member turns its own database into a base (server/snapshot_file.h), and sends its claim to the others.
 *  2. When all voters have sent their claims, the one with the latest database is the SOURCE. The voters that it lists are
 *     the founders. Unless their bases are the same, they add checksums of their keys to their claims, at the revision of
 *     each voter. Two voters are compared at the lower of their revisions, and the takeover is refused if they differ.
 *  3. Each founder fetches the source's base, unless its own is the same. It stores that base, and says so in its claim.
 *  4. When all founders have said so, they start, like members that were restored from one snapshot.
 *
 * The plan follows from the claims alone. So members need no leader, may start in any order, and may crash at any step. Members
 * that have heard different claims may have different plans for a while, and each plan describes a different cluster. But
 * each of these clusters has all voters of etcd as its founders, lost ones too, and a member founds only one cluster. So at
 * most one of the clusters can ever get a quorum.
 *
 * The plan must not lose a write that etcd has acknowledged. etcd's commit index does not show these writes, because it may be
 * too low after a crash, and no file proves a clean stop. So any write that is in the logs of a majority counts as
 * acknowledged, and the takeover is refused if the source lacks one. A lost member is assumed to have had every entry. As
 * long as the remaining members are a majority, no acknowledged write is then overlooked.
 *
 * CLAIM. Numbers are varints. The fields are those of the struct, in its order.
 *
 *     version: 1; cluster_id, member_id, revision, covered, covered_term, commit, last_index, last_term;
 *     first, last, count and committed of missing; flags (2 drops_writes); 32 bytes sum; base_bytes; ready;
 *     lost_count, and each id; VIEW
 *
 * VIEW: count; of each member: id, is_learner, contact (roster.h)
 *
 * Commit 73115223 is the first that sends version 1 in this form.
 *
 * KEY SUMS follow a claim that is sent, and are not stored: applied; count; of each: revision, sum (etcd_key_sums.h).
 * Commit f18d9aec is the first that sends them. Earlier releases ignore them.
 */
#ifndef DECREE_TAKEOVER_TAKEOVER_PLAN_H
#define DECREE_TAKEOVER_TAKEOVER_PLAN_H

#include "cluster_spec.h"
#include "start_refusal.h"

#define TAKEOVER_SUM_BYTES 32u
#define TAKEOVER_VIEW_BYTES_MAX (DECREE_MEMBERS_MAX * (ROSTER_CONTACT_BYTES_MAX + 16) + 8)
#define TAKEOVER_CLAIM_BYTES_MAX (TAKEOVER_VIEW_BYTES_MAX + 2048)
#define TAKEOVER_NAMES_BYTES 300u

struct takeover_member {
    uint64_t id; /* the id in etcd */
    bool is_learner;
    /* The name is the one in etcd. It is empty if the member has never started. */
    struct roster_contact contact;
};

struct takeover_view { /* These are the members of etcd as one folder knows them, sorted by id. */
    uint32_t count;
    struct takeover_member members[DECREE_MEMBERS_MAX];
};

struct takeover_key_sums {
    uint32_t count;
    struct takeover_key_sum {
        uint64_t revision;
        uint64_t sum; /* 0: the revision is compacted */
    } all[DECREE_MEMBERS_MAX];
};

struct takeover_claim {
    uint64_t cluster_id, member_id; /* the ids in etcd */
    uint64_t revision;              /* the revision of etcd's database */
    /* The database has all writes up to the committed Raft entry with this index and term. */
    uint64_t covered, covered_term;
    uint64_t commit, last_index, last_term; /* These describe etcd's Raft log. */
    struct {
        uint64_t first, last, count, committed;
    } missing;         /* the writes in etcd's log that its database lacks; see etcd_tail.h */
    bool drops_writes; /* the operator accepts the loss of missing writes */
    uint8_t sum[TAKEOVER_SUM_BYTES]; /* the SHA-256 of the store made from the database */
    uint64_t base_bytes;
    /* Says for which plan the member is ready. It is 0 at first. When the member has stored the
     * data with which the new cluster begins (step 3 above), it is that plan's `digest`. */
    uint64_t ready;
    uint32_t lost_count;
    uint64_t lost[DECREE_MEMBERS_MAX]; /* the operator says that these members will not come */
    struct takeover_view view;
    bool compares;    /* The member's release sends the following fields. */
    uint64_t applied; /* No later Raft entry has changed a key of the database. */
    struct takeover_key_sums key_sums;
};

enum takeover_step {
    TAKEOVER_HEAR = 1, /* Wait for the claims of the members in `awaited`. */
    TAKEOVER_COMPARE, /* Compute the checksums of `wanted`, and put them into this member's claim. */
    /* Store the agreed data with which the new cluster begins, and then set `ready` in this
     * member's claim. */
    TAKEOVER_PREPARE,
    TAKEOVER_WAIT, /* Wait until the members in `awaited` are ready. */
    TAKEOVER_FOUND,
    TAKEOVER_JOIN /* this member is a learner, or counts as lost; it waits until the cluster runs */
};

struct takeover_plan { /* The plan's pointers refer to the claims, which must outlive it. */
    enum takeover_step step;
    /* This is the claim of the voter with the latest etcd database so far, or NULL if no voter was
     * heard. */
    const struct takeover_claim *source;
    uint32_t awaited; /* the members to wait for; bit i is source->view.members[i] */
    uint64_t digest;  /* a checksum of the source's store and members; never 0 */
    /* the number of writes that etcd may have acknowledged, but that the database of `source`
     * lacks */
    uint64_t dropped;
    struct takeover_key_sums wanted;
    /* These are the names of the voters that could not be compared with `source`, and of those on
     * each side of a difference. */
    char uncompared[TAKEOVER_NAMES_BYTES], sides[2][TAKEOVER_NAMES_BYTES];
    /* This explains why takeover_decide() has failed. The caller fills in its fields `name` and
     * `folder`. */
    struct start_refusal refusal;
};

/* Decides this member's next step from the claims. Returns 0, or the error of a refusal.
 * claims[0] is this member's. The rest has at most one claim of each other member of the same
 * cluster.
 *
 * is_alone_for_long says that no other member has been heard for some time. If this member's
 * database lacks committed writes, the takeover is then refused instead of waiting longer. That
 * does not apply if the member already has the agreed base, or if the operator accepts the loss.
 */
[[nodiscard]] int takeover_decide(const struct takeover_claim *const *claims, uint32_t count,
                                  bool is_alone_for_long, struct takeover_plan *ret_plan);

/* Finds the member with this id. Returns NULL if the view has no such member. */
const struct takeover_member *takeover_find(const struct takeover_view *view, uint64_t id);

/*
 * Writes the member's name in decree. That is its name in etcd, or its id if that name is missing,
 * invalid or ambiguous.
 */
void takeover_name(const struct takeover_view *view, const struct takeover_member *member,
                   char ret_name[static CLUSTER_NAME_BYTES]);

/* Lists the voters among etcd's members in `view` as the founders of the new cluster, and also
 * gives their ids in etcd. */
void takeover_founders(const struct takeover_view *view, struct cluster_spec *ret_cluster,
                       uint64_t ret_ids[static DECREE_MEMBERS_MAX]);

/* Returns the cluster id that clients see. It differs from etcd's, because the terms that decree
 * reports begin again at a low number, and clients such as Patroni refuse a lower term under the
 * same id. */
uint64_t takeover_cluster_id(uint64_t etcd_cluster_id);

/* These encode and decode claims and views. The input is untrusted. Reading returns false if it is invalid, and the output
 * is undefined then. */
void takeover_claim_write(const struct takeover_claim *claim, struct writer *writer);
bool takeover_claim_read(struct reader *reader, struct takeover_claim *claim);
void takeover_key_sums_write(const struct takeover_claim *claim, struct writer *writer);
bool takeover_key_sums_read(struct reader *reader, struct takeover_claim *claim);
void takeover_view_write(const struct takeover_view *view, struct writer *writer);
bool takeover_view_read(struct reader *reader, struct takeover_view *view);

#endif
