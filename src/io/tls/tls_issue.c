/* SPDX-License-Identifier: MIT */
/* tls_issue.c -- see tls_issue.h. The extensions are those that strict verifiers demand (RFC 5280). */
#include "tls_issue.h"

#include <assert.h>
#include <time.h>

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "tls_certificate.h"
#include "tls_list.h"

#define SERIAL_BITS 127

static bool issue_serial(X509 *certificate)
{
    BIGNUM *number = BN_new();
    bool ok = number != NULL && BN_rand(number, SERIAL_BITS, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) &&
              BN_to_ASN1_INTEGER(number, X509_get_serialNumber(certificate)) != NULL;

    BN_free(number);
    return ok;
}

static bool issue_name_part(X509_NAME *name, int nid, const char *text)
{
    return text == NULL || X509_NAME_add_entry_by_NID(name, nid, MBSTRING_UTF8,
                                                      (const unsigned char *)text, -1, -1, 0);
}

static bool issue_subject(X509 *certificate, const struct tls_request *request)
{
    X509_NAME *subject = X509_NAME_new();
    bool is_set = subject != NULL && issue_name_part(subject, NID_organizationName, "decree") &&
                  issue_name_part(subject, NID_organizationalUnitName, request->unit) &&
                  issue_name_part(subject, NID_commonName, request->common_name) &&
                  X509_set_subject_name(certificate, subject);

    X509_NAME_free(subject);
    return is_set;
}

static bool issue_fields(X509 *certificate, const X509 *issuer, const struct tls_request *request)
{
    return X509_set_version(certificate, X509_VERSION_3) && issue_serial(certificate) &&
           issue_subject(certificate, request) &&
           X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) &&
           ASN1_TIME_set(X509_getm_notBefore(certificate), (time_t)request->start) != NULL &&
           ASN1_TIME_set(X509_getm_notAfter(certificate), (time_t)request->end) != NULL;
}

static bool issue_host(GENERAL_NAMES *names, const char *host)
{
    uint8_t address[16];
    size_t size = tls_host_address(host, address);
    GENERAL_NAME *name = GENERAL_NAME_new();
    ASN1_STRING *value = size > 0 ? ASN1_OCTET_STRING_new() : ASN1_IA5STRING_new();

    if (name == NULL || value == NULL || sk_GENERAL_NAME_push(names, name) <= 0) {
        GENERAL_NAME_free(name);
        ASN1_STRING_free(value);
        return false;
    }
    GENERAL_NAME_set0_value(name, size > 0 ? GEN_IPADD : GEN_DNS, value);
    if (size > 0)
        return ASN1_STRING_set(value, address, (int)size);
    size = strlen(host);
    return ASN1_STRING_set(value, host, (int)size - (host[size - 1] == '.'));
}

static bool issue_hosts(X509 *certificate, const char *hosts)
{
    GENERAL_NAMES *names = GENERAL_NAMES_new();
    char host[TLS_ENTRY_BYTES];
    bool ok = names != NULL;

    while (ok && tls_list_next(&hosts, host))
        ok = issue_host(names, host);
    if (ok && sk_GENERAL_NAME_num(names) > 0)
        ok = X509_add1_ext_i2d(certificate, NID_subject_alt_name, names, 0, X509V3_ADD_DEFAULT) ==
             1;
    GENERAL_NAMES_free(names);
    return ok;
}

static bool issue_extension(X509 *certificate, X509 *issuer, int nid, const char *value)
{
    X509V3_CTX context = {0};
    X509_EXTENSION *extension;
    bool ok;

    X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
    extension = X509V3_EXT_nconf_nid(NULL, &context, nid, value);
    ok = extension != NULL && X509_add_ext(certificate, extension, -1);
    X509_EXTENSION_free(extension);
    return ok;
}

static bool issue_usage(X509 *certificate, X509 *issuer, const struct tls_request *request)
{
    const char *sides = !request->is_client   ? "serverAuth"
                        : !request->is_server ? "clientAuth"
                                              : "serverAuth,clientAuth";

    if (request->is_ca)
        return issue_extension(certificate, issuer, NID_basic_constraints, "critical,CA:TRUE") &&
               issue_extension(certificate, issuer, NID_key_usage, "critical,keyCertSign,cRLSign");
    return issue_extension(certificate, issuer, NID_basic_constraints, "critical,CA:FALSE") &&
           issue_extension(certificate, issuer, NID_key_usage, "critical,digitalSignature") &&
           issue_extension(certificate, issuer, NID_ext_key_usage, sides);
}

bool tls_issue(const struct tls_pair *issuer, const struct tls_request *request,
               struct tls_pair *ret_pair)
{
    struct tls_pair pair = {X509_new(), EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256")};
    const struct tls_pair *signer = issuer != NULL ? issuer : &pair;
    X509 *made = pair.certificate;

    assert(request->is_ca != (request->is_server || request->is_client));
    if (made != NULL && pair.key != NULL && X509_set_pubkey(made, pair.key) &&
        issue_fields(made, signer->certificate, request) && issue_hosts(made, request->hosts) &&
        issue_usage(made, signer->certificate, request) &&
        issue_extension(made, signer->certificate, NID_subject_key_identifier, "hash") &&
        issue_extension(made, signer->certificate, NID_authority_key_identifier, "keyid:always") &&
        X509_sign(made, signer->key, EVP_sha256()) > 0) {
        *ret_pair = pair;
        return true;
    }
    tls_pair_release(&pair);
    ERR_clear_error();
    return false;
}

void tls_pair_release(struct tls_pair *pair)
{
    X509_free(pair->certificate);
    EVP_PKEY_free(pair->key);
    *pair = (struct tls_pair){0};
}

static bool issue_crl_entry(X509_CRL *crl, X509 *certificate, ASN1_TIME *now)
{
    X509_REVOKED *entry = X509_REVOKED_new();

    if (entry != NULL && X509_REVOKED_set_serialNumber(entry, X509_get_serialNumber(certificate)) &&
        X509_REVOKED_set_revocationDate(entry, now) && X509_CRL_add0_revoked(crl, entry))
        return true;
    X509_REVOKED_free(entry);
    return false;
}

X509_CRL *tls_issue_crl(const struct tls_pair *issuer, const STACK_OF(X509) *revoked)
{
    X509_CRL *crl = X509_CRL_new();
    ASN1_TIME *now = ASN1_TIME_set(NULL, time(NULL) - TLS_BACKDATE_SECONDS);
    bool ok = crl != NULL && now != NULL && X509_CRL_set_version(crl, X509_CRL_VERSION_2) &&
              X509_CRL_set_issuer_name(crl, X509_get_subject_name(issuer->certificate)) &&
              X509_CRL_set1_lastUpdate(crl, now) &&
              X509_CRL_set1_nextUpdate(crl, X509_get0_notAfter(issuer->certificate));

    for (int i = 0; ok && i < sk_X509_num(revoked); i++)
        if (tls_certificate_is_signed_by(sk_X509_value(revoked, i), issuer->certificate))
            ok = issue_crl_entry(crl, sk_X509_value(revoked, i), now);
    ASN1_TIME_free(now);
    if (ok && X509_CRL_sort(crl) && X509_CRL_sign(crl, issuer->key, EVP_sha256()) > 0)
        return crl;
    X509_CRL_free(crl);
    ERR_clear_error();
    return NULL;
}
