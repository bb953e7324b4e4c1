/* SPDX-License-Identifier: MIT */
/* test_etcd_flags.c -- etcd's flags: their values, their variables, and what becomes of them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "etcd_urls.h"
#include "go_values.h"
#include "serve_settings.h"

#define LONG_HOST \
    "abcdefghijklmnopqrstuvwxyz.abcdefghijklmnopqrstuvwxyz.abcdefghijklmnopqrstuvwxyz."

extern char **environ;

static char *no_variables[] = {NULL};

static struct serve_flags flags;
static struct serve_settings settings;
static char sentence[SENTENCE_BYTES];

static int begin(void **state)
{
    (void)state;
    environ = no_variables;
    flags = (struct serve_flags){0};
    return 0;
}

static int set(const char *name, const char *value)
{
    return serve_flags_set(&flags, flag_find(name, strlen(name)), value, sentence);
}

static void give(const char *name, const char *value)
{
    if (set(name, value) != 0)
        fail_msg("%s", sentence);
}

static void read_all(void)
{
    if (serve_settings_read(&settings, &flags, sentence) != 0)
        fail_msg("%s", sentence);
}

static void assert_says(const char *words)
{
    if (strstr(sentence, words) == NULL)
        fail_msg("'%s' does not say '%s'", sentence, words);
}

static void assert_refused(const char *words)
{
    assert_int_equal(serve_settings_read(&settings, &flags, sentence), DECREE_INVALID);
    assert_says(words);
    begin(NULL);
}

/* ---- values ---- */

static void times_are_as_in_go(void **state)
{
    static const struct {
        const char *text;
        int64_t ns;
    } good[] = {{"0", 0},
                {"5m", INT64_C(300000000000)},
                {"1h30m", INT64_C(5400000000000)},
                {"1.5h", INT64_C(5400000000000)},
                {".5s", 500000000},
                {"1.s", 1000000000},
                {"-1s", -1000000000},
                {"+2us", 2000},
                {"3\302\265s4ns", 3004},
                {"100ms", 100000000},
                {"0.1000000000000000000000001s", 100000000}};
    static const char *const bad[] = {"",
                                      "-",
                                      "5",
                                      "h",
                                      "5d",
                                      ".s",
                                      "1h30",
                                      "1e3s",
                                      " 1s",
                                      "9999999h",
                                      "m5",
                                      "99999999999999999999s",
                                      "2562047h2562047h"};
    int64_t ns;

    (void)state;
    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
        assert_true(go_duration_parse(good[i].text, &ns));
        assert_int_equal(ns, good[i].ns);
    }
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        if (go_duration_parse(bad[i], &ns))
            fail_msg("'%s' is no time", bad[i]);
}

static void numbers_and_switches_are_as_in_go(void **state)
{
    int64_t number;
    bool is_on;

    (void)state;
    assert_true(go_number_parse("0x10", &number));
    assert_int_equal(number, 16);
    assert_true(go_number_parse("-5", &number));
    assert_int_equal(number, -5);
    assert_false(go_number_parse("", &number));
    assert_false(go_number_parse("5 ", &number));
    assert_false(go_number_parse("--5", &number));
    assert_false(go_number_parse("99999999999999999999", &number));
    assert_true(go_bool_parse("T", &is_on) && is_on);
    assert_true(go_bool_parse("0", &is_on) && !is_on);
    assert_false(go_bool_parse("yes", &is_on));
}

static void kinds_are_checked_and_the_flag_or_variable_is_named(void **state)
{
    static char variable[] = "ETCD_GRPC_KEEPALIVE_INTERVAL=often";
    char *variables[] = {variable, NULL};

    (void)state;
    assert_int_equal(set("snapshot-count", "many"), DECREE_INVALID);
    assert_string_equal(sentence, "--snapshot-count must be a number, not 'many'");
    assert_int_equal(set("pre-vote", "perhaps"), DECREE_INVALID);
    assert_says("--pre-vote must be true or false");
    environ = variables;
    assert_int_equal(serve_flags_set_from_environment(&flags, true, sentence), DECREE_INVALID);
    assert_says("ETCD_GRPC_KEEPALIVE_INTERVAL must be a time");
    environ = no_variables;
}

static void what_can_not_be_had_is_an_error_unless_it_asks_for_nothing(void **state)
{
    (void)state;
    give("cert-file", "");
    give("client-cert-auth", "false");
    give("proxy", "off");
    give("host-whitelist", "*");
    read_all();
    assert_int_equal(set("proxy", "on"), DECREE_INVALID);
}

static void a_flag_wins_over_its_variable_and_an_empty_variable_is_none(void **state)
{
    static char name[] = "ETCD_NAME=b", data[] = "ETCD_DATA_DIR=/data",
                token[] = "ETCD_INITIAL_CLUSTER_TOKEN=";
    char *variables[] = {name, data, token, NULL};

    (void)state;
    give("name", "a");
    environ = variables;
    assert_int_equal(serve_flags_set_from_environment(&flags, true, sentence), 0);
    environ = no_variables;
    read_all();
    assert_string_equal(settings.options.cluster.members[0].name, "a");
    assert_string_equal(settings.options.given_dir, "/data");
    assert_string_equal(settings.options.cluster_token, "decree");
}

static void an_option_of_decree_wins_over_a_variable_but_not_over_a_flag(void **state)
{
    static char data[] = "ETCD_DATA_DIR=/data";
    char *variables[] = {data, NULL};

    (void)state;
    flags.values[FLAG(SETTING(data), FLAG_OWN)] = "/own";
    environ = variables;
    assert_int_equal(serve_flags_set_from_environment(&flags, true, sentence), 0);
    environ = no_variables;
    read_all();
    assert_string_equal(settings.options.data_dir, "/own");
    begin(NULL);
    flags.values[FLAG(SETTING(data), FLAG_OWN)] = "/own";
    give("data-dir", "/data");
    assert_refused("--data and --data-dir have the same meaning");
}

/* ---- defaults ---- */

static void decree_and_etcd_have_defaults_of_their_own(void **state)
{
    (void)state;
    read_all();
    assert_string_equal(settings.options.data_dir, "decree.data");
    assert_string_equal(settings.options.cluster_token, "decree");
    assert_string_equal(settings.options.clients.list[0].host, "127.0.0.1");
    assert_string_equal(settings.options.cluster.members[0].name, "n1");
    flags.as_etcd = true;
    read_all();
    assert_string_equal(settings.options.data_dir, "default.etcd/member");
    assert_string_equal(settings.options.cluster_token, "etcd-cluster");
    assert_string_equal(settings.options.clients.list[0].host, "localhost");
    assert_int_equal(settings.options.clients.list[0].port, 2379);
    assert_string_equal(settings.options.cluster.members[0].host, "localhost");
    assert_int_equal(settings.options.cluster.members[0].port, 2380);
    assert_int_equal(settings.options.compaction.mode, AUTO_COMPACTION_OFF);
    assert_null(settings.options.client_urls);
}

/* ---- where ---- */

static void urls_are_a_list(void **state)
{
    (void)state;
    give("listen-client-urls", "http://10.0.0.1:2379, http://[::1]:2379/,http://localhost:4001,"
                               "http://10.0.0.1:2379");
    give("advertise-client-urls", "http://a.example:2379,http://[fe80::1]:1");
    give("listen-peer-urls", "http://0.0.0.0:2380");
    read_all();
    assert_int_equal(settings.options.clients.count, 3);
    assert_string_equal(settings.options.clients.list[1].host, "::1");
    assert_int_equal(settings.options.clients.list[2].port, 4001);
    assert_string_equal(settings.options.client_urls, "http://a.example:2379,http://[fe80::1]:1");
    assert_string_equal(settings.options.peers.list[0].host, "0.0.0.0");
}

static void a_url_that_decree_can_not_serve_is_an_error(void **state)
{
    static const struct {
        const char *url, *words;
    } bad[] = {
        {"https://", "the ':' is missing"},
        {"unix://a:1", "unix socket"},
        {"unixs://a:1", "unix socket"},
        {"unixs:/a", "unix socket"},
        {"a:1", "is not a URL"},
        {"", "is not a URL"},
        {"http://", "the ':' is missing"},
        {"http://a", "the ':' is missing"},
        {"http://:2379", "no valid host"},
        {"http://a:1/path", "has a path"},
        {"http://a:65536", "no valid port"},
        {" ,", "is not a URL"},
        {"http://::1:2379", "more than one ':'"},
        {"http://" LONG_HOST LONG_HOST LONG_HOST LONG_HOST LONG_HOST LONG_HOST LONG_HOST LONG_HOST
         ":1",
         "longer than"}};
    struct serve_addresses addresses;

    (void)state;
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        addresses.count = 0;
        assert_int_equal(etcd_urls_parse("--flag", bad[i].url, &addresses, sentence),
                         DECREE_INVALID);
        assert_says("--flag: ");
        assert_says(bad[i].words);
    }
    give("listen-client-urls", "http://a:1,http://a:2,http://a:3,http://a:4,http://a:5,http://a:6,"
                               "http://a:7,http://a:8,http://a:9");
    assert_refused("more than 8 addresses");
}

/* ---- who ---- */

static void members_are_ordered_by_their_names(void **state)
{
    struct cluster_spec one, other;

    (void)state;
    assert_int_equal(
        etcd_cluster_parse("x", "b=http://h:2,a-1=http://h:3,a=http://h:1", &one, sentence), 0);
    assert_int_equal(
        etcd_cluster_parse("x", "a=http://h:1, a-1=http://h:3 ,b=http://h:2/,", &other, sentence),
        0);
    assert_int_equal(one.count, 3);
    assert_memory_equal(&one, &other, sizeof(one));
    assert_int_equal(cluster_spec_find(&one, "b"), 3);
}

static void a_cluster_that_makes_no_sense_is_an_error(void **state)
{
    static const struct {
        const char *text, *words;
    } bad[] = {{"a=http://h:1# first", "has a comment"},
               {"a=http://h:1,b=http://h:1", "the same address"},
               {"a", "the '=' is missing"},
               {"a=h:1", "is not a URL"},
               {"a b=http://h:1", "valid name"},
               {"=http://h:1", "valid name"}};
    struct cluster_spec cluster;

    (void)state;
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        assert_int_equal(etcd_cluster_parse("--initial-cluster", bad[i].text, &cluster, sentence),
                         DECREE_INVALID);
        assert_says("--initial-cluster: ");
        assert_says(bad[i].words);
    }
    give("initial-cluster", "a=http://h:1,b=http://h:2");
    give("name", "c");
    assert_refused("'c', the --name of this member, is not in --initial-cluster");
    give("initial-cluster", "a=http://h:1,b=http://h:2");
    assert_refused("--name is missing");
    give("initial-cluster", "a=http://h:1,a=http://h:2");
    assert_refused("a has 2 URLs");
}

static void a_bad_name_is_told_as_it_was_given(void **state)
{
    static char variable[] = "ETCD_NAME=n 1";
    static char other[] = "ETCD_NAME=c", list[] = "ETCD_INITIAL_CLUSTER=a=http://h:1,b=http://h:2";
    char *bad[] = {variable, NULL}, *unknown[] = {other, list, NULL};

    (void)state;
    give("name", LONG_HOST LONG_HOST LONG_HOST LONG_HOST);
    assert_refused("--name: 'abcdefghijklm");
    environ = bad;
    assert_int_equal(serve_flags_set_from_environment(&flags, true, sentence), 0);
    assert_refused("ETCD_NAME: 'n 1' is not a valid name of a member; write up to 253 bytes");
    environ = unknown;
    assert_int_equal(serve_flags_set_from_environment(&flags, true, sentence), 0);
    assert_refused("'c', the ETCD_NAME of this member, is not in ETCD_INITIAL_CLUSTER");
}

static void what_is_advertised_otherwise_is_noticed(void **state)
{
    (void)state;
    give("name", "b");
    give("initial-cluster", "a=http://h:1,b=http://h:2");
    give("initial-advertise-peer-urls", "http://h:2");
    read_all();
    assert_false(settings.advertised_otherwise);
    assert_int_equal(settings.options.self, 2);
    give("initial-advertise-peer-urls", "http://h:3");
    read_all();
    assert_true(settings.advertised_otherwise);
    give("initial-advertise-peer-urls", "http://h:2,http://h:3");
    give("initial-cluster", "a=http://h:1,b=http://h:2,b=http://h:3");
    give("listen-peer-urls", "http://0.0.0.0:3,HTTP://0.0.0.0:2");
    read_all();
    assert_int_equal(settings.options.cluster.count, 2);
    assert_int_equal(settings.options.cluster.members[1].port, 2);
    assert_int_equal(settings.options.peers.list[0].port, 2);
    assert_int_equal(settings.options.more_peers.list[0].port, 3);
    assert_string_equal(settings.options.cluster.members[1].more_urls, ",http://h:3");
    assert_null(settings.adjustments[SETTING(cluster)]);
    give("initial-cluster", "a=http://h:1,b=http://h:2,a=http://h");
    read_all();
    assert_non_null(settings.adjustments[SETTING(cluster)]);
}

static void a_new_member_takes_the_list_that_etcdctl_prints(void **state)
{
    (void)state;
    give("data-dir", "/nonexistent");
    give("initial-cluster-state", "existing");
    give("name", "b");
    give("initial-cluster", "=http://h:4,b=http://h:3,b=http://h:2,a=http://h:1");
    give("initial-advertise-peer-urls", "http://h:3,http://h:2");
    give("experimental-max-learners", "3");
    give("strict-reconfig-check", "false");
    assert_int_equal(serve_settings_read(&settings, &flags, sentence), 0);
    assert_true(settings.options.join && settings.options.join_exactly);
    assert_false(settings.options.settings.strict_changes);
    assert_int_equal(settings.options.settings.learners_max, 3);
    assert_int_equal(settings.options.cluster.count, 3);
    assert_int_equal(settings.options.cluster.members[settings.options.self - 1].port, 3);
    give("initial-cluster-state", "old");
    assert_refused("must be new or existing");
}

/* ---- how ---- */

static void limits_and_times_are_taken_in(void **state)
{
    (void)state;
    give("heartbeat-interval", "50");
    give("election-timeout", "500");
    give("quota-backend-bytes", "-1");
    give("max-request-bytes", "10485760");
    give("max-txn-ops", "256");
    give("max-concurrent-streams", "4294967295");
    give("experimental-watch-progress-notify-interval", "5s");
    give("log-level", "panic");
    give("log-format", "console");
    read_all();
    assert_int_equal(settings.options.settings.heartbeat_ms, 50);
    assert_int_equal(settings.options.settings.election_ms, 500);
    assert_int_equal(settings.options.settings.quota_bytes, -1);
    assert_int_equal(settings.options.settings.request_bytes_max, 10485760);
    assert_int_equal(settings.options.settings.txn_ops_max, 256);
    assert_int_equal(settings.options.settings.connection_streams_max, 262144);
    assert_int_equal(settings.options.settings.watch_progress_ms, 5000);
    assert_int_equal(settings.level, DECREE_LOG_ERROR);
    assert_int_equal(settings.format, LOG_FORMAT_TEXT);
    give("watch-progress-notify-interval", "1ns");
    give("debug", NULL);
    read_all();
    assert_int_equal(settings.options.settings.watch_progress_ms, 100);
    assert_int_equal(settings.level, DECREE_LOG_DEBUG);
    give("watch-progress-notify-interval", "0");
    give("quota-backend-bytes", "8.589934592e+09");
    give("max-request-bytes", "33554433");
    give("max-txn-ops", "10_001");
    give("log-level", "INFO");
    read_all();
    assert_int_equal(settings.options.settings.watch_progress_ms, 600000);
    assert_int_equal(settings.options.settings.quota_bytes, INT64_C(8589934592));
    assert_int_equal(settings.options.settings.request_bytes_max, 33554432);
    assert_int_equal(settings.options.settings.txn_ops_max, 10000);
}

static void limits_out_of_bounds_are_errors(void **state)
{
    static const struct {
        const char *flag;
        const char *value;
    } bad[] = {{"heartbeat-interval", "0"},
               {"election-timeout", "-5"},
               {"max-request-bytes", "-1"},
               {"max-txn-ops", "-1"},
               {"max-concurrent-streams", "4294967296"}};

    (void)state;
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        give(bad[i].flag, bad[i].value);
        assert_refused("must be a number from");
    }
    give("log-level", "loud");
    assert_refused("must be debug");
    give("log-format", "xml");
    assert_refused("must be text or json");
}

static void compaction_is_by_hours_by_times_or_by_revisions(void **state)
{
    static const struct {
        const char *mode, *retention;
        enum auto_compaction_mode is;
        uint64_t period_ms;
        int64_t revisions;
    } good[] = {{NULL, "1", AUTO_COMPACTION_PERIODIC, 3600000, 0},
                {"periodic", "30m", AUTO_COMPACTION_PERIODIC, 1800000, 0},
                {"periodic", "1ns", AUTO_COMPACTION_PERIODIC, 1, 0},
                {"periodic", "0", AUTO_COMPACTION_OFF, 0, 0},
                {"periodic", "0s", AUTO_COMPACTION_OFF, 0, 0},
                {"revision", "1000", AUTO_COMPACTION_REVISION, 0, 1000},
                {"periodic", "010", AUTO_COMPACTION_PERIODIC, 36000000, 0},
                {"revision", "1s", AUTO_COMPACTION_REVISION, 0, 1000000000},
                {"revision", "0", AUTO_COMPACTION_OFF, 0, 0}};

    (void)state;
    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
        begin(NULL);
        if (good[i].mode != NULL)
            give("auto-compaction-mode", good[i].mode);
        give("auto-compaction-retention", good[i].retention);
        read_all();
        assert_int_equal(settings.options.compaction.mode, good[i].is);
        if (good[i].is == AUTO_COMPACTION_PERIODIC)
            assert_int_equal(settings.options.compaction.period_ms, good[i].period_ms);
        if (good[i].is == AUTO_COMPACTION_REVISION)
            assert_int_equal(settings.options.compaction.revisions, good[i].revisions);
    }
    begin(NULL);
    give("auto-compaction-mode", "sometimes");
    assert_refused("must be periodic or revision");
    give("auto-compaction-retention", "often");
    assert_refused("must be a number of hours or a time");
    give("auto-compaction-retention", "-1h");
    assert_refused("out of range");
    give("auto-compaction-retention", "9000000000");
    assert_refused("out of range");
    give("auto-compaction-mode", "revision");
    give("auto-compaction-retention", "many");
    assert_refused("must be a number of revisions");
}

static void a_negative_time_is_the_default_with_a_warning(void **state)
{
    size_t count = 0;

    (void)state;
    for (enum setting setting = 0; setting < SETTING_COUNT; setting++) {
        const struct flag_row *row = &flag_rows[setting];

        if (row->kind != KIND_TIME)
            continue;
        flags.values[setting_flag(&flags, setting)] = "-1ns";
        read_all();
        assert_int_equal(flag_field_number(row, &settings.options.settings),
                         flag_field_number(row, &flag_defaults));
        assert_non_null(settings.adjustments[setting]);
        count++;
    }
    assert_true(count >= 3);
}

static void checks_of_the_store_follow_flags_and_gates(void **state)
{
    const struct settings *values = &settings.options.settings;

    (void)state;
    give("experimental-initial-corrupt-check", "true");
    give("experimental-corrupt-check-time", "1h");
    give("compact-hash-check-time", "0");
    read_all();
    assert_true(values->check_at_start && !values->check_after_compaction);
    assert_int_equal(values->check_pass_ms, 3600000);
    assert_int_equal(values->check_after_compaction_ms, 60000);
    give("feature-gates", "InitialCorruptCheck=false,CompactHashCheck=true");
    give("corrupt-check-time", "1ns");
    read_all();
    assert_true(!values->check_at_start && values->check_after_compaction);
    assert_int_equal(values->check_pass_ms, 1);
}

/* ---- the table ---- */

static void each_row_is_complete(void **state)
{
    (void)state;
    for (enum setting setting = 0; setting < SETTING_COUNT; setting++) {
        const struct flag_row *row = &flag_rows[setting];
        const char *name = row->own != NULL ? row->own : row->etcd;
        bool is_number = row->kind == KIND_NUMBER || row->kind == KIND_LONG;

        assert_non_null(name);
        if (row->own != NULL && (row->help == NULL || row->group == 0))
            fail_msg("--%s needs a .help and a .group", name);
        if (row->help != NULL && (row->word == NULL) != (row->kind == KIND_SWITCH))
            fail_msg("--%s needs a .word, unless it is a switch", name);
        if (is_number && row->most <= row->least)
            fail_msg("--%s needs a .most above its .least", name);
        if (row->kind == KIND_NUMBER &&
            (row->least < 0 || (row->cap != 0 ? row->cap : row->most) > UINT32_MAX))
            fail_msg("the values of --%s need the kind LONG", name);
    }
}

static void no_two_flags_have_one_name(void **state)
{
    (void)state;
    for (unsigned flag = 0; flag < FLAG_COUNT; flag++) {
        const char *name = flag_name(flag);

        for (unsigned other = 0; name != NULL && other < flag; other++)
            if (flag_name(other) != NULL && strcmp(flag_name(other), name) == 0)
                fail_msg("two rows have the name --%s", name);
        assert_true(name == NULL || strlen("ETCD_") + strlen(name) < FLAG_LABEL_BYTES);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(times_are_as_in_go, begin),
        cmocka_unit_test_setup(numbers_and_switches_are_as_in_go, begin),
        cmocka_unit_test_setup(kinds_are_checked_and_the_flag_or_variable_is_named, begin),
        cmocka_unit_test_setup(what_can_not_be_had_is_an_error_unless_it_asks_for_nothing, begin),
        cmocka_unit_test_setup(a_flag_wins_over_its_variable_and_an_empty_variable_is_none, begin),
        cmocka_unit_test_setup(an_option_of_decree_wins_over_a_variable_but_not_over_a_flag, begin),
        cmocka_unit_test_setup(decree_and_etcd_have_defaults_of_their_own, begin),
        cmocka_unit_test_setup(urls_are_a_list, begin),
        cmocka_unit_test_setup(a_url_that_decree_can_not_serve_is_an_error, begin),
        cmocka_unit_test_setup(members_are_ordered_by_their_names, begin),
        cmocka_unit_test_setup(a_cluster_that_makes_no_sense_is_an_error, begin),
        cmocka_unit_test_setup(a_bad_name_is_told_as_it_was_given, begin),
        cmocka_unit_test_setup(what_is_advertised_otherwise_is_noticed, begin),
        cmocka_unit_test_setup(a_new_member_takes_the_list_that_etcdctl_prints, begin),
        cmocka_unit_test_setup(limits_and_times_are_taken_in, begin),
        cmocka_unit_test_setup(limits_out_of_bounds_are_errors, begin),
        cmocka_unit_test_setup(compaction_is_by_hours_by_times_or_by_revisions, begin),
        cmocka_unit_test_setup(a_negative_time_is_the_default_with_a_warning, begin),
        cmocka_unit_test_setup(checks_of_the_store_follow_flags_and_gates, begin),
        cmocka_unit_test_setup(each_row_is_complete, begin),
        cmocka_unit_test_setup(no_two_flags_have_one_name, begin),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
