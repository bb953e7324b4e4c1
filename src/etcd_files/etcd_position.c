/* SPDX-License-Identifier: MIT */
/* etcd_position.c -- reads how far an etcd database has applied its Raft log; see
 * etcd_position.h. */
#include "etcd_position.h"

#include <decree/error.h>

struct position_search {
    struct bolt *bolt;
    struct etcd_position position;
    bool has_term, is_old_cluster;
};

static bool enters_compactions(void *, struct kv_bytes bucket)
{
    return kv_bytes_are(bucket, "meta") || kv_bytes_are(bucket, "cluster");
}

static int visit_compaction(void *context, struct kv_bytes key, struct kv_bytes value)
{
    struct position_search *search = context;

    search->has_term |= kv_bytes_are(key, "term");
    search->position.knows_members |= kv_bytes_are(key, "storageVersion");
    search->is_old_cluster |= kv_bytes_are(key, "clusterVersion") &&
                              kv_bytes_begin_with(value, "3.4.");
    if (!kv_bytes_are(key, "consistent_index"))
        return 0;
    if (value.size != 8 || value.data[0] != 0) {
        search->bolt->reason = "the position in the log makes no sense";
        return DECREE_CORRUPT;
    }
    for (size_t i = 0; i < 8; i++)
        search->position.index = search->position.index << 8 | value.data[i];
    return 0;
}

static bool enters_data(void *, struct kv_bytes bucket)
{
    return kv_bytes_are(bucket, "key") || kv_bytes_are(bucket, "lease") ||
           kv_bytes_are(bucket, "authUsers");
}

static int stop_at_entry(void *context, struct kv_bytes key, struct kv_bytes value)
{
    (void)context, (void)key, (void)value;
    return DECREE_FULL;
}

/* The position is exact if etcd 3.5 or later has written it, which shows in the entry "term".
 * But that entry survives a downgrade to 3.4, so the version of the cluster is checked too. */
int etcd_position_read(struct bolt *bolt, struct etcd_position *ret_position)
{
    struct position_search search = {.bolt = bolt};
    int error = bolt_walk(bolt,
                          &(struct bolt_visitor){&search, enters_compactions, visit_compaction});

    if (error == 0 && search.position.index == 0) {
        error = bolt_walk(bolt, &(struct bolt_visitor){NULL, enters_data, stop_at_entry});
        search.position.is_blank = error == 0;
    }
    if (error != 0 && error != DECREE_FULL)
        return error;
    search.position.is_exact = search.has_term && !search.is_old_cluster;
    *ret_position = search.position;
    return 0;
}
