/* SPDX-License-Identifier: MIT */
/* etcd_lines.c -- logs the lines of etcd that start scripts wait for; see etcd_lines.h. */
#include "etcd_lines.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "folder_layout.h"

#define EVENT "etcd_line"

static void lines_tell_serving(const struct etcd_lines *lines)
{
    const struct serve_addresses *clients = &lines->options->clients;
    const struct logger *logger = &lines->outputs->logger;
    bool has_tls = false, has_plain = false;

    for (size_t i = 0; i < clients->count; i++) {
        has_tls = has_tls || clients->list[i].has_tls;
        has_plain = has_plain || clients->list[i].has_plain;
    }
    log_info(logger, EVENT, "msg=\"published local member to cluster through raft\"");
    /* The event `serving` has these words too, but not under etcd's key "msg". */
    if (lines->outputs->format == LOG_FORMAT_ETCD)
        log_info(logger, EVENT, "msg=\"ready to serve client requests\"");
    log_info(logger, EVENT, "msg=\"now serving peer/client/metrics\"");
    if (has_tls)
        log_info(logger, EVENT, "msg=\"serving client traffic securely\"");
    if (has_plain)
        log_info(logger, EVENT,
                 "msg=\"serving client traffic insecurely; this is strongly discouraged!\"");
}

/* Notes a peer that says it belongs to another cluster. It logs "cluster ID mismatch" once the
 * remaining members are not a majority. A single such peer is not enough, because that peer may be
 * the one with the wrong data. */
static void lines_note_refusal(struct etcd_lines *lines, const char *details)
{
    uint32_t count = lines->options->cluster.count;

    if (strncmp(details, "peer=", strlen("peer=")) != 0 ||
        strstr(details, "another cluster") == NULL)
        return;
    lines->refusing |= roster_seat_bit(
        (decree_node_id)strtoul(details + strlen("peer="), NULL, 10));
    if (lines->is_serving || lines->has_told_mismatch ||
        membership_size(lines->refusing) < (count + 1) / 2)
        return;
    lines->has_told_mismatch = true;
    log_warn(
        &lines->outputs->logger, EVENT,
        "msg=\"most peers refuse this member, probably because its data are of another cluster\" %s",
        lines->outputs->format == LOG_FORMAT_ETCD ? "error=\"cluster ID mismatch\""
                                                  : "json=\"{\"error\":\"cluster ID mismatch\"}\"");
}

static void lines_write(void *context, enum decree_log_level level, const char *event,
                        const char *details)
{
    struct etcd_lines *lines = context;
    const struct logger *logger = &lines->outputs->logger;

    logger->write(logger->context, level, event, details);
    if (strcmp(event, "hello_refused") == 0 || strcmp(event, "peer_refuses") == 0) {
        lines_note_refusal(lines, details);
        return;
    }
    if (strcmp(event, "serving") == 0) {
        lines->is_serving = true;
        lines_tell_serving(lines);
    } else if (strcmp(event, "link_up") == 0) {
        lines->has_link = true;
    } else {
        return;
    }
    if (lines->has_link && lines->is_serving && !lines->has_told_link) {
        lines->has_told_link = true;
        log_info(logger, EVENT, "msg=\"established TCP streaming connection with remote peer\"");
    }
}

void etcd_lines_init(struct etcd_lines *lines, const struct log_outputs *outputs,
                     const struct serve_options *options)
{
    *lines = (struct etcd_lines){
        .logger = {.context = lines, .level = outputs->logger.level, .write = lines_write},
        .outputs = outputs,
        .options = options};
}

/* Returns true if the folder has a database of etcd. A start script must then not be told to
 * delete the folder, because that database may be the only copy of the data, or the newest one. */
static bool folder_has_etcd(const char *folder)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof(path), "%s/member/snap/db", folder);
    return (access(path, F_OK) == 0 && !folder_is_placeholder(path)) ||
           folder_has(folder, "member/snap/" OLD_DATABASE_NAME);
}

void etcd_lines_tell_failure(const struct etcd_lines *lines, int error, const char *error_text)
{
    if ((error != DECREE_IDENTITY && error != DECREE_CORRUPT) ||
        folder_has_etcd(lines->options->given_dir))
        return;
    log_error(&lines->outputs->logger, LOG_EVENT_FATAL, "%smsg=\"%.900s\"",
              lines->outputs->format == LOG_FORMAT_ETCD ? "" : "json=\"{\"level\":\"fatal\"}\" ",
              error_text);
}
