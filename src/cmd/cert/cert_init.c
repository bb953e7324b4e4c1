/* SPDX-License-Identifier: MIT */
/* cert_init.c -- decree cert init: makes the CAs and the first certificates, and prints how to use
 * them. */
#include <string.h>
#include <strings.h>
#include <time.h>

#include "cert_arguments.h"
#include "cert_commands.h"
#include "cert_print.h"

#define FIRST_CLIENT "root"
#define CLIENT_PORT 2379
#define PEER_PORT 2380
#define LIST_BYTES (DECREE_MEMBERS_MAX * (CLUSTER_NAME_BYTES + CLUSTER_ADDRESS_BYTES + 1))

static const char doc[] =
    "Makes two CAs, a folder for each member, and one for the client root. Then it prints the commands that start and use "
    "the cluster. HOST is the name or address that others connect to. PORT is the port between members, and matters only "
    "for the printed commands. The CAs last at least ten years, and are never overwritten.\v"
    "Three machines, three members on one machine, and the form of --cluster:\n"
    "  decree cert init n1=10.0.0.1 n2=10.0.0.2 n3=db3.example.com\n"
    "  decree cert init n1=127.0.0.1 n2=127.0.0.1 n3=127.0.0.1\n"
    "  decree cert init n1=10.0.0.1:7001,n2=10.0.0.2:7001,n3=10.0.0.3:7001";

static bool init_is_loopback(const char *host)
{
    return strcasecmp(host, "localhost") == 0 || strcmp(host, "127.0.0.1") == 0 ||
           strcmp(host, "::1") == 0;
}

static bool init_is_same_host(const char *host, const char *other)
{
    return strcasecmp(host, other) == 0 || (init_is_loopback(host) && init_is_loopback(other));
}

static bool init_is_port_taken(const struct cluster_spec *addresses, const char *host,
                               uint16_t port)
{
    for (uint32_t i = 0; i < addresses->count; i++)
        if (addresses->members[i].port == port &&
            init_is_same_host(addresses->members[i].host, host))
            return true;
    return false;
}

static void init_parse_member(struct cluster_spec *cluster, char *text, struct argp_state *state)
{
    const char *name = strsep(&text, "=");
    struct cluster_member member = {0};

    if (text == NULL)
        argp_error(state, "expected NAME=HOST, such as n1=10.0.0.1, not '%s'",
                   tls_words_of(name).text);
    cert_arguments_check_name(name, true, state);
    if (strcasecmp(name, FIRST_CLIENT) == 0)
        argp_error(state,
                   FIRST_CLIENT " is the name of the first client: give the member another name");
    for (uint32_t i = 0; i < cluster->count; i++)
        if (strcasecmp(name, cluster->members[i].name) == 0)
            argp_error(state, "the name %s is given twice", name);
    (void)snprintf(member.name, sizeof(member.name), "%s", name);
    cert_arguments_address(text, false, state, &member);
    if (member.port != 0 && init_is_port_taken(cluster, member.host, member.port))
        argp_error(state, "the address of %s is given twice", name);
    if (cluster->count == DECREE_MEMBERS_MAX)
        argp_error(state, "a cluster has at most %u members", DECREE_MEMBERS_MAX);
    else
        cluster->members[cluster->count++] = member;
}

static error_t init_parse_option(int key, char *argument, struct argp_state *state)
{
    struct cert_arguments *arguments = state->input;

    if (key != ARGP_KEY_ARG)
        return cert_arguments_option(key, argument, state);
    while (argument != NULL)
        init_parse_member(&arguments->cluster, strsep(&argument, ","), state);
    return 0;
}

/* Returns the first port that no member of this host uses yet, in steps of 2. So members of one
 * host get 2379 and 2380, then 2381 and 2382, and so on. */
static uint16_t init_free_port(const struct cluster_spec *peers, const struct cluster_spec *clients,
                               const char *host, uint16_t port)
{
    while (init_is_port_taken(peers, host, port) || init_is_port_taken(clients, host, port))
        port += 2;
    return port;
}

static void init_choose_ports(struct cluster_spec *peers, struct cluster_spec *clients)
{
    for (uint32_t i = 0; i < peers->count; i++) {
        struct cluster_member *peer = &peers->members[i], client = *peer;

        if (peer->port == 0)
            peer->port = init_free_port(peers, clients, peer->host, PEER_PORT);
        client.port = init_free_port(peers, clients, peer->host, CLIENT_PORT);
        client.is_https = true;
        clients->members[clients->count++] = client;
    }
}

static void init_write_list(const struct cluster_spec *addresses, bool has_names,
                            char ret_list[static LIST_BYTES])
{
    char address[CLUSTER_ADDRESS_BYTES];
    size_t used = 0;

    for (uint32_t i = 0; i < addresses->count; i++) {
        const struct cluster_member *member = &addresses->members[i];

        cluster_address_write(member->host, member->port, member->is_https, address);
        used += (size_t)snprintf(ret_list + used, LIST_BYTES - used, "%s%s%s%s", i > 0 ? "," : "",
                                 has_names ? member->name : "", has_names ? "=" : "", address);
    }
}

static void init_print_serve(const struct cert_store *store, const struct cluster_member *member,
                             const char *cluster)
{
    char address[CLUSTER_ADDRESS_BYTES];

    cluster_address_write(member->host, member->port, false, address);
    cert_print_command("serve");
    cert_print_option("--name", member->name);
    cert_print_option("--certs", cert_store_path(store, member->name, NULL).text);
    printf(" --data %s.data", member->name);
    cert_print_option("--listen", address);
    cert_print_option("--cluster", cluster);
    putchar('\n');
}

static void init_print_steps(const struct cert_store *store, struct cluster_spec *peers)
{
    struct cluster_spec clients = {0};
    char list[LIST_BYTES];

    if (peers->count == 0) {
        puts("\nMake a folder for each member, with its name and hosts:");
        cert_print_next(store, "cert member n1 127.0.0.1");
        return;
    }
    init_choose_ports(peers, &clients);
    puts(init_is_loopback(peers->members[0].host)
             ? "\nStart each member in its own terminal:"
             : "\nCopy each member's folder to its machine, and start it there:");
    init_write_list(peers, true, list);
    for (uint32_t i = 0; i < clients.count; i++)
        init_print_serve(store, &clients.members[i], list);
    puts("\nUse the cluster:");
    init_write_list(&clients, false, list);
    cert_print_client_use(store, FIRST_CLIENT, list);
}

static int init_open(struct cert_store *store, const struct cluster_spec *cluster)
{
    int error = cert_store_create(store);

    if (error == 0)
        error = cert_holder_check_new(store, FIRST_CLIENT, false);
    for (uint32_t i = 0; error == 0 && i < cluster->count; i++)
        error = cert_holder_check_new(store, cluster->members[i].name, true);
    return error;
}

static int init_make_cas(struct cert_store *store, int64_t days)
{
    int error = cert_store_add_cas(store, (days > CERT_CA_DAYS_MIN ? days : CERT_CA_DAYS_MIN) *
                                              TLS_DAY_SECONDS);

    if (error == 0)
        error = cert_store_save_records(store);
    if (error == 0)
        error = cert_store_save_cas(store);
    if (error == 0)
        printf("Wrote the CAs to %s/ca-keys.pem. Keep this file secret; no member needs it.\n",
               store->folder);
    return error;
}

/* Issues the certificates of a member, or of a client if `host` is empty. */
static int init_issue(struct cert_store *store, const char *name, const char *host, int64_t end)
{
    struct cert_holder holder = {
        .is_member = host[0] != '\0', .start = time(NULL) - TLS_BACKDATE_SECONDS, .end = end};
    int error;

    (void)snprintf(holder.name, sizeof(holder.name), "%.*s", (int)CERT_NAME_BYTES_MAX, name);
    (void)cert_hosts_add(holder.hosts, sizeof(holder.hosts), host);
    error = cert_holder_issue(store, &holder);
    if (error == 0)
        cert_print_holder(store, &holder);
    return error;
}

/* Deletes the CAs and the folders of the members and the client after a failure. This run has made
 * all of them: none existed at init_open(), and the store has been locked since. */
static void init_undo(struct cert_store *store, const struct cluster_spec *cluster)
{
    size_t used = strlen(store->error_text);

    for (uint32_t i = 0; i < cluster->count; i++)
        cert_holder_discard(store, cluster->members[i].name);
    cert_holder_discard(store, FIRST_CLIENT);
    cert_store_discard(store);
    (void)snprintf(store->error_text + used, sizeof(store->error_text) - used,
                   "; the new files are deleted, so the command can be repeated");
}

static int init_run(struct cert_store *store, struct cert_arguments *arguments)
{
    struct cluster_spec *cluster = &arguments->cluster;
    int64_t days = arguments->days != 0 ? arguments->days : CERT_DAYS_DEFAULT;
    int64_t end = time(NULL) + days * TLS_DAY_SECONDS;
    int error = init_open(store, cluster);

    if (error != 0)
        return error;
    error = init_make_cas(store, days);
    for (uint32_t i = 0; error == 0 && i < cluster->count; i++)
        error = init_issue(store, cluster->members[i].name, cluster->members[i].host, end);
    if (error == 0)
        error = init_issue(store, FIRST_CLIENT, "", end);
    if (error == 0)
        init_print_steps(store, cluster);
    else
        init_undo(store, cluster);
    return error;
}

int cert_init(int argc, char **argv)
{
    static const struct argp_option options[] = {CERT_OPTION_DIR, CERT_OPTION_DAYS, {0}};
    static const struct argp argp = {.options = options,
                                     .parser = init_parse_option,
                                     .args_doc = "[NAME=HOST[:PORT]...]",
                                     .doc = doc};

    return cert_arguments_run(&argp, "decree cert init", argc, argv, init_run);
}
