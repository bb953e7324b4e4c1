/* SPDX-License-Identifier: MIT */
/* cores_members.c -- manages the members of the test's Paxos cores: the first configuration, its
 * changes, and the one that governs a slot. See cores.h. */
#include <assert.h>
#include <string.h>

#include "configuration.h"
#include "cores.h"

void cores_found(struct cores *cores, uint32_t founders)
{
    struct cores_epoch *first = &cores->epochs[0];

    assert(founders >= 1 && founders <= cores->count);
    cores->founders = founders;
    cores->epoch_count = 1;
    *first = (struct cores_epoch){.first = 1};
    first->members.count = founders;
    memcpy(first->members.ids, cores->members, founders * sizeof(cores->members[0]));
    first->members.prepare_quorum = cores->config.prepare_quorum;
    first->members.vote_quorum = cores->config.vote_quorum;
}

int cores_open(struct cores *cores, decree_node_id id, struct decree_config *config)
{
    config->members = cores->members;
    config->member_count = cores->founders;
    return id <= cores->founders ? decree_paxos_open(&cores_node(cores, id)->core, config)
                                 : decree_paxos_open_guest(&cores_node(cores, id)->core, config);
}

int cores_configure(struct cores *cores, decree_node_id id, struct decree_members *members)
{
    struct decree_event event = {.type = DECREE_EVENT_CONFIGURE};
    struct decree_members now;
    int error;

    decree_paxos_members(cores_node(cores, id)->core, &now);
    members->epoch = now.epoch + 1;
    event.u.configure = decree_members_encode(members);
    assert(event.u.configure != NULL);
    error = cores_offer(cores, id, &event);
    decree_value_unref(event.u.configure);
    cores_take(cores, id);
    return error;
}

const struct decree_members *cores_members_of(const struct cores *cores, decree_slot slot)
{
    uint32_t i = cores->epoch_count - 1;

    while (cores->epochs[i].first > slot)
        i--;
    return &cores->epochs[i].members;
}

uint32_t cores_vote_quorum(const struct decree_members *members)
{
    uint32_t voters = members->count - (uint32_t)__builtin_popcount(members->learners);

    return members->vote_quorum != 0 ? members->vote_quorum : voters / 2 + 1;
}

void cores_note_decision(struct cores *cores, const struct decree_pvalue *decision)
{
    struct cores_epoch *next = &cores->epochs[cores->epoch_count];
    const struct decree_value *value = decision->command.value;
    struct decree_members members;

    if (!configuration_is(&decision->command))
        return;
    assert(configuration_decode(value->data, value->size, &members) == 0);
    if (members.epoch != cores->epochs[cores->epoch_count - 1].members.epoch + 1)
        return;
    assert(cores->epoch_count < CORES_EPOCHS_MAX);
    members.notes = NULL;
    *next = (struct cores_epoch){.first = decision->slot + 1, .members = members};
    cores->epoch_count++;
}
