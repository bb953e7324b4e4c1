/* SPDX-License-Identifier: MIT */
/* kv_alarm.c -- alarms: members raise and disarm them, and while one is raised it forbids
 * commands. */
#include "kv_inside.h"

bool kv_set_alarm(struct kv *kv, const struct command_alarm *alarm)
{
    size_t at = 0;

    while (at < kv->alarm_count &&
           (kv->alarms[at].member != alarm->member || kv->alarms[at].type != alarm->type))
        at++;
    if (alarm->activate && at == kv->alarm_count) {
        if (kv->alarm_count == kv->alarm_capacity)
            kv->alarms = allocator_grow(&kv->allocator, kv->alarms, &kv->alarm_capacity,
                                        sizeof(kv->alarms[0]));
        kv->alarms[kv->alarm_count++] = (struct kv_alarm){alarm->member, alarm->type};
    } else if (!alarm->activate) {
        if (at == kv->alarm_count)
            return false;
        kv->alarm_count--;
        for (; at < kv->alarm_count; at++)
            kv->alarms[at] = kv->alarms[at + 1];
    }
    return true;
}

const struct kv_alarm *kv_alarms(const struct kv *kv, size_t *ret_count)
{
    *ret_count = kv->alarm_count;
    return kv->alarms;
}

bool kv_has_alarm(const struct kv *kv, enum alarm_type type)
{
    for (size_t i = 0; i < kv->alarm_count; i++)
        if (kv->alarms[i].type == type)
            return true;
    return false;
}

/* Returns true for the commands that no alarm forbids. In general these are the commands that
 * change no key, now or later. Logins must be possible, because disarming an alarm may need one.
 * The extension's commands are allowed so that a change of the custody can finish. */
static bool is_always_allowed(enum command_op op)
{
    return op == COMMAND_ALARM || op == COMMAND_LEASE_RENEW || op == COMMAND_LEASE_RENEWALS ||
           op == COMMAND_LEASE_QUESTION || op == COMMAND_MEMBER || op == COMMAND_AUTH ||
           op == COMMAND_EXTENSION || op == COMMAND_LEAP;
}

enum kv_error kv_check_alarms(const struct kv *kv, const struct command *command)
{
    if (kv->alarm_count == 0 || is_always_allowed(command->op))
        return KV_OK;
    if (kv_has_alarm(kv, ALARM_CORRUPT))
        return KV_CORRUPT;
    if (command->op == COMMAND_PUT || command->op == COMMAND_LEASE_GRANT ||
        (command->op == COMMAND_TXN && kv_txn_has_put(&command->u.txn_body)))
        return KV_NO_SPACE;
    return KV_OK;
}
