/* SPDX-License-Identifier: MIT */
/* metrics_members.c -- the members of the cluster, as this one sees them. */
#include <inttypes.h>
#include <stdio.h>

#include "metrics_inside.h"

static void put_members_gauge(struct byte_buffer *out, const char *name, uint64_t number,
                              const char *help)
{
    metrics_family(out, name, "gauge", help);
    metrics_number(out, name, NULL, number);
}

static void put_known_peers(const struct roster *roster, uint64_t member_id,
                            struct byte_buffer *out)
{
    char labels[METRICS_LABELS_BYTES];

    metrics_family(out, "etcd_network_known_peers", "gauge",
                   "1 for each member of the cluster, this one included.");
    for (uint32_t i = 0; i < roster->count; i++) {
        if ((roster->members[i].flags & ROSTER_REMOVED) != 0)
            continue;
        (void)snprintf(labels, sizeof(labels), "Local=\"%" PRIx64 "\",Remote=\"%" PRIx64 "\"",
                       member_id, roster->members[i].public_id);
        metrics_number(out, "etcd_network_known_peers", labels, 1);
    }
}

/* The id follows from the flags of the first members, so two clusters can share it. */
static void put_cluster_info(const struct roster *roster, struct byte_buffer *out)
{
    char labels[METRICS_LABELS_BYTES];

    metrics_family(out, "decree_cluster_info", "gauge",
                   "Id and random identity of the cluster in hexadecimal; identity 0 is unknown.");
    (void)snprintf(labels, sizeof(labels), "cluster_id=\"%" PRIx64 "\",identity=\"%" PRIx64 "\"",
                   roster->public_id, roster->identity);
    metrics_number(out, "decree_cluster_info", labels, 1);
}

void metrics_members_put(struct backend *backend, struct byte_buffer *out)
{
    const struct roster *roster = backend->ops->roster(backend);
    uint32_t emptied = 0;

    if (roster == NULL)
        return;
    for (uint32_t i = 0; i < roster->count; i++)
        emptied += backend->ops->progress(backend, roster->members[i].id).emptied;
    put_cluster_info(roster, out);
    put_known_peers(roster, backend->member_id, out);
    put_members_gauge(out, "decree_voters", membership_size(roster_set(roster, ROSTER_VOTER)),
                      "Current number of members that count in quorums.");
    put_members_gauge(out, "decree_members_changing", !roster_is_at_rest(roster),
                      "1 while a change of members is not complete, otherwise 0.");
    put_members_gauge(
        out, "decree_members_emptied", emptied,
        "Current number of members that have lost their data folder and must be replaced.");
}
