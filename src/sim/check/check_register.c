/* SPDX-License-Identifier: MIT */
/* check_register.c -- checks the history of one register; see check_register.h. */
#include "check_register.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "array.h"

void register_history_init(struct register_history *history, struct verdict *verdict, uint64_t key,
                           bool numbered)
{
    *history = (struct register_history){.verdict = verdict, .key = key, .numbered = numbered};
}

void register_history_release(struct register_history *history)
{
    free(history->versions);
    free(history->deletions);
}

static struct register_moments *moments_of(struct register_history *history, uint64_t version)
{
    ARRAY_EXTEND(history->versions, history->room, (size_t)version + 1);
    return &history->versions[version];
}

static void not_before(struct register_moments *moments, uint64_t moment)
{
    if (moment > moments->after)
        moments->after = moment;
}

static void not_after(struct register_moments *moments, uint64_t moment)
{
    if (moments->before == 0 || moment < moments->before)
        moments->before = moment;
}

void register_history_saw(struct register_history *history, uint64_t now_ns, uint64_t called,
                          uint64_t returned, uint64_t version, uint64_t token, bool latest)
{
    struct register_moments *moments = moments_of(history, version);

    assert(token != 0);
    if (moments->token != 0 && moments->token != token)
        verdict_fail(history->verdict, "register-agreement", now_ns,
                     "key %" PRIu64 " version %" PRIu64 " holds %" PRIu64
                     ", and was seen as %" PRIu64 "; expected one value, ever",
                     history->key, version, moments->token, token);
    if (version < history->forgotten && called > history->forgotten_at)
        verdict_fail(history->verdict, "register-forget", now_ns,
                     "key %" PRIu64 " version %" PRIu64
                     " was seen after all versions below %" PRIu64 " were forgotten",
                     history->key, version, history->forgotten);
    moments->token = token;
    not_after(moments, returned);
    if (version > history->highest)
        history->highest = version;
    if (latest && !history->numbered)
        not_before(moments_of(history, version + 1), called);
}

void register_history_missed(struct register_history *history, uint64_t called, uint64_t version)
{
    not_before(moments_of(history, version == 0 ? 1 : version), called);
}

void register_history_compacted(struct register_history *history, uint64_t now_ns, uint64_t version)
{
    if (version >= history->may_forget && history->deletes_open == 0)
        verdict_fail(history->verdict, "register-forget", now_ns,
                     "key %" PRIu64 " version %" PRIu64 " is compacted; expected that of %" PRIu64
                     " and later ones at most",
                     history->key, version, history->may_forget);
}

uint64_t register_history_forgets(struct register_history *history, uint64_t version)
{
    if (version > history->may_forget)
        history->may_forget = version;
    return version < history->highest ? version : history->highest;
}

void register_history_forgot(struct register_history *history, uint64_t returned, uint64_t first)
{
    if (first <= history->forgotten)
        return;
    history->forgotten = first;
    history->forgotten_at = returned;
}

void register_history_latest(struct register_history *history, uint64_t now_ns, uint64_t highest,
                             uint64_t version)
{
    if (version < highest)
        verdict_fail(history->verdict, "register-linearizability", now_ns,
                     "key %" PRIu64 " version %" PRIu64
                     " counts as the latest, but version %" PRIu64 " was seen before the call",
                     history->key, version, highest);
}

void register_history_deletes(struct register_history *history, uint64_t called)
{
    ARRAY_EXTEND(history->deletions, history->deletion_room, history->deletion_count + 1);
    history->deletions[history->deletion_count++] = (struct register_deletion){called, UINT64_MAX};
    history->deletes_open++;
}

void register_history_deleted(struct register_history *history, uint64_t called, uint64_t returned,
                              uint64_t version)
{
    assert(history->deletes_open > 0);
    history->deletes_open--;
    for (size_t i = 0; i < history->deletion_count; i++)
        if (history->deletions[i].called == called)
            history->deletions[i].version = version;
    if (version == 0)
        return;
    (void)register_history_forgets(history, version + 1);
    register_history_forgot(history, returned, version + 1);
}

void register_history_absent(struct register_history *history, uint64_t called, uint64_t returned,
                             uint64_t highest)
{
    if (history->deletion_count == 0)
        register_history_missed(history, called, 0);
    else
        register_history_forgot(history, returned, highest + 1);
}

void register_history_check_absent(const struct register_history *history, uint64_t now_ns,
                                   uint64_t returned, uint64_t highest)
{
    bool is_explained = highest == 0;

    for (size_t i = 0; i < history->deletion_count; i++)
        is_explained |= history->deletions[i].called < returned &&
                        history->deletions[i].version >= highest;
    if (!is_explained)
        verdict_fail(history->verdict, "register-linearizability", now_ns,
                     "key %" PRIu64 " was absent after version %" PRIu64
                     " was seen, and nobody has deleted that",
                     history->key, highest);
}

/* Returns the version that has this value, or 0. Fails the verdict if two versions have it. */
static uint64_t find_token(const struct register_history *history, uint64_t now_ns, uint64_t token)
{
    uint64_t found = 0;

    for (uint64_t version = 1; version < history->room; version++) {
        if (history->versions[version].token != token)
            continue;
        if (found != 0)
            verdict_fail(history->verdict, "register-exactly-once", now_ns,
                         "key %" PRIu64 ": one set landed in versions %" PRIu64 " and %" PRIu64,
                         history->key, found, version);
        found = version;
    }
    return found;
}

void register_history_set(struct register_history *history, uint64_t now_ns, uint64_t called,
                          uint64_t returned, uint64_t token, bool refused)
{
    uint64_t version = find_token(history, now_ns, token);

    if (version == 0)
        return;
    if (refused)
        verdict_fail(history->verdict, "register-exactly-once", now_ns,
                     "key %" PRIu64 ": a set that was refused landed in version %" PRIu64,
                     history->key, version);
    not_before(&history->versions[version], called);
    if (returned != 0)
        not_after(&history->versions[version], returned);
}

static void check_order(const struct register_history *history, uint64_t now_ns, uint64_t version,
                        uint64_t after, uint64_t before)
{
    if (before != 0 && after > before)
        verdict_fail(history->verdict, "register-linearizability", now_ns,
                     "key %" PRIu64 " version %" PRIu64 " existed at time %" PRIu64
                     ", and was missing, or not set, at "
                     "the later time %" PRIu64,
                     history->key, version, before, after);
}

/* Checks that clients have seen every version up to the highest. Versions that may have been
 * forgotten are exempt. */
static void check_holes(const struct register_history *history, uint64_t now_ns)
{
    for (uint64_t version = history->may_forget > 1 ? history->may_forget : 1;
         version <= history->highest; version++)
        if (history->versions[version].token == 0)
            verdict_fail(history->verdict, "register-holes", now_ns,
                         "key %" PRIu64 " has version %" PRIu64 ", but no version %" PRIu64,
                         history->key, history->highest, version);
}

void register_history_check(const struct register_history *history, uint64_t now_ns)
{
    uint64_t *before = calloc(history->room + 1, sizeof(*before));
    uint64_t after = 0;

    assert(before != NULL);
    for (uint64_t version = history->room; version-- > 1;) {
        uint64_t own = history->versions[version].before;
        uint64_t later = history->numbered ? 0 : before[version + 1];

        before[version] = own == 0 || (later != 0 && later < own) ? later : own;
    }
    for (uint64_t version = 1; version < history->room; version++) {
        const struct register_moments *moments = &history->versions[version];

        after = history->numbered || moments->after > after ? moments->after : after;
        check_order(history, now_ns, version, after, before[version]);
    }
    if (!history->numbered && history->deletes_open == 0)
        check_holes(history, now_ns);
    free(before);
}
