/* SPDX-License-Identifier: MIT */
/* drill_elections.c -- a scripted scenario (drill.h) that passes a lock or an election from one
 * holder to the next, by Unlock or by Resign. The contenders bring no lease, so the members grant
 * one for each call.
 *
 * A contender cannot repeat its call, because it would get a second lease and a second key. So the
 * scenario ends at a call with an unknown outcome.
 */
#include "drill.h"

#include "election.pb-c.h"
#include "lock.pb-c.h"

#define NAME "az"
#define GRANTED_SECONDS 60

struct contest {
    struct drill *drill;
    bool is_election;
    struct model_pair holder;
};

/* Tells the checker about a write that the member will propose for the next call. */
static void contest_announce(struct drill *drill, const struct model_op *op)
{
    (void)check_write_offered(&drill->etcd->checks, &(struct check_call){.op = op});
}

static struct drill_call *contest_enter(const struct contest *contest)
{
    struct drill *drill = contest->drill;
    struct model_op *grant = drill_op(drill, COMMAND_LEASE_GRANT, "", "");
    struct drill_call *call;

    grant->number = GRANTED_SECONDS;
    contest_announce(drill, grant);
    pb_string(&drill->out, 1, NAME);
    pb_string(&drill->out, 3, contest->is_election ? "candidate" : "");
    call = drill_begin(drill, drill_node(drill, 0),
                       contest->is_election ? "/v3electionpb.Election/Campaign"
                                            : "/v3lockpb.Lock/Lock");
    call->check.op = drill_op(drill, COMMAND_RANGE, NAME "/", NAME "0");
    return call;
}

/* Waits until this call of Lock or Campaign has got the lock or won the election, and notes its key
 * in contest->holder. Returns false if the drill must end. */
static bool contest_win(struct contest *contest, struct drill_call *call)
{
    struct drill *drill = contest->drill;
    const struct model_pair *pair;
    ProtobufCBinaryData key;
    const void *answer;

    drill_await(call);
    if (drill_is_unknown(call))
        return false;
    answer = drill_read(call, contest->is_election ? &v3electionpb__campaign_response__descriptor
                                                   : &v3lockpb__lock_response__descriptor);
    if (answer == NULL)
        return false;
    key = contest->is_election ? ((const V3electionpb__CampaignResponse *)answer)->leader->key
                               : ((const V3lockpb__LockResponse *)answer)->key;
    pair = model_find(drill->model, model_string(&drill->heap, key.data, key.len),
                      model_now(drill->model)->revision);
    contest->holder = pair != NULL ? *pair : (struct model_pair){.key = ""};
    check_lock_won(&drill->etcd->checks, &call->check, contest->holder.key, 0);
    return drill_expect(drill, contest->holder.lease != 0, "key %s has no lease; expected one",
                        contest->holder.key);
}

static struct drill_call *contest_ask_leader(struct drill *drill)
{
    pb_string(&drill->out, 1, NAME);
    return drill_call(drill, drill_node(drill, 0), "/v3electionpb.Election/Leader");
}

static void contest_check_leader(const struct contest *contest)
{
    const V3electionpb__LeaderResponse *answer = drill_read(
        contest_ask_leader(contest->drill), &v3electionpb__leader_response__descriptor);
    struct model_pair pair = pb_pair(&contest->drill->heap, answer != NULL ? answer->kv : NULL);

    drill_expect(contest->drill, pair.key != NULL && model_pairs_are_equal(&pair, &contest->holder),
                 "a member names another leader; expected key %s", contest->holder.key);
}

static void contest_resign(const struct contest *contest, int64_t made)
{
    struct drill *drill = contest->drill;

    pb_string(&drill->out, 2, contest->holder.key);
    pb_number(&drill->out, 3, made);
    pb_wrap(&drill->out, 1, 0);
    (void)drill_read(drill_call(drill, drill_node(drill, 0), "/v3electionpb.Election/Resign"),
                     &v3electionpb__resign_response__descriptor);
}

/* Gives up the lock or the election that contest->holder has won. Before that, it sends a Resign
 * with the same key but an older create revision, as an earlier owner of that name would. That must
 * have no effect. Returns false if the drill must end. */
static bool contest_leave(const struct contest *contest)
{
    struct drill *drill = contest->drill;
    struct drill_call *call;

    contest_resign(contest, contest->holder.create - 1);
    contest_check_leader(contest);
    check_lock_released(&drill->etcd->checks, contest->holder.key);
    if (contest->is_election) {
        contest_resign(contest, contest->holder.create);
        return true;
    }
    contest_announce(drill, drill_op(drill, COMMAND_DELETE_RANGE, contest->holder.key, ""));
    pb_string(&drill->out, 1, contest->holder.key);
    call = drill_begin(drill, drill_node(drill, 0), "/v3lockpb.Lock/Unlock");
    drill_await(call);
    return !drill_is_unknown(call) &&
           drill_read(call, &v3lockpb__unlock_response__descriptor) != NULL;
}

void drill_elections(struct drill *drill)
{
    struct contest contest = {.drill = drill, .is_election = drill_one_in(drill, 2)};
    struct drill_call *next;

    if (!contest_win(&contest, contest_enter(&contest)))
        return;
    next = contest_enter(&contest);
    drill_clear(drill, drill_node(drill, 0), "b");
    drill_expect(drill, next->status != GRPC_OK, "two contenders have won; expected one");
    if (contest_leave(&contest) && contest_win(&contest, next) && contest_leave(&contest))
        drill_expect_error(contest_ask_leader(drill), "election: no leader");
    drill_cancel(next);
}
