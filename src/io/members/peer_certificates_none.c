/* SPDX-License-Identifier: MIT */
/* peer_certificates_none.c -- implements peer_certificates.h for builds without TLS: options that
 * ask for it are refused. */
#include <assert.h>

#include "peer_certificates.h"
#include "sentence.h"

const char peer_certificates_advice[] =
    "this libdecree is built without TLS, so build it with Meson's option -Dtls=enabled, with "
    "CMake's DECREE_TLS, with --tls of plain-sources, or by pip after installing libssl-dev";

int peer_certificates_open(struct peer_certificates *certificates, uv_loop_t *loop,
                           const struct decree_tls_options *options, const struct logger *logger,
                           char *error_text)
{
    (void)loop, (void)logger;
    *certificates = (struct peer_certificates){0};
    if (!peer_certificates_are_wanted(options))
        return 0;
    return sentence_fail(error_text, DECREE_INVALID, "the options ask for TLS; %s",
                         peer_certificates_advice);
}

void peer_certificates_stop(struct peer_certificates *certificates)
{
    assert(certificates->watch == NULL);
}

void peer_certificates_release(struct peer_certificates *certificates)
{
    assert(certificates->policy.context == NULL);
}
