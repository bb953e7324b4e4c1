/* SPDX-License-Identifier: MIT */
/* tls_fixture.c -- see tls_fixture.h. */
#include "tls_fixture.h"

#include <ftw.h>
#include <time.h>

#include "sentence.h"
#include "tls_certificate.h"
#include "tls_save.h"

#define IDENTITIES_MAX 128u
#define PATHS_MAX 512u

struct tls_fixture {
    char *folder;
    char *paths[PATHS_MAX];
    struct tls_identity identities[IDENTITIES_MAX];
    size_t path_count, identity_count;
    char error_text[SENTENCE_BYTES];
};

static void fixture_require(bool condition, const char *failure)
{
    if (condition)
        return;
    fprintf(stderr, "tls_fixture: %s\n", failure);
    abort();
}

struct tls_fixture *tls_fixture_new(void)
{
    struct tls_fixture *fixture = calloc(1, sizeof(*fixture));
    const char *parent = getenv("TMPDIR");

    fixture_require(fixture != NULL && asprintf(&fixture->folder, "%s/decree-tls-XXXXXX",
                                                parent != NULL ? parent : "/tmp") > 0,
                    "out of memory");
    fixture_require(mkdtemp(fixture->folder) != NULL, "cannot make a folder");
    return fixture;
}

static int fixture_remove(const char *path, const struct stat *status, int kind, struct FTW *place)
{
    (void)status, (void)kind, (void)place;
    return remove(path);
}

void tls_fixture_free(struct tls_fixture *fixture)
{
    fixture_require(nftw(fixture->folder, fixture_remove, 8, FTW_DEPTH | FTW_PHYS) == 0,
                    "cannot remove the folder");
    for (size_t i = 0; i < fixture->path_count; i++)
        free(fixture->paths[i]);
    for (size_t i = 0; i < fixture->identity_count; i++)
        tls_pair_release(&fixture->identities[i].pair);
    free(fixture->folder);
    free(fixture);
}

static const char *fixture_path(struct tls_fixture *fixture, const char *name, const char *ending)
{
    char *path;

    fixture_require(fixture->path_count < PATHS_MAX, "too many paths");
    fixture_require(asprintf(&path, "%s/%s%s", fixture->folder, name, ending) > 0, "out of memory");
    fixture->paths[fixture->path_count++] = path;
    return path;
}

const char *tls_fixture_path(struct tls_fixture *fixture, const char *name)
{
    return fixture_path(fixture, name, "");
}

const struct tls_identity *tls_fixture_issue(struct tls_fixture *fixture,
                                             const struct tls_identity *ca, const char *name,
                                             struct tls_request request)
{
    struct tls_identity *made;

    fixture_require(fixture->identity_count < IDENTITIES_MAX, "too many certificates");
    made = &fixture->identities[fixture->identity_count++];
    if (request.start == 0)
        request.start = time(NULL) - TLS_DAY_SECONDS;
    if (request.end == 0)
        request.end = time(NULL) + 365 * TLS_DAY_SECONDS;
    made->cert_file = fixture_path(fixture, name, ".pem");
    made->key_file = fixture_path(fixture, name, "-key.pem");
    fixture_require(tls_issue(ca != NULL ? &ca->pair : NULL, &request, &made->pair),
                    "cannot issue");
    fixture_require(
        tls_save_pair(made->cert_file, made->key_file, &made->pair, fixture->error_text) == 0,
        fixture->error_text);
    return made;
}

const struct tls_identity *tls_fixture_ca(struct tls_fixture *fixture, const char *name)
{
    return tls_fixture_issue(fixture, NULL, name,
                             (struct tls_request){.common_name = name, .is_ca = true});
}

const struct tls_identity *tls_fixture_leaf(struct tls_fixture *fixture,
                                            const struct tls_identity *ca, const char *name)
{
    struct tls_request request = {.common_name = name,
                                  .hosts = "localhost,127.0.0.1,::1",
                                  .is_server = true,
                                  .is_client = true};

    return tls_fixture_issue(fixture, ca, name, request);
}

static void fixture_push(STACK_OF(X509) *list, const struct tls_identity *identity)
{
    fixture_require(identity == NULL || sk_X509_push(list, identity->pair.certificate) > 0,
                    "out of memory");
}

const char *tls_fixture_bundle(struct tls_fixture *fixture, const char *name,
                               const struct tls_identity *first, const struct tls_identity *second)
{
    const char *path = tls_fixture_path(fixture, name);
    STACK_OF(X509) *list = sk_X509_new_null();

    fixture_push(list, first);
    fixture_push(list, second);
    fixture_require(tls_save_certificates(path, list, fixture->error_text) == 0,
                    fixture->error_text);
    sk_X509_free(list);
    return path;
}

const char *tls_fixture_crl(struct tls_fixture *fixture, const char *name,
                            const struct tls_identity *ca, const struct tls_identity *revoked)
{
    const char *path = tls_fixture_path(fixture, name);
    STACK_OF(X509) *list = sk_X509_new_null();
    STACK_OF(X509_CRL) *crls = sk_X509_CRL_new_null();
    X509_CRL *crl;

    fixture_push(list, revoked);
    crl = tls_issue_crl(&ca->pair, list);
    fixture_require(crl != NULL && sk_X509_CRL_push(crls, crl) > 0, "cannot make a CRL");
    fixture_require(tls_save_crls(path, crls, fixture->error_text) == 0, fixture->error_text);
    sk_X509_CRL_pop_free(crls, X509_CRL_free);
    sk_X509_free(list);
    return path;
}

struct tls_settings tls_fixture_settings(const struct tls_identity *own,
                                         const struct tls_identity *ca)
{
    return (struct tls_settings){
        .cert_file = own != NULL ? own->cert_file : NULL,
        .key_file = own != NULL ? own->key_file : NULL,
        .ca_file = ca != NULL ? ca->cert_file : NULL,
    };
}
