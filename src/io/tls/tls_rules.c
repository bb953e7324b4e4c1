/* SPDX-License-Identifier: MIT */
/* tls_rules.c -- see tls_rules.h. */
#include "tls_rules.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include <decree/error.h>

#include "sentence.h"
#include "tls_list.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define AUTO_YEARS_MAX 1000u
#define DEFAULT_CIPHERS "ECDHE+AESGCM+AES128:ECDHE+AESGCM:ECDHE+CHACHA20"

/* All cipher suites that Go knows, the best first. A suite without an OpenSSL name is accepted in
 * the settings, but has no effect. These are the three suites of TLS 1.3, which are always used,
 * and the suites with RC4 or 3DES, which are broken. */
static const struct {
    const char *go, *openssl;
} cipher_names[] = {
    {"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "ECDHE-ECDSA-AES128-GCM-SHA256"},
    {"TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "ECDHE-RSA-AES128-GCM-SHA256"},
    {"TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", "ECDHE-ECDSA-AES256-GCM-SHA384"},
    {"TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", "ECDHE-RSA-AES256-GCM-SHA384"},
    {"TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256", "ECDHE-ECDSA-CHACHA20-POLY1305"},
    {"TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305", "ECDHE-ECDSA-CHACHA20-POLY1305"},
    {"TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256", "ECDHE-RSA-CHACHA20-POLY1305"},
    {"TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305", "ECDHE-RSA-CHACHA20-POLY1305"},
    {"TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256", "ECDHE-ECDSA-AES128-SHA256"},
    {"TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256", "ECDHE-RSA-AES128-SHA256"},
    {"TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA", "ECDHE-ECDSA-AES128-SHA"},
    {"TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA", "ECDHE-RSA-AES128-SHA"},
    {"TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA", "ECDHE-ECDSA-AES256-SHA"},
    {"TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA", "ECDHE-RSA-AES256-SHA"},
    {"TLS_RSA_WITH_AES_128_GCM_SHA256", "AES128-GCM-SHA256"},
    {"TLS_RSA_WITH_AES_256_GCM_SHA384", "AES256-GCM-SHA384"},
    {"TLS_RSA_WITH_AES_128_CBC_SHA256", "AES128-SHA256"},
    {"TLS_RSA_WITH_AES_128_CBC_SHA", "AES128-SHA"},
    {"TLS_RSA_WITH_AES_256_CBC_SHA", "AES256-SHA"},
    {"TLS_AES_128_GCM_SHA256", NULL},
    {"TLS_AES_256_GCM_SHA384", NULL},
    {"TLS_CHACHA20_POLY1305_SHA256", NULL},
    {"TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA", NULL},
    {"TLS_RSA_WITH_3DES_EDE_CBC_SHA", NULL},
    {"TLS_ECDHE_ECDSA_WITH_RC4_128_SHA", NULL},
    {"TLS_ECDHE_RSA_WITH_RC4_128_SHA", NULL},
    {"TLS_RSA_WITH_RC4_128_SHA", NULL},
};

static int rules_check_cipher(const char *name, char *error_text)
{
    const char *example = cipher_names[0].go;

    for (size_t i = 0; i < COUNT(cipher_names); i++) {
        if (strcmp(name, cipher_names[i].go) == 0)
            return 0;
        if (cipher_names[i].openssl != NULL && strcmp(name, cipher_names[i].openssl) == 0)
            example = cipher_names[i].go;
    }
    return sentence_fail(error_text, DECREE_INVALID,
                         "the cipher suite %s is unknown: use Go's names, such as %s", name,
                         example);
}

int tls_rules_check_ciphers(const char *list, char *error_text)
{
    char name[TLS_ENTRY_BYTES];

    while (tls_list_next(&list, name))
        if (rules_check_cipher(name, error_text) != 0)
            return DECREE_INVALID;
    return 0;
}

static int rules_choose_ciphers(struct tls_rules *rules, char *error_text)
{
    struct tls_settings *settings = &rules->settings;
    size_t used = 0;

    if (tls_rules_check_ciphers(settings->cipher_suites, error_text) != 0)
        return DECREE_INVALID;
    if (settings->version_min == TLS_VERSION_1_3)
        return sentence_fail(
            error_text, DECREE_INVALID,
            "cipher suites cannot be configured when only TLS1.3 is enabled: remove the list, or allow TLS1.2");
    for (size_t i = 0; i < COUNT(cipher_names); i++) {
        if (cipher_names[i].openssl != NULL &&
            tls_list_has(settings->cipher_suites, cipher_names[i].go))
            used += (size_t)snprintf(rules->ciphers + used, TLS_CIPHERS_BYTES - used,
                                     "%s:", cipher_names[i].openssl);
        assert(used < TLS_CIPHERS_BYTES);
    }
    if (used == 0 && settings->version_max == TLS_VERSION_1_2)
        return sentence_fail(
            error_text, DECREE_INVALID,
            "none of the cipher suites is supported for TLS1.2: add one such as %s",
            cipher_names[0].go);
    if (used == 0)
        settings->version_min = TLS_VERSION_1_3;
    return 0;
}

static bool rules_keep(struct tls_rules *rules, const char *text, const char *ending,
                       const char **ret_copy)
{
    char *copy;

    assert(rules->string_count < TLS_RULES_STRINGS_MAX);
    if (asprintf(&copy, "%s%s", text, ending) < 0)
        return false;
    rules->strings[rules->string_count++] = copy;
    *ret_copy = copy;
    return true;
}

static bool rules_copy_strings(struct tls_rules *rules)
{
    struct tls_settings *own = &rules->settings;
    const char **fields[] = {
        &own->label,
        &own->cert_file,
        &own->key_file,
        &own->client_cert_file,
        &own->client_key_file,
        &own->ca_file,
        &own->ca_label,
        &own->crl_file,
        &own->server_name,
        &own->allowed_common_names,
        &own->allowed_hostnames,
        &own->cipher_suites,
        &own->auto_folder,
        &own->auto_hosts,
    };

    for (size_t i = 0; i < COUNT(fields); i++) {
        if (*fields[i] == NULL || **fields[i] == '\0')
            *fields[i] = NULL;
        else if (!rules_keep(rules, *fields[i], "", fields[i]))
            return false;
    }
    if (own->cert_file != NULL || own->key_file != NULL)
        own->auto_folder = NULL;
    return own->auto_folder == NULL ||
           (rules_keep(rules, own->auto_folder, "/cert.pem", &own->cert_file) &&
            rules_keep(rules, own->auto_folder, "/key.pem", &own->key_file));
}

static void rules_fill_defaults(struct tls_rules *rules)
{
    struct tls_settings *settings = &rules->settings;

    if (settings->label == NULL)
        settings->label = "client";
    if (settings->version_min == 0)
        settings->version_min = TLS_VERSION_1_2;
    if (settings->version_max == 0)
        settings->version_max = TLS_VERSION_1_3;
    if (settings->auto_years == 0)
        settings->auto_years = 1;
    if (settings->auto_years > AUTO_YEARS_MAX)
        settings->auto_years = AUTO_YEARS_MAX;
    rules->verifies_clients = settings->client_cert_auth || settings->ca_file != NULL;
    rules->verifies_servers = !settings->skip_verify && settings->auto_folder == NULL;
}

static const char *rules_find_conflict(const struct tls_rules *rules)
{
    const struct tls_settings *settings = &rules->settings;

    if ((settings->cert_file == NULL) != (settings->key_file == NULL) ||
        (settings->client_cert_file == NULL) != (settings->client_key_file == NULL))
        return "a certificate file and its key file belong together: name both, even if they are one file";
    if (settings->version_min > settings->version_max)
        return "the minimum version of TLS is above the maximum version";
    if (settings->allowed_common_names != NULL && settings->allowed_hostnames != NULL)
        return "allowed common names and allowed host names are mutually exclusive: give one list";
    if ((settings->allowed_common_names != NULL || settings->allowed_hostnames != NULL) &&
        !rules->verifies_clients)
        return "allowed names need verified certificates: name a CA file too";
    return NULL;
}

int tls_rules_init(struct tls_rules *rules, const struct tls_settings *settings, char *error_text)
{
    const char *conflict;

    *rules = (struct tls_rules){.settings = *settings, .ciphers = DEFAULT_CIPHERS};
    if (!rules_copy_strings(rules))
        return sentence_explain(error_text, DECREE_NOMEM);
    rules_fill_defaults(rules);
    conflict = rules_find_conflict(rules);
    if (conflict != NULL)
        return sentence_fail(error_text, DECREE_INVALID, "%s", conflict);
    return rules->settings.cipher_suites != NULL ? rules_choose_ciphers(rules, error_text) : 0;
}

void tls_rules_release(struct tls_rules *rules)
{
    while (rules->string_count > 0)
        free(rules->strings[--rules->string_count]);
}
