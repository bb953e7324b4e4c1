/* SPDX-License-Identifier: MIT */
/* model_store.h -- a model of etcd's store, written as simply as possible: a list of all
 * changes, which is never shortened.
 *
 * The model applies each command when the first member does. Each applied command is a "step",
 * and step 0 is the empty store. The state after each step stays readable, so a checker can ask
 * whether any state during a call explains the call's answer.
 *
 * The model shares no code with the real store in machines/kv/, except the decoder of commands
 * and the names of errors.
 */
#ifndef DECREE_SIM_MODEL_STORE_H
#define DECREE_SIM_MODEL_STORE_H

#include "model_rights.h"

struct model_step {
    uint64_t slot, at_ns;
    int64_t revision, compacted; /* the store's revision and compacted revision after the step */
    const struct model_rights *rights;
    const struct model_op *op;
    struct model_caller caller;
    const char *request, *result; /* both in the text form of model_op.h */
    enum kv_error error;
    unsigned node; /* the node that has proposed the command; 0: unknown */
    /* For an expiry or a lease checkpoint: the value of model.stamp that its proposer knew. */
    uint64_t stamp;
    bool is_answered; /* check_txns.c has matched a client's answer to this step. */
};

struct model_change {
    struct model_pair pair;
    size_t step;
    size_t before; /* the index of the previous change of this key; 0: none */
};

/* This describes a lease from its grant to its end. Its id may be granted again. */
struct model_lease {
    int64_t id, granted;
    /* These are the remaining seconds in the lease's last checkpoint, or 0 if it has had none since
     * its last renewal. */
    int64_t remaining;
    uint64_t stamp;
    size_t first_step, end_step; /* end_step is 0 while the lease exists. */
    /* The indexes in model.steps of the last command that granted or renewed the lease, and of the
     * last that recorded its remaining time (a lease checkpoint). */
    size_t renewed_step, checkpoint_step;
    /* This is the step of the first COMMAND_LEASE_QUESTION about the lease after its last renewal
     * and checkpoint. */
    size_t question_step;
    bool is_expired;
    /* check_leases.c keeps these times:
     *
     *     promised_ns      a client was promised that the lease lasts until then
     *     promise_made_ns  when that promise was made
     *     touched_ns       when a renewal was last sent or answered
     *     inherited_ns     the present leader must keep the lease until then, because a new
     *                      leader gives each lease its remaining time and a grace period
     */
    uint64_t promised_ns, promise_made_ns, touched_ns, inherited_ns;
    /* The node that times the lease, for check_lessors.c. It was the first to apply the lease's
     * last grant or renewal. */
    unsigned timing_node;
    uint64_t due_ms; /* The lease's time is up when that node's awake_ms reaches this. */
};

struct model {
    struct model_heap heap;
    struct byte_buffer text;
    struct model_step *steps;
    size_t step; /* the number of applied commands, and so the last index of `steps` */
    struct model_change *changes; /* oldest first, from index 1 */
    size_t change_count;
    size_t *keys; /* the index of the last change of each key, in the order of keys */
    size_t key_count;
    struct model_lease *leases;
    size_t lease_count;
    struct kv_alarm *alarms; /* the alarms after the last step, oldest first */
    size_t alarm_count;
    /* `stamp` grows with each grant and renewal in the log; see kv_lease_stamp(). begun_stamp is
     * its value when the last leader began. */
    uint64_t stamp, begun_stamp;
    size_t begun_step; /* the index in `steps` of the last new leader's COMMAND_LEASE_RENEW */
};

void model_init(struct model *model);
void model_release(struct model *model);

/* Applies a command to the model, as its next step. Returns false if the bytes are not a valid
 * command. */
bool model_apply(struct model *model, uint64_t slot, uint64_t now_ns, const uint8_t *data,
                 size_t size);

/* Returns the index in model->steps of the last command in `slot` or an earlier slot. */
size_t model_step_at(const struct model *model, uint64_t slot);

static inline const struct model_step *model_now(const struct model *model)
{
    return &model->steps[model->step];
}

/* Returns the result that a read would have after this step of the model. The text is valid
 * until the model writes its next text. */
const char *model_read(struct model *model, size_t step, const struct model_op *op);

/* These return KV_OK if the caller has the necessary rights after this step. The first function
 * checks the rights for an op. The second checks them for all keys of a lease. */
enum kv_error model_judge(const struct model *model, size_t step, struct model_caller caller,
                          const struct model_op *op);
enum kv_error model_judge_lease(const struct model *model, size_t step, struct model_caller caller,
                                enum auth_access access, int64_t id);

/* Returns the pair of the key with this index in model.keys, as of a revision; NULL: there is none. */
const struct model_pair *model_pair_at(const struct model *model, size_t key, int64_t revision);

/* Works like model_pair_at(), but finds the key by its name. */
const struct model_pair *model_find(const struct model *model, const char *name, int64_t revision);

/* Returns the lease that has this id just after the first `step` commands, or NULL. */
struct model_lease *model_lease_at(const struct model *model, int64_t id, size_t step);

/* Returns the seconds for which a new leader must keep the lease. */
static inline int64_t model_seconds_of(const struct model_lease *lease)
{
    return lease->remaining > 0 ? lease->remaining : lease->granted;
}

/* Returns true if the log has a COMMAND_LEASE_QUESTION about the lease, and nothing about it
 * since. */
static inline bool model_is_questioned(const struct model *model, const struct model_lease *lease)
{
    return lease->question_step > lease->renewed_step &&
           lease->question_step > lease->checkpoint_step &&
           lease->question_step > model->begun_step;
}

/* Returns the index of the first change of this revision or a later one. */
size_t model_first_change(const struct model *model, int64_t revision);

#endif
