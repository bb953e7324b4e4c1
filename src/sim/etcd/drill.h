/* SPDX-License-Identifier: MIT */
/* drill.h -- the drills, of which one ends a run of `decree sim --etcd`.
 *
 * Some situations need many steps in a certain order, so random clients never bring them about. In
 * a drill the operator takes these steps one by one, with random details, on the cluster and the
 * history that the run has left. All other checkers stay on.
 *
 * The functions here let virtual time pass until they have their result. After a failure of the run
 * they return at once, so a drill need not ask after each step.
 */
#ifndef DECREE_SIM_DRILL_H
#define DECREE_SIM_DRILL_H

#include "etcd_run.h"
#include "extras.h"

/* After drill_upgrade(), each member accepts a command with values of this total size. */
#define DRILL_VALUE_BYTES 30000u

struct drill {
    struct etcd_run *etcd;
    struct sim_cluster *cluster;
    struct model *model;
    const char *checker;
    struct prng prng;
    struct model_heap heap; /* lasts until the drill ends */
    struct byte_buffer out; /* the next request */
    const char *token;      /* NULL: the operator has not logged in */
    unsigned stopped;       /* the set of the nodes that must stay down */
    /* This is called whenever some time has passed. It may be NULL. */
    void (*on_tick)(void *context);
    void *context;
};

struct drill_call {
    struct drill *drill;
    struct check_call check;
    struct grpc_local *local; /* NULL once the call has ended */
    /* The server's call, while it waits for the operator to read its next piece. */
    struct grpc_call *blocked;
    enum grpc_status status;
    const char *text;
    uint8_t *answer; /* the answer, or the last message of a stream */
    size_t size;
};

/* ---- drill.c ---- */

/* Fails the run with this text, unless the condition holds. Returns true if the run goes on. */
__attribute__((format(printf, 3, 4))) bool drill_expect(struct drill *drill, bool condition,
                                                        const char *format, ...);

/* Lets a short time pass. Fails the run if too much time has passed since since_ns; `expected`
 * describes what the drill waits for. Returns true if the run goes on. */
bool drill_waits(struct drill *drill, uint64_t since_ns, const char *expected);
void drill_pause(struct drill *drill, uint64_t pause_ns);

/* Waits until all running members take writes, have applied all commands, and have no damage.
 * Returns true if the run goes on. */
bool drill_settle(struct drill *drill);

/* Restarts all members with slab files, streamed state transfers and room for large values. Then it
 * waits as drill_settle() does. */
bool drill_upgrade(struct drill *drill);

/* Draws a node that has a member and is neither stopped nor `except`. There must be one. */
unsigned drill_node(struct drill *drill, unsigned except);

/* Returns true if all voters but one are a quorum. */
bool drill_can_spare_one(const struct drill *drill);

__attribute__((format(printf, 2, 3))) const char *drill_text(struct drill *drill,
                                                             const char *format, ...);

static inline uint64_t drill_now(const struct drill *drill)
{
    return drill->cluster->world->now_ns;
}

static inline bool drill_goes_on(const struct drill *drill)
{
    return !drill->cluster->world->stopped;
}

static inline bool drill_one_in(struct drill *drill, uint64_t count)
{
    return prng_below(&drill->prng, count) == 0;
}

static inline struct etcd_member *drill_member(const struct drill *drill, unsigned node)
{
    return &drill->etcd->members.all[node];
}

/* ---- drill_calls.c ---- */

/* drill_begin() and drill_call() send the request in drill->out, and empty that buffer.
 * drill_begin() does not wait, so drill_await() or drill_cancel() must follow. drill_call() repeats
 * the call until its outcome is known. */
struct drill_call *drill_begin(struct drill *drill, unsigned node, const char *path);
struct drill_call *drill_call(struct drill *drill, unsigned node, const char *path);
void drill_await(struct drill_call *call);
void drill_cancel(struct drill_call *call);
bool drill_is_unknown(const struct drill_call *call);

/* Decodes the answer. If the call has failed, this fails the run and returns NULL. */
void *drill_read(const struct drill_call *call, const ProtobufCMessageDescriptor *descriptor);

/* Expects that the call has ended with an error that contains these words. */
void drill_expect_error(const struct drill_call *call, const char *words);

struct model_op *drill_op(struct drill *drill, enum command_op kind, const char *key,
                          const char *end);
struct model_op *drill_put(struct drill *drill, const char *key, size_t value_bytes);

/* drill_offer() sends an op. drill_judge() checks its answer against the model. */
struct drill_call *drill_offer(struct drill *drill, unsigned node, const struct model_op *op);
void drill_judge(struct drill_call *call);

/* Both repeat drill_offer() and drill_judge() until the outcome is known. If the member has no room
 * for the op, drill_try() returns false, and drill_perform() fails the run. */
bool drill_try(struct drill *drill, unsigned node, const struct model_op *op);
void drill_perform(struct drill *drill, unsigned node, const struct model_op *op);

/* Deletes this key and all later ones, and compacts the whole history. */
void drill_clear(struct drill *drill, unsigned node, const char *key);

/* ---- drill_files.c ---- */

/* Returns the command of a step of the model. Node 1 must have applied it. */
struct kv_bytes drill_command(const struct drill *drill, size_t step);

/* Applies to `kv` the commands that the model has recorded as its steps from + 1 to `to`. */
void drill_replay(struct drill *drill, struct kv *kv, size_t from, size_t to);

/* These save a store as a snapshot: the first in decree's format, the second in etcd's. `extras`
 * supplies the ordered log and the registers, and may be NULL. */
struct kv_bytes drill_save_native(struct drill *drill, const struct kv *kv);
struct kv_bytes drill_save_database(struct drill *drill, const struct kv *kv,
                                    const struct extras_source *extras);

/* Returns a damaged copy of the bytes: one bit is flipped, or the end is cut off. The bytes must
 * not be empty. */
struct kv_bytes drill_spoil(struct drill *drill, struct kv_bytes bytes);

/* ---- the drills; each has a file with its name ---- */

void drill_disks(struct drill *drill);
void drill_quotas(struct drill *drill);
void drill_members(struct drill *drill);
void drill_loads(struct drill *drill);
void drill_events(struct drill *drill); /* the last part of drill_loads() */
void drill_lists(struct drill *drill);
void drill_elections(struct drill *drill);
void drill_requests(struct drill *drill);
void drill_snapshots(struct drill *drill);
void drill_salvage(struct drill *drill);
void drill_journals(struct drill *drill);
void drill_tails(struct drill *drill);

/* Switches authentication off, if it is on; see drill_root.c. */
void drill_root(struct drill *drill);

/* Saves and restores a member's store in both formats; see drill_snapshots.c. */
void drill_check_snapshots(struct drill *drill);

#endif
