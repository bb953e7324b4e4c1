/* SPDX-License-Identifier: MIT */
/* test_parsers.c -- properties of the parsers of addresses, durations, numbers, sizes and words, on random texts. Each case
 * begins with the same seed, and a failure prints its text. */
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdckdint.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "duration.h"
#include "endpoints.h"
#include "etcd_urls.h"
#include "go_quote.h"
#include "go_values.h"
#include "host_port.h"
#include "line_words.h"
#include "peer_links_parts.h"
#include "prng.h"
#include "serve_settings.h"

#define ROUNDS 5000u
#define TEXT_BYTES 2048u
#define PICK(list) ((list)[below(sizeof(list) / sizeof((list)[0]))])
#define HOLDS(condition)                                \
    do {                                                \
        if (!(condition))                               \
            fail_msg("'%s': not %s", text, #condition); \
    } while (0)

static struct prng prng;
static char text[TEXT_BYTES], error_text[SENTENCE_BYTES];
static struct endpoints endpoints;

static int begin(void **)
{
    prng_init(&prng, 110);
    return 0;
}

static uint64_t below(uint64_t bound)
{
    return prng_below(&prng, bound);
}

/* Returns a number of random length, so that small ones and those near the limits are both frequent. */
static uint64_t any_number(uint64_t most)
{
    uint64_t number = (prng_next(&prng) >> below(64)) % most;

    return below(8) == 0 ? most - number % 3 : number;
}

[[gnu::format(printf, 2, 3)]] static void add(char *target, const char *format, ...)
{
    size_t used = strlen(target);
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(target + used, TEXT_BYTES - used, format, arguments);
    va_end(arguments);
}

static void add_some(char *target, const char *letters, uint64_t count)
{
    while (count-- > 0)
        add(target, "%c", letters[below(strlen(letters))]);
}

/* Removes, replaces or inserts a few characters of `text`. */
static void spoil(const char *letters)
{
    for (uint64_t count = 1 + below(3); count > 0; count--) {
        size_t size = strlen(text), at = (size_t)below(size + 1);

        if (at < size && below(2) == 0)
            memmove(text + at, text + at + 1, size-- - at);
        if (below(3) > 0) {
            memmove(text + at + 1, text + at, size - at + 1);
            text[at] = letters[below(strlen(letters))];
        }
    }
}

/* ---- addresses ---- */

static const char *const SCHEMES[] = {"", "http://", "https://"};

static void any_host(char host[static TEXT_BYTES])
{
    static const char *const ZONES[] = {"eth0",   "1",    "25",    "251",
                                        "25eth0", "2525", "en0.7", "br-a_b"};

    host[0] = '\0';
    switch (below(4)) {
    case 0:
        add_some(host, "abcXYZ019-_.", 1 + any_number(CLUSTER_HOST_BYTES - 2));
        break;
    case 1:
        add(host, "10.%u.0.%u", (unsigned)below(256), (unsigned)below(256));
        break;
    case 2:
        add(host, "%x::%x", (unsigned)below(65536), (unsigned)below(65536));
        break;
    default:
        add(host, "fe80::%x%%%s", (unsigned)below(65536), PICK(ZONES));
    }
}

static uint16_t any_port(void)
{
    return (uint16_t)(1 + any_number(UINT16_MAX - 1));
}

/* Checks that each parser of addresses reads this host and port in `text`. */
static void expect_address(const char *host, uint16_t port, const char *scheme)
{
    bool is_https = strcmp(scheme, "https://") == 0;
    char more[TEXT_BYTES] = "", found[ENDPOINT_HOST_BYTES];
    struct peer_address peer = {.host = "first", .port = 1, .more_urls = more};
    struct serve_addresses listed = {};
    struct cluster_member member;
    const char *reason;

    HOLDS(cluster_member_parse_address(&member, text, error_text) == 0);
    HOLDS(strcmp(member.host, host) == 0 && member.port == port && member.is_https == is_https);
    HOLDS(addresses_parse(text, &listed, error_text) == 0 && listed.count == 1);
    HOLDS(strcmp(listed.list[0].host, host) == 0 && listed.list[0].port == port);
    HOLDS(listed.list[0].has_tls == is_https);
    HOLDS(endpoints_parse(text, &endpoints, &reason) == 0 && endpoints.count == 1);
    HOLDS(strcmp(endpoints.items[0].host, host) == 0);
    HOLDS(strtoul(endpoints.items[0].port, nullptr, 10) == port);
    HOLDS((endpoints.items[0].scheme == ENDPOINT_HTTPS) == is_https);
    if (scheme[0] == '\0')
        return;
    add(more, ",%s", text);
    HOLDS(peer_address_at(&peer, 1, found, &peer));
    HOLDS(strcmp(found, host) == 0 && peer.port == port && peer.is_https == is_https);
}

static void every_parser_reads_an_address_as_it_was_written(void **)
{
    for (unsigned round = 0; round < ROUNDS; round++) {
        const char *scheme = PICK(SCHEMES);
        char host[TEXT_BYTES], escaped[TEXT_BYTES];
        uint16_t port = any_port();

        any_host(host);
        HOLDS(host_port_write(text, sizeof(text), scheme, host, port) < CLUSTER_ADDRESS_BYTES);
        expect_address(host, port, scheme);
        HOLDS(scheme[0] == '\0' || strchr(text, '%') == strstr(text, "%25"));
        urls_escape_zones(escaped, sizeof(escaped), text);
        HOLDS(scheme[0] == '\0' || strcmp(escaped, text) == 0);
        memcpy(text, escaped, sizeof(text));
        HOLDS(strchr(text, '%') == strstr(text, "%25"));
        expect_address(host, port, scheme);
    }
}

static void what_a_member_accepts_can_be_advertised_and_dialled(void **)
{
    unsigned accepted = 0;

    for (unsigned round = 0; round < 4 * ROUNDS; round++) {
        struct serve_addresses listed = {};
        char host[TEXT_BYTES];
        const char *reason;

        any_host(host);
        (void)host_port_write(text, sizeof(text), PICK(SCHEMES), host, any_port());
        spoil("[]:%25/@., 0a\"\xff");
        (void)endpoints_parse(text, &endpoints, &reason);
        if (addresses_parse(text, &listed, error_text) != 0 || listed.list[0].port == 0)
            continue;
        accepted++;
        listed.count = 1;
        listed.list[0].has_plain = !listed.list[0].has_tls;
        serve_urls_print(&listed, text);
        expect_address(listed.list[0].host, listed.list[0].port,
                       listed.list[0].has_tls ? "https://" : "http://");
    }
    assert_in_range(accepted, ROUNDS / 2, 3 * ROUNDS);
}

static void a_list_of_members_means_the_same_in_any_order(void **)
{
    static struct cluster_spec one, other;

    for (unsigned round = 0; round < ROUNDS / 10; round++) {
        char entries[5][TEXT_BYTES] = {}, turned_text[TEXT_BYTES] = "";
        size_t count = 1 + (size_t)below(5), first = (size_t)below(count);

        text[0] = '\0';
        for (size_t i = 0; i < count; i++) {
            char host[TEXT_BYTES], url[CLUSTER_ADDRESS_BYTES];

            any_host(host);
            (void)host_port_write(url, sizeof(url), SCHEMES[1 + below(2)], host, (uint16_t)(i + 1));
            add_some(entries[i], "ab-.", below(3));
            add(entries[i], "%zu=%s", i, url);
            add(text, "%s%s", i > 0 ? "," : "", entries[i]);
        }
        for (size_t i = 0; i < count; i++)
            add(turned_text, " %s%s ,", entries[(first + count - i) % count],
                below(2) == 0 ? "/" : "");
        HOLDS(etcd_cluster_parse("", text, &one, error_text) == 0 && one.count == count);
        HOLDS(etcd_cluster_parse("", turned_text, &other, error_text) == 0 && other.count == count);
        for (size_t i = 0; i < count; i++)
            HOLDS(strcmp(one.members[i].name, other.members[i].name) == 0 &&
                  strcmp(one.members[i].host, other.members[i].host) == 0 &&
                  one.members[i].port == other.members[i].port);
    }
}

/* ---- durations, numbers and sizes ---- */

/* Appends a number with a unit to `text`, and adds its value to *ns. Returns false if that overflows. */
static bool add_duration_part(int64_t *ns)
{
    static const struct {
        const char *name;
        int64_t ns;
    } UNITS[] = {{"ns", 1},         {"us", 1000},       {"\u00b5s", 1000},   {"ms", 1000000},
                 {"s", 1000000000}, {"m", 60000000000}, {"h", 3600000000000}};
    size_t unit = (size_t)below(sizeof(UNITS) / sizeof(UNITS[0]));
    uint64_t whole = below(4) == 0 ? any_number((uint64_t)(INT64_MAX / UNITS[unit].ns) + 1)
                                   : below(100);
    int64_t quarters = (int64_t)below(4), part;

    if (whole > 0 || quarters == 0 || below(2) == 0)
        add(text, "%s%" PRIu64, below(8) == 0 ? "00" : "", whole);
    if (quarters > 0)
        add(text, ".%" PRId64, 25 * quarters);
    add(text, "%s", UNITS[unit].name);
    return !ckd_mul(&part, whole, UNITS[unit].ns) &&
           !ckd_add(&part, part, UNITS[unit].ns * quarters / 4) && !ckd_add(ns, *ns, part);
}

static void a_duration_is_the_sum_of_its_parts_or_too_long(void **)
{
    static const char *const SIGNS[] = {"", "", "+", "-"};

    for (unsigned round = 0; round < 4 * ROUNDS; round++) {
        int64_t sum = 0, ns = 0;
        uint64_t ms = 0;
        bool fits = true, is_timeout;

        (void)snprintf(text, sizeof(text), "%s", PICK(SIGNS));
        for (uint64_t count = 1 + below(3); count > 0; count--)
            fits = add_duration_part(&sum) && fits;
        HOLDS(go_duration_parse(text, &ns) == fits);
        HOLDS(!fits || ns == (text[0] == '-' ? -sum : sum));
        is_timeout = fits && ns > 0 && ns <= 24 * 3600000000000;
        HOLDS(duration_parse(text, &ms) == is_timeout);
        HOLDS(!is_timeout || ms == ((uint64_t)ns + 999999) / 1000000);
        add_some(text, " x,-d7", 1);
        HOLDS(!go_duration_parse(text, &ns) && !duration_parse(text, &ms));
    }
}

static void a_number_is_read_in_every_base_or_too_large(void **)
{
    for (unsigned round = 0; round < ROUNDS; round++) {
        uint64_t size = any_number((uint64_t)INT64_MAX + 2), base = below(4);
        bool is_negative = below(2) == 0;
        int64_t wanted, number = 0;
        bool fits = !ckd_mul(&wanted, size, is_negative ? -1 : 1);

        (void)snprintf(text, sizeof(text), "%s", is_negative ? "-" : "");
        add(text,
            base == 0   ? "%" PRIu64
            : base == 1 ? "0x%" PRIX64
            : base == 2 ? "0%" PRIo64
                        : "0o_%" PRIo64,
            size);
        HOLDS(go_number_parse(text, &number) == fits);
        HOLDS(!fits || number == wanted);
        add_some(text, " _x.-", 1);
        HOLDS(!go_number_parse(text, &number));
    }
}

/* Returns the bytes of --memory-limit=`text`, or 0 if it is refused. */
static uint64_t read_size(void)
{
    static struct serve_flags flags;
    static struct serve_settings settings;

    flags = (struct serve_flags){.is_offline = true};
    /* NOLINTNEXTLINE(readability-suspicious-call-argument): `text` is the flag's value */
    HOLDS(serve_flags_set(&flags, FLAG(SETTING(memory_limit), FLAG_OWN), text, error_text) == 0);
    return serve_settings_read(&settings, &flags, error_text) == 0
               ? settings.options.memory_limit.bytes
               : 0;
}

static void a_size_is_its_number_times_its_unit(void **)
{
    static const struct {
        const char *name;
        uint64_t bytes;
    } UNITS[] = {{"", 1},         {"B", 1},       {"k", 1 << 10},    {"KiB", 1 << 10},
                 {"kB", 1000},    {"M", 1 << 20}, {"Mi", 1 << 20},   {"mib", 1 << 20},
                 {"MB", 1000000}, {"g", 1 << 30}, {"GB", 1000000000}};

    for (unsigned round = 0; round < ROUNDS / 20; round++) {
        size_t unit = (size_t)below(sizeof(UNITS) / sizeof(UNITS[0]));
        uint64_t eighths = 1 + below(UINT64_C(8) * (256 << 20) / UNITS[unit].bytes);
        uint64_t bytes = eighths * UNITS[unit].bytes / 8;

        (void)snprintf(text, sizeof(text), "%" PRIu64 ".%03u%s%s", eighths / 8,
                       (unsigned)(eighths % 8) * 125, unit > 0 && below(2) == 0 ? " " : "",
                       UNITS[unit].name);
        HOLDS(read_size() == (bytes >= 64 << 20 ? bytes : 0));
        add_some(text, "x,-/", 1);
        HOLDS(read_size() == 0);
    }
}

/* ---- the words of a txn ---- */

static void quoted_bytes_come_back_as_words(void **)
{
    static const char *const PIECES[] = {"a",      " ",          "\"",         "'",
                                         "\\",     "\n",         "#",          "\u00e9",
                                         "\u200b", "\U0001F600", "\U000E0001", "\xff"};

    for (unsigned round = 0; round < ROUNDS; round++) {
        struct line_words words = {.like_shell = below(2) == 0};
        char given[4][TEXT_BYTES] = {}, line[TEXT_BYTES];
        size_t sizes[4], count = (size_t)below(5);

        text[0] = '\0';
        for (size_t i = 0; i < count; i++) {
            char *quoted;

            for (uint64_t pieces = below(8); pieces > 0; pieces--)
                add(given[i], "%s", PICK(PIECES));
            sizes[i] = strlen(given[i]);
            if (sizes[i] > 0)
                given[i][below(sizes[i])] = (char)(below(2) * below(256));
            quoted = go_quote(given[i], sizes[i]);
            assert_non_null(quoted);
            add_some(text, " \t", 1 + below(2));
            add(text, "%s", quoted);
            free(quoted);
        }
        memcpy(line, text, sizeof(line));
        HOLDS(line_words_split(&words, line) == nullptr && words.count == (int)count);
        for (size_t i = 0; i < count; i++)
            HOLDS(words.sizes[i] == sizes[i] && memcmp(words.items[i], given[i], sizes[i]) == 0);
    }
}

static void the_words_of_any_line_stay_within_it(void **)
{
    for (unsigned round = 0; round < 4 * ROUNDS; round++) {
        struct line_words words = {.like_shell = below(2) == 0};
        const char *end;
        char *line;

        text[0] = '\0';
        add_some(text, "\"\"\\\\' xuU07fn", below(16));
        end = line = strdup(text);
        assert_non_null(line);
        (void)line_words_split(&words, line);
        for (int i = 0; i < words.count; i++) {
            HOLDS(words.items[i] >= end);
            end = words.items[i] + words.sizes[i];
            HOLDS(end <= line + strlen(text) && *end == '\0');
        }
        free(line);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(every_parser_reads_an_address_as_it_was_written, begin),
        cmocka_unit_test_setup(what_a_member_accepts_can_be_advertised_and_dialled, begin),
        cmocka_unit_test_setup(a_list_of_members_means_the_same_in_any_order, begin),
        cmocka_unit_test_setup(a_duration_is_the_sum_of_its_parts_or_too_long, begin),
        cmocka_unit_test_setup(a_number_is_read_in_every_base_or_too_large, begin),
        cmocka_unit_test_setup(a_size_is_its_number_times_its_unit, begin),
        cmocka_unit_test_setup(quoted_bytes_come_back_as_words, begin),
        cmocka_unit_test_setup(the_words_of_any_line_stay_within_it, begin),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
