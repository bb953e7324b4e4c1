/* SPDX-License-Identifier: MIT */
/* tls_auto.c -- see tls_auto.h. A crash between writing the key and writing the certificate leaves
 * a pair that does not match. The next start replaces that pair. */
#include "tls_auto.h"

#include <assert.h>
#include <unistd.h>

#include <decree/error.h>

#include "sentence.h"
#include "tls_expiry.h"
#include "tls_items.h"
#include "tls_list.h"
#include "tls_save.h"

struct auto_verdict {
    const char *cause; /* why the pair is replaced, or NULL if it is kept */
    bool still_works;
};

static struct auto_verdict auto_judge_certificate(X509 *certificate, const char *hosts, int64_t now)
{
    struct tls_expiry expiry = {0};
    char host[TLS_ENTRY_BYTES];

    tls_expiry_add_certificate(&expiry, certificate, NULL);
    if (now >= expiry.due || now < tls_certificate_start(certificate))
        return (struct auto_verdict){"validity", now < expiry.end};
    /* A certificate that etcd has made is kept even if it lacks some of the hosts. Clients may
     * use it as their CA file, and would not trust a new one. */
    if (strcmp(tls_words_subject(certificate).text, "/O=etcd") == 0)
        return (struct auto_verdict){NULL, true};
    while (tls_list_next(&hosts, host))
        if (!tls_certificate_is_for(certificate, host))
            return (struct auto_verdict){"hosts", true};
    return (struct auto_verdict){NULL, true};
}

static struct auto_verdict auto_judge(const struct tls_settings *settings, int64_t now)
{
    struct auto_verdict verdict = {access(settings->cert_file, F_OK) == 0 ? "damaged" : "missing",
                                   false};
    struct tls_items chain = {0}, key = {0};
    char ignored[SENTENCE_BYTES];

    if (tls_items_load(&chain, settings->cert_file, TLS_ITEM_CERTIFICATE, ignored) == 0 &&
        tls_items_load(&key, settings->key_file, TLS_ITEM_KEY, ignored) == 0 &&
        tls_items_find(&chain, key.keys[0]) == 0)
        verdict = auto_judge_certificate(sk_X509_value(chain.certificates, 0), settings->auto_hosts,
                                         now);
    tls_items_release(&chain);
    tls_items_release(&key);
    return verdict;
}

static int auto_write(const struct tls_settings *settings, int64_t now, char *error_text)
{
    struct tls_request request = {
        .hosts = settings->auto_hosts,
        .is_server = true,
        .is_client = true,
        .start = now - TLS_BACKDATE_SECONDS,
        .end = now + 365 * TLS_DAY_SECONDS * settings->auto_years,
    };
    struct tls_pair pair;
    int error = tls_save_folder(settings->auto_folder, error_text);

    if (error != 0)
        return error;
    if (!tls_issue(NULL, &request, &pair))
        return sentence_fail(error_text, DECREE_NOMEM, "OpenSSL cannot make the certificate %s",
                             settings->cert_file);
    error = tls_save_pair(settings->cert_file, settings->key_file, &pair, error_text);
    tls_pair_release(&pair);
    return error;
}

int tls_auto_renew(const struct tls_rules *rules, int64_t now, char *error_text,
                   const char **ret_cause)
{
    struct auto_verdict verdict;
    int error;

    assert(rules->settings.auto_folder != NULL);
    verdict = auto_judge(&rules->settings, now);
    if (verdict.cause == NULL)
        return 0;
    error = auto_write(&rules->settings, now, error_text);
    if (error == 0)
        *ret_cause = verdict.cause;
    return verdict.still_works ? 0 : error;
}
