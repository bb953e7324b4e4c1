/* SPDX-License-Identifier: MIT */
/* peer_certificates.c -- see peer_certificates.h. */
#include "peer_certificates.h"

#include <assert.h>

#include "sentence.h"
#include "tls_folder.h"

const char peer_certificates_advice[] = "give it a certificate, its key and the members' CA";

static bool certificate_path_is_set(const char *path)
{
    return path != NULL && path[0] != '\0';
}

int peer_certificates_open(struct peer_certificates *certificates, uv_loop_t *loop,
                           const struct decree_tls_options *options, const struct logger *logger,
                           char *error_text)
{
    struct tls_folder folder;
    struct tls_settings settings = {
        .label = "peer",
        .cert_file = options->cert_file,
        .key_file = options->key_file,
        .ca_file = options->ca_file,
        .crl_file = options->crl_file,
        .client_cert_auth = true,
        .allowed_common_names = options->allowed_common_names,
        .allowed_hostnames = options->allowed_hostnames,
        .logger = logger,
    };
    int error;

    *certificates = (struct peer_certificates){.policy.allows_plain = options->allow_plaintext};
    if (!peer_certificates_are_wanted(options))
        return 0;
    if (certificate_path_is_set(options->certs_dir) &&
        tls_folder_member(&folder, options->certs_dir, NULL, &settings, error_text) != 0)
        return DECREE_INVALID;
    if (!certificate_path_is_set(settings.cert_file) ||
        !certificate_path_is_set(settings.key_file) || !certificate_path_is_set(settings.ca_file))
        return sentence_fail(
            error_text, DECREE_INVALID,
            "TLS needs a folder of `decree cert member`, or a certificate, its key and the members' CA");
    error = tls_context_open(&certificates->policy.context, &settings, error_text);
    if (error != 0 || loop == NULL)
        return error;
    certificates->watch = tls_watch_start(loop, certificates->policy.context);
    return certificates->watch == NULL ? sentence_explain(error_text, DECREE_NOMEM) : 0;
}

void peer_certificates_stop(struct peer_certificates *certificates)
{
    if (certificates->watch != NULL)
        tls_watch_close(certificates->watch, NULL, NULL);
    certificates->watch = NULL;
}

void peer_certificates_release(struct peer_certificates *certificates)
{
    assert(certificates->watch == NULL);
    tls_context_free(certificates->policy.context);
    certificates->policy.context = NULL;
}
