/* SPDX-License-Identifier: MIT */
/* environment.c -- reads environment variables, and cleans their values; see environment.h. */
#include "environment.h"

#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "text_lookalike.h"

struct environment_copy {
    struct environment_copy *next;
    char text[];
};

/* Returns the first `size` bytes of the text as a string that lives as long as the process. Equal
 * texts share one copy. Aborts when out of memory, because NULL would turn a setting off
 * unnoticed. */
static const char *environment_keep(const char *text, size_t size)
{
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    static struct environment_copy *copies;
    struct environment_copy *copy;

    if (size == 0 || text[size] == '\0')
        return size == 0 ? NULL : text;
    pthread_mutex_lock(&mutex);
    copy = copies;
    while (copy != NULL && (strlen(copy->text) != size || memcmp(copy->text, text, size) != 0))
        copy = copy->next;
    if (copy == NULL) {
        copy = calloc(1, sizeof(*copy) + size + 1);
        if (copy == NULL)
            abort();
        memcpy(copy->text, text, size);
        copy->next = copies;
        copies = copy;
    }
    pthread_mutex_unlock(&mutex);
    return copy->text;
}

const char *environment_entry_name(const char *entry, size_t *ret_size)
{
    const char *name = text_skip_blanks(entry);

    *ret_size = text_trimmed_size(name, strcspn(name, "="));
    return name;
}

static const char *environment_find(const char *wanted)
{
    const char *value = getenv(wanted);

    for (char **entry = environ; value == NULL && entry != NULL && *entry != NULL; entry++) {
        const char *name, *equals;
        size_t size;

        if (strstr(*entry, wanted) == NULL) /* A start looks up every flag, and trimming is slow. */
            continue;
        name = environment_entry_name(*entry, &size);
        equals = strchr(name, '=');
        if (equals != NULL && size == strlen(wanted) && memcmp(name, wanted, size) == 0)
            value = equals + 1;
    }
    return value != NULL ? value : "";
}

/* Returns true if the text is a # comment with no further lines after it. A text with further
 * lines stays in the variable's value, so that the code which parses the value can report them. */
static bool environment_is_comment(const char *text)
{
    return text[0] == '#' && *text_skip_blanks(text + strcspn(text, "\r\n")) == '\0';
}

/* Returns the closing quote if one pair of quotes encloses the whole value, and otherwise NULL. */
static const char *environment_closing_quote(const char *value)
{
    const char *quote = value[0] == '"' || value[0] == '\'' ? strchr(value + 1, value[0]) : NULL;
    const char *rest = quote != NULL ? text_skip_blanks(quote + 1) : "";

    return rest[0] == '\0' || environment_is_comment(rest) ? quote : NULL;
}

/* Returns true if `place`, which points into the value, lies within the path of a file or folder
 * that exists. */
static bool environment_is_in_path(const char *value, const char *place)
{
    char path[PATH_MAX];
    int size = (int)(place + strcspn(place, "/\r") - value);

    return snprintf(path, sizeof(path), "%.*s", size, value) < PATH_MAX && access(path, F_OK) == 0;
}

/* Returns the end of the value, before any comment. A # begins a comment only if it has a blank
 * on both sides. So the value "disk #2" stays whole, even if a shell has removed its quotes. */
static const char *environment_value_end(const char *value)
{
    const char *at = value;

    while (*at != '\0' && !((*at == ' ' || *at == '\t') && strncmp(at + 1, "# ", 2) == 0 &&
                            environment_is_comment(at + 1) && !environment_is_in_path(value, at)))
        at++;
    return at;
}

const char *environment_setting(const char *name)
{
    const char *raw = environment_find(name), *value = text_skip_blanks(raw);
    const char *end = environment_closing_quote(value);

    if (access(raw, F_OK) == 0)
        return raw;
    if (end != NULL)
        value = text_skip_blanks(value + 1);
    else
        end = environment_value_end(raw);
    return end > value ? environment_keep(value, text_trimmed_size(value, (size_t)(end - value)))
                       : NULL;
}

const char *environment_literal(const char *name)
{
    const char *value = environment_find(name);
    size_t size = strlen(value);

    return environment_keep(value, size > 0 && value[size - 1] == '\r' ? size - 1 : size);
}
