/* SPDX-License-Identifier: MIT */
/* tls_fitness.c -- see tls_fitness.h. The certificates are taken from a TLS session that is made
 * only for this purpose. They cannot be read from their files again, because a file may be a
 * pipe. */
#include "tls_fitness.h"

#include <string.h>

#include <openssl/x509v3.h>

#include "sentence.h"
#include "tls_session_inside.h"

/* Returns a reference to the context's present certificates. Returns NULL if they are self-signed
 * ones from auto_folder, which need no check, or if memory runs out. */
static struct tls_set *fitness_hold_set(struct tls_context *context)
{
    SSL *session = tls_session_accept(context, false);
    struct tls_set *set;

    if (session == NULL)
        return NULL;
    set = tls_session_state(session)->set;
    set = set->rules->settings.auto_folder == NULL ? tls_set_hold(set) : NULL;
    SSL_free(session);
    return set;
}

static void fitness_warn(const struct tls_set *set, const SSL_CTX *side, const char *reason)
{
    const struct tls_settings *settings = &set->rules->settings;
    bool is_second = side == set->connecting && settings->client_cert_file != NULL;
    char path[SENTENCE_BYTES];

    (void)snprintf(path, sizeof(path), "%s",
                   is_second ? settings->client_cert_file : settings->cert_file);
    tls_text_clean(path);
    log_warn(settings->logger, "certificate_unfit", "side=%s file=\"%s\" reason=\"%s\"",
             settings->label, path, reason);
}

static const char *fitness_usage_name(uint32_t usage)
{
    if ((usage & XKU_SSL_SERVER) != 0)
        return "serverAuth";
    return (usage & XKU_SSL_CLIENT) != 0 ? "clientAuth" : "no use for TLS";
}

static void fitness_check_usage(const struct tls_set *set, const SSL_CTX *side, uint32_t needed)
{
    uint32_t usage = X509_get_extended_key_usage(SSL_CTX_get0_certificate(side));
    char reason[SENTENCE_BYTES];

    if (tls_certificate_has_usage(SSL_CTX_get0_certificate(side), needed))
        return;
    (void)snprintf(reason, sizeof(reason), "the extended key usage has %s, but needs %s",
                   fitness_usage_name(usage), fitness_usage_name(needed));
    fitness_warn(set, side, reason);
}

void tls_fitness_check(struct tls_context *context, bool is_peer)
{
    struct tls_set *set = fitness_hold_set(context);

    if (set == NULL)
        return;
    if (tls_words_hosts(SSL_CTX_get0_certificate(set->accepting)).text[0] == '\0')
        fitness_warn(
            set, set->accepting,
            "the certificate has no subject alternative name for a host, but needs one for each host "
            "that others connect to; the common name does not count");
    fitness_check_usage(set, set->accepting, XKU_SSL_SERVER);
    if (is_peer && set->rules->verifies_clients)
        fitness_check_usage(set, set->connecting, XKU_SSL_CLIENT);
    tls_set_drop(set);
}

static bool fitness_is_wildcard(const char *host)
{
    static const uint8_t zeros[16];
    uint8_t address[16];
    size_t size = tls_host_address(host, address);

    return size > 0 && memcmp(address, zeros, size) == 0;
}

void tls_fitness_check_host(struct tls_context *context, const char *host)
{
    struct tls_set *set = fitness_is_wildcard(host) ? NULL : fitness_hold_set(context);
    char reason[SENTENCE_BYTES];
    struct tls_words hosts;
    X509 *leaf;

    if (set == NULL)
        return;
    leaf = SSL_CTX_get0_certificate(set->accepting);
    hosts = tls_words_hosts(leaf);
    if (hosts.text[0] != '\0' && !tls_certificate_is_for(leaf, host)) {
        (void)snprintf(
            reason, sizeof(reason),
            "the certificate is for %s, but needs the advertised host %s as a subject alternative name",
            hosts.text, tls_words_of(host).text);
        fitness_warn(set, set->accepting, reason);
    }
    tls_set_drop(set);
}
