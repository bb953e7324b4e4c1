/* SPDX-License-Identifier: MIT */
/* test_files.c -- files and settings as people make them: each works, or its message names the cause. */
#include <unistd.h>

#include <openssl/pem.h>
#include <openssl/pkcs12.h>

#include "tls_trial.h"

/* Writes `contents` to a file, and frees it. Returns the path. */
static const char *save(struct trial *trial, const char *name, BIO *contents)
{
    char *bytes;
    long size = BIO_get_mem_data(contents, &bytes);
    const char *path = trial_write(trial, name, bytes, (size_t)size);

    BIO_free(contents);
    return path;
}

static void append_restyled(BIO *contents, const char *path, const char *head, const char *line_end,
                            int width)
{
    char text[4096];

    trial_read(path, text);
    (void)BIO_puts(contents, head);
    for (const char *at = text; *at != '\0'; at++)
        (void)(*at == '\n' && width == 1 ? BIO_puts(contents, line_end)
                                         : BIO_write(contents, (char[]){*at, 0}, width));
}

static void test_styles_of_pem_with_key_and_certificate_in_one_file(void **state)
{
    static const struct {
        const char *head, *line_end;
        int width;
    } styles[] = {
        {"\xef\xbb\xbf", "\r\n", 1},
        {"0 s:CN = n1\n---\n", "\n", 1},
        {"  ", " \n  ", 1},
        {"", "", 1},
        {"\xff\xfe", "", 2},
        {"-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n", "\n", 1},
    };
    struct trial *trial = *state;

    for (size_t i = 0; i < sizeof(styles) / sizeof(styles[0]); i++) {
        BIO *both = BIO_new(BIO_s_mem());

        append_restyled(both, trial->n1->key_file, styles[i].head, styles[i].line_end,
                        styles[i].width);
        append_restyled(both, trial->n1->cert_file, styles[i].head, styles[i].line_end,
                        styles[i].width);
        trial->server_settings.cert_file = trial->server_settings.key_file = save(trial, "both",
                                                                                  both);
        if (styles[i].width == 1)
            assert_true(trial_open_and_connect(trial));
        else
            assert_contains(trial_refusal(trial), "is UTF-16 or UTF-32: save it as UTF-8");
    }
}

static void test_der(void **state)
{
    struct trial *trial = *state;
    BIO *cert = BIO_new(BIO_s_mem()), *key = BIO_new(BIO_s_mem()), *list = BIO_new(BIO_s_mem());
    BIO *pem = BIO_new_file(tls_fixture_crl(trial->files, "crl", trial->ca, trial->alice), "r");
    X509_CRL *crl = PEM_read_bio_X509_CRL(pem, NULL, NULL, NULL);

    assert_true(i2d_X509_bio(cert, trial->n1->pair.certificate) &&
                i2d_PrivateKey_bio(key, trial->n1->pair.key) && i2d_X509_CRL_bio(list, crl));
    X509_CRL_free(crl);
    BIO_free(pem);
    (void)save(trial, "n1.pem", cert);
    (void)save(trial, "n1-key.pem", key);
    assert_true(trial_open_and_connect(trial));
    trial->server_settings.crl_file = save(trial, "crl", list);
    assert_false(trial_open_and_connect(trial));
    assert_int_equal(truncate(trial->server_settings.crl_file, 100), 0);
    assert_contains(trial_refusal(trial), "truncated");
}

static void test_encrypted_keys(void **state)
{
    struct trial *trial = *state;
    EVP_PKEY *key = trial->n1->pair.key;
    BIO *forms[] = {BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()),
                    BIO_new(BIO_s_mem())};
    PKCS12 *archive = PKCS12_create("word", NULL, key, NULL, NULL, 0, 0, 1, 1, 0);

    assert_true(PEM_write_bio_PrivateKey(forms[0], key, EVP_aes_128_cbc(), NULL, 0, NULL, "word"));
    assert_true(PEM_write_bio_PrivateKey_traditional(forms[1], key, EVP_aes_128_cbc(), NULL, 0,
                                                     NULL, "word"));
    assert_true(i2d_PKCS8PrivateKey_bio(forms[2], key, EVP_aes_128_cbc(), NULL, 0, NULL, "word"));
    assert_true(i2d_PKCS12_bio(forms[3], archive));
    PKCS12_free(archive);
    for (int i = 0; i < 4; i++) {
        (void)save(trial, "n1-key.pem", forms[i]);
        assert_contains(trial_refusal(trial), i < 3 ? "n1-key.pem is encrypted" : "PKCS #12");
    }
}

static void test_wrong_contents(void **state)
{
    static const char *const cases[][2] = {
        {"", "n1.pem is empty"},
        {"<html>", "neither PEM nor DER"},
        {"LS0tLS1CRUdJTiBD", "base64"},
        {"-----BEGIN", "truncated"},
        {"-----BEGIN CERTIFICATE-----\nMIIB", "truncated"},
        {"-----BEGIN CERTIFICATE-----\n-----END CERTIFICATE-----", "damaged"},
        {"-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----", "damaged"},
        {"-----BEGIN CERTIFICATE-----\\nMIIB\\n-----END CERTIFICATE-----", "escaped line ends"},
        {"-----BEGIN CERTIFICATE REQUEST-----\nMIIB\n-----END CERTIFICATE REQUEST-----",
         "a request"},
    };
    struct trial *trial = *state;

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        (void)trial_write(trial, "n1.pem", cases[i][0], strlen(cases[i][0]));
        assert_contains(trial_refusal(trial), cases[i][1]);
    }
    assert_int_equal(truncate(trial->n1->cert_file, 17 << 20), 0);
    assert_contains(trial_refusal(trial), "larger than 16 MiB");
}

static void test_wrong_paths(void **state)
{
    struct trial *trial = *state;
    char key[4096];
    const char *const cases[][2] = {
        {tls_fixture_path(trial->files, "missing"), "missing: No such file"},
        {tls_fixture_path(trial->files, "."), "is a folder"},
        {"/dev/null", "not a regular file"},
        {trial->n1->cert_file, "swapped"},
        {trial->alice->key_file, "does not match"},
        {"", "name both"},
        {key, "holds PEM text"},
    };

    trial_read(trial->n1->key_file, key);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        trial->server_settings.key_file = cases[i][0];
        assert_contains(trial_refusal(trial), cases[i][1]);
        assert_null(strstr(trial->error_text, "PRIVATE"));
    }
}

static void test_a_pipe_is_read_once_and_survives_reloads(void **state)
{
    struct trial *trial = *state;
    char text[4096], path[32];
    int ends[2];

    assert_int_equal(pipe(ends), 0);
    for (int i = 0; i < 2; i++) {
        trial_read(i == 0 ? trial->n1->key_file : trial->n1->cert_file, text);
        assert_int_equal(write(ends[1], text, strlen(text)), strlen(text));
    }
    (void)close(ends[1]);
    (void)snprintf(path, sizeof(path), "/dev/fd/%d", ends[0]);
    trial->server_settings.cert_file = trial->server_settings.key_file = path;
    trial_open(trial);
    assert_true(tls_context_reload(trial->server));
    assert_true(trial_connect(trial));
    assert_contains(trial_refusal(trial), "read only once");
    (void)close(ends[0]);
}

static void test_contradicting_settings(void **state)
{
    static const struct {
        struct tls_settings settings;
        const char *words;
    } cases[] = {
        {{.cipher_suites = "ECDHE-RSA-AES128-SHA"}, "such as TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA"},
        {{.cipher_suites = "TLS_RSA_WITH_NULL_SHA"}, "unknown"},
        {{.cipher_suites = "TLS_AES_128_GCM_SHA256", .version_min = TLS_VERSION_1_3},
         "only TLS1.3"},
        {{.cipher_suites = "TLS_AES_128_GCM_SHA256", .version_max = TLS_VERSION_1_2}, "none of"},
        {{.version_min = TLS_VERSION_1_3, .version_max = TLS_VERSION_1_2}, "above the maximum"},
        {{.allowed_common_names = "a", .allowed_hostnames = "b"}, "mutually exclusive"},
        {{.allowed_common_names = "a"}, "name a CA file"},
    };
    struct trial *trial = *state;

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        trial->server_settings = cases[i].settings;
        assert_contains(trial_refusal(trial), cases[i].words);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TRIAL_TEST(test_styles_of_pem_with_key_and_certificate_in_one_file),
        TRIAL_TEST(test_der),
        TRIAL_TEST(test_encrypted_keys),
        TRIAL_TEST(test_wrong_contents),
        TRIAL_TEST(test_wrong_paths),
        TRIAL_TEST(test_a_pipe_is_read_once_and_survives_reloads),
        TRIAL_TEST(test_contradicting_settings),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
