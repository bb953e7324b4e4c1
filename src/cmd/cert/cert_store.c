/* SPDX-License-Identifier: MIT */
/* cert_store.c -- reads and writes the folder of `decree cert`; see cert_store.h. */
#include "cert_store.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <openssl/rand.h>

#include "tls_certificate.h"
#include "tls_items.h"
#include "tls_save.h"

#define KEYS_FILE "ca-keys.pem"
#define ISSUED_FILE "issued.pem"
#define REVOKED_FILE "revoked.pem"

struct cert_path cert_store_path(const struct cert_store *store, const char *name, const char *file)
{
    struct cert_path path;
    int size = snprintf(path.text, sizeof(path.text), "%s/%s%s%s", store->folder, name,
                        file != NULL ? "/" : "", file != NULL ? file : "");

    assert(size > 0 && (size_t)size < sizeof(path.text));
    return path;
}

bool cert_store_has(const struct cert_store *store, const char *name, const char *file)
{
    struct stat status;

    return lstat(cert_store_path(store, name, file).text, &status) == 0 || errno != ENOENT;
}

static int store_lock(struct cert_store *store)
{
    store->lock = opendir(store->folder);
    if (store->lock == NULL || flock(dirfd(store->lock), LOCK_EX) != 0)
        return cert_store_refuse(store, "cannot open the folder %s: %s", store->folder,
                                 strerror(errno));
    return 0;
}

static bool store_keys_are_whole(const struct tls_items *items)
{
    for (size_t i = 0; i < items->key_count; i++)
        if (tls_items_find(items, items->keys[i]) != (int)i)
            return false;
    return items->key_count % CERT_SIDES == 0 &&
           (int)items->key_count == sk_X509_num(items->certificates);
}

static int store_load_cas(struct cert_store *store)
{
    struct cert_path path = cert_store_path(store, KEYS_FILE, NULL);
    struct tls_items items;
    int error = tls_items_load(&items, path.text, TLS_ITEM_KEY, store->error_text);

    static_assert(TLS_KEYS_MAX == 2 * CERT_SIDES, "the store has room for all keys of a file");
    if (error == 0 && !store_keys_are_whole(&items))
        error = cert_store_refuse(store, "%s lacks a CA or its key: restore it from a backup",
                                  path.text);
    for (size_t i = 0; error == 0 && i < items.key_count; i++) {
        store->cas[store->ca_count++] = (struct tls_pair){sk_X509_shift(items.certificates),
                                                          items.keys[i]};
        items.keys[i] = NULL;
    }
    tls_items_release(&items);
    return error;
}

static int store_load_record(struct cert_store *store, const char *name,
                             STACK_OF(X509) **ret_record)
{
    struct cert_path path = cert_store_path(store, name, NULL);
    struct tls_items items;
    struct stat status;
    int error;

    if (stat(path.text, &status) == 0 && status.st_size == 0) {
        *ret_record = sk_X509_new_null();
        return *ret_record != NULL ? 0 : sentence_explain(store->error_text, DECREE_NOMEM);
    }
    error = tls_items_load(&items, path.text, TLS_ITEM_CERTIFICATE, store->error_text);
    if (error == 0) {
        *ret_record = items.certificates;
        items.certificates = NULL;
    }
    tls_items_release(&items);
    return error;
}

int cert_store_open(struct cert_store *store)
{
    int error;

    if (!cert_store_has(store, KEYS_FILE, NULL))
        return cert_store_refuse(
            store,
            "%s/" KEYS_FILE
            " does not exist: run `decree cert init` first, or name its folder with --dir",
            store->folder);
    error = store_lock(store);
    if (error == 0)
        error = store_load_cas(store);
    if (error == 0)
        error = store_load_record(store, ISSUED_FILE, &store->issued);
    return error != 0 ? error : store_load_record(store, REVOKED_FILE, &store->revoked);
}

int cert_store_create(struct cert_store *store)
{
    int error = tls_save_folder(store->folder, store->error_text);

    if (error == 0)
        error = store_lock(store);
    if (error != 0)
        return error;
    if (cert_store_has(store, KEYS_FILE, NULL))
        return cert_store_refuse(
            store,
            "%s has CAs already: add to them with `decree cert member` or `decree cert client`, or choose another --dir",
            store->folder);
    if (cert_store_has(store, "ca.pem", NULL))
        return cert_store_refuse(store, "%s/ca.pem exists already: choose another --dir",
                                 store->folder);
    store->issued = sk_X509_new_null();
    store->revoked = sk_X509_new_null();
    return store->issued != NULL && store->revoked != NULL
               ? 0
               : sentence_explain(store->error_text, DECREE_NOMEM);
}

void cert_store_discard(const struct cert_store *store)
{
    static const char *const files[] = {"ca.pem", KEYS_FILE, ISSUED_FILE, REVOKED_FILE};

    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++)
        (void)unlink(cert_store_path(store, files[i], NULL).text);
}

void cert_store_release(struct cert_store *store)
{
    while (store->ca_count > 0)
        tls_pair_release(&store->cas[--store->ca_count]);
    sk_X509_pop_free(store->issued, X509_free);
    sk_X509_pop_free(store->revoked, X509_free);
    if (store->lock != NULL)
        (void)closedir(store->lock);
}

/* The name of each CA has a random tag, so that messages can distinguish the CAs of two clusters,
 * or the old and new CAs of a rotation. */
int cert_store_add_cas(struct cert_store *store, int64_t lifetime_seconds)
{
    char name[TLS_NAME_BYTES];
    struct tls_request request = {
        .common_name = name,
        .is_ca = true,
        .start = time(NULL) - TLS_BACKDATE_SECONDS,
        .end = time(NULL) + lifetime_seconds,
    };
    uint32_t tag;

    assert(store->ca_count <= CERT_SIDES);
    if (store->ca_count > 0 && request.start <= tls_certificate_start(store->cas[0].certificate))
        request.start = tls_certificate_start(store->cas[0].certificate) + 1;
    if (RAND_bytes((unsigned char *)&tag, sizeof(tag)) != 1)
        return cert_store_refuse(store, "OpenSSL has no random numbers");
    for (size_t side = 0; side < CERT_SIDES; side++) {
        (void)snprintf(name, sizeof(name), "decree %s CA %08" PRIx32,
                       side == CERT_PEER_CA ? "peer" : "client", tag);
        if (!tls_issue(NULL, &request, &store->cas[store->ca_count]))
            return cert_store_refuse(store, "OpenSSL cannot make a CA");
        store->ca_count++;
    }
    return 0;
}

int cert_store_save_cas(struct cert_store *store)
{
    int error = tls_save_pairs(cert_store_path(store, KEYS_FILE, NULL).text, store->cas,
                               store->ca_count, store->error_text);

    return error != 0 ? error
                      : cert_store_export_cas(store, CERT_CLIENT_CA,
                                              cert_store_path(store, "ca.pem", NULL).text);
}

/* revoked.pem is saved before issued.pem, so that a crash cannot leave a certificate in neither
 * file. */
int cert_store_save_records(struct cert_store *store)
{
    int error = tls_save_certificates(cert_store_path(store, REVOKED_FILE, NULL).text,
                                      store->revoked, store->error_text);

    if (error != 0)
        return error;
    return tls_save_certificates(cert_store_path(store, ISSUED_FILE, NULL).text, store->issued,
                                 store->error_text);
}

int cert_store_export_cas(struct cert_store *store, size_t side, const char *path)
{
    STACK_OF(X509) *list = sk_X509_new_reserve(NULL, (int)store->ca_count);
    int error;

    if (list == NULL)
        return sentence_explain(store->error_text, DECREE_NOMEM);
    for (size_t i = side; i < store->ca_count; i += CERT_SIDES)
        (void)sk_X509_push(list, store->cas[i].certificate);
    error = tls_save_certificates(path, list, store->error_text);
    sk_X509_free(list);
    return error;
}

int cert_store_export_crls(struct cert_store *store, const char *path)
{
    STACK_OF(X509_CRL) *list = sk_X509_CRL_new_reserve(NULL, (int)store->ca_count);
    int error = list != NULL ? 0 : sentence_explain(store->error_text, DECREE_NOMEM);

    for (size_t i = 0; error == 0 && i < store->ca_count; i++) {
        X509_CRL *crl = tls_issue_crl(&store->cas[i], store->revoked);

        if (crl == NULL)
            error = cert_store_refuse(store, "OpenSSL cannot make the revocation list %s", path);
        else
            (void)sk_X509_CRL_push(list, crl);
    }
    if (error == 0)
        error = tls_save_crls(path, list, store->error_text);
    sk_X509_CRL_pop_free(list, X509_CRL_free);
    return error;
}
