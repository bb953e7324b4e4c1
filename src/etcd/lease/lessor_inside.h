/* SPDX-License-Identifier: MIT */
/* lessor_inside.h -- declares the state and the functions that the files behind lessor.h share.
 * Only they include it.
 *
 *     lessor.c              whether this member decides about leases; what a leader does; turns
 *     lessor_errands.c      what followers ask of the leader
 *     lessor_requests.c     renewals, and questions for the remaining time
 *     lessor_messages.c     the bytes between a follower and the leader
 *     lessor_deadlines.c    the clock, when each lease ends, and checkpoints of that in the log
 *
 * Each file calls only those below it.
 */
#ifndef DECREE_ETCD_LESSOR_INSIDE_H
#define DECREE_ETCD_LESSOR_INSIDE_H

#include "lease_table.h"
#include "lessor.h"

#define LESSOR_SECOND_MS 1000u
#define LESSOR_TICK_MS 100u
/* When all leases are visited, one turn covers this many buckets of the table. */
#define LESSOR_BUCKETS_PER_TURN 256u
#define LESSOR_CHECKS_PER_TURN 512u /* One turn looks at this many deadlines of the wheel. */

/* A leader renews a lease without the log only if its proof of leadership is at most this old. A
 * new leader gives all leases this much extra time. */
#define LESSOR_PROOF_MS_MAX 250u

/* One command records the remaining times of at most this many leases. */
#define LESSOR_CHECKPOINTS_MAX 1024u
/* One tick proposes at most this many commands with remaining times, except in a pass over all
 * leases. */
#define LESSOR_CHECKPOINTS_PER_TICK 8u
/* Of very many leases, at most this many such commands are under way. More would be applied in one
 * turn. */
#define LESSOR_CHECKPOINTS_OPEN_MAX 2u
/* A closing leader has no clients that would notice long turns, so it may have this many. */
#define LESSOR_CLOSING_OPEN_MAX 16u
/* The remaining time of a lease that nobody renews is written to the log at least this often. */
#define LESSOR_CHECKPOINT_EVERY_MS 60000u

/* One command or message has at most this many renewals. */
constexpr size_t LESSOR_BATCH_MAX = 4096;
/* A follower waits this long for the leader's answer to a message, and then turns to the log. */
constexpr uint64_t LESSOR_ANSWER_MS = 250;

enum lessor_message_kind { LESSOR_RENEWALS = 1, LESSOR_QUESTIONS, LESSOR_ANSWER };

struct lessor_message { /* see lessor_messages.c */
    enum lessor_message_kind kind;
    uint64_t number, progress;
    size_t count;
    const uint8_t *items; /* borrowed from a decoded message */
};

/* The states of a lessor, which lessor.c explains. */
enum lessor_state { LESSOR_FOLLOWS, LESSOR_BEGINS, LESSOR_ARMS, LESSOR_LEADS };

/* The state of the linearizable read that proves that this member still leads: not started,
 * under way, or completed since the last turn. */
enum lessor_proof { LESSOR_PROOF_NONE, LESSOR_PROOF_ASKED, LESSOR_PROOF_ARRIVED };

struct lessor {
    struct tasks *tasks;
    struct task turn, tick; /* `turn` is queued while the next turn has work */
    /* This task retries revoking expired leases, after the backend was too full to take the
     * command. */
    struct task room;
    struct backend *backend;
    bool has_work;     /* The lessor has work other than new renewals. */
    uint64_t clock_ms; /* the host's monotonic clock */
    /* The time by which leases expire. Unlike clock_ms, it leaves out long pauses of the process;
     * see lessor_advance_clock(). */
    uint64_t now_ms;
    uint32_t late_ms;

    /* ---- the state ---- */
    enum lessor_state state;
    uint64_t term;               /* the term in which this member is the leader */
    uint64_t leader_id, applied; /* the backend's status in this turn */
    /* The value of kv_lease_stamp() when this member began to lead. kv_leases_begun() is higher if
     * another member has begun since. */
    uint64_t stamp;
    uint64_t led_since_ms; /* the value of now_ms when this member began to lead */
    /* The next bucket to visit in a pass over the whole table. Such a pass gives every lease a
     * deadline, or a checkpoint. */
    size_t next_bucket;
    /* The lessor's data may be wrong, for example after a failed expiry. It must start over as a
     * new leader would. */
    bool must_begin_again;
    /* Some leases are missing from `table`, because the store was restored or memory was short. */
    bool entries_missing;
    struct lease_walk *adding; /* A new leader adds the missing entries by this walk. */
    /* The last seen value of backend.store_changes. A difference means that the store was
     * replaced. */
    uint64_t store_changes;

    /* ---- leases ---- */
    struct id_table table;
    struct deadline_wheel wheel; /* The timers of the leases. Only a leader advances them. */
    struct list_link ended;      /* entries whose time is up, the oldest first */
    /* The commands that revoke expired leases, and are proposed but not applied yet. */
    unsigned expiries_open;

    /* ---- the proof that this member leads; times are by clock_ms ---- */
    enum lessor_proof proof;
    uint64_t proof_asked_ms;
    /* The start time of the last read that has proved the leadership, or 0 if none has. */
    uint64_t proven_ms;

    /* ---- renewals; each is in one of the first three lists, or in a batch ---- */
    struct list_link new_renewals;
    /* the renewals that wait for the read that proves the leadership */
    struct list_link unproven_renewals;
    struct list_link log_renewals;    /* the renewals that wait for the next batch */
    bool has_batch;                   /* A command or a message that renews leases is under way. */
    struct renewal_batch *told_batch; /* that batch, if it is a message */
    struct list_link renewals_by_age; /* All renewals that have not timed out, oldest first. */

    /* ---- lease checkpoints, which record remaining times in the log ---- */
    /* The next checkpoint command records the remaining times of these leases. */
    int64_t checkpoint_ids[LESSOR_CHECKPOINTS_MAX];
    size_t checkpoint_count;
    unsigned checkpoints_left;      /* the commands that this tick may still propose */
    unsigned checkpoints_under_way; /* checkpoint commands that are proposed, but not completed */
    size_t
        postponed_count; /* leases that found no room in checkpoint_ids since the wheel last stood still */
    bool log_is_slow; /* lessor_checkpoints_wait() held at the last tick. */
    bool checkpointing_all;
    uint64_t
        pass_moved_ms; /* when the pass over all leases has last advanced, by lessor_clock_ms() */
    /* While checkpointing_all is set, a lease needs no checkpoint if its recorded time is at most
     * this many seconds too high. */
    int64_t slack_seconds;

    /* ---- requests for a lease's remaining time ---- */
    struct list_link questions;
    /* Counts the events (enum lease_event) that applied commands have caused. */
    uint64_t event_count;

    /* ---- messages ---- */
    /* The number of the last request. It begins at random, so an answer to an earlier run fits none. */
    uint64_t number;
    struct list_link errands;
    size_t errand_leases;

    /* ---- closing ---- */
    bool is_closing, is_closed;
    bool may_wait; /* A closing leader waits for its lease checkpoints. */
};

static inline const struct kv *lessor_kv(const struct lessor *lessor)
{
    return lessor->backend->ops->kv(lessor->backend);
}

static inline uint64_t lessor_clock_ms(const struct lessor *lessor)
{
    return tasks_now_ns(lessor->tasks) / 1000000;
}

/* Returns true if this member has taken over the leases as leader, so that its deadlines count. */
static inline bool lessor_has_begun(const struct lessor *lessor)
{
    return lessor->state == LESSOR_ARMS || lessor->state == LESSOR_LEADS;
}

/* Returns true if the next checkpoint command has to wait until one under way is applied. */
static inline bool lessor_checkpoints_wait(const struct lessor *lessor)
{
    return lessor->checkpoints_under_way >=
               (lessor->is_closing ? LESSOR_CLOSING_OPEN_MAX : LESSOR_CHECKPOINTS_OPEN_MAX) &&
           lessor->table.count > LESSOR_CHECKPOINTS_MAX;
}

/* Notes that the lessor has work, and schedules its turn at once. */
static inline void lessor_wake(struct lessor *lessor)
{
    lessor->has_work = true;
    tasks_add(lessor->tasks, &lessor->turn);
}

/* ---- lessor.c ---- */

/* Does the lessor's periodic work. It is called every LESSOR_TICK_MS. */
void lessor_tick(struct lessor *lessor);

/* ---- lessor_errands.c ---- */

void lessor_take_errand(struct lessor *lessor, uint64_t from, const struct lessor_message *request);
/* Sends the answers that are complete. */
void lessor_serve_errands(struct lessor *lessor);
/* No renewal may be open. */
void lessor_free_errands(struct lessor *lessor);

/* ---- lessor_requests.c ---- */

void lessor_take_answer(struct lessor *lessor, const struct lessor_message *answer);

/* These renew all leases in the list. lessor_renew_here() moves their deadlines, which needs a
 * proof that this member leads. lessor_renew_by_log() queues them for a batch. */
void lessor_renew_here(struct lessor *lessor, struct list_link *renewals);
void lessor_renew_by_log(struct lessor *lessor, struct list_link *renewals);

/* Sends or proposes one batch of the queued renewals, unless the last one is still under way. */
void lessor_propose_renewals(struct lessor *lessor);

void lessor_report_late_renewals(struct lessor *lessor);
/* Ends the waiting renewals with LOST. */
void lessor_drop_renewals(struct lessor *lessor);

/* Answers the waiting requests for a lease's remaining time. If only the leader knows it, they are
 * sent there. */
void lessor_answer_questions(struct lessor *lessor);
/* Ends the waiting requests for a lease's remaining time with LOST. */
void lessor_drop_questions(struct lessor *lessor);

/* ---- lessor_messages.c ---- */

/* Sends the message with these items. Returns false if it was certainly not sent. */
bool lessor_send(struct lessor *lessor, uint64_t to, const struct lessor_message *message,
                 const int64_t *items);
bool lessor_decode(const struct decree_value *value, struct lessor_message *ret_message);
int64_t lessor_item(const struct lessor_message *message, size_t index);

/* ---- lessor_deadlines.c ---- */

/* Adds the lease to the next command that records remaining times. Returns false if that command is
 * full. */
bool lessor_add_checkpoint(struct lessor *lessor, int64_t id);

/* Works like lessor_add_checkpoint(), but proposes the command if it is full. Do not call it from a
 * completion. */
bool lessor_want_checkpoint(struct lessor *lessor, int64_t id);

/* Proposes the remaining times that were collected. If all leases are being recorded, it continues
 * with the next ones. */
void lessor_propose_checkpoints(struct lessor *lessor);

/* Returns how long it takes until the remaining times of this many leases are proposed. */
static inline uint64_t lessor_checkpoint_delay_ms(size_t count)
{
    return count / (LESSOR_CHECKPOINTS_PER_TICK * LESSOR_CHECKPOINTS_MAX) * LESSOR_TICK_MS;
}

/* Advances the clock by which leases expire. One call advances it by half a second at most. */
void lessor_advance_clock(struct lessor *lessor);

/* Sets the lease's deadline. The lease gets the remaining time that the log has recorded, or
 * else its full time. extra_ms is added in both cases. This also schedules a check whether the
 * lease needs a checkpoint: after check_ms, or after half of its time if that is sooner. */
void lessor_set_deadline(struct lessor *lessor, struct lease_entry *entry,
                         const struct kv_lease *lease, uint64_t extra_ms, uint64_t check_ms);

/* Works like lessor_set_deadline(), for a lease that was renewed just now. */
void lessor_restart_deadline(struct lessor *lessor, struct lease_entry *entry,
                             const struct kv_lease *lease);

/* Cancels the lease's next check. */
void lessor_clear_deadline(struct lessor *lessor, struct lease_entry *entry);

/* Returns the time of the next check for a lease that ends at ends_ms. That is check_ms from
 * now, or after half of the remaining time if that is sooner. If the lease ends soon, it returns
 * ends_ms. */
uint64_t lessor_next_check_ms(const struct lessor *lessor, uint64_t ends_ms, uint64_t check_ms);

/* Returns the delay until the first check of a lease that nobody has renewed since this member
 * leads. */
uint64_t lessor_first_check_ms(const struct lessor *lessor);

/* Returns the whole seconds that the lease has left, as the leader knows it. The extra time that a
 * new leader has given it does not count. */
int64_t lessor_seconds_left(const struct lessor *lessor, const struct kv_lease *lease);

#endif
