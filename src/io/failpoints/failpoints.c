/* SPDX-License-Identifier: MIT */
/* failpoints.c -- arms the points, kills the process, and wraps the transport and the files; see
 * failpoints.h. */
#include "failpoints.h"

#include <assert.h>
#include <errno.h>
#include <signal.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "ballot.h"
#include "format.h"

struct failpoint_arm {
    atomic_int when; /* enum failpoint_when; the journal's thread reads it too */
    uint32_t receivers;
};

struct failpoints {
    struct transport port;
    struct transport *transport; /* the real transport, which `port` wraps */
    struct transport_sink sink;  /* the real sink */
    uint32_t answered;           /* a bit for each peer that answers heartbeats */
    void (*status)(void *context, struct decree_status *ret_status);
    void *status_context;

    struct failpoints_options options;
    struct failpoint_arm arms[FAILPOINTS];
    atomic_bool dead;
    enum failpoint_harm harm;
    /* The failpoint that has been reached, if any. The process dies there once the messages of this
     * turn are flushed. */
    enum failpoint reached;
    decree_slot delivered; /* the last slot whose decision was reported */

    /* The last ballot in which this node has proposed, and the range of slots that it proposed
     * for. */
    struct decree_ballot ballot;
    decree_slot first, last;
    /* The lsn of the record with the node's own vote, while a failpoint waits for that record to
     * become durable. Otherwise it is 0. */
    decree_lsn vote_lsn;

    struct fs fs;
    struct fs_ops fs_ops;
    atomic_int journal_file; /* the descriptor of the journal segment in use, or -1 */
};

static const struct {
    const char *text, *help;
    bool sends;
} points[FAILPOINTS] = {
#define FAILPOINT_ROW(name, text, sends, help) [FAILPOINT_##name] = {text, help, sends},
    FAILPOINT_TABLE(FAILPOINT_ROW)
#undef FAILPOINT_ROW
};

static void failpoints_init_fs(struct failpoints *failpoints);

enum failpoint failpoint_find(const char *text)
{
    for (int point = FAILPOINT_NONE + 1; point < FAILPOINTS; point++)
        if (strcmp(points[point].text, text) == 0)
            return (enum failpoint)point;
    return FAILPOINT_NONE;
}

const char *failpoint_name(enum failpoint point)
{
    assert(point > FAILPOINT_NONE);
    assert(point < FAILPOINTS);
    return points[point].text;
}

const char *failpoint_help(enum failpoint point)
{
    assert(point > FAILPOINT_NONE);
    assert(point < FAILPOINTS);
    return points[point].help;
}

bool failpoint_sends(enum failpoint point)
{
    assert(point > FAILPOINT_NONE);
    assert(point < FAILPOINTS);
    return points[point].sends;
}

/* ---- arming and dying ---- */

void failpoints_arm(struct failpoints *failpoints, enum failpoint point, enum failpoint_when when,
                    uint32_t receivers)
{
    assert(point > FAILPOINT_NONE);
    assert(point < FAILPOINTS);
    assert(when != FAILPOINT_NEVER);
    failpoints->arms[point].receivers = failpoint_sends(point) ? receivers : FAILPOINT_TO_ALL;
    if (point == FAILPOINT_P2B)
        failpoints->vote_lsn = 0;
    atomic_store(&failpoints->arms[point].when, (int)when);
}

void failpoints_disarm(struct failpoints *failpoints, enum failpoint point)
{
    assert(point > FAILPOINT_NONE);
    assert(point < FAILPOINTS);
    atomic_store(&failpoints->arms[point].when, FAILPOINT_NEVER);
}

enum failpoint_when failpoints_armed(const struct failpoints *failpoints, enum failpoint point,
                                     uint32_t *ret_receivers)
{
    assert(point > FAILPOINT_NONE);
    assert(point < FAILPOINTS);
    if (ret_receivers != NULL)
        *ret_receivers = failpoints->arms[point].receivers;
    return (enum failpoint_when)atomic_load(&failpoints->arms[point].when);
}

static bool has(const struct failpoints *failpoints, enum failpoint point, enum failpoint_when when)
{
    return failpoints_armed(failpoints, point, NULL) == when;
}

static bool is_armed(const struct failpoints *failpoints, enum failpoint point)
{
    return !has(failpoints, point, FAILPOINT_NEVER);
}

/* Ends the process as abruptly as possible: no handler runs, and no buffer is flushed. */
static _Noreturn void kill_self(void)
{
    kill(getpid(), SIGKILL);
    for (;;)
        pause();
}

static void failpoints_die(struct failpoints *failpoints, enum failpoint point,
                           enum failpoint_when when)
{
    const struct failpoints_options *options = &failpoints->options;

    if (atomic_load(&failpoints->dead))
        return;
    log_warn(options->logger, "failpoint", "node=%s point=%s when=%s", options->name,
             failpoint_name(point), when == FAILPOINT_BEFORE ? "before" : "after");
    if (options->die == NULL)
        kill_self();
    atomic_store(&failpoints->dead, true);
    options->die(options->die_context, point, when);
}

void failpoints_plan_harm(struct failpoints *failpoints, enum failpoint_harm harm)
{
    failpoints->harm = harm;
}

enum failpoint_harm failpoints_take_harm(struct failpoints *failpoints)
{
    enum failpoint_harm harm = failpoints->harm;

    failpoints->harm = 0;
    return harm;
}

void failpoints_crash(struct failpoints *failpoints)
{
    log_warn(failpoints->options.logger, "crash", "node=%s reason=\"the command crash\"",
             failpoints->options.name);
    kill_self();
}

/* ---- tracking this node's own proposals and votes ---- */

/* Returns true if this node has proposed for the slot, and knows of no higher ballot. */
static bool leads_to(const struct failpoints *failpoints, decree_slot slot)
{
    struct decree_status status;

    failpoints->status(failpoints->status_context, &status);
    if (failpoints->options.member_count == 1)
        return status.leading;
    return ballot_equal(status.promised, failpoints->ballot) &&
           failpoints->ballot.node == failpoints->options.self && slot >= failpoints->first &&
           slot <= failpoints->last;
}

static void note_p2a(struct failpoints *failpoints, const struct decree_message *p2a)
{
    decree_slot last = p2a->slot + p2a->pvalue_count - 1;
    struct decree_status status;

    if (!ballot_equal(p2a->ballot, failpoints->ballot)) {
        failpoints->ballot = p2a->ballot;
        failpoints->first = p2a->slot;
        failpoints->last = last;
    }
    if (p2a->slot < failpoints->first)
        failpoints->first = p2a->slot;
    if (last > failpoints->last)
        failpoints->last = last;
    if (failpoints->vote_lsn == 0 && has(failpoints, FAILPOINT_P2B, FAILPOINT_AFTER)) {
        failpoints->status(failpoints->status_context, &status);
        failpoints->vote_lsn = status.appended;
    }
}

/* Fires the points p1b and p2b for the node's own promise and vote, which are never sent as
 * messages. */
static void look_at_own(struct failpoints *failpoints, const struct decree_message *message)
{
    if (message->type == DECREE_P1A && is_armed(failpoints, FAILPOINT_P1B))
        failpoints_die(failpoints, FAILPOINT_P1B,
                       failpoints_armed(failpoints, FAILPOINT_P1B, NULL));
    if (message->type == DECREE_P2A && has(failpoints, FAILPOINT_P2B, FAILPOINT_BEFORE))
        failpoints_die(failpoints, FAILPOINT_P2B, FAILPOINT_BEFORE);
    if (message->type == DECREE_P2A)
        note_p2a(failpoints, message);
}

static void look_at_own_vote(struct failpoints *failpoints)
{
    struct decree_status status;

    if (failpoints->vote_lsn == 0 || !has(failpoints, FAILPOINT_P2B, FAILPOINT_AFTER))
        return;
    failpoints->status(failpoints->status_context, &status);
    if (status.persisted >= failpoints->vote_lsn)
        failpoints_die(failpoints, FAILPOINT_P2B, FAILPOINT_AFTER);
}

/* ---- outgoing messages ---- */

static enum failpoint point_of(enum decree_message_type type)
{
    switch (type) {
    case DECREE_P1A:
        return FAILPOINT_P1A;
    case DECREE_P1B:
        return FAILPOINT_P1B;
    case DECREE_P2A:
        return FAILPOINT_P2A;
    case DECREE_P2B:
        return FAILPOINT_P2B;
    case DECREE_DECISION: /* A decision is also sent to a peer that is catching up. */
    case DECREE_CATCH_UP:
    case DECREE_PROPOSE:
    case DECREE_HEARTBEAT:
    case DECREE_HEARTBEAT_ACK:
    case DECREE_READ:
    case DECREE_READ_OK:
    case DECREE_HAND_OVER:
    case DECREE_CHECKPOINT:
    case DECREE_CHECKPOINT_ASK:
    case DECREE_SURVEY_ASK:
    case DECREE_SURVEY:
    case DECREE_MESSAGE_NONE:
    case DECREE_MESSAGE_TYPES:
        break;
    }
    return FAILPOINT_NONE;
}

/* Returns a member's bit in a set of receivers. Only founders have a bit, so it is 0 for all other
 * members. */
static uint32_t receiver_bit(decree_node_id id)
{
    return id >= 1 && id <= DECREE_MEMBERS_MAX ? 1u << (id - 1) : 0;
}

static bool names(const struct failpoints *failpoints, enum failpoint point, decree_node_id to)
{
    uint32_t receivers;

    return failpoints_armed(failpoints, point, &receivers) == FAILPOINT_AFTER &&
           (receivers & receiver_bit(to)) != 0;
}

/* Returns true if the message may be sent. Kills the process first if an armed point demands it. */
static bool passes(struct failpoints *failpoints, const struct decree_message *message)
{
    enum failpoint point = point_of(message->type);

    look_at_own(failpoints, message);
    if (point != FAILPOINT_NONE && is_armed(failpoints, point)) {
        if (has(failpoints, point, FAILPOINT_BEFORE))
            failpoints_die(failpoints, point, FAILPOINT_BEFORE);
        failpoints->reached = point;
        if (!names(failpoints, point, message->to))
            return false;
    }
    if (message->decided > failpoints->delivered && is_armed(failpoints, FAILPOINT_DECISION) &&
        leads_to(failpoints, failpoints->delivered + 1))
        return names(failpoints, FAILPOINT_DECISION, message->to);
    return true;
}

static void on_send(struct transport *port, const struct peer_message *message)
{
    struct failpoints *failpoints = (struct failpoints *)port;
    bool pass = message->protocol != PEER_PAXOS || passes(failpoints, message->u.paxos);

    if (pass && !atomic_load(&failpoints->dead))
        failpoints->transport->ops->send(failpoints->transport, message);
}

static void on_flush(struct transport *port)
{
    struct failpoints *failpoints = (struct failpoints *)port;

    if (atomic_load(&failpoints->dead))
        return;
    failpoints->transport->ops->flush(failpoints->transport);
    if (failpoints->reached != FAILPOINT_NONE)
        failpoints_die(failpoints, failpoints->reached, FAILPOINT_AFTER);
    look_at_own_vote(failpoints);
}

static void on_close(struct transport *port, void (*closed)(void *context), void *context)
{
    struct failpoints *failpoints = (struct failpoints *)port;

    failpoints->transport->ops->close(failpoints->transport, closed, context);
}

/* Sends a slot's decision to the receivers that were named when the failpoint "decision" was armed.
 * The core would announce it only with its next message. */
static void tell_named(struct failpoints *failpoints, decree_slot slot)
{
    struct transport *transport = failpoints->transport;

    for (decree_node_id id = 1; id <= failpoints->options.member_count; id++) {
        struct decree_message decision = {.type = DECREE_DECISION,
                                          .from = failpoints->options.self,
                                          .to = id,
                                          .ballot = failpoints->ballot,
                                          .decided = slot};
        struct peer_message message = {.protocol = PEER_PAXOS, .u.paxos = &decision};

        if (id != failpoints->options.self && names(failpoints, FAILPOINT_DECISION, id))
            transport->ops->send(transport, &message);
    }
    transport->ops->flush(transport);
}

void failpoints_on_decision(struct failpoints *failpoints, decree_slot slot)
{
    enum failpoint_when when = failpoints_armed(failpoints, FAILPOINT_DECISION, NULL);

    assert(slot > failpoints->delivered);
    failpoints->delivered = slot;
    if (failpoints->transport == NULL || atomic_load(&failpoints->dead))
        return; /* the journal is being replayed, or the node has died */
    look_at_own_vote(failpoints);
    if (failpoints->options.member_count == 1 && has(failpoints, FAILPOINT_P2B, FAILPOINT_AFTER))
        /* In a cluster of one, the node's own vote has decided the slot. */
        failpoints_die(failpoints, FAILPOINT_P2B, FAILPOINT_AFTER);
    if (when == FAILPOINT_NEVER || !leads_to(failpoints, slot))
        return;
    if (when == FAILPOINT_AFTER)
        tell_named(failpoints, slot);
    failpoints_die(failpoints, FAILPOINT_DECISION, when);
}

/* ---- incoming messages ---- */

static void on_message(void *context, const struct peer_message *message)
{
    struct failpoints *failpoints = context;

    if (message->protocol == PEER_PAXOS && message->u.paxos->type == DECREE_HEARTBEAT_ACK &&
        !peer_message_is_greeting(message))
        failpoints->answered |= receiver_bit(message->u.paxos->from);
    if (!atomic_load(&failpoints->dead))
        failpoints->sink.message(failpoints->sink.context, message);
}

static void on_unreachable(void *context, decree_node_id peer)
{
    struct failpoints *failpoints = context;

    assert(peer > 0);
    failpoints->answered &= ~receiver_bit(peer);
    failpoints->sink.on_unreachable(failpoints->sink.context, peer);
}

struct transport_sink failpoints_sink(struct failpoints *failpoints,
                                      const struct transport_sink *sink)
{
    failpoints->sink = *sink;
    return (struct transport_sink){failpoints, on_message, on_unreachable};
}

bool failpoints_reaches(const struct failpoints *failpoints, uint32_t receivers)
{
    uint32_t self = receiver_bit(failpoints->options.self);

    return (receivers & ~self & ~failpoints->answered) == 0;
}

/* ---- opening and closing ---- */

struct transport *failpoints_transport(struct failpoints *failpoints, struct transport *transport,
                                       void (*status)(void *context,
                                                      struct decree_status *ret_status),
                                       void *status_context)
{
    static const struct transport_ops ops = {.send = on_send, .flush = on_flush, .close = on_close};

    assert(failpoints->transport == NULL);
    assert(transport != NULL);
    failpoints->port.ops = &ops;
    failpoints->transport = transport;
    failpoints->status = status;
    failpoints->status_context = status_context;
    return &failpoints->port;
}

int failpoints_new(struct failpoints **ret_failpoints, const struct failpoints_options *options)
{
    struct failpoints *failpoints = calloc(1, sizeof(*failpoints));

    assert(options->self > 0);
    assert(options->self <= options->member_count);
    assert(options->name != NULL);
    if (failpoints == NULL)
        return DECREE_NOMEM;
    failpoints->options = *options;
    for (int point = 0; point < FAILPOINTS; point++)
        atomic_init(&failpoints->arms[point].when, FAILPOINT_NEVER);
    atomic_init(&failpoints->dead, false);
    failpoints_init_fs(failpoints);
    *ret_failpoints = failpoints;
    return 0;
}

void failpoints_free(struct failpoints *failpoints)
{
    free(failpoints);
}

/* ---- the files ---- */

/* The points apply only to the segment in use, which is the file that was last opened with
 * FS_OPEN_WRITE. Files that are prepared for later use are opened in another mode. Writes before
 * the first frame of a segment do not count as a batch.
 */

static struct failpoints *owner(struct fs *fs)
{
    return (struct failpoints *)((char *)fs - offsetof(struct failpoints, fs));
}

static const struct fs_ops *system_ops(void)
{
    return fs_system()->ops;
}

static int on_open(struct fs *fs, const char *path, enum fs_open_mode mode, int *ret_file)
{
    int result = system_ops()->open(fs_system(), path, mode, ret_file);

    if (result == 0 && mode == FS_OPEN_WRITE)
        atomic_store(&owner(fs)->journal_file, *ret_file);
    return result;
}

static enum failpoint_when when_at(struct failpoints *failpoints, enum failpoint point, int file)
{
    if (file != atomic_load(&failpoints->journal_file))
        return FAILPOINT_NEVER;
    return (enum failpoint_when)atomic_load(&failpoints->arms[point].when);
}

static ssize_t on_write(struct fs *fs, int file, const struct iovec *pieces, int count,
                        uint64_t offset)
{
    struct failpoints *failpoints = owner(fs);
    enum failpoint_when when = when_at(failpoints, FAILPOINT_JOURNAL_WRITE, file);
    ssize_t put;

    if (offset < SEGMENT_FRAMES_AT)
        when = FAILPOINT_NEVER;
    if (when == FAILPOINT_BEFORE)
        failpoints_die(failpoints, FAILPOINT_JOURNAL_WRITE, when);
    if (atomic_load(&failpoints->dead))
        return -EIO;
    put = system_ops()->write(fs_system(), file, pieces, count, offset);
    if (when == FAILPOINT_AFTER && put > 0)
        failpoints_die(failpoints, FAILPOINT_JOURNAL_WRITE, when);
    return put;
}

static int on_sync(struct fs *fs, int file)
{
    struct failpoints *failpoints = owner(fs);
    enum failpoint_when when = when_at(failpoints, FAILPOINT_JOURNAL_SYNC, file);
    int result;

    if (when == FAILPOINT_BEFORE)
        failpoints_die(failpoints, FAILPOINT_JOURNAL_SYNC, when);
    if (atomic_load(&failpoints->dead))
        return -EIO;
    result = system_ops()->sync(fs_system(), file);
    if (when == FAILPOINT_AFTER && result == 0)
        failpoints_die(failpoints, FAILPOINT_JOURNAL_SYNC, when);
    return result;
}

/* Fills in failpoints->fs and fs_ops, the file operations that fire the journal's failpoints.
 *
 * Copies the system's table of file operations, and replaces some. The others can stay, because
 * they ignore the `fs` through which they are called. */
static void failpoints_init_fs(struct failpoints *failpoints)
{
    assert(system_ops()->write != NULL);
    failpoints->fs_ops = *system_ops();
    failpoints->fs_ops.open = on_open;
    failpoints->fs_ops.write = on_write;
    failpoints->fs_ops.sync = on_sync;
    /* Direct writes are switched off, because they have no moment between write and sync. */
    failpoints->fs_ops.direct = NULL;
    failpoints->fs.ops = &failpoints->fs_ops;
    atomic_init(&failpoints->journal_file, -1);
}

struct fs *failpoints_fs(struct failpoints *failpoints)
{
    return &failpoints->fs;
}
