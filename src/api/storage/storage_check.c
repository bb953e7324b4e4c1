/* SPDX-License-Identifier: MIT */
/* storage_check.c -- decree_storage_check(): makes the same calls on a storage and on a model, and compares them.
 *
 * Each round has these steps:
 *
 *     1. Make random calls. The storage must give the same results as the model.
 *     2. Close the storage, cut the power in most rounds, and open the storage again.
 *     3. Check that the model allows the files that remain.
 *     4. Sync these files, and copy them into the model for the next round.
 *
 * If the storage uses the simulated disk, the power also fails within its calls, and within its open.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "byte_buffer.h"
#include "power_disk.h"
#include "sentence.h"
#include "storage_fs.h"

#define ROUNDS_DEFAULT 500u
/* A round of the check makes at most this many random calls on the storage. */
#define CALLS_MAX 12u
#define SMALL_BYTES_MAX 3000u
/* Once a file has this size, the check overwrites its beginning instead of appending to it. */
#define SMALL_FILE_BYTES 20000u
#define LARGE_WRITES 16u
#define LARGE_OVERWRITES 8u
#define MANY_FILES 40u
#define TRACE_BYTES 4000u

static const char *const NAMES[] = {
    "members", "members.new", "0000000001.journal", "0000000002.journal",
    "0123456789.with.the.longest.name.that.a.storage.must.take.63.ok"};
#define NAME_COUNT (sizeof(NAMES) / sizeof(NAMES[0]))

struct check {
    struct decree_storage_trial trial;
    struct prng prng;
    struct power_disk disk, model;
    /* The storage under test is `storage`. `beneath` is the simulated disk that it may use, and
     * `expected` is the model. */
    struct decree_storage beneath, expected, storage;
    bool is_open;
    uint32_t round;
    int error; /* The check ends when this is not 0. */
    char text[SENTENCE_BYTES];
    char trace[TRACE_BYTES]; /* the recent calls, for the text of a failure */
    uint8_t data[STORAGE_WRITE_BYTES_MAX], wanted[STORAGE_WRITE_BYTES_MAX];
};

__attribute__((format(printf, 2, 3))) static void check_note(struct check *check,
                                                             const char *format, ...)
{
    size_t used = strlen(check->trace);
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(check->trace + used, sizeof(check->trace) - used, format, arguments);
    va_end(arguments);
}

__attribute__((format(printf, 3, 4))) static void check_fail(struct check *check, int error,
                                                             const char *format, ...)
{
    va_list arguments;

    if (check->error != 0)
        return;
    check->error = error;
    va_start(arguments, format);
    (void)vsnprintf(check->text, sizeof(check->text), format, arguments);
    va_end(arguments);
}

static bool check_goes_on(const struct check *check)
{
    return check->error == 0 && !check->disk.is_off;
}

/*
 * Returns true if the call has succeeded. A failure ends the check, unless the power has failed
 * during the call.
 */
static bool check_result(struct check *check, int result, const char *function, const char *name)
{
    if (result != 0 && !check->disk.is_off)
        check_fail(check, DECREE_CONFLICT, "%s(%s) has returned %d instead of 0", function, name,
                   result);
    return result == 0;
}

/* ---- calls that go to both the storage and the model; a change that the power has interrupted may
 * have happened ---- */

static void both_create(struct check *check, const char *name)
{
    if (!check_goes_on(check))
        return;
    check_note(check, "\n  create(%s)", name);
    (void)check_result(check, check->storage.create(check->storage.context, name), "create", name);
    (void)check->expected.create(&check->model, name);
}

static void both_write(struct check *check, const char *name, uint64_t offset, size_t size)
{
    bool is_zeros = prng_below(&check->prng, 8) == 0;

    if (!check_goes_on(check))
        return;
    for (size_t at = 0; at < size; at += sizeof(uint64_t)) {
        uint64_t number = is_zeros ? 0 : prng_next(&check->prng);

        memcpy(check->data + at, &number, sizeof(number));
    }
    check_note(check, "\n  write(%s, offset %" PRIu64 ", size %zu)", name, offset, size);
    (void)check->expected.write(&check->model, name, offset, check->data, size);
    (void)check_result(
        check, check->storage.write(check->storage.context, name, offset, check->data, size),
        "write", name);
    /* Overwrite the buffer, to detect a storage that has kept a pointer to it instead of a copy. */
    memset(check->data, 0xee, size);
}

static void both_sync(struct check *check, const char *name)
{
    const char *shown = name == NULL ? "NULL" : name;

    if (!check_goes_on(check))
        return;
    check_note(check, "\n  sync(%s)", shown);
    if (check_result(check, check->storage.sync(check->storage.context, name), "sync", shown))
        (void)check->expected.sync(&check->model, name);
}

static void both_rename(struct check *check, const char *from, const char *to)
{
    if (!check_goes_on(check))
        return;
    check_note(check, "\n  rename(%s, %s)", from, to);
    (void)check_result(check, check->storage.rename(check->storage.context, from, to), "rename",
                       from);
    (void)check->expected.rename(&check->model, from, to);
}

static void both_remove(struct check *check, const char *name)
{
    if (!check_goes_on(check))
        return;
    check_note(check, "\n  remove(%s)", name);
    (void)check_result(check, check->storage.remove(check->storage.context, name), "remove", name);
    (void)check->expected.remove(&check->model, name);
}

/* ---- comparing ---- */

static void compare_bytes(struct check *check, const char *name, uint64_t offset, size_t size)
{
    if (!check_goes_on(check) || size == 0)
        return;
    (void)check->expected.read(&check->model, name, offset, check->wanted, size);
    if (check_result(check,
                     check->storage.read(check->storage.context, name, offset, check->data, size),
                     "read", name) &&
        memcmp(check->data, check->wanted, size) != 0)
        check_fail(check, DECREE_CONFLICT,
                   "read(%s, offset %" PRIu64 ", size %zu) has other bytes than were written", name,
                   offset, size);
}

/* Checks that the storage and the model agree on a file's size and a random part of it, or that
 * both lack it. */
static void compare_file(struct check *check, const char *name)
{
    uint64_t wanted = 0, bytes = 0, offset;
    bool exists = check->expected.size(&check->model, name, &wanted) == 0;
    int result;

    if (!check_goes_on(check))
        return;
    result = check->storage.size(check->storage.context, name, &bytes);
    if (!exists && result != -ENOENT && result != ENOENT && !check->disk.is_off)
        check_fail(check, DECREE_CONFLICT,
                   "size(%s) has returned %d for a missing file, instead of -ENOENT", name, result);
    if (!exists || !check_result(check, result, "size", name))
        return;
    if (bytes != wanted)
        check_fail(check, DECREE_CONFLICT, "size(%s) is %" PRIu64 " instead of %" PRIu64, name,
                   bytes, wanted);
    offset = prng_below(&check->prng, 2) == 0 ? 0 : prng_below(&check->prng, wanted + 1);
    compare_bytes(check, name, offset,
                  wanted - offset < sizeof(check->data) ? (size_t)(wanted - offset)
                                                        : sizeof(check->data));
}

static void note_padded_name(void *argument, const char *name)
{
    char padded[STORAGE_NAME_BYTES] = "";

    (void)snprintf(padded, sizeof(padded), "%s", name);
    byte_buffer_append(argument, padded, sizeof(padded));
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* Returns the names of the storage's files, sorted, with STORAGE_NAME_BYTES for each. The caller
 * releases them. */
static struct byte_buffer list_names(struct check *check, const struct decree_storage *storage)
{
    struct byte_buffer names = {0};

    if (!check_result(check, storage->list(storage->context, note_padded_name, &names), "list", ""))
        names.size = 0;
    if (names.failed)
        check_fail(check, DECREE_NOMEM, "out of memory");
    if (names.size > 0)
        qsort(names.data, names.size / STORAGE_NAME_BYTES, STORAGE_NAME_BYTES, compare_names);
    return names;
}

static void compare_lists(struct check *check)
{
    struct byte_buffer wanted = list_names(check, &check->expected),
                       names = list_names(check, &check->storage);

    if (check_goes_on(check) &&
        (names.size != wanted.size ||
         (names.size > 0 && memcmp(names.data, wanted.data, names.size) != 0)))
        check_fail(check, DECREE_CONFLICT,
                   "list() has %zu names, which are not those of the %zu files",
                   names.size / STORAGE_NAME_BYTES, wanted.size / STORAGE_NAME_BYTES);
    byte_buffer_release(&names);
    byte_buffer_release(&wanted);
}

/* ---- random calls ---- */

static void call_randomly(struct check *check)
{
    struct prng *prng = &check->prng;
    uint64_t place = prng_below(prng, NAME_COUNT), bytes = 0, kind = prng_below(prng, 12);
    const char *name = NAMES[place],
               *other = NAMES[(place + 1 + prng_below(prng, NAME_COUNT - 1)) % NAME_COUNT];
    size_t size = 1 + (size_t)prng_below(prng, prng_below(prng, 2) == 0 ? 64 : SMALL_BYTES_MAX);

    if (check->expected.size(&check->model, name, &bytes) != 0)
        both_create(check, name);
    if (kind < 3 || kind > 9)
        both_write(check, name, bytes < SMALL_FILE_BYTES ? bytes : 0, size);
    else if (kind < 6)
        both_write(check, name, prng_below(prng, bytes + 1), size);
    if (kind % 2 == 1 || kind > 9)
        both_sync(check, name);
    if (kind == 6 || kind > 9)
        both_rename(check, name, other);
    if (kind == 8)
        both_remove(check, name);
    if (prng_below(prng, 3) == 0)
        both_sync(check, NULL);
    compare_file(check, name);
    compare_file(check, other);
    if (check_goes_on(check))
        compare_lists(check);
}

/* ---- restarts ---- */

static void check_close(struct check *check)
{
    if (check->is_open)
        check->trial.close(check->trial.context, &check->storage);
    check->is_open = false;
}

static void check_open(struct check *check)
{
    struct decree_storage given = {};
    char why[SENTENCE_BYTES];

    check->is_open = check_result(
        check, check->trial.open(check->trial.context, &check->beneath, &given), "open", "");
    if (check->is_open && storage_copy_in(&check->storage, &given, why) != 0) {
        check->storage = given;
        check_fail(check, DECREE_INVALID, "%s", why);
    }
}

static void cut_power(struct check *check)
{
    check_note(check,
               check->disk.is_off ? "\n  the power fails during this call" : "\n  the power fails");
    check->disk.is_off = true;
    check_close(check);
    power_disk_cut(&check->disk, &check->prng);
    if (check->trial.cut_power != NULL)
        check->trial.cut_power(check->trial.context, prng_next(&check->prng));
}

static void restart(struct check *check, bool with_cut)
{
    if (with_cut || check->disk.is_off)
        cut_power(check);
    check->disk.fuse = 0;
    check_close(check);
    check_note(check, "\n  open");
    if (with_cut && prng_below(&check->prng, 4) == 0)
        check->disk.fuse = 1 + (uint32_t)prng_below(&check->prng, 8);
    check_open(check);
    check->disk.fuse = 0;
    if (!check->disk.is_off)
        return;
    cut_power(check);
    check_note(check, "\n  open");
    check_open(check);
}

static void copy_file(struct check *check, const char *name, const struct decree_storage *copy)
{
    const struct decree_storage *storage = &check->storage;
    uint64_t bytes = 0;

    if (copy->create(copy->context, name) == -EEXIST)
        check_fail(check, DECREE_CONFLICT, "list() has the name %s twice", name);
    if (check_result(check, storage->size(storage->context, name, &bytes), "size", name) &&
        bytes > (LARGE_WRITES + 1) * sizeof(check->data))
        check_fail(check, DECREE_CONFLICT, "%s has %" PRIu64 " bytes, more than were ever written",
                   name, bytes);
    for (uint64_t at = 0; check->error == 0 && at < bytes; at += sizeof(check->data)) {
        size_t size = bytes - at < sizeof(check->data) ? (size_t)(bytes - at) : sizeof(check->data);

        if (check_result(check, storage->read(storage->context, name, at, check->data, size),
                         "read", name))
            (void)copy->write(copy->context, name, at, check->data, size);
    }
}

/* Checks that the model allows the files that a restart has left. They then replace the model's
 * files, and are synced. */
static void judge_files(struct check *check)
{
    struct byte_buffer names = list_names(check, &check->storage);
    struct power_disk found = {.fuse = 0};
    struct decree_storage copy = power_disk_storage(&found);
    char why[SENTENCE_BYTES];

    for (size_t at = 0; check->error == 0 && at < names.size; at += STORAGE_NAME_BYTES)
        copy_file(check, (const char *)names.data + at, &copy);
    if (found.lacks_memory || check->model.lacks_memory || check->disk.lacks_memory)
        check_fail(check, DECREE_NOMEM, "out of memory");
    if (check->error == 0 && !power_disk_allows(&check->model, &found, why))
        check_fail(check, DECREE_CONFLICT, "after the restart, %s", why);
    power_disk_release(&check->model);
    check->model = found;
    if (check->error == 0)
        check->trace[0] = '\0';
    for (size_t at = 0; at < names.size; at += STORAGE_NAME_BYTES)
        both_sync(check, (const char *)names.data + at);
    both_sync(check, NULL);
    byte_buffer_release(&names);
}

static void run_round(struct check *check)
{
    bool with_cut = !check->trial.without_power_cuts && prng_below(&check->prng, 4) != 0;

    if (with_cut && prng_below(&check->prng, 2) == 0)
        check->disk.fuse = 1 + (uint32_t)prng_below(&check->prng, 3 * (uint64_t)CALLS_MAX);
    for (uint64_t left = prng_below(&check->prng, CALLS_MAX + 1); left > 0 && check_goes_on(check);
         left--)
        call_randomly(check);
    if (check->error == 0)
        restart(check, with_cut);
    if (check->error == 0)
        judge_files(check);
}

/* ---- the whole check ---- */

static void remove_all(struct check *check)
{
    struct byte_buffer names = list_names(check, &check->expected);

    for (size_t at = 0; at < names.size; at += STORAGE_NAME_BYTES)
        both_remove(check, (const char *)names.data + at);
    both_sync(check, NULL);
    byte_buffer_release(&names);
}

/* Overwrites parts of a large file. The writes begin and end anywhere, so they cross the borders of
 * any blocks in which a storage may keep a file. */
static void overwrite_large_file(struct check *check, const char *name)
{
    const size_t most = sizeof(check->data);

    both_write(check, name, LARGE_WRITES * most, most - 1);
    for (unsigned i = 0; i < LARGE_OVERWRITES; i++) {
        uint64_t offset = prng_below(&check->prng, LARGE_WRITES * most);
        size_t size = (most >> i) - (size_t)prng_below(&check->prng, SMALL_BYTES_MAX);

        both_write(check, name, offset, size);
        compare_bytes(check, name, offset - offset % 7, size);
    }
}

/* Tries a file that is larger than those of the journal, and many files at once. */
static void run_large_round(struct check *check)
{
    char name[STORAGE_NAME_BYTES];

    remove_all(check);
    both_create(check, NAMES[0]);
    for (uint64_t i = 0; i < LARGE_WRITES; i++)
        both_write(check, NAMES[0], i * sizeof(check->data), sizeof(check->data));
    overwrite_large_file(check, NAMES[0]);
    both_sync(check, NAMES[0]);
    for (unsigned i = 1; i <= MANY_FILES; i++) {
        (void)snprintf(name, sizeof(name), "%010u.journal", i);
        both_create(check, name);
    }
    both_sync(check, NULL);
    if (check->error == 0)
        restart(check, !check->trial.without_power_cuts);
    if (check->error == 0)
        judge_files(check);
    remove_all(check);
}

/* Opens the storage, and refuses one that is not empty, because the test would destroy the files of
 * a member. */
static void begin(struct check *check)
{
    struct byte_buffer names = {0};

    check_open(check);
    if (check->error == 0)
        names = list_names(check, &check->storage);
    if (names.size > 0)
        check_fail(check, DECREE_INVALID,
                   "the storage has the file %s; the test needs an empty one",
                   (const char *)names.data);
    byte_buffer_release(&names);
}

static void run_check(struct check *check)
{
    uint32_t rounds = check->trial.rounds == 0 ? ROUNDS_DEFAULT : check->trial.rounds;

    prng_init(&check->prng, check->trial.seed);
    check->beneath = power_disk_storage(&check->disk);
    check->expected = power_disk_storage(&check->model);
    begin(check);
    while (check->error == 0 && check->round++ < rounds)
        run_round(check);
    if (check->error == 0)
        run_large_round(check);
    if (check->disk.changes == 0 && check->trial.cut_power == NULL &&
        !check->trial.without_power_cuts)
        check_fail(
            check, DECREE_INVALID,
            "the storage has passed all restarts, but the test cannot cut its power; let it use the argument "
            "disk, or set cut_power or without_power_cuts");
    check_close(check);
    power_disk_release(&check->disk);
    power_disk_release(&check->model);
}

static char *describe_failure(const struct check *check)
{
    size_t size = sizeof(check->text) + sizeof(check->trace) + 100;
    char *text = malloc(size);

    if (text != NULL && check->error == DECREE_CONFLICT)
        (void)snprintf(text, size, "%s\nseed %" PRIu64 ", round %" PRIu32 "; the last calls:%s",
                       check->text, check->trial.seed, check->round, check->trace);
    else if (text != NULL)
        (void)snprintf(text, size, "%s", check->text);
    return text;
}

int decree_storage_check(const struct decree_storage_trial *trial, char **ret_error_text)
{
    struct check *check = calloc(1, sizeof(*check));
    int error;

    if (check == NULL) {
        if (ret_error_text != NULL)
            *ret_error_text = NULL;
        return DECREE_NOMEM;
    }
    check->trial = *trial;
    if (check->trial.open == NULL || check->trial.close == NULL)
        check_fail(check, DECREE_INVALID, "the trial needs open and close");
    if (check->error == 0)
        run_check(check);
    error = check->error;
    if (error != 0 && ret_error_text != NULL)
        *ret_error_text = describe_failure(check);
    free(check);
    return error;
}
