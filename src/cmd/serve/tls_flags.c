/* SPDX-License-Identifier: MIT */
/* tls_flags.c -- turns the flags for TLS into settings, and checks them; see tls_flags.h. */
#include "tls_flags.h"

#include <stdio.h>
#include <string.h>

#include "serve_tls.h"
#include "tls_rules.h"

struct side_names {
    const char *label;
    enum setting cert, key, ca, cert_auth, crl, hostnames, automatic;
};

static const struct side_names SIDES[] = {
    [TLS_SIDE_CLIENTS] = {"client", SETTING(cert_file), SETTING(key_file), SETTING(ca_file),
                          SETTING(cert_auth), SETTING(crl_file), SETTING(hostnames),
                          SETTING(auto_tls)},
    [TLS_SIDE_PEERS] = {"peer", SETTING(peer_cert_file), SETTING(peer_key_file),
                        SETTING(peer_ca_file), SETTING(peer_cert_auth), SETTING(peer_crl_file),
                        SETTING(peer_hostnames), SETTING(peer_auto_tls)},
};

int tls_flags_fail_without_certificate(enum tls_side side, const char *what, char *error_text)
{
    return sentence_fail(
        error_text, DECREE_INVALID,
        "%s needs a certificate for TLS: give --%s and --%s, or --certs; `decree cert` makes the files",
        what, flag_rows[SIDES[side].cert].etcd, flag_rows[SIDES[side].key].etcd);
}

/* ---- reading ---- */

static enum tls_version tls_version_of(const char *text)
{
    return strcmp(text, "TLS1.2") == 0 ? TLS_VERSION_1_2 : TLS_VERSION_1_3;
}

static void read_side_flags(const struct tls_flags *flags, enum tls_side side,
                            struct tls_settings *settings)
{
    const struct side_names *names = &SIDES[side];

    *settings = (struct tls_settings){
        .label = names->label,
        .cert_file = setting_text(flags->given, names->cert),
        .key_file = setting_text(flags->given, names->key),
        .ca_file = setting_text(flags->given, names->ca),
        .crl_file = setting_text(flags->given, names->crl),
        .client_cert_auth = setting_number(flags->given, names->cert_auth,
                                           flags->settings->certs != NULL) != 0,
        .allowed_hostnames = setting_text(flags->given, names->hostnames),
        .cipher_suites = flags->settings->cipher_suites,
        .version_min = tls_version_of(flags->settings->tls_version_min),
        .version_max = tls_version_of(flags->settings->tls_version_max),
    };
}

static int read_certs_folder(const char *path, enum tls_side side, struct tls_folder *folder,
                             struct tls_settings *settings, char *error_text)
{
    const struct tls_settings given = *settings;
    int error;

    if (side == TLS_SIDE_PEERS)
        return tls_folder_member(folder, path, NULL, settings, error_text);
    error = tls_folder_member(folder, path, settings, NULL, error_text);
    settings->client_cert_auth = given.client_cert_auth;
    /* A CA file makes the port demand client certificates. So if client_cert_auth is off, drop
     * the CA that --certs has supplied. */
    if (!given.client_cert_auth && given.ca_file == NULL) {
        settings->ca_file = NULL;
        settings->crl_file = given.crl_file;
    }
    return error;
}

static int read_self_signed(const struct tls_flags *flags, char *folder,
                            struct tls_settings *settings, char *error_text)
{
    int size = snprintf(folder, PATH_MAX, "%s/fixtures/%s", flags->data_dir, settings->label);

    if (flags->data_dir[0] == '\0' || size >= PATH_MAX)
        return sentence_fail(error_text, DECREE_INVALID,
                             "the data directory's name is missing or too long");
    settings->auto_folder = folder;
    settings->auto_years = flags->settings->auto_tls_years;
    return setting_check(flags->given, SETTING(auto_tls_years), error_text);
}

static void read_peer_flags(const struct settings *given, struct tls_settings *settings)
{
    settings->client_cert_file = given->peer_client_cert_file;
    settings->client_key_file = given->peer_client_key_file;
    settings->allowed_common_names = given->peer_common_names;
    settings->skip_verify = settings->auto_folder != NULL;
}

/* ---- checking ---- */

static int check_tls_versions(const struct tls_settings *settings, char *error_text)
{
    if (settings->version_min > settings->version_max)
        return sentence_fail(error_text, DECREE_INVALID,
                             "--tls-min-version is above --tls-max-version");
    if (settings->version_min == TLS_VERSION_1_3 && settings->cipher_suites != NULL)
        return sentence_fail(
            error_text, DECREE_INVALID,
            "--cipher-suites applies only to TLS 1.2, which --tls-min-version excludes; remove one of them");
    return 0;
}

static int check_flag_pair(const struct serve_flags *flags, enum setting cert, enum setting key,
                           char *error_text)
{
    bool has_cert = setting_text(flags, cert) != NULL;

    if (has_cert == (setting_text(flags, key) != NULL))
        return 0;
    return sentence_fail(
        error_text, DECREE_INVALID, "%s needs --%s: TLS takes a certificate and its key",
        setting_label(flags, has_cert ? cert : key).text, flag_rows[has_cert ? key : cert].etcd);
}

/* Returns a flag that is set and asks for a check of the remote side's certificate. Returns
 * SETTING_COUNT if no such flag is set. */
static enum setting find_rule_flag(enum tls_side side, const struct tls_settings *settings)
{
    if (settings->ca_file != NULL)
        return SIDES[side].ca;
    if (settings->client_cert_auth)
        return SIDES[side].cert_auth;
    if (settings->crl_file != NULL)
        return SIDES[side].crl;
    if (settings->allowed_hostnames != NULL)
        return SIDES[side].hostnames;
    return settings->allowed_common_names != NULL ? SETTING(peer_common_names) : SETTING_COUNT;
}

static int check_rules_apply(const struct serve_flags *flags, enum tls_side side,
                             const struct tls_settings *settings, char *error_text)
{
    enum setting flag = find_rule_flag(side, settings);
    struct flag_label label;

    if (flag == SETTING_COUNT)
        return 0;
    label = setting_label(flags, flag);
    if (!serve_tls_is_on(settings))
        return tls_flags_fail_without_certificate(side, label.text, error_text);
    if (settings->skip_verify)
        return sentence_fail(
            error_text, DECREE_INVALID,
            "%s cannot check the self-signed certificates of --peer-auto-tls; remove it, or make certificates with `decree cert`",
            label.text);
    if (settings->ca_file == NULL && !settings->client_cert_auth)
        return sentence_fail(error_text, DECREE_INVALID,
                             "%s needs --%s: without it the port asks for no certificate",
                             label.text, flag_rows[SIDES[side].ca].etcd);
    return 0;
}

/* --certs demands client certificates. This fails if the configuration file or an environment
 * variable switches that demand off. Such a setting may be unintended, because sample files
 * spell out etcd's default, false. Only the command line may switch the demand off. */
static int check_certs_demand(const struct serve_flags *flags, char *error_text)
{
    bool is_variable = flags->from_variable[setting_flag(flags, SETTING(cert_auth))];

    if (setting_number(flags, SETTING(cert_auth), true) != 0 ||
        (flags->file == NULL && !is_variable))
        return 0;
    return sentence_fail(
        error_text, DECREE_INVALID,
        "--certs demands certificates of clients, but %s is false; remove that setting, or name single files instead of --certs",
        flags->file != NULL ? "client-cert-auth in the configuration file"
                            : "ETCD_CLIENT_CERT_AUTH");
}

static int check_peer_flags(const struct serve_flags *flags, const struct tls_settings *settings,
                            char *error_text)
{
    if (settings->allowed_common_names != NULL && settings->allowed_hostnames != NULL)
        return sentence_fail(
            error_text, DECREE_INVALID,
            "--peer-cert-allowed-cn and --peer-cert-allowed-hostname exclude each other; give only one of them");
    if (settings->client_cert_file != NULL && settings->cert_file == NULL)
        return tls_flags_fail_without_certificate(
            TLS_SIDE_PEERS, "a member with --peer-client-cert-file also", error_text);
    return check_flag_pair(flags, SETTING(peer_client_cert_file), SETTING(peer_client_key_file),
                           error_text);
}

int tls_flags_read(const struct tls_flags *flags, enum tls_side side, struct tls_paths *paths,
                   struct tls_settings *settings, char *error_text)
{
    const char *certs = flags->settings->certs;
    int error;

    read_side_flags(flags, side, settings);
    if (certs != NULL)
        error = read_certs_folder(certs, side, &paths->folder, settings, error_text);
    else
        error = check_flag_pair(flags->given, SIDES[side].cert, SIDES[side].key, error_text);
    if (error == 0 && settings->cert_file == NULL &&
        setting_number(flags->given, SIDES[side].automatic, false) != 0)
        error = read_self_signed(flags, paths->auto_folder, settings, error_text);
    if (error == 0 && side == TLS_SIDE_PEERS) {
        read_peer_flags(flags->settings, settings);
        error = check_peer_flags(flags->given, settings, error_text);
    }
    if (error == 0)
        error = check_tls_versions(settings, error_text);
    if (error == 0 && settings->cipher_suites != NULL)
        error = tls_rules_check_ciphers(settings->cipher_suites, error_text);
    if (error == 0 && side == TLS_SIDE_CLIENTS && certs != NULL)
        error = check_certs_demand(flags->given, error_text);
    return error == 0 ? check_rules_apply(flags->given, side, settings, error_text) : error;
}
