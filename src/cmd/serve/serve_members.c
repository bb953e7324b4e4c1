/* SPDX-License-Identifier: MIT */
/* serve_members.c -- finds the cluster's members for a start; see serve_members.h. */
#include "serve_members.h"

#include <stdio.h>
#include <string.h>

#include "command_feature.h"
#include "data_folder.h"
#include "etcd_urls.h"
#include "replica_start.h"
#include "srv_members.h"

/* The errors from parsing the members in the flags: `listed` for the given list, and `alone` for
 * the default of a single member. They are reported only if the start needs those members. */
struct list_faults {
    int listed, alone;
    char listed_text[SENTENCE_BYTES], alone_text[SENTENCE_BYTES];
};

int serve_read_urls(struct reading *reading, enum setting setting,
                    struct serve_addresses *addresses)
{
    const char *text = setting_text(reading->flags, setting);
    struct flag_label label = setting_label(reading->flags, setting);

    if (text == NULL)
        return 0;
    if (setting == SETTING(listen_peer_urls) || setting == SETTING(advertise_peer_urls))
        return etcd_urls_parse(label.text, text, addresses, reading->sentence);
    return etcd_urls_parse_clients(label.text, text, addresses, reading->sentence);
}

/* ---- the flags ---- */

/* Makes a cluster of this member alone, which is the default if no flag lists members. */
static int read_alone(const struct reading *reading, struct cluster_spec *cluster, char *sentence)
{
    const char *name = reading->values->name == NULL ? NAME_DEFAULT : reading->values->name;
    const char *url = reading->values->advertise_peer_urls;
    char alone[SERVE_ADDRESSES_MAX * CLUSTER_ENTRY_BYTES];
    size_t size = 0;

    if (url == NULL)
        url = reading->flags->as_etcd ? ETCD_PEERS_DEFAULT : "http://" PEERS_DEFAULT;
    do {
        url += strspn(url, ", ");
        size += (size_t)snprintf(alone + size, sizeof(alone) - size, "%s=%.*s,", name,
                                 (int)strcspn(url, ","), url);
        url += strcspn(url, ",");
    } while (url[strspn(url, ", ")] != '\0' && size < sizeof(alone));
    return etcd_cluster_parse(LABEL(reading, advertise_peer_urls), alone, cluster, sentence);
}

/* Returns true if the flags list members. etcd's default list, "default=http://localhost:2380",
 * does not count if the member has another name. Sample configuration files spell that list out,
 * and etcd treats it as not given too. */
static bool has_list(const struct reading *reading)
{
    const char *list = reading->values->cluster, *name = reading->values->name;

    return list != NULL &&
           (HAS_OWN(reading, cluster) || name == NULL || strcmp(name, ETCD_NAME_DEFAULT) == 0 ||
            strcmp(list, ETCD_NAME_DEFAULT "=" ETCD_PEERS_DEFAULT) != 0);
}

static int read_list(const struct reading *reading, struct owner_flags *flags, char *sentence)
{
    struct cluster_spec *cluster = &flags->listed.cluster;
    const char *list = reading->values->cluster;

    if (flags->has_own_list)
        return cluster_spec_parse(cluster, list, false, sentence);
    if (!flags->has_list)
        return read_alone(reading, cluster, sentence);
    if (flags->joins && !flags->has_own_join)
        return etcd_cluster_parse_printed(LABEL(reading, cluster), list, cluster,
                                          &flags->list_is_exact, sentence);
    return etcd_cluster_parse(LABEL(reading, cluster), list, cluster, sentence);
}

static int find_self(const struct reading *reading, struct folder_members *listed, char *sentence)
{
    const char *name = reading->values->name;

    if (name == NULL && listed->cluster.count == 1)
        name = listed->cluster.members[0].name;
    listed->self = cluster_spec_find(&listed->cluster, name == NULL ? NAME_DEFAULT : name);
    if (listed->self != 0)
        return 0;
    if (name == NULL)
        return sentence_fail(sentence, DECREE_INVALID,
                             "--name is missing: the name of this member in the cluster");
    return sentence_fail(sentence, DECREE_INVALID, "'%s', the %s of this member, is not in %s",
                         name, LABEL(reading, name), LABEL(reading, cluster));
}

static bool has_own_founder_flags(const struct serve_flags *flags)
{
    for (enum setting setting = 0; setting < SETTING_COUNT; setting++)
        if (flag_rows[setting].sharing == SHARED_BY_FOUNDERS && setting_has_own(flags, setting))
            return true;
    return false;
}

static void read_flags(const struct reading *reading, struct owner_flags *flags,
                       struct list_faults *faults)
{
    const struct settings *values = reading->values;
    const char *domain = values->srv_domain;

    *flags = (struct owner_flags){
        .given_name = setting_text(reading->flags, SETTING(name)),
        .name = values->name,
        .name_for_dns = values->name != NULL ? values->name : NAME_DEFAULT,
        .has_list = has_list(reading),
        .list_excludes_dns = has_list(reading) &&
                             strcmp(values->cluster, ETCD_NAME_DEFAULT "=" ETCD_PEERS_DEFAULT) != 0,
        .joins = settings_ask_to_join(values),
        .asks_dns = domain != NULL && strcmp(domain, "off") != 0 && strcmp(domain, "*") != 0,
        .is_replica = reading->options->replicas.count != 0,
        .forces_new_cluster = values->force_new_cluster,
        .is_offline = reading->flags->is_offline,
        .has_own_join = values->join,
        .has_own_list = HAS_OWN(reading, cluster),
        .has_own_token = HAS_OWN(reading, token),
        .has_own_founder_flags = has_own_founder_flags(reading->flags)};
    faults->listed = read_list(reading, flags, faults->listed_text);
    if (faults->listed == 0)
        faults->listed = find_self(reading, &flags->listed, faults->listed_text);
    faults->alone = read_alone(reading, &flags->alone.cluster, faults->alone_text);
    flags->alone.self = faults->alone == 0 ? 1 : 0;
}

/* ---- the folder ---- */

static int read_folder(struct reading *reading, struct owner_folder *folder,
                       char ret_founders_token[static SNAPSHOT_TOKEN_BYTES])
{
    const struct folder_layout *layout = &reading->settings->layout;

    *folder = (struct owner_folder){.has_data = data_folder_has_data(layout->home),
                                    .awaits_members = data_folder_awaits_members(layout->home),
                                    .is_nested = layout->kind == LAYOUT_NESTED,
                                    .is_inherited = layout->kind == LAYOUT_INHERITED,
                                    .awaits_inheritance = layout->awaits_inheritance &&
                                                          !reading->has_inherited};
    if (!data_folder_read_members(layout->home, &folder->known))
        folder->known.self = 0;
    if (!founders_file_read(layout->home, &folder->founders, ret_founders_token))
        folder->founders.self = 0;
    if (!folder->is_inherited || reading->flags->is_offline)
        return 0;
    if (command_hooks().read_heirs == NULL)
        return sentence_fail(reading->sentence, DECREE_INVALID,
                             "%.1000s has data of etcd, which this program cannot use",
                             layout->given);
    if (folder->awaits_inheritance || folder->known.self != 0)
        return 0;
    return command_hooks().read_heirs(reading->options, folder, reading->settings->restored_token,
                                      reading->sentence);
}

/* ---- the DNS ---- */

/* Finds this member's place among the members from the DNS's SRV records. A founder must be
 * among them, or this fails. A member that joins need not be: its entry is made from its own
 * name and its advertised address. */
static int take_place_among_discovered(struct reading *reading, const struct serve_address *own)
{
    struct serve_options *options = reading->options;
    struct cluster_member *self;

    if (options->self == 0 && (!options->join || options->cluster.count == DECREE_MEMBERS_MAX))
        return sentence_fail(
            reading->sentence, DECREE_INVALID,
            "cannot find local etcd member \"%s\" in SRV records: none of the %u for %s leads to %s, port %u; check "
            "--initial-advertise-peer-urls",
            options->public_name, options->cluster.count, reading->values->srv_domain, own->host,
            (unsigned)own->port);
    if (!options->join)
        return 0;
    if (options->self == 0)
        options->self = ++options->cluster.count;
    self = &options->cluster.members[options->self - 1];
    *self = (struct cluster_member){.port = own->port, .is_https = own->has_tls};
    memcpy(self->host, own->host, sizeof(self->host));
    (void)snprintf(self->name, sizeof(self->name), "%s", options->public_name);
    return 0;
}

static int discover_members(struct reading *reading)
{
    struct serve_options *options = reading->options;
    struct serve_addresses advertised = {0};
    int error = reading->values->advertise_peer_urls != NULL
                    ? serve_read_urls(reading, SETTING(advertise_peer_urls), &advertised)
                    : etcd_urls_parse("", ETCD_PEERS_DEFAULT, &advertised, reading->sentence);

    if (error == 0)
        error = srv_members_find(reading->values->srv_domain, reading->values->srv_suffix,
                                 &advertised, &options->cluster, &options->self, reading->sentence);
    reading->settings->security.discovered_domain = reading->values->srv_domain;
    return error == 0 ? take_place_among_discovered(reading, &advertised.list[0]) : error;
}

/* ---- the plan ---- */

static void follow_plan(struct reading *reading, const struct owner_plan *plan,
                        const char *founders_token)
{
    struct serve_options *options = reading->options;

    options->cluster = plan->cluster;
    options->self = plan->self;
    options->public_name = plan->public_name;
    options->join = plan->join;
    options->join_exactly = plan->join_exactly;
    reading->prefers_advertised = plan->prefers_advertised;
    reading->settings->restored_serves_alone = plan->serves_alone;
    if (plan->has_founders_token)
        memcpy(reading->settings->restored_token, founders_token, SNAPSHOT_TOKEN_BYTES);
}

int serve_members_read(struct reading *reading)
{
    char founders_token[SNAPSHOT_TOKEN_BYTES] = "";
    struct list_faults faults;
    struct owner_flags flags;
    struct owner_folder folder;
    struct owner_plan plan;
    int error = replica_flags_read(reading->options, reading->flags, reading->sentence);

    if (error == 0)
        error = read_folder(reading, &folder, founders_token);
    if (error != 0)
        return error;
    read_flags(reading, &flags, &faults);
    switch (owner_plan_make(&plan, &flags, &folder)) {
    case OWNER_IS_KNOWN:
        follow_plan(reading, &plan, founders_token);
        break;
    case OWNER_IS_REPLICA:
        break;
    case OWNER_IS_IN_DNS:
        follow_plan(reading, &plan, founders_token);
        return discover_members(reading);
    case OWNER_LACKS_LIST:
        return sentence_fail(reading->sentence, faults.listed, "%s", faults.listed_text);
    case OWNER_LACKS_ADDRESS:
        return sentence_fail(reading->sentence, faults.alone, "%s", faults.alone_text);
    case OWNER_IS_AMBIGUOUS:
        return sentence_fail(reading->sentence, DECREE_INVALID,
                             "multiple discovery or bootstrap flags are set: give either %s or %s",
                             LABEL(reading, srv_domain), LABEL(reading, cluster));
    }
    return 0;
}
