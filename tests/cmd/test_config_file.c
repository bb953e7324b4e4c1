/* SPDX-License-Identifier: MIT */
/* test_config_file.c -- etcd's configuration file in all forms of YAML. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "etcd_config_file.h"

#define CLIENT "client-transport-security:"
#define PEER "peer-transport-security:"

static struct serve_flags flags, command_line;
static char error_text[SENTENCE_BYTES];

static unsigned named(const char *name)
{
    unsigned flag = flag_find(name, strlen(name));

    assert_true(flag < FLAG_COUNT);
    return flag;
}

static int parse_file(const char *text)
{
    serve_flags_release(&flags);
    flags = command_line;
    command_line = (struct serve_flags){0};
    error_text[0] = '\0';
    return etcd_config_file_parse(&flags, "etcd.yml", text, error_text);
}

static void assert_file_refused(const char *text, const char *words)
{
    if (parse_file(text) != DECREE_INVALID || strstr(error_text, words) == NULL)
        fail_msg("'%.200s' gives '%s', not '%s'", text, error_text, words);
}

static void a_file_has_the_flags(void **)
{
    command_line.values[named("max-txn-ops")] = "5";
    if (parse_file("# This is the configuration file.\r\n"
                   "---\n"
                   "name: 'n1' # quoted\n"
                   "data-dir: \"/var/lib/a b\"\n"
                   "initial-cluster: n1=http://h:1,n2=http://h:2#3\n"
                   "initial-cluster-token: it''s\n"
                   "initial-cluster-state: 'new'\n"
                   "wal-dir:\n"
                   "log-outputs: [ stderr ]\n"
                   "cors: '*'\n"
                   "discovery: ~\n"
                   "watch-progress-notify-interval: 5000000000\n"
                   "auto-compaction-retention: \"1\"\n"
                   "enable-pprof: true\n"
                   "client-transport-security:\n"
                   "  # Path to the client server TLS cert file.\n"
                   "  cert-file:\n"
                   "  client-cert-auth: false\n"
                   "log-level: debug") != 0)
        fail_msg("%s", error_text);
    assert_string_equal(flags.values[named("name")], "n1");
    assert_string_equal(flags.values[named("data-dir")], "/var/lib/a b");
    assert_string_equal(flags.values[named("initial-cluster")], "n1=http://h:1,n2=http://h:2#3");
    assert_string_equal(flags.values[named("initial-cluster-token")], "it''s");
    assert_string_equal(flags.values[named("cors")], "*");
    assert_string_equal(flags.values[named("log-outputs")], "stderr");
    assert_string_equal(flags.values[named("log-level")], "debug");
    assert_int_equal(setting_number(&flags, SETTING(watch_progress_ms), 0), 5000);
    assert_null(flags.values[named("max-txn-ops")]);
    assert_true(flags.is_ignored[named("max-txn-ops")]);
    assert_null(flags.values[named("discovery")]);
    assert_int_equal(parse_file("name: 'it''s'"), 0);
    assert_string_equal(flags.values[named("name")], "it's");
    assert_int_equal(parse_file(""), 0);
}

static void every_form_gives_the_value(void **)
{
    static const struct {
        const char *text;
        const char *flag;
        const char *value;
    } good[] = {
        {"\357\273\277name: a", "name", "a"},
        {"# old Mac\rname: a\rdata-dir: d\r", "name", "a"},
        {"Name: no\n---\n", "name", "no"},
        {"name: 'null'", "name", "null"},
        {"data-dir: /bl\303\245", "data-dir", "/bl\303\245"},
        {"initial-cluster: >\n  a=x,\n  b=y\n", "initial-cluster", "a=x, b=y"},
        {"cipher-suites: [\n  A,\n  B\n]", "cipher-suites", "A,B"},
        {"{\n\t\"peer-transport-security\": {\"auto-tls\":true}}", "peer-auto-tls", "true"},
        {CLIENT "\n  auto-tls: False", "auto-tls", "false"},
        {CLIENT "\n  client-cert-auth: yes", "client-cert-auth", "true"},
        {PEER "\n  allowed-cn:\n  - a\n  - b", "peer-cert-allowed-cn", "a,b"},
        {CLIENT " &t {key-file: k}\n" PEER " *t", "peer-key-file", "k"},
        {"x: &t {key-file: k}\n" PEER " {key-file: own, <<: *t}", "peer-key-file", "own"},
        {"x-cert: &c a.pem\n" PEER " {cert-file: *c}", "peer-cert-file", "a.pem"},
        {"<<: [{name: a}, {name: b}]", "name", "a"},
        {"trusted-ca-file: ca\n" CLIENT "\n  trusted-ca-file:", "trusted-ca-file", "ca"},
    };

    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
        if (parse_file(good[i].text) != 0 || flags.values[named(good[i].flag)] == NULL)
            fail_msg("'%s' gives no value: %s", good[i].text, error_text);
        assert_string_equal(flags.values[named(good[i].flag)], good[i].value);
    }
}

static void unknown_keys_are_warnings_unless_they_concern_tls(void **)
{
    assert_int_equal(parse_file("name: a\n\"na\\nme\": b\nsocket-options: {reuse-port: true}\n" PEER
                                " {new: false}"),
                     0);
    assert_int_equal(flags.unknown_count, 2);
    assert_string_equal(flags.unknown[0].key, "na?me");
    assert_int_equal(flags.unknown[0].line, 2);
    assert_file_refused(CLIENT "\n  client-cert-aut: true",
                        "line 2: 'client-cert-aut' is not a key");
    assert_file_refused(CLIENT "\n  allowed-cn: a", "'allowed-cn' is not a key of client-");
    assert_file_refused("tls:\n  cert-file: a", "line 1: 'tls' is unknown");
    assert_file_refused("peer_transport_security:\n  cert_file: a", "is unknown");
    assert_file_refused(CLIENT " &t {key-file: k}\npeer: *t", "'peer' is unknown");
    assert_file_refused(PEER "\nallowed-cn: a", "line 2: 'allowed-cn' is unknown");
    assert_file_refused("auto-tls: true\n" CLIENT " {auto-tls: false}", "check the indentation");
    assert_file_refused("client_cert_auth: true", "'client_cert_auth' is unknown");
    assert_file_refused("ETCD_TRUSTED_CA_FILE: a", "is unknown");
    assert_file_refused("peer-crl: a", "is unknown");
    assert_file_refused("peers:\n  trusted_ca_file: a", "'peers' is unknown");
}

static void a_file_drops_no_protection_of_the_command_line(void **)
{
    command_line.values[named("client-crl-file")] = "crl";
    assert_file_refused("name: a", "--client-crl-file has no effect beside etcd.yml");
    command_line.values[named("client-cert-auth")] = "true";
    assert_file_refused(CLIENT " {client-cert-auth: false}", "--client-cert-auth has no effect");
    command_line.values[named("cert-file")] = "a";
    command_line.values[named("auto-tls")] = "false";
    command_line.values[named("auth-token")] = "simple";
    assert_int_equal(parse_file(CLIENT " {cert-file: b}"), 0);
}

static void mistakes_name_their_line(void **)
{
    assert_file_refused("name:a", "etcd.yml, line 1: expected 'flag: value'");
    assert_file_refused("name: a\n\tdata-dir: d", "line 2: invalid YAML");
    assert_file_refused(PEER "\n\tauto-tls: true", "not tabs");
    assert_file_refused("name:\302\240a\ndata-dir: d", "no-break space");
    assert_file_refused("```yaml\nname: a", "remove the lines");
    assert_file_refused("// first\nname: a", "comments begin with #");
    assert_file_refused("name: \"\\e[32ma\"", "colour code");
    assert_file_refused("name: *a", "undefined alias");
    assert_file_refused("name: {a: b}", "must be a text");
    assert_file_refused("name: \"a\\0b\"", "must be a text");
    assert_file_refused("\nname: \033", "line 2: control characters");
    assert_file_refused("data-dir: \u201Cd\u201D", "line 1: --data-dir has a typographic quote");
    assert_file_refused("data-dir: d\u00A0", "no-break space");
    assert_file_refused("name: a\ndata\u2011dir: d", "typographic dash");
    assert_file_refused(PEER "\n\u00A0\u00A0auto-tls: true", "no-break space");
    assert_file_refused("\u00EF\u00BB\u00BFname: a", "byte order mark");
    assert_file_refused("ETCD_NAME=a\nETCD_DATA_DIR=d", "EnvironmentFile");
    assert_file_refused("election-timeout: 5.000", "must be a number");
    assert_file_refused("name: a\n---\n" PEER "\n  auto-tls: true", "line 3: a second document");
    assert_file_refused("\nmax-txn-ops: many", "line 2: --max-txn-ops must be a number");
    assert_file_refused("discovery-config: {token: t}", "is not supported");
    assert_int_equal(etcd_config_file_read(&flags, "/dev/zero", error_text), DECREE_IO);
    assert_string_equal(
        error_text, "cannot read /dev/zero: it is too long; a configuration has less than 1 MiB");
}

static void anchors_and_levels_are_bounded(void **)
{
    static char text[100000];

    assert_file_refused("&a {<<: *a}", "merged too often");
    assert_file_refused("name: &a [*a]", "must be a text");
    (void)snprintf(text, sizeof(text), "name: [&a %090000d, *a, *a]", 0);
    assert_file_refused(text, "is too long");
    memset(text, '[', sizeof(text) - 1);
    assert_file_refused(text, "too many levels");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_file_has_the_flags),
        cmocka_unit_test(every_form_gives_the_value),
        cmocka_unit_test(unknown_keys_are_warnings_unless_they_concern_tls),
        cmocka_unit_test(a_file_drops_no_protection_of_the_command_line),
        cmocka_unit_test(mistakes_name_their_line),
        cmocka_unit_test(anchors_and_levels_are_bounded),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
