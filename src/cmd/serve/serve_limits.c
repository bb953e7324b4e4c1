/* SPDX-License-Identifier: MIT */
/* serve_limits.c -- see serve_limits.h. */
#include "serve_limits.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "environment.h"
#include "go_values.h"
#include "memory_budget.h"
#include "text_number.h"

#define REQUEST_BYTES_MAX (32 << 20)
#define TXN_OPS_MOST 10000
#define STREAMS_MOST 262144
#define PROGRESS_MS_MIN 100
#define MEMORY_VARIABLE "DECREE_MEMORY_LIMIT"
#define MEMORY_BYTES_MAX 1e18
#define MS_NS INT64_C(1000000)
#define HOUR_MS INT64_C(3600000)

/* As in etcd, 0 means the default. */
static uint32_t limits_progress_ms(const struct etcd_flags *etcd)
{
    enum etcd_flag flag = ETCD_FLAG_WATCH_PROGRESS_NOTIFY_INTERVAL;
    int64_t ms;

    if (!etcd_flags_given(etcd, flag))
        flag = ETCD_FLAG_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL;
    if (!etcd_flags_given(etcd, flag) || etcd_flags_time_ns(etcd, flag) <= 0)
        return 0;
    ms = etcd_flags_time_ns(etcd, flag) / MS_NS;
    if (ms < PROGRESS_MS_MIN)
        ms = PROGRESS_MS_MIN;
    return ms > INT32_MAX ? INT32_MAX : (uint32_t)ms;
}

static int limits_read_sizes(struct serve_settings *settings, const struct etcd_flags *etcd,
                             char *error_text)
{
    struct serve_options *options = &settings->options;
    int64_t bytes = 0, ops = 0, streams = 0;
    int error = etcd_flags_number_within(etcd, ETCD_FLAG_MAX_REQUEST_BYTES, 0, INT64_MAX, &bytes,
                                         error_text);

    if (error == 0)
        error = etcd_flags_number_within(etcd, ETCD_FLAG_MAX_TXN_OPS, 0, INT64_MAX, &ops,
                                         error_text);
    if (error == 0)
        error = etcd_flags_number_within(etcd, ETCD_FLAG_MAX_CONCURRENT_STREAMS, 0, UINT32_MAX,
                                         &streams, error_text);
    if (bytes == 0 && etcd_flags_given(etcd, ETCD_FLAG_MAX_REQUEST_BYTES))
        settings->adjustments[ETCD_FLAG_MAX_REQUEST_BYTES] =
            "0 means the default; etcd would refuse every write";
    if (ops == 0 && etcd_flags_given(etcd, ETCD_FLAG_MAX_TXN_OPS))
        settings->adjustments[ETCD_FLAG_MAX_TXN_OPS] =
            "0 means the default; etcd would refuse every txn";
    if (bytes > REQUEST_BYTES_MAX) {
        bytes = REQUEST_BYTES_MAX;
        settings->adjustments[ETCD_FLAG_MAX_REQUEST_BYTES] = "decree's limit of 32 MiB applies";
    }
    if (ops > TXN_OPS_MOST) {
        ops = TXN_OPS_MOST;
        settings->adjustments[ETCD_FLAG_MAX_TXN_OPS] = "decree's limit of 10000 applies";
    }
    if (etcd_flags_given(etcd, ETCD_FLAG_QUOTA_BACKEND_BYTES))
        options->quota_bytes = etcd_flags_number(etcd, ETCD_FLAG_QUOTA_BACKEND_BYTES);
    options->request_bytes_max = (size_t)bytes;
    options->txn_ops_max = (size_t)ops;
    options->connection_streams_max = (uint32_t)(streams > STREAMS_MOST ? STREAMS_MOST : streams);
    return error;
}

/* A bare number means hours, or revisions; it is decimal even with a leading zero. Anything else is a time. */
static int limits_read_retention(struct serve_settings *settings, const struct etcd_flags *etcd,
                                 bool by_revision, char *error_text)
{
    const enum etcd_flag flag = ETCD_FLAG_AUTO_COMPACTION_RETENTION;
    const char *text = etcd_flags_given(etcd, flag) ? etcd->values[flag] : "0";
    struct auto_compaction_options *options = &settings->options.compaction;
    char label[ETCD_FLAG_LABEL_BYTES];
    int64_t amount;
    bool is_number = text_number_parse(text, &amount) || go_number_parse(text, &amount);

    etcd_flags_label(etcd, flag, label);
    if (!is_number && !go_duration_parse(text, &amount))
        return sentence_fail(error_text, DECREE_INVALID, "%s must be a number of %s, not '%.100s'",
                             label, by_revision ? "revisions" : "hours or a time such as 30m",
                             text);
    if (amount < 0 ||
        (is_number && !by_revision && amount > (int64_t)AUTO_COMPACTION_PERIOD_MS_MAX / HOUR_MS))
        return sentence_fail(error_text, DECREE_INVALID, "%s is out of range: '%.100s'", label,
                             text);
    if (amount == 0)
        return 0;
    if (by_revision && !is_number)
        settings->adjustments[flag] =
            "as in etcd, the mode revision keeps one revision for each nanosecond of a time; give a number, or the mode periodic";
    options->mode = by_revision ? AUTO_COMPACTION_REVISION : AUTO_COMPACTION_PERIODIC;
    options->revisions = amount;
    if (!by_revision)
        options->period_ms = (uint64_t)(is_number ? amount * HOUR_MS : (amount - 1) / MS_NS + 1);
    return 0;
}

int serve_limits_read(struct serve_settings *settings, const struct etcd_flags *etcd,
                      char *error_text)
{
    const char *mode = etcd_flags_text(etcd, ETCD_FLAG_AUTO_COMPACTION_MODE);
    bool by_revision = mode != NULL && strcmp(mode, "revision") == 0;
    char label[ETCD_FLAG_LABEL_BYTES];
    int error;

    if (mode != NULL && !by_revision && strcmp(mode, "periodic") != 0)
        return sentence_fail(error_text, DECREE_INVALID,
                             "%s must be periodic or revision, not '%.100s'",
                             etcd_flags_label(etcd, ETCD_FLAG_AUTO_COMPACTION_MODE, label), mode);
    settings->options.watch_progress_ms = limits_progress_ms(etcd);
    error = limits_read_sizes(settings, etcd, error_text);
    return error != 0 ? error : limits_read_retention(settings, etcd, by_revision, error_text);
}

/* K, M, G and T count in 1024s as in Docker and systemd, also with "i" or "iB"; with "B" they count in
 * 1000s. Returns 0 for an unknown unit. */
static double limits_unit_bytes(const char *unit)
{
    static const char PREFIXES[] = "kKmMgGtT";
    const char *prefix = unit[0] != '\0' ? strchr(PREFIXES, unit[0]) : NULL;
    double factor = 1024, bytes = 1;

    if (prefix == NULL)
        return unit[0] == '\0' || strcasecmp(unit, "B") == 0 ? 1 : 0;
    if (strcasecmp(unit + 1, "B") == 0)
        factor = 1000;
    else if (unit[1] != '\0' && strcasecmp(unit + 1, "i") != 0 && strcasecmp(unit + 1, "iB") != 0)
        return 0;
    for (ptrdiff_t i = 0; i <= (prefix - PREFIXES) / 2; i++)
        bytes *= factor;
    return bytes;
}

int serve_limits_read_memory(struct serve_options *options, const char *text, char *error_text)
{
    const char *label = text != NULL ? "--memory-limit" : MEMORY_VARIABLE;
    double bytes = 0;
    char *unit;

    if (text == NULL)
        text = environment_setting(MEMORY_VARIABLE);
    if (text != NULL && text[0] != '\0' && strcmp(text, "0") != 0) {
        bytes = strtod(text, &unit);
        bytes *= limits_unit_bytes(unit + (unit[0] == ' '));
        if (!(bytes > 0 && bytes < MEMORY_BYTES_MAX))
            return sentence_fail(error_text, DECREE_INVALID,
                                 "%s must be a size such as 200MiB or 2GB, not '%.100s'", label,
                                 text);
        if (bytes < (double)MEMORY_LIMIT_BYTES_MIN)
            return sentence_fail(
                error_text, DECREE_INVALID,
                "%s must be at least 64MiB, not '%.100s'; a bare number counts bytes", label, text);
    }
    options->memory_limit = memory_limit_find("", (uint64_t)bytes);
    return 0;
}
