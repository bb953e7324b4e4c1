/* SPDX-License-Identifier: MIT */
/* request_keys.h -- finds the keys that a request is about, and the prefix under which a key is counted. */
#ifndef DECREE_INSIGHT_REQUEST_KEYS_H
#define DECREE_INSIGHT_REQUEST_KEYS_H

#include "command.h"
#include "method_table.h"

#define KEY_PREFIX_BYTES_MAX 64u

/* The key and the range end of a request. They point into the encoded request. */
struct request_keys {
    struct kv_bytes key, range_end;
};

/* Finds the key and the range end in an encoded request, which may be invalid or cut off. For a
 * txn, they come from its first operation, or else from its first compare. Both are empty if the
 * request has no keys. */
struct request_keys request_keys_find(enum method_keys place, struct kv_bytes message);

/* Returns the key at which a request's deletion begins. It is empty for a txn with several
 * deletions, because the request does not show which of them have deleted anything. */
struct kv_bytes request_keys_deleted(enum method_keys place, struct kv_bytes message);

/*
 * Returns the beginning that similar keys share: "/registry/pods/", "jobs/" for jobs/17/state,
 * "session:" for session:ab, "key" for key17. It is empty only for an empty key.
 */
struct kv_bytes key_prefix(struct kv_bytes key);

#endif
