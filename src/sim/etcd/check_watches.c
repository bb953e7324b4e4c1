/* SPDX-License-Identifier: MIT */
/* check_watches.c -- the checker "watches", and the checker "rights" for events; see
 * etcd_checks.h.
 *
 * The checker keeps each watch's position in the model's list of changes. Each event must be the
 * next change that the watch wants, so events are ordered, unique and without a gap. After a
 * response, the watch must have all wanted changes up to the response's revision, so a revision
 * is never split.
 *
 * The position is kept when a stream ends. So these rules also hold when a client continues its
 * watch at another member.
 */
#include "etcd_checks.h"

#include <inttypes.h>

static bool wants(const struct check_watch *watch, const struct model_pair *pair)
{
    return !(pair->version == 0 ? watch->no_delete : watch->no_put) &&
           model_range_has(watch->key, watch->end, pair->key);
}

/* Returns the index of the first change, from index `at` on, that the watch wants, or change_count
 * if there is none. */
static size_t next_wanted(const struct model *model, const struct check_watch *watch, size_t at)
{
    while (at < model->change_count && !wants(watch, &model->changes[at].pair))
        at++;
    return at;
}

static size_t first_missing(const struct model *model, const struct check_watch *watch)
{
    size_t at = next_wanted(model, watch, model_first_change(model, watch->next));

    for (size_t i = 0; i < watch->part; i++)
        at = next_wanted(model, watch, at + 1);
    return at;
}

static const char *pair_text(struct model *model, const struct model_pair *pair)
{
    const char *text;

    if (pair == NULL || pair->key == NULL)
        return " nothing";
    text_add_pair(&model->text, pair);
    text = text_take(&model->text);
    return model_string(&model->heap, text, strlen(text));
}

static void fail_pair(struct etcd_checks *checks, const struct check_watch *watch, const char *what,
                      const struct model_pair *seen, const struct model_pair *expected)
{
    etcd_checks_fail(checks, "watches",
                     "node %u, watch of %s..%s from %" PRId64 ": %s%s; expected%s",
                     watch->call.node, watch->key, watch->end, watch->next, what,
                     pair_text(&checks->model, seen), pair_text(&checks->model, expected));
}

static void fail_revision(struct etcd_checks *checks, const struct check_watch *watch,
                          const char *what, int64_t revision, const char *expected)
{
    etcd_checks_fail(
        checks, "watches", "node %u, watch of %s..%s from %" PRId64 ": %s %" PRId64 "; expected %s",
        watch->call.node, watch->key, watch->end, watch->next, what, revision, expected);
}

/* Checks an event's previous pair. It may be missing if a compaction has removed it. */
static void check_previous(struct etcd_checks *checks, const struct check_watch *watch,
                           const struct check_event *event, const struct model_change *change)
{
    const struct model_pair *before = &checks->model.changes[change->before].pair;

    if (!watch->prev_kv || before->version == 0)
        before = NULL;
    if (event->previous.key != NULL
            ? before == NULL || !model_pairs_are_equal(&event->previous, before)
            : before != NULL && change->pair.mod > model_now(&checks->model)->compacted)
        fail_pair(checks, watch, "the previous pair is", &event->previous, before);
}

/* Checks that the user may see the event. The user must have had the right to read the watched
 * keys at some step that is later than both the change and the creation of the watch. */
static void check_right(struct etcd_checks *checks, const struct check_watch *watch,
                        const struct model_change *change)
{
    const struct model *model = &checks->model;
    size_t step = change->step > watch->call.floor ? change->step : watch->call.floor;

    for (; step <= model->step; step++)
        if (model_rights_on_keys(model->steps[step].rights, watch->call.caller, AUTH_READ,
                                 watch->key, watch->end) == KV_OK)
            return;
    etcd_checks_fail(checks, "rights",
                     "node %u sends revision %" PRId64
                     " to a watch of %s..%s; expected that %s gets no event",
                     watch->call.node, change->pair.mod, watch->key, watch->end,
                     model_user_name(watch->call.caller.user));
}

void check_watch_created(struct etcd_checks *checks, struct check_watch *watch, int64_t revision)
{
    const struct model *model = &checks->model;

    watch->part = 0;
    watch->offered = 0;
    if (revision > model_now(model)->revision ||
        (watch->next == 0 && revision < model->steps[watch->call.floor].revision))
        fail_revision(checks, watch, "it is created at revision", revision,
                      "one that its member had during the call");
    if (watch->next == 0)
        watch->next = revision + 1;
}

void check_watch_denied(struct etcd_checks *checks, const struct check_watch *watch, size_t floor)
{
    for (size_t step = floor; step <= checks->model.step; step++)
        if (model_rights_on_keys(checks->model.steps[step].rights, watch->call.caller, AUTH_READ,
                                 watch->key, watch->end) != KV_OK)
            return;
    etcd_checks_fail(
        checks, "rights", "node %u denies a watch of %s..%s to %s; expected that it has the right",
        watch->call.node, watch->key, watch->end, model_user_name(watch->call.caller.user));
}

void check_watch_complete(struct etcd_checks *checks, const struct check_watch *watch,
                          int64_t revision)
{
    const struct model *model = &checks->model;
    size_t at = first_missing(model, watch);

    if (at < model->change_count && model->changes[at].pair.mod <= revision)
        etcd_checks_fail(checks, "watches",
                         "node %u, watch of %s..%s from %" PRId64
                         ": the member is through with revision %" PRId64 "; expected%s first",
                         watch->call.node, watch->key, watch->end, watch->next, revision,
                         pair_text(&checks->model, &model->changes[at].pair));
}

void check_watch_progress(struct etcd_checks *checks, struct check_watch *watch, int64_t revision)
{
    if (revision < watch->next - 1 || revision > model_now(&checks->model)->revision)
        fail_revision(checks, watch, "a response has the revision", revision,
                      "one that exists, and that does not go back");
    check_watch_complete(checks, watch, revision);
    watch->next = revision + 1;
    watch->part = 0;
}

void check_watch_events(struct etcd_checks *checks, struct check_watch *watch, int64_t revision,
                        const struct check_event *events, size_t count, bool is_fragment)
{
    const struct model *model = &checks->model;
    size_t at = first_missing(model, watch);

    for (size_t i = 0; i < count; i++, at = next_wanted(model, watch, at + 1)) {
        const struct model_change *change = at < model->change_count ? &model->changes[at] : NULL;

        if (change == NULL || !model_pairs_are_equal(&events[i].pair, &change->pair)) {
            fail_pair(checks, watch, "an event is", &events[i].pair,
                      change != NULL ? &change->pair : NULL);
            return;
        }
        check_previous(checks, watch, &events[i], change);
        check_right(checks, watch, change);
        watch->part = change->pair.mod == watch->next ? watch->part + 1 : 1;
        watch->next = change->pair.mod;
    }
    if (revision < watch->next || (is_fragment && !watch->fragment))
        fail_revision(checks, watch,
                      is_fragment ? "a fragment has the revision" : "a response has the revision",
                      revision, "none below its events, and only fragments that were asked for");
    if (!is_fragment)
        check_watch_progress(checks, watch, revision);
}

void check_watch_compacted(struct etcd_checks *checks, const struct check_watch *watch,
                           int64_t compacted)
{
    for (size_t step = watch->call.floor; step <= checks->model.step; step++)
        if (checks->model.steps[step].compacted == compacted && watch->next < compacted &&
            watch->offered + 1 < compacted)
            return;
    fail_revision(checks, watch, "it is cancelled for a compaction at", compacted,
                  "a compaction that has taken its next revision");
}
