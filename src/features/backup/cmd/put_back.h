/* SPDX-License-Identifier: MIT */
/* put_back.h -- writes deleted pairs to a running cluster, each only if its key is absent and its lease still lives.
 *
 * Each put is a txn of its own that compares its key, so no value that a client writes meanwhile is overwritten. Several of these go
 * into one request.
 */
#ifndef DECREE_CMD_PUT_BACK_H
#define DECREE_CMD_PUT_BACK_H

#include "client.h"
#include "kv.h"

enum put_fate {
    PUT_DONE = 1,    /* in a dry run: it would be */
    PUT_EXISTS,      /* the key was written again */
    PUT_LEASE_ENDED, /* so the key would be gone anyway */
    PUT_REFUSED      /* the client has the error, such as a value that is too large for a txn */
};

struct put_back {
    struct client *client;
    bool is_dry_run;
    void (*report)(void *context, const struct kv_pair *pair, enum put_fate fate);
    void *context;

    int64_t known_lease; /* the last one that was looked up; 0: none */
    bool lease_lives;
};

/* Reports the pairs in their order. After an error, those without a report may be written or not. */
enum grpc_status put_back_pairs(struct put_back *back, const struct kv_pair *pairs, size_t count);

#endif
