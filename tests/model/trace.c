/* SPDX-License-Identifier: MIT */
/* trace.c -- the program `trace FILE [OPTION...]`. It makes one run of `decree sim`, and also
 * writes to FILE what the Paxos cores do.
 *
 * The linker redirects some calls in src/paxos/ to the functions below (--wrap). These only
 * report each call, and check nothing. The core and the simulator are the unchanged object
 * files, so a seed gives the same run as in `decree sim`.
 */
#include <assert.h>
#include <errno.h>
#include <string.h>

#include "ballot.h"
#include "commands.h"
#include "configuration.h"
#include "disks.h"
#include "events.h"
#include "rest.h"
#include "sim_cluster.h"

/* Declares the original function of src/paxos/ as __real_NAME, and begins the definition of the
 * wrapper that gets its calls. */
/* NOLINTBEGIN(clang-diagnostic-reserved-identifier): the linker chooses these names */
#define WRAP(result, name, ...)        \
    result __real_##name(__VA_ARGS__); \
    result __wrap_##name(__VA_ARGS__); \
    result __wrap_##name(__VA_ARGS__)
/* NOLINTEND(clang-diagnostic-reserved-identifier) */

/* The core that is in a step, or whose effects are being taken. It is NULL at other times, and
 * before the core's start. */
static struct decree_paxos *core;
static const struct decree_message *p2a; /* the p2a that its acceptor is handling */
/* The event that reports the core's next decision: "count", "learn" or "follow". */
static const char *decides_by = "count";
/* The ballot of that event. "count" uses the leader's ballot instead. */
static struct decree_ballot decides_in;

/* ---- what the host calls ---- */

static void trace_on_open(const struct decree_paxos *paxos)
{
    static const struct sim_cluster *cluster;
    static uint64_t seed;
    const struct sim_node *node = paxos->config.context;
    const struct sim_member *member = &node->member;

    if (cluster == NULL) {
        cluster = node->cluster;
        seed = cluster->options->seed;
        events_put("first", "v", &paxos->outbox.members);
    }
    if (node->cluster != cluster || cluster->options->seed != seed)
        events_cut(member->id, "starts in a second cluster or run");
    if (member->folder != SIM_FOLDER_WHOLE)
        events_cut(member->id, "starts with a damaged, wiped, old or foreign disk");
    if (member->recovers)
        events_cut(member->id, "recovers as a new cluster");
    disks_on_open(paxos);
}

WRAP(int, paxos_open_in, struct decree_paxos **ret_paxos, const struct decree_config *config,
     bool is_guest, const struct pages *pages)
{
    int error = __real_paxos_open_in(ret_paxos, config, is_guest, pages);

    if (error == 0)
        trace_on_open(*ret_paxos);
    return error;
}

struct state {
    uint32_t messages; /* messages that the host has not taken yet */
    struct decree_ballot promised;
    decree_slot decided;
    uint64_t epoch;
};

/* Summarises the state of a core. The summary has the next epoch as soon as a change of members
 * is decided, just as the core's p1b messages do. */
static struct state trace_state(const struct decree_paxos *paxos)
{
    return (struct state){paxos->outbox.taken ? 0 : paxos->outbox.message_count,
                          paxos->acceptor.promised, paxos->log.decided,
                          paxos->outbox.epoch + (paxos->log.end != 0)};
}

static void trace_put_state(const struct decree_paxos *paxos, const struct state *before)
{
    struct state now = trace_state(paxos);

    if (paxos->started && (before == NULL || !ballot_equal(now.promised, before->promised) ||
                           now.decided != before->decided || now.epoch != before->epoch))
        events_put("has_state", "nb##", paxos->config.self, now.promised, now.decided, now.epoch);
}

/* Returns true if this message announces a leader's watermark. That is so for some types of
 * messages, if their sender is the leader of their ballot. */
static bool trace_announces(const struct decree_message *message)
{
    return message->ballot.node == message->from &&
           (message->type == DECREE_P2A || message->type == DECREE_DECISION ||
            message->type == DECREE_HEARTBEAT || message->type == DECREE_READ_OK);
}

/* Reports the watermarks of the outgoing messages from index `first` on, without repeats. */
static void trace_put_watermarks(const struct outbox *outbox, uint32_t first)
{
    const struct decree_message *before = NULL;

    for (uint32_t i = first; i < outbox->message_count; i++) {
        const struct decree_message *message = &outbox->messages[i];

        if (!trace_announces(message) || (before != NULL && before->decided == message->decided &&
                                          ballot_equal(before->ballot, message->ballot)))
            continue;
        events_put("announce", "nb#", message->from, message->ballot, message->decided);
        before = message;
    }
}

WRAP(int, decree_paxos_step, struct decree_paxos *paxos, const struct decree_event *event)
{
    struct state before = trace_state(paxos);
    int error;

    if (event->type == DECREE_EVENT_ADOPT)
        events_cut(paxos->config.self, "takes over votes of others, in a repair");
    disks_before_step(paxos, event);
    core = paxos->started ? paxos : NULL;
    error = __real_decree_paxos_step(paxos, event);
    core = NULL;
    trace_put_watermarks(&paxos->outbox, before.messages);
    if (error == 0)
        disks_after_step(paxos, event);
    trace_put_state(paxos, event->type == DECREE_EVENT_START ? NULL : &before);
    return error;
}

WRAP(void, decree_paxos_take, struct decree_paxos *paxos, struct decree_effects *ret_effects)
{
    struct state before = trace_state(paxos);

    core = paxos->started ? paxos : NULL;
    __real_decree_paxos_take(paxos, ret_effects);
    core = NULL;
    trace_put_watermarks(&paxos->outbox, before.messages);
    disks_on_take(paxos, ret_effects);
    trace_put_state(paxos, &before);
}

/* ---- the acceptor ---- */

WRAP(void, acceptor_on_p2a, struct acceptor *acceptor, const struct decree_message *message,
     struct outbox *outbox)
{
    const struct decree_command *command = &message->pvalues[0].command;
    struct decree_members members;
    struct membership next;

    if (message->from == outbox->config->self) {
        if (configuration_is(command) &&
            configuration_decode(command->value->data, command->value->size, &members) == 0 &&
            configuration_check(&members, 0, &next) == 0)
            events_put("change", "c#v", command, members.epoch, &next);
        events_put("propose", "nb#c", message->from, message->ballot, message->slot, command);
    }
    p2a = message;
    __real_acceptor_on_p2a(acceptor, message, outbox);
    p2a = NULL;
}

static void trace_put_votes(uint64_t count)
{
    for (uint64_t i = 0; i < count; i++) {
        events_put("vote", "nb#c", core->config.self, p2a->ballot, p2a->slot + i,
                   &p2a->pvalues[i].command);
        if (p2a->slot + i > core->log.decided)
            disks_put_vote(core, p2a->slot + i);
    }
}

static void trace_put_p1b(const struct decree_message *p1b)
{
    uint32_t count = p1b->pvalue_count;

    events_put("send_p1b", "nbm######", p1b->from, p1b->ballot, p1b, p1b->slot,
               count > 0 ? p1b->pvalues[count - 1].slot : p1b->last, p1b->round, p1b->decided,
               p1b->last, (uint64_t)count);
    for (uint32_t i = 0; i < count; i++)
        events_put("reports", "nb#cm", p1b->from, p1b->pvalues[i].ballot, p1b->pvalues[i].slot,
                   &p1b->pvalues[i].command, p1b);
}

/* Reports the p1b and p2b that an acceptor sends. A refusal has no slots, and is not reported. */
WRAP(bool, acceptor_answer, const struct acceptor *acceptor, const struct held *held,
     const struct outbox *outbox, struct decree_message *ret_message)
{
    if (!__real_acceptor_answer(acceptor, held, outbox, ret_message))
        return false;
    if (ret_message->type == DECREE_P1B && ret_message->slot != 0)
        trace_put_p1b(ret_message);
    for (uint32_t i = 0; ret_message->type == DECREE_P2B && i < ret_message->count; i++)
        events_put("send_p2b", "nb#", ret_message->from, ret_message->ballot,
                   ret_message->slot + i);
    return true;
}

/* ---- scout and leader ---- */

WRAP(bool, scout_on_p1b, struct scout *scout, const struct decree_message *message,
     struct outbox *outbox)
{
    uint32_t member = membership_index(&outbox->members, message->from);
    decree_slot next = scout->next[member];
    uint32_t promised = scout->promised;
    bool adopted = __real_scout_on_p1b(scout, message, outbox);

    if (scout->next[member] != next || scout->promised != promised)
        events_put("take_p1b", "nnm", outbox->config->self, message->from, message);
    return adopted;
}

WRAP(void, outbox_trace, const struct outbox *outbox, enum decree_trace_type type,
     decree_node_id node, struct decree_ballot ballot, decree_slot slot, uint64_t count)
{
    decree_node_id self = outbox->config->self;

    if (type == DECREE_TRACE_SCOUTING)
        events_put("scout", "nb", self, ballot);
    if (type == DECREE_TRACE_PROMISED)
        events_put("promise", "nb", self, ballot);
    if (type == DECREE_TRACE_ADOPTED)
        events_put("adopt", "nb", self, ballot);
    if (type == DECREE_TRACE_ACCEPTED)
        trace_put_votes(count);
    if (type == DECREE_TRACE_CONFIGURED && core != NULL && core->leader.active)
        events_put("keep_ballot", "nb", self, core->leader.ballot);
    __real_outbox_trace(outbox, type, node, ballot, slot, count);
}

/* ---- decisions ---- */

WRAP(void, acceptor_learn, struct acceptor *acceptor, const struct decree_pvalue *pvalue,
     struct outbox *outbox)
{
    decides_by = "learn";
    decides_in = pvalue->ballot;
    __real_acceptor_learn(acceptor, pvalue, outbox);
    decides_by = "count";
}

WRAP(bool, replica_decide, struct replica *replica, const struct outbox *outbox)
{
    bool decided;

    decides_by = "follow";
    decides_in = replica->hint;
    decided = __real_replica_decide(replica, outbox);
    decides_by = "count";
    return decided;
}

WRAP(void, log_decide, struct log *log, uint64_t epoch)
{
    if (core != NULL)
        events_put(decides_by, "nb#c", core->config.self,
                   strcmp(decides_by, "count") == 0 ? core->leader.ballot : decides_in,
                   log->decided + 1, &log_at(log, log->decided + 1)->command);
    __real_log_decide(log, epoch);
}

int main(int argc, char **argv)
{
    FILE *out;

    if (argc < 2 || argv[1][0] == '-') {
        fprintf(stderr, "usage: trace FILE [options of `decree sim` for one run]\n");
        return EXIT_USAGE;
    }
    out = fopen(argv[1], "w");
    if (out == NULL) {
        fprintf(stderr, "trace: cannot write %s: %s\n", argv[1], strerror(errno));
        return EXIT_FAILED;
    }
    events_open(out);
    return cmd_sim(argc - 1, argv + 1) != EXIT_OK || ferror(out) ? EXIT_FAILED : EXIT_OK;
}
