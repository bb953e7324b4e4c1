/* SPDX-License-Identifier: MIT */
/* replica_marks.c -- see replica_marks.h. */
#include "replica_marks.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "directory.h"
#include "sentence.h"

#define STARTED_NAME "started"
#define STARTED_BYTES 17u
#define TRACE_ENDING "mark"
#define PREFIX_BYTES_MAX 200u

uint64_t started_store_read(const char *folder)
{
    struct store_error failure = {0};
    const struct directory directory = {fs_system(), folder, &failure};
    char text[STARTED_BYTES + 1] = "";
    uint8_t *data;
    size_t size;

    if (directory_read(&directory, STARTED_NAME, STARTED_BYTES, &data, &size) != 0)
        return 0;
    if (size == STARTED_BYTES)
        memcpy(text, data, size);
    free(data);
    return strtoull(text, NULL, 16);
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

/* ---- traces ---- */

struct trace_place {
    char folder[PATH_MAX];
    const char *prefix;
    struct store_error failure;
    struct directory directory;
    bool has_trace;
};

static int trace_place_init(struct trace_place *place, const char *traces, char *error_text)
{
    const char *slash = strrchr(traces, '/');

    if (slash == NULL || slash[1] == '\0' || strlen(slash + 1) > PREFIX_BYTES_MAX ||
        strlen(traces) >= sizeof(place->folder))
        return sentence_fail(
            error_text, DECREE_INVALID,
            "--store-traces needs a folder and the beginning of a name, such as /backups/db-, not '%.200s'",
            traces);
    *place = (struct trace_place){.prefix = slash + 1,
                                  .directory = {fs_system(), place->folder, &place->failure}};
    memcpy(place->folder, traces, slash == traces ? 1 : (size_t)(slash - traces));
    if (directory_check_path(&place->directory) != 0)
        return sentence_fail(error_text, DECREE_INVALID, "--store-traces: %s", place->failure.text);
    return 0;
}

static int trace_place_visit(void *context, const char *name)
{
    struct trace_place *place = context;

    if (strncmp(name, place->prefix, strlen(place->prefix)) == 0)
        place->has_trace = true;
    return 0;
}

int store_trace_find(const char *traces, bool *ret_exists, char *error_text)
{
    struct trace_place place = {.prefix = ""};
    int error = trace_place_init(&place, traces, error_text);

    if (error != 0)
        return error;
    error = directory_list(&place.directory, trace_place_visit, &place);
    if (error != 0)
        return sentence_fail(error_text, error, "--store-traces: %s", place.failure.text);
    *ret_exists = place.has_trace;
    return 0;
}

int store_trace_make(const char *traces, char *error_text)
{
    char name[PREFIX_BYTES_MAX + sizeof(TRACE_ENDING)];
    struct trace_place place = {.prefix = ""};
    int error = trace_place_init(&place, traces, error_text);

    if (error != 0)
        return error;
    (void)snprintf(name, sizeof(name), "%s" TRACE_ENDING, place.prefix);
    error = directory_replace(&place.directory, name, "", 0);
    return error == 0 ? 0
                      : sentence_fail(error_text, error, "--store-traces: %s", place.failure.text);
}
