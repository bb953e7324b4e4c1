/* SPDX-License-Identifier: MIT */
/* member_commands.h -- the subcommands of decree member. Each returns the exit status. */
#ifndef DECREE_CMD_MEMBER_COMMANDS_H
#define DECREE_CMD_MEMBER_COMMANDS_H

#include "client_connection.h"
#include "cluster_spec.h"

#define MEMBER_URLS_MAX 16u

struct member_arguments {
    struct client_settings settings; /* This field must be first; see command_line_default(). */
    const struct member_part *part;
    char *member;             /* a name or an id; NULL: not given */
    char *list;               /* "name=host:port,..."; NULL: not given */
    struct cluster_spec spec; /* the parsed form of `list` */
    char *urls[MEMBER_URLS_MAX];
    size_t url_count;
    bool learner, auto_promote;
    char consistency; /* 'l' or 's'; 0: not given */
    bool wait, no_wait;
    uint64_t wait_ms; /* 0: no limit */
    bool sets_quorums;
    uint32_t prepare_quorum, vote_quorum;
};

/* These are in member_etcd.c. */
int member_run_list(struct member_arguments *arguments, struct client *client);
int member_run_add(struct member_arguments *arguments, struct client *client);
int member_run_remove(struct member_arguments *arguments, struct client *client);
int member_run_update(struct member_arguments *arguments, struct client *client);
int member_run_promote(struct member_arguments *arguments, struct client *client);

/* These are in member_plan.c. */
int member_run_replace(struct member_arguments *arguments, struct client *client);
int member_run_set(struct member_arguments *arguments, struct client *client);
int member_run_settle(struct member_arguments *arguments, struct client *client);
int member_run_status(struct member_arguments *arguments, struct client *client);

#endif
