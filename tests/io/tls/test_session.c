/* SPDX-License-Identifier: MIT */
/* test_session.c -- tests which handshakes succeed, and how both sides explain the failed ones. */
#include <openssl/x509v3.h>

#include "tls_trial.h"

#define ISSUE(trial, ca, name, ...) \
    tls_fixture_issue((trial)->files, ca, name, (struct tls_request){__VA_ARGS__})

#define assert_refused(trial, server_words, client_words)         \
    do {                                                          \
        assert_false(trial_connect(trial));                       \
        assert_contains((trial)->accepted.reason, server_words);  \
        assert_contains((trial)->connected.reason, client_words); \
    } while (0)

static void assert_named(const SSL *session, const char *expected)
{
    char name[TLS_NAME_BYTES];

    assert_int_equal(tls_session_common_name(session, name), expected[0] != '\0');
    assert_string_equal(name, expected);
}

static void sign_as_alice(struct trial *trial, const struct tls_identity *leaf,
                          const struct tls_identity *ca)
{
    assert_true(X509_sign(leaf->pair.certificate, ca->pair.key, EVP_sha256()) > 0);
    (void)tls_fixture_bundle(trial->files, "alice.pem", leaf, NULL);
}

static bool resumes(struct trial *trial)
{
    assert_true(trial_connect(trial));
    return SSL_session_reused(trial->accepted.session);
}

static void test_resumption_keeps_the_name_and_ends_with_a_reload(void **state)
{
    struct trial *trial = *state;

    for (enum tls_version version = TLS_VERSION_1_2; version <= TLS_VERSION_1_3; version++) {
        trial->client_settings.version_max = version;
        trial_open(trial);
        for (int i = 0; i < 3; i++) {
            assert_int_equal(resumes(trial), i > 0);
            assert_named(trial->accepted.session, "alice");
        }
        assert_int_equal(SSL_version(trial->accepted.session),
                         version == TLS_VERSION_1_2 ? TLS1_2_VERSION : TLS1_3_VERSION);
        assert_true(tls_context_reload(trial->server));
        assert_false(resumes(trial));
        assert_true(resumes(trial));
        assert_true(tls_context_reload(trial->client));
        assert_false(resumes(trial));
    }
}

static void test_resumption_ends_with_either_certificate(void **state)
{
    struct trial *trial = *state;

    for (int i = 0; i < 4; i++) {
        const char *name = i < 2 ? "alice" : "n1";
        int64_t end = time(NULL) + 600;

        trial->client_settings.version_max = i % 2 ? TLS_VERSION_1_2 : TLS_VERSION_1_3;
        ISSUE(trial, trial->ca, name, .hosts = "localhost", .is_client = true, .is_server = true,
              .end = end);
        assert_true(trial_open_and_connect(trial));
        assert_true(resumes(trial));
        trial_advance(601);
        assert_refused(trial, "expired at", tls_words_time(end).text);
        (void)tls_fixture_leaf(trial->files, trial->ca, name);
    }
}

static void test_a_missing_certificate(void **state)
{
    struct trial *trial = *state;

    trial->client_settings = tls_fixture_settings(NULL, trial->ca);
    for (enum tls_version version = TLS_VERSION_1_2; version <= TLS_VERSION_1_3; version++) {
        trial->client_settings.version_max = version;
        trial_open(trial);
        assert_refused(trial, "the client sent no certificate",
                       "demands a client certificate: give --cert");
    }
    trial->server_settings.ca_file = NULL;
    assert_true(trial_open_and_connect(trial));
    assert_named(trial->accepted.session, "");
}

static void test_unknown_cas(void **state)
{
    struct trial *trial = *state;
    const struct tls_identity *other = ISSUE(trial, NULL, "other", .common_name = "a\"\n\x1b",
                                             .is_ca = true);

    (void)tls_fixture_leaf(trial->files, other, "alice");
    trial_open(trial);
    assert_refused(trial, "'alice' is signed by the unknown CA 'a'\?\?'",
                   "refused our certificate 'alice': it does not trust");
    (void)tls_fixture_leaf(trial->files, trial->ca, "alice");
    trial->client_settings.ca_file = NULL;
    trial_open(trial);
    assert_refused(trial, "does not trust the CA 'ca'", "name the CA with --cacert");
    trial->client_settings.skip_verify = true;
    assert_true(trial_open_and_connect(trial));
    assert_named(trial->connected.session, "");
}

static void test_the_servers_names(void **state)
{
    static const char *const good[] = {"a.db.test", "A.DB.test.", "10.0.0.1", "fe80::1%eth0"};
    static const char *const bad[] = {"db.test", "a.b.db.test", ".db.test", "10.0.0.2", "n1", ""};
    struct trial *trial = *state;

    ISSUE(trial, trial->ca, "n1", .common_name = "n1", .hosts = "*.db.test,10.0.0.1,fe80::1",
          .is_server = true);
    trial_open(trial);
    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
        const char *indicated;

        trial->host = good[i];
        assert_true(trial_connect(trial));
        indicated = SSL_get_servername(trial->accepted.session, TLSEXT_NAMETYPE_host_name);
        assert_true(i < 2 ? strcasecmp(indicated, "a.db.test") == 0 : indicated == NULL);
    }
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        trial->host = bad[i];
        assert_refused(trial, "connect to one of *.db.test",
                       "is for *.db.test,10.0.0.1,fe80::1, not for");
    }
    ISSUE(trial, trial->ca, "n1", .common_name = "n1", .is_server = true);
    trial->host = "n1";
    trial_open(trial);
    assert_refused(trial, "no subject alternative name", "with a SAN for n1");
}

static void test_names_match_as_in_go(void **state)
{
    static const char *const good[] = {"n1.etcd", "my_pod.etcd", "N1.ETCD.", "::ffff:10.0.0.1",
                                       "10.0.0.2"};
    static const char *const bad[] = {"etcd",     "a.n1.etcd",  "n1.etcd.test", "n1.xetcd",
                                      "db1.test", "::10.0.0.1", "-n1.etcd"};
    struct trial *trial = *state;
    X509 *certificate = ISSUE(trial, trial->ca, "n1", .hosts = "*.etcd,10.0.0.1,::ffff:10.0.0.2",
                              .is_server = true)
                            ->pair.certificate;

    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++)
        assert_true(tls_certificate_is_for(certificate, good[i]));
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        assert_false(tls_certificate_is_for(certificate, bad[i]));
}

static void test_key_usage_and_a_separate_client_pair(void **state)
{
    struct trial *trial = *state;
    const struct tls_identity *bob = ISSUE(trial, trial->ca, "bob", .common_name = "bob",
                                           .is_client = true);

    ISSUE(trial, trial->ca, "alice", .is_server = true);
    trial_open(trial);
    assert_refused(trial, "needs clientAuth", "needs clientAuth");
    trial->client_settings.client_cert_file = bob->cert_file;
    trial->client_settings.client_key_file = bob->key_file;
    assert_true(trial_open_and_connect(trial));
    assert_named(trial->accepted.session, "bob");
    ISSUE(trial, trial->ca, "n1", .hosts = "localhost", .is_client = true);
    trial_open(trial);
    assert_refused(trial, "needs serverAuth", "needs serverAuth");
}

static void test_allowed_names(void **state)
{
    struct trial *trial = *state;

    trial->server_settings.allowed_common_names = "bob, alice";
    assert_true(trial_open_and_connect(trial));
    trial->server_settings.allowed_common_names = "alic,Alice,alice2";
    trial_open(trial);
    assert_refused(trial, "'alice' has no allowed common name: expected one of alic,",
                   "allow this name");
    trial->server_settings.allowed_common_names = NULL;
    trial->server_settings.allowed_hostnames = "other,localhost";
    assert_true(trial_open_and_connect(trial));
    trial->server_settings.allowed_hostnames = "::1";
    assert_true(trial_open_and_connect(trial));
    trial->server_settings.allowed_hostnames = "alice,127.0.0.2";
    trial_open(trial);
    assert_refused(trial, "is for localhost,127.0.0.1,::1, which is no allowed host",
                   "(remote error: tls: bad certificate)");
}

static void test_the_last_common_name_counts_unless_it_has_a_zero_byte(void **state)
{
    struct trial *trial = *state;

    for (int is_twice = 0; is_twice < 2; is_twice++) {
        const struct tls_identity *leaf = ISSUE(
            trial, trial->ca, "alice", .common_name = is_twice ? "users" : NULL, .is_client = true);
        X509_NAME *subject = X509_NAME_dup(X509_get_subject_name(leaf->pair.certificate));

        assert_true(X509_NAME_add_entry_by_NID(subject, NID_commonName, MBSTRING_UTF8,
                                               (const unsigned char *)"root\0x", is_twice ? 4 : 6,
                                               -1, 0));
        assert_true(X509_set_subject_name(leaf->pair.certificate, subject));
        X509_NAME_free(subject);
        sign_as_alice(trial, leaf, trial->ca);
        trial->server_settings.allowed_common_names = NULL;
        assert_true(trial_open_and_connect(trial));
        assert_named(trial->accepted.session, is_twice ? "root" : "");
        trial->server_settings.allowed_common_names = is_twice ? "users" : "root";
        assert_false(trial_open_and_connect(trial));
    }
}

static void test_chains_and_anchors_that_are_no_roots(void **state)
{
    struct trial *trial = *state;
    const struct tls_identity *sub = ISSUE(trial, trial->ca, "sub", .common_name = "sub",
                                           .is_ca = true);
    const struct tls_identity *leaf = tls_fixture_leaf(trial->files, sub, "alice");

    trial_open(trial);
    assert_refused(trial, "intermediate", "'sub'");
    (void)tls_fixture_bundle(trial->files, "alice.pem", leaf, sub);
    assert_true(trial_open_and_connect(trial));
    (void)tls_fixture_bundle(trial->files, "alice.pem", sub, leaf);
    trial->server_settings.ca_file = sub->cert_file;
    assert_true(trial_open_and_connect(trial));
    assert_true(tls_context_shares_ca(trial->server, trial->client));
    (void)tls_fixture_leaf(trial->files, trial->ca, "alice");
    assert_false(trial_open_and_connect(trial));

    leaf = tls_fixture_leaf(trial->files, NULL, "alice");
    trial->server_settings.ca_file = tls_fixture_bundle(trial->files, "pinned.pem", leaf, NULL);
    assert_true(trial_open_and_connect(trial));
    assert_false(tls_context_shares_ca(trial->server, trial->client));
    ISSUE(trial, leaf, "alice", .common_name = "root", .is_client = true);
    assert_false(trial_open_and_connect(trial));
}

static void test_two_cas_of_one_name(void **state)
{
    struct trial *trial = *state;
    const struct tls_identity *cas[] = {
        trial->ca,
        ISSUE(trial, NULL, "second", .common_name = "ca", .is_ca = true),
        ISSUE(trial, NULL, "stranger", .common_name = "ca", .is_ca = true),
    };

    trial->server_settings.ca_file = tls_fixture_bundle(trial->files, "both.pem", cas[0], cas[1]);
    for (int i = 0; i < 9; i++) {
        bool has_key_id = i < 3, is_client = i < 6, is_trusted = i % 3 < 2;
        const struct tls_identity *leaf = ISSUE(trial, cas[i % 3], "alice", .common_name = "alice",
                                                .is_server = true, .is_client = is_client);
        X509 *certificate = leaf->pair.certificate;

        if (!has_key_id)
            X509_EXTENSION_free(X509_delete_ext(
                certificate, X509_get_ext_by_NID(certificate, NID_authority_key_identifier, -1)));
        sign_as_alice(trial, leaf, cas[i % 3]);
        assert_int_equal(trial_open_and_connect(trial), is_client && is_trusted);
        assert_named(trial->accepted.session, is_client && is_trusted ? "alice" : "");
        if (is_client && !is_trusted)
            assert_contains(trial->accepted.reason, "has another key");
    }
}

static void test_revocation_in_both_directions(void **state)
{
    struct trial *trial = *state;

    trial->server_settings.crl_file = tls_fixture_crl(trial->files, "crl", trial->ca, NULL);
    trial->client_settings.crl_file = trial->server_settings.crl_file;
    assert_true(trial_open_and_connect(trial));
    assert_true(resumes(trial));
    assert_false(tls_session_is_revoked(trial->server, trial->accepted.session));
    (void)tls_fixture_crl(trial->files, "crl", trial->ca, trial->alice);
    assert_true(tls_context_reload(trial->server));
    assert_true(tls_session_is_revoked(trial->server, trial->accepted.session));
    assert_refused(trial, "'alice' is revoked by", "it is revoked");
    (void)tls_fixture_crl(trial->files, "crl", trial->ca, trial->n1);
    trial_open(trial);
    assert_refused(trial, "it is revoked", "'n1' is revoked by");
}

static void test_a_revoked_intermediate_ends_every_connection(void **state)
{
    struct trial *trial = *state;
    const struct tls_identity *sub = ISSUE(trial, trial->ca, "sub", .common_name = "sub",
                                           .is_ca = true);

    (void)tls_fixture_bundle(trial->files, "alice.pem",
                             tls_fixture_leaf(trial->files, sub, "alice"), sub);
    trial->server_settings.crl_file = tls_fixture_crl(trial->files, "crl", trial->ca, NULL);
    assert_true(trial_open_and_connect(trial));
    assert_true(trial_connect(trial));
    (void)tls_fixture_crl(trial->files, "crl", trial->ca, sub);
    assert_true(tls_context_reload(trial->server));
    assert_true(tls_session_is_revoked(trial->server, trial->accepted.session));
    assert_refused(trial, "'sub' is revoked", "revoked");
}

static void test_versions_ciphers_and_renegotiation(void **state)
{
    struct trial *trial = *state;

    trial->client_settings.version_max = TLS_VERSION_1_2;
    trial->server_settings.cipher_suites = "TLS_AES_128_GCM_SHA256";
    trial_open(trial);
    assert_refused(trial, "allows only TLS 1.3", "allows only TLS 1.2");
    trial->server_settings.cipher_suites =
        "TLS_RSA_WITH_RC4_128_SHA,TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305";
    assert_true(trial_open_and_connect(trial));
    assert_string_equal(SSL_get_cipher_name(trial->accepted.session),
                        "ECDHE-ECDSA-CHACHA20-POLY1305");
    (void)SSL_clear_options(trial->accepted.session, SSL_OP_NO_RENEGOTIATION);
    assert_true(SSL_renegotiate(trial->accepted.session));
    assert_false(trial_finish(trial));
    assert_contains(trial->accepted.reason, "no renegotiation");
    trial->client_settings.cipher_suites = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256";
    trial_open(trial);
    assert_refused(trial, "no cipher suite", "cipher suites");
}

static void test_no_protocol_is_refused(void **state)
{
    static const char *const cases[][2] = {
        {"\2h2", "h2"},
        {"\10grpc-exp\2h2", "h2"},
        {"\2h2\10http/1.1", "h2"},
        {"\10http/1.1\2h2", "h2"},
        {"\10http/1.1", ""},
        {"\3h2c", ""},
        {"", ""},
    };
    struct trial *trial = *state;
    const unsigned char *chosen;
    unsigned size;

    trial_open(trial);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        trial_begin(trial);
        (void)SSL_set_alpn_protos(trial->connected.session, (const unsigned char *)cases[i][0],
                                  (unsigned)strlen(cases[i][0]));
        assert_true(trial_finish(trial));
        SSL_get0_alpn_selected(trial->connected.session, &chosen, &size);
        assert_int_equal(size, strlen(cases[i][1]));
        assert_memory_equal(chosen, cases[i][1], size);
    }
}

static void test_the_other_side_does_not_speak_tls(void **state)
{
    struct trial *trial = *state;

    trial_open(trial);
    trial_begin(trial);
    (void)BIO_puts(SSL_get_wbio(trial->connected.session), "PRI * HTTP/2.0\r\n");
    (void)BIO_puts(SSL_get_wbio(trial->accepted.session), "HTTP/1.1 400 Bad Request\r\n");
    assert_false(trial_finish(trial));
    assert_contains(trial->accepted.reason, "the client does not speak TLS");
    assert_contains(trial->connected.reason, "the server does not speak TLS");
    trial_begin(trial);
    (void)BIO_shutdown_wr(SSL_get_wbio(trial->accepted.session));
    assert_false(trial_finish(trial));
    assert_contains(trial->connected.reason, "perhaps it does not speak TLS");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TRIAL_TEST(test_resumption_keeps_the_name_and_ends_with_a_reload),
        TRIAL_TEST(test_resumption_ends_with_either_certificate),
        TRIAL_TEST(test_a_missing_certificate),
        TRIAL_TEST(test_unknown_cas),
        TRIAL_TEST(test_the_servers_names),
        TRIAL_TEST(test_names_match_as_in_go),
        TRIAL_TEST(test_key_usage_and_a_separate_client_pair),
        TRIAL_TEST(test_allowed_names),
        TRIAL_TEST(test_the_last_common_name_counts_unless_it_has_a_zero_byte),
        TRIAL_TEST(test_chains_and_anchors_that_are_no_roots),
        TRIAL_TEST(test_two_cas_of_one_name),
        TRIAL_TEST(test_revocation_in_both_directions),
        TRIAL_TEST(test_a_revoked_intermediate_ends_every_connection),
        TRIAL_TEST(test_versions_ciphers_and_renegotiation),
        TRIAL_TEST(test_no_protocol_is_refused),
        TRIAL_TEST(test_the_other_side_does_not_speak_tls),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
