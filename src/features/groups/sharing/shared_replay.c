/* SPDX-License-Identifier: MIT */
/* shared_replay.c -- see shared_replay.h. */
#include "shared_replay.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdio.h>

#include "array.h"
#include "aside.h"
#include "directory.h"
#include "disk_journal_small.h"
#include "identity.h"
#include "salvage.h"
#include "shared_log.h"

struct found_entry {
    struct shared_entry entry;
    size_t order;
    struct decree_value *batch; /* This reference keeps the entry's bytes alive. */
};

struct replay {
    const struct replay_options *options;
    struct store_error *error;
    struct disk_journal *disk;
    /* Once all entries are read, they are sorted by key, and then by their order in the journal. */
    struct found_entry *entries;
    size_t count, capacity;
    bool is_damaged;
};

/* The state that the threads of a parallel replay share. They only read the struct replay. */
struct replay_round {
    const struct replay *replay;
    struct group_names names;
    atomic_size_t next;
    atomic_int result; /* the first error; the thread that sets it also writes the error's text */
};

struct record_pile {
    struct decree_record *records;
    uint32_t count, capacity;
};

/* ---- reading the shared journal ---- */

static void replay_forget(struct replay *replay)
{
    while (replay->count > 0)
        decree_value_unref(replay->entries[--replay->count].batch);
}

static int replay_take_batch(void *context, const struct decree_record *record)
{
    struct decree_value *batch = record->pvalue.command.value;
    struct replay *replay = context;
    struct shared_entry entry;
    struct reader reader;

    if (record->type != DECREE_RECORD_FOREIGN || batch == NULL)
        return 0;
    reader_init(&reader, batch->data, batch->size);
    while (reader_left(&reader) > 0) {
        if (!shared_entry_read(&reader, &entry))
            return replay->is_damaged ? 0 : DECREE_CORRUPT;
        if (entry.key == 0) {
            replay_forget(replay);
            continue;
        }
        if (!ARRAY_RESERVE(replay->entries, replay->capacity, replay->count + 1, 1024))
            return DECREE_NOMEM;
        replay->entries[replay->count] = (struct found_entry){entry, replay->count,
                                                              decree_value_ref(batch)};
        replay->count++;
    }
    return 0;
}

static int skip_contents(void *context, const uint8_t *data, size_t size, uint64_t bytes)
{
    (void)context, (void)data, (void)size, (void)bytes;
    return 0;
}

static int skip_record(void *context, const struct decree_record *record)
{
    (void)context, (void)record;
    return 0;
}

static int disk_read(struct disk_journal *disk, disk_journal_restore *restore, void *context,
                     struct store_error *error)
{
    uint64_t bytes;
    int result = disk_journal_load_checkpoint(disk, skip_contents, NULL, &bytes, error);

    return result != 0 ? result : disk_journal_recover(disk, restore, context, error);
}

static int replay_lock(struct replay *replay)
{
    struct disk_journal_options options = replay->options->shared;
    char token[IDENTITY_TEXT_MAX + 2];

    (void)snprintf(token, sizeof(token), "groups 1 %s", replay->options->token);
    options.fs = replay->options->folders->fs;
    options.directory = replay->options->folders->data_dir;
    options.cluster_token = token;
    options.member_name = replay->options->name;
    options.member_id = 1;
    return disk_journal_open(&replay->disk, &options, replay->error);
}

static int replay_set_aside(struct replay *replay)
{
    int result;

    log_warn(replay->options->logger,
             replay->error->system_errno != 0 ? "data_unreadable" : "data_damaged",
             "node=%s reason=\"%s\" action=\"all groups set their journals aside, keep the whole "
             "records, and get the rest from their peers\"",
             replay->options->name, replay->error->text);
    replay_forget(replay);
    result = salvage_set_all_aside(replay->disk, replay->error);
    disk_journal_close(replay->disk);
    replay->disk = NULL;
    if (result == 0)
        result = replay_lock(replay);
    return result != 0 ? result : disk_read(replay->disk, skip_record, NULL, replay->error);
}

static int compare_entries(const void *left, const void *right)
{
    const struct found_entry *a = left, *b = right;

    if (a->entry.key != b->entry.key)
        return a->entry.key < b->entry.key ? -1 : 1;
    return a->order < b->order ? -1 : a->order > b->order;
}

static int replay_read(struct replay *replay)
{
    const struct group_folders *folders = replay->options->folders;
    struct directory directory = {folders->fs, folders->data_dir, replay->error};
    struct aside_list aside = {.count = 0};
    struct salvage_summary summary;
    int result = disk_read(replay->disk, replay_take_batch, replay, replay->error);

    if (result == DECREE_CORRUPT)
        result = replay_set_aside(replay);
    if (result == 0)
        result = aside_find(&directory, &aside);
    free(aside.files);
    replay->is_damaged = aside.count > 0;
    if (result == 0 && replay->is_damaged)
        result = salvage_read(replay->disk, replay_take_batch, replay, &summary, replay->error);
    if (replay->count > 1)
        qsort(replay->entries, replay->count, sizeof(*replay->entries), compare_entries);
    return result;
}

/* ---- one group ---- */

/* Finds the range of replay->entries that must be replayed for the group with this key. An entry
 * without records, which a group writes when it closes, cancels all earlier entries of that group.
 * So the range begins after the last such entry. */
static void replay_find(const struct replay *replay, uint64_t key, size_t *ret_first,
                        size_t *ret_end)
{
    size_t first = 0, end = replay->count;

    while (first < end) {
        size_t middle = first + (end - first) / 2;

        if (replay->entries[middle].entry.key < key)
            first = middle + 1;
        else
            end = middle;
    }
    for (; end < replay->count && replay->entries[end].entry.key == key; end++)
        if (replay->entries[end].entry.count == 0)
            first = end + 1;
    *ret_first = first;
    *ret_end = end;
}

/* Adds to the list `pile` those records of a shared journal's entry whose lsn is above `after`.
 * Returns NOMEM when out of memory. */
static int pile_add(struct record_pile *pile, struct shared_entry entry, decree_lsn after)
{
    while (entry.count > 0 && entry.first + entry.count - 1 > after) {
        if (!ARRAY_RESERVE(pile->records, pile->capacity, pile->count + 1, 64) ||
            shared_entry_next(&entry, &pile->records[pile->count]) != 0)
            return DECREE_NOMEM;
        if (pile->records[pile->count].lsn > after)
            pile->count++;
        else
            decree_value_unref(pile->records[pile->count].pvalue.command.value);
    }
    return 0;
}

/* Moves a group's records from the shared journal to its own journal, `disk`. If `disk` is NULL
 * because it cannot be read, or if there is other damage, the group is marked as damaged instead.
 *
 * The move stops at the first gap in the lsns. The missing records have bypassed the shared journal
 * and did not reach the disk, so no later record was ever reported as durable. */
static int replay_move(struct replay *replay, const char *path, uint64_t key,
                       struct disk_journal *disk)
{
    decree_lsn last = disk == NULL ? 0 : disk_journal_written_lsn(disk);
    bool is_damaged = replay->is_damaged || disk == NULL;
    struct record_pile pile = {.count = 0};
    uint32_t following = 0;
    size_t first, end;
    int result = 0;

    replay_find(replay, key, &first, &end);
    for (size_t i = first; i < end && result == 0; i++) {
        assert(replay->entries != NULL);
        is_damaged = is_damaged || replay->entries[i].entry.own > last;
        result = pile_add(&pile, replay->entries[i].entry, last);
    }
    while (following < pile.count && pile.records[following].lsn == last + 1 + following)
        following++;
    if (result != 0)
        (void)store_error_set(replay->error, result, 0, "out of memory for the records of %s",
                              path);
    else if (is_damaged)
        result = disk_journal_condemn(replay->options->folders->fs, path, key, pile.records,
                                      pile.count, replay->error);
    else
        result = disk_journal_append(disk, pile.records, following, replay->error);
    while (pile.count > 0)
        decree_value_unref(pile.records[--pile.count].pvalue.command.value);
    free(pile.records);
    return result;
}

/* Returns true for errors that end the start of the whole process. Other errors concern only one group, whose start
 * reports them. */
static bool error_ends_replay(int error)
{
    return error == DECREE_IO || error == DECREE_NOMEM || error == DECREE_LOCKED;
}

/* Opens the group's own journal. The caller closes it, even after an error. */
static int replay_open_group(struct replay *replay, const char *path,
                             const struct identity *identity, struct disk_journal **ret_disk)
{
    struct disk_journal_options options = replay->options->own;
    int result;

    options.fs = replay->options->folders->fs;
    options.directory = path;
    options.cluster_token = identity->cluster_token;
    options.member_name = identity->member_name;
    options.member_id = identity->member_id;
    result = disk_journal_open(ret_disk, &options, replay->error);
    return result != 0 ? result : disk_read(*ret_disk, skip_record, NULL, replay->error);
}

static int replay_group(struct replay *replay, const char *name)
{
    const struct group_folders *folders = replay->options->folders;
    struct disk_journal *disk = NULL;
    struct identity identity;
    char path[FS_PATH_MAX];
    size_t first, end;
    int result;

    group_folder_path(folders, name, path);
    result = identity_read(folders->fs, path, &identity, replay->error);
    if (result != 0)
        return error_ends_replay(result)
                   ? result
                   : disk_journal_condemn(folders->fs, path, 0, NULL, 0, replay->error);
    replay_find(replay, identity.incarnation, &first, &end);
    if (first == end && !replay->is_damaged)
        return 0;
    result = replay_open_group(replay, path, &identity, &disk);
    if (!error_ends_replay(result))
        result = replay_move(replay, path, identity.incarnation, result == 0 ? disk : NULL);
    disk_journal_close(disk);
    return result;
}

/* Erases a group whose first open was interrupted. Its directory has neither a list of members nor
 * records, so nothing is lost. If it stayed, it would be listed as an existing group. But its
 * members are stored nowhere, so an open that does not repeat the first options would fail, or
 * found another group. */
static int replay_drop_unfinished(struct replay *replay, const char *name)
{
    const struct group_folders *folders = replay->options->folders;
    char path[FS_PATH_MAX];
    struct directory folder = {folders->fs, path, replay->error};
    struct disk_journal *disk = NULL;
    struct identity identity;
    bool has_members, is_unfinished;
    int result;

    group_folder_path(folders, name, path);
    result = directory_has(&folder, MEMBERS_NAME, &has_members);
    if (result != 0 || has_members)
        return result;
    result = identity_read(folders->fs, path, &identity, replay->error);
    if (result == 0 && identity.version == IDENTITY_VERSION)
        result = replay_open_group(replay, path, &identity, &disk);
    is_unfinished = result == 0 && disk != NULL && disk_journal_written_lsn(disk) == 0;
    disk_journal_close(disk);
    if (is_unfinished)
        result = disk_journal_erase(folders->fs, path, replay->error);
    return error_ends_replay(result) ? result : 0;
}

/* ---- all groups ---- */

static void replay_some(void *context)
{
    struct replay_round *round = context;
    struct replay own = *round->replay;
    struct store_error error = {.code = 0};
    int result = 0, none = 0;

    own.error = &error;
    for (size_t i; result == 0 && round->result == 0 && (i = round->next++) < round->names.count;)
        result = replay_group(&own, round->names.names[i]);
    if (result != 0 && atomic_compare_exchange_strong(&round->result, &none, result))
        *round->replay->error = error;
}

static int replay_groups(const struct replay *replay)
{
    struct replay_round round = {.replay = replay};
    int result = group_folders_list(replay->options->folders, &round.names, replay->error);

    if (result != 0)
        return result;
    if (replay->options->run_together != NULL && round.names.count > 1)
        replay->options->run_together(replay_some, &round);
    else
        replay_some(&round);
    free(round.names.names);
    return round.result;
}

/* If the shared journal is missing, this marks all groups as damaged. It must run before that
 * journal is opened, because opening creates a new one, which would hide the loss. */
static int replay_check_missing(struct replay *replay)
{
    const struct group_folders *folders = replay->options->folders;
    struct directory directory = {folders->fs, folders->data_dir, replay->error};
    bool has_identity;
    int result = directory_has(&directory, IDENTITY_NAME, &has_identity);

    replay->is_damaged = result == 0 && !has_identity;
    if (replay->is_damaged)
        result = replay_groups(replay);
    replay->is_damaged = false;
    return result;
}

static int replay_drop_all_unfinished(struct replay *replay)
{
    struct group_names names = {.count = 0};
    int result = group_folders_list(replay->options->folders, &names, replay->error);

    for (size_t i = 0; result == 0 && i < names.count; i++)
        result = replay_drop_unfinished(replay, names.names[i]);
    free(names.names);
    return result;
}

static int replay_void_all(struct replay *replay)
{
    uint8_t data[SHARED_VOID_BYTES];
    struct decree_value value = {.refs = 1, .size = sizeof(data), .data = data};
    struct decree_record record = {.lsn = disk_journal_written_lsn(replay->disk) + 1,
                                   .type = DECREE_RECORD_FOREIGN,
                                   .pvalue.command.value = &value};

    shared_entry_void_all(data);
    return disk_journal_append(replay->disk, &record, 1, replay->error);
}

int shared_replay(const struct replay_options *options, struct disk_journal **ret_disk,
                  struct store_error *ret_error)
{
    struct replay replay = {.options = options, .error = ret_error};
    int result = replay_check_missing(&replay);

    if (result == 0)
        result = replay_lock(&replay);
    if (result == 0)
        result = group_folders_tidy(options->folders, ret_error);
    if (result == 0)
        result = replay_read(&replay);
    if (result == 0 && (replay.count > 0 || replay.is_damaged))
        result = replay_groups(&replay);
    if (result == 0)
        result = replay_drop_all_unfinished(&replay);
    if (result == 0 && replay.is_damaged)
        salvage_delete(replay.disk);
    if (result == 0 && replay.count > 0)
        result = replay_void_all(&replay);
    replay_forget(&replay);
    free(replay.entries);
    if (result == DECREE_IO && store_errno_is_full(ret_error->system_errno) && replay.disk != NULL)
        result = DECREE_FULL;
    if (result == 0 || result == DECREE_FULL)
        *ret_disk = replay.disk;
    else
        disk_journal_close(replay.disk);
    return result;
}
