/* SPDX-License-Identifier: MIT */
/* replica_plan.h -- the decisions of --auto-join, with which numbered replicas found, join and mend their cluster
 * without an operator. These functions are pure; src/io/replicas/ makes the calls.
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
 * NO EMPTY SUCCESSOR. Replicas that have all lost their data look like new ones. With `needs_request`, replica 0 founds an
 * empty cluster only while another program sends it GET /roster?found. That program ends when a cluster exists, and nothing
 * stores its request, so the request acts once. If the program itself may be started again, it leaves a trace in a folder that
 * outlives the replicas' data, and requests nothing when it finds one.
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

#define REPLICA_MARK "{n}"
#define REPLICA_QUERY "replica="
#define REPLICA_FOUND_QUERY "found"
#define REPLICA_NOTICE_BYTES (CLUSTER_ENTRY_BYTES + 16u)
#define REPLICA_FAILURE_BYTES 200u
/* Just before a founding, this many replicas beyond the count are asked too, because the count may
 * be outdated. Their host names need not exist, so the founding does not wait for their answers. */
#define REPLICAS_BEYOND 4u
/* A replica with data waits this long for silent ones, which may be starting at the same moment. */
#define REPLICA_PATIENCE_MS 5000u

struct replicas {   /* all zero: the member is no replica */
    uint32_t count; /* the replicas 0 to count - 1 should exist */
    /* The names and addresses that the pattern yields for 0, 1, and so on. There are at least
     * `count`. */
    struct cluster_spec all;
};

/* Parses a pattern NAME=HOST:PORT, in which REPLICA_MARK stands for the number. After the error
 * INVALID, sentence has the reason. It has room for SENTENCE_BYTES. */
int replicas_parse(struct replicas *ret_replicas, const char *pattern, uint32_t count,
                   char *sentence);

/* Writes what this replica answers while it has no data into REPLICA_NOTICE_BYTES, and returns the size. */
size_t replica_notice_write(const struct replicas *replicas, uint32_t number, char *ret_text);

/* These parse untrusted input. The first returns true if it is that replica's answer "no data". The
 * second reads the replica's number from a query. */
bool replica_notice_is(const struct replicas *replicas, uint32_t number, const uint8_t *data,
                       size_t size);
bool replica_query_parse(const struct replicas *replicas, const char *query, size_t size,
                         uint32_t *ret_number);

/* ---- a replica before it is a member ---- */

struct replica_round { /* in a set, bit i stands for replica i */
    const struct replicas *replicas;
    uint32_t self;
    bool is_restored; /* the folder has a snapshot, with which only a new cluster can begin */
    /* This is the roster in the folder, or NULL if the replica has no data. */
    const struct roster *own;
    uint64_t folder; /* the random number of that folder */
    /* This is the identity of the last recovered store that has started from that folder, or 0. */
    uint64_t started_store;
    /* Before a new store begins, this many replicas must answer, even if the count is lower. 0 means the count. */
    uint32_t awaited;
    bool needs_request; /* an empty cluster is founded only on request */
    bool is_requester;  /* this program is no replica, and makes that request */
    bool has_trace;     /* the requester has found a trace of an earlier store, so it only asks */
    uint64_t waited_ms; /* since the first round; the caller keeps it current */

    /* This is the set of replicas that any answer has listed as members, in this round or an
     * earlier one. */
    uint32_t known;
    uint32_t request_rounds; /* the last request counts until so many more rounds have begun */

    bool is_last;             /* replica 0 founds the cluster if the answers stay as they were */
    uint32_t empty, members;  /* these have answered in this round; all others count as silent */
    uint32_t foreign;         /* these members have another store than `own` */
    struct start_peers peers; /* the latest roster of this round */
    struct roster answer;
    char failures[DECREE_MEMBERS_MAX][REPLICA_FAILURE_BYTES];
};

enum replica_step { REPLICA_WAIT = 1, REPLICA_FOUND, REPLICA_JOIN, REPLICA_REFUSE };

/* Returns true if the replica has the data of a recovered store that has never started. When the
 * replica starts, the caller stores own->identity durably, and passes it as started_store later. */
bool replica_round_has_new_store(const struct replica_round *round);

/* Returns false if a replica with data may start without a round. */
bool replica_round_is_due(const struct replica_round *round);

/* Takes the untrusted query of a GET /roster that this replica has received. */
void replica_round_hear_query(struct replica_round *round, const char *query, size_t size);

/* Forgets the last answers, and returns the set to ask. */
uint32_t replica_round_begin(struct replica_round *round);

void replica_round_hear(struct replica_round *round, uint32_t number, const uint8_t *data,
                        size_t size);
void replica_round_miss(struct replica_round *round, uint32_t number, const char *failure);

/* REPLICA_JOIN lets a replica with data start, and ends a requester. For any other replica, round->peers.latest then has
 * its place. After REPLICA_WAIT, reason says what the replica waits for. It has room for SENTENCE_BYTES.
 * REPLICA_REFUSE ends a requester that has a trace, when all replicas are empty. */
enum replica_step replica_round_decide(const struct replica_round *round, char *reason);

/* ---- the leader ---- */

/* Drafts the change of members that admits a replica. Returns false if the replica needs none, or
 * its member runs. Otherwise the change is due if the replica answers afterwards that it has no
 * data. It names its target by id, so it cannot hit a successor that has started since. */
bool replica_plan_change(const struct replicas *replicas, uint32_t number,
                         const struct roster *roster, uint32_t heard_seats,
                         struct roster_change *ret_change);

#endif
