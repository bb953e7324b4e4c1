/* SPDX-License-Identifier: MIT */
/* test_reload.c -- tests an open TLS context while its files change and time passes. */
#include <sys/stat.h>
#include <unistd.h>

#include "tls_check.h"
#include "tls_trial.h"
#include "tls_watch.h"

static struct tls_status status_of(const struct trial *trial)
{
    struct tls_status status;

    tls_context_status(trial->server, &status);
    return status;
}

/* Advances the clock, and runs the context's periodic check once. */
static void check_after(struct trial *trial, int64_t seconds)
{
    struct tls_check check;

    trial_advance(seconds);
    tls_context_begin_check(trial->server, time(NULL), false, &check);
    tls_check_run(&check);
    tls_context_finish_check(trial->server, &check);
}

static const struct tls_identity *renew(struct trial *trial, int64_t start, int64_t end)
{
    struct tls_request request = {.hosts = "localhost",
                                  .is_server = true,
                                  .start = time(NULL) + start,
                                  .end = time(NULL) + end};

    return tls_fixture_issue(trial->files, trial->ca, "n1", request);
}

static bool shows(struct trial *trial, const struct tls_identity *identity)
{
    assert_true(trial_connect(trial));
    return X509_cmp(SSL_get0_peer_certificate(trial->connected.session),
                    identity->pair.certificate) == 0;
}

static void assert_refused_once(struct trial *trial, const char *words)
{
    uint64_t before = status_of(trial).reloads_refused;

    trial->log[0] = '\0';
    check_after(trial, 1);
    check_after(trial, 1);
    check_after(trial, 60);
    assert_contains(trial->log, words);
    assert_int_equal(trial_count_logged(trial, "tls_reload_refused"), 1);
    assert_int_equal(status_of(trial).reloads_refused, before + 1);
    assert_true(shows(trial, trial->n1));
}

static void test_a_pair_is_replaced_file_by_file(void **state)
{
    struct trial *trial = *state;
    const struct tls_identity *next = tls_fixture_leaf(trial->files, trial->ca, "next");

    trial_open(trial);
    assert_int_equal(rename(next->key_file, trial->n1->key_file), 0);
    assert_refused_once(trial, "does not match");
    assert_int_equal(rename(next->cert_file, trial->n1->cert_file), 0);
    trial_begin(trial);
    check_after(trial, 1);
    assert_true(trial_finish(trial)); /* it uses the certificates that it began with */
    assert_true(shows(trial, next));
    assert_int_equal(status_of(trial).reloads, 1);
}

static void test_bad_sets_leave_the_old_one(void **state)
{
    struct trial *trial = *state;
    const struct tls_identity *early;

    trial_open(trial);
    assert_int_equal(
        truncate(tls_fixture_bundle(trial->files, "ca.pem", trial->ca, trial->alice), 900), 0);
    assert_refused_once(trial, "ca.pem is truncated");
    assert_int_equal(unlink(trial->ca->cert_file), 0);
    assert_refused_once(trial, "No such file");
    assert_int_equal(mkfifo(trial->ca->cert_file, 0600), 0);
    assert_refused_once(trial, "not a regular file");
    assert_false(tls_context_reload(trial->server));
    assert_int_equal(trial_count_logged(trial, "tls_reload_refused"), 2);
    (void)tls_fixture_bundle(trial->files, "ca.pem", trial->ca, NULL);
    check_after(trial, 1);
    assert_contains(trial->log, "tls_unchanged");
    (void)renew(trial, -100, -10);
    assert_refused_once(trial, "expired at");
    early = renew(trial, 3600, TLS_DAY_SECONDS);
    assert_refused_once(trial, "not valid before");
    check_after(trial, 3600);
    assert_true(shows(trial, early));
}

static void test_equal_contents_keep_the_keys_of_tickets_for_a_day(void **state)
{
    struct trial *trial = *state;

    trial_open(trial);
    trial_advance(TLS_DAY_SECONDS - 600);
    assert_true(trial_connect(trial));
    (void)tls_fixture_bundle(trial->files, "ca.pem", trial->ca, NULL);
    check_after(trial, 1);
    assert_true(trial_connect(trial) && SSL_session_reused(trial->accepted.session));
    check_after(trial, 600);
    assert_true(trial_connect(trial) && !SSL_session_reused(trial->accepted.session));
    assert_string_equal(trial->log, "");
}

static void test_a_slow_check_does_not_undo_a_later_reload(void **state)
{
    struct trial *trial = *state;
    const struct tls_identity *next;
    struct tls_check slow;

    trial_open(trial);
    tls_context_begin_check(trial->server, time(NULL), true, &slow);
    tls_check_run(&slow);
    next = tls_fixture_leaf(trial->files, trial->ca, "n1");
    assert_true(tls_context_reload(trial->server));
    tls_context_finish_check(trial->server, &slow);
    assert_true(shows(trial, next));
}

static void test_warnings_begin_30_days_ahead_and_repeat_daily(void **state)
{
    struct trial *trial = *state;

    trial->server_settings.crl_file = tls_fixture_crl(trial->files, "crl", trial->ca, NULL);
    trial_open(trial);
    assert_int_equal(status_of(trial).certificate_expiry,
                     tls_certificate_end(trial->n1->pair.certificate));
    check_after(trial, 334 * TLS_DAY_SECONDS);
    assert_string_equal(trial->log, "");
    for (unsigned half_days = 0; half_days < 4; half_days++) {
        check_after(trial, half_days == 0 ? TLS_DAY_SECONDS : TLS_DAY_SECONDS / 2);
        assert_int_equal(trial_count_logged(trial, "tls_expires_soon"), 3 * (1 + half_days / 2));
    }
    assert_contains(trial->log, "kind=certificate name=\"n1\"");
}

static void test_a_short_life_has_a_short_notice(void **state)
{
    struct trial *trial = *state;

    (void)renew(trial, 0, 4000);
    trial_open(trial);
    check_after(trial, 2700);
    assert_string_equal(trial->log, "");
    check_after(trial, 300);
    assert_contains(trial->log, "tls_expires_soon");
    check_after(trial, 1000);
    assert_contains(trial->log, "tls_expired");
}

static void test_a_self_signed_pair_renews_itself(void **state)
{
    struct trial *trial = *state;
    const char *key_file = tls_fixture_path(trial->files, "fixtures/client/key.pem");

    trial->server_settings = (struct tls_settings){
        .auto_folder = tls_fixture_path(trial->files, "fixtures/client"),
        .auto_hosts = "localhost",
        .logger = &trial->logger};
    trial->client_settings.ca_file = tls_fixture_path(trial->files, "fixtures/client/cert.pem");
    assert_true(trial_open_and_connect(trial));
    trial->host = "10.0.0.1";
    assert_false(trial_open_and_connect(trial));
    assert_int_equal(trial_count_logged(trial, "tls_self_signed"), 1);
    trial->server_settings.auto_hosts = "localhost,10.0.0.1";
    assert_true(trial_open_and_connect(trial));
    check_after(trial, 336 * TLS_DAY_SECONDS);
    assert_true(status_of(trial).certificate_expiry > time(NULL) + 364 * TLS_DAY_SECONDS);
    assert_int_equal(truncate(key_file, 0), 0);
    check_after(trial, 1);
    assert_int_equal(status_of(trial).reloads, 2);
    assert_int_equal(trial_count_logged(trial, "tls_expire"), 0);
    trial->client_settings = (struct tls_settings){
        .auto_folder = tls_fixture_path(trial->files, "peer")};
    trial->host = "any";
    assert_true(trial_open_and_connect(trial));
}

static void test_a_pair_of_etcd_stays_until_it_is_due(void **state)
{
    struct trial *trial = *state;
    X509 *certificate = trial->n1->pair.certificate;
    X509_NAME *subject = X509_NAME_new();

    assert_true(X509_NAME_add_entry_by_txt(subject, "O", MBSTRING_ASC,
                                           (const unsigned char *)"etcd", -1, -1, 0));
    assert_true(X509_set_subject_name(certificate, subject));
    assert_true(X509_sign(certificate, trial->ca->pair.key, EVP_sha256()) > 0);
    X509_NAME_free(subject);
    (void)tls_fixture_bundle(trial->files, "cert.pem", trial->n1, NULL);
    assert_int_equal(rename(trial->n1->key_file, tls_fixture_path(trial->files, "key.pem")), 0);
    trial->server_settings = (struct tls_settings){
        .auto_folder = tls_fixture_path(trial->files, "."), .auto_hosts = "localhost,more"};
    assert_true(trial_open_and_connect(trial));
    check_after(trial, 336 * TLS_DAY_SECONDS);
    assert_int_equal(status_of(trial).reloads, 1);
}

static void count_closed(void *context)
{
    ++*(int *)context;
}

static void test_the_watch_notices_changes_and_closes_at_any_time(void **state)
{
    struct trial *trial = *state;
    struct tls_watch *watch;
    uv_loop_t loop;
    int closed = 0;

    trial_open(trial);
    assert_int_equal(uv_loop_init(&loop), 0);
    tls_watch_close(tls_watch_start(&loop, trial->server), count_closed, &closed);
    watch = tls_watch_start(&loop, trial->server);
    tls_watch_check(watch);
    while (trial_count_logged(trial, "tls_unchanged") == 0)
        (void)uv_run(&loop, UV_RUN_ONCE);
    (void)tls_fixture_leaf(trial->files, trial->ca, "n1");
    while (trial_count_logged(trial, "tls_reloaded") == 0)
        (void)uv_run(&loop, UV_RUN_ONCE);
    tls_watch_check(watch);
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    tls_watch_close(watch, count_closed, &closed);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(closed, 2);
    assert_int_equal(uv_loop_close(&loop), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TRIAL_TEST(test_a_pair_is_replaced_file_by_file),
        TRIAL_TEST(test_bad_sets_leave_the_old_one),
        TRIAL_TEST(test_equal_contents_keep_the_keys_of_tickets_for_a_day),
        TRIAL_TEST(test_a_slow_check_does_not_undo_a_later_reload),
        TRIAL_TEST(test_warnings_begin_30_days_ahead_and_repeat_daily),
        TRIAL_TEST(test_a_short_life_has_a_short_notice),
        TRIAL_TEST(test_a_self_signed_pair_renews_itself),
        TRIAL_TEST(test_a_pair_of_etcd_stays_until_it_is_due),
        TRIAL_TEST(test_the_watch_notices_changes_and_closes_at_any_time),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
