/* SPDX-License-Identifier: MIT */
/* etcd_view.h -- finds the members that a stopped etcd would have at its next start, whatever its flags say.
 *
 * It reads them from etcd's saved state, and then applies the later committed changes in etcd's log.
 *
 * Since etcd 3.6, the saved state is the bucket "members" of the database. It maps each hexadecimal
 * id to a JSON object with "peerURLs", "isLearner" and "name".
 *
 * Before 3.6, it is the latest file TERM-INDEX.snap. If the log is complete, there may be none. The
 * file consists of nested protobuf messages, shown here as braces with their field numbers:
 *
 *     {1 CRC-32C of field 2, 2 {1 JSON of the v2 store}}
 *
 * That JSON is a tree of "Children" below "Root". The nodes /0/members/ID/raftAttributes and
 * /0/members/ID/attributes have a member's JSON, as above, in their "Value". The keys that clients
 * have written are below /1.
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

/* Reads etcd's members from its folder. Errors, with a text in folder->error_text: CORRUPT, IO,
 * NOMEM; TOO_LARGE: etcd has more members than decree can have. */
[[nodiscard]] int etcd_view_read(struct etcd_folder *folder, struct etcd_view *ret_members);

#endif
