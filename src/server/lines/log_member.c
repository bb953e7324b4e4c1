/* SPDX-License-Identifier: MIT */
/* log_member.c -- opens a member of the log, opens its node again after a failed sync, and closes
 * all on SIGTERM.
 *
 *     SIGTERM --> service: no more requests, those under way end --> node closed: the rest is LOST
 *             --> answers written, connections closed --> the loop is empty, log_member_run() returns
 *
 *     a sync failed --> node closed: LOST --> items freed, journal read back --> node open
 *                                  ^                   | it failed: again after a second
 *                                  +-------------------+
 */
#include "log_member.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "log_service.h"
#include "loop_part.h"
#include "machines.h"
#include "repair_limit.h"
#include "standard_files.h"

/* A stopping member gives open requests this long to end. */
#define GRACE_MS 2000u
#define REOPEN_MS 1000u
#define SIGNAL_COUNT 3u

struct log_member {
    uv_loop_t loop;
    struct loop_part part; /* The timer of this part closes the node, or opens it again. */
    uv_signal_t signals[SIGNAL_COUNT];
    struct serve_tls tls;
    struct log_backend backend;
    struct machines machines;
    struct host *host;
    struct log_service *service;
    const struct log_member_options *options;
    uint16_t port;
    bool stopping;
    bool host_closing;
    struct repair_limit repairs;
    enum engine_fate fate; /* why the node has ended */
    char fate_text[SENTENCE_BYTES];
};

/* ---- the node ---- */

static void flush_service(void *context)
{
    struct log_member *member = context;

    log_backend_limit(&member->backend);
    if (member->service != NULL)
        log_service_flush(member->service);
}

/* Is called when the node has ended. It sets the member's timer, which closes the node. If a
 * restart can repair the node, it is then opened again. Otherwise the member stops. */
static void log_member_on_fate(void *context, enum engine_fate fate, const char *text)
{
    struct log_member *member = context;

    if (fate == ENGINE_FATE_FAILED) {
        log_error(member->options->logger, "reopening", "node=%s reason=\"%s\"",
                  cluster_spec_name(&member->options->cluster, member->options->self),
                  host_failure(member->host) == ENOMEM ? "the journal is out of memory"
                                                       : "a sync of the journal failed");
    } else if (!repair_helps(fate) || !repair_limit_allows(&member->repairs)) {
        member->stopping = true;
        member->fate = fate;
        snprintf(member->fate_text, sizeof(member->fate_text), "%s",
                 repair_helps(fate) ? REPAIR_LIMIT_TEXT : text);
    }
    loop_part_set_timer(&member->part, 0, 0);
}

static uint64_t log_member_digest(void *context)
{
    const struct log_member *member = context;

    return ordered_log_digest(member->backend.items) | 1;
}

static struct scrub_slice log_member_scrub(void *context, uint64_t work)
{
    struct log_member *member = context;

    return ordered_log_scrub(member->backend.items, work);
}

static int log_member_open_node(struct log_member *member, char *error_text)
{
    const struct log_member_options *options = member->options;
    struct host_options host = {
        .cluster = options->cluster,
        .self = options->self,
        .members = {.can_change = true,
                    .saves_slots = true,
                    .founds_by_quorum = true, /* as spaxos does */
                    .wording = REFUSAL_IN_LOG,
                    .holder = HOLDER_PROGRAM,
                    .program = PROGRAM_LOG,
                    .join = options->join,
                    .on_fate = log_member_on_fate,
                    .context = member},
        .cluster_token = options->cluster_token,
        .tls = member->tls.peers,
        .data_dir = options->data_dir,
        .machine = machines_all(&member->machines),
        .checks = {.context = member,
                   .kind = ORDERED_LOG_DIGEST_KIND,
                   .digest = log_member_digest,
                   .scrub = log_member_scrub},
        .heartbeat_ms = options->heartbeat_ms,
        .election_ms = options->election_ms,
        .fs = options->fs,
        .logger = options->logger,
        .after_turn = flush_service,
        .after_turn_context = member,
    };
    int error = host_open(&member->host, &member->loop, &host, error_text);

    if (error == 0) {
        log_backend_attach(&member->backend, member->host);
        member->backend.limits_due = true;
    }
    return error;
}

static void reopen_node(struct log_member *member)
{
    char error_text[SENTENCE_BYTES] = "";
    int error = log_backend_restart(&member->backend);

    assert(member->host == NULL);
    if (error == 0)
        error = log_member_open_node(member, error_text);
    if (error != 0) {
        log_error(member->options->logger, "not_reopened", "reason=\"%s\"",
                  error_text[0] != '\0' ? error_text : decree_error_text(error));
        loop_part_set_timer(&member->part, REOPEN_MS, 0);
        return;
    }
    log_warn(member->options->logger, "reopened", "node=%s",
             cluster_spec_name(&member->options->cluster, member->options->self));
    log_service_flush(member->service);
}

/* ---- stopping ---- */

/* This callback has nothing to do. The loop ends, and log_member_run() returns, when no handle is
 * left. */
static void on_log_member_closed(void *context)
{
    assert(context != NULL);
}

static void log_member_close_handles(struct log_member *member)
{
    for (size_t i = 0; i < SIGNAL_COUNT; i++)
        uv_close((uv_handle_t *)&member->signals[i], NULL);
    serve_tls_unwatch(&member->tls);
    loop_part_close(&member->part, on_log_member_closed, member);
}

static void on_service_closed(void *context)
{
    struct log_member *member = context;

    member->service = NULL;
    log_member_close_handles(member);
}

static void close_service(struct log_member *member)
{
    loop_part_stop_timer(&member->part);
    if (member->service != NULL)
        log_service_close(member->service, on_service_closed, member);
    else
        log_member_close_handles(member);
}

static void on_log_node_closed(void *context)
{
    struct log_member *member = context;

    member->host = NULL;
    member->host_closing = false;
    if (member->stopping) {
        close_service(member);
        return;
    }
    log_service_flush(member->service);
    loop_part_set_timer(&member->part, 0, 0);
}

static void close_node(struct log_member *member)
{
    if (member->host_closing)
        return;
    if (member->host == NULL) {
        close_service(member);
        return;
    }
    member->host_closing = true;
    log_backend_detach(&member->backend);
    host_close(member->host, on_log_node_closed, member);
}

static void on_log_member_timer(void *context)
{
    struct log_member *member = context;

    if (member->stopping || member->host != NULL)
        close_node(member);
    else
        reopen_node(member);
}

/* Is called when the service has answered its last request. That may be in the middle of the node's
 * turn, so the node is only closed after the turn. */
static void on_service_drained(void *context)
{
    struct log_member *member = context;

    loop_part_set_timer(&member->part, 0, 0);
}

static void on_log_member_signal(uv_signal_t *handle, int number)
{
    struct log_member *member = handle->data;

    if (member->fate != ENGINE_FATE_NONE)
        return;
    if (member->stopping) {
        log_warn(member->options->logger, "killed", "signal=%d reason=\"the second one\"", number);
        _exit(128 + number);
    }
    log_info(member->options->logger, "draining", "node=%s signal=%d",
             cluster_spec_name(&member->options->cluster, member->options->self), number);
    member->stopping = true;
    loop_part_set_timer(&member->part, GRACE_MS, 0);
    log_service_drain(member->service, on_service_drained, member);
}

/* ---- starting ---- */

static void on_log_member_hangup(uv_signal_t *handle, int number)
{
    struct log_member *member = handle->data;

    assert(number == SIGHUP);
    serve_tls_reload(&member->tls);
}

static int log_member_open_tls(struct log_member *member, char *error_text)
{
    const struct log_member_options *options = member->options;
    int error = serve_tls_open(&member->tls, &options->tls, options->logger, error_text);

    if (error != 0)
        return error;
    if (member->tls.clients.context != NULL || member->tls.peers.context != NULL)
        uv_signal_start(&member->signals[2], on_log_member_hangup, SIGHUP);
    return sentence_explain(error_text, serve_tls_watch(&member->tls, &member->loop));
}

static int log_member_init_handles(struct log_member *member, char *error_text)
{
    static const struct loop_part_calls part_calls = {.timer = on_log_member_timer};

    if (uv_loop_init(&member->loop) != 0)
        return sentence_fail(error_text, DECREE_IO, "cannot set up an event loop");
    for (size_t i = 0; i < SIGNAL_COUNT; i++) {
        uv_signal_init(&member->loop, &member->signals[i]);
        member->signals[i].data = member;
    }
    loop_part_start(&member->part, &member->loop, &part_calls, member);
    return 0;
}

static int open_service(struct log_member *member, char *error_text)
{
    const struct log_member_options *options = member->options;
    int error = log_service_open(&member->service, &member->loop, &member->backend, NULL,
                                 options->logger);

    if (error != 0)
        return sentence_explain(error_text, error);
    error = log_service_listen(member->service, options->listen_host, options->listen_port,
                               &member->tls.clients, &member->port);
    if (error != 0)
        return sentence_fail(error_text, DECREE_IO, "cannot listen for clients on %s:%u: %s",
                             options->listen_host, (unsigned)options->listen_port,
                             uv_strerror(error));
    return 0;
}

static void log_member_print_ready(const struct log_member *member)
{
    const struct log_member_options *options = member->options;
    const struct cluster_member *self = &options->cluster.members[options->self - 1];
    char *path = realpath(options->data_dir, NULL);
    char line[3 * PATH_MAX];

    (void)snprintf(line, sizeof(line), "ready name=%s clients=%s:%u peers=%s:%u data=%s path=%s\n",
                   self->name, options->listen_host, (unsigned)member->port, self->host,
                   (unsigned)self->port, options->data_dir,
                   path != NULL ? path : options->data_dir);
    (void)standard_files_write(STDOUT_FILENO, line, strlen(line));
    free(path);
}

static int log_member_serve(struct log_member *member, char *error_text)
{
    int error = log_member_open_tls(member, error_text);

    /* The port opens before the node, so that a busy port is found early. */
    if (error == 0)
        error = open_service(member, error_text);
    if (error == 0)
        error = log_member_open_node(member, error_text);
    if (error != 0) {
        member->stopping = true;
        close_service(member);
    } else {
        uv_signal_start(&member->signals[0], on_log_member_signal, SIGTERM);
        uv_signal_start(&member->signals[1], on_log_member_signal, SIGINT);
        log_member_print_ready(member);
    }
    uv_run(&member->loop, UV_RUN_DEFAULT);
    if (member->fate != ENGINE_FATE_NONE && member->fate != ENGINE_FATE_REMOVED)
        return sentence_fail(error_text, DECREE_IDENTITY, "%s", member->fate_text);
    if (error == 0)
        log_info(member->options->logger, "stopped", "node=%s",
                 cluster_spec_name(&member->options->cluster, member->options->self));
    return error;
}

int log_member_run(const struct log_member_options *options, char *error_text)
{
    struct log_member *member = calloc(1, sizeof(*member));
    int error;

    assert(options->listen_host != NULL);
    assert(options->data_dir != NULL);
    if (member == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    signal(SIGPIPE, SIG_IGN);
    member->options = options;
    machines_init(&member->machines);
    error = log_backend_init(&member->backend, &options->cluster, options->self, &member->machines);
    member->backend.takes_changes = true;
    member->backend.limits = (struct log_limits){options->keep_items, options->keep_bytes};
    if (error != 0)
        error = sentence_explain(error_text, error);
    else
        error = log_member_init_handles(member, error_text);
    if (error == 0) {
        error = log_member_serve(member, error_text);
        uv_loop_close(&member->loop);
    }
    serve_tls_release(&member->tls);
    log_backend_release(&member->backend);
    free(member);
    return error;
}
