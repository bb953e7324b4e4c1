/* SPDX-License-Identifier: MIT */
/* test_jwt_token.c -- verifies a JSON Web Token while memory is short. test_jwt.py tests the rest. */
#include <errno.h>
#include <jansson.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include <decree/error.h>

#include "jwt_keys.h"
#include "jwt_token.h"

#define NAME "administrator-12"

static void *failing_malloc(size_t)
{
    errno = ENOMEM;
    return NULL;
}

static void a_lack_of_memory_neither_blames_a_token_nor_changes_its_user(void **)
{
    static const struct jwt_method method = {.name = "EdDSA", .family = JWT_EDDSA};
    struct jwt_keys keys = {
        .method = &method, .key = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519"), .can_sign = true};
    struct jwt_claims claims = {
        .name = NAME, .name_size = strlen(NAME), .revision = 1, .expires_seconds = 2};
    char *token = jwt_token_make(&keys, &claims);
    int error;

    assert_non_null(token);
    json_set_alloc_funcs(failing_malloc, free);
    claims = (struct jwt_claims){0};
    error = jwt_token_verify(&keys, (struct kv_bytes){(const uint8_t *)token, strlen(token)}, 1,
                             &claims);
    assert_int_equal(claims.name_size, strlen(NAME));
    assert_int_equal(error, 0);
    free(token);
    jwt_keys_release(&keys);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lack_of_memory_neither_blames_a_token_nor_changes_its_user),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
