/* SPDX-License-Identifier: MIT */
/* extras.h -- defines the extras of a snapshot: further buckets for the state that etcd does not have.
 * etcd keeps such buckets and ignores them.
 *
 * Numbers are big-endian. A bucket without entries is left out. If the format of a bucket ever
 * changes, the bucket must get a new name.
 *
 *     bucket            key                                         value
 *     decreeAlarms      8 bytes: from 0, in the order of raising    8 bytes member; 1 byte type: 1 NOSPACE, 2 CORRUPT
 *     decreeCluster     8 bytes: the cluster's identity             empty
 *     decreeLeases      8 bytes: the lease's id                     8 bytes: remaining seconds, at least 1
 *     decreeLog         8 bytes: from 0, without gaps               the next bytes of the ordered log
 *     decreeRegisters   8 bytes: from 0, without gaps               the next bytes of the registers
 *
 * A lease without an entry has all of its granted time left. machines/log/log_state.h has the format
 * of the ordered log, and member/registers/register_backup.h that of the registers.
 *
 * decreeCluster has one entry, and is written only on request. It lets a rotation of snapshots tell
 * those of different clusters apart. A restore ignores it.
 *
 * Using etcd's own buckets for alarms and leases would do harm. If etcd finds remaining seconds in
 * its bucket `lease`, it from then on renews the lease only to that time. And the alarms would name
 * members that no longer exist.
 *
 * Once etcd runs on the file, decreeAlarms, decreeCluster and decreeLeases go out of date, because
 * etcd does not update them. So they are ignored if `meta` has a "consistent_index", which etcd's restore adds.
 * decreeLog and decreeRegisters stay as decree wrote them.
 *
 * Commit 590f6b0d is the first that writes decreeCluster, and 86f3e2fc the first for the others.
 */
#ifndef DECREE_ETCD_EXTRAS_H
#define DECREE_ETCD_EXTRAS_H

#include "bolt.h"
#include "kv.h"

#define EXTRAS_ALARMS_BUCKET "decreeAlarms"
#define EXTRAS_CLUSTER_BUCKET "decreeCluster"
#define EXTRAS_LEASES_BUCKET "decreeLeases"
#define EXTRAS_LOG_BUCKET "decreeLog"
#define EXTRAS_REGISTERS_BUCKET "decreeRegisters"

/* The two kinds of state that a snapshot stores as streams of bytes. The values index arrays. */
enum extras_stream { EXTRAS_LOG = 0, EXTRAS_REGISTERS, EXTRAS_STREAMS };

/* ---- for writing a snapshot: the source of a member's ordered log and registers ---- */

#define EXTRAS_MORE 1
/* The bytes are not ready, because they depend on other members. Ask again in some milliseconds. */
#define EXTRAS_WAITS 2

struct extras_source {
    void *context;
    void *(*open)(void *context); /* begins to read both streams; NULL when out of memory */
    /* Does a slice of work, and copies the stream's next bytes to `data`. There may be none in
     * this call. Returns EXTRAS_MORE, EXTRAS_WAITS, or 0 after the last bytes. The caller reads
     * each stream twice, and must get the same bytes both times. Errors: NOMEM; CORRUPT: the
     * state in memory is damaged; LOST: the member has dropped the state that was opened. */
    int (*read)(void *opened, enum extras_stream stream, uint8_t *data, size_t size,
                size_t *ret_size);
    void (*close)(void *opened);
    /* Returns false if the registers may lack acknowledged versions, because no quorum has answered.
     * That is known once read() no longer waits for them. NULL means true. */
    bool (*is_confirmed)(const void *opened);
};

static inline bool extras_are_confirmed(const struct extras_source *source, const void *opened)
{
    return source == NULL || source->is_confirmed == NULL || source->is_confirmed(opened);
}

/* ---- reading; the bytes are untrusted ---- */

struct extras_reader {
    /* The store that the same file was loaded into. It receives the remaining times of its leases,
     * and the alarms. May be NULL. */
    struct kv *kv;
    void *context;
    /* Gets the next bytes of a stream. An error ends the reading. */
    int (*take)(void *context, enum extras_stream stream, struct kv_bytes bytes);

    /* These fields are the results. */
    bool has_run_in_etcd;
    uint64_t alarm_count;
    uint64_t identity;  /* of the cluster that was saved, or 0 if the file does not name it */
    const char *reason; /* the reason for CORRUPT, unless take() has returned that error */
    uint64_t reason_at; /* the file offset of the page with that error */
};

/* Reads decree's extra buckets from a database file. Errors: as bolt_open() and bolt_walk(). */
[[nodiscard]] int extras_read(struct extras_reader *reader, struct bolt_file file);

#endif
