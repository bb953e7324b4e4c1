/* SPDX-License-Identifier: MIT */
/* serve_settings.c -- see serve_settings.h.
 *
 * Where an option of decree and a flag of etcd say the same, one of them is enough, and both are an error;
 * but a variable of etcd gives way to either.
 */
#include "serve_settings.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cpu_quota.h"
#include "data_folder.h"
#include "embedded_pages.h"
#include "etcd_urls.h"
#include "peer_listener.h"
#include "serve_checks.h"
#include "serve_limits.h"

#define SPIN_US_DEFAULT 250u
#define LISTEN_DEFAULT "127.0.0.1:2379"
#define PEERS_DEFAULT "127.0.0.1:2380"
#define NAME_DEFAULT "n1"
#define DATA_DEFAULT "decree.data"
#define TOKEN_DEFAULT "decree"
#define ETCD_LISTEN_DEFAULT "localhost:2379"
#define ETCD_PEERS_DEFAULT "http://localhost:2380"
#define ETCD_NAME_DEFAULT "default"
#define ETCD_TOKEN_DEFAULT "etcd-cluster"
#define MS_MAX 3600000

struct reading {
    const struct serve_arguments *arguments;
    const struct etcd_flags *etcd;
    struct serve_settings *settings;
    struct serve_options *options;
    char *sentence;
    bool prefers_advertised; /* the list may have an earlier address of this member */
    char label[ETCD_FLAG_LABEL_BYTES];
};

static const char *label_of(struct reading *reading, enum etcd_flag flag)
{
    return etcd_flags_label(reading->etcd, flag, reading->label);
}

/* The flag's value is to be used: it was given, and the option of decree for the same was not. */
static bool uses(const struct reading *reading, enum etcd_flag flag, bool own_given)
{
    return etcd_flags_given(reading->etcd, flag) &&
           !(own_given && reading->etcd->from_variable[flag]);
}

static int not_both(struct reading *reading, const char *own, bool own_given, enum etcd_flag flag)
{
    if (own_given && uses(reading, flag, own_given))
        return sentence_fail(reading->sentence, DECREE_INVALID,
                             "%s and --%s have the same meaning; give only one of them", own,
                             etcd_flag_rows[flag].name);
    return 0;
}

static int check_conflicts(struct reading *reading)
{
    const struct serve_arguments *arguments = reading->arguments;
    const struct {
        const char *own;
        bool given;
        enum etcd_flag flag;
    } pairs[] = {{"--cluster", arguments->cluster != NULL, ETCD_FLAG_INITIAL_CLUSTER},
                 {"--listen", arguments->listen != NULL, ETCD_FLAG_LISTEN_CLIENT_URLS},
                 {"--data", arguments->data != NULL, ETCD_FLAG_DATA_DIR},
                 {"--cluster-token", arguments->token != NULL, ETCD_FLAG_INITIAL_CLUSTER_TOKEN},
                 {"--heartbeat-ms", arguments->heartbeat_ms != 0, ETCD_FLAG_HEARTBEAT_INTERVAL},
                 {"--election-ms", arguments->election_ms != 0, ETCD_FLAG_ELECTION_TIMEOUT}};
    int error = 0;

    for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]) && error == 0; i++)
        error = not_both(reading, pairs[i].own, pairs[i].given, pairs[i].flag);
    return error;
}

/* The option of decree, else the flag, else the default. */
static const char *serve_settings_choose(const struct reading *reading, const char *own,
                                         enum etcd_flag flag, const char *otherwise)
{
    if (own != NULL)
        return own;
    return etcd_flags_given(reading->etcd, flag) ? reading->etcd->values[flag] : otherwise;
}

/* A number between least and most; *ret_number stays if it was not given. */
static int serve_settings_read_number(struct reading *reading, enum etcd_flag flag, int64_t least,
                                      int64_t most, int64_t *ret_number)
{
    return etcd_flags_number_within(reading->etcd, flag, least, most, ret_number,
                                    reading->sentence);
}

/* ---- who ---- */

static const char *given_name(const struct reading *reading)
{
    return serve_settings_choose(reading, NULL, ETCD_FLAG_NAME,
                                 reading->arguments->as_etcd ? ETCD_NAME_DEFAULT : NULL);
}

static const char *list_label(struct reading *reading)
{
    return reading->arguments->cluster != NULL ||
                   !etcd_flags_given(reading->etcd, ETCD_FLAG_INITIAL_CLUSTER)
               ? "--cluster"
               : label_of(reading, ETCD_FLAG_INITIAL_CLUSTER);
}

static int check_name(struct reading *reading)
{
    const char *name = given_name(reading);

    if (name == NULL || cluster_name_is_valid(name))
        return 0;
    return sentence_fail(reading->sentence, DECREE_INVALID,
                         "%s: '%.100s' is not a valid name of a member; write " CLUSTER_NAME_RULE,
                         label_of(reading, ETCD_FLAG_NAME), name);
}

/* A cluster of this member alone, where nothing else was said. */
static int read_alone(struct reading *reading)
{
    const char *name = given_name(reading) == NULL ? NAME_DEFAULT : given_name(reading);
    const char *url = serve_settings_choose(reading, NULL, ETCD_FLAG_INITIAL_ADVERTISE_PEER_URLS,
                                            reading->arguments->as_etcd ? ETCD_PEERS_DEFAULT
                                                                        : "http://" PEERS_DEFAULT);
    char alone[2 * CLUSTER_ENTRY_BYTES];

    url += strspn(url, ", ");
    snprintf(alone, sizeof(alone), "%s=%.*s", name, (int)strcspn(url, ","), url);
    return etcd_cluster_parse(label_of(reading, ETCD_FLAG_INITIAL_ADVERTISE_PEER_URLS), alone,
                              &reading->options->cluster, reading->sentence);
}

/* Sample files spell out etcd's default list. etcd then treats it as not given, whatever the member's name. */
static bool has_initial_cluster(const struct reading *reading)
{
    const char *list = etcd_flags_text(reading->etcd, ETCD_FLAG_INITIAL_CLUSTER),
               *name = given_name(reading);

    return list != NULL && (name == NULL || strcmp(name, ETCD_NAME_DEFAULT) == 0 ||
                            strcmp(list, ETCD_NAME_DEFAULT "=" ETCD_PEERS_DEFAULT) != 0);
}

static int serve_settings_read_cluster(struct reading *reading)
{
    const char *own = reading->arguments->cluster;

    if (own != NULL)
        return cluster_spec_parse(&reading->options->cluster, own, false, reading->sentence);
    if (!has_initial_cluster(reading))
        return read_alone(reading);
    if (reading->options->join && !reading->arguments->join)
        return etcd_cluster_parse_printed(label_of(reading, ETCD_FLAG_INITIAL_CLUSTER),
                                          reading->etcd->values[ETCD_FLAG_INITIAL_CLUSTER],
                                          &reading->options->cluster,
                                          &reading->options->join_exactly, reading->sentence);
    return etcd_cluster_parse(label_of(reading, ETCD_FLAG_INITIAL_CLUSTER),
                              reading->etcd->values[ETCD_FLAG_INITIAL_CLUSTER],
                              &reading->options->cluster, reading->sentence);
}

static int find_self(struct reading *reading)
{
    struct serve_options *options = reading->options;
    const char *name = given_name(reading);
    char label[ETCD_FLAG_LABEL_BYTES];

    if (name == NULL && options->cluster.count == 1)
        name = options->cluster.members[0].name;
    options->self = cluster_spec_find(&options->cluster, name == NULL ? NAME_DEFAULT : name);
    if (options->self != 0)
        return 0;
    if (name == NULL)
        return sentence_fail(reading->sentence, DECREE_INVALID,
                             "--name is missing: the name of this member in the cluster");
    return sentence_fail(
        reading->sentence, DECREE_INVALID, "'%s', the %s of this member, is not in %s", name,
        etcd_flags_label(reading->etcd, ETCD_FLAG_NAME, label), list_label(reading));
}

static int read_listed_members(struct reading *reading)
{
    int error = serve_settings_read_cluster(reading);

    return error == 0 ? find_self(reading) : error;
}

static bool has_list(const struct reading *reading)
{
    return reading->arguments->cluster != NULL || has_initial_cluster(reading);
}

/* The host compares the name with that of the folder. */
static void use_folder_members(struct reading *reading, const struct folder_members *known)
{
    const char *name = serve_settings_choose(reading, NULL, ETCD_FLAG_NAME, NULL);
    struct cluster_member *self = &reading->options->cluster.members[known->self - 1];

    reading->options->cluster = known->cluster;
    reading->options->self = known->self;
    if (name != NULL)
        (void)snprintf(self->name, sizeof(self->name), "%s", name);
    if (self->host[0] == '\0')
        (void)snprintf(self->host, sizeof(self->host), "localhost");
}

/* etcd's flags count only at the first start. decree's own options must fit the folder until the members
 * change, which exposes a start with the wrong folder. */
static bool folder_is_trusted(const struct serve_arguments *own, const struct folder_members *known)
{
    return known->have_changed ||
           (known->have_identity && own->cluster == NULL && own->token == NULL &&
            own->prepare_quorum == 0 && own->vote_quorum == 0);
}

/* For etcd's flags, a restore counts as the first start. A list with the same names may have new addresses. */
static int read_restored_members(struct reading *reading, int list_error)
{
    struct folder_members founders;

    if (reading->options->cluster.count == 1 &&
        data_folder_awaits_members(reading->options->data_dir))
        reading->options->join = false; /* it has nobody to join */
    if (reading->arguments->cluster != NULL || reading->arguments->token != NULL ||
        !founders_file_read(reading->options->data_dir, &founders,
                            reading->settings->restored_token))
        return list_error;
    if (list_error != 0 || !has_list(reading) ||
        cluster_spec_id(&reading->options->cluster, "", 1, 1) !=
            cluster_spec_id(&founders.cluster, "", 1, 1))
        use_folder_members(reading, &founders);
    return 0;
}

/* The host does not compare the settings of a member that joins with its folder. A usable list still
 * counts: it may have new addresses of founders. */
static int read_members(struct reading *reading)
{
    struct folder_members known;
    int error = read_listed_members(reading);

    if (!data_folder_read_members(reading->options->data_dir, &known) ||
        !folder_is_trusted(reading->arguments, &known))
        return read_restored_members(reading, error);
    reading->options->join = true;
    if (error != 0 || !has_list(reading))
        use_folder_members(reading, &known);
    reading->prefers_advertised = known.have_changed || !has_list(reading);
    return 0;
}

/* Adds the URLs that a flag of etcd has, if it is given. */
static int read_urls(struct reading *reading, enum etcd_flag flag,
                     struct serve_addresses *addresses)
{
    if (!etcd_flags_given(reading->etcd, flag))
        return 0;
    if (flag != ETCD_FLAG_LISTEN_PEER_URLS && flag != ETCD_FLAG_INITIAL_ADVERTISE_PEER_URLS)
        return etcd_urls_parse_clients(label_of(reading, flag), reading->etcd->values[flag],
                                       addresses, reading->sentence);
    return etcd_urls_parse(label_of(reading, flag), reading->etcd->values[flag], addresses,
                           reading->sentence);
}

/* The members find each other by --initial-cluster; what is advertised should be the same. */
static int read_advertised_peers(struct reading *reading)
{
    const enum etcd_flag flag = ETCD_FLAG_INITIAL_ADVERTISE_PEER_URLS;
    struct cluster_member *self;
    struct serve_addresses advertised = {0};
    int error = read_urls(reading, flag, &advertised);

    if (error != 0 || advertised.count == 0)
        return error;
    self = &reading->options->cluster.members[reading->options->self - 1];
    if (reading->prefers_advertised) {
        memcpy(self->host, advertised.list[0].host, sizeof(self->host));
        self->port = advertised.list[0].port;
        self->is_https = !advertised.list[0].has_plain;
    }
    reading->settings->advertised_otherwise = advertised.count > 1 ||
                                              advertised.list[0].port != self->port ||
                                              strcmp(advertised.list[0].host, self->host) != 0;
    return 0;
}

/* A name that was copied by mistake looks like a second URL. As in etcd, the member must advertise its URLs. */
static int check_repeated_names(struct reading *reading)
{
    const enum etcd_flag flag = ETCD_FLAG_INITIAL_CLUSTER;
    const struct serve_options *options = reading->options;
    const char *list = etcd_flags_text(reading->etcd, flag);
    struct serve_addresses advertised = {0};
    int error = read_urls(reading, ETCD_FLAG_INITIAL_ADVERTISE_PEER_URLS, &advertised);

    if (error != 0 || list == NULL || reading->arguments->cluster != NULL)
        return error;
    for (uint32_t i = 0; i < options->cluster.count; i++) {
        const char *name = options->cluster.members[i].name;
        size_t count = etcd_cluster_count_urls(list, name);

        if (count < 2)
            continue;
        if (i + 1 == options->self && !options->join && advertised.count < count)
            return sentence_fail(
                reading->sentence, DECREE_INVALID,
                "%s: %s has %zu URLs; give each member its own name, or list them all in --initial-advertise-peer-urls",
                label_of(reading, flag), name, count);
        reading->settings->adjustments[flag] =
            "a name has several URLs, and only its first is used";
    }
    return 0;
}

static int read_peers(struct reading *reading)
{
    const enum etcd_flag flag = ETCD_FLAG_LISTEN_PEER_URLS;
    struct serve_addresses *peers = &reading->options->peers;
    int error = read_urls(reading, flag, peers);

    reading->settings->skips_peer_urls = peers->count > 1;
    peer_listener_choose(peers, &reading->options->cluster.members[reading->options->self - 1]);
    if (error == 0 && peers->count > 1)
        error = sentence_fail(
            reading->sentence, DECREE_INVALID,
            "%s has %zu URLs; decree supports one for the other members, such as http://0.0.0.0:2380",
            label_of(reading, flag), peers->count);
    return error;
}

/* ---- where ---- */

/* As in etcd, --cert-file leaves etcd's default address without TLS; --certs does not. */
static const char *default_clients(const struct serve_arguments *arguments)
{
    if (!arguments->as_etcd)
        return LISTEN_DEFAULT;
    return arguments->security.certs != NULL ? ETCD_LISTEN_DEFAULT : "http://" ETCD_LISTEN_DEFAULT;
}

static int read_clients(struct reading *reading)
{
    struct serve_addresses *clients = &reading->options->clients;
    const enum etcd_flag flag = ETCD_FLAG_LISTEN_CLIENT_URLS,
                         more = ETCD_FLAG_LISTEN_CLIENT_HTTP_URLS;
    const char *own = reading->arguments->listen;
    int error;

    if (own == NULL && etcd_flags_given(reading->etcd, flag))
        error = read_urls(reading, flag, clients);
    else
        error = addresses_parse(own == NULL ? default_clients(reading->arguments) : own, clients,
                                reading->sentence);
    return error == 0 ? read_urls(reading, more, clients) : error;
}

static int read_metrics(struct reading *reading)
{
    return read_urls(reading, ETCD_FLAG_LISTEN_METRICS_URLS, &reading->options->metrics);
}

static int read_advertised_clients(struct reading *reading)
{
    struct serve_addresses advertised = {0};
    int error = read_urls(reading, ETCD_FLAG_ADVERTISE_CLIENT_URLS, &advertised);

    if (error != 0 || advertised.count == 0)
        return error;
    serve_urls_print(&advertised, reading->settings->client_urls);
    reading->options->advertised = advertised;
    reading->options->client_urls = reading->settings->client_urls;
    return 0;
}

/* Earlier releases have made data under the variable with its quotes and blanks, and these data stay in use. */
static int read_token(struct reading *reading)
{
    const enum etcd_flag flag = ETCD_FLAG_INITIAL_CLUSTER_TOKEN;
    const struct serve_arguments *own = reading->arguments;
    const char *raw = own->token == NULL && reading->etcd->from_variable[flag]
                          ? getenv(label_of(reading, flag))
                          : NULL;
    struct serve_options *options = reading->options;

    if (reading->settings->restored_token[0] != '\0')
        options->cluster_token = reading->settings->restored_token;
    else if (raw != NULL && data_folder_has_token(options->data_dir, raw))
        options->cluster_token = raw;
    else
        options->cluster_token = serve_settings_choose(
            reading, own->token, flag, own->as_etcd ? ETCD_TOKEN_DEFAULT : TOKEN_DEFAULT);
    return 0;
}

static int read_data(struct reading *reading)
{
    const char *data = serve_settings_choose(reading, reading->arguments->data, ETCD_FLAG_DATA_DIR,
                                             NULL);
    char *by_name = reading->settings->data_dir;

    if (data == NULL && reading->arguments->as_etcd) {
        snprintf(by_name, sizeof(reading->settings->data_dir), "%s.etcd", given_name(reading));
        data = by_name;
    }
    reading->options->data_dir = data == NULL ? DATA_DEFAULT : data;
    return 0;
}

/* A member that has data starts whatever this says, as in etcd. */
static int read_state(struct reading *reading)
{
    const enum etcd_flag flag = ETCD_FLAG_INITIAL_CLUSTER_STATE;
    const char *state = serve_settings_choose(reading, NULL, flag, "new");
    bool is_existing = strcmp(state, "existing") == 0;

    if (!is_existing && strcmp(state, "new") != 0)
        return sentence_fail(reading->sentence, DECREE_INVALID,
                             "%s must be new or existing, not '%.100s'", label_of(reading, flag),
                             state);
    reading->options->join = is_existing || reading->arguments->join;
    reading->options->force_new_cluster = etcd_flags_is_on(reading->etcd,
                                                           ETCD_FLAG_FORCE_NEW_CLUSTER, false);
    return 0;
}

static int read_hosts(struct reading *reading)
{
    const struct serve_arguments *arguments = reading->arguments;
    int error = 0;

    if (arguments->failpoints != NULL) {
        reading->options->failpoints_host = reading->settings->failpoints_host;
        error = cluster_address_parse(reading->settings->failpoints_host,
                                      &reading->options->failpoints_port, arguments->failpoints,
                                      true, reading->sentence);
    }
    if (error == 0 && arguments->log != NULL) {
        reading->options->log_host = reading->settings->log_host;
        error = cluster_address_parse(reading->settings->log_host, &reading->options->log_port,
                                      arguments->log, true, reading->sentence);
    }
    return error;
}

/* ---- how ---- */

static int serve_settings_read_times(struct reading *reading)
{
    int64_t heartbeat_ms = reading->arguments->heartbeat_ms;
    int64_t election_ms = reading->arguments->election_ms;
    int error = 0;

    if (heartbeat_ms == 0)
        error = serve_settings_read_number(reading, ETCD_FLAG_HEARTBEAT_INTERVAL, 1, MS_MAX,
                                           &heartbeat_ms);
    if (error == 0 && election_ms == 0)
        error = serve_settings_read_number(reading, ETCD_FLAG_ELECTION_TIMEOUT, 1, MS_MAX,
                                           &election_ms);
    reading->options->heartbeat_ms = (uint32_t)heartbeat_ms;
    reading->options->election_ms = (uint32_t)election_ms;
    return error;
}

static int read_limits(struct reading *reading)
{
    if (serve_checks_read(reading->settings, reading->etcd, reading->sentence) != 0)
        return DECREE_INVALID;
    return serve_limits_read(reading->settings, reading->etcd, reading->sentence);
}

static int read_change_rules(struct reading *reading)
{
    enum etcd_flag flag = etcd_flags_given(reading->etcd, ETCD_FLAG_MAX_LEARNERS)
                              ? ETCD_FLAG_MAX_LEARNERS
                              : ETCD_FLAG_EXPERIMENTAL_MAX_LEARNERS;
    int64_t learners = 0;
    int error = serve_settings_read_number(reading, flag, 0, INT32_MAX, &learners);

    reading->options->learners_max = (uint32_t)learners;
    reading->options->lenient_changes = !etcd_flags_is_on(reading->etcd,
                                                          ETCD_FLAG_STRICT_RECONFIG_CHECK, true);
    return error;
}

/* ---- what it tells ---- */

static int read_level(struct reading *reading)
{
    const char *given = serve_settings_choose(reading, NULL, ETCD_FLAG_LOG_LEVEL, "info");
    char lower[16] = "";
    const char *level = lower;

    for (size_t i = 0; given[i] != '\0' && i < sizeof(lower) - 1; i++)
        lower[i] = (char)tolower((unsigned char)given[i]);
    if (strcmp(level, "panic") == 0 || strcmp(level, "dpanic") == 0 || strcmp(level, "fatal") == 0)
        level = "error"; /* nothing is worse in decree */
    reading->settings->level = log_level_find(level);
    if (reading->settings->level == 0)
        return sentence_fail(reading->sentence, DECREE_INVALID,
                             "%s must be debug, info, warn or error, not '%.100s'",
                             label_of(reading, ETCD_FLAG_LOG_LEVEL), given);
    if (etcd_flags_is_on(reading->etcd, ETCD_FLAG_DEBUG, false))
        reading->settings->level = DECREE_LOG_DEBUG;
    return 0;
}

static int read_format(struct reading *reading)
{
    const char *format = serve_settings_choose(reading, NULL, ETCD_FLAG_LOG_FORMAT, "text");

    if (strcmp(format, "json") != 0 && strcmp(format, "text") != 0 &&
        strcmp(format, "console") != 0)
        return sentence_fail(reading->sentence, DECREE_INVALID,
                             "%s must be text or json, not '%.100s'",
                             label_of(reading, ETCD_FLAG_LOG_FORMAT), format);
    reading->settings->format = format[0] == 'j' ? LOG_FORMAT_JSON : LOG_FORMAT_TEXT;
    return 0;
}

/* Polling would use up a small quota, and the kernel would then stop the member until the next period. */
static uint32_t serve_settings_spin_us(const struct serve_arguments *arguments)
{
    if (arguments->has_spin)
        return arguments->spin_us;
    return uv_available_parallelism() >= 2 && cpu_quota_percent("") >= 200 ? SPIN_US_DEFAULT : 0;
}

/* Those that need the ones before. */
static int (*const STEPS[])(struct reading *) = {check_conflicts,
                                                 read_level,
                                                 read_format,
                                                 check_name,
                                                 read_data,
                                                 read_state,
                                                 read_members,
                                                 read_clients,
                                                 read_metrics,
                                                 read_advertised_peers,
                                                 check_repeated_names,
                                                 read_peers,
                                                 read_advertised_clients,
                                                 read_hosts,
                                                 serve_settings_read_times,
                                                 read_limits,
                                                 read_change_rules,
                                                 read_token};

int serve_settings_read(struct serve_settings *ret_settings,
                        const struct serve_arguments *arguments, char *sentence)
{
    struct reading reading = {.arguments = arguments,
                              .etcd = &arguments->etcd,
                              .settings = ret_settings,
                              .options = &ret_settings->options,
                              .sentence = sentence};
    struct serve_options *options = &ret_settings->options;

    *ret_settings = (struct serve_settings){0};
    for (size_t i = 0; i < sizeof(STEPS) / sizeof(STEPS[0]); i++) {
        int error = STEPS[i](&reading);

        if (error != 0)
            return error;
    }
    options->cors = serve_settings_choose(&reading, NULL, ETCD_FLAG_CORS, NULL);
    options->host_whitelist = serve_settings_choose(&reading, NULL, ETCD_FLAG_HOST_WHITELIST, NULL);
    if (etcd_flags_is_on(&arguments->etcd, ETCD_FLAG_CONSOLE, true))
        options->console = &embedded_console;
    options->network = arguments->network;
    options->prepare_quorum = arguments->prepare_quorum;
    options->vote_quorum = arguments->vote_quorum;
    options->register_versions = arguments->register_versions;
    options->journal_bytes = arguments->journal_bytes;
    options->cached_writes = arguments->cached_writes;
    options->spin_us = serve_settings_spin_us(arguments);
    if (serve_limits_read_memory(options, arguments->memory_limit, sentence) != 0)
        return DECREE_INVALID;
    if (arguments->is_offline)
        return 0;
    return serve_security_read(&ret_settings->security, options, &arguments->security,
                               &arguments->etcd, sentence);
}
