/* SPDX-License-Identifier: MIT */
/* cert_arguments.h -- the options and arguments that the subcommands of `decree cert` share. The
 * process ends with a usage error if one is wrong. */
#ifndef DECREE_CMD_CERT_ARGUMENTS_H
#define DECREE_CMD_CERT_ARGUMENTS_H

#include <argp.h>

#include "cert_holder.h"
#include "cluster_spec.h"

/* The default stays below 825 days, because Apple's systems refuse a server's certificate that is
 * valid for longer. */
#define CERT_DAYS_DEFAULT 820
#define CERT_CA_DAYS_MIN 3650

enum cert_option_key { CERT_KEY_DIR = 0x100, CERT_KEY_DAYS, CERT_KEY_RENEW, CERT_KEY_NO_USER };

#define CERT_OPTION_DIR                                                                           \
    {                                                                                             \
        "dir", CERT_KEY_DIR, "DIR", 0, "Folder of the CAs (default ./" CERT_FOLDER_DEFAULT ")", 0 \
    }
#define CERT_OPTION_DAYS                                                                     \
    {                                                                                        \
        "days", CERT_KEY_DAYS, "N", 0, "Days until the certificates expire (default 820)", 0 \
    }

struct cert_arguments {
    const char *folder;
    int64_t days; /* 0: not given */
    bool renews;
    struct cert_holder holder;      /* the argument of `member`, `client` and `revoke` */
    struct cluster_spec cluster;    /* the argument of `init` */
    const struct cert_stage *stage; /* the argument of `rotate` */
};

/* Parses the shared options. A subcommand's parser passes it the keys that it does not know. */
error_t cert_arguments_option(int key, char *argument, struct argp_state *state);

void cert_arguments_check_name(const char *name, bool is_member, struct argp_state *state);

/* Reads [SCHEME://]HOST[:PORT] into host, port and is_https. The port is 0 if none is given. */
void cert_arguments_address(const char *text, bool allows_wildcard, struct argp_state *state,
                            struct cluster_member *member);

/* Parses the command line, calls `run` with a struct cert_store that is not open yet, and returns
 * the exit status. */
int cert_arguments_run(const struct argp *argp, const char *command, int argc, char **argv,
                       int (*run)(struct cert_store *store, struct cert_arguments *arguments));

#endif
