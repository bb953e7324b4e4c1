/* SPDX-License-Identifier: MIT */
/* host_observe.c -- logs the events of a node, with names instead of ids. */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "engine_machine.h"
#include "give_way.h"
#include "host_inside.h"
#include "member_event.h"
#include "time_units.h"

static void log_leader(struct host *host, const struct decree_trace *trace)
{
    decree_node_id leader = trace->ballot.node;

    log_info(host->logger, "leader_changed", "node=%s leader=%s round=%" PRIu64, host->name,
             host_name_of(host, leader), trace->ballot.round);
    member_event_tell(host->logger, &(struct member_event){MEMBER_LEADER_CHANGED,
                                                           .peer = host_name_of(host, leader),
                                                           .number = trace->ballot.round});
}

static const char *resignation_reason(const struct host *host, uint64_t cause)
{
    if (host_lost_file(host) != NULL)
        return "a file is lost";
    if (cause == DECREE_RESIGNED_JOURNAL)
        return "the journal is stuck";
    return cause == DECREE_RESIGNED_CATCH_UP ? "no member has the missing slots"
                                             : "a checkpoint was loaded";
}

static void note_resigned(const struct host *host, const char *reason)
{
    log_warn(host->logger, "resigned", "node=%s reason=\"%s\"", host->name, reason);
    member_event_tell(host->logger,
                      &(struct member_event){MEMBER_RESIGNED, .node = host->name, .text = reason});
}

void host_on_trace(void *context, const struct decree_trace *trace)
{
    struct host *host = context;
    const char *self = host->name;

    host_count_trace(host, trace);
    switch (trace->type) {
    case DECREE_TRACE_BOOTED:
        log_info(host->logger, "started", "node=%s incarnation=%" PRIu64, self, trace->count);
        member_event_tell(host->logger, &(struct member_event){MEMBER_STARTED, .node = self});
        break;
    case DECREE_TRACE_SCOUTING:
        log_info(host->logger, "election_started", "node=%s round=%" PRIu64, self,
                 trace->ballot.round);
        break;
    case DECREE_TRACE_ADOPTED:
    case DECREE_TRACE_FOLLOWING:
        log_leader(host, trace);
        break;
    case DECREE_TRACE_PREEMPTED:
        if (paxos_is_giving_way(engine_log_core(host->engine)))
            note_resigned(host,
                          "commands were not decided; check whether its links lose large packets");
        log_info(host->logger, "preempted", "node=%s by=%s round=%" PRIu64, self,
                 host_name_of(host, trace->ballot.node), trace->ballot.round);
        break;
    case DECREE_TRACE_RESIGNED:
        note_resigned(host, resignation_reason(host, trace->count));
        break;
    case DECREE_TRACE_LEADERLESS:
        log_warn(host->logger, "leader_lost", "node=%s", self);
        break;
    case DECREE_TRACE_CATCHING_UP:
        log_debug(host->logger, "catching_up", "node=%s from=%s slot=%" PRIu64, self,
                  host_name_of(host, trace->node), trace->slot);
        break;
    case DECREE_TRACE_CONFIGURED:
        log_debug(host->logger, "members_changed",
                  "node=%s configuration=%" PRIu64 " slot=%" PRIu64, self, trace->count,
                  trace->slot);
        break;
    case DECREE_TRACE_DROPPED:
        log_debug(host->logger, "message_dropped", "node=%s from=%s", self,
                  host_name_of(host, trace->node));
        break;
    case DECREE_TRACE_OTHER_PROPOSALS_MAX:
    case DECREE_TRACE_OTHER_LOG_SLOTS_MAX:
        log_error(host->logger, "peer_ignored",
                  "node=%s peer=%s %s=%" PRIu64 " hint=\"run the same build on all members\"", self,
                  host_name_of(host, trace->node), decree_trace_name(trace->type), trace->count);
        break;
    case DECREE_TRACE_NONE:
    case DECREE_TRACE_PROMISED:
    case DECREE_TRACE_ACCEPTED:
    case DECREE_TRACE_DECIDED:
        break; /* these events are too frequent to be logged */
    }
}

void host_on_trouble(void *context, int system_errno, const char *what)
{
    struct host *host = context;

    assert(what != NULL);
    host->trouble_errno = system_errno;
    /* The text is only stored for host_trouble(), because the journal has logged it already. */
    if (system_errno == 0)
        host->trouble[0] = '\0';
    else
        snprintf(host->trouble, sizeof(host->trouble), "%s", what);
}

void host_on_checkpoint(void *context, decree_slot slot, uint64_t bytes, uint64_t duration_ns)
{
    struct host *host = context;

    log_info(host->logger, "checkpoint", "node=%s slot=%" PRIu64 " bytes=%" PRIu64 " ms=%" PRIu64,
             host->name, slot, bytes, duration_ns / MS_NS);
}

bool host_is_embedded(const struct host *host)
{
    return host->members.wording == REFUSAL_IN_LIBRARY || host->members.wording == REFUSAL_IN_GROUP;
}

void host_on_checkpoint_refused(void *context)
{
    struct host *host = context;

    log_warn(
        host->logger, "checkpoint_waits",
        "node=%s reason=\"the journal grows, because the state machine cannot save its state: "
        "%s\"",
        host->name,
        host_is_embedded(host)
            ? "its function save or save_begin keeps failing"
            : "its files cannot be written, or other members may have commands that this release does not know");
}

static void warn_of_versions(const struct host *host, decree_node_id peer)
{
    struct version_range own = engine_member_versions(host->engine, host_self(host));
    struct version_range other = engine_member_versions(host->engine, peer);

    log_error(host->logger, "no_common_version",
              "node=%s peer=%s reason=\"this node's state machine has the versions %" PRIu32
              " to %" PRIu32 ", and the peer's has %" PRIu32 " to %" PRIu32
              ". This node takes no command until one of them runs a program that has a version of "
              "the other\"",
              host->name, host_name_of(host, peer), own.oldest, own.newest, other.oldest,
              other.newest);
}

void host_on_difference(void *context, enum engine_difference difference, decree_node_id id)
{
    struct host *host = context;
    const char *peer = host_name_of(host, id);

    switch (difference) {
    case ENGINE_PEER_CANNOT_LOAD:
        log_warn(host->logger, "peer_cannot_load",
                 "node=%s peer=%s reason=\"the peer has no data_dir, or its machine has no "
                 "load_begin. No journal gets its first cut meanwhile, and the peer cannot catch "
                 "up across a cut\"",
                 host->name, peer);
        break;
    case ENGINE_PEER_WITHOUT_SIDE_CORE:
        log_warn(
            host->logger, "peer_without_registers",
            "node=%s peer=%s reason=\"the peer has the option without_registers, so the "
            "registers need their quorums among the other voters\" hint=\"a build without the part "
            "'registers' has that effect too; a change to too many such voters does not end while registers are stored\"",
            host->name, peer);
        break;
    case ENGINE_NEEDS_LOAD:
        log_error(host->logger, "cannot_catch_up",
                  "node=%s peer=%s reason=\"the peer has replaced commands that this node lacks by "
                  "a saved state. To load it, this node needs a data_dir, and a machine with "
                  "load_begin and the other functions that save and load\"",
                  host->name, peer);
        break;
    case ENGINE_ABSTAINS:
        log_warn(
            host->logger, "abstaining",
            "node=%s peer=%s reason=\"a quorum lacks decisions that only this node has, and its "
            "store is damaged. It does not vote until they have decided these slots again\"",
            host->name, peer);
        break;
    case ENGINE_NO_COMMON_VERSION:
        warn_of_versions(host, id);
        break;
    case ENGINE_PEER_IS_OLD:
        log_warn(host->logger, "upgrade_needed",
                 "node=%s peer=%s reason=\"a command needs release 0.7.0 at all members, and the "
                 "peer is not known to have it\" hint=\"upgrade and start it, or remove it\"",
                 host->name, peer);
        break;
    case ENGINE_WITHHOLDS:
        log_warn(
            host->logger, "checkpoint_withheld",
            "node=%s peer=%s reason=\"the peer needs a checkpoint, but this node has differed "
            "from a voter, and no majority has confirmed its state since\" "
            "hint=\"start that voter; or, if its state is the wrong one, stop it and replace it\"",
            host->name, peer);
        break;
    }
}

void host_on_transfer_begin(void *context, decree_node_id from, uint64_t bytes)
{
    struct host *host = context;

    log_info(host->logger, "checkpoint_begun", "node=%s from=%s bytes=%" PRIu64, host->name,
             host_name_of(host, from), bytes);
    member_event_tell(host->logger,
                      &(struct member_event){MEMBER_CHECKPOINT_BEGUN, .node = host->name,
                                             .peer = host_name_of(host, from)});
}

bool host_explain_load(const struct host *host, int error, char *ret_text)
{
    const char *call = host->engine != NULL ? engine_failed_load(host->engine) : NULL;

    if (call == NULL || !host_is_embedded(host))
        return false;
    (void)snprintf(
        ret_text, HOST_TROUBLE_BYTES,
        "the state machine's function %s has failed with %s, although the checksums of the saved state are right; %s",
        call, decree_error_name(error),
        error == DECREE_NOMEM ? "free some memory" : "run a program that can load this state");
    return true;
}

void host_on_transfer(void *context, decree_node_id from, decree_slot slot, uint64_t bytes,
                      int error)
{
    struct host *host = context;
    char text[HOST_TROUBLE_BYTES];

    if (error == 0)
        log_info(host->logger, "checkpoint_received",
                 "node=%s from=%s slot=%" PRIu64 " bytes=%" PRIu64, host->name,
                 host_name_of(host, from), slot, bytes);
    else
        log_warn(host->logger, "checkpoint_refused",
                 "node=%s from=%s bytes=%" PRIu64 " reason=\"%s\"", host->name,
                 host_name_of(host, from), bytes,
                 host_explain_load(host, error, text) ? text : decree_error_text(error));
    member_event_tell(
        host->logger,
        &(struct member_event){error == 0 ? MEMBER_CHECKPOINT_RECEIVED : MEMBER_CHECKPOINT_REFUSED,
                               .node = host->name, .peer = host_name_of(host, from),
                               .text = decree_error_text(error)});
}

/* Describes the progress of a new member that has not yet applied the slot that added it. Returns
 * false for other members. */
static bool describe_joining(const struct host *host, char *ret_text, size_t size)
{
    struct engine_progress own;

    if (engine_takes_part(host->engine) || host->fate[0] != '\0')
        return false;
    own = host_progress(host, host->self);
    (void)snprintf(ret_text, size, "%s: at slot %" PRIu64,
                   own.needs_repair ? "repairing its data from its peers"
                                    : "fetching the log from its peers",
                   own.applied);
    return true;
}

bool host_catching_up(const struct host *host, char *ret_text, size_t size)
{
    uint64_t received, bytes;
    decree_node_id from = engine_transfer_progress(host->engine, &received, &bytes);

    if (from == 0 || bytes == 0)
        return describe_joining(host, ret_text, size);
    snprintf(ret_text, size, "receiving a checkpoint from %s: %" PRIu64 " %%",
             host_name_of(host, from), received * 100 / bytes);
    return true;
}

void host_on_decision(void *context, decree_slot slot, const struct decree_command *)
{
    struct host *host = context;

    failpoints_on_decision(host->failpoints, slot);
}
