/* SPDX-License-Identifier: MIT */
/* tls_expiry.c -- see tls_expiry.h. Warnings begin when at most a quarter of a certificate's
 * lifetime is left. Tools renew short-lived certificates earlier, when a third is left. So a
 * warning means that the renewal has failed. */
#include "tls_expiry.h"

#include <inttypes.h>

#define NOTICE_SECONDS_MAX (30 * TLS_DAY_SECONDS)

static void expiry_add(struct tls_expiry *expiry, int64_t start, int64_t end, const char *path,
                       struct tls_words name)
{
    int64_t notice = (end - start) / 4;

    if (end == 0 || (expiry->end != 0 && expiry->end <= end))
        return;
    *expiry = (struct tls_expiry){
        .end = end,
        .due = end - (notice < NOTICE_SECONDS_MAX ? notice : NOTICE_SECONDS_MAX),
        .path = path,
        .name = name,
    };
}

void tls_expiry_add_certificate(struct tls_expiry *expiry, const X509 *certificate,
                                const char *path)
{
    expiry_add(expiry, tls_certificate_start(certificate), tls_certificate_end(certificate), path,
               tls_words_subject(certificate));
}

void tls_expiry_add_crl(struct tls_expiry *expiry, const X509_CRL *crl, const char *path)
{
    expiry_add(expiry, tls_time_seconds(X509_CRL_get0_lastUpdate(crl)),
               tls_time_seconds(X509_CRL_get0_nextUpdate(crl)), path,
               tls_words_name(X509_CRL_get_issuer(crl)));
}

void tls_expiry_warn(const struct tls_expiry *expiry, const struct tls_settings *settings,
                     const char *kind, int64_t now, int64_t *warned)
{
    bool has_ended = now >= expiry->end;
    bool has_just_ended = has_ended && *warned < expiry->end;

    if (expiry->end == 0 || now < expiry->due ||
        (now < *warned + TLS_DAY_SECONDS && !has_just_ended))
        return;
    *warned = now;
    logger_write(settings->logger, has_ended ? DECREE_LOG_ERROR : DECREE_LOG_WARN,
                 has_ended ? "tls_expired" : "tls_expires_soon",
                 "side=%s kind=%s name=\"%s\" file=\"%s\" expires=%s days_left=%" PRId64
                 " advice=\"replace the file; no restart is needed\"",
                 settings->label, kind, expiry->name.text, tls_words_of(expiry->path).text,
                 tls_words_time(expiry->end).text, (expiry->end - now) / TLS_DAY_SECONDS);
}
