/* SPDX-License-Identifier: MIT */
/* jwt_token.c -- see jwt_token.h. */
#include "jwt_token.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>

#include "base64.h"

#define CLAIM_NUMBER_MAX 9e15 /* exact in a double, and its milliseconds fit into 64 bits */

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

/* Takes the object over; it may be NULL. */
static bool jwt_append_object(char *token, json_t *object)
{
    char text[JWT_TOKEN_BYTES];
    size_t size = object == NULL ? 0 : json_dumpb(object, text, sizeof(text), JSON_COMPACT);

    json_decref(object);
    return size <= sizeof(text) && jwt_append(token, text, size);
}

char *jwt_token_make(const struct jwt_keys *keys, const struct jwt_claims *claims)
{
    char token[JWT_TOKEN_BYTES] = "", *copy = NULL;
    uint8_t signature[JWT_SIGNATURE_BYTES_MAX];
    size_t size;

    assert(claims->name_size > 0);
    if (!jwt_append_object(token,
                           json_pack("{s:s,s:s}", "alg", keys->method->name, "typ", "JWT")) ||
        !jwt_append_object(token,
                           json_pack("{s:I,s:I,s:s%}", "exp", (json_int_t)claims->expires_seconds,
                                     "revision", (json_int_t)claims->revision, "username",
                                     (const char *)claims->name, claims->name_size)))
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

/* ret_data has JWT_TOKEN_BYTES bytes. Returns the size, or 0. The signature does not cover its own
 * spelling, so only one spelling is accepted. */
static size_t jwt_decode(struct kv_bytes part, uint8_t *ret_data)
{
    size_t size;

    assert(base64_decoded_size_max(part.size) <= JWT_TOKEN_BYTES);
    for (size_t i = 0; i < part.size; i++)
        if (part.data[i] == '+' || part.data[i] == '/' || part.data[i] == '=')
            return 0;
    return base64_decode(ret_data, &size, (const char *)part.data, part.size) ? size : 0;
}

/* Returns NULL if the part is malformed; jansson's readers accept that. */
static json_t *jwt_decode_object(struct kv_bytes part)
{
    uint8_t text[JWT_TOKEN_BYTES];
    size_t size = jwt_decode(part, text);

    return size == 0 ? NULL : json_loadb((const char *)text, size, JSON_REJECT_DUPLICATES, NULL);
}

static bool jwt_header_fits(const struct jwt_keys *keys, struct kv_bytes part)
{
    json_t *header = jwt_decode_object(part);
    const char *method = json_string_value(json_object_get(header, "alg"));
    bool fits = method != NULL && strcmp(method, keys->method->name) == 0 &&
                json_object_get(header, "crit") == NULL;

    json_decref(header);
    return fits;
}

static bool jwt_claim_number(const json_t *claims, const char *name, uint64_t *ret_number)
{
    const json_t *claim = json_object_get(claims, name);
    double number = json_number_value(claim);

    if (!json_is_number(claim) || number < 0 || number > CLAIM_NUMBER_MAX)
        return false;
    *ret_number = (uint64_t)number;
    return true;
}

static bool jwt_claims_read(const json_t *object, uint64_t now_seconds, struct jwt_claims *claims)
{
    const json_t *name = json_object_get(object, "username");
    uint64_t begins_seconds = 0;

    claims->name_size = json_string_length(name);
    if (claims->name_size == 0 || claims->name_size > sizeof(claims->name) ||
        !jwt_claim_number(object, "revision", &claims->revision) ||
        !jwt_claim_number(object, "exp", &claims->expires_seconds))
        return false;
    if (json_object_get(object, "nbf") != NULL && !jwt_claim_number(object, "nbf", &begins_seconds))
        return false;
    memcpy(claims->name, json_string_value(name), claims->name_size);
    return claims->revision > 0 && begins_seconds <= now_seconds &&
           now_seconds < claims->expires_seconds;
}

/* The signature comes last, so an expired token costs little. */
bool jwt_token_verify(const struct jwt_keys *keys, struct kv_bytes text, uint64_t now_seconds,
                      struct jwt_claims *ret_claims)
{
    uint8_t signature[JWT_TOKEN_BYTES];
    struct jwt_claims claims;
    struct jwt_parts parts;
    json_t *object;
    bool is_valid;

    if (!jwt_split(text, &parts) || !jwt_header_fits(keys, parts.header))
        return false;
    object = jwt_decode_object(parts.claims);
    is_valid = jwt_claims_read(object, now_seconds, &claims) &&
               jwt_signature_is_valid(
                   keys, (struct kv_bytes){text.data, text.size - parts.signature.size - 1},
                   (struct kv_bytes){signature, jwt_decode(parts.signature, signature)});
    json_decref(object);
    if (is_valid)
        *ret_claims = claims;
    return is_valid;
}
