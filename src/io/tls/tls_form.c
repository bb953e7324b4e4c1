/* SPDX-License-Identifier: MIT */
/* tls_form.c -- see tls_form.h. Certificates are untrusted input, so the work is linear in their
 * size. */
#include "tls_form.h"

#include <string.h>

#include <openssl/core_names.h>
#include <openssl/x509v3.h>

#include "tls_names.h"

/* EXTENSIONS_MAX bounds the search for duplicate extensions, and NESTING_MAX bounds the recursion.
 * Real certificates have about ten extensions and ten levels of nesting. */
#define EXTENSIONS_MAX 100
#define NESTING_MAX 32

/* Go refuses longer keys, because their signatures are costly to verify. */
#define RSA_BITS_MAX 8192

#define PRINTABLE "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789 '()+,-./:=?*&"

/* Returns true if the bytes are strict DER. OpenSSL also reads BER, which has several encodings for
 * one value. */
static bool is_der(const unsigned char *at, long size, int nesting)
{
    for (const unsigned char *end = at + size; at < end; at += size) {
        const unsigned char *start = at;
        int tag, class, flags = ASN1_get_object(&at, &size, &tag, &class, end - at);
        bool is_universal = class == V_ASN1_UNIVERSAL;

        if ((flags & ~V_ASN1_CONSTRUCTED) != 0 ||
            ASN1_object_size(0, (int)size, tag) != at - start + size)
            return false;
        if (flags == V_ASN1_CONSTRUCTED &&
            ((is_universal && tag != V_ASN1_SEQUENCE && tag != V_ASN1_SET) ||
             nesting == NESTING_MAX || !is_der(at, size, nesting + 1)))
            return false;
        if (is_universal && tag == V_ASN1_BOOLEAN && (size != 1 || (*at != 0 && *at != 0xff)))
            return false;
    }
    return true;
}

static bool certificate_is_der(const X509 *certificate)
{
    unsigned char *bytes = NULL;
    int size = i2d_X509(certificate, &bytes);
    bool is_good = size > 0 && is_der(bytes, size, 0);

    OPENSSL_free(bytes);
    return is_good;
}

static bool string_has_only(const ASN1_STRING *string, const char *characters)
{
    const unsigned char *bytes = ASN1_STRING_get0_data(string);

    for (int i = 0; i < ASN1_STRING_length(string); i++)
        if (bytes[i] == 0 || strchr(characters, bytes[i]) == NULL)
            return false;
    return true;
}

static bool name_is_readable(const X509_NAME *name)
{
    for (int i = 0; i < X509_NAME_entry_count(name); i++) {
        const ASN1_STRING *value = X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, i));
        int type = ASN1_STRING_type(value);

        if (!(type == V_ASN1_UTF8STRING || type == V_ASN1_T61STRING || type == V_ASN1_BMPSTRING ||
              (type == V_ASN1_IA5STRING && tls_names_is_ascii(value)) ||
              (type == V_ASN1_PRINTABLESTRING && string_has_only(value, PRINTABLE)) ||
              (type == V_ASN1_NUMERICSTRING && string_has_only(value, "0123456789 "))))
            return false;
    }
    return true;
}

static bool rsa_key_is_usable(const EVP_PKEY *key)
{
    BIGNUM *exponent = NULL;
    bool is_usable = EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_RSA_E, &exponent) == 1 &&
                     BN_is_odd(exponent) && !BN_is_one(exponent) && BN_num_bits(exponent) < 32;

    BN_free(exponent);
    return is_usable;
}

static bool is_nist_curve(int nid)
{
    return nid == NID_secp224r1 || nid == NID_X9_62_prime256v1 || nid == NID_secp384r1 ||
           nid == NID_secp521r1;
}

static const char *key_unreadable(const X509 *certificate)
{
    const EVP_PKEY *key = X509_get0_pubkey(certificate);
    const unsigned char *bytes;
    const void *parameter;
    ASN1_OBJECT *kind;
    X509_ALGOR *algorithm;
    int size, type;

    if (!X509_PUBKEY_get0_param(&kind, &bytes, &size, &algorithm,
                                X509_get_X509_PUBKEY(certificate)))
        return "has a malformed key";
    X509_ALGOR_get0(NULL, &type, &parameter, algorithm);
    if (OBJ_obj2nid(kind) == NID_rsaEncryption && (key == NULL || type != V_ASN1_NULL))
        return "has a malformed key";
    if (OBJ_obj2nid(kind) == NID_rsaEncryption && EVP_PKEY_get_bits(key) > RSA_BITS_MAX)
        return "has an RSA key of more than 8192 bits";
    if (OBJ_obj2nid(kind) != NID_X9_62_id_ecPublicKey)
        return NULL;
    if (type != V_ASN1_OBJECT || !is_nist_curve(OBJ_obj2nid(parameter)))
        return "has a key whose curve is not named as P-224, P-256, P-384 or P-521";
    return size > 0 && bytes[0] == POINT_CONVERSION_UNCOMPRESSED ? NULL
                                                                 : "has a key in compressed form";
}

/* Returns true for the extensions that Go acts on, and that may therefore be critical. */
static bool extension_is_handled(int nid)
{
    return nid == NID_key_usage || nid == NID_ext_key_usage || nid == NID_basic_constraints ||
           nid == NID_subject_alt_name || nid == NID_name_constraints ||
           nid == NID_crl_distribution_points || nid == NID_certificate_policies ||
           nid == NID_policy_constraints || nid == NID_policy_mappings ||
           nid == NID_inhibit_any_policy;
}

/* Returns true for the extensions that Go reads, but that RFC 5280 forbids to be critical. */
static bool extension_is_hint(int nid)
{
    return nid == NID_authority_key_identifier || nid == NID_subject_key_identifier ||
           nid == NID_info_access;
}

static bool extension_decodes(X509_EXTENSION *extension)
{
    const ASN1_OCTET_STRING *data = X509_EXTENSION_get_data(extension);
    const X509V3_EXT_METHOD *method = X509V3_EXT_get(extension);
    void *value;

    if (method == NULL || !is_der(ASN1_STRING_get0_data(data), ASN1_STRING_length(data), 0))
        return false;
    value = X509V3_EXT_d2i(extension);
    ASN1_item_free(value, ASN1_ITEM_ptr(method->it));
    return value != NULL;
}

static const char *extensions_unreadable(const X509 *certificate)
{
    int count = X509_get_ext_count(certificate);

    if (count > EXTENSIONS_MAX)
        return "has more than 100 extensions";
    for (int i = 0; i < count; i++) {
        X509_EXTENSION *extension = sk_X509_EXTENSION_value(X509_get0_extensions(certificate), i);
        const ASN1_OBJECT *id = X509_EXTENSION_get_object(extension);
        int nid = OBJ_obj2nid(id);

        if (X509_get_ext_by_OBJ(certificate, id, i) >= 0)
            return "has an extension twice";
        if (extension_is_hint(nid) && X509_EXTENSION_get_critical(extension))
            return "marks a key identifier or its authority's information as critical";
        if ((extension_is_hint(nid) || extension_is_handled(nid)) && !extension_decodes(extension))
            return "has a malformed extension";
    }
    return tls_names_unreadable(certificate);
}

/* RFC 5280 demands whole seconds in UTC: YYMMDDHHMMSSZ, or the same with four digits of the year. */
static bool time_is_readable(const ASN1_TIME *time)
{
    int size = ASN1_STRING_type(time) == V_ASN1_UTCTIME ? 13 : 15;

    return ASN1_STRING_length(time) == size && ASN1_STRING_get0_data(time)[size - 1] == 'Z' &&
           ASN1_TIME_check(time) == 1;
}

const char *tls_form_unreadable(const X509 *certificate)
{
    long version = X509_get_version(certificate);
    const char *flaw;

    if (!certificate_is_der(certificate))
        return "is not encoded in DER";
    if (version < X509_VERSION_1 || version > X509_VERSION_3)
        return "has an unknown version";
    if (ASN1_STRING_type(X509_get0_serialNumber(certificate)) == V_ASN1_NEG_INTEGER)
        return "has a negative serial number";
    if (!name_is_readable(X509_get_subject_name(certificate)) ||
        !name_is_readable(X509_get_issuer_name(certificate)))
        return "has a subject or an issuer whose type of string is unsupported or lacks one of its characters";
    if (!time_is_readable(X509_get0_notBefore(certificate)) ||
        !time_is_readable(X509_get0_notAfter(certificate)))
        return "has a malformed time";
    flaw = key_unreadable(certificate);
    return flaw != NULL ? flaw : extensions_unreadable(certificate);
}

static bool maps_any_policy(const X509 *certificate)
{
    POLICY_MAPPINGS *mappings = X509_get_ext_d2i(certificate, NID_policy_mappings, NULL, NULL);
    bool found = false;

    for (int i = 0; !found && i < sk_POLICY_MAPPING_num(mappings); i++) {
        const POLICY_MAPPING *mapping = sk_POLICY_MAPPING_value(mappings, i);

        found = OBJ_obj2nid(mapping->issuerDomainPolicy) == NID_any_policy ||
                OBJ_obj2nid(mapping->subjectDomainPolicy) == NID_any_policy;
    }
    sk_POLICY_MAPPING_pop_free(mappings, POLICY_MAPPING_free);
    return found;
}

static const char *extensions_unusable(const X509 *certificate)
{
    /* Only version 3 may have extensions. In an older version Go ignores them, so the names,
     * usages and constraints that the issuer has put there would have no effect. */
    if (X509_get_version(certificate) != X509_VERSION_3 && X509_get_ext_count(certificate) > 0)
        return "has extensions, but is not of version 3";
    for (int i = 0; i < X509_get_ext_count(certificate); i++) {
        X509_EXTENSION *extension = sk_X509_EXTENSION_value(X509_get0_extensions(certificate), i);

        if (X509_EXTENSION_get_critical(extension) &&
            !extension_is_handled(OBJ_obj2nid(X509_EXTENSION_get_object(extension))))
            return "has an unhandled critical extension";
    }
    if (tls_names_has_unhandled_critical(certificate))
        return "has a critical extension with other names than hosts, addresses, mailboxes and URIs";
    return maps_any_policy(certificate) ? "maps a policy from or to anyPolicy" : NULL;
}

const char *tls_form_unusable(const X509 *certificate)
{
    const EVP_PKEY *key = X509_get0_pubkey(certificate);
    const char *flaw = tls_form_unreadable(certificate);

    if (flaw != NULL)
        return flaw;
    if (key == NULL ||
        !(EVP_PKEY_is_a(key, "RSA") || EVP_PKEY_is_a(key, "EC") || EVP_PKEY_is_a(key, "ED25519")))
        return "has another kind of key than RSA, ECDSA or Ed25519";
    if (EVP_PKEY_is_a(key, "RSA") && !rsa_key_is_usable(key))
        return "has an RSA key with an unusable exponent";
    return extensions_unusable(certificate);
}

const char *tls_form_foreign_signature(X509 *certificate)
{
    uint32_t flags = 0;
    int hash = NID_undef, kind = NID_undef;

    (void)X509_get_signature_info(certificate, &hash, &kind, NULL, &flags);
    if (kind == NID_ED25519)
        return NULL;
    if ((kind != NID_rsaEncryption && kind != NID_rsassaPss && kind != NID_X9_62_id_ecPublicKey) ||
        (hash != NID_sha256 && hash != NID_sha384 && hash != NID_sha512))
        return "is signed neither with Ed25519, nor with RSA or ECDSA and SHA-256, SHA-384 or SHA-512";
    if (kind == NID_rsassaPss && (flags & X509_SIG_INFO_TLS) == 0)
        return "is signed with RSA-PSS, but the salt or the mask does not match the hash";
    return NULL;
}
