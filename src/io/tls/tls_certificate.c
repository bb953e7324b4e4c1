/* SPDX-License-Identifier: MIT */
/* tls_certificate.c -- see tls_certificate.h. Certificates are untrusted input. */
#include "tls_certificate.h"

#include <arpa/inet.h>
#include <assert.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "utf8.h"

static bool name_part(const X509_NAME *name, int nid, char ret_name[static TLS_NAME_BYTES])
{
    unsigned char *text = NULL;
    int index = -1, size;

    ret_name[0] = '\0';
    for (int next; (next = X509_NAME_get_index_by_NID(name, nid, index)) >= 0;)
        index = next;
    if (index < 0)
        return false;
    ERR_set_mark();
    size = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, index)));
    ERR_pop_to_mark();
    if (size > 0 && size < (int)TLS_NAME_BYTES && memchr(text, 0, (size_t)size) == NULL) {
        memcpy(ret_name, text, (size_t)size);
        ret_name[size] = '\0';
    }
    OPENSSL_free(text);
    return ret_name[0] != '\0';
}

bool tls_certificate_common_name(const X509 *certificate, char ret_name[static TLS_NAME_BYTES])
{
    return name_part(X509_get_subject_name(certificate), NID_commonName, ret_name);
}

bool tls_certificate_unit(const X509 *certificate, char ret_name[static TLS_NAME_BYTES])
{
    return name_part(X509_get_subject_name(certificate), NID_organizationalUnitName, ret_name);
}

static bool alternative_name_text(const GENERAL_NAME *name, char ret_text[static TLS_NAME_BYTES])
{
    int type;
    const ASN1_STRING *value = GENERAL_NAME_get0_value(name, &type);
    const unsigned char *bytes;
    size_t size;

    if (type != GEN_DNS && type != GEN_IPADD)
        return false;
    bytes = ASN1_STRING_get0_data(value);
    size = (size_t)ASN1_STRING_length(value);
    if (type == GEN_IPADD)
        return (size == 4 || size == 16) &&
               inet_ntop(size == 4 ? AF_INET : AF_INET6, bytes, ret_text, TLS_NAME_BYTES) != NULL;
    if (size == 0 || size >= TLS_NAME_BYTES)
        return false;
    for (size_t i = 0; i < size; i++)
        ret_text[i] = bytes[i] == 0 ? '?' : (char)bytes[i];
    ret_text[size] = '\0';
    return true;
}

bool tls_certificate_hosts(const X509 *certificate, char *ret_hosts, size_t size)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    char host[TLS_NAME_BYTES];
    size_t used = 0;

    assert(size > 0);
    ret_hosts[0] = '\0';
    for (int i = 0; i < sk_GENERAL_NAME_num(names) && used < size; i++)
        if (alternative_name_text(sk_GENERAL_NAME_value(names, i), host))
            used += (size_t)snprintf(ret_hosts + used, size - used, "%s%s", used > 0 ? "," : "",
                                     host);
    GENERAL_NAMES_free(names);
    return used < size;
}

size_t tls_host_address(const char *host, uint8_t ret_address[static 16])
{
    const char *start = host + (host[0] == '[');
    size_t size = strcspn(start, "%]");
    char bare[INET6_ADDRSTRLEN];

    if (inet_pton(AF_INET, host, ret_address) == 1)
        return 4;
    if (size >= sizeof(bare))
        return 0;
    memcpy(bare, start, size);
    bare[size] = '\0';
    if (inet_pton(AF_INET6, bare, ret_address) != 1)
        return 0;
    if (memcmp(ret_address, (const uint8_t[12]){[10] = 0xff, [11] = 0xff}, 12) != 0)
        return 16;
    memcpy(ret_address, ret_address + 12, 4);
    return 4;
}

static bool has_name(X509 *certificate, const char *name, size_t size)
{
    return X509_check_host(certificate, name, size,
                           X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_WILDCARDS,
                           NULL) == 1;
}

/* OpenSSL's own wildcards refuse *.etcd and labels with _, which Go accepts. So this asks for the host, and for
 * the host with a star as its first label. */
bool tls_certificate_is_for(X509 *certificate, const char *host)
{
    size_t label = strspn(host, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_");
    char wildcard[TLS_NAME_BYTES] = "*";
    uint8_t address[16];
    size_t size = tls_host_address(host, address);

    if (size > 0)
        return X509_check_ip(certificate, address, size, 0) == 1;
    size = strlen(host);
    if (size == 0 || size >= sizeof(wildcard) || host[0] == '.' || strstr(host, "..") != NULL)
        return false;
    size -= host[size - 1] == '.';
    if (has_name(certificate, host, size))
        return true;
    if (label == size || host[label] != '.' || host[0] == '-')
        return false;
    memcpy(wildcard + 1, host + label, size - label);
    return has_name(certificate, wildcard, 1 + size - label);
}

bool tls_certificate_has_usage(X509 *certificate, uint32_t usage)
{
    return (X509_get_extended_key_usage(certificate) & (usage | XKU_ANYEKU)) != 0;
}

bool tls_certificate_is_signed_by(X509 *certificate, const X509 *issuer)
{
    bool is_signed;

    ERR_set_mark();
    is_signed = X509_NAME_cmp(X509_get_issuer_name(certificate), X509_get_subject_name(issuer)) ==
                    0 &&
                X509_verify(certificate, X509_get0_pubkey(issuer)) == 1;
    ERR_pop_to_mark();
    return is_signed;
}

bool tls_certificate_allow_signing(X509 *certificate)
{
    int at = X509_get_ext_by_NID(certificate, NID_key_usage, -1);
    const EVP_PKEY *key = X509_get0_pubkey(certificate);
    X509_EXTENSION *extension = at >= 0
                                    ? sk_X509_EXTENSION_value(X509_get0_extensions(certificate), at)
                                    : NULL;
    const ASN1_OCTET_STRING *usage = extension != NULL ? X509_EXTENSION_get_data(extension) : NULL;
    ASN1_OCTET_STRING *wider;
    bool is_set;
    /* This holds the key usage as a DER BIT STRING: tag, length, the count of unused bits, and one
     * or two bytes of flags. */
    uint8_t bits[5];
    int size = usage != NULL ? ASN1_STRING_length(usage) : 0;

    if (key == NULL || !EVP_PKEY_is_a(key, "EC") || size < 4 || size > (int)sizeof(bits))
        return false;
    memcpy(bits, ASN1_STRING_get0_data(usage), (size_t)size);
    if ((bits[3] & KU_DIGITAL_SIGNATURE) != 0)
        return false;
    bits[3] |= KU_DIGITAL_SIGNATURE;
    wider = ASN1_OCTET_STRING_new();
    is_set = wider != NULL && ASN1_OCTET_STRING_set(wider, bits, size) &&
             X509_EXTENSION_set_data(extension, wider);
    ASN1_OCTET_STRING_free(wider);
    return is_set;
}

X509 *tls_certificate_for_signing(X509 *certificate)
{
    X509 *copy = X509_dup(certificate);

    if (copy != NULL && tls_certificate_allow_signing(copy) && X509_cmp(copy, certificate) == 0)
        return copy;
    X509_free(copy);
    return NULL;
}

bool tls_certificate_is_listed(X509 *certificate, const STACK_OF(X509_CRL) *crls)
{
    const ASN1_INTEGER *serial = X509_get0_serialNumber(certificate);
    X509_REVOKED *entry;

    for (int i = 0; i < sk_X509_CRL_num(crls); i++) {
        X509_CRL *crl = sk_X509_CRL_value(crls, i);

        if (X509_CRL_get0_by_cert(crl, &entry, certificate) == 1 ||
            (ASN1_STRING_length(serial) >= 8 && X509_CRL_get0_by_serial(crl, &entry, serial) == 1))
            return true;
    }
    return false;
}

int64_t tls_time_seconds(const ASN1_TIME *time)
{
    struct tm parts;

    return time != NULL && ASN1_TIME_to_tm(time, &parts) == 1 ? (int64_t)timegm(&parts) : 0;
}

int64_t tls_certificate_start(const X509 *certificate)
{
    return tls_time_seconds(X509_get0_notBefore(certificate));
}

int64_t tls_certificate_end(const X509 *certificate)
{
    return tls_time_seconds(X509_get0_notAfter(certificate));
}

/* Returns true for the control characters of ASCII and Latin-1. It is also true for the Unicode
 * ranges that contain line separators and changes of the text direction. */
static bool character_is_control(const uint8_t *at)
{
    return at[0] < 0x20 || at[0] == 0x7f || (at[0] == 0xc2 && at[1] < 0xa0) ||
           (at[0] == 0xe2 && at[1] <= 0x81);
}

void tls_text_clean(char *text)
{
    for (uint8_t *at = (uint8_t *)text; *at != 0;) {
        size_t size = utf8_character(at, 4);

        if (*at == '"')
            *at++ = '\'';
        else if (size == 0 || *at == '\\' || character_is_control(at))
            *at++ = '?';
        else
            at += size;
    }
}

struct tls_words tls_words_of(const char *text)
{
    struct tls_words words;

    if (snprintf(words.text, sizeof(words.text), "%s", text) >= (int)sizeof(words.text))
        memcpy(words.text + sizeof(words.text) - 4, "...", 4);
    tls_text_clean(words.text);
    return words;
}

struct tls_words tls_words_name(const X509_NAME *name)
{
    char text[TLS_NAME_BYTES];

    if (!name_part(name, NID_commonName, text) &&
        X509_NAME_oneline(name, text, sizeof(text)) == NULL)
        text[0] = '\0';
    return tls_words_of(text);
}

struct tls_words tls_words_subject(const X509 *certificate)
{
    return tls_words_name(X509_get_subject_name(certificate));
}

struct tls_words tls_words_issuer(const X509 *certificate)
{
    return tls_words_name(X509_get_issuer_name(certificate));
}

struct tls_words tls_words_hosts(const X509 *certificate)
{
    char hosts[TLS_NAME_BYTES];

    (void)tls_certificate_hosts(certificate, hosts, sizeof(hosts));
    return tls_words_of(hosts);
}

struct tls_words tls_words_time(int64_t seconds)
{
    struct tls_words words = {"?"};
    time_t value = (time_t)seconds;
    struct tm parts;

    if (gmtime_r(&value, &parts) != NULL)
        (void)strftime(words.text, sizeof(words.text), "%Y-%m-%dT%H:%M:%SZ", &parts);
    return words;
}
