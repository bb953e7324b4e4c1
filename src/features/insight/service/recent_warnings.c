/* SPDX-License-Identifier: MIT */
/* recent_warnings.c -- see recent_warnings.h. */
#include "recent_warnings.h"

#include <stdio.h>
#include <string.h>

#include "checksum.h"
#include "log_details.h"

/* Lines within this time are one burst, and no repetition. */
#define WARNING_BURST_MS 3000u
#define WARNING_KEPT_MS 70000u
/* Clients can cause many reasons, so one event gets only this many entries. */
#define WARNINGS_OF_EVENT_MAX 4u

/* Returns true for the events that say nothing new. */
static bool warning_is_left_out(const char *event)
{
    static const char *const EVENTS[] = {
        /* A healthy cluster logs these when members restart, or when its machines are busy. */
        "leader_lost", "hello_refused", "peer_does_not_answer", "link_tls_failed", "link_plain",
        "auth_without_tls", "slow_request", "journal_held_up", "audit", "etcd_line",
        /* These end a trouble. */
        "journal_unstuck", "difference_gone",
        /* These have a finding that ends as soon as the trouble does. */
        "no_leader", "disk_low", "disk_too_small", "journal_stuck", "memory_full", "members_differ",
        "peer_emptied", "tls_expired", "tls_expires_soon", "migration_fence_broken", "file_lost"};

    for (size_t i = 0; i < sizeof(EVENTS) / sizeof(EVENTS[0]); i++)
        if (strcmp(event, EVENTS[i]) == 0)
            return true;
    return false;
}

static uint64_t warning_identity(const char *event, const char *details)
{
    struct log_detail peer = log_detail_find(details, "peer");
    struct log_detail reason = log_detail_find(details, "reason");
    uint64_t sum = checksum(peer.value, peer.value_size, checksum(event, strlen(event), 0));

    for (size_t i = 0; i < reason.value_size; i++)
        if (reason.value[i] < '0' || reason.value[i] > '9')
            sum = sum * 31 + (uint8_t)reason.value[i];
    return sum;
}

static bool warning_is_older(const struct recent_warning *warning,
                             const struct recent_warning *other)
{
    if (warning->has_new_line != other->has_new_line)
        return other->has_new_line;
    return warning->last_ms < other->last_ms;
}

/* Returns the entry for a line. If its event has no further entry, the line continues another. */
static struct recent_warning *warning_entry(struct recent_warnings *warnings, const char *event,
                                            uint64_t identity)
{
    struct recent_warning *oldest = warnings->all, *similar = NULL;
    uint32_t count = 0;

    for (size_t i = 0; i < RECENT_WARNINGS_MAX; i++) {
        struct recent_warning *warning = &warnings->all[i];

        if (warning_is_older(warning, oldest))
            oldest = warning;
        if (strncmp(warning->event, event, sizeof(warning->event) - 1) != 0)
            continue;
        if (warning->identity == identity)
            return warning;
        if (count == 0 || warning_is_older(warning, similar))
            similar = warning;
        if (++count == WARNINGS_OF_EVENT_MAX)
            return similar;
    }
    *oldest = (struct recent_warning){.identity = identity};
    (void)snprintf(oldest->event, sizeof(oldest->event), "%s", event);
    return oldest;
}

void recent_warnings_add(struct recent_warnings *warnings, const char *event, const char *details)
{
    struct recent_warning *warning;

    if (warning_is_left_out(event))
        return;
    warning = warning_entry(warnings, event, warning_identity(event, details));
    warning->has_new_line = true;
    (void)snprintf(warning->details, sizeof(warning->details), "%s", details);
}

void recent_warnings_tick(struct recent_warnings *warnings, uint64_t now_ms)
{
    for (size_t i = 0; i < RECENT_WARNINGS_MAX; i++) {
        struct recent_warning *warning = &warnings->all[i];

        if (warning->has_new_line) {
            if (warning->first_ms == 0)
                warning->first_ms = now_ms;
            else if (now_ms - warning->last_ms > warning->gap_ms)
                warning->gap_ms = now_ms - warning->last_ms;
            warning->last_ms = now_ms;
            warning->has_new_line = false;
        } else if (warning->event[0] != '\0' && now_ms - warning->last_ms > WARNING_KEPT_MS) {
            *warning = (struct recent_warning){.identity = 0};
        }
    }
}

bool recent_warning_lasts(const struct recent_warning *warning, uint64_t now_ms)
{
    return warning->last_ms - warning->first_ms >= WARNING_BURST_MS &&
           now_ms - warning->last_ms <= 2 * warning->gap_ms + WARNING_BURST_MS;
}
