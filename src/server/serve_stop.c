/* SPDX-License-Identifier: MIT */
/* serve_stop.c -- closes the parts of a member, after a signal or when its engine has ended:
 *
 *  1. The client port accepts no more connections, and open calls get some time to end.
 *  2. The node syncs its journal, and ends its open proposals with LOST.
 *  3. All other handles are closed. The loop is then empty, and serve_run() returns.
 *
 * A member that is removed from the cluster closes its client port at once. So its clients move to
 * other members, while their open calls can still end. Its node keeps running until the other
 * members no longer need it.
 */
#include <assert.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "notify.h"
#include "repair_limit.h"
#include "serve_parts.h"

/* A stopping member gives open calls this long to end. */
#define GRACE_MS 2000u

/* This callback has nothing to do, because nothing waits for the parts that use it. The loop ends,
 * and serve_run() returns, when all parts are closed. */
static void on_member_part_closed(void *context)
{
    assert(context != NULL);
}

static void close_handles(struct member *member)
{
    if (member->front != NULL)
        etcd_front_end_turns(member->front, on_member_part_closed, member);
    spinner_close(&member->spinner);
    for (size_t i = 0; i < 2; i++)
        uv_close((uv_handle_t *)&member->signals[i], NULL);
    uv_close((uv_handle_t *)&member->hangup, NULL);
    /* Closing the handle has restored the default action for SIGHUP, which would end the
     * process. */
    signal(SIGHUP, SIG_IGN);
}

/* Closes the next open part of the member, and is called again when that part has closed. The
 * node is closed before the ordered log's service, because the service waits for requests that
 * only the node can complete. */
static void member_close_next(void *context)
{
    struct member *member = context;
    struct host *host = member->host;
    struct log_service *log_service = member->log_service;

    if (host != NULL) {
        member->host = NULL;
        host_close(host, member_close_next, member);
    } else if (log_service != NULL) {
        member->log_service = NULL;
        log_service_close(log_service, member_close_next, member);
    } else {
        close_handles(member);
    }
}

static void on_front_closed(void *context)
{
    struct member *member = context;

    member->front_is_closed = true;
    if (!member->stopping)
        return;
    kv_backend_detach(&member->store.backend);
    log_backend_detach(&member->log_backend);
    member_close_next(member);
}

bool serve_has_front(const struct member *member)
{
    return member->front != NULL && !member->front_is_closed;
}

void serve_close_front(struct member *member)
{
    if (member->front_is_closing)
        return;
    member->front_is_closing = true;
    etcd_front_close(member->front, GRACE_MS, on_front_closed, member);
}

void serve_stop(struct member *member)
{
    assert(!member->stopping);
    member->stopping = true;
    listen_watch_close_all(&member->listen_watches);
    serve_tls_unwatch(&member->tls);
    replica_admitter_close(&member->admitter);
    if (member->failpoint_port != NULL)
        failpoint_port_close(member->failpoint_port, on_member_part_closed, member);
    if (member->log_service != NULL)
        log_service_drain(member->log_service, NULL, NULL);
    if (serve_has_front(member))
        serve_close_front(member);
    else
        on_front_closed(member);
}

static void serve_notify_manager(const struct member *member, const char *state)
{
    int error = notify_manager(state);

    if (error != 0)
        log_warn(member->options->logger, "manager_not_told", "state=%s reason=\"%s\"", state,
                 strerror(error));
}

void serve_on_signal(uv_signal_t *handle, int number)
{
    struct member *member = handle->data;

    if (member->has_signal) {
        log_warn(member->options->logger, "killed", "signal=%d reason=\"the second one\"", number);
        _exit(128 + number);
    }
    log_info(member->options->logger, "draining", "node=%s signal=%d",
             cluster_spec_name(&member->options->cluster, member->options->self), number);
    serve_notify_manager(member, "STOPPING=1");
    member->has_signal = true;
    if (!member->stopping)
        serve_stop(member);
}

void serve_on_fate(void *context, enum engine_fate fate, const char *text)
{
    struct member *member = context;

    member->fate = fate;
    (void)snprintf(member->fate_text, sizeof(member->fate_text), "%s", text);
    if (!repair_helps(fate))
        serve_notify_manager(member, "STOPPING=1");
    if (!member->stopping)
        serve_stop(member);
}
