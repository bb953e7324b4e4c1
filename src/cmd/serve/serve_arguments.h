/* SPDX-License-Identifier: MIT */
/* serve_arguments.h -- the command line of `decree serve`: its own options, and all flags and variables of
 * etcd. */
#ifndef DECREE_CMD_SERVE_ARGUMENTS_H
#define DECREE_CMD_SERVE_ARGUMENTS_H

#include "etcd_flags.h"
#include "peer_network.h"
#include "security_arguments.h"

struct serve_arguments { /* NULL and 0: not given */
    const char *cluster, *listen, *data, *token, *failpoints, *log;
    uint32_t prepare_quorum, vote_quorum, heartbeat_ms, election_ms, register_versions;
    uint64_t journal_bytes;
    const char *memory_limit;
    uint32_t spin_us;
    bool has_spin, cached_writes;
    enum peer_network network;
    struct etcd_flags etcd;  /* has also the options that have the same name and meaning in both */
    const char *config_file; /* that etcd's flags were read from */
    struct security_arguments security;
    const char *snapshot; /* the argument of a restore, which sets is_offline before parsing */
    bool join;
    bool is_offline; /* no port is opened, so https:// needs no certificates */
    bool as_etcd;    /* started as etcd is, so that its defaults hold */
};

/* Ends the process after --help, and when the line makes no sense. `command` is what the user typed, such as
 * "decree serve". */
void serve_arguments_parse(struct serve_arguments *arguments, const char *command, int argc,
                           char **argv);

#endif
