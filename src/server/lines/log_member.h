/* SPDX-License-Identifier: MIT */
/* log_member.h -- runs a member that serves only the ordered log, on one loop. */
#ifndef DECREE_SERVER_LOG_MEMBER_H
#define DECREE_SERVER_LOG_MEMBER_H

#include "cluster_spec.h"
#include "logger.h"
#include "sentence.h"
#include "serve_tls.h"

struct fs;

/* The members of `decree log` use this cluster token, so they refuse members of another kind of
 * cluster. */
#define LOG_MEMBER_TOKEN "decree-log"

struct log_member_options { /* borrowed until log_member_run() returns; 0 takes the default */
    struct cluster_spec cluster;
    decree_node_id self;
    bool join; /* If the data directory is new, the member joins a running cluster. */
    const char *cluster_token;
    const char *data_dir;
    const char *listen_host; /* a name or an address */
    uint16_t listen_port;    /* 0 picks a free port, which the line 'ready' shows */
    struct serve_tls_options tls;
    uint32_t heartbeat_ms, election_ms;
    uint64_t keep_items, keep_bytes; /* see struct decree_log_options */
    struct fs *fs;                   /* the journal's file system; NULL: the real one */
    const struct logger *logger;
};

/* Opens everything, prints one line that begins with 'ready' on standard output, and serves
 * until SIGTERM or SIGINT. Then it answers the requests under way, syncs the journal and returns
 * 0. A second signal ends the process at once. It also returns 0 if the member is removed from
 * its cluster. With TLS, SIGHUP makes it read its certificates again.
 *
 * While the journal cannot be written, requests wait. When a sync fails, nothing that was
 * written since the previous sync can be trusted. So the node is closed, and requests under way
 * are answered with 'ERROR lost'. The node is then opened again from what is known to be on the
 * disk, and this is repeated until it succeeds. Connections stay open meanwhile.
 *
 * Returns a decree_error if it could not start, or IDENTITY if the cluster refuses its data
 * directory. error_text, a buffer of SENTENCE_BYTES, explains the error.
 */
[[nodiscard]] int log_member_run(const struct log_member_options *options, char *error_text);

#endif
