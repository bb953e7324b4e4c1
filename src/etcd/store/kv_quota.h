/* SPDX-License-Identifier: MIT */
/* kv_quota.h -- limits the size of the store, and raises the NOSPACE alarm above that limit.
 *
 * A write that would not fit is refused before it is proposed, and the member raises the alarm
 * through the log. Another member may have a larger quota. If its write exceeds this member's
 * quota, this member raises the alarm too. While the alarm is raised, all members refuse writes
 * that add data.
 *
 * The quota counts the bytes of the changes that can still be read. So to make room, it is enough
 * to compact after keys were deleted or overwritten. The alarm stays raised until it is
 * disarmed.
 *
 * A member's own count can be too high: it includes compacted history until that is freed, and the
 * member may not have applied a compaction yet. So the alarm needs a tidy store, and a linearizable
 * read just before it. A write that seems not to fit waits for both. */
#ifndef DECREE_ETCD_KV_QUOTA_H
#define DECREE_ETCD_KV_QUOTA_H

#include "backend.h"

#define KV_QUOTA_BYTES_DEFAULT (INT64_C(32) << 30)

struct kv_quota {
    struct backend *backend;
    int64_t bytes; /* the quota; a negative number means no limit */
    /* The size of the registers, which counts against the quota too. The server keeps it up to
     * date. */
    uint64_t register_bytes;
    /* The server or simulator sets this while the disk is low on space. This member then refuses
     * writes that add data, but raises no alarm. */
    bool is_disk_low;
    bool raising; /* The command that raises the alarm is proposed, but not completed. */
    /* The linearizable read is under way, or has completed since the last kv_quota_check(). */
    bool is_reading, is_current;
    size_t waiting_bytes; /* the largest write that waits for that read */
};

/* Initializes the quota. If `bytes` is 0, the default applies. `backend` is borrowed. */
void kv_quota_init(struct kv_quota *quota, struct backend *backend, int64_t bytes);

/* Works as backend_ops.room. If the write would exceed the quota, it raises the alarm. */
void kv_quota_room(struct kv_quota *quota, struct write_facts *facts);

/* Raises the alarm if the store exceeds the quota, or is about to exhaust the memory. Call it
 * between turns, after the compacted history has been freed. */
void kv_quota_check(struct kv_quota *quota);

#endif
