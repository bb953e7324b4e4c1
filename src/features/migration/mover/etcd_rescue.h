/* SPDX-License-Identifier: MIT */
/* etcd_rescue.h -- lets an etcd serve again after its cluster of decree was lost, in whichever phase that happened. */
#ifndef DECREE_ETCD_ETCD_RESCUE_H
#define DECREE_ETCD_ETCD_RESCUE_H

#include "remote.h"

struct etcd_rescue {
    int64_t revision;
    bool was_fenced;
    bool has_other_alarm; /* etcd refuses writes for a reason of its own. */
    /* etcd had the migration's own user, but no record of a lock. So a lock of the release 0.3.0 may have taken roles. */
    bool lacks_record;
};

/* Lifts the fences of every cluster of decree. It can be repeated. After a failure, the remote has the reason. */
bool etcd_rescue_run(struct remote *remote, struct etcd_rescue *ret_rescue);

#endif
