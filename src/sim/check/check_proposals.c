/* SPDX-License-Identifier: MIT */
/* check_proposals.c -- remembers facts about the registers' ballots, in a table whose key is a hash
 * of the ballot; see check_proposals.h. */
#include "check_proposals.h"

#include <inttypes.h>

#include "checksum.h"

#define PLACE_SHIFT 24u /* see struct decree_register_mark */

void proposals_release(struct proposals *proposals)
{
    message_table_release(&proposals->facts);
}

/* Stores `value` in the table `facts` under the key `name`, a hash from name_of(), unless that key
 * has an entry already. Returns false if the entry has a different value. */
static bool state_fact(struct proposals *proposals, uint64_t name, uint64_t value)
{
    uint64_t before = proposals->facts.count;
    uint64_t *fact = message_table_at(&proposals->facts, 0,
                                      &(struct message_name){.sequence = name});

    if (proposals->facts.count > before)
        *fact = value;
    return *fact == value;
}

/* Returns the message's key in the table `facts`. It is a hash of the register's key, the ballot
 * and, for an accept, the version. All fields are hashed in one call, because a short input with a
 * seed is not mixed well enough to avoid collisions. */
static uint64_t name_of(const struct decree_register_message *message)
{
    uint64_t fields[] = {message->ballot.round, message->ballot.node,
                         message->type == DECREE_REGISTER_ACCEPT ? message->version : 0,
                         checksum(message->key.data, message->key.size, 0)};

    return checksum(fields, sizeof(fields), 0);
}

void proposals_on_message(struct proposals *proposals, uint64_t now_ns, uint64_t run,
                          const struct decree_register_message *message)
{
    uint64_t before = proposals->facts.count;

    if (message->type == DECREE_REGISTER_PREPARE) {
        if (!state_fact(proposals, name_of(message), run))
            verdict_fail(proposals->verdict, "register-ballots", now_ns,
                         "node %u uses ballot %" PRIu64 ".%u again, which an earlier run has used",
                         message->from, message->ballot.round, message->ballot.node);
        proposals->ballots += proposals->facts.count > before;
    }
    if (message->type != DECREE_REGISTER_ACCEPT)
        return;
    if (!state_fact(proposals, name_of(message),
                    checksum(message->value->data, message->value->size, 0)))
        verdict_fail(proposals->verdict, "register-ballots", now_ns,
                     "node %u: ballot %" PRIu64 ".%u has two values for version %" PRIu64,
                     message->from, message->ballot.round, message->ballot.node, message->version);
    if (proposals->facts.count > before && message->number != 0 &&
        message->mark.incarnation >> PLACE_SHIFT != 0) {
        proposals->runs += message->mark.node == message->from;
        proposals->runs_completed += message->mark.node != message->from;
    }
}
