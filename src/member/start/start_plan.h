/* SPDX-License-Identifier: MIT */
/* start_plan.h -- decides how a member starts. It turns the settings, and facts about the data
 * directory and the peers, into a plan or a refusal. These functions are pure; start.h gathers
 * the facts, and follows the plan.
 *
 * A first start writes the file "identity", then the file "members" (the node's metadata), then
 * journal records. So a directory with an identity and records, but no metadata, is from a release
 * without rosters. A directory with only an identity is unused, and a member that joins erases it.
 *
 * A member without data asks its peers whether it should found a cluster, or has a place in a
 * running one. It may start without an answer, because its engine then waits for all founders
 * (engine_founders.c). So if TLS to a peer fails, a founder treats that peer as down.
 *
 * A sole founder has no peer in its settings, although its cluster may have grown. So it waits for nodes
 * that call its address, and asks those.
 */
#ifndef DECREE_MEMBER_START_PLAN_H
#define DECREE_MEMBER_START_PLAN_H

#include "cluster_spec.h"
#include "engine_members.h"
#include "identity.h"
#include "start_refusal.h"

/* All pointers are borrowed. host_members.h explains the fields from can_change on. */
struct start_settings {
    const struct cluster_spec *cluster;
    decree_node_id self; /* the member's position in `cluster`, from 1; 0 if it is not listed */
    const char *name, *token;
    const char *folder;            /* the data directory; NULL: nothing is stored */
    struct roster_quorums quorums; /* the real sizes; neither is 0 */
    bool can_ask;                  /* The member is able to ask its peers. */
    /* The versions that the machine can run. All zero means only version 1. */
    struct version_range versions;

    enum holder holder;
    enum program_kind program;
    bool can_change, join, join_exactly, force_new_cluster, has_base;
    uint64_t base_sum; /* It tells a base apart that the token does not name, and is otherwise 0. */
    decree_node_id id;
    uint64_t public_id;
    const uint64_t *public_ids; /* may be NULL */
    uint64_t id_seed; /* a random number if host_member_options.varies_ids is set, or else 0 */
};

struct start_peers {
    bool are_asked;
    int error;               /* not 0 if the requests to the peers could not be sent */
    decree_node_id tls_peer; /* a peer that the last attempt could not ask because of TLS, or 0 */
    const char *tls_reason;  /* why TLS has failed; NULL: this member has no certificate */
    /* The first field names a peer that has answered as an etcd does. The second names a peer that
     * is taking over an etcd's data. Each is 0 if there is no such peer. */
    decree_node_id etcd_peer, takeover_peer;
    /* The latest roster that a peer has sent. Its count is 0 if none has. */
    struct roster latest;
};

struct start_facts {
    struct store_error identity_error, metadata_error; /* NOT_FOUND: the folder has no such file */
    struct identity identity;
    struct member_metadata metadata;
    /* The directory has the file "identity", but no file "members" and no records. */
    bool is_unused;
    /* This start has locked the folder, and has read the metadata again since then. */
    bool is_locked;
    /* This start has created the directory's identity file, when it locked the directory. */
    bool is_made;
    /* The directory has files that an earlier start has set aside as damaged. This is checked only
     * if the file "members" is damaged. */
    bool has_aside;
    struct start_peers peers;
};

/* The next step of a start. Every step but START_READ changes the facts, so start_decide() is
 * called again after it. */
enum start_step {
    START_ERASE = 1, /* erase the unused folder */
    START_ASK,       /* ask the peers */
    START_LOCK,      /* lock the folder, which must have the plan's token and id */
    START_READ       /* the plan is complete */
};

struct start_plan {
    enum start_step step;
    char token[IDENTITY_TEXT_MAX + 1];
    decree_node_id id;
    struct member_metadata metadata;
    bool is_new;  /* the member has no data */
    bool joins;   /* The member joins a running cluster, and has got the roster from a peer. */
    bool is_lost; /* The file "members" is damaged. Only a recovery can start without it. */
    bool was_recovering; /* An earlier start has begun a recovery. */
    /* The start sets all files aside, because the member's state has diverged from a majority's. */
    bool sets_aside;
    /* After an error, this says why the start is refused. It borrows from the settings and the
     * facts. */
    struct start_refusal refusal;
};

/* Decides the next step of a start. Returns 0, or the error of ret_plan->refusal. */
[[nodiscard]] int start_decide(const struct start_settings *settings,
                               const struct start_facts *facts, struct start_plan *ret_plan);

/* Keeps the roster that a peer has sent, if it belongs to this member's cluster and is the latest
 * so far. */
void start_hear(const struct start_settings *settings, const struct roster *answer,
                struct start_peers *peers);

/* Returns true if a member without data must wait for callers before it asks. */
bool start_awaits_callers(const struct start_settings *settings);

/* Works like start_hear(), for the roster of a caller. It counts only if it has this member's name at
 * this member's address. */
void start_hear_caller(const struct start_settings *settings, const struct roster *answer,
                       struct start_peers *peers);

/* While a member is taking over an etcd's data directory, it answers a request for its roster
 * with this text. */
#define START_TAKEOVER_TEXT "takeover"

/* Handles a peer that has answered with a text instead of a roster. It notes the peer if the text
 * shows that it is an etcd, or is taking one over. */
void start_hear_refusal(struct start_peers *peers, decree_node_id peer, const uint8_t *text,
                        size_t size);

/* Decides whether a member with a damaged journal can be repaired. `latest` is the latest roster
 * that was read. Returns 0 if the journal may be set aside. */
[[nodiscard]] int start_decide_repair(struct start_plan *plan, const struct roster *latest,
                                      const char *damage);

/* Decides whether the member may run, after all its files are read. Returns 0 if it may. It is
 * refused if it needs a repair that no peer can give, or has used up the numbers that count its
 * starts (incarnations). */
[[nodiscard]] int start_decide_run(struct start_plan *plan, const struct roster *latest);

/* Returns true for the roster that a recovery assumes when the folder does not know its members. */
bool start_roster_is_guess(const struct roster *roster);

/* Returns the entry in the settings whose address is used for this member instead of the roster's,
 * or NULL if the roster's address applies. */
const struct cluster_member *start_override(const struct cluster_spec *cluster,
                                            const struct roster *roster,
                                            const struct roster_member *member);

struct start_place { /* facts that the server checks before it opens any file or port */
    bool has_identity, has_base, has_partial_base;
    /* The data directory has leftovers of a member's data, but no identity, file "members", journal
     * or restored state. */
    bool has_only_remains;
    bool is_of_program; /* The data directory has HOLDER_PROGRAM. */
    bool has_two_states, is_half_removed, lacks_journal, has_stray_journal;
    bool is_dangling, is_file, is_forbidden;
    unsigned user, owner, mode;
};

/* These choose the kind of a refusal, and return the error code for that kind. The caller must
 * have set the refusal's name and folder. start_check_place() returns 0 if the data directory
 * can be used. For start_refuse_fate(), the caller sets the refusal's other fields too, and the
 * fate must not be ENGINE_FATE_FAILED. */
[[nodiscard]] int start_check_place(struct start_refusal *refusal, const struct start_place *place);
int start_refuse_file(struct start_refusal *refusal, const struct store_error *error);
int start_refuse_fate(struct start_refusal *refusal, enum engine_fate fate, bool is_repaired_next);

/* Chooses the refusal for a trouble of a state machine that keeps its state on disk, and returns
 * the refusal's error. The refusal borrows the text of `trouble`. Returns 0 if the node can run
 * despite the trouble. */
int start_refuse_machine(struct start_refusal *refusal, const struct machine_trouble *trouble);

#endif
