/* SPDX-License-Identifier: MIT */
/* jwt_token.c -- signs and verifies JSON Web Tokens; see jwt_token.h. */
#include "jwt_token.h"

#include <assert.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/rsa.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include <decree/error.h>

#include "base64.h"
#include "json_number.h"
#include "json_writer.h"
#include "jwt_keys.h"
#include "utf8.h"

/* ---- signatures ----
 *
 * OpenSSL does the signing and verifying. A JWT holds the two numbers of an ECDSA signature side by
 * side, while OpenSSL has them in DER.
 */

static int ecdsa_number_bytes(const struct jwt_keys *keys)
{
    assert(keys->method->family == JWT_ECDSA);
    return (EVP_PKEY_get_bits(keys->key) + 7) / 8;
}

/* Converts an ECDSA signature from DER to the form that a JWT has, in place. This and the next
 * function return the new size, or 0. */
static size_t ecdsa_from_der(const struct jwt_keys *keys, uint8_t *signature, size_t size)
{
    const uint8_t *der = signature;
    ECDSA_SIG *pair = d2i_ECDSA_SIG(NULL, &der, (long)size);
    int half = ecdsa_number_bytes(keys);
    bool ok = pair != NULL && BN_bn2binpad(ECDSA_SIG_get0_r(pair), signature, half) == half &&
              BN_bn2binpad(ECDSA_SIG_get0_s(pair), signature + half, half) == half;

    ECDSA_SIG_free(pair);
    return ok ? 2 * (size_t)half : 0;
}

static size_t ecdsa_to_der(const struct jwt_keys *keys, struct kv_bytes signature, uint8_t *ret_der)
{
    int half = ecdsa_number_bytes(keys), size = 0;
    ECDSA_SIG *pair;
    BIGNUM *r, *s;

    if (signature.size != 2 * (size_t)half)
        return 0;
    pair = ECDSA_SIG_new();
    r = BN_bin2bn(signature.data, half, NULL);
    s = BN_bin2bn(signature.data + half, half, NULL);
    if (pair != NULL && ECDSA_SIG_set0(pair, r, s) == 1) {
        size = i2d_ECDSA_SIG(pair, &ret_der);
    } else {
        BN_free(r);
        BN_free(s);
    }
    ECDSA_SIG_free(pair);
    return size > 0 ? (size_t)size : 0;
}

static bool jwt_set_padding(const struct jwt_keys *keys, EVP_PKEY_CTX *operation, int salt_length)
{
    return keys->method->family != JWT_RSA_PSS ||
           (EVP_PKEY_CTX_set_rsa_padding(operation, RSA_PKCS1_PSS_PADDING) > 0 &&
            EVP_PKEY_CTX_set_rsa_pss_saltlen(operation, salt_length) > 0);
}

/* Signs the text. ret_signature has JWT_SIGNATURE_BYTES_MAX bytes. Returns the signature's size, or
 * 0 if out of memory. */
static size_t jwt_signature_make(const struct jwt_keys *keys, struct kv_bytes text,
                                 uint8_t *ret_signature)
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    EVP_PKEY_CTX *operation;
    size_t size = JWT_SIGNATURE_BYTES_MAX;

    assert(keys->can_sign);
    if (context == NULL ||
        EVP_DigestSignInit_ex(context, &operation, keys->method->digest, NULL, NULL, keys->key,
                              NULL) != 1 ||
        !jwt_set_padding(keys, operation, RSA_PSS_SALTLEN_DIGEST) ||
        EVP_DigestSign(context, ret_signature, &size, text.data, text.size) != 1)
        size = 0;
    else if (keys->method->family == JWT_ECDSA)
        size = ecdsa_from_der(keys, ret_signature, size);
    EVP_MD_CTX_free(context);
    ERR_clear_error();
    return size;
}

static bool jwt_public_key_accepts(const struct jwt_keys *keys, struct kv_bytes text,
                                   struct kv_bytes signature)
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    EVP_PKEY_CTX *operation;
    bool is_valid = context != NULL &&
                    EVP_DigestVerifyInit_ex(context, &operation, keys->method->digest, NULL, NULL,
                                            keys->key, NULL) == 1 &&
                    jwt_set_padding(keys, operation, RSA_PSS_SALTLEN_AUTO) &&
                    EVP_DigestVerify(context, signature.data, signature.size, text.data,
                                     text.size) == 1;

    EVP_MD_CTX_free(context);
    ERR_clear_error(); /* TLS on this thread reads the same queue of errors */
    return is_valid;
}

static bool jwt_signature_is_valid(const struct jwt_keys *keys, struct kv_bytes text,
                                   struct kv_bytes signature)
{
    uint8_t made[JWT_SIGNATURE_BYTES_MAX];

    if (keys->method->family == JWT_ECDSA)
        signature = (struct kv_bytes){made, ecdsa_to_der(keys, signature, made)};
    if (signature.size == 0)
        return false;
    if (keys->method->family != JWT_HMAC)
        return jwt_public_key_accepts(keys, text, signature);
    return jwt_signature_make(keys, text, made) == signature.size &&
           CRYPTO_memcmp(made, signature.data, signature.size) == 0;
}

/* The limit for a number in a claim. Such a number is exact in a double, and fits into 64 bits when
 * it is converted to milliseconds. */
#define CLAIM_NUMBER_MAX 9e15
#define CLAIM_DEPTH_MAX 64u

struct jwt_parts {
    struct kv_bytes header, claims, signature;
};

/* ---- writing ---- */

static bool jwt_append(char *token, const void *data, size_t size)
{
    size_t at = strlen(token), end;

    if (size == 0 || at + 1 + base64_encoded_size(size) >= JWT_TOKEN_BYTES)
        return false;
    if (at > 0)
        token[at++] = '.';
    base64_encode(token + at, data, size);
    for (end = at + base64_encoded_size(size); at < end && token[at] != '='; at++) {
        if (token[at] == '+')
            token[at] = '-';
        else if (token[at] == '/')
            token[at] = '_';
    }
    token[at] = '\0';
    return true;
}

/* Ends the JSON object, appends it to the token in base64, and releases the writer. */
static bool jwt_append_object(char *token, struct json_writer *json)
{
    bool is_appended;

    json_end_object(json);
    is_appended = !json->text.failed && jwt_append(token, json->text.data, json->text.size);
    byte_buffer_release(&json->text);
    return is_appended;
}

static bool jwt_append_header(char *token, const struct jwt_keys *keys)
{
    struct json_writer json = {};

    json_begin_object(&json, NULL);
    json_put_text(&json, "alg", keys->method->name);
    json_put_text(&json, "typ", "JWT");
    return jwt_append_object(token, &json);
}

static bool jwt_append_claims(char *token, const struct jwt_claims *claims)
{
    struct json_writer json = {};

    /* JSON would change such a name, perhaps into that of another user. */
    if (!utf8_is_text((const uint8_t *)claims->name, claims->name_size))
        return false;
    json_begin_object(&json, NULL);
    json_put_unsigned(&json, "exp", claims->expires_seconds);
    json_put_unsigned(&json, "revision", claims->revision);
    json_put_sized_text(&json, "username", claims->name, claims->name_size);
    return jwt_append_object(token, &json);
}

char *jwt_token_make(const struct jwt_keys *keys, const struct jwt_claims *claims)
{
    char token[JWT_TOKEN_BYTES] = "", *copy = NULL;
    uint8_t signature[JWT_SIGNATURE_BYTES_MAX];
    size_t size;

    assert(claims->name_size > 0);
    if (!jwt_append_header(token, keys) || !jwt_append_claims(token, claims))
        return NULL;
    size = jwt_signature_make(keys, (struct kv_bytes){(const uint8_t *)token, strlen(token)},
                              signature);
    if (jwt_append(token, signature, size))
        copy = strdup(token);
    explicit_bzero(token, sizeof(token));
    explicit_bzero(signature, sizeof(signature));
    return copy;
}

/* ---- reading ---- */

enum jwt_flaw {
    FLAW_FORM = 1,
    FLAW_METHOD,
    FLAW_SIGNATURE,
    FLAW_USER,
    FLAW_REVISION,
    FLAW_END,
    FLAW_BEGIN,
    FLAW_AUDIENCE
};

/* Returns INVALID. A refused client gets only etcd's usual error, so the real cause is logged, each
 * at most once a minute. */
static int jwt_refuse(const struct jwt_keys *keys, enum jwt_flaw flaw, uint64_t now_seconds)
{
    static const struct {
        const char *reason, *hint;
    } texts[] = {
        [FLAW_FORM] = {"a token has more than 4096 bytes, or is no JWT",
                       "let the client log in again, or let the issuer add fewer claims"},
        [FLAW_METHOD] = {"the header of a token names another alg, or has crit",
                         "the issuer must use the sign-method of --auth-token"},
        [FLAW_SIGNATURE] = {"the signature of a token does not fit the key",
                            "the issuer and --auth-token of all members must have the same key"},
        [FLAW_USER] = {"a token has no valid claim username",
                       "the issuer must name a user of this cluster there"},
        [FLAW_REVISION] = {"a token has no valid claim revision",
                           "the issuer must give the number that `decree auth status` prints"},
        [FLAW_END] = {"a token has no valid claim exp",
                      "the issuer must say when the token expires, in seconds since 1970"},
        [FLAW_BEGIN] = {"the claim nbf of a token is invalid or in the future",
                        "compare the clocks of the issuer and this member"},
        [FLAW_AUDIENCE] = {"the claim aud of a token does not name ",
                           "if the token is meant for this cluster, add aud=NAME to --auth-token"},
    };
    static atomic_uint logged_minutes[FLAW_AUDIENCE + 1];
    const char *audience = keys->audience[0] != '\0' ? keys->audience : "etcd or decree";
    unsigned minute = (unsigned)(now_seconds / 60);

    if (atomic_exchange(&logged_minutes[flaw], minute) != minute)
        log_warn(keys->logger, "jwt_refused", "reason=\"%s%s\" hint=\"%s\"", texts[flaw].reason,
                 flaw == FLAW_AUDIENCE ? audience : "", texts[flaw].hint);
    return DECREE_INVALID;
}

static bool jwt_split(struct kv_bytes text, struct jwt_parts *ret_parts)
{
    const uint8_t *first, *last;

    if (text.size == 0 || text.size > JWT_TOKEN_BYTES)
        return false;
    first = memchr(text.data, '.', text.size);
    last = memrchr(text.data, '.', text.size);
    if (first == last)
        return false;
    ret_parts->header = (struct kv_bytes){text.data, (size_t)(first - text.data)};
    ret_parts->claims = (struct kv_bytes){first + 1, (size_t)(last - first) - 1};
    ret_parts->signature = (struct kv_bytes){last + 1, text.size - (size_t)(last - text.data) - 1};
    return true;
}

bool jwt_token_has_form(struct kv_bytes text)
{
    struct jwt_parts parts;

    return jwt_split(text, &parts);
}

/* Decodes one part of a token into ret_data, which has room for JWT_TOKEN_BYTES. Returns the
 * size, or 0 if the part is invalid. Only the canonical form of base64 is accepted. Otherwise
 * one token would have several valid spellings, because the text of the signature is not itself
 * signed. */
static size_t jwt_decode(struct kv_bytes part, uint8_t *ret_data)
{
    size_t size;

    assert(base64_decoded_size_max(part.size) <= JWT_TOKEN_BYTES);
    for (size_t i = 0; i < part.size; i++)
        if (part.data[i] == '+' || part.data[i] == '/' || part.data[i] == '=')
            return 0;
    return base64_decode(ret_data, &size, (const char *)part.data, part.size) ? size : 0;
}

/* Decodes a part of a token as a JSON object. `text` has JWT_TOKEN_BYTES bytes. */
static bool jwt_decode_object(struct kv_bytes part, uint8_t *text, struct json_cursor *ret_object)
{
    char error_text[JSON_ERROR_TEXT_BYTES];
    size_t size = jwt_decode(part, text);

    return json_check((const char *)text, size, CLAIM_DEPTH_MAX, error_text, ret_object) == 0 &&
           ret_object->kind == '{';
}

static bool jwt_is_text(struct json_cursor value, const char *wanted)
{
    char text[JWT_TOKEN_BYTES];

    return value.kind == '"' && json_copy_text(&value, text, sizeof(text)) &&
           strcmp(text, wanted) == 0;
}

/* Returns the value with this name. Its kind is 0 if it is missing, and '?' if it comes twice. */
static struct json_cursor jwt_find(struct json_cursor object, const char *name)
{
    struct json_cursor value = {0};

    for (; json_next(&object); json_skip(&object)) {
        bool is_wanted = jwt_is_text(object, name);

        (void)json_next(&object);
        if (is_wanted)
            value = value.kind == 0 ? object : (struct json_cursor){.kind = '?'};
    }
    return value;
}

static bool jwt_claim_number(struct json_cursor claims, const char *name, uint64_t *ret_number)
{
    struct json_cursor claim = jwt_find(claims, name);
    double number;

    if (claim.kind != '0' || json_number_read(&claim, PROTOBUF_C_TYPE_DOUBLE, &number) != NULL ||
        number < 0 || number > CLAIM_NUMBER_MAX)
        return false;
    *ret_number = (uint64_t)number;
    return true;
}

static bool jwt_audience_is_ours(const struct jwt_keys *keys, struct json_cursor audience)
{
    return keys->audience[0] != '\0'
               ? jwt_is_text(audience, keys->audience)
               : jwt_is_text(audience, "etcd") || jwt_is_text(audience, "decree");
}

/* Returns true if the token's audience allows this cluster. The check is needed because an
 * issuer may sign tokens for other services with the same key. */
static bool jwt_is_meant_for_us(const struct jwt_keys *keys, struct json_cursor object)
{
    struct json_cursor audience = jwt_find(object, "aud");
    bool is_ours = audience.kind == 0 || audience.kind == 'n' || strcmp(keys->audience, "*") == 0 ||
                   jwt_audience_is_ours(keys, audience);

    for (struct json_cursor item = audience; !is_ours && audience.kind == '[' && json_next(&item);
         json_skip(&item))
        is_ours = jwt_audience_is_ours(keys, item);
    return is_ours;
}

/* Errors: INVALID. An expired token is not logged, because each token ends so. */
static int jwt_claims_read(const struct jwt_keys *keys, struct json_cursor object,
                           uint64_t now_seconds, struct jwt_claims *claims)
{
    struct json_cursor user = jwt_find(object, "username");
    char name[sizeof(claims->name) + 1];
    uint64_t begins_seconds;

    if (user.kind != '"' || !json_copy_text(&user, name, sizeof(name)) || name[0] == '\0')
        return jwt_refuse(keys, FLAW_USER, now_seconds);
    if (!jwt_claim_number(object, "revision", &claims->revision) || claims->revision == 0)
        return jwt_refuse(keys, FLAW_REVISION, now_seconds);
    if (!jwt_claim_number(object, "exp", &claims->expires_seconds))
        return jwt_refuse(keys, FLAW_END, now_seconds);
    if (jwt_find(object, "nbf").kind != 0 &&
        (!jwt_claim_number(object, "nbf", &begins_seconds) || begins_seconds > now_seconds))
        return jwt_refuse(keys, FLAW_BEGIN, now_seconds);
    claims->name_size = strlen(name);
    memcpy(claims->name, name, claims->name_size);
    return now_seconds < claims->expires_seconds ? 0 : DECREE_INVALID;
}

/* The signature is checked late, so an expired token costs little. */
int jwt_token_verify(const struct jwt_keys *keys, struct kv_bytes text, uint64_t now_seconds,
                     struct jwt_claims *ret_claims)
{
    uint8_t signature[JWT_TOKEN_BYTES], header_text[JWT_TOKEN_BYTES], claims_text[JWT_TOKEN_BYTES];
    struct jwt_claims claims;
    struct jwt_parts parts;
    struct json_cursor header, object;
    int error;

    if (!jwt_split(text, &parts) || !jwt_decode_object(parts.claims, claims_text, &object))
        return jwt_refuse(keys, FLAW_FORM, now_seconds);
    if (!jwt_decode_object(parts.header, header_text, &header) ||
        !jwt_is_text(jwt_find(header, "alg"), keys->method->name) ||
        jwt_find(header, "crit").kind != 0)
        return jwt_refuse(keys, FLAW_METHOD, now_seconds);
    error = jwt_claims_read(keys, object, now_seconds, &claims);
    if (error == 0 && !jwt_signature_is_valid(
                          keys, (struct kv_bytes){text.data, text.size - parts.signature.size - 1},
                          (struct kv_bytes){signature, jwt_decode(parts.signature, signature)}))
        error = jwt_refuse(keys, FLAW_SIGNATURE, now_seconds);
    if (error == 0 && !jwt_is_meant_for_us(keys, object))
        error = jwt_refuse(keys, FLAW_AUDIENCE, now_seconds);
    if (error == 0)
        *ret_claims = claims;
    return error;
}
