/* SPDX-License-Identifier: MIT */
/* migration_check.h -- finds out before a migration whether etcd fits into a cluster of decree. It changes neither. */
#ifndef DECREE_ETCD_MIGRATION_CHECK_H
#define DECREE_ETCD_MIGRATION_CHECK_H

#include "remote.h"

enum finding_kind { FINDING_FACT = 1, FINDING_WARNING, FINDING_OBSTACLE };

struct checked_member {
    const char *name;
    const Decree__V1__MigrationRoom *room;
};

struct migration_check {
    struct remote *remote;                /* has its source; its cluster_id is etcd's afterwards */
    const struct checked_member *members; /* one at least */
    size_t member_count;
    bool must_be_empty; /* false: the store is an old copy of etcd's */
    void *context;
    void (*found)(void *context, enum finding_kind kind,
                  const char *text); /* the text may have any bytes */
    size_t obstacles;                /* the result */
};

/* Returns false if etcd cannot be asked; the remote then has the reason. */
bool migration_check_run(struct migration_check *check);

#endif
