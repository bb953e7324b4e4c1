/* SPDX-License-Identifier: MIT */
/* synod_view.c -- describes the messages, the state and the steps of a synod. It reads the synod's inside, and changes nothing. */
#include "ballot.h"
#include "synod_cluster.h"
#include "synod_inside.h"

static const char *const phases[] = {
    [SYNOD_IDLE] = "idle", [SYNOD_PREPARING] = "phase1", [SYNOD_ACCEPTING] = "phase2"};

struct decree_value *synod_value_new(const char *text)
{
    struct decree_value *value;

    if (*text == '\0')
        return NULL;
    value = decree_value_copy(text, (uint32_t)strlen(text));
    assert(value != NULL);
    return value;
}

void synod_value_text(const struct decree_value *value, char ret_text[LAB_TEXT_BYTES])
{
    ret_text[0] = '\0';
    if (value == NULL)
        return;
    assert(value->size <= LAB_VALUE_BYTES_MAX);
    memcpy(ret_text, value->data, value->size);
    ret_text[value->size] = '\0';
}

static const char *view_kind(enum decree_synod_message_type type)
{
    switch (type) {
    case DECREE_SYNOD_PREPARE:
    case DECREE_SYNOD_PROMISE:
        return "phase1";
    case DECREE_SYNOD_ACCEPT:
    case DECREE_SYNOD_ACCEPTED:
        return "phase2";
    case DECREE_SYNOD_REFUSED:
        return "refusal";
    case DECREE_SYNOD_DECIDED:
        return "decision";
    case DECREE_SYNOD_LEARNED: /* it has no influence on the choice */
        return "routine";
    case DECREE_SYNOD_ASK:
    case DECREE_SYNOD_NONE:
        break;
    }
    return "other";
}

void synod_view_message(const struct decree_synod_message *sent, struct lab_message *message)
{
    message->protocol = "synod";
    message->type = decree_synod_message_name(sent->type);
    message->kind = view_kind(sent->type);
    message->ballot.exact = sent->ballot;
    if (sent->value == NULL)
        return;
    message->vote_count = 1;
    message->votes[0].slot = SYNOD_SLOT;
    message->votes[0].ballot.exact = sent->type == DECREE_SYNOD_PROMISE ? sent->voted
                                                                        : sent->ballot;
    synod_value_text(sent->value, message->votes[0].value);
}

static const char *view_disk(const struct synod_disk *disk)
{
    if (disk->is_stalled)
        return "stalled";
    if (disk->syncing_bytes > 0)
        return "syncing";
    return disk->is_wiped ? "wiped" : "idle";
}

static void view_acceptor(const struct synod_node *node, struct lab_node_state *state)
{
    struct decree_synod_record record = node->synod != NULL ? node->synod->state
                                                            : synod_disk_read(node);
    struct lab_vote *vote = &state->acceptor.votes[0];

    state->acceptor.promised.exact = record.promised;
    state->acceptor.vote_count = record.value != NULL ? 1 : 0;
    *vote = (struct lab_vote){
        .slot = SYNOD_SLOT, .ballot.exact = record.voted, .decided = record.decided};
    synod_value_text(record.value, vote->value);
    /* When the node learns the decision, its record gets the decided value, but keeps the ballot
     * of its last vote. If that vote was for another value, do not show the ballot. */
    if (record.decided && strcmp(vote->value, node->disk.latest.vote.value) != 0)
        vote->ballot.exact = (struct decree_ballot){0};
    if (node->synod == NULL)
        decree_value_unref(record.value);
}

static void view_proposer(const struct decree_synod *synod, struct lab_node_state *state)
{
    state->proposer.phase = phases[synod->phase];
    state->proposer.ballot.exact = synod->ballot;
    state->proposer.promises = synod->promised << 1; /* the synod counts its members from 0 */
    state->proposer.votes = synod->accepted << 1;
    synod_value_text(synod->best_value, state->proposer.value);
}

struct lab_node_state synod_view_node(const struct synod_node *node)
{
    struct lab_node_state state = {.id = node->id,
                                   .process = node->process,
                                   .disk = view_disk(&node->disk),
                                   .member = "voter",
                                   .proposer.phase = phases[SYNOD_IDLE]};

    view_acceptor(node, &state);
    if (node->synod != NULL)
        view_proposer(node->synod, &state);
    if (node->synod != NULL && !node->synod->state.decided && !node->cluster->setup->hold_timers)
        state.timer = lab_timer_until(node->wake_at_ns, node->cluster->world.now_ns);
    return state;
}

static void view_note(const struct synod_node *node, const char *step, struct decree_ballot ballot,
                      uint64_t slot)
{
    lab_report_note(
        node->cluster->lab,
        &(struct lab_note){.node = node->id, .step = step, .ballot.exact = ballot, .slot = slot});
}

void synod_view_step(const struct synod_node *node, const struct lab_node_state *before,
                     const struct decree_synod_event *event)
{
    const struct decree_synod *synod = node->synod;
    bool is_new_ballot = !ballot_equal(synod->ballot, before->proposer.ballot.exact);

    if (synod->state.decided) {
        if (!before->acceptor.votes[0].decided)
            view_note(node, "decided", (struct decree_ballot){0}, SYNOD_SLOT);
        return;
    }
    if (synod->phase == SYNOD_PREPARING && is_new_ballot)
        view_note(node, "scouting", synod->ballot, 0);
    if (synod->phase == SYNOD_ACCEPTING && before->proposer.phase == phases[SYNOD_PREPARING])
        view_note(node, "adopted", synod->ballot, 0);
    if (!ballot_equal(synod->state.voted, before->acceptor.votes[0].ballot.exact))
        view_note(node, "accepted", synod->state.voted, SYNOD_SLOT);
    else if (!ballot_equal(synod->state.promised, before->acceptor.promised.exact))
        view_note(node, "promised", synod->state.promised, 0);
    if (synod->phase == SYNOD_IDLE && before->proposer.phase != phases[SYNOD_IDLE])
        view_note(node, "preempted",
                  event->type == DECREE_SYNOD_MESSAGE ? event->u.message.ballot
                                                      : synod->state.promised,
                  0);
}
