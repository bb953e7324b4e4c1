/* SPDX-License-Identifier: MIT */
/* member_commands.h -- the subcommands of decree member. */
#ifndef DECREE_CMD_MEMBER_COMMANDS_H
#define DECREE_CMD_MEMBER_COMMANDS_H

#include "client_task.h"
#include "cluster_spec.h"

#define MEMBER_URLS_MAX 16u

struct member_arguments {
    struct client_task task;  /* This field must be first; see client_task.h. */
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
    unsigned repeats_left; /* how often the command may still begin anew after a lost request */
};

/* These are in member_etcd.c. */
void member_run_list(struct client_task *task);
void member_run_add(struct client_task *task);
void member_run_remove(struct client_task *task);
void member_run_update(struct client_task *task);
void member_run_promote(struct client_task *task);

/* These are in member_plan.c. */
void member_run_replace(struct client_task *task);
void member_run_set(struct client_task *task);
void member_run_settle(struct client_task *task);
void member_run_status(struct client_task *task);

#endif
