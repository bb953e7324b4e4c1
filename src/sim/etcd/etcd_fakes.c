/* SPDX-License-Identifier: MIT */
/* etcd_fakes.c -- implements the stand-ins of etcd_fakes.h. A fake JWT has the form
 * "jwt.EXPIRES.REVISION.NAME". */
#include "etcd_fakes.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include <decree/error.h>

#include "checksum.h"
#include "prng.h"

#define JWT_BYTES 80u

struct sha256 {
    uint64_t number;
};

static struct sha256 *fake_sum_new(void)
{
    return calloc(1, sizeof(struct sha256));
}

static void fake_sum_add(struct sha256 *sum, const void *data, size_t size)
{
    sum->number = checksum(data, size, sum->number);
}

static void fake_spread(uint64_t number, uint8_t ret_bytes[SHA256_BYTES])
{
    struct prng prng = {number};

    for (size_t i = 0; i < SHA256_BYTES; i++)
        ret_bytes[i] = (uint8_t)prng_next(&prng);
}

static void fake_sum_end(struct sha256 *sum, uint8_t ret_sum[SHA256_BYTES])
{
    fake_spread(sum->number, ret_sum);
}

static void fake_sum_free(struct sha256 *sum)
{
    free(sum);
}

static bool fake_mac(const uint8_t key[SHA256_BYTES], const void *data, size_t size,
                     uint8_t ret_mac[SHA256_BYTES])
{
    fake_spread(checksum(data, size, checksum(key, SHA256_BYTES, 0)), ret_mac);
    return true;
}

static void fake_hash_password(void *argument)
{
    struct password_work *work = argument;

    (void)snprintf(work->hash, sizeof(work->hash), "$2a$04$%053" PRIx64,
                   checksum(work->password, strlen(work->password), 0));
}

const struct etcd_crypto etcd_fake_crypto = {fake_sum_new,  fake_sum_add, fake_sum_end,
                                             fake_sum_free, fake_mac,     fake_hash_password};

static char *fake_jwt_make(const struct jwt_keys *keys, const struct jwt_claims *claims)
{
    char *token = malloc(JWT_BYTES);

    assert(keys != NULL && token != NULL);
    (void)snprintf(token, JWT_BYTES, "jwt.%" PRIu64 ".%" PRIu64 ".%.*s", claims->expires_seconds,
                   claims->revision, (int)claims->name_size, (const char *)claims->name);
    return token;
}

static bool fake_jwt_has_form(struct kv_bytes text)
{
    return text.size > 4 && text.size < JWT_BYTES && memcmp(text.data, "jwt.", 4) == 0;
}

static int fake_jwt_verify(const struct jwt_keys *keys, struct kv_bytes text, uint64_t now_seconds,
                           struct jwt_claims *ret_claims)
{
    char token[JWT_BYTES] = "", *at = token + 4;

    assert(keys != NULL);
    if (!fake_jwt_has_form(text))
        return DECREE_INVALID;
    memcpy(token, text.data, text.size);
    ret_claims->expires_seconds = strtoull(at, &at, 10);
    ret_claims->revision = strtoull(at + 1, &at, 10);
    ret_claims->name_size = strlen(at + 1);
    memcpy(ret_claims->name, at + 1, ret_claims->name_size);
    return now_seconds < ret_claims->expires_seconds ? 0 : DECREE_INVALID;
}

/* The field `keys` is a dummy, because the services only pass it on. */
struct etcd_jwt etcd_fake_jwt(uint64_t life_seconds)
{
    return (struct etcd_jwt){.keys = (const void *)&etcd_fake_crypto,
                             .can_sign = true,
                             .life_seconds = life_seconds,
                             .make = fake_jwt_make,
                             .has_form = fake_jwt_has_form,
                             .verify = fake_jwt_verify};
}

static int file_read(void *context, uint64_t at, uint8_t *data, size_t size)
{
    const struct kv_bytes *file = context;

    assert(at <= file->size && size <= file->size - at);
    memcpy(data, file->data + at, size);
    return 0;
}

struct bolt_file etcd_fake_file(struct kv_bytes *bytes)
{
    return (struct bolt_file){bytes, bytes->size, file_read};
}
