/* SPDX-License-Identifier: MIT */
/* jwt_keys.c -- reads the options of --auth-token jwt and the files that they name. */
#include "jwt_keys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <openssl/err.h>
#include <openssl/pem.h>

#include "go_values.h"
#include "secret_file.h"
#include "sentence.h"
#include "time_units.h"
#include "tls_system.h"

#define FLAG "--auth-token"
#define INVALID_OPTIONS FLAG ": invalid auth options: "
#define LIFE_SECONDS_MAX UINT64_C(4000000000)
#define RSA_BITS_MIN 2048
#define DER_SEQUENCE 0x30

static const struct jwt_method METHODS[] = {
    {"HS256", "SHA256", "HMAC", JWT_HMAC, 0},
    {"HS384", "SHA384", "HMAC", JWT_HMAC, 0},
    {"HS512", "SHA512", "HMAC", JWT_HMAC, 0},
    {"RS256", "SHA256", "RSA", JWT_RSA, 0},
    {"RS384", "SHA384", "RSA", JWT_RSA, 0},
    {"RS512", "SHA512", "RSA", JWT_RSA, 0},
    {"PS256", "SHA256", "RSA", JWT_RSA_PSS, 0},
    {"PS384", "SHA384", "RSA", JWT_RSA_PSS, 0},
    {"PS512", "SHA512", "RSA", JWT_RSA_PSS, 0},
    {"ES256", "SHA256", "EC", JWT_ECDSA, NID_X9_62_prime256v1},
    {"ES384", "SHA384", "EC", JWT_ECDSA, NID_secp384r1},
    {"ES512", "SHA512", "EC", JWT_ECDSA, NID_secp521r1},
    {"EdDSA", NULL, "ED25519", JWT_EDDSA, 0},
};

struct jwt_options { /* NULL stands for an option that is not given */
    const char *method, *private_file, *public_file, *life, *audience, *short_key;
    /* This advice is appended to the error text for a missing option. It may be empty. */
    const char *hint;
};

/* ---- options ---- */

static const char **jwt_option_place(struct jwt_options *options, const char *name)
{
    if (strcmp(name, "sign-method") == 0)
        return &options->method;
    if (strcmp(name, "priv-key") == 0)
        return &options->private_file;
    if (strcmp(name, "pub-key") == 0)
        return &options->public_file;
    if (strcmp(name, "aud") == 0)
        return &options->audience;
    if (strcmp(name, "short-key") == 0)
        return &options->short_key;
    return strcmp(name, "ttl") == 0 ? &options->life : NULL;
}

static int jwt_options_split(struct jwt_options *options, char *text, const struct logger *logger,
                             char *error_text)
{
    while (text != NULL && *text != '\0') {
        char *value = strsep(&text, ",");
        const char *name = strsep(&value, "=");
        const char **place = jwt_option_place(options, name);

        if (value == NULL || (place != NULL && *place != NULL))
            return sentence_fail(error_text, DECREE_INVALID,
                                 INVALID_OPTIONS "give \"%s\" once, as NAME=VALUE", name);
        if (name[0] == ' ')
            options->hint = "; remove the blank behind a comma";
        if (place == NULL)
            log_warn(logger, "jwt_option_unknown", "name=\"%s\"", name);
        else if (*value != '\0')
            *place = value;
    }
    return 0;
}

/* Reads a duration as Go writes it: "1h30m". Returns 0 if it is malformed or out of range. */
static uint64_t jwt_life_seconds(const char *text)
{
    int64_t ns;

    if (!go_duration_parse(text, &ns) || ns < 0 || (uint64_t)ns > LIFE_SECONDS_MAX * SECOND_NS)
        return 0;
    return (uint64_t)ns / SECOND_NS;
}

static const struct jwt_method *jwt_method_named(const char *name)
{
    for (size_t i = 0; name != NULL && i < sizeof(METHODS) / sizeof(METHODS[0]); i++)
        if (strcmp(METHODS[i].name, name) == 0)
            return &METHODS[i];
    return NULL;
}

/* ---- keys ---- */

/* Reads a PEM file, and removes indentation and empty lines, which OpenSSL's reader does not
 * accept. */
static int jwt_read_pem(struct secret_file *file, const char *path, char *error_text)
{
    int error = secret_file_read_text(file, path, FLAG, error_text);
    size_t size = 0;

    if (error == DECREE_INVALID && file->size > 0 && file->bytes[0] == DER_SEQUENCE)
        return sentence_fail(
            error_text, error,
            INVALID_OPTIONS
            "%s is DER, but must be PEM; `openssl pkey -inform DER -in FILE -out NEW` converts a private key",
            path);
    for (size_t i = 0; i < file->size; i++)
        if ((file->bytes[i] > ' ' && file->bytes[i] < 0x80) ||
            (size > 0 && file->bytes[size - 1] != '\n'))
            file->bytes[size++] = file->bytes[i];
    file->size = size;
    return error;
}

/* Decodes a key from PEM. A public key may also be in a certificate. An empty passphrase is passed,
 * so that OpenSSL does not ask for one. */
static EVP_PKEY *jwt_key_from_pem(const struct secret_file *file, bool is_private)
{
    BIO *pem = BIO_new_mem_buf(file->bytes, (int)file->size);
    char passphrase[] = "";
    X509 *certificate = NULL;
    EVP_PKEY *key;

    if (pem == NULL)
        return NULL;
    key = is_private ? PEM_read_bio_PrivateKey(pem, NULL, NULL, passphrase)
                     : PEM_read_bio_PUBKEY(pem, NULL, NULL, passphrase);
    if (key == NULL && !is_private && BIO_reset(pem) == 1)
        certificate = PEM_read_bio_X509(pem, NULL, NULL, passphrase);
    if (certificate != NULL)
        key = X509_get_pubkey(certificate);
    X509_free(certificate);
    BIO_free(pem);
    return key;
}

static int jwt_key_check(const struct jwt_method *method, const EVP_PKEY *key, const char *path,
                         char *error_text)
{
    char curve[64];

    if (EVP_PKEY_is_a(key, method->key_type) != 1)
        return sentence_fail(error_text, DECREE_INVALID,
                             INVALID_OPTIONS "%s needs an %s key, but %s has another kind",
                             method->name, method->key_type, path);
    if (method->family == JWT_ECDSA &&
        (EVP_PKEY_get_group_name(key, curve, sizeof(curve), NULL) != 1 ||
         OBJ_sn2nid(curve) != method->curve))
        return sentence_fail(error_text, DECREE_INVALID,
                             INVALID_OPTIONS "%s needs the curve %s, but %s has another one",
                             method->name, OBJ_nid2sn(method->curve), path);
    if (EVP_PKEY_is_a(key, "RSA") == 1 && (EVP_PKEY_get_bits(key) < RSA_BITS_MIN ||
                                           EVP_PKEY_get_size(key) > (int)JWT_SIGNATURE_BYTES_MAX))
        return sentence_fail(error_text, DECREE_INVALID,
                             INVALID_OPTIONS "the key in %s must have 2048 to 8192 bits", path);
    return 0;
}

/* Reads a key from a PEM file. The caller frees *key after an error too. */
static int jwt_key_load(const struct jwt_method *method, const char *path, bool is_private,
                        EVP_PKEY **key, char *error_text)
{
    struct secret_file file;
    int error = method->family == JWT_HMAC ? secret_file_read(&file, path, FLAG, error_text)
                                           : jwt_read_pem(&file, path, error_text);

    if (error == 0 && method->family == JWT_HMAC)
        *key = EVP_PKEY_new_raw_private_key(EVP_PKEY_HMAC, NULL, file.bytes, file.size);
    else if (error == 0)
        *key = jwt_key_from_pem(&file, is_private);
    explicit_bzero(&file, sizeof(file));
    if (error != 0)
        return error;
    if (*key == NULL)
        return sentence_fail(error_text, DECREE_INVALID,
                             INVALID_OPTIONS "%s has no %s key in PEM form", path,
                             is_private ? "unencrypted private" : "public");
    return jwt_key_check(method, *key, path, error_text);
}

static int jwt_keys_load(struct jwt_keys *keys, const struct jwt_options *options, char *error_text)
{
    bool has_public = options->public_file != NULL && keys->method->family != JWT_HMAC;
    EVP_PKEY *public_key = NULL;
    int error;

    keys->can_sign = options->private_file != NULL;
    if (!keys->can_sign && !has_public)
        return sentence_fail(error_text, DECREE_INVALID, INVALID_OPTIONS "add priv-key=FILE%s",
                             options->hint);
    error = jwt_key_load(keys->method,
                         keys->can_sign ? options->private_file : options->public_file,
                         keys->can_sign, &keys->key, error_text);
    if (error != 0 || !keys->can_sign || !has_public)
        return error;
    error = jwt_key_load(keys->method, options->public_file, false, &public_key, error_text);
    if (error == 0 && EVP_PKEY_eq(keys->key, public_key) != 1)
        error = sentence_fail(error_text, DECREE_INVALID,
                              INVALID_OPTIONS "%s is not the public key of %s",
                              options->public_file, options->private_file);
    EVP_PKEY_free(public_key);
    return error;
}

/* Warns if an HMAC secret is shorter than the hash's output, which RFC 7518 forbids. An attacker
 * who has one token can guess a short secret offline. A secret of less than JWT_SECRET_BYTES_MIN
 * also sets keys->has_short_secret, unless an option allows short secrets. */
static void jwt_keys_judge_secret(struct jwt_keys *keys, const struct jwt_options *options)
{
    size_t size = 0, wanted = strtoul(keys->method->name + strlen("HS"), NULL, 10) / 8;

    (void)EVP_PKEY_get_raw_private_key(keys->key, NULL, &size);
    keys->has_short_secret = size < JWT_SECRET_BYTES_MIN &&
                             (options->short_key == NULL ||
                              strcmp(options->short_key, "allow") != 0);
    if (size < wanted)
        log_warn(
            keys->logger, "jwt_key_short",
            "bytes=%zu reason=\"%s needs a secret of %zu bytes; whoever guesses it can make tokens of root\" "
            "hint=\"give all members a new one, from `openssl rand %zu`\"",
            size, keys->method->name, wanted, wanted);
}

static int jwt_keys_take_options(struct jwt_keys *keys, const struct jwt_options *options,
                                 char *error_text)
{
    int error;

    keys->method = jwt_method_named(options->method);
    if (keys->method == NULL)
        return sentence_fail(
            error_text, DECREE_INVALID,
            INVALID_OPTIONS
            "sign-method must be EdDSA, or one of ES, RS, PS and HS with 256, 384 or 512, such as sign-method=ES256%s",
            options->hint);
    if (options->life != NULL)
        keys->life_seconds = jwt_life_seconds(options->life);
    if (keys->life_seconds == 0)
        return sentence_fail(error_text, DECREE_INVALID,
                             INVALID_OPTIONS "ttl must be a second or more, such as ttl=10m");
    if (options->audience != NULL && snprintf(keys->audience, sizeof(keys->audience), "%s",
                                              options->audience) >= (int)sizeof(keys->audience))
        return sentence_fail(error_text, DECREE_INVALID, INVALID_OPTIONS "aud is too long");
    error = tls_system_check(error_text);
    if (error == 0)
        error = jwt_keys_load(keys, options, error_text);
    if (error == 0 && keys->method->family == JWT_HMAC)
        jwt_keys_judge_secret(keys, options);
    return error;
}

int jwt_keys_init(struct jwt_keys *keys, const char *options, uint32_t life_seconds,
                  const struct logger *logger, char *error_text)
{
    struct jwt_options given = {.hint = ""};
    char *copy = strdup(options);
    int error;

    *keys = (struct jwt_keys){.life_seconds = life_seconds, .logger = logger};
    if (copy == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    error = jwt_options_split(&given, copy, logger, error_text);
    if (error == 0)
        error = jwt_keys_take_options(keys, &given, error_text);
    free(copy);
    ERR_clear_error();
    return error;
}

void jwt_keys_release(struct jwt_keys *keys)
{
    EVP_PKEY_free(keys->key);
}
