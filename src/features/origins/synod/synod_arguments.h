/* SPDX-License-Identifier: MIT */
/* synod_arguments.h -- the flags of `decree synod`. Both -kind=http and --kind http are
 * accepted. */
#ifndef DECREE_CMD_SYNOD_ARGUMENTS_H
#define DECREE_CMD_SYNOD_ARGUMENTS_H

#include "synod_host.h"

#define SYNOD_PATH_BYTES 32u

struct synod_arguments {
    struct synod_spec spec;
    enum peer_network kind;
    const char *path;  /* the data directory; points into argv, or to default_path */
    const char *first; /* the value to propose; points into argv, or is NULL */
    const char *certs; /* the folder with certificates; points into argv, or is NULL */
    uint64_t timeout_ns;
    bool quiet, json;
    bool leave; /* --exit */
    char default_path[SYNOD_PATH_BYTES];
};

/* Parses argv, whose first word is the command. For --help and for unknown flags it ends the
 * process, unless argp_flags has ARGP_NO_EXIT. Errors: INVALID, QUORUM, with a reason in `sentence`
 * (SENTENCE_BYTES). The reason is empty if argp has already printed it. */
[[nodiscard]] int synod_arguments_parse(struct synod_arguments *ret_arguments, int argc,
                                        char **argv, unsigned argp_flags, char *sentence);

/* Returns "http", "grpc" or "tcp". */
const char *synod_kind_name(enum peer_network kind);

#endif
