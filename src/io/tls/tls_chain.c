/* SPDX-License-Identifier: MIT */
/* tls_chain.c -- see tls_chain.h. Any certificate other than those of the trusted CAs may come
 * from an attacker.
 *
 * The search first builds a path by the names of issuers alone. Only a path that reaches a
 * trusted certificate is verified, from that certificate down to the leaf. So no work is spent
 * on the keys and constraints of a certificate that no trusted CA has signed.
 */
#include "tls_chain.h"

#include <string.h>
#include <time.h>

#include <openssl/x509v3.h>

#include "tls_certificate.h"
#include "tls_form.h"
#include "tls_names.h"

/* The limit for the steps of one search. Trying an issuer is one step, and so is checking a
 * signature. */
#define STEPS_MAX 200

struct chain_search {
    X509_STORE_CTX *store;
    STACK_OF(X509) *chain; /* the chain so far, with the leaf first; it holds no references */
    uint32_t usage;
    int security_bits, steps;
    /* The verdict on the first chain that has failed for any reason other than an unknown CA. */
    struct tls_chain_verdict verdict;
};

/* Records `error` as the verdict of the search for a chain, unless an earlier error is recorded.
 * Returns true unless `error` is X509_V_OK. */
static bool search_refuses(struct chain_search *search, X509 *certificate, int error)
{
    if (error != X509_V_OK && search->verdict.error == TLS_CHAIN_UNKNOWN_CA)
        search->verdict = (struct tls_chain_verdict){
            .error = error, .refused = X509_up_ref(certificate) ? certificate : NULL};
    return error != X509_V_OK;
}

/* Works like search_refuses(), for a flaw that has no code in OpenSSL. `flaw` may be NULL. */
static bool search_finds_flaw(struct chain_search *search, X509 *certificate, const char *flaw)
{
    bool is_first = search->verdict.error == TLS_CHAIN_UNKNOWN_CA;

    if (flaw != NULL && search_refuses(search, certificate, X509_V_ERR_CERT_REJECTED) && is_first)
        search->verdict.flaw = flaw;
    return flaw != NULL;
}

static int judge_alone(const struct chain_search *search, X509 *certificate)
{
    const EVP_PKEY *key = X509_get0_pubkey(certificate);
    uint32_t flags = X509_get_extension_flags(certificate);
    int64_t now = time(NULL);

    if ((flags & (EXFLAG_INVALID | EXFLAG_PROXY)) != 0)
        return X509_V_ERR_INVALID_EXTENSION;
    if (key == NULL || EVP_PKEY_get_security_bits(key) < search->security_bits)
        return certificate == X509_STORE_CTX_get0_cert(search->store) ? X509_V_ERR_EE_KEY_TOO_SMALL
                                                                      : X509_V_ERR_CA_KEY_TOO_SMALL;
    if (X509_check_trust(certificate,
                         search->usage == XKU_SSL_CLIENT ? X509_TRUST_SSL_CLIENT
                                                         : X509_TRUST_SSL_SERVER,
                         0) == X509_TRUST_REJECTED)
        return X509_V_ERR_CERT_REJECTED;
    if (now < tls_certificate_start(certificate))
        return X509_V_ERR_CERT_NOT_YET_VALID;
    if (now >= tls_certificate_end(certificate))
        return X509_V_ERR_CERT_HAS_EXPIRED;
    return tls_certificate_has_usage(certificate, search->usage) ? X509_V_OK
                                                                 : X509_V_ERR_INVALID_PURPOSE;
}

static bool constraints_refuse(struct chain_search *search, int depth)
{
    const X509 *issuer = sk_X509_value(search->chain, depth);

    if (X509_get_ext_by_NID(issuer, NID_name_constraints, -1) < 0)
        return false;
    for (int i = 0; i < depth; i++) {
        X509 *below = sk_X509_value(search->chain, i);

        if (search_refuses(search, below, tls_names_judge(below, issuer)))
            return true;
    }
    return false;
}

/* Returns true if the chain fails the check of certificate policies, for which Go and OpenSSL
 * both follow RFC 5280. No particular policy is required. But a CA may demand that some policy
 * holds for the whole chain. */
static bool policies_refuse(struct chain_search *search)
{
    STACK_OF(ASN1_OBJECT) *wanted = sk_ASN1_OBJECT_new_null();
    X509_POLICY_TREE *tree = NULL;
    int is_demanded, result = X509_PCY_TREE_INTERNAL;

    if (wanted != NULL && sk_ASN1_OBJECT_push(wanted, OBJ_nid2obj(NID_any_policy)) > 0)
        result = X509_policy_check(&tree, &is_demanded, search->chain, wanted, 0);
    X509_policy_tree_free(tree);
    sk_ASN1_OBJECT_free(wanted);
    return result != X509_PCY_TREE_VALID &&
           search_finds_flaw(search, sk_X509_value(search->chain, 0),
                             result == X509_PCY_TREE_FAILURE
                                 ? "lacks a certificate policy that its CA demands"
                                 : "has invalid certificate policies in its chain");
}

/* Compares two names byte for byte, as Go does. OpenSSL's comparison ignores case, blanks and the
 * types of strings. */
static bool names_are_identical(const X509_NAME *name, const X509_NAME *other)
{
    const unsigned char *bytes, *other_bytes;
    size_t size, other_size;

    return X509_NAME_get0_der(name, &bytes, &size) &&
           X509_NAME_get0_der(other, &other_bytes, &other_size) && size == other_size &&
           memcmp(bytes, other_bytes, size) == 0;
}

static const ASN1_OCTET_STRING *alternative_names(const X509 *certificate)
{
    int at = X509_get_ext_by_NID(certificate, NID_subject_alt_name, -1);

    return at >= 0 ? X509_EXTENSION_get_data(X509_get_ext(certificate, at)) : NULL;
}

/* Returns true if two certificates have the same names and key. Go treats a chain that contains
 * both certificates as a loop. */
static bool is_same_holder(const X509 *certificate, const X509 *other)
{
    const ASN1_OCTET_STRING *names = alternative_names(certificate);
    const ASN1_OCTET_STRING *other_names = alternative_names(other);

    return names_are_identical(X509_get_subject_name(certificate), X509_get_subject_name(other)) &&
           EVP_PKEY_eq(X509_get0_pubkey(certificate), X509_get0_pubkey(other)) == 1 &&
           (names == NULL || other_names == NULL ? names == other_names
                                                 : ASN1_OCTET_STRING_cmp(names, other_names) == 0);
}

/* Checks that the certificate at this depth is a valid issuer of the certificate below it. Returns
 * true if it is not. */
static bool link_refuses(struct chain_search *search, int depth)
{
    const X509 *issuer = sk_X509_value(search->chain, depth);
    X509 *below = sk_X509_value(search->chain, depth - 1);
    int bits = 0;

    if (!X509_get_signature_info(below, NULL, NULL, &bits, NULL) || bits < search->security_bits)
        return search_refuses(search, below, X509_V_ERR_CA_MD_TOO_WEAK);
    if (!names_are_identical(X509_get_issuer_name(below), X509_get_subject_name(issuer)))
        return search_finds_flaw(
            search, below,
            "names its issuer with another case, spacing or type of string than the CA's subject has");
    for (int i = 0; i < depth; i++)
        if (is_same_holder(sk_X509_value(search->chain, i), issuer))
            return search_finds_flaw(
                search, sk_X509_value(search->chain, i),
                "has the names and the key of its CA, but is another certificate than the one in the CA file");
    return search_finds_flaw(search, below, tls_form_foreign_signature(below));
}

static int judge_as_issuer(const struct chain_search *search, int depth)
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

/* Appends `issuer` to the chain, if the chain's last certificate names it as its issuer. Returns
 * true if it was appended. No certificate is appended twice, and none after STEPS_MAX steps. */
static bool search_add(struct chain_search *search, X509 *issuer)
{
    X509 *last = sk_X509_value(search->chain, sk_X509_num(search->chain) - 1);

    return search->steps < STEPS_MAX &&
           X509_NAME_cmp(X509_get_issuer_name(last), X509_get_subject_name(issuer)) == 0 &&
           !list_has(search->chain, issuer) && ++search->steps > 0 &&
           sk_X509_push(search->chain, issuer) > 0;
}

/* Checks a chain that ends with a trusted certificate. */
static bool search_approves(struct chain_search *search)
{
    int top = sk_X509_num(search->chain) - 1;

    for (int depth = top; depth > 0; depth--)
        if (++search->steps > STEPS_MAX ||
            !tls_certificate_is_signed_by(sk_X509_value(search->chain, depth - 1),
                                          sk_X509_value(search->chain, depth)))
            return false;
    for (int depth = top; depth > 0; depth--) {
        X509 *issuer = sk_X509_value(search->chain, depth);

        if (search_finds_flaw(search, issuer, tls_form_unusable(issuer)) ||
            link_refuses(search, depth) ||
            search_refuses(search, issuer, judge_as_issuer(search, depth)) ||
            constraints_refuse(search, depth))
            return false;
    }
    return !policies_refuse(search);
}

static bool search_succeed(struct chain_search *search)
{
    STACK_OF(X509) *chain = X509_chain_up_ref(search->chain);

    if (chain != NULL)
        X509_STORE_CTX_set0_verified_chain(search->store, chain);
    return chain != NULL;
}

/* Extends the chain until it ends with a trusted certificate. If no path leads to such a
 * certificate, it returns false, and leaves the chain as it was. */
static bool search_on(struct chain_search *search)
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

/* Checks the leaf, and the form of all certificates that were sent with it. These checks need no
 * issuer. */
static bool search_may_begin(struct chain_search *search, X509 *leaf)
{
    const STACK_OF(X509) *sent = X509_STORE_CTX_get0_untrusted(search->store);

    for (int i = 0; i < sk_X509_num(sent); i++) {
        X509 *other = sk_X509_value(sent, i);

        if (other != leaf && search_finds_flaw(search, other, tls_form_unreadable(other)))
            return false;
    }
    return !search_finds_flaw(search, leaf, tls_form_unusable(leaf)) &&
           !search_refuses(search, leaf, judge_alone(search, leaf));
}

struct tls_chain_verdict tls_chain_find(X509_STORE_CTX *store, uint32_t usage)
{
    int level = X509_VERIFY_PARAM_get_auth_level(X509_STORE_CTX_get0_param(store));
    struct chain_search search = {.store = store,
                                  .chain = sk_X509_new_null(),
                                  .usage = usage,
                                  .security_bits = level <= 2   ? 112
                                                   : level == 3 ? 128
                                                   : level == 4 ? 192
                                                                : 256,
                                  .verdict = {.error = TLS_CHAIN_UNKNOWN_CA}};
    X509 *leaf = X509_STORE_CTX_get0_cert(store);
    bool found;

    if (search.chain == NULL)
        return (struct tls_chain_verdict){.error = X509_V_ERR_OUT_OF_MEM};
    found = search_may_begin(&search, leaf) && sk_X509_push(search.chain, leaf) > 0 &&
            (is_trusted_itself(store, leaf) ? search_succeed(&search) : search_on(&search));
    sk_X509_free(search.chain);
    if (!found && search.verdict.error == TLS_CHAIN_UNKNOWN_CA && X509_up_ref(leaf))
        search.verdict.refused = leaf;
    if (!found)
        return search.verdict;
    X509_free(search.verdict.refused);
    return (struct tls_chain_verdict){.error = X509_V_OK};
}
