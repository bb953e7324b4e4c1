/* SPDX-License-Identifier: MIT */
/* tls_set.c -- see tls_set.h. */
#include "tls_set.h"

#include <decree/error.h>
#include <openssl/err.h>

#include "sentence.h"
#include "tls_system.h"
#include "tls_tickets.h"
#include "tls_verify.h"

static const char *set_openssl_reason(void)
{
    const char *reason = ERR_reason_error_string(ERR_peek_error());

    return reason != NULL ? reason : "out of memory";
}

static bool set_configure(SSL_CTX *side)
{
    if (side == NULL)
        return false;
    (void)SSL_CTX_set_options(side, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION |
                                        SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
    (void)SSL_CTX_set_mode(side, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
    return tls_verify_configure(side);
}

static int set_make_sides(struct tls_set *set, char *error_text)
{
    int error;

    set->accepting = SSL_CTX_new(TLS_server_method());
    set->connecting = SSL_CTX_new(TLS_client_method());
    set->tickets = tls_tickets_new();
    if (set->tickets == NULL || !set_configure(set->accepting) || !set_configure(set->connecting) ||
        !tls_tickets_enable(set->accepting))
        return sentence_fail(error_text, DECREE_INVALID, "OpenSSL refuses the settings: %s",
                             set_openssl_reason());
    error = tls_system_restrict(set->accepting, set->rules, error_text);
    if (error == 0)
        error = tls_system_restrict(set->connecting, set->rules, error_text);
    if (error != 0)
        return error;
    if (set->rules->verifies_clients)
        SSL_CTX_set_verify(set->accepting, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
    if (set->rules->verifies_servers)
        SSL_CTX_set_verify(set->connecting, SSL_VERIFY_PEER, NULL);
    SSL_CTX_set1_cert_store(set->connecting, SSL_CTX_get_cert_store(set->accepting));
    return 0;
}

static int set_note_times(struct tls_set *set, const struct tls_file *file, const X509 *leaf,
                          const STACK_OF(X509) *chain, int64_t now, char *error_text)
{
    if (tls_certificate_end(leaf) <= now)
        return tls_file_refuse(
            file, error_text,
            "holds a certificate that expired at %s: renew it. If `decree cert` has made it, use that command with --renew",
            tls_words_time(tls_certificate_end(leaf)).text);
    if (tls_certificate_start(leaf) > set->start) {
        set->start = tls_certificate_start(leaf);
        set->start_path = file->path;
    }
    tls_expiry_add_certificate(&set->certificate_expiry, leaf, file->path);
    tls_expiry_add_certificate(&set->leaf_expiry, leaf, file->path);
    for (int i = 0; i < sk_X509_num(chain); i++) {
        tls_expiry_add_certificate(&set->certificate_expiry, sk_X509_value(chain, i), file->path);
        tls_expiry_add_certificate(&set->chain_expiry, sk_X509_value(chain, i), file->path);
    }
    return 0;
}

/* Decodes a PEM file into `items`. If a damaged PEM block was skipped, this function describes the
 * damage in set->flaw. */
static int set_decode(struct tls_set *set, struct tls_items *items, const struct tls_file *file,
                      enum tls_item_kind wanted, char *error_text)
{
    int error = tls_items_decode(items, file, wanted, error_text);

    if (error == 0 && items->flaw[0] != '\0')
        (void)tls_file_refuse(file, set->flaw, "%s", items->flaw);
    return error;
}

static int set_refuse_weak(const SSL_CTX *side, const struct tls_file *file, X509 *certificate,
                           char *error_text)
{
    const EVP_PKEY *key = X509_get0_pubkey(certificate);

    return tls_file_refuse(
        file, error_text,
        "is too weak or unsupported (%s): '%s' has a key of %d bits and a signature with %s; use SHA-256 or better, and %s",
        set_openssl_reason(), tls_words_subject(certificate).text,
        key != NULL ? EVP_PKEY_get_bits(key) : 0, OBJ_nid2ln(X509_get_signature_nid(certificate)),
        tls_system_key_advice(side));
}

/* Gives an SSL_CTX its certificate, key and chain. A chain certificate that OpenSSL finds too
 * weak is left out, because bundles often end with old roots that nobody needs. But if the weak
 * certificate has signed the leaf, that is an error. */
static int set_use_pair(SSL_CTX *side, const struct tls_file *file, X509 *leaf, EVP_PKEY *key,
                        const STACK_OF(X509) *chain, char *error_text)
{
    X509 *signing = tls_certificate_for_signing(leaf);
    bool is_taken = SSL_CTX_use_cert_and_key(side, signing != NULL ? signing : leaf, key, NULL,
                                             1) == 1;

    X509_free(signing);
    if (!is_taken)
        return set_refuse_weak(side, file, leaf, error_text);
    for (int i = 0; i < sk_X509_num(chain); i++) {
        X509 *other = sk_X509_value(chain, i);

        if (SSL_CTX_add1_chain_cert(side, other) != 1 && tls_certificate_is_signed_by(leaf, other))
            return set_refuse_weak(side, file, other, error_text);
        ERR_clear_error();
    }
    return 0;
}

/* Loads a certificate and its key into the first SSL_CTX of `sides`, and into the second unless
 * that is NULL. */
static int set_load_pair(struct tls_set *set, const struct tls_file *cert_file,
                         const struct tls_file *key_file, SSL_CTX *const sides[static 2],
                         int64_t now, char *error_text)
{
    struct tls_items chain = {0}, key = {0};
    X509 *leaf = NULL;
    int error = set_decode(set, &chain, cert_file, TLS_ITEM_CERTIFICATE, error_text);

    if (error == 0)
        error = set_decode(set, &key, key_file, TLS_ITEM_KEY, error_text);
    if (error != 0)
        goto out;
    leaf = sk_X509_delete(chain.certificates, tls_items_find(&chain, key.keys[0]));
    if (leaf == NULL && chain.flaw[0] != '\0') {
        error = tls_file_refuse(cert_file, error_text, "%s", chain.flaw);
        goto out;
    }
    if (leaf == NULL) {
        error = tls_file_refuse(key_file, error_text,
                                "does not match the certificate in %s: both must be of one pair",
                                cert_file->path);
        goto out;
    }
    error = set_note_times(set, cert_file, leaf, chain.certificates, now, error_text);
    for (int i = 0; error == 0 && i < 2 && sides[i] != NULL; i++)
        error = set_use_pair(sides[i], cert_file, leaf, key.keys[0], chain.certificates,
                             error_text);
out:
    X509_free(leaf);
    tls_items_release(&chain);
    tls_items_release(&key);
    return error;
}

static int set_load_pairs(struct tls_set *set, const struct tls_files *files, int64_t now,
                          char *error_text)
{
    bool has_client_pair = files->client_cert.path != NULL;
    SSL_CTX *const first[] = {set->accepting, has_client_pair ? NULL : set->connecting};
    SSL_CTX *const second[] = {set->connecting, NULL};
    int error = 0;

    if (files->cert.path != NULL)
        error = set_load_pair(set, &files->cert, &files->key, first, now, error_text);
    if (error == 0 && has_client_pair)
        error = set_load_pair(set, &files->client_cert, &files->client_key, second, now,
                              error_text);
    return error;
}

static int set_load_cas(struct tls_set *set, const struct tls_file *file, int64_t now,
                        char *error_text)
{
    int error = set_decode(set, &set->trusted, file, TLS_ITEM_CERTIFICATE, error_text);
    int64_t last_end = 0;

    for (int i = 0; error == 0 && i < sk_X509_num(set->trusted.certificates); i++) {
        X509 *ca = sk_X509_value(set->trusted.certificates, i);

        if (!file->skips_keys &&
            X509_STORE_add_cert(SSL_CTX_get_cert_store(set->accepting), ca) != 1)
            return sentence_explain(error_text, DECREE_NOMEM);
        tls_expiry_add_certificate(&set->ca_expiry, ca, file->path);
        if (tls_certificate_end(ca) > last_end)
            last_end = tls_certificate_end(ca);
    }
    if (error == 0 && last_end <= now)
        return tls_file_refuse(file, error_text, "holds no valid CA: the last one expired at %s",
                               tls_words_time(last_end).text);
    return error;
}

static int set_load_system_roots(struct tls_set *set, char *error_text)
{
    if ((set->rules->verifies_clients || set->rules->verifies_servers) &&
        !tls_system_load_roots(set->accepting,
                               set->rules->settings.defers_ca_keys ? &set->trusted : NULL))
        return sentence_explain(error_text, DECREE_NOMEM);
    return 0;
}

/* Loads the revocation lists. As in etcd, their signatures are not checked, and an outdated list
 * stays in force. That is safe, because the operator vouches for the file, and a list can only
 * refuse certificates, never admit one. */
static int set_load_crls(struct tls_set *set, const struct tls_file *file, char *error_text)
{
    int error = tls_items_decode(&set->revoked, file, TLS_ITEM_CRL, error_text);

    for (int i = 0; error == 0 && i < sk_X509_CRL_num(set->revoked.crls); i++)
        tls_expiry_add_crl(&set->crl_expiry, sk_X509_CRL_value(set->revoked.crls, i), file->path);
    return error;
}

int tls_set_new(const struct tls_rules *rules, const struct tls_files *files, int64_t now,
                char *error_text, struct tls_set **ret_set)
{
    struct tls_set *set = calloc(1, sizeof(*set));
    int error;

    if (set == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    atomic_init(&set->references, 1);
    set->rules = rules;
    error = set_make_sides(set, error_text);
    if (error == 0)
        error = set_load_pairs(set, files, now, error_text);
    if (error == 0)
        error = files->ca.path != NULL ? set_load_cas(set, &files->ca, now, error_text)
                                       : set_load_system_roots(set, error_text);
    if (error == 0 && files->crl.path != NULL)
        error = set_load_crls(set, &files->crl, error_text);
    ERR_clear_error();
    if (error == 0)
        *ret_set = set;
    else
        tls_set_drop(set);
    return error;
}

void tls_set_complete_cas(const struct tls_set *set, const STACK_OF(X509) *presented)
{
    if (!set->rules->settings.defers_ca_keys)
        return;
    for (int i = 0; i < sk_X509_num(set->trusted.certificates); i++) {
        X509 *ca = sk_X509_value(set->trusted.certificates, i), *complete = NULL;
        const X509_NAME *name = X509_get_subject_name(ca);

        for (int j = 0; complete == NULL && j < sk_X509_num(presented); j++)
            if (X509_NAME_cmp(name, X509_get_issuer_name(sk_X509_value(presented, j))) == 0 ||
                X509_NAME_cmp(name, X509_get_subject_name(sk_X509_value(presented, j))) == 0)
                complete = tls_items_complete(ca);
        if (complete != NULL)
            (void)X509_STORE_add_cert(SSL_CTX_get_cert_store(set->accepting), complete);
        X509_free(complete);
    }
}

struct tls_set *tls_set_hold(struct tls_set *set)
{
    atomic_fetch_add(&set->references, 1);
    return set;
}

void tls_set_drop(struct tls_set *set)
{
    if (set == NULL || atomic_fetch_sub(&set->references, 1) > 1)
        return;
    SSL_CTX_free(set->accepting);
    SSL_CTX_free(set->connecting);
    tls_items_release(&set->trusted);
    tls_items_release(&set->revoked);
    tls_tickets_free(set->tickets);
    free(set);
}
