/* SPDX-License-Identifier: MIT */
/* extras.c -- reads decree's extra buckets of a snapshot (extras.h). The file is walked twice,
 * because the bucket `meta` is needed first but is stored after the extra buckets. */
#include "extras.h"

#include <decree/error.h>

#include "etcd_history.h"
#include "kv_build.h"

/* The most alarms that a file may have. It is twice the number that clients may raise, because
 * members raise alarms too. */
#define EXTRAS_ALARMS_MAX 2048u

struct extras_walk {
    struct extras_reader *reader;
    struct bolt bolt;
    int (*take)(struct extras_walk *walk, uint64_t key, struct kv_bytes value);
    enum extras_stream stream;
    uint64_t count; /* the number of the bucket's entries so far */
};

static int extras_damaged(struct extras_walk *walk, const char *reason)
{
    walk->bolt.reason = reason;
    return DECREE_CORRUPT;
}

static int take_own_alarm(struct extras_walk *walk, uint64_t number, struct kv_bytes value)
{
    if (number != walk->count || number >= EXTRAS_ALARMS_MAX || value.size != 9 ||
        (value.data[8] != ALARM_NOSPACE && value.data[8] != ALARM_CORRUPT))
        return extras_damaged(walk, "an alarm makes no sense");
    walk->reader->alarm_count++;
    if (walk->reader->kv != NULL)
        (void)kv_build_alarm(walk->reader->kv, &(struct kv_alarm){big_endian_read(value.data),
                                                                  (enum alarm_type)value.data[8]});
    return 0;
}

static int take_identity(struct extras_walk *walk, uint64_t identity, struct kv_bytes value)
{
    if (walk->count != 0 || identity == 0 || value.size != 0)
        return extras_damaged(walk, "the identity of the cluster makes no sense");
    walk->reader->identity = identity;
    return 0;
}

static int take_remaining(struct extras_walk *walk, uint64_t id, struct kv_bytes value)
{
    if (value.size != 8 || (int64_t)big_endian_read(value.data) < 1)
        return extras_damaged(walk, "the remaining time of a lease makes no sense");
    if (walk->reader->kv != NULL)
        kv_build_remaining(walk->reader->kv, (int64_t)id, (int64_t)big_endian_read(value.data));
    return 0;
}

static int take_stream(struct extras_walk *walk, uint64_t number, struct kv_bytes value)
{
    if (number != walk->count)
        return extras_damaged(walk, "a part of the registers or of the ordered log is missing");
    return walk->reader->take(walk->reader->context, walk->stream, value);
}

static bool enters_own(void *context, struct kv_bytes bucket)
{
    struct extras_walk *walk = context;

    walk->count = 0;
    walk->stream = kv_bytes_are(bucket, EXTRAS_LOG_BUCKET) ? EXTRAS_LOG : EXTRAS_REGISTERS;
    if (kv_bytes_are(bucket, EXTRAS_LOG_BUCKET) || kv_bytes_are(bucket, EXTRAS_REGISTERS_BUCKET))
        walk->take = take_stream;
    else if (kv_bytes_are(bucket, EXTRAS_ALARMS_BUCKET))
        walk->take = take_own_alarm;
    else if (kv_bytes_are(bucket, EXTRAS_CLUSTER_BUCKET))
        walk->take = take_identity;
    else if (kv_bytes_are(bucket, EXTRAS_LEASES_BUCKET))
        walk->take = take_remaining;
    else
        return false;
    return walk->take == take_stream || !walk->reader->has_run_in_etcd;
}

static int visit_own(void *context, struct kv_bytes key, struct kv_bytes value)
{
    struct extras_walk *walk = context;
    int error = key.size == 8 ? walk->take(walk, big_endian_read(key.data), value)
                              : extras_damaged(walk, "a key in a bucket of decree makes no sense");

    walk->count++;
    return error;
}

static bool enters_meta(void *, struct kv_bytes bucket)
{
    return kv_bytes_are(bucket, "meta");
}

static int visit_meta(void *context, struct kv_bytes key, struct kv_bytes)
{
    struct extras_walk *walk = context;

    walk->reader->has_run_in_etcd |= kv_bytes_are(key, "consistent_index");
    return 0;
}

int extras_read(struct extras_reader *reader, struct bolt_file file)
{
    struct extras_walk walk = {.reader = reader};
    int error = bolt_open(&walk.bolt, file);

    if (error == 0)
        error = bolt_walk(
            &walk.bolt,
            &(struct bolt_visitor){.context = &walk, .enters = enters_meta, .entry = visit_meta});
    if (error == 0)
        error = bolt_walk(
            &walk.bolt,
            &(struct bolt_visitor){.context = &walk, .enters = enters_own, .entry = visit_own});
    reader->reason = walk.bolt.reason;
    reader->reason_at = walk.bolt.at;
    return error;
}
