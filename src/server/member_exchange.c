/* SPDX-License-Identifier: MIT */
/* member_exchange.c -- transfers the state of all machines of a server; see member_exchange.h. */
#include "member_exchange.h"

#include "kv_exchange.h"

/* Begins to save these machines. That fails if the member has skipped the commands of a machine
 * that it does not know. */
static void *begin_to_save(const struct member_exchange *exchange, struct machines *machines)
{
    machines->unknown = exchange->all->unknown;
    return machines_all(machines).save_begin(machines);
}

static void *local_begin(void *owner)
{
    struct member_exchange *exchange = owner;

    return begin_to_save(exchange, &exchange->local);
}

static void *others_begin(void *context)
{
    return begin_to_save(list_owner(context, struct member_exchange, others), context);
}

struct machine_exchange member_exchange_init(struct member_exchange *exchange,
                                             const struct machines *machines,
                                             struct kv_backend *store)
{
    struct joint_exchange *joint = &exchange->joint;

    exchange->all = machines;
    exchange->local = exchange->others = *machines;
    exchange->others.by_byte[COMMAND_MACHINE_KV] = (struct decree_machine){.apply = NULL};
    *joint = (struct joint_exchange){.store = kv_exchange_port(store),
                                     .other = machines_all(&exchange->others),
                                     .local_begin = local_begin,
                                     .owner = exchange};
    joint->other.save_begin = others_begin;
    exchange->local.by_byte[COMMAND_MACHINE_KV].save_begin = joint->store.local_begin;
    return joint_exchange_port(joint);
}
