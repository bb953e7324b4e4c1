/* SPDX-License-Identifier: MIT */
/* etcd_small.h -- encodes a store's users, roles, alarms and revisions as the small buckets of
 * etcd's database. They are copied all at one moment, for etcd_writer.h. */
#ifndef DECREE_ETCD_ETCD_SMALL_H
#define DECREE_ETCD_ETCD_SMALL_H

#include "byte_buffer.h"
#include "bytes.h"
#include "kv.h"

struct small_entry {
    /* If not NULL, this bucket begins here, and the other fields are empty. */
    const char *bucket;
    size_t key_bytes;
    struct kv_bytes bytes; /* the key, then the value */
};

/* Appends the small buckets to `copy`. The buckets that can be large are left out: `key`,
 * `lease`, decreeLeases, decreeLog and decreeRegisters (extras.h). So is decreeCluster, which is no
 * part of the store. The caller checks whether the buffer has run out of memory. */
void etcd_small_copy(const struct kv *kv, struct byte_buffer *copy);

/* Reads the next entry from the bytes that etcd_small_copy() has written. Returns false at the
 * end. */
bool etcd_small_next(struct reader *copy, struct small_entry *ret_entry);

#endif
