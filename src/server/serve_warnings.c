/* SPDX-License-Identifier: MIT */
/* serve_warnings.c -- warns if a member's TLS does not fit its addresses or its users; see
 * serve_warnings.h. */
#include "serve_warnings.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "tls_fitness.h"

static bool is_new_tls_host(const struct serve_addresses *addresses, size_t index)
{
    for (size_t i = 0; i < index; i++)
        if (addresses->list[i].has_tls &&
            strcmp(addresses->list[i].host, addresses->list[index].host) == 0)
            return false;
    return addresses->list[index].has_tls && !addresses->list[index].is_unix;
}

void serve_warn_of_hosts(const struct serve_options *options, const struct serve_tls *tls)
{
    const struct serve_addresses *clients = options->advertised.count > 0 ? &options->advertised
                                                                          : &options->clients;

    for (size_t i = 0; tls->clients.context != NULL && i < clients->count; i++)
        if (is_new_tls_host(clients, i))
            tls_fitness_check_host(tls->clients.context, clients->list[i].host);
    if (tls->peers.context != NULL)
        tls_fitness_check_host(tls->peers.context,
                               options->tls.peers.server_name != NULL
                                   ? options->tls.peers.server_name
                                   : options->cluster.members[options->self - 1].host);
}

void serve_warn_of_plain_auth(const struct serve_options *options)
{
    bool clients = false, peers = !serve_tls_is_on(&options->tls.peers);

    for (size_t i = 0; i < options->clients.count; i++)
        clients = clients || !options->clients.list[i].has_tls;
    if (clients || peers)
        log_warn(
            options->logger, "auth_without_tls",
            "side=%s%s%s reason=\"authentication is on, but a port without TLS exposes credentials and data\" "
            "hint=\"start with --certs or the flags for TLS, and without http:// addresses\"",
            clients ? "client" : "", clients && peers ? "," : "", peers ? "peer" : "");
}

/* ---- lost lines of the log ---- */

#define WARN_OF_LINES_MS 10000u

static pthread_mutex_t lost_line_mutex = PTHREAD_MUTEX_INITIALIZER;
static char lost_line_details[400];

void serve_note_lost_line(const char *place, const char *reason)
{
    pthread_mutex_lock(&lost_line_mutex);
    (void)snprintf(lost_line_details, sizeof(lost_line_details),
                   "place=\"%.250s\" reason=\"%.100s\"", place, reason);
    pthread_mutex_unlock(&lost_line_mutex);
}

void serve_warn_of_lost_lines(const struct logger *logger, uint64_t now_ms)
{
    static _Thread_local uint64_t next_ms;
    char details[sizeof(lost_line_details)];

    if (now_ms < next_ms)
        return;
    next_ms = now_ms + WARN_OF_LINES_MS;
    pthread_mutex_lock(&lost_line_mutex);
    (void)snprintf(details, sizeof(details), "%s", lost_line_details);
    lost_line_details[0] = '\0';
    pthread_mutex_unlock(&lost_line_mutex);
    if (details[0] != '\0')
        log_warn(logger, "log_output_failed",
                 "%s hint=\"lines are lost; check that output's disk or reader\"", details);
}
