/* SPDX-License-Identifier: MIT */
/* serve_checks.c -- see serve_checks.h. */
#include "serve_checks.h"

#include <stdio.h>
#include <string.h>

#include "go_values.h"

#define MS_NS INT64_C(1000000)
#define COMPACT_CHECK_MS_DEFAULT 60000u
#define GATE_BYTES 128u

struct gates {
    bool initial, compact;
};

/* 0: not given, or not positive. The newer name wins. */
static uint64_t checks_time_ms(const struct etcd_flags *etcd, enum etcd_flag flag,
                               enum etcd_flag older)
{
    int64_t ns;

    if (!etcd_flags_given(etcd, flag))
        flag = older;
    ns = etcd_flags_given(etcd, flag) ? etcd_flags_time_ns(etcd, flag) : 0;
    return ns <= 0 ? 0 : (uint64_t)((ns - 1) / MS_NS + 1);
}

/* gate: NAME=BOOL, with blanks around both; it is cut up. Returns false if one of the two gates has no such value. */
static bool checks_read_gate(struct serve_settings *settings, char *gate, struct gates *gates)
{
    char *rest;
    const char *name = strtok_r(gate, "= ", &rest);
    const char *value = name == NULL ? NULL : strtok_r(NULL, "= ", &rest);

    if (name == NULL)
        return true;
    if (value == NULL)
        value = "";
    if (strcmp(name, "InitialCorruptCheck") == 0)
        return go_bool_parse(value, &gates->initial);
    if (strcmp(name, "CompactHashCheck") == 0)
        return go_bool_parse(value, &gates->compact);
    settings->adjustments[ETCD_FLAG_FEATURE_GATES] =
        "only the gates InitialCorruptCheck and CompactHashCheck have an effect";
    return true;
}

static int checks_read_gates(struct serve_settings *settings, const struct etcd_flags *etcd,
                             struct gates *gates, char *error_text)
{
    const char *rest = etcd_flags_text(etcd, ETCD_FLAG_FEATURE_GATES);
    char gate[GATE_BYTES], label[ETCD_FLAG_LABEL_BYTES];

    while (rest != NULL && *rest != '\0') {
        size_t size = strcspn(rest, ",");

        (void)snprintf(gate, sizeof(gate), "%.*s", (int)(size < GATE_BYTES ? size : GATE_BYTES - 1),
                       rest);
        if (!checks_read_gate(settings, gate, gates))
            return sentence_fail(
                error_text, DECREE_INVALID, "%s has '%.*s'; write NAME=true or NAME=false",
                etcd_flags_label(etcd, ETCD_FLAG_FEATURE_GATES, label), (int)size, rest);
        rest += size + (rest[size] == ',');
    }
    return 0;
}

int serve_checks_read(struct serve_settings *settings, const struct etcd_flags *etcd,
                      char *error_text)
{
    struct serve_check_options *options = &settings->options.checks;
    struct gates gates = {
        .initial = etcd_flags_is_on(etcd, ETCD_FLAG_EXPERIMENTAL_INITIAL_CORRUPT_CHECK, false),
        .compact = etcd_flags_is_on(etcd, ETCD_FLAG_EXPERIMENTAL_COMPACT_HASH_CHECK_ENABLED,
                                    false)};
    uint64_t compact_ms = checks_time_ms(etcd, ETCD_FLAG_COMPACT_HASH_CHECK_TIME,
                                         ETCD_FLAG_EXPERIMENTAL_COMPACT_HASH_CHECK_TIME);
    int error = checks_read_gates(settings, etcd, &gates, error_text);

    options->at_start = gates.initial;
    options->pass_ms = checks_time_ms(etcd, ETCD_FLAG_CORRUPT_CHECK_TIME,
                                      ETCD_FLAG_EXPERIMENTAL_CORRUPT_CHECK_TIME);
    if (gates.compact)
        options->after_compaction_ms = compact_ms != 0 ? compact_ms : COMPACT_CHECK_MS_DEFAULT;
    return error;
}
