/* SPDX-License-Identifier: MIT */
/* tls_items.c -- see tls_items.h.
 *
 * This file has its own PEM reader. OpenSSL's reader silently skips a block whose first line is
 * indented or follows a byte order mark, so a bundle could lose a CA unnoticed.
 *
 * This reader first removes the lines that begin with #, and all bytes other than visible ASCII
 * and line ends. It then finds the blocks by their BEGIN and END markers alone.
 */
#include "tls_items.h"

#include <stdio.h>
#include <string.h>

#include <decree/error.h>
#include <openssl/err.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>

#include "sentence.h"

#define DASHES "-----"
#define BEGIN DASHES "BEGIN"
#define END DASHES "END"
#define DER_SEQUENCE 0x30

static bool items_add_certificates(struct tls_items *items, const uint8_t *der, long size,
                                   bool has_trust)
{
    for (const uint8_t *end = der + size; der < end;) {
        X509 *certificate = X509_new_ex(items->keyless, NULL);

        if (certificate == NULL ||
            (has_trust ? d2i_X509_AUX : d2i_X509)(&certificate, &der, end - der) == NULL ||
            sk_X509_push(items->certificates, certificate) <= 0) {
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
        /* Sort the revoked certificates now. Otherwise the first lookup would sort them while other
         * threads read the list. */
        sk_X509_REVOKED_sort(X509_CRL_get_REVOKED(crl));
    }
    return true;
}

/* Reads an Ed25519 key that is followed by its public key (RFC 5958), which OpenSSL 3.0 cannot
 * do. */
static EVP_PKEY *key_of_version_2(const uint8_t *der, long size)
{
    static const uint8_t HEAD[] = {2, 1, 1, 0x30, 5, 6, 3, 0x2b, 0x65, 0x70, 4, 0x22, 4, 0x20};

    if (size < (long)(2 + sizeof(HEAD) + 32) || memcmp(der + 2, HEAD, sizeof(HEAD)) != 0)
        return NULL;
    return EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, der + 2 + sizeof(HEAD), 32);
}

static bool items_add_key(struct tls_items *items, const uint8_t *der, long size)
{
    EVP_PKEY *key = key_of_version_2(der, size);

    if (key == NULL)
        key = d2i_AutoPrivateKey(NULL, &der, size);
    if (key == NULL)
        return false;
    if (items->key_count < TLS_KEYS_MAX)
        items->keys[items->key_count++] = key;
    else
        EVP_PKEY_free(key);
    return true;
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

/* Decodes one PEM block according to its label, and adds the item. Returns 0, or the item's kind if
 * the item is damaged. */
static enum tls_item_kind items_add_block(struct tls_items *items, const char *label,
                                          const uint8_t *der, int size)
{
    if (strstr(label, "REQUEST") != NULL)
        items->other = "a request for a certificate, which a CA has yet to sign";
    else if (strstr(label, "OPENSSH") != NULL)
        items->other = "a key of OpenSSH";
    else if (strstr(label, "PUBLICKEY") != NULL)
        items->other = "a public key";
    else if (strcmp(label, "PKCS7") == 0)
        items->other = "a PKCS #7 archive, which `openssl pkcs7 -print_certs` converts";
    else if (strstr(label, "CERTIFICATE") != NULL)
        return items_add_certificates(items, der, size, strstr(label, "TRUSTED") != NULL)
                   ? 0
                   : TLS_ITEM_CERTIFICATE;
    else if (strstr(label, "PRIVATEKEY") != NULL)
        return items_add_key(items, der, size) ? 0 : TLS_ITEM_KEY;
    else if (strcmp(label, "X509CRL") == 0)
        return items_add_crls(items, der, size) ? 0 : TLS_ITEM_CRL;
    return 0;
}

/* Decodes the base64 of a PEM block, without its header lines ("Name: value"). `der` must have room
 * for the result. Returns its size, or 0. */
static int pem_decode_body(char *body, uint8_t *der)
{
    size_t length = 0;
    int size;

    for (const char *line = body; *line != '\0';) {
        size_t line_size = strcspn(line, "\n");

        if (memchr(line, ':', line_size) == NULL) {
            memmove(body + length, line, line_size);
            length += line_size;
        }
        line += line_size + (line[line_size] == '\n');
    }
    size = EVP_DecodeBlock(der, (const uint8_t *)body, (int)length);
    return size < 3 ? 0 : size - (body[length - 1] == '=') - (body[length - 2] == '=');
}

/* Ends the text at the marker, and returns what follows it. Returns NULL if `text` is NULL or has
 * no marker. */
static char *pem_cut(char *text, const char *marker)
{
    char *found = text != NULL ? strstr(text, marker) : NULL;

    if (found == NULL)
        return NULL;
    *found = '\0';
    return found + strlen(marker);
}

/* Reads one PEM block, which is the text from one BEGIN marker to the next. If the block is
 * faulty, `flaw` gets a description. Returns false if the block must not be skipped, because it
 * holds a damaged item of the wanted kind. */
static bool items_read_block(struct tls_items *items, enum tls_item_kind wanted, char *block,
                             unsigned number, uint8_t *der, char flaw[static sizeof(items->flaw)])
{
    char *body = pem_cut(block, DASHES);
    enum tls_item_kind damaged = 0;
    int size;

    if (pem_cut(body, END) == NULL) {
        (void)snprintf(flaw, sizeof(items->flaw), "is truncated: its PEM block %u has no line " END,
                       number);
    } else if (strstr(body, "\\n") != NULL) {
        (void)snprintf(flaw, sizeof(items->flaw),
                       "has escaped line ends, as in JSON: replace them with real ones");
    } else if (strcmp(block, "ENCRYPTEDPRIVATEKEY") == 0 || strstr(body, "4,ENCRYPTED") != NULL) {
        items->has_encrypted_key = true;
    } else if ((size = pem_decode_body(body, der)) == 0 ||
               (damaged = items_add_block(items, block, der, size)) != 0) {
        (void)snprintf(flaw, sizeof(items->flaw), "is damaged in its PEM block %u: copy it again",
                       number);
    }
    return damaged != wanted;
}

static int items_decode_pem(struct tls_items *items, const struct tls_file *file,
                            enum tls_item_kind wanted, char *text, uint8_t *der, char *error_text)
{
    bool takes_flaws = file->may_have_flaws && wanted != TLS_ITEM_CRL;
    char *block = pem_cut(text, BEGIN);

    for (unsigned number = 1; block != NULL; number++) {
        char *next = pem_cut(block, BEGIN), flaw[sizeof(items->flaw)] = "";
        bool may_skip = items_read_block(items, wanted, block, number, der, flaw);

        if (flaw[0] != '\0' && !(may_skip && takes_flaws))
            return tls_file_refuse(file, error_text, "%s", flaw);
        if (items->flaw[0] == '\0')
            memcpy(items->flaw, flaw, sizeof(flaw));
        block = next;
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
    if (items->flaw[0] != '\0')
        return tls_file_refuse(file, error_text, "%s", items->flaw);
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
    bool is_line_start = true, is_comment = false;

    for (size_t i = 0; i < contents->length; i++) {
        uint8_t byte = (uint8_t)contents->data[i];

        if (byte == '\n' || byte == '\r') {
            *ret_text++ = '\n';
            is_line_start = true;
        } else if (byte > ' ' && byte < 0x80) {
            is_comment = is_line_start ? byte == '#' : is_comment;
            is_line_start = false;
            if (!is_comment)
                *ret_text++ = (char)byte;
        }
    }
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
    if (file->skips_keys && (items->keyless = OSSL_LIB_CTX_new()) != NULL)
        items->provider = OSSL_PROVIDER_load(items->keyless, "null");
    if (text == NULL || der == NULL || items->certificates == NULL || items->crls == NULL) {
        error = sentence_explain(error_text, DECREE_NOMEM);
    } else if (memmem(file->contents->data, size - 1, "-\0B\0E\0G\0I\0N", 11) != NULL ||
               memmem(file->contents->data, size - 1, "-\0\0\0B\0\0\0E\0\0\0G", 13) != NULL) {
        error = tls_file_refuse(file, error_text, "is UTF-16 or UTF-32: save it as UTF-8");
    } else {
        pem_squeeze(file->contents, text);
        error = strstr(text, BEGIN) != NULL
                    ? items_decode_pem(items, file, wanted, text, der, error_text)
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

X509 *tls_items_complete(X509 *certificate)
{
    uint8_t *der = NULL;
    int size = i2d_X509_AUX(certificate, &der);
    X509 *copy = size > 0 ? d2i_X509_AUX(NULL, &(const uint8_t *){der}, size) : NULL;

    OPENSSL_free(der);
    return copy;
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
    if (items->provider != NULL)
        (void)OSSL_PROVIDER_unload(items->provider);
    OSSL_LIB_CTX_free(items->keyless);
    *items = (struct tls_items){0};
}
