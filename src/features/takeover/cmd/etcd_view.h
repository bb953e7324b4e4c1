/* SPDX-License-Identifier: MIT */
/* etcd_view.h -- finds the members that a stopped etcd would have at its next start, whatever its flags say.
 *
 * It reads them from etcd's saved state, and then applies the later committed changes in etcd's log. Since 3.6 that state is
 * the bucket "members" of the database: hexadecimal id -> JSON with "peerURLs", "isLearner" and "name". Before, it is the
 * latest file TERM-INDEX.snap, or nothing if the log is complete. Braces are messages of Protocol Buffers:
 *
 *     {1 CRC-32C of field 2, 2 {1 JSON of the v2 store}}
 *
 * The JSON is a tree of "Children" below "Root". /0/members/ID/raftAttributes and .../attributes have the same JSON as above in
 * their "Value", and the keys of users are below /1.
 */
#ifndef DECREE_CMD_ETCD_VIEW_H
#define DECREE_CMD_ETCD_VIEW_H

#include "etcd_folder.h"
#include "takeover_plan.h"

struct etcd_view {
    struct takeover_view view; /* A member has port 0 if its first URL is not a TCP address. */
    bool is_removed;           /* The member that owns the folder was removed. */
    bool has_v2_keys;
};

/* Reads etcd's members from its folder. Errors, with a text in folder->sentence: CORRUPT, IO,
 * NOMEM; TOO_LARGE: etcd has more members than decree can have. */
int etcd_view_read(struct etcd_folder *folder, struct etcd_view *ret_members);

#endif
