/* SPDX-License-Identifier: MIT */
/* test_tls_flags.c -- the flags of `decree serve` for TLS and users, and the combinations that it refuses. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "etcd_config_file.h"
#include "serve_arguments.h"
#include "serve_settings.h"
#include "shared_flags.h"

#define PAIR "--cert-file=c --key-file=k "
#define PEER_PAIR "--peer-cert-file=c --peer-key-file=k "

static struct serve_flags flags;
static struct serve_settings settings;
static char error_text[SENTENCE_BYTES];

static int read_line(const char *line)
{
    static char text[512], *no_variables[] = {NULL};
    char *words[32] = {NULL}, *rest = NULL;
    int count = 0;

    environ = no_variables;
    (void)snprintf(text, sizeof(text), "serve --data=/nonexistent %s", line);
    for (char *word = strtok_r(text, " ", &rest); word != NULL; word = strtok_r(NULL, " ", &rest))
        words[count++] = word;
    flags = (struct serve_flags){0};
    serve_arguments_parse(&flags, "decree serve", count, words);
    return serve_settings_read(&settings, &flags, error_text);
}

static const struct serve_options *options_of(const char *line)
{
    if (read_line(line) != 0)
        fail_msg("%s: %s", line, error_text);
    return &settings.options;
}

static void no_rule_is_dropped_in_silence(void **)
{
    static const struct {
        const char *line, *words;
    } bad[] = {
        {"--cert-file=c", "--cert-file needs --key-file"},
        {"--peer-key-file=k", "--peer-key-file needs --peer-cert-file"},
        {"--trusted-ca-file=a", "--trusted-ca-file needs a certificate"},
        {"--ca-file=a", "--ca-file needs a certificate"},
        {"--client-cert-auth", "--client-cert-auth needs a certificate"},
        {PAIR "--peer-cert-allowed-cn=a", "give --peer-cert-file and --peer-key-file"},
        {PAIR "--client-crl-file=r", "--client-crl-file needs --trusted-ca-file"},
        {PAIR "--client-cert-allowed-hostname=a", "needs --trusted-ca-file"},
        {PEER_PAIR "--peer-cert-allowed-cn=a", "needs --peer-trusted-ca-file"},
        {PEER_PAIR "--peer-cert-allowed-cn=a --peer-cert-allowed-hostname=a", "exclude each other"},
        {PEER_PAIR "--peer-client-cert-file=c", "needs --peer-client-key-file"},
        {"--peer-client-cert-file=c --peer-client-key-file=k", "needs a certificate"},
        {"--peer-auto-tls --peer-trusted-ca-file=a", "cannot check the self-signed"},
        {PEER_PAIR "--listen=https://a:1", "give --cert-file and --key-file"},
        {"--listen-client-http-urls=https://a:1", "needs a certificate"},
        {"--listen-metrics-urls=https://a:1", "--listen-metrics-urls needs a certificate"},
        {PAIR "--listen-peer-urls=https://a:1", "--listen-peer-urls needs a certificate"},
        {"--initial-cluster=a=https://a:1", "--initial-cluster needs a certificate"},
        {PAIR "--listen=a:1,http://a:2", "client port on a would admit anybody"},
        {PEER_PAIR "--listen-peer-urls=http://a:1", "peer port on a would admit anybody"},
        {PEER_PAIR "--listen-peer-urls=https://a:1", "would demand no certificate"},
        {"--tls-min-version=TLS1.1", "must be TLS1.2 or TLS1.3"},
        {"--tls-min-version=TLS1.3 --tls-max-version=TLS1.2", "is above"},
        {"--tls-min-version=TLS1.3 --cipher-suites=A", "only to TLS 1.2"},
        {"--cipher-suites=TLS_AES_128_GCM_SHA256,A", "the cipher suite A is unknown"},
        {"--auto-tls --self-signed-cert-validity=0", "must be a number from 1"},
    };

    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        if (read_line(bad[i].line) != DECREE_INVALID || strstr(error_text, bad[i].words) == NULL)
            fail_msg("'%s' does not give '%s'", bad[i].line, bad[i].words);
}

static void assert_client_urls(const char *line, const char *expected)
{
    char urls[SERVE_URLS_BYTES];

    serve_urls_print(&options_of(line)->clients, urls);
    assert_string_equal(urls, expected);
}

static void a_certificate_gives_tls_to_addresses_without_a_scheme(void **)
{
    assert_client_urls("--listen=a:1", "http://a:1");
    assert_client_urls(PAIR "--listen=a:1,http://localhost:2", "https://a:1,http://localhost:2");
    assert_client_urls(PAIR "--listen=a:1 --client-allow-plaintext", "https://a:1,http://a:1");
    assert_client_urls(PAIR "--listen=localhost:1,http://localhost:1",
                       "https://localhost:1,http://localhost:1");
    assert_client_urls(PAIR "--listen-client-urls=http://localhost:1,https://localhost:1",
                       "https://localhost:1,http://localhost:1");
    assert_int_equal(settings.options.clients.count, 1);
}

static void defaults_of_etcd_do_not_weaken_certs(void **)
{
    options_of("--certs=/");
    flags.as_etcd = true;
    assert_int_equal(serve_settings_read(&settings, &flags, error_text), 0);
    assert_false(settings.options.clients.list[0].has_plain);

    assert_null(options_of("--certs=/ --client-cert-auth=false")->tls.clients.ca_file);
    flags.file = "etcd.yml";
    assert_int_equal(serve_settings_read(&settings, &flags, error_text), DECREE_INVALID);
    flags.file = NULL;
    flags.from_variable[FLAG(SETTING(cert_auth), FLAG_ETCD)] = true;
    assert_int_equal(serve_settings_read(&settings, &flags, error_text), DECREE_INVALID);
    assert_non_null(strstr(error_text, "ETCD_CLIENT_CERT_AUTH"));
}

static void members_allow_plaintext_only_on_request(void **)
{
    assert_false(options_of(PEER_PAIR)->tls.peers_allow_plain);
    assert_false(
        options_of(PEER_PAIR "--listen-peer-urls=https://localhost:1")->tls.peers_allow_plain);
    assert_true(
        options_of(PEER_PAIR "--listen-peer-urls=http://localhost:1")->tls.peers_allow_plain);
    assert_true(options_of(PEER_PAIR "--peer-allow-plaintext")->tls.peers_allow_plain);
    assert_true(options_of(PEER_PAIR "--initial-cluster=a=https://localhost:1")
                    ->cluster.members[0]
                    .is_https);
    assert_false(options_of(PEER_PAIR "--peer-auto-tls")->tls.peers.skip_verify);
    options_of(PEER_PAIR "--listen-peer-urls=http://127.0.0.1:1,https://127.0.0.1:2380");
    assert_int_equal(settings.options.peers.list[0].port, 2380);
    assert_false(settings.options.tls.peers_allow_plain);
}

static void flags_for_users_reach_the_options(void **)
{
    const struct settings *auth = &settings.options.settings;

    options_of(PAIR "--trusted-ca-file=a --auth-token=jwt --auth-token-ttl=7 --bcrypt-cost=4 "
                    "--audit-log=audit --reset-root-password=secret --max-user-requests=9");
    assert_string_equal(auth->auth_token, "jwt");
    assert_int_equal(auth->token_seconds, 7);
    assert_int_equal(auth->bcrypt_cost, 4);
    assert_string_equal(auth->audit_file, "audit");
    assert_string_equal(auth->root_password_file, "secret");
    assert_int_equal(auth->user_requests_max, 9);
    assert_false(auth->cert_auth);
    options_of(PAIR "--client-cert-auth --bcrypt-cost=32");
    assert_true(auth->cert_auth);
    assert_int_equal(auth->bcrypt_cost, 10);
}

static void a_new_member_gets_the_same_rules(void **)
{
    char text[SHARED_FLAGS_BYTES];

    options_of(PEER_PAIR "--peer-client-cert-auth --peer-cert-allowed-hostname=*.a "
                         "--peer-allow-plaintext --reset-root-password=secret");
    settings.options.settings.certs = "my certs/n1/";
    shared_flags_write(&settings.options, &flags, text);
    assert_string_equal(text, " " PEER_PAIR "--peer-client-cert-auth=true "
                              "--peer-cert-allowed-hostname=\\*.a --peer-allow-plaintext "
                              "--certs my\\ certs/");
    options_of("--cors=http://a --host-whitelist=b,c --auto-compaction-retention=1h "
               "--strict-reconfig-check=false --experimental-watch-progress-notify-interval=5s");
    shared_flags_write(&settings.options, &flags, text);
    assert_string_equal(text,
                        " --watch-progress-notify-interval 5000ms --auto-compaction-retention=1h "
                        "--strict-reconfig-check=false --cors=http://a --host-whitelist=b,c");
    options_of(
        "--console=false --public-member-list --max-txn-ops=0 --max-request-bytes=1e9 --spin-us=1 --election-timeout=500 --transport=http");
    shared_flags_write(&settings.options, &flags, text);
    assert_string_equal(
        text,
        " --transport http --election-ms 500 --max-request-bytes 33554432 --public-member-list --console=false");
}

static void a_new_member_gets_the_times_of_a_file_with_a_unit(void **)
{
    char text[SHARED_FLAGS_BYTES];

    options_of("");
    assert_int_equal(etcd_config_file_parse(&flags, "etcd.yml",
                                            "grpc-keepalive-interval: 30000000000\n"
                                            "grpc-keepalive-timeout: 5s\n",
                                            error_text),
                     0);
    assert_int_equal(serve_settings_read(&settings, &flags, error_text), 0);
    shared_flags_write(&settings.options, &flags, text);
    serve_flags_release(&flags);
    assert_int_equal(options_of(text)->settings.ping_interval_ms, 30000);
    assert_int_equal(settings.options.settings.ping_timeout_ms, 5000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_rule_is_dropped_in_silence),
        cmocka_unit_test(a_certificate_gives_tls_to_addresses_without_a_scheme),
        cmocka_unit_test(defaults_of_etcd_do_not_weaken_certs),
        cmocka_unit_test(members_allow_plaintext_only_on_request),
        cmocka_unit_test(flags_for_users_reach_the_options),
        cmocka_unit_test(a_new_member_gets_the_same_rules),
        cmocka_unit_test(a_new_member_gets_the_times_of_a_file_with_a_unit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
