/* SPDX-License-Identifier: MIT */
/* sim_member_witness.c -- checks a member's behaviour against the true state of its data folder:
 * which messages it sends, and why it stops itself or refuses to start. See sim_member.h. */
#include <assert.h>
#include <inttypes.h>

#include "configuration.h"
#include "sentence.h"
#include "sim_cluster.h"

static void member_fail(const struct sim_node *node, const char *checker, const char *text,
                        const char *expected)
{
    struct sim_cluster *cluster = node->cluster;

    verdict_fail(cluster->verdict, checker, cluster->world->now_ns,
                 "node %u, member %u: %s; expected %s", node->id, node->member.id, text, expected);
    world_stop(cluster->world);
}

void sim_member_on_kept(void *context, const struct decree_value *contents)
{
    struct sim_node *node = context;
    struct member_metadata metadata;

    if (metadata_decode(contents, &metadata) != 0) {
        member_fail(node, "recovery", "writes an invalid standing", "one that decodes");
        return;
    }
    node->member.kept_epoch = metadata.roster.epoch;
    node->member.kept_needs_repair = metadata.repair_incarnation != 0;
    node->member.can_repair = metadata_can_repair(&metadata);
}

/* ---- rosters ---- */

/* Prints a member to the trace. "n2=34:vs" is member 34 at node 2, with the flags VOTER and
 * STARTED. */
static void member_trace(const struct sim_cluster *cluster, const struct roster_member *member)
{
    static const char letters[] = "vspjlxwr";
    char flags[sizeof(letters)] = "";

    for (size_t i = 0, used = 0; letters[i] != '\0'; i++)
        if ((member->flags >> i & 1) != 0)
            flags[used++] = letters[i];
    sim_trace_put(cluster->trace, cluster->world->now_ns, 0, "n%u=%u:%s", member->contact.port,
                  member->id, flags);
}

void sim_member_on_roster(struct sim_cluster *cluster, const struct decree_value *command)
{
    struct roster *roster = &cluster->roster;
    struct decree_members members;
    bool valid = configuration_decode(command->data, command->size, &members) == 0 &&
                 roster_decode(members.notes, members.notes_size, roster);

    assert(valid);
    sim_trace_put(cluster->trace, cluster->world->now_ns, 0, "ROSTER #%" PRIu64 " %u/%u",
                  roster->epoch, roster->quorums.prepare, roster->quorums.vote);
    for (uint32_t i = 0; i < roster->count; i++) {
        const struct roster_member *listed = &roster->members[i];
        struct sim_member *member = &sim_cluster_node(cluster, listed->contact.port)->member;

        member_trace(cluster, listed);
        if (member->id == listed->id && listed->folder != 0 && member->known_epoch == 0)
            member->known_epoch = roster->epoch;
    }
}

/* ---- events ---- */

/* Returns true if the node is right to end with this fate. ENGINE_FATE_EMPTIED is also accepted
 * from a founder that was removed before its first vote, because such a founder looks as if its
 * folder had been emptied. */
static bool member_deserves(const struct sim_node *node, enum engine_fate fate)
{
    const struct roster *latest = &node->cluster->roster, *own = engine_roster(node->engine);
    bool is_dismissed = roster_has_dismissed(latest, node->member.id);

    switch (fate) {
    case ENGINE_FATE_REMOVED:
        return is_dismissed;
    case ENGINE_FATE_EMPTIED:
        return node->member.folder == SIM_FOLDER_EMPTIED || (is_dismissed && own->epoch == 0);
    case ENGINE_FATE_FOREIGN:
        return node->member.folder == SIM_FOLDER_FOREIGN;
    case ENGINE_FATE_SUPERSEDED:
        return latest->former != 0 && own->identity == latest->former;
    case ENGINE_FATE_OUTDATED:
        return node->member.folder == SIM_FOLDER_OUTDATED;
    case ENGINE_FATE_DIVERGED:
    case ENGINE_FATE_ROTTEN:
        return sim_tally_deserves(node, fate);
    case ENGINE_FATE_UNFIT:
        return node->may_be_unfit;
    case ENGINE_FATE_FAILED:
    case ENGINE_FATE_NONE:
        break;
    }
    return false;
}

static void member_on_exit(void *context, uint64_t life, void *)
{
    struct sim_node *node = context;

    if (life != node->life)
        return;
    sim_journal_close(&node->journal);
    sim_node_crash(node, false);
    /* ENGINE_FATE_UNFIT means that the program is too old for the state machine's version. The
     * restart lets the simulated operator install another program; see start() in sim_app.h. */
    if (node->member.fate == ENGINE_FATE_UNFIT)
        sim_node_restart(node);
}

static void member_on_fate(struct sim_node *node)
{
    static const char *const texts[] = {"",
                                        "ends as REMOVED",
                                        "ends as EMPTIED",
                                        "ends as FOREIGN",
                                        "ends as SUPERSEDED",
                                        "ends as OUTDATED",
                                        "ends as DIVERGED",
                                        "ends as ROTTEN",
                                        "ends as FAILED",
                                        "ends as UNFIT"};
    struct sim_cluster *cluster = node->cluster;
    enum engine_fate fate = engine_fate(node->engine);

    node->member.fate = fate;
    cluster->unfit_programs += fate == ENGINE_FATE_UNFIT;
    cluster->counts.noticed += fate == ENGINE_FATE_DIVERGED || fate == ENGINE_FATE_ROTTEN;
    sim_trace_put(cluster->trace, cluster->world->now_ns, node->id, "%s", texts[fate]);
    if (!member_deserves(node, fate))
        member_fail(node, "fate", texts[fate], "a reason for that");
    world_at(cluster->world, cluster->world->now_ns + 4 * cluster->options->sync_time,
             member_on_exit, node, node->life, NULL);
}

/* Checks why a start was refused. A refusal because of a failing disk or a silent peer is always
 * accepted, since a later start may succeed. Other refusals are accepted only if the member was
 * removed, its folder was emptied, or its program is too old. In particular, a crash alone must
 * never make the journal unreadable. */
void sim_member_on_refusal(struct sim_node *node, const struct start_refusal *refusal)
{
    struct sim_cluster *cluster = node->cluster;
    const struct roster_member *listed = roster_find(&cluster->roster, node->member.id);
    bool is_gone = listed == NULL || (listed->flags & (ROSTER_REMOVED | ROSTER_REPLACED)) != 0;
    char text[SENTENCE_BYTES];

    if (start_refusal_write(refusal, REFUSAL_IN_SERVER, text) == DECREE_IO)
        return;
    sim_trace_put(cluster->trace, cluster->world->now_ns, node->id, "is REFUSED");
    if (node->may_be_unfit &&
        (refusal->kind == REFUSAL_VERSION_TOO_NEW || refusal->kind == REFUSAL_VERSION_AGREED))
        cluster->unfit_programs++;
    else if (refusal->kind == REFUSAL_EMPTIED && node->member.folder == SIM_FOLDER_EMPTIED)
        node->member.fate = ENGINE_FATE_EMPTIED;
    else if (is_gone &&
             (refusal->kind == REFUSAL_REMOVED_EARLIER || refusal->kind == REFUSAL_UNMATCHED))
        node->member.fate = ENGINE_FATE_REMOVED;
    else
        member_fail(node, "recovery", text, "that the member starts");
}

static void member_on_repaired(struct sim_node *node, bool renewed)
{
    struct sim_cluster *cluster = node->cluster;

    node->member.needs_repair = false;
    cluster->counts.repairs++;
    cluster->counts.renewals += renewed;
    sim_trace_put(cluster->trace, cluster->world->now_ns, node->id,
                  renewed ? "RENEWED" : "REPAIRED");
}

static void member_on_second_run(const struct sim_node *node, decree_node_id peer)
{
    struct sim_cluster *cluster = node->cluster;

    sim_trace_put(cluster->trace, cluster->world->now_ns, node->id, "%u RUNS TWICE", peer);
    if ((cluster->cloned_seats & roster_seat_bit(peer)) == 0)
        member_fail(node, "folders", "says that a peer runs twice", "that a restart is no copy");
}

void sim_member_on_event(void *context, const struct engine_event *event)
{
    struct sim_node *node = context;
    struct sim_cluster *cluster = node->cluster;

    sim_tally_on_event(node, event);
    if (event->type == ENGINE_EVENT_FATE)
        member_on_fate(node);
    else if (event->type == ENGINE_EVENT_REPAIRED || event->type == ENGINE_EVENT_RENEWED)
        member_on_repaired(node, event->type == ENGINE_EVENT_RENEWED);
    else if (event->type == ENGINE_EVENT_RECOVERED)
        node->member.needs_repair = node->member.recovers = cluster->configurations.is_forced =
            false;
    else if (event->type == ENGINE_EVENT_PEER_RUNS_TWICE)
        member_on_second_run(node, event->peer);
    else if (event->type == ENGINE_EVENT_ROSTER)
        sim_trace_put(cluster->trace, cluster->world->now_ns, node->id, "roster #%" PRIu64,
                      engine_roster(node->engine)->epoch);
    if (cluster->watch.on_event != NULL)
        cluster->watch.on_event(cluster->watch.context, node, event);
}

/* ---- messages ---- */

/* Returns true if the message relies on the sender's incarnation, which is the number of its
 * present start. Heartbeats and commands forwarded for other nodes do not. So a node may send those
 * before the journal record with that number is durable. */
static bool member_uses_incarnation(const struct decree_message *message)
{
    if (message->type == DECREE_PROPOSE)
        return message->pvalue_count > 0 && message->pvalues[0].command.origin == message->from;
    return message->type == DECREE_P1A || (message->type == DECREE_P2B && message->count > 0);
}

/* Checks that the numbers of a member's heartbeat rounds never go back. A starting node counts them
 * from 0, until the journal record with the number of its start is durable. Then it puts that
 * number into the upper 32 bits. So rounds up to UINT32_MAX are exempt. */
static void member_check_round(struct sim_node *node, uint64_t round)
{
    if (round <= UINT32_MAX || node->cluster->options->roster == 0)
        return;
    if (round < node->member.last_round)
        member_fail(node, "rounds", "repeats a round of heartbeats", "that rounds only grow");
    node->member.last_round = round;
}

void sim_member_on_send(struct sim_node *node, const struct peer_message *message)
{
    struct sim_cluster *cluster = node->cluster;
    struct sim_member *member = &node->member;
    enum decree_message_type type = message->protocol == PEER_PAXOS ? message->u.paxos->type
                                                                    : DECREE_MESSAGE_NONE;

    if (member->folder == SIM_FOLDER_OUTDATED && member->lacks_witness) {
        if (type == DECREE_PROPOSE && member_uses_incarnation(message->u.paxos))
            member_fail(node, "folders", "proposes on an old copy", "that it reads the log first");
        return;
    }
    if (member->folder != SIM_FOLDER_WHOLE && !peer_message_is_greeting(message))
        member_fail(node, "folders", "takes part with a wrong folder", "greetings only");
    if (type == DECREE_HEARTBEAT)
        member_check_round(node, message->u.paxos->round);
    if (member->needs_repair && (type == DECREE_P1B || type == DECREE_P2B))
        member_fail(node, "folders", "promises or votes", "that it is repaired first");
    if (member->has_spoken || type == DECREE_MESSAGE_NONE ||
        !member_uses_incarnation(message->u.paxos))
        return;
    member->has_spoken = true;
    configurations_on_run(&cluster->configurations, cluster->world->now_ns, member->id,
                          sim_node_status(node).incarnation);
}
