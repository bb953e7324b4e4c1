/* SPDX-License-Identifier: MIT */
/* etcd_rescue.h -- lets an etcd serve again after the loss of the decree cluster to which it was
 * being migrated. It works in every phase of the migration. */
#ifndef DECREE_ETCD_ETCD_RESCUE_H
#define DECREE_ETCD_ETCD_RESCUE_H

#include "remote.h"

struct etcd_rescue {
    int64_t revision;
    bool was_fenced;
    bool has_other_alarm; /* etcd refuses writes for a reason of its own. */
    /* etcd had REMOTE_OWN_USER, but no record of the roles that were revoked from its users
     * (etcd_lock.h). The release 0.3.0 revokes roles without writing that record. So users may lack
     * roles, and the rescue cannot know which. */
    bool lacks_record;
};

/* Finds out whether any cluster of decree has fenced etcd, and so may have used the revisions that etcd
 * would give next. It changes nothing. After a failure, remote->text has the reason. */
bool etcd_rescue_finds_fence(struct remote *remote, bool *ret_is_fenced);

/* Removes the alarms and locks with which any cluster of decree has fenced etcd. It can be
 * repeated. After a failure, remote->text has the reason. */
bool etcd_rescue_run(struct remote *remote, struct etcd_rescue *ret_rescue);

#endif
