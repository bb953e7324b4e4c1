/* SPDX-License-Identifier: MIT */
/* etcd_folder.c -- opens the database and the log of a stopped etcd; see etcd_folder.h. */
#include "etcd_folder.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <decree/error.h>

#include "arithmetic.h"
#include "array.h"
#include "checksum.h"
#include "folder_layout.h"
#include "kv_build.h"
#include "sentence.h"

#define DIGITS 16u
#define HEX "0123456789abcdef"
/* The checksum in struct etcd_stamp covers this many bytes on each side of the end of etcd's
 * log. */
#define STAMP_BYTES UINT64_C(4096)

/* ---- names ---- */

struct name_search {
    const char *ending;
    struct etcd_names *names;
};

static int note_name(void *context, const char *name)
{
    const struct name_search *search = context;
    struct etcd_names *names = search->names;

    if (strspn(name, HEX) != DIGITS || name[DIGITS] != '-' ||
        strspn(name + DIGITS + 1, HEX) != DIGITS ||
        strcmp(name + 2 * (size_t)DIGITS + 1, search->ending) != 0)
        return 0;
    if (!ARRAY_RESERVE(names->items, names->capacity, names->count + 1, 8))
        return -ENOMEM;
    (void)snprintf(names->items[names->count++], ETCD_NAME_BYTES, "%s", name);
    return 0;
}

static int compare_names(const void *left, const void *right)
{
    return strcmp(left, right);
}

int etcd_folder_list(const char *path, const char *ending, struct etcd_names *names,
                     char *error_text)
{
    struct name_search search = {ending, names};
    int result = fs_system()->ops->list(fs_system(), path, note_name, &search);

    if (result != 0 && result != -ENOENT)
        return sentence_fail(error_text, result == -ENOMEM ? DECREE_NOMEM : DECREE_IO,
                             "cannot list %.1000s: %s", path, strerror(-result));
    if (names->count > 0)
        qsort(names->items, names->count, ETCD_NAME_BYTES, compare_names);
    return 0;
}

static int open_in(struct etcd_file *file, const char *folder, const char *name, char *error_text)
{
    char path[LAYOUT_PATH_BYTES + ETCD_NAME_BYTES];

    etcd_file_close(file);
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    return etcd_file_open(file, path, error_text);
}

int etcd_folder_explain(const struct etcd_folder *folder, const struct etcd_file *file, int error,
                        const char *reason, uint64_t at)
{
    if (error == DECREE_INVALID || error == DECREE_CORRUPT)
        return sentence_fail(folder->error_text, DECREE_CORRUPT,
                             "'%.500s' is damaged: %s, at byte %" PRIu64 "; %s", file->path,
                             error == DECREE_INVALID ? "it is no database of etcd" : reason, at,
                             folder->advice);
    if (error == DECREE_VERSION)
        return sentence_fail(folder->error_text, error,
                             "'%.500s' is a file of etcd that decree cannot read: %s", file->path,
                             reason);
    return error == DECREE_NOMEM ? sentence_explain(folder->error_text, error) : error;
}

/* ---- the database ---- */

int etcd_folder_lock(const char *snap, struct etcd_file *file, char *error_text)
{
    int error = open_in(file, snap, "db", error_text);

    if (error != 0 || etcd_file_lock(file))
        return error;
    return sentence_fail(error_text, DECREE_LOCKED,
                         "'%.500s' is in use by a running etcd; stop it first", file->path);
}

static int read_position(struct etcd_folder *folder)
{
    struct bolt bolt;
    int error = bolt_open(&bolt, etcd_file_port(&folder->database));

    if (error == 0)
        error = etcd_position_read(&bolt, &folder->position);
    return etcd_folder_explain(folder, &folder->database, error, bolt.reason, bolt.at);
}

/* Opens INDEX.snap.db instead of db if that is the newer database. This happens if etcd had
 * received a snapshot from its leader, but stopped before it replaced db with it. */
static int follow_snapshot(struct etcd_folder *folder)
{
    uint64_t index = etcd_wal_snapshot(&folder->wal), applied = folder->position.index;
    char name[ETCD_NAME_BYTES];
    int error;

    if (index <= applied)
        return 0;
    (void)snprintf(name, sizeof(name), "%016" PRIx64 ".snap.db", index);
    error = open_in(&folder->database, folder->snap, name, folder->error_text);
    if (error != 0 && access(folder->database.path, F_OK) != 0)
        return sentence_fail(folder->error_text, DECREE_CORRUPT,
                             "'%.500s/db' has the log up to entry %" PRIu64
                             ", but the member has had a snapshot of entry %" PRIu64
                             ", and %s is missing; %s",
                             folder->snap, applied, index, name, folder->advice);
    return error != 0 ? error : read_position(folder);
}

/* ---- the log ---- */

static int open_log_file(struct etcd_folder *folder, size_t number)
{
    if (folder->log_file.is_open && folder->log_file_number == number)
        return 0;
    folder->log_file_number = number;
    return open_in(&folder->log_file, folder->log, folder->log_names.items[number],
                   folder->error_text);
}

/* Keeps only the log files after the last gap in their numbers. etcd deletes old files, and needs
 * none from before a gap. */
static void drop_names_before_gap(struct etcd_names *names)
{
    size_t first = names->count - 1;

    while (first > 0 && strtoull(names->items[first - 1], NULL, 16) + 1 ==
                            strtoull(names->items[first], NULL, 16))
        first--;
    names->count -= first;
    memmove(names->items, names->items + first, names->count * ETCD_NAME_BYTES);
}

static int read_log(struct etcd_folder *folder)
{
    struct etcd_wal *wal = &folder->wal;
    int error = 0;

    drop_names_before_gap(&folder->log_names);
    etcd_wal_init(wal, folder->position.index);
    for (size_t i = 0; error == 0 && i < folder->log_names.count; i++) {
        error = open_log_file(folder, i);
        if (error == 0)
            error = etcd_wal_add(wal, etcd_file_port(&folder->log_file),
                                 i + 1 == folder->log_names.count);
    }
    return etcd_folder_explain(folder, &folder->log_file, error, wal->reason, wal->at);
}

/* Checks that etcd's log reaches the last entry that the database has applied, and has no gap
 * after it. Otherwise nobody can tell whether the database has all writes. */
static int check_log_meets_database(const struct etcd_folder *folder)
{
    const struct etcd_wal *wal = &folder->wal;
    uint64_t index = folder->position.index;

    if (folder->drops_writes)
        return 0;
    if (wal->last.index < index)
        return sentence_fail(
            folder->error_text, DECREE_CORRUPT,
            "'%.500s' is damaged: it ends at byte %" PRIu64 " with entry %" PRIu64
            ", but the database has entry %" PRIu64
            ", so later writes may be lost; --drop-unapplied-writes takes the database as it is",
            folder->log_file.path, wal->at, wal->last.index, index);
    if (wal->first_index > index + 1)
        return sentence_fail(
            folder->error_text, DECREE_CORRUPT,
            "the log in '%.500s' begins with entry %" PRIu64
            ", but the database ends with entry %" PRIu64
            ", so writes may be lost; --drop-unapplied-writes takes the database as it is",
            folder->log, wal->first_index, index);
    return 0;
}

int etcd_folder_open(struct etcd_folder *folder)
{
    int error = etcd_folder_lock(folder->snap, &folder->database, folder->error_text);

    if (error == DECREE_IO && access(folder->database.path, F_OK) != 0 && errno == ENOENT)
        return sentence_fail(
            folder->error_text, DECREE_IDENTITY,
            "%.500s has a log of etcd, but the database %.500s is missing; put it back, or remove the log to begin anew",
            folder->log, folder->database.path);
    if (error == 0)
        error = read_position(folder);
    if (error == 0)
        error = etcd_folder_list(folder->log, ".wal", &folder->log_names, folder->error_text);
    if (error == 0 && folder->log_names.count == 0)
        return sentence_fail(
            folder->error_text, DECREE_IDENTITY,
            "%.500s is a database of etcd, but %.500s has no log; give etcd's --wal-dir, or use `decree snapshot restore` on the database",
            folder->database.path, folder->log);
    if (error == 0)
        error = read_log(folder);
    if (error == 0)
        error = follow_snapshot(folder);
    return error != 0 ? error : check_log_meets_database(folder);
}

void etcd_folder_close(struct etcd_folder *folder)
{
    etcd_file_close(&folder->database);
    etcd_file_close(&folder->log_file);
    etcd_wal_release(&folder->wal);
    free(folder->log_names.items);
}

static int read_payload(void *context, const struct etcd_wal_entry *entry,
                        struct kv_bytes *ret_payload)
{
    struct etcd_folder *folder = context;
    int error = open_log_file(folder, entry->file);

    ret_payload->size = entry->size;
    return error != 0
               ? error
               : etcd_file_see(&folder->log_file, entry->at, entry->size, &ret_payload->data);
}

struct etcd_payloads etcd_folder_payloads(struct etcd_folder *folder)
{
    return (struct etcd_payloads){folder, read_payload};
}

int etcd_folder_count_missing(struct etcd_folder *folder, struct kv *kv, struct etcd_tail *ret_tail)
{
    const struct etcd_tail_options options = {
        .wal = &folder->wal,
        .payloads = etcd_folder_payloads(folder),
        .seems_closed = !folder_has_ending(folder->log, ".tmp"),
        .position = folder->position,
        .kv = kv};
    int error;

    if (etcd_tail_needs_keys(&options) && !kv_build_skipped_index(kv))
        return sentence_fail(folder->error_text, DECREE_IO,
                             "cannot read a new slab file; check the disk, and try again");
    error = etcd_tail_count(&options, ret_tail);
    if (error == DECREE_NOMEM)
        return sentence_explain(folder->error_text, error);
    return error;
}

/* ---- stamps ---- */

static uint64_t stamp_of_log(const char *log, const char *name, uint64_t end)
{
    uint64_t first = end - min_u64(end, STAMP_BYTES), sum = checksum(name, strlen(name), 0);
    char ignored[SENTENCE_BYTES];
    struct etcd_file file = {.is_open = false};
    const uint8_t *data;

    if (open_in(&file, log, name, ignored) != 0) {
        sum = 0;
    } else if (file.size > first) {
        size_t size = (size_t)(min_u64(file.size, end + STAMP_BYTES) - first);

        if (etcd_file_see(&file, first, size, &data) != 0)
            size = 0;
        /* Ignore zeros at the end, because copies of a file may differ in their unused space. */
        while (size > 0 && data[size - 1] == 0)
            size--;
        sum = size > 0 ? checksum(data, size, sum) : sum;
    }
    etcd_file_close(&file);
    return sum;
}

void etcd_stamp_take(const char *snap, const char *log, struct etcd_stamp *stamp)
{
    char ignored[SENTENCE_BYTES];
    struct etcd_names names = {.count = 0};
    struct etcd_file file = {.is_open = false};
    struct etcd_position position;
    struct bolt bolt;

    stamp->log = stamp->database = 0;
    if (etcd_folder_list(log, ".wal", &names, ignored) == 0 && names.count > 0)
        stamp->log = stamp_of_log(log, names.items[names.count - 1], stamp->log_end);
    free(names.items);
    if (open_in(&file, snap, "db", ignored) == 0 && bolt_open(&bolt, etcd_file_port(&file)) == 0 &&
        etcd_position_read(&bolt, &position) == 0)
        stamp->database = position.index + 1;
    etcd_file_close(&file);
}
