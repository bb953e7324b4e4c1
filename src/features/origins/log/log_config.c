/* SPDX-License-Identifier: MIT */
/* log_config.c -- reads a configuration in spaxos' JSON format. Each error names the place of the
 * mistake. */
#include "log_config.h"

#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include <jansson.h>

#include <decree/error.h>

#include "sentence.h"
#include "text_file.h"
#include "text_lookalike.h"
#include "text_number.h"

/* ---- the text ---- */

/* A person has written the file, so it may have comments, and commas before } and ]. */

/* Returns the size of the comment or the blanks at the start of the text. */
static size_t json_text_gap_size(const char *text)
{
    const char *end = strncmp(text, "/*", 2) == 0 ? strstr(text + 2, "*/") : NULL;

    if (text[0] == '#' || strncmp(text, "//", 2) == 0)
        return strcspn(text, "\n");
    return (size_t)((end != NULL ? end + 2 : text_skip_blanks(text)) - text);
}

static char *json_text_skip_string(char *at)
{
    for (at++; *at != '\0' && *at != '"'; at++)
        at += at[0] == '\\' && at[1] != '\0';
    return *at == '"' ? at + 1 : at;
}

/* Turns the text into strict JSON. Comments and trailing commas are overwritten with spaces, so
 * that errors keep their line numbers. It stops at a comment that has no end. */
static void json_text_make_strict(char *at)
{
    char *comma = NULL;

    while (*at != '\0') {
        size_t gap = json_text_gap_size(at);

        if (gap > 0) {
            for (; gap > 0; gap--, at++)
                *at = *at == '\n' ? '\n' : ' ';
            continue;
        }
        if (*at == '/')
            return;
        if (comma != NULL && (*at == '}' || *at == ']'))
            *comma = ' ';
        comma = *at == ',' ? at : NULL;
        at = *at == '"' ? json_text_skip_string(at) : at + 1;
    }
}

static void json_text_explain(const char *path, const char *text, const json_error_t *where,
                              char *error_text)
{
    const struct text_lookalike *lookalike = text_lookalike_in_line(
        text_file_line(text, (size_t)where->line));
    const char *advice = lookalike != NULL ? lookalike->advice : NULL;

    if (strstr(where->text, "near '''") != NULL)
        advice = "single quotes; JSON needs double quotes";
    else if (strstr(where->text, "invalid escape") != NULL)
        advice = "a backslash; write paths with /";
    (void)sentence_fail(error_text, DECREE_INVALID, "%.256s: line %d, column %d: %s%s%s", path,
                        where->line, where->column, where->text,
                        advice != NULL ? ". The line has " : "", advice != NULL ? advice : "");
}

/* Reads and parses the JSON file. The caller releases *ret_root. Errors: IO, INVALID, NOMEM, with a
 * reason in error_text (SENTENCE_BYTES). */
static int json_text_load(const char *path, char *error_text, json_t **ret_root)
{
    json_error_t where;
    json_t *root;
    char *text = NULL;
    int error = text_file_read(path, error_text, &text);

    if (error != 0)
        return error;
    json_text_make_strict(text);
    root = json_loads(text, JSON_REJECT_DUPLICATES, &where);
    if (root == NULL)
        json_text_explain(path, text, &where, error_text);
    else
        *ret_root = root;
    free(text);
    return root != NULL ? 0 : DECREE_INVALID;
}

/* ---- the settings ---- */

#define HEARTBEAT_MS_DEFAULT 100
#define MS_MAX 3600000
/* The election timeout is at least this many heartbeats, so that one lost heartbeat causes no
 * election. */
#define HEARTBEATS_MIN 5
#define PLACE_BYTES 64u
#define NAMES_BYTES 256u

struct log_config_reader {
    const char *file;
    struct log_tls *tls;
    char *sentence;
    /* the members' ids from the list "groups", in ascending order */
    int64_t ids[DECREE_MEMBERS_MAX];
};

__attribute__((format(printf, 2, 3))) static int wrong(struct log_config_reader *reading,
                                                       const char *format, ...)
{
    va_list arguments;
    int size = snprintf(reading->sentence, SENTENCE_BYTES, "%.256s: ", reading->file);

    assert(size > 0);
    va_start(arguments, format);
    vsnprintf(reading->sentence + size, SENTENCE_BYTES - (size_t)size, format, arguments);
    va_end(arguments);
    return DECREE_INVALID;
}

/* ---- values ---- */

/* Describes a JSON value for an error message. The result may point to `text`, a buffer of
 * PLACE_BYTES. */
static const char *describe(const json_t *value, char *text)
{
    switch (json_typeof(value)) {
    case JSON_OBJECT:
        return "an object";
    case JSON_ARRAY:
        return "a list";
    case JSON_STRING:
        snprintf(text, PLACE_BYTES, "\"%.40s\"", json_string_value(value));
        return text;
    case JSON_INTEGER:
        snprintf(text, PLACE_BYTES, "%" JSON_INTEGER_FORMAT, json_integer_value(value));
        return text;
    case JSON_REAL:
        snprintf(text, PLACE_BYTES, "%.15g", json_real_value(value));
        return text;
    case JSON_TRUE:
        return "true";
    case JSON_FALSE:
        return "false";
    case JSON_NULL:
        return "null";
    }
    return "something else";
}

/* Finds the object's key with this name, ignoring case. These files were written for Go's JSON
 * reader, which ignores case too. */
static const char *log_config_find_key(const json_t *object, const char *name)
{
    const char *key;
    json_t *value;

    json_object_foreach((json_t *)(uintptr_t)object, key, value)
    {
        if (strcasecmp(key, name) == 0)
            return key;
    }
    return name;
}

static json_t *log_config_get(const json_t *object, const char *name)
{
    return json_object_get(object, log_config_find_key(object, name));
}

/* Returns the value if it is a whole number, such as 1, 1.0 or "1". Otherwise it returns 0. */
static int64_t log_config_number(const json_t *value)
{
    int64_t number = json_integer_value(value);

    if (json_is_real(value))
        (void)text_number_from_real(json_real_value(value), &number);
    else if (json_is_string(value))
        (void)text_number_parse(json_string_value(value), &number);
    return number;
}

/* Returns advice if the text looks like a typing mistake, and otherwise NULL. The path of an
 * existing file never counts as a mistake. */
static const char *log_config_text_advice(const char *text)
{
    if (access(text, F_OK) == 0)
        return NULL;
    if (strpbrk(text, "\b\f\n\r\t") != NULL)
        return "a backslash that JSON reads as a control character; write paths with /";
    if (text[0] == ' ' || text[strlen(text) - 1] == ' ')
        return "a space at its start or end; remove it";
    return text_value_advice(text);
}

static int log_config_read_number(struct log_config_reader *reading, const json_t *object,
                                  const char *place, const char *name, int64_t most,
                                  int64_t *ret_number)
{
    const json_t *value = log_config_get(object, name);
    char text[PLACE_BYTES];

    if (value == NULL)
        return wrong(reading, "%s%s is missing", place, name);
    if (log_config_number(value) < 1 || log_config_number(value) > most)
        return wrong(reading, "%s%s must be a number from 1 to %" PRId64 ", not %s", place, name,
                     most, describe(value, text));
    *ret_number = log_config_number(value);
    return 0;
}

static int read_string(struct log_config_reader *reading, const json_t *object, const char *place,
                       const char *name, size_t bytes_max, char *ret_text)
{
    const json_t *value = log_config_get(object, name);
    const char *advice;
    char text[PLACE_BYTES];

    if (value == NULL)
        return wrong(reading, "%s%s is missing", place, name);
    if (!json_is_string(value) || json_string_length(value) == 0 ||
        json_string_length(value) >= bytes_max)
        return wrong(reading, "%s%s must be a text of 1 to %zu bytes, not %s", place, name,
                     bytes_max - 1, describe(value, text));
    advice = log_config_text_advice(json_string_value(value));
    if (advice != NULL)
        return wrong(reading, "%s%s has %s", place, name, advice);
    memcpy(ret_text, json_string_value(value), json_string_length(value) + 1);
    return 0;
}

/* Fails if the object has a key that is not in `names`, or has a key twice. `place` is the object's
 * path, for the error message. */
static int check_keys(struct log_config_reader *reading, json_t *object, const char *place,
                      const char *const *names)
{
    char all[NAMES_BYTES] = "";
    const char *key;
    json_t *value;

    for (const char *const *name = names; *name != NULL; name++)
        snprintf(all + strlen(all), sizeof(all) - strlen(all), "%s%s", name == names ? "" : ", ",
                 *name);
    json_object_foreach(object, key, value)
    {
        const char *const *name = names;

        while (*name != NULL && strcasecmp(*name, key) != 0)
            name++;
        if (*name == NULL)
            return wrong(reading, "%s%.40s is unknown; the known names are %s", place, key, all);
        if (strcmp(log_config_find_key(object, key), key) != 0)
            return wrong(reading, "%s%s is given twice", place, *name);
    }
    return 0;
}

/* ---- members ---- */

static int read_group(struct log_config_reader *reading, json_t *group, size_t index,
                      int64_t *ret_id, struct cluster_member *ret_member)
{
    static const char *const names[] = {"id", "ip", "port", NULL};
    char place[PLACE_BYTES], text[PLACE_BYTES];
    int64_t port = 0;
    int error;

    snprintf(place, sizeof(place), "groups[%zu]", index);
    if (!json_is_object(group))
        return wrong(reading, "%s must be {\"id\": ..., \"ip\": ..., \"port\": ...}, not %s", place,
                     describe(group, text));
    snprintf(place, sizeof(place), "groups[%zu].", index);
    error = check_keys(reading, group, place, names);
    if (error == 0)
        error = log_config_read_number(reading, group, place, "id", INT64_MAX, ret_id);
    if (error == 0)
        error = read_string(reading, group, place, "ip", sizeof(ret_member->host),
                            ret_member->host);
    if (error == 0)
        error = log_config_read_number(reading, group, place, "port", UINT16_MAX, &port);
    ret_member->port = (uint16_t)port;
    if (error == 0)
        snprintf(ret_member->name, sizeof(ret_member->name), "n%" PRId64, *ret_id);
    return error;
}

/* Inserts the member into the cluster, which is sorted by id. Fails if another member has the same
 * id or address. */
static int add_member(struct log_config_reader *reading, struct cluster_spec *cluster, size_t index,
                      int64_t id, const struct cluster_member *member)
{
    uint32_t at = cluster->count;

    while (at > 0 && reading->ids[at - 1] >= id) {
        at--;
        if (reading->ids[at] == id)
            return wrong(reading, "groups[%zu].id is %" PRId64 ", which another member already has",
                         index, id);
    }
    for (uint32_t i = 0; i < cluster->count; i++)
        if (cluster->members[i].port == member->port &&
            strcmp(cluster->members[i].host, member->host) == 0)
            return wrong(reading,
                         "groups[%zu] has the address %.64s:%u, which another member already has",
                         index, member->host, (unsigned)member->port);
    memmove(&cluster->members[at + 1], &cluster->members[at],
            (cluster->count - at) * sizeof(*member));
    memmove(&reading->ids[at + 1], &reading->ids[at],
            (cluster->count - at) * sizeof(reading->ids[0]));
    cluster->members[at] = *member;
    reading->ids[at] = id;
    cluster->count++;
    return 0;
}

static int read_groups(struct log_config_reader *reading, const json_t *root,
                       struct cluster_spec *cluster)
{
    const json_t *groups = log_config_get(root, "groups");
    char text[PLACE_BYTES];

    if (groups == NULL)
        return wrong(reading, "groups is missing");
    if (!json_is_array(groups) || json_array_size(groups) < 1 ||
        json_array_size(groups) > DECREE_MEMBERS_MAX)
        return wrong(reading, "groups must be a list of 1 to %u members, not %s",
                     DECREE_MEMBERS_MAX,
                     json_is_array(groups) ? "a list of another length" : describe(groups, text));
    for (size_t i = 0; i < json_array_size(groups); i++) {
        struct cluster_member member = {0};
        int64_t id = 0;
        int error = read_group(reading, json_array_get(groups, i), i, &id, &member);

        if (error == 0)
            error = add_member(reading, cluster, i, id, &member);
        if (error != 0)
            return error;
    }
    return 0;
}

static int read_self(struct log_config_reader *reading, const json_t *root,
                     struct log_config *config)
{
    int64_t self = 0;
    int error = log_config_read_number(reading, root, "", "selfid", INT64_MAX, &self);

    if (error != 0)
        return error;
    for (uint32_t i = 0; i < config->cluster.count; i++)
        if (reading->ids[i] == self)
            config->self = i + 1;
    if (config->self == 0)
        return wrong(reading, "selfid is %" PRId64 ", but no member in groups has this id", self);
    return 0;
}

/* ---- times ---- */

static int log_config_read_times(struct log_config_reader *reading, const json_t *root,
                                 struct log_config *config)
{
    static const char *const names[] = {"heartbeat", "instimeoutbase", "instimeoutrange", NULL};
    json_t *times = log_config_get(root, "stimeout");
    int64_t heartbeat = HEARTBEAT_MS_DEFAULT, base = 1000, range = 1;
    char text[PLACE_BYTES];
    int error = 0;

    if (times != NULL && !json_is_null(times)) {
        if (!json_is_object(times))
            return wrong(reading, "stimeout must be an object, not %s", describe(times, text));
        error = check_keys(reading, times, "stimeout.", names);
        if (error == 0)
            error = log_config_read_number(reading, times, "stimeout.", names[0], MS_MAX,
                                           &heartbeat);
        if (error == 0)
            error = log_config_read_number(reading, times, "stimeout.", names[1], MS_MAX, &base);
        if (error == 0)
            error = log_config_read_number(reading, times, "stimeout.", names[2], MS_MAX, &range);
    }
    config->heartbeat_ms = (uint32_t)heartbeat;
    config->election_ms = (uint32_t)(base + range > HEARTBEATS_MIN * heartbeat
                                         ? base + range
                                         : HEARTBEATS_MIN * heartbeat);
    return error;
}

/* ---- TLS ---- */

static int log_config_read_tls(struct log_config_reader *reading, json_t *object)
{
    char text[PLACE_BYTES];
    const char *key;
    json_t *value;

    if (object == NULL)
        return 0;
    if (!json_is_object(object))
        return wrong(reading, "tls must be an object, not %s", describe(object, text));
    json_object_foreach(object, key, value)
    {
        const char *given = json_is_boolean(value) ? describe(value, text)
                                                   : json_string_value(value);
        const char *mistake = log_tls_set(reading->tls, key, given != NULL ? given : "");

        if (mistake != NULL)
            return wrong(reading, "tls.%.40s %s", key, mistake);
    }
    return 0;
}

/* ---- all of it ---- */

static int read_root(struct log_config_reader *reading, json_t *root, struct log_config *config)
{
    static const char *const names[] = {"selfid", "groups", "path", "stimeout", "tls", NULL};
    char text[PLACE_BYTES];
    int error;

    if (!json_is_object(root))
        return wrong(reading, "it must be {\"selfid\": ..., \"groups\": [...], ...}, not %s",
                     describe(root, text));
    error = check_keys(reading, root, "", names);
    if (error == 0)
        error = read_groups(reading, root, &config->cluster);
    if (error == 0)
        error = read_self(reading, root, config);
    if (error == 0)
        error = read_string(reading, root, "", "path", sizeof(config->path), config->path);
    if (error == 0)
        error = log_config_read_times(reading, root, config);
    if (error == 0)
        error = log_config_read_tls(reading, log_config_get(root, "tls"));
    return error;
}

int log_config_read(struct log_config *ret_config, const char *file, struct log_tls *tls,
                    char *sentence)
{
    struct log_config_reader reading = {.file = file, .tls = tls, .sentence = sentence};
    struct log_config config = {0};
    json_t *root = NULL;
    int error = json_text_load(file, sentence, &root);

    if (error == 0)
        error = read_root(&reading, root, &config);
    json_decref(root);
    if (error == 0)
        *ret_config = config;
    return error;
}
