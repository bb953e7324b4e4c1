/* SPDX-License-Identifier: MIT */
/* etcd_rescue.h -- lets an etcd serve again after its cluster of decree was lost, in whichever phase that happened. */
#ifndef DECREE_ETCD_ETCD_RESCUE_H
#define DECREE_ETCD_ETCD_RESCUE_H

#include "remote.h"

struct etcd_rescue {
    int64_t revision;
    bool was_fenced;
    bool has_other_alarm; /* etcd refuses writes for a reason of its own. */
    /* etcd had REMOTE_OWN_USER, but no record of a lock. The release 0.3.0 wrote no such record, so
     * it may have taken roles from users that cannot be given back. */
    bool lacks_record;
};

/* Removes the alarms and locks with which any cluster of decree has fenced etcd. It can be
 * repeated. After a failure, remote->text has the reason. */
bool etcd_rescue_run(struct remote *remote, struct etcd_rescue *ret_rescue);

#endif
