/* SPDX-License-Identifier: MIT */
/* serve_ready.c -- prints the line "ready name=...", for which scripts wait, and tells systemd. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "notify.h"
#include "serve_parts.h"

/* A member that waits for a quorum tells systemd so after this time, and then at this interval. */
#define WAITING_FIRST_MS 3000u
#define WAITING_AGAIN_MS 20000u

static void member_write_ready(const struct member *member, FILE *line)
{
    const struct serve_options *options = member->options;
    const struct cluster_member *self = &options->cluster.members[options->self - 1];
    char *path = realpath(options->given_dir, NULL);

    fprintf(line, "ready name=%s clients=",
            options->public_name != NULL ? options->public_name : self->name);
    for (size_t i = 0; i < options->clients.count; i++) {
        const struct serve_address *address = &options->clients.list[i];

        if (address->is_unix)
            fprintf(line, "%s%s://%s", i > 0 ? "," : "", address->has_tls ? "unixs" : "unix",
                    address->host);
        else
            fprintf(line, "%s%s%s:%u", i > 0 ? "," : "", address->has_tls ? "https://" : "",
                    address->host, (unsigned)member->ports[i]);
    }
    fprintf(line, " peers=%s%s:%u data=%s", member->tls.peers.context != NULL ? "https://" : "",
            self->host, (unsigned)self->port, options->given_dir);
    if (member->failpoint_port != NULL)
        fprintf(line, " failpoints=%s:%u", options->failpoints_host,
                (unsigned)failpoint_port_number(member->failpoint_port));
    if (member->log_service != NULL)
        fprintf(line, " log=%s:%u", options->log_host, (unsigned)member->log_port);
    fprintf(line, " path=%s", path != NULL ? path : options->given_dir);
    free(path);
}

void serve_tell_ready(struct member *member)
{
    int error;

    if (!member->owes_ready || member->front_is_closing)
        return;
    if (member->options->is_ready_with_quorum &&
        !etcd_is_serving(etcd_front_services(member->front))) {
        if (uv_now(&member->loop) >= member->report_at_ms) {
            member->report_at_ms = uv_now(&member->loop) + WAITING_AGAIN_MS;
            notify_waiting("Waiting for a quorum, and catching up with it");
        }
        return;
    }
    error = notify_ready();
    member->owes_ready = error == EAGAIN;
    if (error != 0 && error != EAGAIN)
        log_warn(member->options->logger, "manager_not_told", "state=READY=1 reason=\"%s\"",
                 strerror(error));
}

void serve_print_ready(struct member *member)
{
    char *text = NULL;
    size_t size;
    FILE *line = open_memstream(&text, &size);
    bool is_whole = false;

    if (line != NULL) {
        member_write_ready(member, line);
        is_whole = fclose(line) == 0 && text != NULL;
    }
    member->options->print_ready(member->options->print_context, is_whole ? text : "ready");
    free(text);
    member->owes_ready = true;
    member->report_at_ms = uv_now(&member->loop) + WAITING_FIRST_MS;
    serve_tell_ready(member);
}
