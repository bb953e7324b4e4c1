/* SPDX-License-Identifier: MIT */
/* cert_issue.c -- decree cert member, client and revoke: the subcommands that issue or revoke the
 * certificates of one name. */
#include <string.h>
#include <time.h>

#include "cert_arguments.h"
#include "cert_commands.h"
#include "cert_print.h"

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
    struct cert_holder *holder = &((struct cert_arguments *)state->input)->holder;

    if (key == ARGP_KEY_NO_ARGS)
        argp_error(state, "NAME is missing");
    if (key != ARGP_KEY_ARG)
        return cert_arguments_option(key, argument, state);
    if (state->arg_num > 0)
        argp_error(state, "expected one NAME, but '%s' follows it", tls_words_of(argument).text);
    cert_arguments_check_name(argument, holder->is_member, state);
    (void)snprintf(holder->name, sizeof(holder->name), "%s", argument);
    return 0;
}

static void issue_parse_hosts(struct cert_holder *holder, char *list, struct argp_state *state)
{
    struct cluster_member address;

    while (list != NULL) {
        cert_arguments_address(strsep(&list, ","), true, state, &address);
        if (!cert_hosts_add(holder->hosts, sizeof(holder->hosts), address.host))
            argp_error(state, "the hosts must have less than %u characters together",
                       CERT_HOSTS_BYTES);
    }
}

/* Parses the line of `decree cert member`. The argument may also be NAME=HOST, as for `init`. */
static error_t issue_parse_member(int key, char *argument, struct argp_state *state)
{
    struct cert_arguments *arguments = state->input;

    arguments->holder.is_member = true;
    if (key == ARGP_KEY_END && arguments->holder.hosts[0] == '\0' && !arguments->renews)
        argp_error(
            state,
            "HOST is missing: give the names or addresses that others connect to, or --renew");
    if (key != ARGP_KEY_ARG)
        return issue_parse_name(key, argument, state);
    if (state->arg_num == 0)
        (void)issue_parse_name(key, strsep(&argument, "="), state);
    issue_parse_hosts(&arguments->holder, argument, state);
    return 0;
}

static bool issue_find_exactly(const STACK_OF(X509) *record, const char *name,
                               struct cert_holder *found)
{
    return cert_holder_find(record, name, found) && strcmp(found->name, name) == 0;
}

/* For --renew, copies the settings that the user has not given from the name's present
 * certificate. It refuses a revoked name, so that a periodic renewal cannot undo a revocation. */
static int issue_inherit(struct cert_store *store, struct cert_arguments *arguments)
{
    struct cert_holder *holder = &arguments->holder, old;

    if (!issue_find_exactly(store->issued, holder->name, &old))
        return cert_store_refuse(
            store, "%s %s in %s: leave out --renew to make a new certificate", holder->name,
            issue_find_exactly(store->revoked, holder->name, &old) ? "is revoked"
                                                                   : "has no certificate",
            store->folder);
    if (old.is_member != holder->is_member)
        return cert_store_refuse(store, "%s is %s", old.name,
                                 old.is_member ? "a member, not a client"
                                               : "a client, not a member");
    holder->is_no_user = holder->is_no_user || old.is_no_user;
    if (holder->hosts[0] == '\0')
        memcpy(holder->hosts, old.hosts, sizeof(holder->hosts));
    if (arguments->days == 0)
        arguments->days = (old.end - old.start) / TLS_DAY_SECONDS;
    return 0;
}

static void issue_print_steps(const struct cert_store *store,
                              const struct cert_arguments *arguments)
{
    const struct cert_holder *holder = &arguments->holder;

    cert_print_holder(store, holder);
    if (arguments->renews) {
        printf("Copy the folder to its machine%s.\n",
               holder->is_member ? "; a running member needs no restart" : "");
    } else if (holder->is_member) {
        puts("\nCopy the folder to its machine, and start the member with its other options:");
        cert_print_command("serve");
        cert_print_option("--name", holder->name);
        cert_print_option("--certs", cert_store_path(store, holder->name, NULL).text);
        putchar('\n');
    } else {
        puts("\nUse it, with --endpoints if the server is not 127.0.0.1:2379:");
        cert_print_client_use(store, holder->name, NULL);
        puts("If authentication is on, choose a key that the user's roles permit.");
    }
}

static int issue_run(struct cert_store *store, struct cert_arguments *arguments)
{
    struct cert_holder *holder = &arguments->holder;
    int error = cert_store_open(store);

    if (error == 0)
        error = arguments->renews ? issue_inherit(store, arguments)
                                  : cert_holder_check_new(store, holder->name, holder->is_member);
    if (error != 0)
        return error;
    holder->start = time(NULL) - TLS_BACKDATE_SECONDS;
    holder->end = time(NULL) +
                  (arguments->days > 0 ? arguments->days : CERT_DAYS_DEFAULT) * TLS_DAY_SECONDS;
    error = cert_holder_issue(store, holder);
    if (error == 0)
        issue_print_steps(store, arguments);
    return error;
}

/* Runs `decree cert revoke`. A name can be revoked again, which finishes an interrupted command. */
static int revoke_run(struct cert_store *store, struct cert_arguments *arguments)
{
    const char *name = arguments->holder.name;
    struct cert_holder found;
    int error = cert_store_open(store);

    if (error != 0)
        return error;
    if ((!cert_holder_find(store->issued, name, &found) &&
         !cert_holder_find(store->revoked, name, &found)) ||
        strcmp(found.name, name) != 0)
        return cert_store_refuse(store, "%s has no certificate in %s", name, store->folder);
    error = cert_holder_revoke(store, name);
    if (error == 0)
        printf(
            "Revoked all certificates of %s.\nCopy %s/NAME/crl.pem to each member%s; no restart is needed.\n",
            name, store->folder, found.is_member ? " and client" : "");
    return error;
}

int cert_member(int argc, char **argv)
{
    static const struct argp argp = {.options = member_options,
                                     .parser = issue_parse_member,
                                     .args_doc = "NAME HOST...",
                                     .doc = member_doc};

    return cert_arguments_run(&argp, "decree cert member", argc, argv, issue_run);
}

int cert_client(int argc, char **argv)
{
    static const struct argp argp = {.options = client_options,
                                     .parser = issue_parse_name,
                                     .args_doc = "NAME",
                                     .doc = client_doc};

    return cert_arguments_run(&argp, "decree cert client", argc, argv, issue_run);
}

int cert_revoke(int argc, char **argv)
{
    static const struct argp_option options[] = {CERT_OPTION_DIR, {0}};
    static const struct argp argp = {
        .options = options, .parser = issue_parse_name, .args_doc = "NAME", .doc = revoke_doc};

    return cert_arguments_run(&argp, "decree cert revoke", argc, argv, revoke_run);
}
