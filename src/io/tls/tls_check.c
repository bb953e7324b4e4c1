/* SPDX-License-Identifier: MIT */
/* tls_check.c -- reads a context's files, and builds a new struct tls_set if they have changed.
 * It compares the contents of the files. Their modification times are unreliable, because
 * symbolic links may be swapped, and a copy may keep its original's time. */
#include "tls_check.h"

#include <decree/error.h>

#include "tls_auto.h"
#include "tls_session_inside.h"

#define FILES_LIST(files)                                                                         \
    {                                                                                             \
        &(files)->cert, &(files)->key, &(files)->client_cert, &(files)->client_key, &(files)->ca, \
            &(files)->crl                                                                         \
    }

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
