/* SPDX-License-Identifier: MIT */
/* serve_tls.c -- sets up and reloads a member's TLS for clients and for peers; see serve_tls.h. */
#include "serve_tls.h"

#include <assert.h>
#include <stddef.h>

#include "sentence.h"
#include "tls_certificate.h"
#include "tls_fitness.h"

static void warn_of_side(const struct tls_settings *settings, const struct tls_policy *policy,
                         const struct logger *logger)
{
    if (policy->allows_plain)
        log_warn(
            logger, "plaintext_allowed",
            "side=%s reason=\"the port admits connections without TLS and without a certificate\" "
            "hint=\"when all use TLS, start without --%s-allow-plaintext and without http:// addresses\"",
            settings->label, settings->label);
    if (settings->client_cert_auth && settings->ca_file == NULL)
        log_warn(logger, "system_cas_trusted",
                 "side=%s reason=\"without a CA file, a certificate of any public CA passes\"",
                 settings->label);
}

static void warn_of_peers(const struct serve_tls *tls, const struct tls_settings *peers,
                          const struct logger *logger)
{
    if (tls->clients.context == NULL && tls->peers.context == NULL)
        return;
    if (tls->peers.context == NULL || (peers->ca_file == NULL && !peers->client_cert_auth))
        log_warn(
            logger, "peers_not_verified",
            "reason=\"the peer port demands no certificate, so any program that reaches it can read and write all data\" "
            "hint=\"give --certs, or peer certificates with --peer-trusted-ca-file\"");
    else if (tls->peers_admit_clients)
        log_warn(
            logger, "ca_shared",
            "reason=\"clients and members have the same CA, so a client's certificate also opens the peer port\" "
            "hint=\"use two CAs, or --peer-cert-allowed-cn\"");
}

static void warn_of_spare(const struct tls_settings *settings, char *reason)
{
    tls_text_clean(reason);
    log_warn(
        settings->logger, "certificate_unused",
        "side=%s reason=\"%.800s\" effect=\"no URL of this side has https, so it runs without TLS\"",
        settings->label, reason);
}

static int open_side(const struct tls_settings *settings, struct tls_context **ret_context,
                     char *error_text)
{
    const struct tls_settings trust = {
        .label = settings->label, .ca_file = settings->ca_file, .crl_file = settings->crl_file};
    struct tls_context *trial = NULL;
    int error = 0;

    if (settings->auto_folder != NULL && (trust.ca_file != NULL || trust.crl_file != NULL))
        error = tls_context_open(&trial, &trust, error_text);
    tls_context_free(trial);
    return error == 0 ? tls_context_open(ret_context, settings, error_text) : error;
}

int serve_tls_open(struct serve_tls *tls, const struct serve_tls_options *options,
                   const struct logger *logger, char *error_text)
{
    struct tls_settings settings[] = {options->clients, options->peers};
    struct tls_policy *policies[] = {&tls->clients, &tls->peers};
    const bool is_spare[] = {options->clients_are_spare, options->peers_are_spare};
    /* If only one of the two contexts generates a self-signed certificate, that context is
     * opened last. So no certificate is written until all given files have proved usable. */
    size_t first = options->clients.auto_folder != NULL && options->peers.auto_folder == NULL;

    *tls = (struct serve_tls){.clients.allows_plain = options->clients_allow_plain,
                              .peers.allows_plain = options->peers_allow_plain};
    for (size_t i = 0; i < 2; i++) {
        size_t side = (first + i) % 2;
        int error;

        if (!serve_tls_is_on(&settings[side]))
            continue;
        settings[side].logger = logger;
        error = open_side(&settings[side], &policies[side]->context, error_text);
        if (error != 0 && error != DECREE_NOMEM && is_spare[side]) {
            warn_of_spare(&settings[side], error_text);
            policies[side]->allows_plain = false;
            continue;
        }
        if (error != 0) {
            serve_tls_release(tls);
            return error;
        }
        warn_of_side(&settings[side], policies[side], logger);
        tls_fitness_check(policies[side]->context, policies[side] == &tls->peers);
    }
    tls->peers_admit_clients = tls->clients.context != NULL && tls->peers.context != NULL &&
                               options->peers.allowed_common_names == NULL &&
                               options->peers.allowed_hostnames == NULL &&
                               tls_context_shares_ca(tls->clients.context, tls->peers.context);
    warn_of_peers(tls, &options->peers, logger);
    return 0;
}

int serve_tls_watch(struct serve_tls *tls, uv_loop_t *loop)
{
    struct tls_context *contexts[] = {tls->clients.context, tls->peers.context};

    for (size_t i = 0; i < 2; i++) {
        assert(tls->watches[i] == NULL);
        if (contexts[i] == NULL)
            continue;
        tls->watches[i] = tls_watch_start(loop, contexts[i]);
        if (tls->watches[i] == NULL)
            return DECREE_NOMEM;
    }
    return 0;
}

void serve_tls_reload(struct serve_tls *tls)
{
    for (size_t i = 0; i < 2; i++)
        if (tls->watches[i] != NULL)
            tls_watch_check(tls->watches[i]);
}

void serve_tls_unwatch(struct serve_tls *tls)
{
    for (size_t i = 0; i < 2; i++) {
        if (tls->watches[i] != NULL)
            tls_watch_close(tls->watches[i], NULL, NULL);
        tls->watches[i] = NULL;
    }
}

void serve_tls_release(struct serve_tls *tls)
{
    assert(tls->watches[0] == NULL && tls->watches[1] == NULL);
    tls_context_free(tls->clients.context);
    tls_context_free(tls->peers.context);
    *tls = (struct serve_tls){0};
}
