/* SPDX-License-Identifier: MIT */
/* log_tls.c -- see log_tls.h. */
#include "log_tls.h"

#include <assert.h>
#include <string.h>

#include "open_ports.h"

#define KEY_FIRST 0x200
#define TEXT(index, name, word, help) [index] = {name, KEY_FIRST + (index), word, 0, help, 0}
#define SWITCH(index, name, help) \
    [index] = {name, KEY_FIRST + (index), "BOOL", OPTION_ARG_OPTIONAL, help, 0}

enum { CERTS, CLIENTS_PLAIN, PEERS_PLAIN, FIRST_OF_ETCD }; /* These are indexes into `values`. */

static const struct argp_option SETTINGS[LOG_TLS_SETTINGS + 1] = {
    TEXT(
        CERTS, "certs", "DIR",
        "This member's folder from `decree cert member`. Clients and members then need TLS and a certificate. "
        "Single options override its files"),
    SWITCH(CLIENTS_PLAIN, "client-allow-plaintext",
           "Also admit clients without TLS, while a cluster changes to TLS"),
    SWITCH(PEERS_PLAIN, "peer-allow-plaintext",
           "Also work with members without TLS, while a cluster changes to TLS"),
    TEXT(3, "cert-file", "FILE", "The certificate that clients see"),
    TEXT(4, "key-file", "FILE", "The key of --cert-file"),
    TEXT(5, "trusted-ca-file", "FILE", "Clients need a certificate of these CAs"),
    SWITCH(6, "client-cert-auth", "Clients need a certificate (default with --certs: true)"),
    TEXT(7, "client-crl-file", "FILE", "Revoked certificates of clients"),
    TEXT(8, "client-cert-allowed-hostname", "NAMES",
         "A client's certificate must be for one of these hosts"),
    TEXT(9, "peer-cert-file", "FILE", "The certificate that members see"),
    TEXT(10, "peer-key-file", "FILE", "The key of --peer-cert-file"),
    TEXT(11, "peer-trusted-ca-file", "FILE", "Members need a certificate of these CAs"),
    SWITCH(12, "peer-client-cert-auth", "Members need a certificate (default with --certs: true)"),
    TEXT(13, "peer-crl-file", "FILE", "Revoked certificates of members"),
    TEXT(14, "peer-cert-allowed-cn", "NAMES",
         "A member's certificate must have one of these common names"),
    TEXT(15, "peer-cert-allowed-hostname", "NAMES",
         "A member's certificate must be for one of these hosts"),
    TEXT(16, "cipher-suites", "NAMES", "Cipher suites of TLS 1.2"),
    TEXT(17, "tls-min-version", "VERSION", "TLS1.2 (default) or TLS1.3"),
    TEXT(18, "tls-max-version", "VERSION", "TLS1.2 or TLS1.3 (default)"),
};

const char *log_tls_set(struct log_tls *tls, const char *name, const char *value)
{
    size_t index = 0, size = strlen(value);

    while (index < LOG_TLS_SETTINGS && strcmp(SETTINGS[index].name, name) != 0)
        index++;
    if (index == LOG_TLS_SETTINGS)
        return "is unknown; decree log --help lists the names";
    if (SETTINGS[index].flags == OPTION_ARG_OPTIONAL && strcmp(value, "true") != 0 &&
        strcmp(value, "false") != 0)
        return "must be true or false";
    if (size == 0) /* a shell variable that is not set must not switch TLS off */
        return "must be a text that is not empty";
    if (size >= sizeof(tls->values[index]))
        return "is too long";
    if (tls->values[index][0] == '\0')
        memcpy(tls->values[index], value, size + 1);
    return NULL;
}

static error_t log_tls_parse_option(int key, char *argument, struct argp_state *state)
{
    struct log_tls *tls = state->input;
    size_t index = (size_t)key - KEY_FIRST;
    const char *mistake;

    if (index >= LOG_TLS_SETTINGS)
        return ARGP_ERR_UNKNOWN;
    tls->values[index][0] = '\0'; /* If an option is given twice, the last value counts. */
    mistake = log_tls_set(tls, SETTINGS[index].name, argument != NULL ? argument : "true");
    if (mistake != NULL)
        argp_error(state, "--%s %s", SETTINGS[index].name, mistake);
    return 0;
}

const struct argp log_tls_argp = {.options = SETTINGS, .parser = log_tls_parse_option};

static const char *log_tls_value(const struct log_tls *tls, size_t index)
{
    return tls->values[index][0] != '\0' ? tls->values[index] : NULL;
}

int log_tls_read(struct log_tls *tls, struct serve_tls_options *options, char *error_text)
{
    struct serve_flags given = {0};
    struct settings settings;
    const struct tls_flags flags = {.given = &given, .settings = &settings, .data_dir = ""};
    const char *notes[SETTING_COUNT];
    int error;

    given.values[FLAG(SETTING(certs), FLAG_OWN)] = log_tls_value(tls, CERTS);
    for (size_t i = FIRST_OF_ETCD; i < LOG_TLS_SETTINGS; i++) {
        unsigned flag = flag_find(SETTINGS[i].name, strlen(SETTINGS[i].name));

        assert(flag < FLAG_COUNT);
        given.values[flag] = log_tls_value(tls, i);
    }
    options->clients_allow_plain = strcmp(tls->values[CLIENTS_PLAIN], "true") == 0;
    options->peers_allow_plain = strcmp(tls->values[PEERS_PLAIN], "true") == 0;
    error = serve_flags_read(&given, &settings, notes, error_text);
    if (error == 0)
        error = tls_flags_read(&flags, TLS_SIDE_CLIENTS, &tls->client_paths, &options->clients,
                               error_text);
    if (error != 0)
        return error;
    return tls_flags_read(&flags, TLS_SIDE_PEERS, &tls->peer_paths, &options->peers, error_text);
}

int log_tls_check_ports(const struct serve_tls_options *options, const char *client_host,
                        const char *peer_host, char *error_text)
{
    struct open_side clients = {.is_allowed = options->clients_allow_plain};
    struct open_side peers = {.is_allowed = options->peers_allow_plain};

    open_side_add(&clients, client_host, !serve_tls_is_on(&options->clients));
    open_side_add(&peers, peer_host, !serve_tls_is_on(&options->peers));
    return open_ports_check(options, &clients, &peers, error_text);
}
