/* SPDX-License-Identifier: MIT */
/* groups.c -- implements the public API of groups. It reads the options of the process, and
 * fills in the options that a group leaves unset. */
#include <decree/groups.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fork_guard.h"
#include "hosted_group.h"
#include "identity.h"
#include "logger_stderr.h"
#include "member_forms.h"
#include "node_files.h"
#include "node_inside.h"
#include "start.h"
#include "system_pages.h"

#define TOKEN_BYTES_MAX 200u
#define CLUSTER_TEXT_BYTES ((size_t)DECREE_MEMBERS_MAX * CLUSTER_ENTRY_BYTES)

struct decree_groups {
    struct groups_host host;
    struct decree_groups_options options; /* Its strings point to the copies below. */
    struct cluster_spec cluster;
    char *token, *data_dir, *network;
    char listen_host[CLUSTER_HOST_BYTES];
    struct logger_stderr stderr_logger;
    struct logger user_logger;
};

/* ---- the process ---- */

static void log_to_program(void *context, enum decree_log_level level, const char *event,
                           const char *details)
{
    const struct decree_groups_options *options = context;
    char line[LOG_LINE_BYTES];

    (void)snprintf(line, sizeof(line), "%s%s%s", event, details[0] == '\0' ? "" : " ", details);
    options->log(options->context, level, line);
}

static int check_process(const struct decree_groups_options *options, char *error_text)
{
    if (options->data_dir == NULL || options->data_dir[0] == '\0' ||
        strlen(options->data_dir) + GROUP_PATH_BYTES_MORE >= FS_PATH_MAX)
        return sentence_fail(error_text, DECREE_INVALID, "data_dir is missing or too long");
    if (strlen(options->cluster_token) > TOKEN_BYTES_MAX)
        return sentence_fail(error_text, DECREE_INVALID, "cluster_token has more than %u bytes",
                             TOKEN_BYTES_MAX);
    if (options->log_level < DECREE_LOG_DEBUG || options->log_level > DECREE_LOG_ERROR)
        return sentence_fail(error_text, DECREE_INVALID, "invalid log level %d",
                             (int)options->log_level);
    if (options->election_ms <= options->heartbeat_ms)
        return sentence_fail(
            error_text, DECREE_INVALID,
            "the election timeout of %u ms must be longer than the heartbeat of %u ms",
            options->election_ms, options->heartbeat_ms);
    if (options->hub != NULL &&
        (options->listen != NULL ||
         (options->tls != NULL && peer_certificates_are_wanted(options->tls))))
        return sentence_fail(error_text, DECREE_INVALID, "listen and tls are not for a hub");
    return 0;
}

static int read_process(struct decree_groups *groups, const struct decree_groups_options *given,
                        char *error_text)
{
    struct decree_groups_options *options = &groups->options;
    const char *cluster;
    decree_node_id self;

    *options = *given;
    cluster = options->cluster != NULL ? options->cluster
              : options->name != NULL  ? options->name
                                       : "n1";
    options->cluster_token = options->cluster_token != NULL ? options->cluster_token : "decree";
    options->heartbeat_ms = options->heartbeat_ms != 0 ? options->heartbeat_ms : 100;
    options->election_ms = options->election_ms != 0 ? options->election_ms : 1000;
    options->log_level = options->log_level != 0 ? options->log_level : DECREE_LOG_WARN;
    if (check_process(options, error_text) != 0 ||
        member_spec_parse(&groups->cluster, cluster,
                          options->hub != NULL || strchr(cluster, ',') == NULL, error_text) != 0)
        return DECREE_INVALID;
    self = options->name == NULL ? 1 : cluster_spec_find(&groups->cluster, options->name);
    if (self == 0)
        return sentence_fail(error_text, DECREE_INVALID,
                             "the name '%.64s' is not in the cluster '%.512s'", options->name,
                             cluster);
    options->name = groups->cluster.members[self - 1].name;
    options->cluster = NULL;
    options->cluster_token = groups->token = strdup(options->cluster_token);
    options->data_dir = groups->data_dir = fs_system_path(options->data_dir);
    options->network = groups->network = strdup(options->network != NULL ? options->network
                                                                         : "tcp");
    return groups->token == NULL || groups->data_dir == NULL || groups->network == NULL
               ? DECREE_NOMEM
               : 0;
}

static const struct cluster_member *own_entry(const struct decree_groups *groups)
{
    return &groups->cluster.members[cluster_spec_find(&groups->cluster, groups->options.name) - 1];
}

static int open_host(struct decree_groups *groups, char *error_text)
{
    const struct decree_groups_options *options = &groups->options;
    struct groups_host_options host = {.name = options->name,
                                       .token = groups->token,
                                       .cluster = &groups->cluster,
                                       .data_dir = groups->data_dir,
                                       .network = peer_network_find(groups->network),
                                       .listen_host = own_entry(groups)->host,
                                       .listen_port = own_entry(groups)->port,
                                       .hub = options->hub,
                                       .heartbeat_ms = options->heartbeat_ms,
                                       .election_ms = options->election_ms,
                                       .logger = &groups->stderr_logger.logger};

    if (host.network == 0)
        return sentence_fail(error_text, DECREE_INVALID,
                             "invalid network '%.64s'; it must be " PEER_NETWORK_NAMES,
                             groups->network);
    if (options->listen != NULL && host.listen_port == 0)
        return sentence_fail(error_text, DECREE_INVALID,
                             "listen needs a cluster with addresses; write name=host:port");
    if (options->listen != NULL) {
        if (cluster_address_parse(groups->listen_host, &host.listen_port, options->listen, false,
                                  error_text) != 0)
            return DECREE_INVALID;
        host.listen_host = groups->listen_host;
    }
    if (options->tls != NULL)
        host.tls = *options->tls;
    logger_stderr_init(&groups->stderr_logger, options->log_level, LOG_FORMAT_TEXT);
    groups->user_logger = (struct logger){&groups->options, options->log_level, log_to_program};
    if (options->log != NULL)
        host.logger = &groups->user_logger;
    fork_guard_start();
    (void)node_files_open(&host.fs, NULL, error_text);
    return groups_host_open(&groups->host, &host, error_text);
}

static void groups_free(struct decree_groups *groups)
{
    free(groups->token);
    free(groups->data_dir);
    free(groups->network);
    free(groups);
}

int decree_groups_open(struct decree_groups **ret_groups,
                       const struct decree_groups_options *options, char **ret_error_text)
{
    struct decree_groups *groups = calloc(1, sizeof(*groups));
    char error_text[SENTENCE_BYTES] = "";
    int error = groups == NULL ? DECREE_NOMEM : read_process(groups, options, error_text);

    if (error == 0)
        error = open_host(groups, error_text);
    if (error == 0)
        *ret_groups = groups;
    else if (groups != NULL)
        groups_free(groups);
    return node_report_error(error, error_text, ret_error_text);
}

void decree_groups_close(struct decree_groups *groups)
{
    if (groups == NULL)
        return;
    hosted_groups_close(&groups->host);
    groups_host_close(&groups->host);
    groups_free(groups);
}

int decree_groups_list(struct decree_groups *groups, int (*each)(void *context, const char *name),
                       void *context)
{
    struct group_names names = {.count = 0};
    struct store_error failure;
    int result = group_folders_list(&groups->host.folders, &names, &failure);

    for (size_t i = 0; result == 0 && i < names.count; i++)
        result = each(context, names.names[i]);
    free(names.names);
    return result;
}

void decree_groups_measure(struct decree_groups *groups, struct decree_groups_metrics *ret_metrics)
{
    struct groups_host *host = &groups->host;
    struct decree_groups_metrics metrics = {.awake = atomic_load(&host->awake)};

    pool_lock(&host->pool);
    metrics.open = host->running;
    metrics.syncs = host->syncs;
    metrics.journal_bytes = host->journal_bytes;
    pool_unlock(&host->pool);
    *ret_metrics = metrics;
}

/* ---- the members of a group ---- */

struct group_plan {
    struct decree_node_options options;
    struct cluster_spec cluster;
    struct member_metadata metadata;
    char text[CLUSTER_TEXT_BYTES], token[CLUSTER_IDENTITY_BYTES];
};

/* Builds plan->cluster, the group's list of members, from the list that is stored in its directory.
 * An address from the process's own list takes precedence over the stored one.
 *
 * The group's start checks plan->cluster (start_plan.c). Until the members change, plan->cluster
 * must have the founders in their original order. Afterwards it only needs to contain this
 * member. */
static void plan_take_stored(struct group_plan *plan, const struct decree_groups *groups)
{
    const struct roster *roster = &plan->metadata.roster;
    struct cluster_spec *cluster = &plan->cluster;

    for (uint32_t i = 0; i < roster->count; i++) {
        const struct roster_contact *contact = &roster->members[i].contact;
        struct cluster_member *entry = &cluster->members[cluster->count];

        if (contact->name[0] == '\0' || cluster_spec_find(cluster, contact->name) != 0 ||
            (roster->members[i].flags & (ROSTER_REMOVED | ROSTER_REPLACED)) != 0)
            continue;
        cluster->count++;
        memcpy(entry->name, contact->name, sizeof(entry->name));
        if (cluster_spec_find(&groups->cluster, contact->name) != 0)
            continue;
        memcpy(entry->host, contact->host, sizeof(entry->host));
        entry->port = contact->port;
        entry->is_https = roster_contact_is_https(contact);
    }
    if (cluster_spec_find(cluster, groups->options.name) == 0) {
        cluster->count = 1;
        cluster->members[0] = *own_entry(groups);
    }
    if ((roster->flags & ROSTER_CHANGED) == 0 && plan->options.prepare_quorum == 0 &&
        plan->options.vote_quorum == 0) {
        plan->options.prepare_quorum = roster->first_quorums.prepare;
        plan->options.vote_quorum = roster->first_quorums.vote;
    }
}

/* Chooses the group's cluster token. A stored group keeps the token from its identity file. If the
 * caller has given another token, it means a different group of the same name, so this fails.
 *
 * The group's start compares the tokens too, but only until the members change. A damaged identity
 * file is ignored here, because the group's start reports it. */
static int plan_take_token(struct group_plan *plan, const struct decree_groups *groups,
                           bool is_stored, char *error_text)
{
    const char *given = plan->options.cluster_token;
    struct store_error ignored;
    struct identity identity;

    plan->options.cluster_token = given != NULL ? given : groups->options.cluster_token;
    if (!is_stored ||
        identity_read(groups->host.folders.fs, plan->options.data_dir, &identity, &ignored) != 0 ||
        cluster_identity_read(identity.cluster_token, plan->token) == 0 ||
        strncmp(plan->token, plan->options.cluster_token, CLUSTER_IDENTITY_TOKEN_BYTES) == 0)
        return 0;
    plan->options.cluster_token = plan->token;
    return given == NULL
               ? 0
               : sentence_fail(error_text, DECREE_IDENTITY,
                               "this process has a group of this name with the token '%s'; "
                               "if that one is outdated, use decree_group_remove() first",
                               plan->token);
}

/* Writes the group's list of members as text, with the addresses that the process knows. */
static int plan_write(struct group_plan *plan, const struct decree_groups *groups, char *error_text)
{
    bool needs_addresses = groups->options.hub == NULL && plan->cluster.count > 1;
    size_t used = 0;

    if (needs_addresses && own_entry(groups)->port == 0)
        return sentence_fail(error_text, DECREE_INVALID,
                             "the process has no address, so its groups can have no other member");
    for (uint32_t i = 0; i < plan->cluster.count; i++) {
        const struct cluster_member *entry = &plan->cluster.members[i];
        decree_node_id known = cluster_spec_find(&groups->cluster, entry->name);
        char address[CLUSTER_ADDRESS_BYTES] = "";

        if (entry->port == 0 && known != 0)
            entry = &groups->cluster.members[known - 1];
        if (entry->port != 0)
            cluster_address_write(entry->host, entry->port, entry->is_https, address);
        else if (needs_addresses)
            return sentence_fail(
                error_text, DECREE_INVALID,
                "the cluster of the process has no member '%s'; write name=host:port", entry->name);
        used += (size_t)snprintf(plan->text + used, sizeof(plan->text) - used, "%s%s%s%s",
                                 i == 0 ? "" : ",", entry->name, entry->port != 0 ? "=" : "",
                                 address);
    }
    plan->options.cluster = plan->text;
    return 0;
}

/* Some options belong to the process, and a group must not override them. Returns the name of
 * the first such option that the group sets to another value, or NULL. */
static const char *option_of_process(const struct decree_node_options *own,
                                     const struct decree_groups_options *process)
{
    if (own->name != NULL && strcmp(own->name, process->name) != 0)
        return "name";
    if (own->network != NULL && strcmp(own->network, process->network) != 0)
        return "network";
    if (own->heartbeat_ms != 0 && own->heartbeat_ms != process->heartbeat_ms)
        return "heartbeat_ms";
    if (own->election_ms != 0 && own->election_ms != process->election_ms)
        return "election_ms";
    if (own->hub != NULL && own->hub != process->hub)
        return "hub";
    if (own->data_dir != NULL || own->transport != NULL)
        return own->data_dir != NULL ? "data_dir" : "transport";
    return peer_certificates_are_wanted(&own->tls) ? "tls" : NULL;
}

static int plan_group(struct group_plan *plan, const struct decree_groups *groups, const char *path,
                      char *error_text)
{
    const struct decree_groups_options *process = &groups->options;
    struct decree_node_options *options = &plan->options;
    const char *foreign = option_of_process(options, process);
    struct store_error ignored;
    bool is_stored;

    if (foreign != NULL)
        return sentence_fail(error_text, DECREE_INVALID,
                             "the option %s is not for a single group; leave it empty", foreign);
    options->name = process->name;
    options->data_dir = path;
    options->network = process->hub == NULL && own_entry(groups)->port != 0 ? process->network
                                                                            : NULL;
    options->hub = process->hub;
    options->heartbeat_ms = process->heartbeat_ms;
    options->election_ms = process->election_ms;
    options->log_level = options->log_level != 0 ? options->log_level : process->log_level;
    if (options->log == NULL)
        options->log = process->log;
    is_stored = start_read_metadata(groups->host.folders.fs, path, &plan->metadata, &ignored) == 0;
    if (plan_take_token(plan, groups, is_stored, error_text) != 0)
        return DECREE_IDENTITY;
    if (options->cluster != NULL) {
        if (member_spec_parse(&plan->cluster, options->cluster, true, error_text) != 0)
            return DECREE_INVALID;
    } else if (is_stored) {
        plan_take_stored(plan, groups);
    } else {
        plan->cluster = groups->cluster;
    }
    return plan_write(plan, groups, error_text);
}

static int carrier_open(void *group, struct host_options *options, struct host **ret_host,
                        char *error_text)
{
    return hosted_group_open(group, options, ret_host, error_text);
}

static void carrier_run(void *group, const struct host_owner_calls *calls, void *context)
{
    hosted_group_run(group, calls, context);
}

static void carrier_close(void *group)
{
    hosted_group_close(group);
}

static const struct node_carrier CARRIER = {carrier_open, carrier_run, carrier_close};

/* ---- a group ---- */

/* Reserves the name, and completes an interrupted removal, so that the caller reads no file of a
 * removed group. */
static int groups_claim(struct decree_groups *groups, const char *name, char *error_text,
                        struct hosted_group **ret_group)
{
    struct store_error failure;
    struct hosted_group *group;
    int error = hosted_group_claim(&group, &groups->host, name, false, error_text);

    if (error != 0)
        return error;
    error = group_folder_tidy(&groups->host.folders, name, &failure);
    if (error == 0) {
        *ret_group = group;
    } else {
        (void)sentence_fail(error_text, error, "%s", failure.text);
        hosted_group_close(group);
    }
    return error;
}

int decree_group_open(struct decree_node **ret_node, struct decree_groups *groups, const char *name,
                      const struct decree_node_options *options, char **ret_error_text)
{
    char error_text[SENTENCE_BYTES] = "";
    struct hosted_group *group;
    struct group_plan *plan;
    int error = groups_claim(groups, name, error_text, &group);

    assert(options != NULL);
    if (error != 0)
        return node_report_error(error, error_text, ret_error_text);
    plan = pages_take(pages_system(), sizeof(*plan));
    if (plan != NULL)
        plan->options = *options;
    error = plan == NULL ? DECREE_NOMEM
                         : plan_group(plan, groups, hosted_group_path(group), error_text);
    if (options->log == NULL ||
        (options->log == groups->options.log && options->context == groups->options.context))
        hosted_group_share_log(group);
    if (node_report_error(error, error_text, ret_error_text) == 0)
        error = node_open_in_group(
            ret_node, &CARRIER, group, &groups->cluster, &plan->options,
            options->log != NULL ? options->context : groups->options.context, ret_error_text);
    else
        hosted_group_close(group);
    pages_give(pages_system(), plan, sizeof(*plan));
    return error;
}

int decree_group_remove(struct decree_groups *groups, const char *name, char **ret_error_text)
{
    char error_text[SENTENCE_BYTES] = "";
    struct hosted_group *group;
    int error = hosted_group_claim(&group, &groups->host, name, true, error_text);

    if (error == 0) {
        error = hosted_group_remove(group, error_text);
        hosted_group_close(group);
    }
    return node_report_error(error, error_text, ret_error_text);
}

int decree_group_recover(struct decree_groups *groups, const char *name,
                         struct decree_recovery *ret_recovery, char **ret_error_text)
{
    char error_text[SENTENCE_BYTES] = "";
    struct hosted_group *group;
    int error = groups_claim(groups, name, error_text, &group);

    if (error != 0)
        return node_report_error(error, error_text, ret_error_text);
    error = decree_node_recover(hosted_group_path(group), ret_recovery, ret_error_text);
    hosted_group_close(group);
    return error;
}
