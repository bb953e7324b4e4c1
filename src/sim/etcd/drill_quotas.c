/* SPDX-License-Identifier: MIT */
/* drill_quotas.c -- a store reaches its quota (the checker "quotas"); see drill.h.
 *
 * One member has a small quota, and must raise the alarm. The model of the store (model_store.h)
 * says what an alarm forbids. The alarm must outlast a power failure and a restore. Writes must
 * work again after the steps that the manual gives: delete keys, compact, and disarm the alarm.
 */
#include "drill.h"

#define ALARM_PATH "/etcdserverpb.Maintenance/Alarm"
#define QUOTA_PUT_BYTES 300u
#define PUTS_MAX 12u

static void quotas_check_list(struct drill *drill)
{
    const Etcdserverpb__AlarmResponse *list = drill_read(
        drill_call(drill, drill_node(drill, 0), ALARM_PATH),
        &etcdserverpb__alarm_response__descriptor);
    bool is_right = list != NULL && list->n_alarms == drill->model->alarm_count;

    for (size_t i = 0; is_right && i < list->n_alarms; i++)
        is_right = list->alarms[i]->memberid == drill->model->alarms[i].member &&
                   (int)list->alarms[i]->alarm == (int)drill->model->alarms[i].type;
    drill_expect(drill, is_right, "a member lists other alarms; expected the %zu of the log",
                 drill->model->alarm_count);
}

static void quotas_set_alarm(struct drill *drill, struct kv_alarm alarm, bool is_on)
{
    size_t count = is_on ? drill->model->alarm_count + 1 : drill->model->alarm_count - 1;

    pb_number(&drill->out, 1, is_on ? 1 : 2);
    pb_number(&drill->out, 2, (int64_t)alarm.member);
    pb_number(&drill->out, 3, alarm.type);
    (void)drill_read(drill_call(drill, drill_node(drill, 0), ALARM_PATH),
                     &etcdserverpb__alarm_response__descriptor);
    drill_expect(drill, drill->model->alarm_count == count, "the log has %zu alarms; expected %zu",
                 drill->model->alarm_count, count);
    quotas_check_list(drill);
}

/* Gives this node a small quota, and puts keys until the alarm is raised. The puts go to a random
 * member, which may be one that has no such quota. */
static void quotas_exceed(struct drill *drill, unsigned node)
{
    uint64_t fitting = random_between(&drill->prng, 2, PUTS_MAX - 2), since_ns = drill_now(drill);
    unsigned writer = drill_node(drill, 0), taken = 0;
    struct kv_backend *backend = &drill_member(drill, node)->backend;
    struct kv_stats stats;

    while (!kv_is_tidy(backend->stores.kv) && drill_waits(drill, since_ns, "a compaction"))
        continue;
    kv_stats(backend->stores.kv, &stats);
    kv_backend_set_quota(backend, (int64_t)(stats.record_bytes + fitting * QUOTA_PUT_BYTES));
    while (taken < PUTS_MAX + stats.record_bytes / QUOTA_PUT_BYTES &&
           drill_try(drill, writer,
                     drill_put(drill, drill_text(drill, "b%u", taken), QUOTA_PUT_BYTES)))
        taken++;
    drill_expect(drill,
                 taken > 0 &&
                     (writer != node || taken <= fitting + stats.record_bytes / QUOTA_PUT_BYTES),
                 "node %u takes %u puts; expected about %u", writer, taken, (unsigned)fitting);
    while (drill->model->alarm_count == 0 && drill_waits(drill, since_ns, "the alarm NOSPACE"))
        continue;
}

static void quotas_try_writes(struct drill *drill)
{
    struct model_op *txn = drill_op(drill, COMMAND_TXN, "", "");

    txn->ops = drill_put(drill, "c", QUOTA_PUT_BYTES);
    txn->success_count = drill_one_in(drill, 2);
    txn->failure_count = 1 - txn->success_count;
    (void)drill_try(drill, drill_node(drill, 0), txn->ops);
    (void)drill_try(drill, drill_node(drill, 0), txn);
    drill_perform(drill, drill_node(drill, 0), drill_op(drill, COMMAND_DELETE_RANGE, "b0", ""));
}

void drill_quotas(struct drill *drill)
{
    /* The alarm names an id that no simulated member ever has. The id of a removed member would not
     * do, because the leader clears the alarms of such members, and may do so during the drill. */
    const struct kv_alarm corrupt = {DECREE_MEMBERS_MAX, ALARM_CORRUPT};
    unsigned node = drill_node(drill, 0);

    drill_clear(drill, node, "a");
    if (!drill_settle(drill))
        return;
    quotas_exceed(drill, node);
    quotas_try_writes(drill);
    quotas_set_alarm(drill, corrupt, true);
    quotas_try_writes(drill);
    for (unsigned id = 1; id <= drill->cluster->node_count; id++)
        sim_node_crash(&drill->cluster->nodes[id], true);
    drill_check_snapshots(drill);
    quotas_set_alarm(drill, corrupt, false);
    drill_clear(drill, node, "b");
    if (drill_goes_on(drill))
        quotas_set_alarm(drill, drill->model->alarms[0], false);
    drill_perform(drill, node, drill_put(drill, "c", QUOTA_PUT_BYTES));
}
