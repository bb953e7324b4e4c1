/* SPDX-License-Identifier: MIT */
/* log_config.h -- the configuration of `decree log`: spaxos' JSON.
 *
 *     {"selfid": 1,
 *      "groups": [{"id": 1, "ip": "127.0.0.1", "port": 10001}, ...],
 *      "path": "./data",
 *      "tls": {"certs": "certs/n1"},
 *      "stimeout": {"heartbeat": 100, "instimeoutbase": 200, "instimeoutrange": 30}}
 *
 * The members are called n<id>. They are sorted by id, so their order in the file does not matter.
 * Times are milliseconds. In spaxos, another member took over a stalled instance after
 * instimeoutbase plus up to instimeoutrange. Here the sum of the two is the election timeout. That
 * timeout is at least five heartbeats, so that one lost heartbeat causes no election.
 */
#ifndef DECREE_CMD_LOG_CONFIG_H
#define DECREE_CMD_LOG_CONFIG_H

#include "cluster_spec.h"
#include "log_tls.h"
#include "sentence.h"

#define LOG_CONFIG_PATH_BYTES 4096u

struct log_config {
    struct cluster_spec cluster;
    decree_node_id self;
    char path[LOG_CONFIG_PATH_BYTES];
    uint32_t heartbeat_ms, election_ms;
};

/* Reads the file, and adds its TLS settings to `tls`. After the errors INVALID and IO, `sentence`
 * (SENTENCE_BYTES) says what is wrong and where. */
int log_config_read(struct log_config *ret_config, const char *file, struct log_tls *tls,
                    char *sentence);

#endif
