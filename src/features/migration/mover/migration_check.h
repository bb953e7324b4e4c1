/* SPDX-License-Identifier: MIT */
/* migration_check.h -- finds out before a migration whether etcd fits into a cluster of decree. It changes neither. */
#ifndef DECREE_MIGRATION_MIGRATION_CHECK_H
#define DECREE_MIGRATION_MIGRATION_CHECK_H

#include "remote.h"

enum finding_kind { FINDING_FACT = 1, FINDING_WARNING, FINDING_OBSTACLE };

struct checked_member {
    const char *name;
    const Decree__V1__MigrationRoom *room;
};

struct migration_check {
    /* This is the client of etcd, whose source the caller has set. After the check, its cluster_id
     * is etcd's. */
    struct remote *remote;
    /* These are the members of decree whose room is checked. The array is never empty, but may lack
     * members that do not answer. */
    const struct checked_member *members;
    size_t member_count;
    /* If this is set, the migration is refused if decree has any keys or leases. It is false if
     * decree's data belongs to an earlier or running migration, because a new copy of etcd replaces
     * such data. */
    bool must_be_empty;
    /* Unless this is set, only the revisions of etcd's voters are compared. A migration compares
     * their keys by itself. */
    bool compares_keys;
    void *context;
    /* This is called for each finding of the check. The text may contain any bytes. */
    void (*found)(void *context, enum finding_kind kind, const char *text);
    size_t obstacles;
    bool has_open_txns; /* A member of etcd checks no rights inside a nested txn. */
};

/* Runs all checks, and calls found() for each finding. Returns false if etcd cannot be asked;
 * remote->text then has the reason. */
bool migration_check_run(struct migration_check *check);

#endif
