/* SPDX-License-Identifier: MIT */
/* tls_save.c -- see tls_save.h. */
#include "tls_save.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <decree/error.h>
#include <openssl/pem.h>

#include "os.h"
#include "sentence.h"

#define MODE_SECRET 0600
#define MODE_PUBLIC 0644

int tls_save_folder(const char *path, char *error_text)
{
    char part[PATH_MAX];
    size_t size = strlen(path);

    if (size >= sizeof(part))
        return sentence_fail(error_text, DECREE_IO, "the path is too long: %s", path);
    for (size_t end = 1; end <= size; end++) {
        if (end < size && path[end] != '/')
            continue;
        memcpy(part, path, end);
        part[end] = '\0';
        if (mkdir(part, 0700) != 0 && errno != EEXIST)
            return sentence_fail(error_text, DECREE_IO, "cannot make the folder %s: %s", part,
                                 strerror(errno));
    }
    return 0;
}

/* Writes the text to the file. This function and the next two return 0 or an errno. */
static int save_contents(int file, BIO *text)
{
    char *bytes;
    long size = BIO_get_mem_data(text, &bytes);

    for (long done = 0; done < size;) {
        ssize_t written = write(file, bytes + done, (size_t)(size - done));

        if (written < 0 && errno != EINTR)
            return errno;
        done += written > 0 ? written : 0;
    }
    return -os_sync_whole(file);
}

static int save_sync_folder(const char *path)
{
    int folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int error;

    if (folder < 0)
        return errno;
    error = -os_sync_whole(folder);
    (void)close(folder);
    return error == EINVAL || error == EOPNOTSUPP ? 0 : error;
}

static int save_replace(const char *path, mode_t mode, BIO *text)
{
    char temporary[PATH_MAX];
    struct stat old;
    int file, error;

    if (snprintf(temporary, sizeof(temporary), "%s.XXXXXX", path) >= (int)sizeof(temporary))
        return ENAMETOOLONG;
    file = os_open_temporary(temporary);
    if (file < 0)
        return -file;
    error = fchmod(file, mode) == 0 ? save_contents(file, text) : errno;
    /* Give the new file the owner of the old one, so that a service can still read its key after
     * root has renewed it. */
    if (error == 0 && geteuid() == 0 && lstat(path, &old) == 0 && old.st_uid != 0 &&
        fchown(file, old.st_uid, old.st_gid) != 0)
        error = errno;
    (void)close(file);
    if (error == 0 && rename(temporary, path) != 0)
        error = errno;
    if (error == 0)
        return save_sync_folder(dirname(temporary));
    (void)unlink(temporary);
    return error;
}

/* Replaces the file with `text`. If is_whole is false, encoding the text has failed, and this
 * returns NOMEM instead. In any case it frees the text, which also wipes it. */
static int save_text(const char *path, mode_t mode, BIO *text, bool is_whole, char *error_text)
{
    int error = is_whole ? save_replace(path, mode, text) : ENOMEM;

    BIO_free(text);
    if (error == 0)
        return 0;
    return sentence_fail(error_text, error == ENOMEM ? DECREE_NOMEM : DECREE_IO,
                         "cannot write %s: %s", path, strerror(error));
}

static bool save_encode_key(BIO *text, const EVP_PKEY *key)
{
    return PEM_write_bio_PrivateKey(text, key, NULL, NULL, 0, NULL, NULL);
}

int tls_save_pair(const char *cert_path, const char *key_path, const struct tls_pair *pair,
                  char *error_text)
{
    BIO *text = BIO_new(BIO_s_mem());
    bool is_whole = text != NULL && save_encode_key(text, pair->key);
    int error = save_text(key_path, MODE_SECRET, text, is_whole, error_text);

    if (error != 0)
        return error;
    text = BIO_new(BIO_s_mem());
    is_whole = text != NULL && PEM_write_bio_X509(text, pair->certificate);
    return save_text(cert_path, MODE_PUBLIC, text, is_whole, error_text);
}

int tls_save_pairs(const char *path, const struct tls_pair *pairs, size_t count, char *error_text)
{
    BIO *text = BIO_new(BIO_s_mem());
    bool is_whole = text != NULL;

    for (size_t i = 0; is_whole && i < count; i++)
        is_whole = PEM_write_bio_X509(text, pairs[i].certificate) &&
                   save_encode_key(text, pairs[i].key);
    return save_text(path, MODE_SECRET, text, is_whole, error_text);
}

int tls_save_certificates(const char *path, const STACK_OF(X509) *certificates, char *error_text)
{
    BIO *text = BIO_new(BIO_s_mem());
    bool is_whole = text != NULL;

    for (int i = 0; is_whole && i < sk_X509_num(certificates); i++)
        is_whole = PEM_write_bio_X509(text, sk_X509_value(certificates, i));
    return save_text(path, MODE_PUBLIC, text, is_whole, error_text);
}

int tls_save_crls(const char *path, const STACK_OF(X509_CRL) *crls, char *error_text)
{
    BIO *text = BIO_new(BIO_s_mem());
    bool is_whole = text != NULL;

    for (int i = 0; is_whole && i < sk_X509_CRL_num(crls); i++)
        is_whole = PEM_write_bio_X509_CRL(text, sk_X509_CRL_value(crls, i));
    return save_text(path, MODE_PUBLIC, text, is_whole, error_text);
}
