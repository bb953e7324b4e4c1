/* SPDX-License-Identifier: MIT */
/* lab_report.c -- decides which events are reported, and writes those of the nodes. */
#include <inttypes.h>
#include <stdio.h>

#include "ballot.h"
#include "lab_state.h"

static void event_head(struct lab *lab, const char *event)
{
    byte_buffer_reset(&lab->line, SIZE_MAX);
    lab_json_raw(&lab->line, NULL, "{");
    lab_json_number(&lab->line, "at", lab->pass.now_ns);
    lab_json_text(&lab->line, "event", event);
}

bool lab_event_begin(struct lab *lab, const char *event)
{
    if (lab->pass.is_over)
        return false;
    lab->pass.event_count++;
    if (lab->pass.event_count <= lab->earlier_event_count || lab->pass.now_ns < lab->report_from_ns)
        return false;
    event_head(lab, event);
    return true;
}

void lab_event_finish(struct lab *lab)
{
    byte_buffer_append(&lab->line, "}\n", 2);
    assert(!lab->line.failed);
    lab->output(lab->context, (const char *)lab->line.data, lab->line.size);
}

/* --- states --- */

static bool same_name(const char *a, const char *b)
{
    return a == b || (a != NULL && b != NULL && strcmp(a, b) == 0);
}

bool lab_same_value(const struct lab_vote *a, const struct lab_vote *b)
{
    return a->identity == b->identity && same_name(a->special, b->special) &&
           strcmp(a->value, b->value) == 0;
}

bool lab_same_instance(const struct lab_vote *a, const struct lab_vote *b)
{
    return a->slot == b->slot && strcmp(a->key, b->key) == 0;
}

static bool same_acceptor(const struct lab_node_state *a, const struct lab_node_state *b)
{
    if (a->acceptor.vote_count != b->acceptor.vote_count)
        return false;
    for (unsigned i = 0; i < a->acceptor.vote_count; i++) {
        const struct lab_vote *x = &a->acceptor.votes[i], *y = &b->acceptor.votes[i];

        if (!lab_same_instance(x, y) || !lab_same_value(x, y) ||
            !ballot_equal(x->ballot.exact, y->ballot.exact) || x->decided != y->decided)
            return false;
    }
    return ballot_equal(a->acceptor.promised.exact, b->acceptor.promised.exact);
}

static bool same_proposer(const struct lab_node_state *a, const struct lab_node_state *b)
{
    return same_name(a->proposer.phase, b->proposer.phase) &&
           ballot_equal(a->proposer.ballot.exact, b->proposer.ballot.exact) &&
           a->proposer.promises == b->proposer.promises && a->proposer.votes == b->proposer.votes &&
           strcmp(a->proposer.value, b->proposer.value) == 0;
}

static bool same_replica(const struct lab_node_state *a, const struct lab_node_state *b)
{
    return a->replica.exists == b->replica.exists && a->replica.leader == b->replica.leader &&
           a->replica.reaches_quorum == b->replica.reaches_quorum &&
           a->replica.slot_in == b->replica.slot_in && a->replica.slot_out == b->replica.slot_out;
}

static bool same_state(const struct lab_node_state *a, const struct lab_node_state *b)
{
    return a->process == b->process && same_name(a->disk, b->disk) &&
           same_name(a->member, b->member) && same_replica(a, b) && same_proposer(a, b) &&
           same_acceptor(a, b);
}

static void event_roles(struct byte_buffer *line, const struct lab_node_state *state)
{
    lab_json_raw(line, "acceptor", "{");
    lab_json_ballot(line, "promised", state->acceptor.promised);
    lab_json_votes(line, "votes", state->acceptor.votes, state->acceptor.vote_count, true);
    lab_json_close(line, '}');

    lab_json_raw(line, "proposer", "{");
    lab_json_text(line, "phase", state->proposer.phase);
    lab_json_ballot(line, "ballot", state->proposer.ballot);
    lab_json_nodes(line, "promises", state->proposer.promises);
    lab_json_nodes(line, "votes", state->proposer.votes);
    if (state->proposer.value[0] != '\0')
        lab_json_text(line, "value", state->proposer.value);
    lab_json_close(line, '}');

    if (!state->replica.exists)
        return;
    lab_json_raw(line, "replica", "{");
    lab_json_number(line, "slotIn", state->replica.slot_in);
    lab_json_number(line, "slotOut", state->replica.slot_out);
    lab_json_number(line, "leader", state->replica.leader);
    lab_json_bool(line, "reachesQuorum", state->replica.reaches_quorum);
    lab_json_close(line, '}');
}

struct lab_timer lab_timer_until(uint64_t due_ns, uint64_t now_ns)
{
    if (due_ns <= now_ns || due_ns >= UINT64_MAX / 2)
        return (struct lab_timer){0};
    return (struct lab_timer){.due_ns = due_ns, .left_ns = due_ns - now_ns};
}

/* Reports a change of a node's timer. This is a short event of its own, because each heartbeat
 * moves a timer. */
static void report_timer(struct lab *lab, unsigned id, struct lab_timer timer)
{
    if (lab->pass.nodes[id].timer.due_ns == timer.due_ns)
        return;
    lab->pass.nodes[id].timer = timer;
    if (!lab_event_begin(lab, "timer"))
        return;
    lab_json_number(&lab->line, "node", id);
    lab_json_number(&lab->line, "wait", timer.left_ns);
    lab_event_finish(lab);
}

void lab_report_node(struct lab *lab, const struct lab_node_state *state)
{
    static const char *const processes[] = {
        [LAB_UP] = "up", [LAB_DOWN] = "down", [LAB_FROZEN] = "frozen"};
    struct lab_timer timer = state->process == LAB_UP ? state->timer : (struct lab_timer){0};

    assert(state->id >= 1 && state->id <= SIM_NODES_MAX);
    assert(state->process >= LAB_UP && state->process <= LAB_FROZEN);
    report_timer(lab, state->id, timer);
    if (same_state(&lab->pass.nodes[state->id], state))
        return;
    lab->pass.nodes[state->id] = *state;
    lab->pass.nodes[state->id].timer = timer;
    if (!lab_event_begin(lab, "node"))
        return;
    lab_json_number(&lab->line, "id", state->id);
    lab_json_text(&lab->line, "process", processes[state->process]);
    lab_json_text(&lab->line, "disk", state->disk);
    lab_json_text(&lab->line, "member", state->member);
    event_roles(&lab->line, state);
    lab_event_finish(lab);
}

void lab_report_members(struct lab *lab, const struct lab_members *members)
{
    if (memcmp(&lab->pass.members, members, sizeof(*members)) == 0)
        return;
    lab->pass.members = *members;
    if (!lab_event_begin(lab, "members"))
        return;
    lab_json_nodes(&lab->line, "voters", members->voters);
    lab_json_number(&lab->line, "prepareQuorum", members->prepare_quorum);
    lab_json_number(&lab->line, "voteQuorum", members->vote_quorum);
    lab_event_finish(lab);
}

/* --- notes, answers and refusals --- */

void lab_report_note(struct lab *lab, const struct lab_note *note)
{
    assert(note->step != NULL);
    if (!lab_event_begin(lab, "note"))
        return;
    lab_json_number(&lab->line, "node", note->node);
    lab_json_text(&lab->line, "step", note->step);
    if (!ballot_is_bottom(note->ballot.exact))
        lab_json_ballot(&lab->line, "ballot", note->ballot);
    if (note->slot != 0)
        lab_json_number(&lab->line, "slot", note->slot);
    lab_json_text(&lab->line, "text", note->text);
    lab_event_finish(lab);
}

void lab_report_answer(struct lab *lab, const struct lab_answer *answer)
{
    assert(answer->request != NULL);
    if (!lab_event_begin(lab, "answer"))
        return;
    lab_json_number(&lab->line, "node", answer->node);
    lab_json_text(&lab->line, "request", answer->request);
    lab_json_number(&lab->line, "asked", answer->asked_ns);
    lab_json_text(&lab->line, "value", answer->value);
    if (answer->slot != 0)
        lab_json_number(&lab->line, "slot", answer->slot);
    if (answer->rounds != 0)
        lab_json_number(&lab->line, "rounds", answer->rounds);
    lab_json_text(&lab->line, "error", answer->error);
    lab_event_finish(lab);
}

static void event_refusal(struct lab *lab, const char *reason, const char *text)
{
    assert(reason != NULL);
    lab_json_text(&lab->line, "reason", reason);
    lab_json_text(&lab->line, "text", text);
    lab_event_finish(lab);
}

void lab_report_refused(struct lab *lab, const char *reason, const char *text)
{
    if (lab->pass.cluster == NULL) /* a refused setup is always reported */
        lab->report_from_ns = 0;
    if (lab_event_begin(lab, "refused"))
        event_refusal(lab, reason, text);
}

int lab_reject(struct lab *lab, const char *reason, const char *line)
{
    char beginning[2 * LAB_TEXT_BYTES];

    snprintf(beginning, sizeof(beginning), "%s", line);
    event_head(lab, "refused");
    event_refusal(lab, reason, beginning);
    return DECREE_INVALID;
}

/* --- the end --- */

void lab_end(struct lab *lab)
{
    if (!lab->pass.is_over)
        lab->has_ended = lab->pass.is_over = true;
}

void lab_end_at_limit(struct lab *lab, const char *limit)
{
    if (lab_event_begin(lab, "limit")) {
        lab_json_text(&lab->line, "limit", limit);
        lab_event_finish(lab);
    }
    lab_end(lab);
}

static void event_violation(struct lab *lab, const char *checker, const char *text,
                            uint64_t occurred_ns, const struct lab_vote *conflict)
{
    if (lab_event_begin(lab, "violation")) {
        lab_json_text(&lab->line, "checker", checker);
        lab_json_text(&lab->line, "text", text);
        if (occurred_ns < lab->pass.now_ns)
            lab_json_number(&lab->line, "occurred", occurred_ns);
        if (conflict != NULL)
            lab_json_votes(&lab->line, "conflict", conflict, 2, false);
        lab_event_finish(lab);
    }
    lab_end(lab);
}

void lab_report_conflict(struct lab *lab)
{
    const struct lab_vote *votes = lab->pass.checker.conflict;
    char text[4 * LAB_TEXT_BYTES];

    if (!lab->pass.checker.has_conflict)
        return;
    snprintf(text, sizeof(text), "%s %" PRIu64 " has two values: \"%s\" and \"%s\"",
             votes[0].key[0] != '\0' ? "version" : "slot", votes[0].slot, votes[0].value,
             votes[1].value);
    event_violation(lab, "agreement", text, lab->pass.now_ns, votes);
}

void lab_report_violation(struct lab *lab, const char *checker, const char *text,
                          uint64_t occurred_ns)
{
    lab_report_conflict(lab); /* a conflict has priority, because it names the two values */
    event_violation(lab, checker, text, occurred_ns, NULL);
}

void lab_report_end(struct lab *lab, uint64_t digest)
{
    char text[17];

    if (lab_event_begin(lab, "end")) {
        snprintf(text, sizeof(text), "%016" PRIx64, digest);
        lab_json_text(&lab->line, "digest", text);
        lab_event_finish(lab);
    }
    lab_end(lab);
}
