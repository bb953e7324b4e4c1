/* SPDX-License-Identifier: MIT */
/* synod_warnings.c -- see synod_warnings.h. */
#include "synod_warnings.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "log_details.h"
#include "synod_lines.h"

/* The same warning is printed again only after this time. */
#define REPEAT_AFTER_NS (UINT64_C(10) * 1000000000)

/*
 * Returns true if this warning was printed a short while ago. Otherwise it counts as printed now.
 */
static bool is_repeated(struct synod_warnings *warnings, const char *event, const char *reason)
{
    uint64_t now_ns = uv_hrtime();
    struct synod_warning *oldest = &warnings->recent[0];

    for (size_t i = 0; i < SYNOD_WARNINGS_KEPT; i++) {
        struct synod_warning *recent = &warnings->recent[i];

        if (strcmp(recent->event, event) == 0 && strcmp(recent->reason, reason) == 0) {
            if (now_ns - recent->printed_ns < REPEAT_AFTER_NS)
                return true;
            oldest = recent;
            break;
        }
        if (recent->printed_ns < oldest->printed_ns)
            oldest = recent;
    }
    *oldest = (struct synod_warning){.printed_ns = now_ns};
    snprintf(oldest->event, sizeof(oldest->event), "%s", event);
    snprintf(oldest->reason, sizeof(oldest->reason), "%s", reason);
    return false;
}

/*
 * Returns true if the warning suggests different settings: a node refuses this one, or accepts a
 * connection and does not answer.
 */
static bool is_disagreement(const char *event, const char *reason)
{
    return strncmp(event, "peer_", 5) == 0 || strcmp(event, "hello_refused") == 0 ||
           strstr(reason, "another cluster") != NULL;
}

static void print_warning(const struct synod_warnings *warnings, const char *text, int size)
{
    fprintf(stderr, "%9.3f  %-8s %.*s\n", synod_seconds_since(warnings->began_ns), "warning", size,
            text);
}

static void explain(const struct synod_warnings *warnings)
{
    const struct synod_arguments *arguments = warnings->arguments;
    char text[256];
    int size = snprintf(
        text, sizeof(text),
        "a node may have other settings; all nodes need the same addresses in -self and -others "
        "together, the same -kind (here %s), -prepareNum (%u) and -voteNum (%u); all or none need -certs",
        synod_kind_name(arguments->kind), arguments->spec.prepare_quorum,
        arguments->spec.vote_quorum);

    print_warning(warnings, text, size);
}

/*
 * Copies the reason from the details, and returns how many bytes of the details to print. The hint
 * at their end is left out, because it names options of `decree serve`.
 */
static size_t read_details(const char *details, char reason[SYNOD_REASON_BYTES])
{
    struct log_detail detail;
    const char *rest = details;

    reason[0] = '\0';
    while ((rest = log_detail_next(rest, &detail)) != NULL) {
        if (strncmp(detail.key, "hint=", 5) == 0)
            return (size_t)(detail.key - details) - (detail.key > details ? 1 : 0);
        if (strncmp(detail.key, "reason=", 7) == 0)
            snprintf(reason, SYNOD_REASON_BYTES, "%.*s", (int)detail.value_size, detail.value);
    }
    return strlen(details);
}

static void handle_event(struct synod_warnings *warnings, const char *event, const char *details)
{
    char reason[SYNOD_REASON_BYTES], text[1200];
    size_t size = read_details(details, reason);
    bool disagrees = is_disagreement(event, reason);

    if ((disagrees && warnings->arguments->quiet) || is_repeated(warnings, event, reason))
        return;
    print_warning(warnings, text,
                  snprintf(text, sizeof(text), "%s %.*s", event, (int)size, details));
    if (disagrees && !is_repeated(warnings, "explanation", ""))
        explain(warnings);
}

/* Handles a log line under a mutex, because the journal's thread logs too. */
static void on_log_event(void *context, enum decree_log_level, const char *event,
                         const char *details)
{
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

    pthread_mutex_lock(&mutex);
    handle_event(context, event, details);
    pthread_mutex_unlock(&mutex);
}

void synod_warnings_init(struct synod_warnings *warnings, const struct synod_arguments *arguments,
                         uint64_t began_ns)
{
    *warnings = (struct synod_warnings){.arguments = arguments, .began_ns = began_ns};
    warnings->logger = (struct logger){warnings, DECREE_LOG_WARN, on_log_event};
}
