/* SPDX-License-Identifier: MIT */
/* tls_items.c -- see tls_items.h.
 *
 * OpenSSL's reader skips a PEM block whose first line is indented or follows a byte order mark, so a
 * bundle can lose a CA unnoticed. This reader removes all but visible ASCII, which also covers UTF-16
 * and no-break spaces, and then finds the blocks by their markers alone. */
#include "tls_items.h"

#include <string.h>

#include <decree/error.h>
#include <openssl/err.h>
#include <openssl/pkcs12.h>

#include "sentence.h"

#define DASHES "-----"
#define BEGIN DASHES "BEGIN"
#define END DASHES "END"
#define DER_SEQUENCE 0x30

static bool items_add_certificates(struct tls_items *items, const uint8_t *der, long size,
                                   bool has_trust)
{
    for (const uint8_t *end = der + size; der < end;) {
        X509 *certificate = (has_trust ? d2i_X509_AUX : d2i_X509)(NULL, &der, end - der);

        if (certificate == NULL || sk_X509_push(items->certificates, certificate) <= 0) {
            X509_free(certificate);
            return false;
        }
    }
    return true;
}

static bool items_add_crls(struct tls_items *items, const uint8_t *der, long size)
{
    for (const uint8_t *end = der + size; der < end;) {
        X509_CRL *crl = d2i_X509_CRL(NULL, &der, end - der);

        if (crl == NULL || sk_X509_CRL_push(items->crls, crl) <= 0) {
            X509_CRL_free(crl);
            return false;
        }
        /* The first look-up would sort the list, while other threads read it. */
        sk_X509_REVOKED_sort(X509_CRL_get_REVOKED(crl));
    }
    return true;
}

static bool items_add_key(struct tls_items *items, const uint8_t *der, long size)
{
    EVP_PKEY *key = items->key_count < TLS_KEYS_MAX ? d2i_AutoPrivateKey(NULL, &der, size) : NULL;

    if (key != NULL)
        items->keys[items->key_count++] = key;
    return key != NULL;
}

static bool der_is(const ASN1_ITEM *type, const uint8_t *der, long size)
{
    ASN1_VALUE *value = ASN1_item_d2i(NULL, &der, size, type);
    bool matches = value != NULL;

    ASN1_item_free(value, type);
    return matches;
}

static int items_decode_der(struct tls_items *items, const struct tls_file *file, char *error_text)
{
    const uint8_t *der = (const uint8_t *)file->contents->data;
    long size = (long)file->contents->length;

    if (der[0] != DER_SEQUENCE)
        return tls_file_refuse(file, error_text, "is neither PEM nor DER: %s",
                               size > 6 && memcmp(der, "LS0tLS", 6) == 0
                                   ? "it is PEM in base64, which `base64 -d` decodes"
                                   : "it has no line " BEGIN);
    if (der_is(ASN1_ITEM_rptr(PKCS12), der, size))
        return tls_file_refuse(
            file, error_text,
            "is a PKCS #12 archive: convert it with `openssl pkcs12 -noenc -in FILE -out NEW`");
    items->has_encrypted_key = der_is(ASN1_ITEM_rptr(X509_SIG), der, size);
    if (items->has_encrypted_key || items_add_certificates(items, der, size, false) ||
        items_add_crls(items, der, size) || items_add_key(items, der, size))
        return 0;
    return tls_file_refuse(file, error_text, "is truncated or damaged DER: copy it again");
}

/* Returns false if the block is damaged. der has room for the decoded text. */
static bool items_add_block(struct tls_items *items, const char *label, const char *text,
                            uint8_t *der)
{
    size_t length = strlen(text);
    int size;

    if (strcmp(label, "ENCRYPTEDPRIVATEKEY") == 0 || strstr(text, "4,ENCRYPTED") != NULL) {
        items->has_encrypted_key = true;
        return true;
    }
    size = EVP_DecodeBlock(der, (const uint8_t *)text, (int)length);
    if (size < 3)
        return false;
    size -= (text[length - 1] == '=') + (text[length - 2] == '=');
    if (strstr(label, "REQUEST") != NULL)
        items->other = "a request for a certificate, which a CA has yet to sign";
    else if (strstr(label, "OPENSSH") != NULL)
        items->other = "a key of OpenSSH";
    else if (strstr(label, "PUBLICKEY") != NULL)
        items->other = "a public key";
    else if (strcmp(label, "PKCS7") == 0)
        items->other = "a PKCS #7 archive, which `openssl pkcs7 -print_certs` converts";
    else if (strstr(label, "CERTIFICATE") != NULL)
        return items_add_certificates(items, der, size, strstr(label, "TRUSTED") != NULL);
    else if (strstr(label, "PRIVATEKEY") != NULL)
        return items_add_key(items, der, size);
    else if (strcmp(label, "X509CRL") == 0)
        return items_add_crls(items, der, size);
    return true;
}

/* Ends the text at the marker, and returns the text behind it; NULL if text is, or has no marker. */
static char *pem_cut(char *text, const char *marker)
{
    char *found = text != NULL ? strstr(text, marker) : NULL;

    if (found == NULL)
        return NULL;
    *found = '\0';
    return found + strlen(marker);
}

static int items_decode_pem(struct tls_items *items, const struct tls_file *file, char *text,
                            uint8_t *der, char *error_text)
{
    char *label;

    for (unsigned number = 1; (label = pem_cut(text, BEGIN)) != NULL; number++) {
        char *body = pem_cut(label, DASHES);

        text = pem_cut(body, END);
        if (text == NULL || strstr(body, BEGIN) != NULL)
            return tls_file_refuse(file, error_text,
                                   "is truncated: its PEM block %u has no line " END, number);
        if (strstr(body, "\\n") != NULL)
            return tls_file_refuse(
                file, error_text, "has escaped line ends, as in JSON: replace them with real ones");
        if (!items_add_block(items, label, body, der))
            return tls_file_refuse(file, error_text,
                                   "is damaged in its PEM block %u: copy it again", number);
    }
    return 0;
}

static int items_require(const struct tls_items *items, const struct tls_file *file,
                         enum tls_item_kind wanted, char *error_text)
{
    static const char *const names[] = {
        [TLS_ITEM_CERTIFICATE] = "certificate",
        [TLS_ITEM_KEY] = "private key",
        [TLS_ITEM_CRL] = "revocation list",
    };
    const bool has[] = {
        [TLS_ITEM_CERTIFICATE] = sk_X509_num(items->certificates) > 0,
        [TLS_ITEM_KEY] = items->key_count > 0 || items->has_encrypted_key,
        [TLS_ITEM_CRL] = sk_X509_CRL_num(items->crls) > 0,
    };

    if (wanted == TLS_ITEM_KEY && items->key_count == 0 && items->has_encrypted_key)
        return tls_file_refuse(
            file, error_text,
            "is encrypted: remove the password with `openssl pkey -in FILE -out NEW`");
    if (has[wanted])
        return 0;
    for (int kind = TLS_ITEM_CERTIFICATE; kind <= TLS_ITEM_CRL; kind++)
        if (has[kind])
            return tls_file_refuse(file, error_text,
                                   "holds no %s but a %s: check whether two files are swapped",
                                   names[wanted], names[kind]);
    return tls_file_refuse(file, error_text, "holds no %s but %s", names[wanted],
                           items->other != NULL ? items->other : "PEM of an unknown kind");
}

static void pem_squeeze(const BUF_MEM *contents, char *ret_text)
{
    for (size_t i = 0; i < contents->length; i++)
        if ((uint8_t)contents->data[i] > ' ' && (uint8_t)contents->data[i] < 0x80)
            *ret_text++ = contents->data[i];
    *ret_text = '\0';
}

int tls_items_decode(struct tls_items *items, const struct tls_file *file,
                     enum tls_item_kind wanted, char *error_text)
{
    size_t size = file->contents->length + 1;
    char *text = OPENSSL_malloc(size);
    uint8_t *der = OPENSSL_malloc(size);
    int error;

    *items = (struct tls_items){.certificates = sk_X509_new_null(), .crls = sk_X509_CRL_new_null()};
    if (text == NULL || der == NULL || items->certificates == NULL || items->crls == NULL) {
        error = sentence_explain(error_text, DECREE_NOMEM);
    } else {
        pem_squeeze(file->contents, text);
        error = strstr(text, BEGIN) != NULL ? items_decode_pem(items, file, text, der, error_text)
                                            : items_decode_der(items, file, error_text);
    }
    OPENSSL_clear_free(text, size);
    OPENSSL_clear_free(der, size);
    ERR_clear_error();
    return error != 0 ? error : items_require(items, file, wanted, error_text);
}

int tls_items_load(struct tls_items *items, const char *path, enum tls_item_kind wanted,
                   char *error_text)
{
    struct tls_file file = {.role = "file", .path = path};
    int error = tls_file_read(&file, false, error_text);

    *items = (struct tls_items){0};
    if (error == 0)
        error = tls_items_decode(items, &file, wanted, error_text);
    tls_file_release(&file);
    return error;
}

int tls_items_find(const struct tls_items *items, const EVP_PKEY *key)
{
    int found = -1;

    for (int i = 0; found < 0 && i < sk_X509_num(items->certificates); i++)
        if (X509_check_private_key(sk_X509_value(items->certificates, i), key) == 1)
            found = i;
    ERR_clear_error();
    return found;
}

void tls_items_release(struct tls_items *items)
{
    sk_X509_pop_free(items->certificates, X509_free);
    sk_X509_CRL_pop_free(items->crls, X509_CRL_free);
    for (size_t i = 0; i < items->key_count; i++)
        EVP_PKEY_free(items->keys[i]);
    *items = (struct tls_items){0};
}
