/* SPDX-License-Identifier: MIT */
/* serve_ready.c -- prints the line "ready name=...", for which scripts wait. */
#include <stdio.h>
#include <stdlib.h>

#include "serve_parts.h"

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

void serve_print_ready(const struct member *member)
{
    char *text = NULL;
    size_t size;
    FILE *line = open_memstream(&text, &size);
    bool is_whole = false;

    if (line != NULL) {
        member_write_ready(member, line);
        is_whole = fclose(line) == 0 && text != NULL;
    }
    if (member->options->print_ready != NULL)
        member->options->print_ready(is_whole ? text : "ready");
    else
        puts(is_whole ? text : "ready");
    fflush(stdout);
    free(text);
}
