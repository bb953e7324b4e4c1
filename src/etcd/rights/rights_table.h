/* SPDX-License-Identifier: MIT */
/* rights_table.h -- the right that each method needs while authentication is on. */
#ifndef DECREE_ETCD_RIGHTS_TABLE_H
#define DECREE_ETCD_RIGHTS_TABLE_H

#include "rights_barrier.h"

#define RIGHTS_METHODS_MAX 128u

enum rights_need {
    RIGHTS_NOBODY = 1,
    RIGHTS_USER,
    RIGHTS_LISTING, /* a user, unless the list of members is public */
    RIGHTS_KEYS,    /* a user whose JWT is not outdated; the handler judges the keys */
    RIGHTS_ROOT,
    RIGHTS_BY_HANDLER, /* the handler judges the proof too, because it refuses in its own way */
};

/* Of a refusal, as in etcd. */
enum rights_wording {
    RIGHTS_CODED = 1,
    RIGHTS_BARE, /* see etcd_fail_bare() */
    RIGHTS_RAW,  /* "auth: permission denied", as Unknown */
};

struct rights_rule {
    const char *path;
    enum rights_need need;
    enum rights_wait wait; /* before the handler runs, also while authentication seems off */
    enum rights_wording wording;
};

struct rights_table { /* all zero at first; the first call of a method fills its place */
    const struct rights_rule *rules[RIGHTS_METHODS_MAX];
};

/* A method without a row needs root. */
const struct rights_rule *rights_table_find(struct rights_table *table,
                                            const struct grpc_call *call);

#endif
