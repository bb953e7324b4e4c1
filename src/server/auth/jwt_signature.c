/* SPDX-License-Identifier: MIT */
/* jwt_signature.c -- has OpenSSL sign and verify. A JWT holds the two numbers of an ECDSA signature side by
 * side, while OpenSSL has them in DER. */
#include "jwt_keys.h"

#include <assert.h>

#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/rsa.h>

static int ecdsa_number_bytes(const struct jwt_keys *keys)
{
    assert(keys->method->family == JWT_ECDSA);
    return (EVP_PKEY_get_bits(keys->key) + 7) / 8;
}

/* Converts in place. This and the next function return the new size, or 0. */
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

size_t jwt_signature_make(const struct jwt_keys *keys, struct kv_bytes text, uint8_t *ret_signature)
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

bool jwt_signature_is_valid(const struct jwt_keys *keys, struct kv_bytes text,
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
