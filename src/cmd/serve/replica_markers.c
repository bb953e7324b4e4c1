/* SPDX-License-Identifier: MIT */
/* replica_markers.c -- reads and writes the files in which --auto-join remembers earlier starts;
 * see replica_markers.h. */
#include "replica_markers.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "directory.h"
#include "environment.h"
#include "sentence.h"
#include "text_number.h"

#define STARTED_NAME "started"
#define STARTED_BYTES 17u
#define AWAITED_NAME "awaited"
#define HAD_VARIABLE "DECREE_HAD_REPLICAS_"
#define TRACE_ENDING "mark"
#define PREFIX_BYTES_MAX 200u

/* Returns the number in a file of at most STARTED_BYTES. Returns 0 if no line end follows the
 * number. */
static uint64_t marker_read(const char *folder, const char *name, int base)
{
    struct store_error failure = {0};
    const struct directory directory = {fs_system(), folder, &failure};
    char text[STARTED_BYTES + 1] = "", *end;
    uint64_t number;
    uint8_t *data;
    size_t size;

    if (directory_read(&directory, name, STARTED_BYTES, &data, &size) != 0)
        return 0;
    if (size > 0)
        memcpy(text, data, size);
    free(data);
    number = strtoull(text, &end, base);
    return *end == '\n' ? number : 0;
}

uint64_t started_store_read(const char *folder)
{
    return marker_read(folder, STARTED_NAME, 16);
}

uint32_t awaited_replicas_read(const char *folder)
{
    uint64_t count = marker_read(folder, AWAITED_NAME, 10);

    return count <= DECREE_MEMBERS_MAX ? (uint32_t)count : 0;
}

void awaited_replicas_write(const char *folder, uint32_t count)
{
    struct store_error failure = {0};
    const struct directory directory = {fs_system(), folder, &failure};
    char text[STARTED_BYTES];
    size_t size = (size_t)snprintf(text, sizeof(text), "%" PRIu32 "\n", count);

    if (directory_replace(&directory, AWAITED_NAME, text, size) != 0)
        fprintf(stderr, "warning: %s, so do not lower --replicas before the store has begun\n",
                failure.text);
}

void started_store_write(const char *folder, uint64_t identity, const struct logger *logger)
{
    struct store_error failure = {0};
    const struct directory directory = {fs_system(), folder, &failure};
    char text[STARTED_BYTES + 1];

    (void)snprintf(text, sizeof(text), "%016" PRIx64 "\n", identity);
    if (directory_replace(&directory, STARTED_NAME, text, STARTED_BYTES) != 0)
        log_warn(logger, "start_not_recorded",
                 "error=\"%s\" hint=\"the next start waits for all replicas again\"", failure.text);
}

/* ---- files with a given beginning ---- */

struct place {
    char folder[PATH_MAX];
    const char *prefix;
    struct store_error failure;
    struct directory directory;
    bool has_trace;
    int error; /* If this is not 0, place_make() has failed and written error_text. */
    char *error_text;
};

static int place_init(struct place *place, const char *beginning, char *error_text)
{
    const char *slash = strrchr(beginning, '/');

    if (slash == NULL || slash[1] == '\0' || strlen(slash + 1) > PREFIX_BYTES_MAX ||
        strlen(beginning) >= sizeof(place->folder))
        return sentence_fail(
            error_text, DECREE_INVALID,
            "'%.200s' must be a folder and the beginning of a name, such as /backups/db-",
            beginning);
    *place = (struct place){.prefix = slash + 1,
                            .error_text = error_text,
                            .directory = {fs_system(), place->folder, &place->failure}};
    memcpy(place->folder, beginning, slash == beginning ? 1 : (size_t)(slash - beginning));
    if (directory_check_path(&place->directory) != 0)
        return sentence_fail(error_text, DECREE_INVALID, "%s", place->failure.text);
    return 0;
}

/* Calls `visit` with each name in the folder, until it fails. */
static int place_list(struct place *place, int (*visit)(void *context, const char *name))
{
    int error = directory_list(&place->directory, visit, place);

    if (place->error != 0 || error == 0)
        return place->error;
    return sentence_fail(place->error_text, error, "%s", place->failure.text);
}

/* Creates an empty file unless the name exists, and syncs it. It cannot use directory.h, because
 * the names of backups are too long for those functions. */
static int place_make(struct place *place, const char *stem, const char *ending)
{
    char name[NAME_MAX + sizeof(BACKUP_KEEP_ENDING)];
    int folder = open(place->folder, O_RDONLY | O_CLOEXEC), file;

    (void)snprintf(name, sizeof(name), "%s%s", stem, ending);
    file = folder < 0 ? -1 : openat(folder, name, O_RDONLY | O_CREAT | O_CLOEXEC, 0640);
    if (file < 0 || fsync(file) != 0 || (fsync(folder) != 0 && errno != EINVAL))
        place->error = sentence_fail(place->error_text, DECREE_IO, "cannot make %.500s/%s: %s",
                                     place->folder, name, strerror(errno));
    if (file >= 0)
        close(file);
    if (folder >= 0)
        close(folder);
    return place->error;
}

static bool name_ends_with(const char *name, const char *ending)
{
    size_t size = strlen(name);

    return size >= strlen(ending) && strcmp(name + size - strlen(ending), ending) == 0;
}

/* Returns true if the file's name begins with place->prefix. A name that ends with ".part" does not
 * count, because even a backup that finds no store leaves such a file. */
static bool place_has(const struct place *place, const char *name)
{
    return strncmp(name, place->prefix, strlen(place->prefix)) == 0 &&
           !name_ends_with(name, ".part");
}

static int place_note_trace(void *context, const char *name)
{
    struct place *place = context;

    place->has_trace = place->has_trace || place_has(place, name);
    return 0;
}

static int request_trace_find(const char *beginning, bool *ret_exists, char *error_text)
{
    struct place place = {.prefix = ""};
    int error = place_init(&place, beginning, error_text);

    if (error == 0)
        error = place_list(&place, place_note_trace);
    if (error == 0)
        *ret_exists = place.has_trace;
    return error;
}

int request_check(const char *once, bool *ret_is_over, char *error_text)
{
    const struct {
        const char *beginning;
        bool must_exist;
        const char *finding;
    } rules[] = {
        {once, false, "show that it was done before"},
        {environment_setting("DECREE_UNLESS"), false, "show that this request is outdated"},
        {environment_setting("DECREE_ONLY_IF"), true, "are missing, so this request is outdated"}};
    bool is_over = false;

    for (size_t i = 0; i < sizeof(rules) / sizeof(rules[0]) && !is_over; i++) {
        bool exists = false;
        int error;

        if (rules[i].beginning == NULL)
            continue;
        error = request_trace_find(rules[i].beginning, &exists, error_text);
        if (error != 0)
            return error;
        is_over = exists != rules[i].must_exist;
        if (is_over)
            fprintf(stderr, "Nothing is done, because the files %s* %s.\n", rules[i].beginning,
                    rules[i].finding);
    }
    *ret_is_over = is_over;
    return 0;
}

uint32_t request_awaited_replicas(uint32_t count)
{
    for (uint32_t had = DECREE_MEMBERS_MAX; had > count; had--) {
        char name[sizeof(HAD_VARIABLE) + 10];

        (void)snprintf(name, sizeof(name), HAD_VARIABLE "%" PRIu32, had);
        if (environment_setting(name) == NULL)
            continue;
        fprintf(
            stderr,
            "There have been %" PRIu32
            " replicas, and a new store begins only when they all answer. "
            "Run that many. If their volumes are deleted, you can instead repeat this without %s, "
            "which the Helm chart has in the Secret NAME-sizes.\n",
            had, name);
        return had;
    }
    return count;
}

int request_trace_make(const char *beginning, char *error_text)
{
    struct place place = {.prefix = ""};
    int error = place_init(&place, beginning, error_text);

    return error != 0 ? error : place_make(&place, place.prefix, TRACE_ENDING);
}

static int place_keep(void *context, const char *name)
{
    struct place *place = context;

    if (!place_has(place, name) || name_ends_with(name, BACKUP_KEEP_ENDING) ||
        name_ends_with(name, TRACE_ENDING))
        return 0;
    fprintf(stderr, "%s/%s is of an earlier store, and stays.\n", place->folder, name);
    return place_make(place, name, BACKUP_KEEP_ENDING);
}

int backups_keep(const char *beginning, char *error_text)
{
    struct place place = {.prefix = ""};
    int error = place_init(&place, beginning, error_text);

    return error != 0 ? error : place_list(&place, place_keep);
}

/* ---- repairs ---- */

int repair_markers_read(struct repair_markers *ret_markers, char *error_text)
{
    const char *once = environment_setting("DECREE_ONCE");
    const char *awaited = environment_setting("DECREE_WAIT_FOR_REPLICAS");
    bool is_done = false;
    int64_t count = 0;
    int error;

    if (awaited != NULL &&
        (!text_number_parse(awaited, &count) || count < 1 || count > DECREE_MEMBERS_MAX))
        return sentence_fail(error_text, DECREE_INVALID,
                             "DECREE_WAIT_FOR_REPLICAS must be a number from 1 to %u, not '%.100s'",
                             (unsigned)DECREE_MEMBERS_MAX, awaited);
    error = request_check(once, &is_done, error_text);
    if (error == 0)
        *ret_markers = (struct repair_markers){once, request_awaited_replicas((uint32_t)count),
                                               is_done};
    return error;
}

void repair_markers_write(const struct repair_markers *markers, const char *folder)
{
    struct store_error failure = {0};
    const struct directory directory = {fs_system(), folder, &failure};
    char text[SENTENCE_BYTES];

    if (markers->awaited != 0)
        awaited_replicas_write(folder, markers->awaited);
    if (markers->awaited == 0 && directory_remove(&directory, AWAITED_NAME) != 0)
        fprintf(stderr, "warning: %s, so the store waits for the replicas of an earlier repair\n",
                failure.text);
    if (markers->once != NULL && request_trace_make(markers->once, text) != 0)
        fprintf(stderr, "warning: %s, so the same command would act again\n", text);
}
