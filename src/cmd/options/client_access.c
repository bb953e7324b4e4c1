/* SPDX-License-Identifier: MIT */
/* client_access.c -- turns options and environment variables into TLS settings and a login. */
#include "client_access.h"

#include <stdlib.h>
#include <string.h>

#include "advice.h"
#include "environment.h"
#include "go_values.h"
#include "password_input.h"
#include "sentence.h"
#include "tls_folder.h"
#include "tls_items.h"

#define ACCESS_KEY_BASE 0x180

/* These are the options for TLS and the user. Each row is X(name of the variable, option, argument,
 * flags, help). */
#define ACCESS_OPTIONS(X)                                                                         \
    X(CERTS, "certs", "DIR", 0,                                                                   \
      "Folder with ca.pem, client.pem and client-key.pem, from `decree cert client`")             \
    X(CACERT, "cacert", "FILE", 0, "CA of the servers' certificates (default: the system's CAs)") \
    X(CERT, "cert", "FILE", 0, "Certificate of this client")                                      \
    X(KEY, "key", "FILE", 0, "Private key of that certificate")                                   \
    X(INSECURE_TRANSPORT, "insecure-transport", "BOOL", OPTION_ARG_OPTIONAL,                      \
      "With =false, use TLS even without certificate options")                                    \
    X(INSECURE_SKIP_TLS_VERIFY, "insecure-skip-tls-verify", "BOOL", OPTION_ARG_OPTIONAL,          \
      "Accept any server's certificate. An impostor can then read passwords")                     \
    X(USER, "user", "NAME[:PASSWORD]", 0,                                                         \
      "Log in as this user. Without a password, the terminal asks for it")                        \
    X(PASSWORD, "password", "PASSWORD", 0, "The user's password. All of --user is then the name") \
    X(AUTH_JWT_TOKEN, "auth-jwt-token", "TOKEN", 0,                                               \
      "Send this token in place of a login. It may also come from `decree auth token`")

#define ACCESS_ENUM(name, option, argument, flags, help) ACCESS_##name,
#define ACCESS_VARIABLES(name, option, argument, flags, help) {"DECREE_" #name, "ETCDCTL_" #name},
#define ACCESS_SHOWN(name, option, argument, flags, help) \
    {option, ACCESS_KEY_BASE + ACCESS_##name, argument, flags, help, 1 + ACCESS_##name},
#define ACCESS_HIDDEN(name, option, argument, flags, help) \
    ACCESS_SHOWN(name, option, argument, (flags) | OPTION_HIDDEN, NULL)

enum { ACCESS_OPTIONS(ACCESS_ENUM) ACCESS_COUNT };

/* These are the sources of a value. A later one overrides an earlier one. */
enum access_source { FROM_ETCDCTL = 1, FROM_DECREE, FROM_OPTION };

struct access_value {
    const char *text;          /* NULL: unset or empty */
    enum access_source source; /* 0: unset */
};

static const struct argp_option hidden_options[] = {ACCESS_OPTIONS(ACCESS_HIDDEN){0}};
static const struct argp_option shown_options[] = {ACCESS_OPTIONS(ACCESS_SHOWN){0}};
static const char *const access_variables[][2] = {ACCESS_OPTIONS(ACCESS_VARIABLES)};

static const char doc[] =
    "All commands that ask a server have these options for connections, TLS and users.\v"
    "Each option is also a variable, such as DECREE_CERTS or DECREE_PASSWORD. An option overrides DECREE_NAME, which "
    "overrides ETCDCTL_NAME. Prefer the variable or the prompt for a password: other users of the machine can see a "
    "command line until decree blanks it.\n"
    "\n"
    "The first endpoint decides whether a command uses TLS:\n"
    "  https://HOST:PORT   yes\n"
    "  http://HOST:PORT    no, even with certificates\n"
    "  HOST:PORT           if any of the options for TLS is given\n"
    "  unixs://PATH        yes, over a unix socket\n"
    "  unix://PATH         as for HOST:PORT\n"
    "A command that uses TLS does so with every server, also with members that it finds by itself. An https:// "
    "address always gets TLS.\n"
    "\n"
    "Without --user, a server that runs with --client-cert-auth takes the certificate's common name as the user. "
    "While authentication is off, --user has no effect.\n"
    "\n"
    "Examples:\n"
    "  decree get city --certs certs/alice\n"
    "  decree get city --endpoints https://db1:2379 --cacert ca.pem --user alice\n"
    "  export DECREE_CERTS=certs/alice";

/* This holds the credentials of the process. The password stays until the process ends, since any
 * call may need a new login. */
static struct {
    struct access_value values[ACCESS_COUNT];
    struct tls_folder folder;
    const char *cert_file, *key_file;
    char user[PASSWORD_INPUT_BYTES], password[PASSWORD_INPUT_BYTES];
    char token[CLIENT_TOKEN_BYTES];
    struct client_login login;
} given;

void client_access_print_help(FILE *stream, const struct argp *more)
{
    const struct argp_child children[] = {{more, 0, NULL, 0}, {0}};
    const struct argp argp = {.options = shown_options, .doc = doc, .children = children};

    argp_help(&argp, stream, ARGP_HELP_DOC | ARGP_HELP_LONG, "decree");
}

/* ---- values ---- */

static void access_set(int index, const char *text, enum access_source source)
{
    if (text != NULL && source >= given.values[index].source &&
        (text[0] != '\0' || source == FROM_OPTION))
        given.values[index] = (struct access_value){text[0] != '\0' ? text : NULL, source};
}

/* Copies the value of --auth-jwt-token, and blanks the argument, so that `ps` does not show it. */
static void access_take_token(char *argument, struct argp_state *state)
{
    if (snprintf(given.token, sizeof(given.token), "%s", argument) >= (int)sizeof(given.token))
        argp_error(state, "the value of --auth-jwt-token is too long");
    memset(argument, 0, strlen(argument));
    access_set(ACCESS_AUTH_JWT_TOKEN, given.token, FROM_OPTION);
}

static void access_take_option(int index, char *argument, struct argp_state *state)
{
    char *copy = index == ACCESS_USER ? given.user : given.password;

    if (argument == NULL)
        access_set(index, "true", FROM_OPTION);
    else if (argument[0] == '\0' && index <= ACCESS_KEY)
        argp_error(state, "--%s is empty", shown_options[index].name);
    else if (index == ACCESS_AUTH_JWT_TOKEN)
        access_take_token(argument, state);
    else if (index != ACCESS_USER && index != ACCESS_PASSWORD)
        access_set(index, argument, FROM_OPTION);
    else if (password_input_argument(argument, copy) == NULL)
        access_set(index, copy, FROM_OPTION);
    else
        argp_error(state, "the value of --%s is too long", shown_options[index].name);
}

static bool access_bool(int index, bool value, struct argp_state *state)
{
    const struct access_value *set = &given.values[index];

    if (set->text == NULL || go_bool_parse(set->text, &value))
        return value;
    if (set->source == FROM_OPTION)
        argp_error(state, "--%s must be true or false", shown_options[index].name);
    else
        argp_error(state, "%s must be true or false",
                   access_variables[index][set->source == FROM_ETCDCTL]);
    return value;
}

/* ---- TLS ---- */

/* Returns the file that an option such as --cacert names, or NULL. Such a file overrides the one
 * in the folder of --certs. But it is ignored if --certs has the higher priority; see enum
 * access_source. */
static const char *access_file(int index)
{
    const struct access_value *folder = &given.values[ACCESS_CERTS], *file = &given.values[index];

    return folder->text == NULL || file->source >= folder->source ? file->text : NULL;
}

static void access_settle_tls(struct client_access *settled, struct argp_state *state)
{
    struct tls_settings *tls = &settled->tls;
    const char *folder = given.values[ACCESS_CERTS].text;
    char error_text[SENTENCE_BYTES];

    tls->label = "client";
    tls->ca_file = access_file(ACCESS_CACERT);
    tls->cert_file = access_file(ACCESS_CERT);
    tls->key_file = access_file(ACCESS_KEY);
    if (folder != NULL && tls_folder_client(&given.folder, folder, tls, error_text) != 0)
        argp_failure(state, argp_err_exit_status, 0, "%s", error_text);
    tls->skip_verify = access_bool(ACCESS_INSECURE_SKIP_TLS_VERIFY, false, state);
    if (tls->cert_file != NULL && tls->key_file == NULL)
        argp_error(state, "the certificate %s needs its key: add --key", tls->cert_file);
    if (tls->cert_file == NULL && tls->key_file != NULL)
        argp_error(state, "--key needs its certificate: add --cert");
    given.cert_file = tls->cert_file;
    given.key_file = tls->key_file;
    settled->wants_tls = !access_bool(ACCESS_INSECURE_TRANSPORT, true, state) ||
                         tls->ca_file != NULL || tls->cert_file != NULL;
    settled->only_skips_verify = tls->skip_verify && !settled->wants_tls;
    settled->wants_tls = settled->wants_tls || tls->skip_verify;
}

/* Advised commands get the options for TLS. They get no user, because many of them are for root. */
static void access_aim_advice(void)
{
    static const char *const names[] = {
        [ACCESS_CERTS] = "certs",
        [ACCESS_CACERT] = "cacert",
        [ACCESS_CERT] = "cert",
        [ACCESS_KEY] = "key",
        [ACCESS_INSECURE_TRANSPORT] = "insecure-transport=",
        [ACCESS_INSECURE_SKIP_TLS_VERIFY] = "insecure-skip-tls-verify="};

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        if (given.values[i].source == FROM_OPTION)
            advice_add_option(names[i], given.values[i].text);
}

/* ---- the user ---- */

bool client_access_common_name(char ret_name[static TLS_NAME_BYTES])
{
    struct tls_items chain = {0}, keys = {0};
    char error_text[SENTENCE_BYTES];
    int index = -1;

    if (given.cert_file != NULL &&
        tls_items_load(&chain, given.cert_file, TLS_ITEM_CERTIFICATE, error_text) == 0 &&
        tls_items_load(&keys, given.key_file, TLS_ITEM_KEY, error_text) == 0)
        index = tls_items_find(&chain, keys.keys[0]);
    if (index >= 0)
        (void)tls_certificate_common_name(sk_X509_value(chain.certificates, index), ret_name);
    tls_items_release(&chain);
    tls_items_release(&keys);
    return index >= 0;
}

/* Returns the password: from --password, from --user NAME:PASSWORD, or from a prompt.
 *
 * If a separate password is used, the whole value of --user is the name. So with NAME:PASSWORD,
 * a separate password of lower priority is ignored. Otherwise the password would become part of
 * the user's name, which servers log.
 */
static const char *access_find_password(struct argp_state *state)
{
    const struct access_value *password = &given.values[ACCESS_PASSWORD];
    char *colon = strchr(given.user, ':');
    const char *reason;

    if (password->text != NULL &&
        (colon == NULL || password->source >= given.values[ACCESS_USER].source))
        return password->text;
    if (colon != NULL) {
        *colon = '\0';
        return colon + 1;
    }
    reason = password_input_prompt("Password: ", given.password);
    if (reason != NULL)
        argp_failure(state, argp_err_exit_status, 0, "%s; set DECREE_PASSWORD, or add --password",
                     reason);
    return given.password;
}

static void access_settle_user(struct client_access *settled, struct argp_state *state)
{
    const struct access_value *user = &given.values[ACCESS_USER];
    const struct access_value *token = &given.values[ACCESS_AUTH_JWT_TOKEN];

    if (token->text != NULL && (user->text == NULL || token->source >= user->source)) {
        if (!client_token_is_usable(token->text))
            argp_error(state,
                       "the token is too long, or has a blank or a character outside of ASCII");
        settled->token = token->text;
        return;
    }
    if (user->text == NULL) {
        if (given.values[ACCESS_PASSWORD].text == given.password)
            argp_error(state, "--password needs --user");
        return;
    }
    if (user->source != FROM_OPTION &&
        snprintf(given.user, sizeof(given.user), "%s", user->text) >= (int)sizeof(given.user))
        argp_error(state, "the user's name is too long");
    client_login_init(&given.login, given.user, access_find_password(state));
    if (given.user[0] == '\0')
        argp_error(state, "--user has no name before its colon");
    settled->login = &given.login;
}

static void access_settle(struct client_access *settled, struct argp_state *state)
{
    for (int i = 0; i < ACCESS_COUNT; i++) {
        const char *(*lookup)(const char *) = i == ACCESS_USER || i == ACCESS_PASSWORD
                                                  ? environment_literal
                                                  : environment_setting;

        access_set(i, lookup(access_variables[i][0]), FROM_DECREE);
        access_set(i, lookup(access_variables[i][1]), FROM_ETCDCTL);
    }
    access_settle_tls(settled, state);
    access_aim_advice();
    access_settle_user(settled, state);
    settled->is_settled = true;
}

static error_t access_parse_option(int key, char *argument, struct argp_state *state)
{
    struct client_access *settled = state->input;
    int index = key - ACCESS_KEY_BASE;

    if (key == ARGP_KEY_SUCCESS && !settled->is_settled && !settled->is_unused)
        access_settle(settled, state);
    if (index < 0 || index >= ACCESS_COUNT)
        return ARGP_ERR_UNKNOWN;
    if (settled->is_settled)
        argp_error(state, "--%s belongs on the command line", shown_options[index].name);
    access_take_option(index, argument, state);
    return 0;
}

const struct argp client_access_argp = {.options = hidden_options, .parser = access_parse_option};
