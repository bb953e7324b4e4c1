/* SPDX-License-Identifier: MIT */
/* serve_settings.c -- computes a member's options from its flags; see serve_settings.h. */
#include "serve_settings.h"

#include <ctype.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

#include "command_feature.h"
#include "data_folder.h"
#include "embedded_pages.h"
#include "etcd_urls.h"
#include "go_values.h"
#include "left_out.h"
#include "listen_address.h"
#include "memory_budget.h"
#include "replica_start.h"
#include "serve_options.h"
#include "srv_discovery.h"
#include "text_number.h"

#define ETCD_LISTEN_DEFAULT "localhost:2379"
#define GATE_BYTES 128u
#define MEMORY_BYTES_MAX 1e18
#define MS_NS INT64_C(1000000)
#define HOUR_MS INT64_C(3600000)

#define PEERS_DEFAULT "127.0.0.1:2380"
#define NAME_DEFAULT "n1"
#define ETCD_PEERS_DEFAULT "http://localhost:2380"
#define ETCD_NAME_DEFAULT "default"

struct settings_reading {
    const struct serve_flags *flags;
    struct serve_settings *settings;
    struct serve_options *options;
    struct settings *values;
    char *sentence;
    bool has_inherited; /* This process has taken over the data of etcd. */
    /* The list of members may have an old address of this member, so --initial-advertise-peer-urls
     * overrides it. */
    bool prefers_advertised;
};

#define LABEL(reading, field) setting_label((reading)->flags, SETTING(field)).text
#define HAS_OWN(reading, field) setting_has_own((reading)->flags, SETTING(field))

/* ---- members from the DNS ---- */

/* This section finds a cluster's members in the DNS, for --discovery-srv.
 *
 *     _etcd-server-ssl[-SUFFIX]._tcp.DOMAIN     https://TARGET:PORT
 *     _etcd-server[-SUFFIX]._tcp.DOMAIN         http://TARGET:PORT
 *
 * All founders must use the same list of member names, but a founder does not know the --name of
 * the others. So the founders call each other TARGET:PORT. Each publishes its --name for clients.
 */

#define SRV_FLAG "--discovery-srv"

static bool hosts_share_address(const char *one, const char *other)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *ones = NULL, *others = NULL;
    bool is_shared = false;

    if (getaddrinfo(one, NULL, &hints, &ones) != 0)
        return false;
    if (getaddrinfo(other, NULL, &hints, &others) == 0) {
        for (const struct addrinfo *a = ones; a != NULL; a = a->ai_next)
            for (const struct addrinfo *b = others; b != NULL; b = b->ai_next)
                is_shared = is_shared || (a->ai_addrlen == b->ai_addrlen &&
                                          memcmp(a->ai_addr, b->ai_addr, a->ai_addrlen) == 0);
        freeaddrinfo(others);
    }
    freeaddrinfo(ones);
    return is_shared;
}

static bool member_is_advertised(const struct cluster_member *member,
                                 const struct serve_addresses *advertised, bool looks_up)
{
    for (size_t i = 0; i < advertised->count; i++) {
        const struct serve_address *address = &advertised->list[i];

        if (address->port == member->port &&
            (looks_up ? hosts_share_address(address->host, member->host)
                      : strcasecmp(address->host, member->host) == 0))
            return true;
    }
    return false;
}

/* Finds this member among the SRV targets. It first compares the host names as text, because the
 * names of pods may not resolve yet. Only if no name matches does it resolve them and compare
 * the addresses. */
static int srv_find_self(const struct cluster_spec *cluster,
                         const struct serve_addresses *advertised, decree_node_id *ret_self,
                         char *sentence)
{
    decree_node_id self = 0;

    for (int looks_up = 0; looks_up < 2 && self == 0; looks_up++) {
        for (uint32_t i = 0; i < cluster->count; i++) {
            if (!member_is_advertised(&cluster->members[i], advertised, looks_up != 0))
                continue;
            if (self != 0)
                return sentence_fail(sentence, DECREE_INVALID,
                                     SRV_FLAG
                                     ": both %s and %s are this member, which would count twice; "
                                     "remove one of the SRV records",
                                     cluster->members[self - 1].name, cluster->members[i].name);
            self = i + 1;
        }
    }
    *ret_self = self;
    return 0;
}

/* Appends an entry "target:port=URL," to `list` for each endpoint "scheme://target.:port" whose
 * scheme matches `has_tls`. Host names are written in lower case, because the DNS may return
 * them in any case. */
static void srv_list_members(const char *endpoints, bool has_tls, char *list, size_t room)
{
    for (const char *at = endpoints; *at != '\0'; at += strspn(at, ",")) {
        const char *host = strstr(at, "://") + strlen("://"), *port = strchr(host, ':');
        char address[ENDPOINT_URL_BYTES];
        size_t used = strlen(list);

        (void)snprintf(address, sizeof(address), "%.*s%.*s", (int)(port - host - 1), host,
                       (int)strcspn(port, ","), port);
        for (char *letter = address; *letter != '\0'; letter++)
            *letter = (char)tolower((unsigned char)*letter);
        if ((strncmp(at, HTTPS, strlen(HTTPS)) == 0) == has_tls)
            (void)snprintf(list + used, room - used, "%s=%s%s,", address,
                           has_tls ? HTTPS : "http://", address);
        at += strcspn(at, ",");
    }
}

/* Looks up the members in the DNS, and blocks while the resolver works. *ret_self is set to the
 * member whose SRV target matches an address in `advertised`, or to 0 if none matches. It fails
 * with IO if there are no records, or with INVALID, and then writes a message to `sentence`.
 *
 * A target may have SRV records for both http and https. It then gets the scheme that this
 * member advertises. */
static int srv_members_find(const char *domain, const char *suffix,
                            const struct serve_addresses *advertised,
                            struct cluster_spec *ret_cluster, decree_node_id *ret_self,
                            char *sentence)
{
    const struct srv_query query = {.domain = domain, .suffix = suffix, .wants_members = true};
    char endpoints[ENDPOINTS_TEXT_BYTES], list[2 * ENDPOINTS_TEXT_BYTES] = "";
    bool has_tls = advertised->list[0].has_tls;
    int error;

    if (!srv_discover(&query, endpoints, sentence))
        return DECREE_IO;
    srv_list_members(endpoints, has_tls, list, sizeof(list));
    srv_list_members(endpoints, !has_tls, list, sizeof(list));
    error = etcd_cluster_parse(SRV_FLAG, list, ret_cluster, sentence);
    if (error != 0)
        return error;
    for (uint32_t i = 0; i < ret_cluster->count; i++)
        ret_cluster->members[i].more_urls[0] = '\0';
    error = srv_find_self(ret_cluster, advertised, ret_self, sentence);
    if (error == 0 && *ret_self != 0 && ret_cluster->members[*ret_self - 1].is_https != has_tls)
        return sentence_fail(
            sentence, DECREE_INVALID,
            SRV_FLAG
            ": scheme mismatch: this member advertises %s, so %s needs a record of _etcd-server%s",
            has_tls ? "https" : "http", ret_cluster->members[*ret_self - 1].name,
            has_tls ? "-ssl" : "");
    return error;
}

/* ---- members from the flags and the data folder; owner_plan.h decides which count ---- */

/* The errors from parsing the members in the flags: `listed` for the given list, and `alone` for
 * the default of a single member. They are reported only if the start needs those members. */
struct list_faults {
    int listed, alone;
    char listed_text[SENTENCE_BYTES], alone_text[SENTENCE_BYTES];
};

/* Adds the URLs of a setting to `addresses`, if its flag is given. */
static int serve_read_urls(struct settings_reading *reading, enum setting setting,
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
static int read_alone(const struct settings_reading *reading, struct cluster_spec *cluster,
                      char *sentence)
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
static bool has_list(const struct settings_reading *reading)
{
    const char *list = reading->values->cluster, *name = reading->values->name;

    return list != NULL &&
           (HAS_OWN(reading, cluster) || name == NULL || strcmp(name, ETCD_NAME_DEFAULT) == 0 ||
            strcmp(list, ETCD_NAME_DEFAULT "=" ETCD_PEERS_DEFAULT) != 0);
}

static int read_list(const struct settings_reading *reading, struct owner_flags *flags,
                     char *sentence)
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

static int find_self(const struct settings_reading *reading, struct folder_members *listed,
                     char *sentence)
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

static void read_flags(const struct settings_reading *reading, struct owner_flags *flags,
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

static int read_folder(struct settings_reading *reading, struct owner_folder *folder,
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
        return sentence_fail(reading->sentence, DECREE_VERSION,
                             "%.1000s has data of etcd, but " LEFT_OUT("takeover"), layout->given);
    if (folder->awaits_inheritance || folder->known.self != 0)
        return 0;
    return command_hooks().read_heirs(reading->options, folder, reading->settings->restored_token,
                                      reading->sentence);
}

/* ---- the DNS ---- */

/* Finds this member's place among the members from the DNS's SRV records. A founder must be
 * among them, or this fails. A member that joins need not be: its entry is made from its own
 * name and its advertised address. */
static int take_place_among_discovered(struct settings_reading *reading,
                                       const struct serve_address *own)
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

static int discover_members(struct settings_reading *reading)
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

static void follow_plan(struct settings_reading *reading, const struct owner_plan *plan,
                        const char *founders_token)
{
    struct serve_options *options = reading->options;

    options->cluster = plan->cluster;
    options->self = plan->self;
    options->public_name = plan->public_name;
    options->join = plan->join;
    options->join_exactly = plan->join_exactly;
    reading->prefers_advertised = plan->prefers_advertised;
    if (plan->has_founders_token)
        memcpy(reading->settings->restored_token, founders_token, SNAPSHOT_TOKEN_BYTES);
}

/* Sets the members in the options, and whether this one joins. The layout of the folder must be known. */
static int serve_members_read(struct settings_reading *reading)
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
    case OWNER_WAS_RESTORED_ALONE:
        return sentence_fail(
            reading->sentence, DECREE_IDENTITY,
            "%.1000s was restored as a cluster of one, but %s lists others, which would each serve a store of their own. "
            "List only this member, and add the others later; or restore all of them with that list",
            reading->settings->layout.given, LABEL(reading, cluster));
    case OWNER_IS_AMBIGUOUS:
        return sentence_fail(reading->sentence, DECREE_INVALID,
                             "multiple discovery or bootstrap flags are set: give either %s or %s",
                             LABEL(reading, srv_domain), LABEL(reading, cluster));
    }
    return 0;
}

/* ---- the member's name and advertised addresses ---- */

static int check_name(struct settings_reading *reading)
{
    const char *name = reading->values->name;

    if (name == NULL || cluster_name_is_valid(name))
        return 0;
    return sentence_fail(reading->sentence, DECREE_INVALID,
                         "%s: '%.100s' is not a valid name of a member; write " CLUSTER_NAME_RULE,
                         LABEL(reading, name), name);
}

/* Reads --initial-advertise-peer-urls, and notes if none of these URLs matches this member's
 * entry in --initial-cluster. They should match, because the peers connect to the address in
 * that list. */
static int read_advertised_peers(struct settings_reading *reading)
{
    struct cluster_member *self;
    struct serve_addresses advertised = {0};
    int error = serve_read_urls(reading, SETTING(advertise_peer_urls), &advertised);

    if (error != 0 || advertised.count == 0)
        return error;
    self = &reading->options->cluster.members[reading->options->self - 1];
    if (reading->prefers_advertised) {
        memcpy(self->host, advertised.list[0].host, sizeof(self->host));
        self->port = advertised.list[0].port;
        self->is_https = !advertised.list[0].has_plain;
    }
    reading->settings->advertised_otherwise = reading->options->public_name == NULL;
    for (size_t i = 0; i < advertised.count; i++)
        if (advertised.list[i].port == self->port &&
            strcmp(advertised.list[i].host, self->host) == 0)
            reading->settings->advertised_otherwise = false;
    return 0;
}

/* Checks the names that occur several times in --initial-cluster. That is how a member gets
 * several URLs, but it may also be a name that was copied by mistake. So, as in etcd, a founder
 * whose own name is repeated must advertise at least that many URLs. */
static int check_repeated_names(struct settings_reading *reading)
{
    const struct serve_options *options = reading->options;
    const char *list = reading->values->cluster;
    struct serve_addresses advertised = {0};
    int error = serve_read_urls(reading, SETTING(advertise_peer_urls), &advertised);

    if (error != 0 || list == NULL || HAS_OWN(reading, cluster) ||
        reading->settings->layout.kind == LAYOUT_INHERITED)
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
                LABEL(reading, cluster), name, count);
        for (const char *at = options->cluster.members[i].more_urls; *at != '\0'; at++)
            count -= *at == ',';
        if (count > 1)
            reading->settings->adjustments[SETTING(cluster)] =
                "one of a member's further URLs is repeated, malformed or beyond 240 bytes, and is not used";
    }
    return 0;
}

/* ---- the addresses on which the member listens for the others ---- */

static int listener_rank(const struct serve_address *address, const struct cluster_member *self)
{
    const char *host = address->host;
    bool is_loopback = strcmp(host, "127.0.0.1") == 0 || strcmp(host, "::1") == 0 ||
                       strcmp(host, "localhost") == 0;

    if (address->port == self->port && strcmp(host, self->host) == 0)
        return 4;
    return (is_loopback ? 0 : 2) + (address->port == self->port ? 1 : 0);
}

/* Chooses the main listening address for peers, and moves it from `all` to `chosen`. It picks
 * the address that the peers most likely connect to. The main address decides whether peers may
 * connect without TLS. The start fails if the member cannot listen there, but not if it cannot
 * listen on another address. */
static void listener_choose(struct serve_addresses *all, const struct cluster_member *self,
                            struct serve_addresses *chosen)
{
    size_t best = 0;

    for (size_t i = 1; i < all->count; i++)
        if (2 * listener_rank(&all->list[i], self) + !all->list[i].has_plain >
            2 * listener_rank(&all->list[best], self) + !all->list[best].has_plain)
            best = i;
    chosen->list[chosen->count++] = all->list[best];
    all->count--;
    memmove(&all->list[best], &all->list[best + 1], (all->count - best) * sizeof(all->list[0]));
}

void serve_settings_fall_back(struct serve_settings *settings)
{
    struct serve_options *options = &settings->options;
    const struct cluster_member *self = &options->cluster.members[options->self - 1];
    struct folder_members known;
    struct address_list own;

    if (options->peers.count > 0 || options->cluster.count > 1 ||
        listen_address_find(self->host, 0, &own) == 0 ||
        (data_folder_read_members(options->data_dir, &known) && known.cluster.count > 1))
        return;
    options->peers.list[options->peers.count++] = (struct serve_address){.host = "127.0.0.1",
                                                                         .port = self->port};
    settings->adjustments[SETTING(listen_peer_urls)] =
        "this machine lacks the advertised address, so the member listens on 127.0.0.1; set the flag before adding members";
}

/* Reads the listening addresses for peers. Without --listen-peer-urls, the member listens on all
 * addresses that it advertises. */
static int read_peers(struct settings_reading *reading)
{
    struct serve_options *options = reading->options;
    struct serve_addresses own = {0};
    bool is_given = reading->values->listen_peer_urls != NULL;
    int error = serve_read_urls(reading,
                                is_given ? SETTING(listen_peer_urls) : SETTING(advertise_peer_urls),
                                &options->more_peers);

    if (error == 0 && options->more_peers.count > 0)
        listener_choose(&options->more_peers, &options->cluster.members[options->self - 1],
                        is_given ? &options->peers : &own);
    return error;
}

/* ---- client addresses, token and folder ---- */

/* Reads the addresses for clients. When decree runs in place of etcd and no address is given,
 * the default address uses TLS only with --certs. With --cert-file it stays plain, as in etcd. */
static int read_clients(struct settings_reading *reading)
{
    struct serve_addresses *clients = &reading->options->clients;
    const char *text = reading->values->listen;
    bool is_given = setting_text(reading->flags, SETTING(listen)) != NULL;
    int error;

    if (!is_given && reading->flags->as_etcd)
        text = reading->values->certs != NULL ? ETCD_LISTEN_DEFAULT : "http://" ETCD_LISTEN_DEFAULT;
    if (is_given && !HAS_OWN(reading, listen))
        error = serve_read_urls(reading, SETTING(listen), clients);
    else
        error = addresses_parse(text, clients, reading->sentence);
    return error == 0 ? serve_read_urls(reading, SETTING(listen_http_urls), clients) : error;
}

static int read_metrics(struct settings_reading *reading)
{
    return serve_read_urls(reading, SETTING(listen_metrics_urls), &reading->options->metrics);
}

static int read_advertised_clients(struct settings_reading *reading)
{
    struct serve_addresses advertised = {0};
    int error = serve_read_urls(reading, SETTING(advertise_client_urls), &advertised);

    if (error != 0 || advertised.count == 0)
        return error;
    serve_urls_print(&advertised, reading->settings->client_urls);
    reading->options->advertised = advertised;
    reading->options->client_urls = reading->settings->client_urls;
    return 0;
}

/* Reads the cluster token. Quotes and blanks around the value of its environment variable are
 * removed, but earlier releases kept them. So if the data folder was made with the raw value,
 * that value stays in use. */
static int read_token(struct settings_reading *reading)
{
    bool is_variable = reading->flags->from_variable[setting_flag(reading->flags, SETTING(token))];
    const char *raw = is_variable ? getenv(LABEL(reading, token)) : NULL;
    struct serve_options *options = reading->options;

    if (reading->settings->restored_token[0] != '\0')
        options->cluster_token = reading->settings->restored_token;
    else if (raw != NULL && data_folder_has_token(options->data_dir, raw))
        options->cluster_token = raw;
    else
        options->cluster_token = reading->values->token;
    return 0;
}

/* Finds the data folder and its layout, and chooses the folder for self-signed certificates.
 * That is the same folder as in etcd. But if etcd has used the data folder, it is decree's own
 * subfolder, so that etcd's certificates stay untouched. */
static int read_data(struct settings_reading *reading)
{
    struct serve_settings *settings = reading->settings;
    struct folder_layout *layout = &settings->layout;
    bool is_given = setting_text(reading->flags, SETTING(data)) != NULL;
    const char *given = reading->values->data;

    if (reading->flags->as_etcd && !is_given) {
        snprintf(settings->data_dir, sizeof(settings->data_dir), "%s.etcd", reading->values->name);
        given = settings->data_dir;
    }
    folder_layout_find(layout, given, reading->flags->is_offline ? NULL : reading->values->wal_dir,
                       !HAS_OWN(reading, data) && (reading->flags->as_etcd || is_given));
    reading->options->given_dir = given;
    reading->options->data_dir = layout->home;
    settings->security.fixtures_dir = layout->kind == LAYOUT_INHERITED ? layout->home : given;
    return 0;
}

static int read_hosts(struct settings_reading *reading)
{
    int error = 0;

    if (reading->values->failpoints != NULL) {
        reading->options->failpoints_host = reading->settings->failpoints_host;
        error = cluster_address_parse(reading->settings->failpoints_host,
                                      &reading->options->failpoints_port,
                                      reading->values->failpoints, true, reading->sentence);
    }
    if (error == 0 && reading->values->log_listen != NULL) {
        reading->options->log_host = reading->settings->log_host;
        error = cluster_address_parse(reading->settings->log_host, &reading->options->log_port,
                                      reading->values->log_listen, true, reading->sentence);
    }
    return error;
}

/* ---- features and limits ---- */

/* Reads one entry of --feature-gates. `gate` is NAME=BOOL, perhaps with blanks, and is modified.
 * Returns false if a gate that decree knows has a value that is no BOOL. */
static bool read_gate(struct settings_reading *reading, char *gate)
{
    char *rest;
    const char *name = strtok_r(gate, "= ", &rest);
    const char *value = name == NULL ? NULL : strtok_r(NULL, "= ", &rest);

    if (name == NULL)
        return true;
    if (value == NULL)
        value = "";
    if (strcmp(name, "InitialCorruptCheck") == 0)
        return go_bool_parse(value, &reading->values->check_at_start);
    if (strcmp(name, "CompactHashCheck") == 0)
        return go_bool_parse(value, &reading->values->check_after_compaction);
    reading->settings->adjustments[SETTING(feature_gates)] =
        "only the gates InitialCorruptCheck and CompactHashCheck have an effect";
    return true;
}

static int read_gates(struct settings_reading *reading)
{
    const char *rest = reading->values->feature_gates;
    char gate[GATE_BYTES];

    while (rest != NULL && *rest != '\0') {
        size_t size = strcspn(rest, ",");

        (void)snprintf(gate, sizeof(gate), "%.*s", (int)(size < GATE_BYTES ? size : GATE_BYTES - 1),
                       rest);
        if (!read_gate(reading, gate))
            return sentence_fail(reading->sentence, DECREE_INVALID,
                                 "%s has '%.*s'; write NAME=true or NAME=false",
                                 LABEL(reading, feature_gates), (int)size, rest);
        rest += size + (rest[size] == ',');
    }
    return 0;
}

/* Reads --auto-compaction-retention. A bare number means hours, or revisions; it is decimal even
 * with a leading zero. Anything else is a time. */
static int read_retention(struct settings_reading *reading)
{
    const char *text = reading->values->retention;
    bool by_revision = strcmp(reading->values->compaction_mode, "revision") == 0;
    struct auto_compaction_options *options = &reading->options->compaction;
    int64_t amount;
    bool is_number = text_number_parse(text, &amount) || go_number_parse(text, &amount);

    if (!is_number && !go_duration_parse(text, &amount))
        return sentence_fail(reading->sentence, DECREE_INVALID,
                             "%s must be a number of %s, not '%.100s'", LABEL(reading, retention),
                             by_revision ? "revisions" : "hours or a time such as 30m", text);
    if (amount < 0 ||
        (is_number && !by_revision && amount > (int64_t)AUTO_COMPACTION_PERIOD_MS_MAX / HOUR_MS))
        return sentence_fail(reading->sentence, DECREE_INVALID, "%s is out of range: '%.100s'",
                             LABEL(reading, retention), text);
    if (amount == 0)
        return 0;
    if (by_revision && !is_number)
        reading->settings->adjustments[SETTING(retention)] =
            "as in etcd, the mode revision keeps one revision for each nanosecond of a time; give a number, or the mode periodic";
    options->mode = by_revision ? AUTO_COMPACTION_REVISION : AUTO_COMPACTION_PERIODIC;
    options->revisions = amount;
    if (!by_revision)
        options->period_ms = (uint64_t)(is_number ? amount * HOUR_MS : (amount - 1) / MS_NS + 1);
    return 0;
}

/* Returns the size of a unit of memory in bytes, or 0 for an unknown unit. K, Ki and KiB mean
 * 1024, as in Docker and systemd, and KB means 1000. M, G and T work alike. */
static double memory_unit_bytes(const char *unit)
{
    static const char PREFIXES[] = "kKmMgGtT";
    const char *prefix = unit[0] != '\0' ? strchr(PREFIXES, unit[0]) : NULL;
    double factor = 1024, bytes = 1;

    if (prefix == NULL)
        return unit[0] == '\0' || strcasecmp(unit, "B") == 0 ? 1 : 0;
    if (strcasecmp(unit + 1, "B") == 0)
        factor = 1000;
    else if (unit[1] != '\0' && strcasecmp(unit + 1, "i") != 0 && strcasecmp(unit + 1, "iB") != 0)
        return 0;
    for (ptrdiff_t i = 0; i <= (prefix - PREFIXES) / 2; i++)
        bytes *= factor;
    return bytes;
}

static int read_memory_limit(struct settings_reading *reading)
{
    const char *text = reading->values->memory_limit;
    double bytes = 0;
    char *unit;

    if (text != NULL && text[0] != '\0' && strcmp(text, "0") != 0) {
        bytes = strtod(text, &unit);
        bytes *= memory_unit_bytes(unit + (unit[0] == ' '));
        if (!(bytes > 0 && bytes < MEMORY_BYTES_MAX))
            return sentence_fail(reading->sentence, DECREE_INVALID,
                                 "%s must be a size such as 200MiB or 2GB, not '%.100s'",
                                 LABEL(reading, memory_limit), text);
        if (bytes < (double)MEMORY_LIMIT_BYTES_MIN)
            return sentence_fail(
                reading->sentence, DECREE_INVALID,
                "%s must be at least 64MiB, not '%.100s'; a bare number counts bytes",
                LABEL(reading, memory_limit), text);
    }
    reading->options->memory_limit = memory_limit_find("", (uint64_t)bytes);
    return 0;
}

static int read_spin(struct settings_reading *reading)
{
    reading->options->is_spin_given = HAS_OWN(reading, spin_us);
    return 0;
}

/* ---- the log ---- */

static int read_level(struct settings_reading *reading)
{
    const char *given = reading->values->log_level;
    char lower[16] = "";
    const char *level = lower;

    for (size_t i = 0; given[i] != '\0' && i < sizeof(lower) - 1; i++)
        lower[i] = (char)tolower((unsigned char)given[i]);
    if (strcmp(level, "panic") == 0 || strcmp(level, "dpanic") == 0 || strcmp(level, "fatal") == 0)
        level = "error"; /* decree has no level above error */
    reading->settings->level = log_level_find(level);
    if (reading->settings->level == 0)
        return sentence_fail(reading->sentence, DECREE_INVALID,
                             "%s must be debug, info, warn or error, not '%.100s'",
                             LABEL(reading, log_level), given);
    if (reading->values->debug)
        reading->settings->level = DECREE_LOG_DEBUG;
    return 0;
}

static int read_format(struct settings_reading *reading)
{
    const char *format = reading->values->log_format;

    if (strcmp(format, "json") != 0 && strcmp(format, "text") != 0 &&
        strcmp(format, "console") != 0)
        return sentence_fail(reading->sentence, DECREE_INVALID,
                             "%s must be text or json, not '%.100s'", LABEL(reading, log_format),
                             format);
    reading->settings->format = format[0] != 'j'          ? LOG_FORMAT_TEXT
                                : reading->flags->as_etcd ? LOG_FORMAT_ETCD
                                                          : LOG_FORMAT_JSON;
    return 0;
}

/* Reads the rules for rotating the log. A mistake in them gives only a warning, because earlier
 * releases have ignored the flag. */
static int read_rotation(struct settings_reading *reading)
{
    if (reading->values->log_rotates)
        reading->settings->adjustments[SETTING(log_rotation)] = log_rotation_parse(
            reading->values->log_rotation, &reading->settings->rotation);
    return 0;
}

/* These steps compute the settings. Their order matters, because a step may need the results of
 * those before it. */
static int (*const STEPS[])(struct settings_reading *) = {
    read_format, /* This is first, because it sets the format of the other steps' errors. */
    read_level,
    read_rotation,
    check_name,
    read_data,
    serve_members_read,
    read_clients,
    read_metrics,
    read_advertised_peers,
    check_repeated_names,
    read_peers,
    read_advertised_clients,
    read_hosts,
    read_gates,
    read_retention,
    read_token,
    read_memory_limit,
    read_spin};

static int read_settings(struct serve_settings *ret_settings, const struct serve_flags *flags,
                         bool has_inherited, char *sentence)
{
    struct serve_options *options = &ret_settings->options;
    struct settings_reading reading = {.flags = flags,
                                       .settings = ret_settings,
                                       .options = options,
                                       .values = &options->settings,
                                       .has_inherited = has_inherited,
                                       .sentence = sentence};
    int error;

    *ret_settings = (struct serve_settings){.format = LOG_FORMAT_TEXT};
    error = serve_flags_read(flags, &options->settings, ret_settings->adjustments, sentence);
    for (size_t i = 0; i < sizeof(STEPS) / sizeof(STEPS[0]) && error == 0; i++)
        error = STEPS[i](&reading);
    if (options->settings.console)
        options->console = &embedded_console;
    if (error != 0 || flags->is_offline)
        return error;
    return serve_security_read(&ret_settings->security, options, flags, sentence);
}

int serve_settings_read(struct serve_settings *ret_settings, const struct serve_flags *flags,
                        char *sentence)
{
    return read_settings(ret_settings, flags, false, sentence);
}

int serve_settings_read_inherited(struct serve_settings *ret_settings,
                                  const struct serve_flags *flags, char *sentence)
{
    return read_settings(ret_settings, flags, true, sentence);
}
