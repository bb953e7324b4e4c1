/* SPDX-License-Identifier: MIT */
/* put_back.h -- writes deleted pairs to a running cluster, each only if its key is absent and
 * its lease still lives.
 *
 * Each put is wrapped in a txn that checks that the key is absent. So it never overwrites a
 * value that a client has written meanwhile. Several such txns go into one request.
 */
#ifndef DECREE_CMD_PUT_BACK_H
#define DECREE_CMD_PUT_BACK_H

#include "client.h"
#include "kv.h"

enum put_fate {
    PUT_DONE = 1,    /* The key was put back, or would be in a dry run. */
    PUT_EXISTS,      /* The key exists again, and is left as it is. */
    PUT_LEASE_ENDED, /* The key's lease has ended, so the key would be gone anyway. */
    /* The server refused the put, for example as too large. The client has the error. */
    PUT_REFUSED
};

struct put_back {
    struct client *client;
    bool is_dry_run;
    void (*report)(void *context, const struct kv_pair *pair, enum put_fate fate);
    void *context;

    int64_t known_lease; /* This caches the last lease that was looked up, or is 0. */
    bool lease_lives;
};

/* Writes the deleted key-value pairs back to the cluster, and calls `report` for each in their
 * order. After an error, a pair without a report may or may not be written. */
enum grpc_status put_back_pairs(struct put_back *back, const struct kv_pair *pairs, size_t count);

#endif
