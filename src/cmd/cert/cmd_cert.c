/* SPDX-License-Identifier: MIT */
/* cmd_cert.c -- decree cert init, member, client, revoke and rotate. */
#include <argp.h>
#include <ctype.h>
#include <stddef.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "cert_subject.h"
#include "cluster_spec.h"
#include "command_line.h"
#include "command_words.h"
#include "commands.h"
#include "output_finish.h"
#include "text_lookalike.h"
#include "tls_items.h"
#include "tls_system.h"

/* ---- the command line ---- */

/* The default stays below 825 days, because Apple's systems refuse a server's certificate that is
 * valid for longer. */
#define CERT_DAYS_DEFAULT 820
#define CERT_CA_DAYS_MIN 3650

enum cert_option_key { CERT_KEY_DIR = 0x100, CERT_KEY_DAYS, CERT_KEY_RENEW, CERT_KEY_NO_USER };

#define CERT_OPTION_DIR \
    {"dir", CERT_KEY_DIR, "DIR", 0, "Folder of the CAs (default ./" CERT_FOLDER_DEFAULT ")", 0}
#define CERT_OPTION_DAYS \
    {"days", CERT_KEY_DAYS, "N", 0, "Days until the certificates expire (default 820)", 0}

struct cert_arguments {
    const char *folder;
    int64_t days; /* 0: not given */
    bool renews;
    struct cert_subject subject;    /* the argument of `member`, `client` and `revoke` */
    struct cluster_spec cluster;    /* the argument of `init` */
    const struct cert_stage *stage; /* the argument of `rotate` */
};

#define DAYS_MAX 36500u

static const char *arguments_folder(char *path, struct argp_state *state)
{
    size_t size = strlen(path);

    if (size == 0 || size > CERT_FOLDER_BYTES_MAX)
        argp_error(state, "--dir must be a path of 1 to %u bytes", CERT_FOLDER_BYTES_MAX);
    while (size > 1 && path[size - 1] == '/')
        path[--size] = '\0';
    return path;
}

/* Parses the shared options. A subcommand's parser passes it the keys that it does not know. */
static error_t cert_arguments_option(int key, char *argument, struct argp_state *state)
{
    struct cert_arguments *arguments = state->input;

    switch (key) {
    case CERT_KEY_DIR:
        arguments->folder = arguments_folder(argument, state);
        return 0;
    case CERT_KEY_DAYS:
        arguments->days = (int64_t)command_line_number(argument, "--days", 1, DAYS_MAX, state);
        return 0;
    case CERT_KEY_NO_USER:
        arguments->subject.is_no_user = true;
        return 0;
    case CERT_KEY_RENEW:
        arguments->renews = true;
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static void cert_arguments_check_name(const char *name, bool is_member, struct argp_state *state)
{
    const char *fault = cert_name_fault(name, is_member);

    if (fault != NULL)
        argp_error(state, "'%s' is no valid name: %s", tls_words_of(name).text, fault);
}

static bool arguments_is_host_name(const char *host)
{
    for (const char *at = host; *at != '\0'; at++)
        if (!isalnum((unsigned char)*at) && strchr("-_.", *at) == NULL)
            return false;
    /* A host with only digits and dots is a mistyped address, not a name. */
    return host[0] != '.' && host[0] != '-' && strstr(host, "..") == NULL &&
           host[strspn(host, "0123456789.")] != '\0';
}

static void arguments_check_host(const char *host, bool allows_wildcard, struct argp_state *state)
{
    static const uint8_t any[16] = {0};
    uint8_t address[16];
    size_t size = strpbrk(host, "[],") == NULL ? tls_host_address(host, address) : 0;

    if (size > 0 && memcmp(address, any, size) == 0)
        argp_error(state,
                   "%s is only for listening: give the name or address that others connect to",
                   tls_words_of(host).text);
    if (size == 0 &&
        !arguments_is_host_name(allows_wildcard && strncmp(host, "*.", 2) == 0 ? host + 2 : host))
        argp_error(state, "'%s' is neither a host name nor an IP address", tls_words_of(host).text);
}

/* Reads [SCHEME://]HOST[:PORT] into host, port and is_https. The port is 0 if none is given. */
static void cert_arguments_address(const char *text, bool allows_wildcard, struct argp_state *state,
                                   struct cluster_member *member)
{
    const char *colon;
    size_t size;

    member->is_https = strncmp(text, "https://", 8) == 0;
    text += member->is_https ? 8 : strncmp(text, "http://", 7) == 0 ? 7 : 0;
    size = strlen(text);
    colon = strrchr(text, ':');
    member->port = 0;
    if (colon != NULL && (colon == strchr(text, ':') || colon[-1] == ']')) {
        member->port = (uint16_t)command_line_number(colon + 1, "a port", 1, UINT16_MAX, state);
        size = (size_t)(colon - text);
    }
    if (size > 2 && text[0] == '[' && text[size - 1] == ']') {
        text++;
        size -= 2;
    }
    if (size >= sizeof(member->host))
        argp_error(state, "a host has at most %zu characters", sizeof(member->host) - 1);
    (void)snprintf(member->host, sizeof(member->host), "%.*s", (int)size, text);
    arguments_check_host(member->host, allows_wildcard, state);
}

struct cert_part {
    const char *command, *usage, *doc;
    const struct argp_option *options;
    argp_parser_t parser;
    int (*run)(struct cert_store *store, struct cert_arguments *arguments);
};

/* Parses the command line, runs the part with a struct cert_store that is not open yet, and returns
 * the exit status. */
static int cert_arguments_run(const struct cert_part *part, int argc, char **argv)
{
    const struct argp argp = {part->options, part->parser, part->usage, part->doc,
                              NULL,          NULL,         NULL};
    struct cert_arguments arguments = {.folder = CERT_FOLDER_DEFAULT};
    struct cert_store store = {0};
    int error;

    text_arguments_warn(part->command, argc, argv);
    command_line_parse(&argp, part->command, argc, argv, &arguments);
    store.folder = arguments.folder;
    error = part->run(&store, &arguments);
    if (error != 0)
        fprintf(stderr, "%s: %s\n", part->command, store.error_text);
    cert_store_release(&store);
    return error != 0 ? EXIT_FAILED : output_finish();
}

/* ---- printing ---- */

static bool shell_needs_quotes(const char *word)
{
    for (const char *at = word; *at != '\0'; at++)
        if (!isalnum((unsigned char)*at) && strchr("-_./:,=@+", *at) == NULL)
            return true;
    return false;
}

static void shell_print_word(const char *word)
{
    if (!shell_needs_quotes(word)) {
        fputs(word, stdout);
        return;
    }
    putchar('\'');
    for (const char *at = word; *at != '\0'; at++) {
        if (*at == '\'')
            fputs("'\\'", stdout);
        putchar(*at);
    }
    putchar('\'');
}

/* Begins to print a suggested command: an indented line with the program's name, as the user has
 * typed it, and `words`. */
static void cert_print_command(const char *words)
{
    fputs("  ", stdout);
    shell_print_word(program_invocation_name);
    printf(" %s", words);
}

/* Adds an option to the line of cert_print_command(), and quotes the value if a shell needs
 * that. */
static void cert_print_option(const char *option, const char *value)
{
    printf(" %s ", option);
    shell_print_word(value);
}

/* Prints a `decree cert` command for the user to run next, on the folder of this store. */
static void cert_print_next(const struct cert_store *store, const char *words)
{
    cert_print_command(words);
    if (strcmp(store->folder, CERT_FOLDER_DEFAULT) != 0)
        cert_print_option("--dir", store->folder);
    putchar('\n');
}

/* Prints one line about a member or client: its folder, kind, hosts and expiry. */
static void cert_print_subject(const struct cert_store *store, const struct cert_subject *subject)
{
    int64_t ca_end = tls_certificate_end(store->cas[CERT_CLIENT_CA].certificate);

    printf("Wrote %s/ for the %s %s%s%s, valid until %.10s",
           cert_store_path(store, subject->name, NULL).text,
           subject->is_member ? "member" : "client", subject->name,
           subject->is_member ? " at " : "", tls_words_of(subject->hosts).text,
           tls_words_time(subject->end).text);
    if (ca_end < subject->end)
        printf(" if `decree cert rotate` replaces the CAs before %.10s",
               tls_words_time(ca_end).text);
    puts(".");
}

/*
 * Prints commands of decree and etcdctl that use this client's certificate. `endpoints` may be
 * NULL.
 */
static void cert_print_client_use(const struct cert_store *store, const char *name,
                                  const char *endpoints)
{
    cert_print_command("put greeting hello");
    cert_print_option("--certs", cert_store_path(store, name, NULL).text);
    if (endpoints != NULL)
        cert_print_option("--endpoints", endpoints);
    fputs("\n  etcdctl get greeting", stdout);
    cert_print_option("--cacert", cert_store_path(store, name, "ca.pem").text);
    cert_print_option("--cert", cert_store_path(store, name, "client.pem").text);
    cert_print_option("--key", cert_store_path(store, name, "client-key.pem").text);
    if (endpoints != NULL)
        cert_print_option("--endpoints", endpoints);
    putchar('\n');
}

/* ---- init: the CAs and the first certificates ---- */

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

    if (text == NULL) {
        argp_error(state, "expected NAME=HOST, such as n1=10.0.0.1, not '%s'",
                   tls_words_of(name).text);
        return;
    }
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
        error = cert_subject_check_new(store, FIRST_CLIENT, false);
    for (uint32_t i = 0; error == 0 && i < cluster->count; i++)
        error = cert_subject_check_new(store, cluster->members[i].name, true);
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
    struct cert_subject subject = {
        .is_member = host[0] != '\0', .start = time(NULL) - TLS_BACKDATE_SECONDS, .end = end};
    int error;

    (void)snprintf(subject.name, sizeof(subject.name), "%.*s", (int)CERT_NAME_BYTES_MAX, name);
    (void)cert_hosts_add(subject.hosts, sizeof(subject.hosts), host);
    error = cert_subject_issue(store, &subject);
    if (error == 0)
        cert_print_subject(store, &subject);
    return error;
}

/* Deletes the CAs and the folders of the members and the client after a failure. This run has made
 * all of them: none existed at init_open(), and the store has been locked since. */
static void init_undo(struct cert_store *store, const struct cluster_spec *cluster)
{
    size_t used = strlen(store->error_text);

    for (uint32_t i = 0; i < cluster->count; i++)
        cert_subject_discard(store, cluster->members[i].name);
    cert_subject_discard(store, FIRST_CLIENT);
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

/* ---- member, client and revoke: the certificates of one name ---- */

static const char member_doc[] =
    "Makes the folder of a member, for `decree serve --certs`. The HOSTs are all names and addresses that clients and other "
    "members connect to. Clients can also connect to localhost. With --renew, the member keeps its hosts unless new ones "
    "are given.\v"
    "Examples:\n"
    "  decree cert member n4 10.0.0.4 db4.example.com\n"
    "  decree cert member n4 --renew";

static const char client_doc[] =
    "Makes the folder of a client, for --certs or DECREE_CERTS. While authentication is on, the client acts as the user "
    "NAME. While it is off, each client has all rights.\v"
    "Examples:\n"
    "  decree cert client alice --days 90\n"
    "  decree cert client alice --renew";

static const char revoke_doc[] =
    "Revokes all certificates that a member or a client has had, and writes crl.pem into the other folders. A member that "
    "has the new file refuses these certificates, and closes their connections. The name can then get a new certificate.\v"
    "After a key was lost:\n"
    "  decree cert revoke alice\n"
    "  decree cert client alice";

static const char renew_doc[] =
    "Replace the keys and certificates of NAME, by default for as many days as before. The old ones stay valid";

static const struct argp_option member_options[] = {
    CERT_OPTION_DIR,
    CERT_OPTION_DAYS,
    {"renew", CERT_KEY_RENEW, NULL, 0, renew_doc, 0},
    {0},
};

static const struct argp_option client_options[] = {
    CERT_OPTION_DIR,
    CERT_OPTION_DAYS,
    {"renew", CERT_KEY_RENEW, NULL, 0, renew_doc, 0},
    {"no-user", CERT_KEY_NO_USER, NULL, 0,
     "Name no user: the client logs in with a password. Clients of the JSON gateway, such as curl and Patroni, need this "
     "while authentication is on",
     0},
    {0},
};

static error_t issue_parse_name(int key, char *argument, struct argp_state *state)
{
    struct cert_subject *subject = &((struct cert_arguments *)state->input)->subject;

    if (key == ARGP_KEY_NO_ARGS)
        argp_error(state, "NAME is missing");
    if (key != ARGP_KEY_ARG)
        return cert_arguments_option(key, argument, state);
    if (state->arg_num > 0)
        argp_error(state, "expected one NAME, but '%s' follows it", tls_words_of(argument).text);
    cert_arguments_check_name(argument, subject->is_member, state);
    (void)snprintf(subject->name, sizeof(subject->name), "%s", argument);
    return 0;
}

static void issue_parse_hosts(struct cert_subject *subject, char *list, struct argp_state *state)
{
    struct cluster_member address;

    while (list != NULL) {
        cert_arguments_address(strsep(&list, ","), true, state, &address);
        if (!cert_hosts_add(subject->hosts, sizeof(subject->hosts), address.host))
            argp_error(state, "the hosts must have less than %u characters together",
                       CERT_HOSTS_BYTES);
    }
}

/* Parses the line of `decree cert member`. The argument may also be NAME=HOST, as for `init`. */
static error_t issue_parse_member(int key, char *argument, struct argp_state *state)
{
    struct cert_arguments *arguments = state->input;

    arguments->subject.is_member = true;
    if (key == ARGP_KEY_END && arguments->subject.hosts[0] == '\0' && !arguments->renews)
        argp_error(
            state,
            "HOST is missing: give the names or addresses that others connect to, or --renew");
    if (key != ARGP_KEY_ARG)
        return issue_parse_name(key, argument, state);
    if (state->arg_num == 0)
        (void)issue_parse_name(key, strsep(&argument, "="), state);
    issue_parse_hosts(&arguments->subject, argument, state);
    return 0;
}

static bool issue_find_exactly(const STACK_OF(X509) *record, const char *name,
                               struct cert_subject *found)
{
    return cert_subject_find(record, name, found) && strcmp(found->name, name) == 0;
}

/* For --renew, copies the settings that the user has not given from the name's present
 * certificate. It refuses a revoked name, so that a periodic renewal cannot undo a revocation. */
static int issue_inherit(struct cert_store *store, struct cert_arguments *arguments)
{
    struct cert_subject *subject = &arguments->subject, old;

    if (!issue_find_exactly(store->issued, subject->name, &old))
        return cert_store_refuse(
            store, "%s %s in %s: leave out --renew to make a new certificate", subject->name,
            issue_find_exactly(store->revoked, subject->name, &old) ? "is revoked"
                                                                    : "has no certificate",
            store->folder);
    if (old.is_member != subject->is_member)
        return cert_store_refuse(store, "%s is %s", old.name,
                                 old.is_member ? "a member, not a client"
                                               : "a client, not a member");
    subject->is_no_user = subject->is_no_user || old.is_no_user;
    if (subject->hosts[0] == '\0')
        memcpy(subject->hosts, old.hosts, sizeof(subject->hosts));
    if (arguments->days == 0)
        arguments->days = (old.end - old.start) / TLS_DAY_SECONDS;
    return 0;
}

static void issue_print_steps(const struct cert_store *store,
                              const struct cert_arguments *arguments)
{
    const struct cert_subject *subject = &arguments->subject;

    cert_print_subject(store, subject);
    if (arguments->renews) {
        printf("Copy the folder to its machine%s.\n",
               subject->is_member ? "; a running member needs no restart" : "");
    } else if (subject->is_member) {
        puts("\nCopy the folder to its machine, and start the member with its other options:");
        cert_print_command("serve");
        cert_print_option("--name", subject->name);
        cert_print_option("--certs", cert_store_path(store, subject->name, NULL).text);
        putchar('\n');
    } else {
        puts("\nUse it, with --endpoints if the server is not 127.0.0.1:2379:");
        cert_print_client_use(store, subject->name, NULL);
        puts("If authentication is on, choose a key that the user's roles permit.");
    }
}

static int issue_run(struct cert_store *store, struct cert_arguments *arguments)
{
    struct cert_subject *subject = &arguments->subject;
    int error = cert_store_open(store);

    if (error == 0)
        error = arguments->renews
                    ? issue_inherit(store, arguments)
                    : cert_subject_check_new(store, subject->name, subject->is_member);
    if (error != 0)
        return error;
    subject->start = time(NULL) - TLS_BACKDATE_SECONDS;
    subject->end = time(NULL) +
                   (arguments->days > 0 ? arguments->days : CERT_DAYS_DEFAULT) * TLS_DAY_SECONDS;
    error = cert_subject_issue(store, subject);
    if (error == 0)
        issue_print_steps(store, arguments);
    return error;
}

/* Runs `decree cert revoke`. A name can be revoked again, which finishes an interrupted command. */
static int revoke_run(struct cert_store *store, struct cert_arguments *arguments)
{
    const char *name = arguments->subject.name;
    struct cert_subject found;
    int error = cert_store_open(store);

    if (error != 0)
        return error;
    if ((!cert_subject_find(store->issued, name, &found) &&
         !cert_subject_find(store->revoked, name, &found)) ||
        strcmp(found.name, name) != 0)
        return cert_store_refuse(store, "%s has no certificate in %s", name, store->folder);
    error = cert_subject_revoke(store, name);
    if (error == 0)
        printf(
            "Revoked all certificates of %s.\nCopy %s/NAME/crl.pem to each member%s; no restart is needed.\n",
            name, store->folder, found.is_member ? " and client" : "");
    return error;
}

/* ---- rotate: replacing the CAs in three stages ---- */

/*     stage      ca-keys.pem afterwards
 *     trust      old, new        the old CAs sign, and both are trusted
 *     reissue    new, old        the new CAs sign, and both are trusted
 *     drop       new
 *
 * Two members can connect as long as their certificate files differ by at most one stage. The user
 * names the stage, so repeating a command never starts the next stage; it only finishes an interrupted
 * run. Each stage first checks that all folders have passed the stage before.
 */

struct cert_stage {
    const char *word;
    int (*run)(struct cert_store *store);
    const char *outcome, *next, *condition;
};

static const char rotate_doc[] =
    "Replaces both CAs and all certificates while the cluster runs. After each stage, copy every folder to its machine, "
    "and restart clients that read their files only once. `decree diagnose` names the members that lack the new CAs, "
    "and the members and clients that still have a certificate of the old ones. Certificates keep "
    "their names, hosts and dates. Repeat a stage that was interrupted.\v"
    "The stages, in their order:\n"
    "  decree cert rotate trust      # make new CAs; trust the old and the new\n"
    "  decree cert rotate reissue    # sign new certificates with the new CAs\n"
    "  decree cert rotate drop       # stop trusting the old CAs";

static bool rotate_has_begun(const struct cert_store *store)
{
    return store->ca_count > CERT_SIDES;
}

static bool rotate_signs_with_new(const struct cert_store *store)
{
    return rotate_has_begun(store) && tls_certificate_start(store->cas[0].certificate) >
                                          tls_certificate_start(store->cas[CERT_SIDES].certificate);
}

/* Checks that this file of a member or client contains a certificate that `ca` has signed. A
 * missing file is no error, because the user may have moved it to its machine. */
static int rotate_check_file(struct cert_store *store, const char *name, const char *file,
                             const struct tls_pair *ca, const char *stage)
{
    struct cert_path path = cert_store_path(store, name, file);
    struct tls_items items;
    bool is_current = false;
    int error;

    if (!cert_store_has(store, name, file))
        return 0;
    error = tls_items_load(&items, path.text, TLS_ITEM_CERTIFICATE, store->error_text);
    for (int i = 0; error == 0 && i < sk_X509_num(items.certificates); i++)
        is_current |= tls_certificate_is_signed_by(sk_X509_value(items.certificates, i),
                                                   ca->certificate);
    tls_items_release(&items);
    if (error != 0 || is_current)
        return error;
    return cert_store_refuse(store, "%s is from an earlier stage: repeat `decree cert rotate %s`",
                             path.text, stage);
}

static int rotate_check_trusting(struct cert_store *store, const struct cert_subject *subject)
{
    const struct tls_pair *new_cas = &store->cas[CERT_SIDES];
    int error = rotate_check_file(store, subject->name, "ca.pem", &new_cas[CERT_CLIENT_CA],
                                  "trust");

    return error != 0 ? error
                      : rotate_check_file(store, subject->name, "peer-ca.pem",
                                          &new_cas[CERT_PEER_CA], "trust");
}

static int rotate_check_reissued(struct cert_store *store, const struct cert_subject *subject)
{
    int error = rotate_check_file(store, subject->name,
                                  subject->is_member ? "server.pem" : "client.pem",
                                  &store->cas[CERT_CLIENT_CA], "reissue");

    return error != 0 ? error
                      : rotate_check_file(store, subject->name, "peer.pem",
                                          &store->cas[CERT_PEER_CA], "reissue");
}

static int rotate_trust(struct cert_store *store)
{
    const X509 *old = store->cas[0].certificate;
    int error = 0;

    if (rotate_signs_with_new(store))
        return cert_store_refuse(
            store, "a rotation is in progress: finish it with `decree cert rotate drop`");
    if (!rotate_has_begun(store))
        error = cert_store_add_cas(store, tls_certificate_end(old) - tls_certificate_start(old));
    if (error == 0)
        error = cert_store_save_cas(store);
    return error != 0 ? error : cert_subjects_visit(store, cert_subject_export_trust);
}

static void rotate_swap_cas(struct cert_store *store)
{
    for (size_t side = 0; side < CERT_SIDES; side++) {
        struct tls_pair old = store->cas[side];

        store->cas[side] = store->cas[CERT_SIDES + side];
        store->cas[CERT_SIDES + side] = old;
    }
}

static int rotate_reissue(struct cert_store *store)
{
    int error = 0;

    if (!rotate_has_begun(store))
        return cert_store_refuse(
            store, "no rotation is in progress: begin with `decree cert rotate trust`");
    if (!rotate_signs_with_new(store)) {
        error = cert_subjects_visit(store, rotate_check_trusting);
        rotate_swap_cas(store);
    }
    if (error == 0)
        error = cert_store_save_cas(store);
    return error != 0 ? error : cert_subjects_visit(store, cert_subject_issue);
}

/* Runs the last stage, which drops the old CAs. The old keys are deleted last, so an interrupted
 * run can be repeated. */
static int rotate_drop(struct cert_store *store)
{
    int error;

    if (!rotate_has_begun(store))
        return cert_store_refuse(
            store, "no rotation is in progress: begin with `decree cert rotate trust`");
    if (!rotate_signs_with_new(store))
        return cert_store_refuse(
            store,
            "the certificates are still from the old CAs: run `decree cert rotate reissue` first");
    error = cert_subjects_visit(store, rotate_check_reissued);
    if (error != 0)
        return error;
    while (rotate_has_begun(store))
        tls_pair_release(&store->cas[--store->ca_count]);
    error = cert_subjects_visit(store, cert_subject_export_trust);
    if (error == 0)
        error = cert_store_export_cas(store, CERT_CLIENT_CA,
                                      cert_store_path(store, "ca.pem", NULL).text);
    return error != 0 ? error : cert_store_save_cas(store);
}

static const struct cert_stage stages[] = {
    {"trust", rotate_trust, "Stage 1 of 3: all folders trust the old and the new CAs.",
     "cert rotate reissue", "no member that lacks the newest CA"},
    {"reissue", rotate_reissue, "Stage 2 of 3: all folders have certificates of the new CAs.",
     "cert rotate drop", "no member or client with a certificate of an old CA"},
    {"drop", rotate_drop, "Stage 3 of 3: all folders trust only the new CAs.", NULL, NULL},
};

static error_t rotate_parse_option(int key, char *argument, struct argp_state *state)
{
    struct cert_arguments *arguments = state->input;

    if (key == ARGP_KEY_END && (arguments->stage == NULL || state->arg_num != 1))
        argp_error(state, "expected one stage: first trust, then reissue, then drop");
    if (key != ARGP_KEY_ARG)
        return cert_arguments_option(key, argument, state);
    for (size_t i = 0; i < sizeof(stages) / sizeof(stages[0]); i++)
        if (strcmp(argument, stages[i].word) == 0)
            arguments->stage = &stages[i];
    return 0;
}

static int rotate_run(struct cert_store *store, struct cert_arguments *arguments)
{
    const struct cert_stage *stage = arguments->stage;
    int error = cert_store_open(store);

    if (error == 0)
        error = stage->run(store);
    if (error != 0)
        return error;
    printf("%s\nCopy every member's and client's folder in %s/ to its machine.\n", stage->outcome,
           store->folder);
    if (stage->next != NULL) {
        printf("\nWhen `decree diagnose` names %s, continue:\n", stage->condition);
        cert_print_next(store, stage->next);
    }
    return 0;
}

/* ---- choosing the subcommand ---- */

static const char help[] =
    "Usage: decree cert init [NAME=HOST[:PORT]...] [OPTION...]\n"
    "  or:  decree cert member NAME HOST... [OPTION...]\n"
    "  or:  decree cert client NAME [OPTION...]\n"
    "  or:  decree cert revoke NAME [OPTION...]\n"
    "  or:  decree cert rotate trust|reissue|drop [OPTION...]\n"
    "Makes the certificates for TLS. Each member and each client gets a folder in\n"
    "./certs, which it names with --certs. Two certificate authorities (CAs) sign\n"
    "them: one for clients and one between members, so that no client can vote.\n"
    "\n"
    "  init      make the CAs, the members' folders, and the client root\n"
    "  member    make or renew the folder of a member\n"
    "  client    make or renew the folder of a client\n"
    "  revoke    lock a member or a client out\n"
    "  rotate    replace the CAs while the cluster runs\n"
    "\n"
    "For a new cluster; init prints the commands that start it:\n"
    "  decree cert init n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3\n"
    "  decree cert client alice\n"
    "\n"
    "These commands only write files. Copy each folder to its machine; a running\n"
    "member loads changed files by itself. Keep certs/ca-keys.pem secret, and off\n"
    "the members: it can sign for any user.\n"
    "\n"
    "`decree cert init --help` and so on list the options.\n";

int cmd_cert(int argc, char **argv)
{
    static const struct argp_option init_options[] = {CERT_OPTION_DIR, CERT_OPTION_DAYS, {0}};
    static const struct argp_option dir_options[] = {CERT_OPTION_DIR, {0}};
    static const struct cert_part parts[] = {
        {"decree cert init", "[NAME=HOST[:PORT]...]", doc, init_options, init_parse_option,
         init_run},
        {"decree cert member", "NAME HOST...", member_doc, member_options, issue_parse_member,
         issue_run},
        {"decree cert client", "NAME", client_doc, client_options, issue_parse_name, issue_run},
        {"decree cert revoke", "NAME", revoke_doc, dir_options, issue_parse_name, revoke_run},
        {"decree cert rotate", "trust|reissue|drop", rotate_doc, dir_options, rotate_parse_option,
         rotate_run},
        {0},
    };
    char error_text[SENTENCE_BYTES];

    if (tls_system_check(error_text) != 0 && argc > 1 && !command_asks_for_help(argv[argc - 1]))
        return command_fail(exit_status(DECREE_INVALID), "decree cert: %s\n", error_text);
    return cert_arguments_run(command_choose_part("cert", parts, sizeof(*parts), help, argc, argv),
                              argc - 1, argv + 1);
}
