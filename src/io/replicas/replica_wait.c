/* SPDX-License-Identifier: MIT */
/* replica_wait.c -- see replica_wait.h. */
#include "replica_wait.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "arithmetic.h"
#include "listen_address.h"
#include "name_lookup.h"
#include "replica_call.h"
#include "tls_watch.h"

/* A waiting replica asks the other replicas for their state in rounds. Each pause between two
 * rounds is this much longer than the one before, up to PAUSE_MS_MAX. */
#define PAUSE_STEP_MS 50u
#define PAUSE_MS_MAX 1000u
/* The pause between two rounds for a process that only asks replica 0 to found the cluster. It
 * is short, so that the process ends soon after the founding. */
#define REQUESTER_PAUSE_MS 200u
/* While a replica keeps waiting for the same reason, it logs that reason again as a warning at
 * this interval. */
#define REMINDER_MS 30000u

struct waiting {
    uv_loop_t loop;
    uv_timer_t timer;
    uv_signal_t signals[2];
    const struct replica_wait_options *options;
    const char *name;
    struct tls_watch *watch; /* watches the certificate files for changes; may be NULL */
    struct transport *port;  /* the transport on the peer port; NULL until it is open */
    /* Resolves the name to listen on. It is NULL unless a lookup is running. */
    struct name_lookup *lookup;
    char addresses[LISTEN_ADDRESSES_TEXT_BYTES]; /* the result of that lookup */
    struct decree_value *notice;
    struct value_source source;
    struct replica_caller caller;
    struct replica_round *round;
    uint32_t open_calls;
    uint64_t began_ms, pause_ms, logged_ms;
    char logged[SENTENCE_BYTES];
    enum replica_step step; /* what the replica does next; 0 until that is decided */
    int error;
    char *error_text;
};

static void waiting_on_port_closed(void *) {}

static void waiting_end(struct waiting *waiting, enum replica_step step)
{
    waiting->step = step;
    replica_calls_cancel(&waiting->caller);
    if (waiting->lookup != NULL)
        name_lookup_cancel(waiting->lookup);
    if (waiting->watch != NULL)
        tls_watch_close(waiting->watch, NULL, NULL);
    if (waiting->port != NULL)
        waiting->port->ops->close(waiting->port, waiting_on_port_closed, waiting);
    uv_close((uv_handle_t *)&waiting->timer, NULL);
    for (size_t i = 0; i < 2; i++)
        uv_close((uv_handle_t *)&waiting->signals[i], NULL);
}

/* Ends the wait on a signal. A handler is needed, because the first process of a container ignores
 * a signal that it does not handle. */
static void waiting_on_signal(uv_signal_t *handle, int number)
{
    struct waiting *waiting = handle->data;

    log_info(waiting->options->logger, "stopped", "node=%s signal=%d", waiting->name, number);
    waiting_end(waiting, REPLICA_WAIT);
}

static void waiting_on_timer(uv_timer_t *timer);

/* Pauses before the next round. Logs the reason if it is new, and repeats it as a warning every
 * REMINDER_MS. */
static void waiting_pause(struct waiting *waiting, const char *reason)
{
    bool is_new = strcmp(reason, waiting->logged) != 0;
    uint64_t now_ms = uv_now(&waiting->loop);

    if (is_new || now_ms - waiting->logged_ms >= REMINDER_MS) {
        logger_write(waiting->options->logger, is_new ? DECREE_LOG_INFO : DECREE_LOG_WARN,
                     "replica_waits", "node=%s reason=\"%s\"", waiting->name, reason);
        (void)snprintf(waiting->logged, sizeof(waiting->logged), "%s", reason);
        waiting->logged_ms = now_ms;
    }
    if (waiting->options->on_pause != NULL)
        waiting->options->on_pause(reason);
    waiting->pause_ms = waiting->round->is_requester
                            ? REQUESTER_PAUSE_MS
                            : min_u64(waiting->pause_ms + PAUSE_STEP_MS, PAUSE_MS_MAX);
    (void)uv_timer_start(&waiting->timer, waiting_on_timer, waiting->pause_ms, 0);
}

/* ---- rounds ---- */

static void waiting_decide(struct waiting *waiting)
{
    char reason[SENTENCE_BYTES];
    enum replica_step step;

    waiting->round->waited_ms = uv_now(&waiting->loop) - waiting->began_ms;
    step = replica_round_decide(waiting->round, reason);
    if (step == REPLICA_WAIT)
        waiting_pause(waiting, reason);
    else
        waiting_end(waiting, step);
}

static void waiting_on_answer(void *context, uint32_t number, const char *failure,
                              const uint8_t *data, size_t size)
{
    struct waiting *waiting = context;

    if (failure != NULL)
        replica_round_miss(waiting->round, number, failure);
    else
        replica_round_hear(waiting->round, number, data, size);
    if (--waiting->open_calls == 0)
        waiting_decide(waiting);
}

static void waiting_ask(struct waiting *waiting)
{
    const struct replica_round *round = waiting->round;
    char path[32] = "/roster";

    if (round->is_requester && !round->only_looks)
        (void)snprintf(path, sizeof(path), "/roster?" REPLICA_FOUND_QUERY);
    else if (!round->is_requester && !round->is_restored && round->own == NULL)
        (void)snprintf(path, sizeof(path), "/roster?" REPLICA_QUERY "%u", round->self);
    for (uint32_t set = replica_round_begin(waiting->round); set != 0; set &= set - 1) {
        uint32_t number = (uint32_t)__builtin_ctz(set);

        if (replica_call_begin(&waiting->caller, number, path))
            waiting->open_calls++;
        else
            replica_round_miss(waiting->round, number, "out of memory");
    }
    if (waiting->open_calls == 0)
        waiting_decide(waiting);
}

/* ---- the port ---- */

static struct decree_value *waiting_notice(void *context)
{
    const struct waiting *waiting = context;

    return waiting->notice;
}

static void waiting_on_query(void *context, const char *query, size_t size)
{
    struct waiting *waiting = context;

    replica_round_hear_query(waiting->round, query, size);
}

/* Opens the peer port, and begins to ask the other replicas. The port is opened with cluster id
 * 0, which no cluster has. So it refuses the messages of all members. */
static void waiting_listen(struct waiting *waiting, const char *host)
{
    const struct replica_wait_options *options = waiting->options;
    const struct transport_sink sink = {.message = NULL};
    struct peer_network_config config = {.network = options->network,
                                         .self = waiting->round->self + 1,
                                         .listen_host = host,
                                         .listen_port = options->listen_port,
                                         .more_listen = options->more_listen,
                                         .more_listen_count = options->more_listen_count,
                                         .roster = &waiting->source,
                                         .tls = options->tls};

    waiting->error = peer_network_open(&waiting->port, &waiting->loop, &config, &sink,
                                       waiting->error_text);
    if (waiting->error != 0)
        waiting_end(waiting, REPLICA_WAIT);
    else
        waiting_ask(waiting);
}

/* Is called when the name to listen on has been resolved. */
static void waiting_on_looked_up(void *context, int error, const struct address_list *found)
{
    struct waiting *waiting = context;

    waiting->lookup = NULL;
    if (error != 0) {
        waiting_pause(waiting, "the name on which this replica listens does not resolve yet");
        return;
    }
    listen_address_write(found, waiting->addresses);
    waiting_listen(waiting, waiting->addresses);
}

static void waiting_on_timer(uv_timer_t *timer)
{
    struct waiting *waiting = timer->data;
    const char *host = waiting->options->listen_host;
    uint16_t port = waiting->options->listen_port;
    struct address_list numeric;

    if (waiting->port != NULL || waiting->round->is_requester) {
        waiting_ask(waiting);
    } else if (host == NULL || address_list_parse(&numeric, host, port)) {
        waiting_listen(waiting, host);
    } else {
        waiting->lookup = name_lookup_start(&waiting->loop, host, port, waiting_on_looked_up,
                                            waiting);
        if (waiting->lookup == NULL)
            waiting_pause(waiting, uv_strerror(UV_ENOMEM));
    }
}

/* ---- running the wait ---- */

static int waiting_run(struct waiting *waiting)
{
    static const int numbers[] = {SIGTERM, SIGINT};

    if (uv_loop_init(&waiting->loop) != 0)
        return sentence_fail(waiting->error_text, DECREE_IO, "cannot set up an event loop");
    waiting->began_ms = uv_now(&waiting->loop);
    waiting->source = (struct value_source){waiting, waiting_notice, waiting_on_query};
    waiting->caller = (struct replica_caller){.loop = &waiting->loop,
                                              .replicas = waiting->round->replicas,
                                              .tls = waiting->options->tls.context,
                                              .done = waiting_on_answer,
                                              .context = waiting};
    for (size_t i = 0; i < 2; i++) {
        (void)uv_signal_init(&waiting->loop, &waiting->signals[i]);
        waiting->signals[i].data = waiting;
        (void)uv_signal_start(&waiting->signals[i], waiting_on_signal, numbers[i]);
    }
    (void)uv_timer_init(&waiting->loop, &waiting->timer);
    waiting->timer.data = waiting;
    (void)uv_timer_start(&waiting->timer, waiting_on_timer, 0, 0);
    /* Watch the certificate files for changes. If memory for that runs out, the replica just
     * keeps its present certificates. */
    if (waiting->caller.tls != NULL)
        waiting->watch = tls_watch_start(&waiting->loop, waiting->caller.tls);
    (void)uv_run(&waiting->loop, UV_RUN_DEFAULT);
    (void)uv_loop_close(&waiting->loop);
    return waiting->error;
}

int replica_wait(const struct replica_wait_options *options, enum replica_step *ret_step,
                 char *error_text)
{
    struct replica_round *round = options->round;
    char text[REPLICA_NOTICE_BYTES];
    size_t size = replica_notice_write(round->replicas, round->self, text);
    struct decree_value *notice = round->own != NULL ? roster_encode(round->own)
                                                     : decree_value_copy(text, (uint32_t)size);
    struct waiting *waiting = calloc(1, sizeof(*waiting));
    int error;

    if (notice == NULL || waiting == NULL) {
        error = sentence_explain(error_text, DECREE_NOMEM);
        goto out;
    }
    waiting->options = options;
    waiting->name = round->is_requester ? "none" : round->replicas->all.members[round->self].name;
    waiting->notice = notice;
    waiting->error_text = error_text;
    waiting->round = round;
    error = waiting_run(waiting);
    if (error == 0)
        *ret_step = waiting->step;
out:
    decree_value_unref(notice);
    free(waiting);
    return error;
}
