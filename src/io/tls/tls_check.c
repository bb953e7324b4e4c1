/* SPDX-License-Identifier: MIT */
/* tls_check.c -- reads a context's files, and builds a new struct tls_set if they have changed.
 * It compares the contents of the files. Their modification times are unreliable, because
 * symbolic links may be swapped, and a copy may keep its original's time. */
#include "tls_check.h"

#include <assert.h>
#include <unistd.h>

#include <decree/error.h>

#include "sentence.h"
#include "tls_expiry.h"
#include "tls_items.h"
#include "tls_list.h"
#include "tls_rules.h"
#include "tls_save.h"
#include "tls_session_inside.h"

/* ---- the self-signed certificate of a context with an auto_folder ---- */

/* A crash between writing the key and writing the certificate leaves a pair that does not match.
 * The next start replaces that pair. */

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

/* Writes a new self-signed certificate and key if needed, and sets *ret_cause to one word that says
 * why. A new pair is needed if the present pair is missing, damaged or due for renewal. It is also
 * needed if the certificate lacks a host, unless etcd has made that certificate. If writing fails
 * but the old pair still works, this returns 0. Errors: IO, NOMEM. */
static int tls_auto_renew(const struct tls_rules *rules, int64_t now, char *error_text,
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

/* ---- the check ---- */

#define FILES_LIST(files)                                        \
    {&(files)->cert,       &(files)->key, &(files)->client_cert, \
     &(files)->client_key, &(files)->ca,  &(files)->crl}

bool tls_digest_equals(const struct tls_digest *digest, const struct tls_digest *other)
{
    return memcmp(digest->bytes, other->bytes, sizeof(digest->bytes)) == 0;
}

static int check_read_file(struct tls_check *check, struct tls_file *file, size_t index)
{
    struct tls_file *pipes = check->pipes->files;
    int error;

    for (size_t i = 0; i < TLS_FILE_COUNT; i++)
        if (pipes[i].is_pipe && strcmp(pipes[i].path, file->path) == 0)
            return tls_file_copy(file, &pipes[i], check->error_text);
    error = tls_file_read(file, check->number == 0, check->error_text);
    if (error != 0 || !file->is_pipe)
        return error;
    pipes[index].path = file->path;
    return tls_file_copy(&pipes[index], file, check->error_text);
}

/* Adds the bytes to the hash of all TLS files, by which a check detects that they have changed. */
static void check_digest(struct tls_check *check, const void *bytes, size_t size)
{
    struct tls_digest both[2] = {check->digest};

    if (!EVP_Digest(bytes, size, both[1].bytes, NULL, EVP_sha256(), NULL) ||
        !EVP_Digest(both, sizeof(both), check->digest.bytes, NULL, EVP_sha256(), NULL))
        check->error = sentence_explain(check->error_text, DECREE_NOMEM);
}

static void check_read(struct tls_check *check, struct tls_files *files)
{
    struct tls_file *list[TLS_FILE_COUNT] = FILES_LIST(files);

    check->digest = (struct tls_digest){0};
    for (size_t i = 0; check->error == 0 && i < TLS_FILE_COUNT; i++) {
        if (list[i]->path == NULL)
            continue;
        list[i]->may_have_flaws = check->takes_flaws;
        list[i]->skips_keys = list[i] == &files->ca && check->rules->settings.defers_ca_keys;
        check->error = check_read_file(check, list[i], i);
        if (check->error == 0)
            check_digest(check, list[i]->contents->data, list[i]->contents->length);
    }
    if (check->error != 0)
        check_digest(check, check->error_text, strlen(check->error_text));
}

static void check_release(struct tls_files *files)
{
    struct tls_file *list[TLS_FILE_COUNT] = FILES_LIST(files);

    for (size_t i = 0; i < TLS_FILE_COUNT; i++)
        tls_file_release(list[i]);
}

static void check_renew(struct tls_check *check, struct tls_files *files)
{
    char error_text[SENTENCE_BYTES];
    int error = tls_auto_renew(check->rules, check->now, error_text, &check->renewal_cause);

    if (error != 0) {
        check->error = sentence_fail(check->error_text, error, "%s", error_text);
    } else if (check->renewal_cause != NULL) {
        check->error = 0;
        check_release(files);
        check_read(check, files);
    }
}

static void check_build(struct tls_check *check, const struct tls_files *files)
{
    struct tls_set *set;
    bool takes_expired = check->number == 0 && check->rules->settings.opens_expired;

    check->error = tls_set_new(check->rules, files, takes_expired ? 0 : check->now,
                               check->error_text, &set);
    if (check->error != 0)
        return;
    /* A certificate that is not valid yet is refused on a reload. It is accepted when the
     * context opens, because there is no older certificate to keep then, and the clock may not
     * be set yet. */
    if (check->number > 0 && set->start > check->now) {
        check->error = sentence_fail(
            check->error_text, DECREE_INVALID,
            "the certificate in %s is not valid before %s, and will be loaded then",
            set->start_path, tls_words_time(set->start).text);
        tls_set_drop(set);
        return;
    }
    tls_session_prepare(set);
    check->set = set;
}

void tls_check_run(struct tls_check *check)
{
    const struct tls_settings *settings = &check->rules->settings;
    struct tls_files files = {
        .cert = {.role = "certificate file", .path = settings->cert_file},
        .key = {.role = "key file", .path = settings->key_file},
        .client_cert = {.role = "certificate file", .path = settings->client_cert_file},
        .client_key = {.role = "key file", .path = settings->client_key_file},
        .ca = {.role = "CA file", .path = settings->ca_file},
        .crl = {.role = "CRL file", .path = settings->crl_file},
    };

    check_read(check, &files);
    if (check->must_build || !tls_digest_equals(&check->digest, &check->seen)) {
        if (settings->auto_folder != NULL)
            check_renew(check, &files);
        if (check->error == 0)
            check_build(check, &files);
    } else {
        check->error = 0;
    }
    check_release(&files);
}
