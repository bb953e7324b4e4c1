/* SPDX-License-Identifier: MIT */
/* watch_lag.h -- finds the watchers that lag most, and the client that has most. */
#ifndef DECREE_ETCD_WATCH_LAG_H
#define DECREE_ETCD_WATCH_LAG_H

#include "watch_hub.h"

#define WATCH_LAGS_MAX 16u

struct watch_lag { /* its pointers are valid until the next call of the hub */
    const struct grpc_call *call;
    struct kv_bytes key, range_end;
    uint64_t revisions;
    bool is_blocked; /* The watcher lags because its client does not read. */
};

/* Writes the watchers that lag most to ret_lags, the largest lag first, and returns their number.
 * It looks only at the first few watchers of each stream and list, which have waited longest. The
 * watchers that a member has for locks and elections are left out. */
size_t watch_hub_lags(const struct watch_hub *hub, struct watch_lag ret_lags[WATCH_LAGS_MAX]);

/* Returns the address of the connection that has more than half of all watchers, or else of any
 * connection, or "". Its watchers are counted in *ret_count. */
const char *watch_hub_main_client(const struct watch_hub *hub, uint64_t *ret_count);

#endif
