/* SPDX-License-Identifier: MIT */
/* replica_plan.h -- the decisions of --auto-join. With that flag, numbered servers (replicas) create, join and repair their
 * cluster without an operator. These functions are pure; src/io/replicas/ makes the calls.
 *
 * A replica without data is no member yet. It opens only its peer port, and asks the others in rounds:
 *
 *     replica 2, without data                              the leader
 *     GET /roster?replica=2  ---------------------------->  replica_plan_change()
 *                            <----------------------------  GET /roster, at the address that the pattern gives
 *     "no data: db-2=HOST:PORT\n"  ---------------------->  proposes ADD or REPLACE
 *     GET /roster?replica=2  ---------------------------->
 *     starts as a learner    <----------------------------  a roster with a new id at that address
 *
 * NO SECOND CLUSTER. Only replica 0 founds a cluster, of itself alone, and only when every other replica has answered
 * that it has no data. Silence is no such answer. A replica stays without data until a cluster admits it, so the answers
 * still hold at the founding.
 *
 * A recovery makes a new cluster too, so the same rule holds for it. A replica whose roster lacks a majority of the replicas
 * asks those that it lacks, and waits while one of them has another store. It answers with its roster meanwhile. Its own
 * cluster may just be growing, so it waits for silent replicas only briefly. With `awaited` or `needs_request`, a recovered
 * store waits for them without a limit, but only until it has started once. Later it is a store like any other, and may shrink.
 *
 * These rules hold if the count of replicas, or `awaited`, covers all volumes; the Helm chart sees to that. An operator may still
 * bring in the volumes of another store. To notice that, every replica with data and `needs_request` first asks replica 0, and
 * waits while that has another store. A member must be able to start while replica 0 is down, so it waits for silence only briefly.
 *
 * NO EMPTY SUCCESSOR. Replicas that have all lost their data look like new ones. With `needs_request`, replica 0 founds an
 * empty cluster only while another program sends it GET /roster?found. That program ends when a cluster exists, and nothing
 * stores its request, so the request acts once. If the program itself may be started again, it leaves a trace in a folder that
 * outlives the replicas' data, and ends at once when it finds one.
 *
 * NO FORGOTTEN VOTE. A replica takes only the id of a learner that has never started. A learner gets its vote after the
 * log has its folder, and from then on every member that counts the vote refuses another folder (peers.h).
 *
 * NO LOST DATA. An admission is a change of members in the log, so it needs a quorum of voters that have their data.
 *
 * NO STRANGER. The query only says where to look. The leader takes name and address from its own pattern, and acts on
 * the answer from there, which needs the certificate of that host if the peers have TLS.
 *
 * Earlier releases ignore the query, and take the line above for no answer: a roster begins with the byte 1.
 *
 * Commit 518d0e0f is the first that sends the query and the line.
 */
#ifndef DECREE_MEMBER_REPLICA_PLAN_H
#define DECREE_MEMBER_REPLICA_PLAN_H

#include "start_plan.h"

#define REPLICA_PLACEHOLDER "{n}"
#define REPLICA_QUERY "replica="
#define REPLICA_FOUND_QUERY "found"
#define REPLICA_NOTICE_BYTES (CLUSTER_ENTRY_BYTES + 16u)
#define REPLICA_FAILURE_BYTES 200u
/* Just before a cluster is founded, this many replicas beyond replicas.count are asked too, because
 * that count may be outdated. Their host names need not exist, so the founding does not wait for
 * their answers. */
#define REPLICAS_BEYOND 4u
/* A replica with data waits this long for replicas that do not answer, because they may be starting
 * at the same time. */
#define REPLICA_PATIENCE_MS 5000u

struct replicas {   /* All zero means that --auto-join is off. */
    uint32_t count; /* the replicas 0 to count - 1 should exist */
    /* The names and addresses that the pattern yields for 0, 1, and so on. There are at least
     * `count`. */
    struct cluster_spec all;
};

/* Parses a pattern NAME=HOST:PORT, in which REPLICA_PLACEHOLDER stands for the number. After the
 * error INVALID, `error_text` has the reason. It has room for SENTENCE_BYTES. */
[[nodiscard]] int replicas_parse(struct replicas *ret_replicas, const char *pattern, uint32_t count,
                                 char *error_text);

/* Writes the line "no data: ...", with which the replica `number` answers while it has no data.
 * ret_text has room for REPLICA_NOTICE_BYTES. Returns the size. */
size_t replica_notice_write(const struct replicas *replicas, uint32_t number, char *ret_text);

/* These parse untrusted input. replica_notice_is() returns true if `data` is the answer "no data"
 * of the replica `number`. replica_query_parse() reads the number from a query "replica=N". */
bool replica_notice_is(const struct replicas *replicas, uint32_t number, const uint8_t *data,
                       size_t size);
bool replica_query_parse(const struct replicas *replicas, const char *query, size_t size,
                         uint32_t *ret_number);

/* ---- a replica before it is a member ---- */

struct replica_round { /* In each set below, bit i stands for replica i. */
    const struct replicas *replicas;
    uint32_t self;
    bool is_restored; /* the folder has a snapshot, with which only a new cluster can begin */
    /* This is the roster in the folder, or NULL if the replica has no data. */
    const struct roster *own;
    uint64_t folder; /* the random number that identifies the replica's data folder */
    /* This is the identity of the last store that `decree recover` has made and that has then
     * started from this replica's folder, or 0. */
    uint64_t started_store;
    /* Before a new or recovered cluster begins, this many replicas must answer, even if
     * replicas->count is lower. 0 means replicas->count. */
    uint32_t awaited;
    bool needs_request; /* an empty cluster is founded only on request */
    /* This program is not a replica. It only asks replica 0 to found the cluster. */
    bool is_requester;
    /* With is_requester: the program only asks whether the replicas have data, and does not yet ask
     * them to found a cluster. */
    bool only_looks;
    uint64_t waited_ms; /* the time since the first round; the caller updates it */

    /* This is the set of replicas that any answer has listed as members, in this round or an
     * earlier one. */
    uint32_t known;
    /* A received request to found the cluster stays valid for this many more rounds of
     * questions. */
    uint32_t request_rounds;

    /* All other replicas answered "no data" in the previous round. Replica 0 founds the cluster if
     * they do so again in this round. */
    bool is_last;
    /* These replicas have answered in this round, with "no data" or with a roster. All others count
     * as silent. */
    uint32_t empty, members;
    uint32_t foreign;         /* those in `members` whose cluster is not that of the roster `own` */
    struct start_peers peers; /* has the latest roster that an answer of this round contained */
    struct roster answer;
    char failures[DECREE_MEMBERS_MAX][REPLICA_FAILURE_BYTES];
};

enum replica_step { REPLICA_WAIT = 1, REPLICA_FOUND, REPLICA_JOIN, REPLICA_ALL_EMPTY };

/* Returns true if the replica has the data of a recovered store that has never started. When the
 * replica starts, the caller stores own->identity durably, and passes it as started_store later. */
bool replica_round_has_new_store(const struct replica_round *round);

/* Returns the value of `awaited` for the replica's next start, in case it is stopped while it
 * waits. Another store may have grown to more replicas meanwhile, and these replicas must then
 * answer too. */
uint32_t replica_round_awaited(const struct replica_round *round);

/* Returns true if a replica with data must ask others before it starts. */
bool replica_round_is_due(const struct replica_round *round);

/* Checks whether the query of a received GET /roster asks to found the cluster, and notes that
 * request. The query is untrusted. */
void replica_round_hear_query(struct replica_round *round, const char *query, size_t size);

/* Begins a round of questions. It forgets the last answers, and returns the set of replicas to
 * ask. */
uint32_t replica_round_begin(struct replica_round *round);

void replica_round_hear(struct replica_round *round, uint32_t number, const uint8_t *data,
                        size_t size);
void replica_round_miss(struct replica_round *round, uint32_t number, const char *failure);

/* Decides the next step from the answers of this round. After REPLICA_JOIN, a replica with data
 * starts, and a requester exits. A replica without data then finds its place in
 * round->peers.latest. After REPLICA_WAIT, `reason` (SENTENCE_BYTES) says what the replica waits
 * for. REPLICA_ALL_EMPTY tells a requester with only_looks that no replica has a cluster. */
enum replica_step replica_round_decide(const struct replica_round *round, char *reason);

/* ---- the leader ---- */

/* Drafts the change of members that admits the replica `number`. Returns false if the replica needs
 * no change, or if its member is running (heard_seats). Otherwise the leader asks the replica, and
 * proposes the change if the answer is "no data". The change names the member to replace by its id,
 * so it cannot remove a successor that has started since. */
bool replica_plan_change(const struct replicas *replicas, uint32_t number,
                         const struct roster *roster, uint32_t heard_seats,
                         struct roster_change *ret_change);

#endif
