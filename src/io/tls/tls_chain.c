/* SPDX-License-Identifier: MIT */
/* tls_chain.c -- see tls_chain.h. All certificates but the trusted ones may come from a stranger.
 *
 * The search first follows names alone. A path that reaches a trusted certificate is then judged from there downwards, so no
 * work is spent on the keys and constraints of a stranger.
 */
#include "tls_chain.h"

#include <time.h>

#include <openssl/core_names.h>
#include <openssl/x509v3.h>

#include "tls_certificate.h"

#define STEPS_MAX 200 /* of one search: issuers that it tries, and signatures that it checks */

struct search {
    X509_STORE_CTX *store;
    STACK_OF(X509) *chain; /* the leaf first; it holds no references */
    uint32_t usage;
    int security_bits, steps;
    struct tls_chain_verdict
        verdict; /* of the first chain that has failed for more than an unknown CA */
};

static bool search_refuses(struct search *search, X509 *certificate, int error)
{
    if (error != X509_V_OK && search->verdict.error == TLS_CHAIN_UNKNOWN_CA)
        search->verdict = (struct tls_chain_verdict){error,
                                                     X509_up_ref(certificate) ? certificate : NULL};
    return error != X509_V_OK;
}

/* OpenSSL knows these extensions and this search does not, so they count as unknown. */
static bool has_unknown_critical(X509 *certificate)
{
    static const int nids[] = {NID_netscape_cert_type, NID_sbgp_ipAddrBlock,
                               NID_sbgp_autonomousSysNum};

    for (size_t i = 0; i < sizeof(nids) / sizeof(nids[0]); i++) {
        int at = X509_get_ext_by_NID(certificate, nids[i], -1);

        if (at >= 0 && X509_EXTENSION_get_critical(X509_get_ext(certificate, at)))
            return true;
    }
    return (X509_get_extension_flags(certificate) & EXFLAG_CRITICAL) != 0;
}

static bool has_explicit_curve(const EVP_PKEY *key)
{
    int is_explicit = 0;

    return EVP_PKEY_is_a(key, "EC") &&
           EVP_PKEY_get_int_param(key, OSSL_PKEY_PARAM_EC_DECODED_FROM_EXPLICIT_PARAMS,
                                  &is_explicit) &&
           is_explicit != 0;
}

static int judge_alone(const struct search *search, X509 *certificate)
{
    const EVP_PKEY *key = X509_get0_pubkey(certificate);
    uint32_t flags = X509_get_extension_flags(certificate);
    int64_t now = time(NULL);

    if ((flags & (EXFLAG_INVALID | EXFLAG_PROXY)) != 0)
        return X509_V_ERR_INVALID_EXTENSION;
    if (has_unknown_critical(certificate))
        return X509_V_ERR_UNHANDLED_CRITICAL_EXTENSION;
    if (key == NULL || EVP_PKEY_get_security_bits(key) < search->security_bits)
        return certificate == X509_STORE_CTX_get0_cert(search->store) ? X509_V_ERR_EE_KEY_TOO_SMALL
                                                                      : X509_V_ERR_CA_KEY_TOO_SMALL;
    if (has_explicit_curve(key))
        return X509_V_ERR_EC_KEY_EXPLICIT_PARAMS;
    if (X509_check_trust(certificate,
                         search->usage == XKU_SSL_CLIENT ? X509_TRUST_SSL_CLIENT
                                                         : X509_TRUST_SSL_SERVER,
                         0) == X509_TRUST_REJECTED)
        return X509_V_ERR_CERT_REJECTED;
    if (X509_cmp_time(X509_get0_notBefore(certificate), NULL) == 0 ||
        now < tls_certificate_start(certificate))
        return X509_V_ERR_CERT_NOT_YET_VALID;
    if (now >= tls_certificate_end(certificate))
        return X509_V_ERR_CERT_HAS_EXPIRED;
    return tls_certificate_has_usage(certificate, search->usage) ? X509_V_OK
                                                                 : X509_V_ERR_INVALID_PURPOSE;
}

static bool subtrees_name_subjects(const STACK_OF(GENERAL_SUBTREE) *subtrees)
{
    for (int i = 0; i < sk_GENERAL_SUBTREE_num(subtrees); i++)
        if (sk_GENERAL_SUBTREE_value(subtrees, i)->base->type == GEN_DIRNAME)
            return true;
    return false;
}

/* OpenSSL checks the subject too, so it gets a copy without one. */
static int judge_alternative_names(const X509 *certificate, NAME_CONSTRAINTS *constraints)
{
    X509 *copy = X509_dup(certificate);
    X509_NAME *empty = X509_NAME_new();
    int error = X509_V_ERR_OUT_OF_MEM;

    /* X509_check_purpose() reads the extensions. */
    if (copy != NULL && empty != NULL && X509_set_subject_name(copy, empty) &&
        X509_check_purpose(copy, -1, 0) == 1)
        error = NAME_CONSTRAINTS_check(copy, constraints);
    X509_NAME_free(empty);
    X509_free(copy);
    return error;
}

static bool constraints_refuse(struct search *search, int depth)
{
    const X509 *issuer = sk_X509_value(search->chain, depth);
    int critical = -1;
    NAME_CONSTRAINTS *constraints = X509_get_ext_d2i(issuer, NID_name_constraints, &critical, NULL);
    bool refuses = false, binds_subjects;

    if (constraints == NULL)
        return critical != -1 && search_refuses(search, sk_X509_value(search->chain, 0),
                                                X509_V_ERR_INVALID_EXTENSION);
    binds_subjects = critical == 1 && (subtrees_name_subjects(constraints->permittedSubtrees) ||
                                       subtrees_name_subjects(constraints->excludedSubtrees));
    for (int i = 0; !refuses && i < depth; i++) {
        X509 *below = sk_X509_value(search->chain, i);

        refuses = search_refuses(search, below,
                                 binds_subjects ? NAME_CONSTRAINTS_check(below, constraints)
                                                : judge_alternative_names(below, constraints));
    }
    NAME_CONSTRAINTS_free(constraints);
    return refuses;
}

static int judge_as_issuer(const struct search *search, int depth)
{
    X509 *issuer = sk_X509_value(search->chain, depth);
    bool is_old_root = depth == sk_X509_num(search->chain) - 1 &&
                       X509_get_version(issuer) == X509_VERSION_1;
    long below_max = X509_get_pathlen(issuer);

    if (X509_check_ca(issuer) != 1 && !is_old_root)
        return X509_V_ERR_INVALID_CA;
    if (below_max >= 0 && depth - 1 > below_max)
        return X509_V_ERR_PATH_LENGTH_EXCEEDED;
    return judge_alone(search, issuer);
}

static bool list_has(const STACK_OF(X509) *list, const X509 *certificate)
{
    for (int i = 0; i < sk_X509_num(list); i++)
        if (X509_cmp(sk_X509_value(list, i), certificate) == 0)
            return true;
    return false;
}

/* Adds the issuer to the chain if the last certificate names it. */
static bool search_add(struct search *search, X509 *issuer)
{
    X509 *last = sk_X509_value(search->chain, sk_X509_num(search->chain) - 1);

    return search->steps < STEPS_MAX &&
           X509_NAME_cmp(X509_get_issuer_name(last), X509_get_subject_name(issuer)) == 0 &&
           !list_has(search->chain, issuer) && ++search->steps > 0 &&
           sk_X509_push(search->chain, issuer) > 0;
}

/* The chain ends with a trusted certificate. */
static bool search_approves(struct search *search)
{
    int top = sk_X509_num(search->chain) - 1;

    for (int depth = top; depth > 0; depth--)
        if (++search->steps > STEPS_MAX ||
            !tls_certificate_is_signed_by(sk_X509_value(search->chain, depth - 1),
                                          sk_X509_value(search->chain, depth)))
            return false;
    for (int depth = top; depth > 0; depth--) {
        X509 *below = sk_X509_value(search->chain, depth - 1);
        int bits = 0;

        if (!X509_get_signature_info(below, NULL, NULL, &bits, NULL) ||
            bits < search->security_bits)
            return !search_refuses(search, below, X509_V_ERR_CA_MD_TOO_WEAK);
        if (search_refuses(search, sk_X509_value(search->chain, depth),
                           judge_as_issuer(search, depth)) ||
            constraints_refuse(search, depth))
            return false;
    }
    return true;
}

static bool search_succeed(struct search *search)
{
    STACK_OF(X509) *chain = X509_chain_up_ref(search->chain);

    if (chain != NULL)
        X509_STORE_CTX_set0_verified_chain(search->store, chain);
    return chain != NULL;
}

/* Returns false, with the chain as it was, if no way leads from its last certificate to a trusted one. */
static bool search_on(struct search *search)
{
    X509 *last = sk_X509_value(search->chain, sk_X509_num(search->chain) - 1);
    STACK_OF(X509) *trusted = X509_STORE_CTX_get1_certs(search->store, X509_get_issuer_name(last));
    const STACK_OF(X509) *sent = X509_STORE_CTX_get0_untrusted(search->store);
    int trusted_count = trusted != NULL ? sk_X509_num(trusted) : 0;
    bool found = false;

    for (int i = 0; !found && i < trusted_count + (sent != NULL ? sk_X509_num(sent) : 0); i++) {
        bool is_trusted = i < trusted_count;

        if (!search_add(search, is_trusted ? sk_X509_value(trusted, i)
                                           : sk_X509_value(sent, i - trusted_count)))
            continue;
        found = is_trusted ? search_approves(search) && search_succeed(search) : search_on(search);
        (void)sk_X509_pop(search->chain);
    }
    sk_X509_pop_free(trusted, X509_free);
    return found;
}

static bool is_trusted_itself(X509_STORE_CTX *store, const X509 *certificate)
{
    STACK_OF(X509) *trusted = X509_STORE_CTX_get1_certs(store, X509_get_subject_name(certificate));
    bool found = list_has(trusted, certificate);

    sk_X509_pop_free(trusted, X509_free);
    return found;
}

struct tls_chain_verdict tls_chain_find(X509_STORE_CTX *store, uint32_t usage)
{
    int level = X509_VERIFY_PARAM_get_auth_level(X509_STORE_CTX_get0_param(store));
    struct search search = {.store = store,
                            .chain = sk_X509_new_null(),
                            .usage = usage,
                            .security_bits = level <= 2   ? 112
                                             : level == 3 ? 128
                                             : level == 4 ? 192
                                                          : 256,
                            .verdict = {TLS_CHAIN_UNKNOWN_CA, NULL}};
    X509 *leaf = X509_STORE_CTX_get0_cert(store);
    bool found;

    if (search.chain == NULL)
        return (struct tls_chain_verdict){X509_V_ERR_OUT_OF_MEM, NULL};
    found = !search_refuses(&search, leaf, judge_alone(&search, leaf)) &&
            sk_X509_push(search.chain, leaf) > 0 &&
            (is_trusted_itself(store, leaf) ? search_succeed(&search) : search_on(&search));
    sk_X509_free(search.chain);
    if (!found && search.verdict.error == TLS_CHAIN_UNKNOWN_CA && X509_up_ref(leaf))
        search.verdict.refused = leaf;
    if (!found)
        return search.verdict;
    X509_free(search.verdict.refused);
    return (struct tls_chain_verdict){X509_V_OK, NULL};
}
