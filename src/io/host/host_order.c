/* SPDX-License-Identifier: MIT */
/* host_order.c -- lets founders work together although their settings list them in different orders.
 *
 * The order determines the members' ids, and is a part of the cluster id that messages carry (the
 * wire id). So members with different orders never count each other's votes, and no choice of this
 * file affects safety.
 */
#include <stdlib.h>
#include <string.h>

#include "host_inside.h"

static uint64_t order_wire_id(const struct host_options *options,
                              const struct cluster_spec *cluster)
{
    return cluster_spec_id(cluster, options->cluster_token, options->prepare_quorum,
                           options->vote_quorum);
}

/* Copies the members in `options` to ret_cluster, in the order that the founders have in
 * `roster`. Returns true if the cluster id on the network (the wire id) that results from this
 * order equals the roster's. */
static bool order_as_roster(const struct host_options *options, const struct roster *roster,
                            struct cluster_spec *ret_cluster)
{
    ret_cluster->count = options->cluster.count;
    for (decree_node_id id = 1; id <= ret_cluster->count; id++) {
        const struct roster_member *founder = roster_find(roster, id);
        decree_node_id place = founder == NULL
                                   ? 0
                                   : cluster_spec_find(&options->cluster, founder->contact.name);

        if (place == 0)
            return false;
        ret_cluster->members[id - 1] = options->cluster.members[place - 1];
    }
    return order_wire_id(options, ret_cluster) == roster->wire_id;
}

static void order_take(struct host *host, struct host_options *options)
{
    options->cluster = host->cluster;
    options->self = cluster_spec_find(&host->cluster, host->name);
}

bool host_has_other_order(const struct host_options *options, const struct roster *roster)
{
    struct cluster_spec cluster;

    return options->members.adopts_order &&
           order_wire_id(options, &options->cluster) != roster->wire_id &&
           order_as_roster(options, roster, &cluster);
}

void host_adopt_order(struct host *host, struct host_options *options, const struct roster *roster)
{
    if (host_has_other_order(options, roster) && order_as_roster(options, roster, &host->cluster))
        order_take(host, options);
}

static int order_by_name(const void *a, const void *b)
{
    return strcmp(((const struct cluster_member *)a)->name,
                  ((const struct cluster_member *)b)->name);
}

/* Returns true if the folder was made with the order of founders that the settings have. A folder
 * of release 0.1.0 has no file "members", so only its file "identity" shows that. */
static bool folder_has_given_order(const struct host *host, const struct host_options *options)
{
    char token[CLUSTER_IDENTITY_BYTES];
    struct store_error ignored;
    struct identity identity;

    return host->data_dir != NULL &&
           identity_read(host->fs, host->data_dir, &identity, &ignored) == 0 &&
           cluster_identity_read(identity.cluster_token, token) ==
               order_wire_id(options, &options->cluster);
}

/* Chooses the order of the founders, which determines their ids. Errors in reading the data
 * directory are ignored here, because the start reads the same files again and reports them. */
int host_choose_order(struct host *host, struct host_options *options)
{
    struct store_error failure = {.code = DECREE_NOT_FOUND};
    struct standing *standing;

    if (!options->members.adopts_order || options->self == 0 || options->cluster.count == 1)
        return 0;
    standing = calloc(1, sizeof(*standing));
    if (standing == NULL)
        return DECREE_NOMEM;
    if (host->data_dir != NULL)
        failure.code = start_read_standing(host->fs, host->data_dir, standing, &failure);
    if (failure.code == 0) {
        host_adopt_order(host, options, &standing->roster);
    } else if (failure.code == DECREE_NOT_FOUND && options->members.sorts_founders &&
               !folder_has_given_order(host, options)) {
        qsort(host->cluster.members, host->cluster.count, sizeof(host->cluster.members[0]),
              order_by_name);
        order_take(host, options);
    }
    free(standing);
    return 0;
}
