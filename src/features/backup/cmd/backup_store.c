/* SPDX-License-Identifier: MIT */
/* backup_store.c -- see backup_store.h. */
#include "backup_store.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdarg.h>

#include <decree/error.h>
#include <uv.h>

#include "backup_text.h"
#include "kv_auth.h"
#include "os.h"

/* A command waits this long for `decree backup --follow` to write and confirm a very recent moment
 * that the user has asked for. */
#define AWAIT_MS 3000
#define AWAIT_STEP_MS 500

static pthread_mutex_t one_store = PTHREAD_MUTEX_INITIALIZER;

/* ---- finding the moment ---- */

__attribute__((format(printf, 2, 3))) static void sentence_add(char *error_text, const char *format,
                                                               ...)
{
    size_t size = strlen(error_text);
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(error_text + size, SENTENCE_BYTES - size, format, arguments);
    va_end(arguments);
}

static void add_nearest_times(const struct backup_moments *moments, char *error_text)
{
    const struct backup_place *nearest[2] = {NULL, NULL};
    int64_t wish_ms = moments->wish.time_ms;

    for (size_t i = 0; i < moments->span_count; i++) {
        const struct backup_place *first = &moments->spans[i].first,
                                  *last = &moments->spans[i].last;

        if (last->time_ms < wish_ms && (nearest[0] == NULL || last->time_ms > nearest[0]->time_ms))
            nearest[0] = last;
        if (first->time_ms > wish_ms &&
            (nearest[1] == NULL || first->time_ms < nearest[1]->time_ms))
            nearest[1] = first;
    }
    for (size_t i = 0; i < 2; i++)
        if (nearest[i] != NULL)
            sentence_add(error_text, "\n  the nearest %s it: --to %s (revision %" PRId64 ")",
                         i == 0 ? "before" : "after", backup_time_text(nearest[i]->time_ms).text,
                         nearest[i]->revision);
}

static void add_nearest_revisions(const struct backup_moments *moments, char *error_text)
{
    int64_t before = 0, after = INT64_MAX, wish = moments->wish.revision;

    for (size_t i = 0; i < moments->chain_count; i++) {
        int64_t first = moments->chains[i].first_revision, last = moments->chains[i].last.revision;

        if (first == 0 || first > last)
            continue;
        before = last < wish && last > before ? last : before;
        after = first > wish && first < after ? first : after;
    }
    if (before > 0)
        sentence_add(error_text, "\n  the nearest before it: --to %" PRId64, before);
    if (after < INT64_MAX)
        sentence_add(error_text, "\n  the nearest after it: --to %" PRId64, after);
}

static int refuse_missing(struct backup_folder *folder, const char *to)
{
    const struct backup_moments *moments = &folder->moments;

    if (moments->span_count == 0)
        return sentence_fail(folder->error_text, DECREE_INVALID,
                             "'%.500s' has no complete backup; `decree backup --follow` makes one",
                             folder->path);
    (void)sentence_fail(
        folder->error_text, 0, "the backup does not have the moment %.100s",
        moments->wish.kind == WISH_TIME ? backup_time_text(moments->wish.time_ms).text : to);
    if (moments->wish.kind == WISH_TIME)
        add_nearest_times(moments, folder->error_text);
    else
        add_nearest_revisions(moments, folder->error_text);
    sentence_add(folder->error_text, "\n`decree backup list %.500s` shows all that it has",
                 folder->path);
    return DECREE_INVALID;
}

static int refuse_several(struct backup_folder *folder)
{
    const struct backup_moments *moments = &folder->moments;
    struct backup_moment moment;

    (void)sentence_fail(folder->error_text, 0,
                        "the backup has revision %" PRId64
                        " more than once, as after a restore of the cluster. Choose one:",
                        moments->wish.revision);
    for (size_t i = 0; i < moments->chain_count; i++) {
        if (!backup_moments_find(moments, i, &moment))
            continue;
        moment.is_settled = false;
        sentence_add(folder->error_text, "\n  --to %s (cluster %" PRIx64 ", about %s)",
                     backup_moment_text(&moment).text, moments->chains[i].owner.cluster_id,
                     backup_time_text(moment.place.time_ms).text);
    }
    return DECREE_INVALID;
}

/* Returns the number of chains of files (backup_moments.h) that contain the requested moment.
 * *ret_last is set to the moment in the last of them. */
static size_t count_moments(const struct backup_moments *moments, struct backup_moment *ret_last)
{
    struct backup_moment moment;
    size_t count = 0;

    for (size_t i = 0; i < moments->chain_count; i++) {
        if (!backup_moments_find(moments, i, &moment))
            continue;
        *ret_last = moment;
        count++;
    }
    return count;
}

static bool may_come_soon(const struct backup_folder *folder)
{
    const struct backup_moments *moments = &folder->moments;
    const struct backup_place *last;

    if (moments->span_count == 0 || moments->wish.kind == WISH_LATEST)
        return backup_folder_is_followed(folder);
    last = &moments->spans[moments->span_count - 1].last;
    return (moments->wish.time_ms > last->time_ms || moments->wish.revision > last->revision) &&
           backup_folder_is_followed(folder);
}

int backup_moment_latest(struct backup_folder *folder, struct backup_moment *ret_moment)
{
    struct backup_moment moment = {0};
    bool is_found = count_moments(&folder->moments, &moment) > 0;
    int error = backup_folder_check_end(folder, &moment);

    if (!is_found && error != DECREE_CORRUPT) {
        (void)refuse_missing(folder, "latest");
        return DECREE_NOT_FOUND;
    }
    if (error == 0)
        *ret_moment = moment;
    else if (is_found)
        sentence_add(folder->error_text, ". The last sound one is --to %s (%s)",
                     backup_moment_text(&moment).text, backup_time_text(moment.place.time_ms).text);
    return error;
}

/* Finds the moment that --to names. Returns NOT_FOUND if the backup lacks it. In that case `decree
 * backup --follow` may still add it. */
static int find_wish(struct backup_folder *folder, const char *to, struct backup_moment *ret_moment)
{
    size_t count;

    if (folder->moments.wish.kind == WISH_LATEST)
        return backup_moment_latest(folder, ret_moment);
    if (folder->moments.wish.kind == WISH_TIME && folder->moments.rival_revision != 0)
        return sentence_fail(
            folder->error_text, DECREE_INVALID,
            "the follower's clock was set back, and has shown this time twice. Choose --to %" PRId64
            " or --to %" PRId64,
            folder->moments.rival_revision, folder->moments.at_wish.revision);
    count = count_moments(&folder->moments, ret_moment);
    if (count > 0)
        return count == 1 ? 0 : refuse_several(folder);
    (void)refuse_missing(folder, to);
    return DECREE_NOT_FOUND;
}

int backup_moment_find(struct backup_folder *folder, const char *to,
                       struct backup_moment *ret_moment)
{
    const char *fault;

    to = to != NULL ? to : "latest";
    fault = backup_wish_parse(to, os_wall_ms(), &folder->moments.wish);
    if (fault != NULL)
        return sentence_fail(folder->error_text, DECREE_INVALID, "--to '%.100s': %s", to, fault);
    for (int waited_ms = 0;; waited_ms += AWAIT_STEP_MS) {
        int error = backup_folder_read(folder);

        if (error == 0)
            error = find_wish(folder, to, ret_moment);
        if (error != DECREE_NOT_FOUND)
            return error;
        if (waited_ms >= AWAIT_MS || !may_come_soon(folder))
            return DECREE_INVALID;
        uv_sleep(AWAIT_STEP_MS);
    }
}

/* ---- the store ---- */

static int load_base(struct backup_store *store, struct backup_folder *folder,
                     const struct backup_moment *moment, const char *near, bool drops_values)
{
    struct backup_path path = backup_path(folder->path, moment->base.file, BACKUP_SNAPSHOT);
    int error;

    (void)pthread_mutex_lock(&one_store);
    store->keeps_history = false;
    store->extras = (struct extras_replay){};
    store->drops_values = drops_values;
    error = (drops_values ? file_store_open_keys : file_store_open)(
        &store->file, path.text, near != NULL ? near : path.text, folder->error_text);
    if (error == 0 && kv_revision(store->file.kv) != moment->base.full.revision)
        error = sentence_fail(folder->error_text, DECREE_CORRUPT, "'%.500s' has another revision",
                              path.text);
    if (error != DECREE_CORRUPT && error != DECREE_INVALID)
        return error;
    sentence_add(
        folder->error_text,
        "\nFetch that file from a copy. Or move it away, and only moments with another snapshot remain");
    return DECREE_CORRUPT;
}

int backup_store_load(struct backup_store *store, struct backup_folder *folder,
                      const struct backup_moment *moment, const char *near)
{
    return load_base(store, folder, moment, near, false);
}

int backup_store_replay(struct backup_store *store, struct backup_folder *folder,
                        const struct backup_moment *moment)
{
    struct change_replay replay;
    uint64_t sum = 0;
    int error = 0;

    change_replay_begin(&replay, store->file.kv, moment->revision);
    replay.drops_values = store->drops_values;
    for (uint64_t number = moment->base.file; error == 0 && number <= moment->place.file;
         number++) {
        struct backup_reader reader;
        const char *fault = NULL;

        error = backup_folder_open_file(folder, number, &reader);
        if (error == 0)
            fault = backup_moment_replay(moment, &reader, number, &replay, &store->extras, &sum);
        error = backup_folder_close_file(folder, number, &reader, error);
        if (store->keeps_history)
            replay.compacted = -1;
        if (error == 0 && fault == NULL && number == moment->place.file)
            fault = change_replay_end(&replay, &store->stand_ins);
        if (error == 0 && fault != NULL)
            error = sentence_fail(folder->error_text, DECREE_CORRUPT,
                                  "'%.500s' cannot be replayed up to byte %" PRIu64 ": %s",
                                  backup_path(folder->path, number, BACKUP_CHANGES).text,
                                  reader.end, fault);
    }
    return error;
}

int backup_store_open(struct backup_store *store, struct backup_folder *folder,
                      const struct backup_moment *moment, const char *near)
{
    int error = backup_store_load(store, folder, moment, near);

    return error != 0 ? error : backup_store_replay(store, folder, moment);
}

void backup_store_close(struct backup_store *store)
{
    file_store_close(&store->file);
    extras_replay_release(&store->extras);
    (void)pthread_mutex_unlock(&one_store);
}

int64_t backup_store_extras_ms(const struct backup_store *store, const struct backup_folder *folder,
                               const struct backup_moment *moment)
{
    const struct snapshot_extras *saved = &store->file.extras;
    bool has_copy = store->extras.time_ms != 0;
    bool has_any = has_copy ? store->extras.complete.count > 0
                            : saved->has_registers || saved->has_log;

    if (!has_any && !folder->moments.follows_extras)
        return 0;
    return has_copy ? store->extras.time_ms : moment->base.time_ms;
}

int backup_store_try(struct backup_folder *folder, const struct backup_moment *moment,
                     int64_t *ret_extras_ms)
{
    struct backup_store store;
    int error = load_base(&store, folder, moment, NULL, true);

    if (error == 0)
        error = backup_store_replay(&store, folder, moment);
    if (error == 0 && ret_extras_ms != NULL)
        *ret_extras_ms = backup_store_extras_ms(&store, folder, moment);
    backup_store_close(&store);
    return error;
}

bool backup_store_ends_with_auth(struct backup_folder *folder)
{
    bool has_auth = false;
    int error = DECREE_NOT_FOUND;

    for (size_t i = folder->moments.base_count; error != 0 && !has_auth && i-- > 0;) {
        struct backup_moment moment = backup_moments_last_of(&folder->moments, i);
        struct backup_store store;

        error = load_base(&store, folder, &moment, nullptr, true);
        if (error == 0) {
            error = backup_store_replay(&store, folder, &moment);
            has_auth = kv_auth_is_enabled(store.file.kv);
        }
        backup_store_close(&store);
    }
    return has_auth;
}
