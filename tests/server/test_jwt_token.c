/* SPDX-License-Identifier: MIT */
/* test_jwt_token.c -- a JSON Web Token keeps its user's name. test_jwt.py tests the rest. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include <decree/error.h>

#include "jwt_keys.h"
#include "jwt_token.h"

#define NAME "\"r\\o<ot\n\xc3\xa9"

static void a_name_is_kept_exactly_or_gets_no_token(void **)
{
    static const struct jwt_method method = {.name = "EdDSA", .family = JWT_EDDSA};
    struct jwt_keys keys = {
        .method = &method, .key = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519"), .can_sign = true};
    struct jwt_claims claims = {
        .name = NAME, .name_size = strlen(NAME), .revision = 1, .expires_seconds = 2};
    char *token = jwt_token_make(&keys, &claims);
    int error;

    assert_non_null(token);
    claims = (struct jwt_claims){0};
    error = jwt_token_verify(&keys, (struct kv_bytes){(const uint8_t *)token, strlen(token)}, 1,
                             &claims);
    assert_int_equal(claims.name_size, strlen(NAME));
    assert_int_equal(error, 0);
    assert_memory_equal(claims.name, NAME, strlen(NAME));
    claims.name_size--; /* cuts the last character, so that the name is not UTF-8 */
    assert_null(jwt_token_make(&keys, &claims));
    free(token);
    jwt_keys_release(&keys);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_name_is_kept_exactly_or_gets_no_token),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
