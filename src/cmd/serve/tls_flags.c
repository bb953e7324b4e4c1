/* SPDX-License-Identifier: MIT */
/* tls_flags.c -- see tls_flags.h. */
#include "tls_flags.h"

#include <stdio.h>
#include <string.h>

#include "serve_tls.h"
#include "tls_rules.h"

#define YEARS_MAX 100

struct side_names {
    const char *label;
    enum etcd_flag cert, key, ca, older_ca, cert_auth, crl, hostnames, automatic;
};

static const struct side_names SIDES[] = {
    [TLS_SIDE_CLIENTS] = {"client", ETCD_FLAG_CERT_FILE, ETCD_FLAG_KEY_FILE,
                          ETCD_FLAG_TRUSTED_CA_FILE, ETCD_FLAG_CA_FILE, ETCD_FLAG_CLIENT_CERT_AUTH,
                          ETCD_FLAG_CLIENT_CRL_FILE, ETCD_FLAG_CLIENT_CERT_ALLOWED_HOSTNAME,
                          ETCD_FLAG_AUTO_TLS},
    [TLS_SIDE_PEERS] = {"peer", ETCD_FLAG_PEER_CERT_FILE, ETCD_FLAG_PEER_KEY_FILE,
                        ETCD_FLAG_PEER_TRUSTED_CA_FILE, ETCD_FLAG_PEER_CA_FILE,
                        ETCD_FLAG_PEER_CLIENT_CERT_AUTH, ETCD_FLAG_PEER_CRL_FILE,
                        ETCD_FLAG_PEER_CERT_ALLOWED_HOSTNAME, ETCD_FLAG_PEER_AUTO_TLS},
};

int tls_flags_fail_without_certificate(enum tls_side side, const char *what, char *error_text)
{
    return sentence_fail(
        error_text, DECREE_INVALID,
        "%s needs a certificate for TLS: give --%s and --%s, or --certs; `decree cert` makes the files",
        what, etcd_flag_rows[SIDES[side].cert].name, etcd_flag_rows[SIDES[side].key].name);
}

/* ---- reading ---- */

static enum etcd_flag ca_flag(const struct etcd_flags *etcd, enum tls_side side)
{
    return etcd_flags_given(etcd, SIDES[side].ca) ? SIDES[side].ca : SIDES[side].older_ca;
}

static void read_side_flags(const struct tls_flags *flags, enum tls_side side,
                            struct tls_settings *settings)
{
    const struct side_names *names = &SIDES[side];
    const struct etcd_flags *etcd = flags->etcd;

    *settings = (struct tls_settings){
        .label = names->label,
        .cert_file = etcd_flags_text(etcd, names->cert),
        .key_file = etcd_flags_text(etcd, names->key),
        .ca_file = etcd_flags_text(etcd, ca_flag(etcd, side)),
        .crl_file = etcd_flags_text(etcd, names->crl),
        .client_cert_auth = etcd_flags_is_on(etcd, names->cert_auth, flags->certs != NULL),
        .allowed_hostnames = etcd_flags_text(etcd, names->hostnames),
        .cipher_suites = etcd_flags_text(etcd, ETCD_FLAG_CIPHER_SUITES),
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
    /* The folder's CA alone would still demand certificates. */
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
    int64_t years = 0;
    int error;

    if (flags->data_dir[0] == '\0' || size >= PATH_MAX)
        return sentence_fail(error_text, DECREE_INVALID,
                             "the data directory's name is missing or too long");
    error = etcd_flags_number_within(flags->etcd, ETCD_FLAG_SELF_SIGNED_CERT_VALIDITY, 1, YEARS_MAX,
                                     &years, error_text);
    settings->auto_folder = folder;
    settings->auto_years = (uint32_t)years;
    return error;
}

static void read_peer_flags(const struct etcd_flags *etcd, struct tls_settings *settings)
{
    settings->client_cert_file = etcd_flags_text(etcd, ETCD_FLAG_PEER_CLIENT_CERT_FILE);
    settings->client_key_file = etcd_flags_text(etcd, ETCD_FLAG_PEER_CLIENT_KEY_FILE);
    settings->allowed_common_names = etcd_flags_text(etcd, ETCD_FLAG_PEER_CERT_ALLOWED_CN);
    settings->skip_verify = settings->auto_folder != NULL;
}

static int read_tls_version(const struct etcd_flags *etcd, enum etcd_flag flag,
                            enum tls_version *ret_version, char *error_text)
{
    const char *text = etcd_flags_text(etcd, flag);
    char label[ETCD_FLAG_LABEL_BYTES];

    if (text == NULL)
        return 0;
    if (strcmp(text, "TLS1.2") != 0 && strcmp(text, "TLS1.3") != 0)
        return sentence_fail(error_text, DECREE_INVALID,
                             "%s must be TLS1.2 or TLS1.3, not '%.100s'",
                             etcd_flags_label(etcd, flag, label), text);
    *ret_version = strcmp(text, "TLS1.2") == 0 ? TLS_VERSION_1_2 : TLS_VERSION_1_3;
    return 0;
}

static int read_tls_versions(const struct etcd_flags *etcd, struct tls_settings *settings,
                             char *error_text)
{
    int error = read_tls_version(etcd, ETCD_FLAG_TLS_MIN_VERSION, &settings->version_min,
                                 error_text);

    if (error == 0)
        error = read_tls_version(etcd, ETCD_FLAG_TLS_MAX_VERSION, &settings->version_max,
                                 error_text);
    if (error != 0 || settings->version_min != TLS_VERSION_1_3)
        return error;
    if (settings->version_max == TLS_VERSION_1_2)
        return sentence_fail(error_text, DECREE_INVALID,
                             "--tls-min-version is above --tls-max-version");
    if (settings->cipher_suites != NULL)
        return sentence_fail(
            error_text, DECREE_INVALID,
            "--cipher-suites applies only to TLS 1.2, which --tls-min-version excludes; remove one of them");
    return 0;
}

/* ---- checking ---- */

static int check_flag_pair(const struct etcd_flags *etcd, enum etcd_flag cert, enum etcd_flag key,
                           char *error_text)
{
    bool has_cert = etcd_flags_given(etcd, cert);
    char label[ETCD_FLAG_LABEL_BYTES];

    if (has_cert == etcd_flags_given(etcd, key))
        return 0;
    return sentence_fail(error_text, DECREE_INVALID,
                         "%s needs --%s: TLS takes a certificate and its key",
                         etcd_flags_label(etcd, has_cert ? cert : key, label),
                         etcd_flag_rows[has_cert ? key : cert].name);
}

/* Returns a flag that concerns the other side's certificate, or ETCD_FLAG_COUNT. */
static enum etcd_flag find_rule_flag(const struct etcd_flags *etcd, enum tls_side side,
                                     const struct tls_settings *settings)
{
    if (settings->ca_file != NULL)
        return ca_flag(etcd, side);
    if (settings->client_cert_auth)
        return SIDES[side].cert_auth;
    if (settings->crl_file != NULL)
        return SIDES[side].crl;
    if (settings->allowed_hostnames != NULL)
        return SIDES[side].hostnames;
    return settings->allowed_common_names != NULL ? ETCD_FLAG_PEER_CERT_ALLOWED_CN
                                                  : ETCD_FLAG_COUNT;
}

static int check_rules_apply(const struct etcd_flags *etcd, enum tls_side side,
                             const struct tls_settings *settings, char *error_text)
{
    enum etcd_flag flag = find_rule_flag(etcd, side, settings);
    char label[ETCD_FLAG_LABEL_BYTES];

    if (flag == ETCD_FLAG_COUNT)
        return 0;
    etcd_flags_label(etcd, flag, label);
    if (!serve_tls_is_on(settings))
        return tls_flags_fail_without_certificate(side, label, error_text);
    if (settings->skip_verify)
        return sentence_fail(
            error_text, DECREE_INVALID,
            "%s cannot check the self-signed certificates of --peer-auto-tls; remove it, or make certificates with `decree cert`",
            label);
    if (settings->ca_file == NULL && !settings->client_cert_auth)
        return sentence_fail(error_text, DECREE_INVALID,
                             "%s needs --%s: without it the port asks for no certificate", label,
                             etcd_flag_rows[SIDES[side].ca].name);
    return 0;
}

/* Sample files spell out etcd's default, false. So only the command line can lift the demand of --certs. */
static int check_certs_demand(const struct etcd_flags *etcd, char *error_text)
{
    const enum etcd_flag flag = ETCD_FLAG_CLIENT_CERT_AUTH;

    if (etcd_flags_is_on(etcd, flag, true) || !(etcd->from_file || etcd->from_variable[flag]))
        return 0;
    return sentence_fail(
        error_text, DECREE_INVALID,
        "--certs demands certificates of clients, but %s is false; remove that setting, or name single files instead of --certs",
        etcd->from_file ? "client-cert-auth in the configuration file" : "ETCD_CLIENT_CERT_AUTH");
}

static int check_peer_flags(const struct etcd_flags *etcd, const struct tls_settings *settings,
                            char *error_text)
{
    if (settings->allowed_common_names != NULL && settings->allowed_hostnames != NULL)
        return sentence_fail(
            error_text, DECREE_INVALID,
            "--peer-cert-allowed-cn and --peer-cert-allowed-hostname exclude each other; give only one of them");
    if (settings->client_cert_file != NULL && settings->cert_file == NULL)
        return tls_flags_fail_without_certificate(
            TLS_SIDE_PEERS, "a member with --peer-client-cert-file also", error_text);
    return check_flag_pair(etcd, ETCD_FLAG_PEER_CLIENT_CERT_FILE, ETCD_FLAG_PEER_CLIENT_KEY_FILE,
                           error_text);
}

int tls_flags_read(const struct tls_flags *flags, enum tls_side side, struct tls_paths *paths,
                   struct tls_settings *settings, char *error_text)
{
    const struct etcd_flags *etcd = flags->etcd;
    int error;

    read_side_flags(flags, side, settings);
    if (flags->certs != NULL)
        error = read_certs_folder(flags->certs, side, &paths->folder, settings, error_text);
    else
        error = check_flag_pair(etcd, SIDES[side].cert, SIDES[side].key, error_text);
    if (error == 0 && settings->cert_file == NULL &&
        etcd_flags_is_on(etcd, SIDES[side].automatic, false))
        error = read_self_signed(flags, paths->auto_folder, settings, error_text);
    if (error == 0 && side == TLS_SIDE_PEERS) {
        read_peer_flags(etcd, settings);
        error = check_peer_flags(etcd, settings, error_text);
    }
    if (error == 0)
        error = read_tls_versions(etcd, settings, error_text);
    if (error == 0 && settings->cipher_suites != NULL)
        error = tls_rules_check_ciphers(settings->cipher_suites, error_text);
    if (error == 0 && side == TLS_SIDE_CLIENTS && flags->certs != NULL)
        error = check_certs_demand(etcd, error_text);
    return error == 0 ? check_rules_apply(etcd, side, settings, error_text) : error;
}
