/* SPDX-License-Identifier: MIT */
/* advice.c -- adds this command's way to its cluster to the commands that it advises; see advice.h. */
#include "advice.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#define ADVICE_PROGRAM "decree "
#define ADVICE_PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+=.,:/@%"

static struct {
    const char *name, *value;
} advice_options[12];
static size_t advice_option_count;

void advice_add_option(const char *name, const char *value)
{
    if (value == nullptr ||
        advice_option_count == sizeof(advice_options) / sizeof(advice_options[0]))
        return;
    advice_options[advice_option_count].name = name;
    advice_options[advice_option_count++].value = value;
}

void advice_forget_options(void)
{
    advice_option_count = 0;
}

static void advice_write_options(FILE *stream)
{
    for (size_t i = 0; i < advice_option_count; i++) {
        const char *name = advice_options[i].name, *value = advice_options[i].value;
        const char *quote = value[strspn(value, ADVICE_PLAIN)] != '\0' ? "'" : "";

        fprintf(stream, " --%s%s%s", name, name[strlen(name) - 1] == '=' ? "" : " ", quote);
        for (; *value != '\0'; value++)
            if (*value == '\'')
                fputs("'\\''", stream);
            else
                fputc(*value, stream);
        fputs(quote, stream);
    }
}

static bool advice_asks_cluster(const char *words)
{
    static const char *const commands[] = {
        "alarm",    "auth",          "compact", "del",    "diagnose", "du",
        "endpoint", "events",        "lease",   "member", "migrate",  "move-leader",
        "role",     "snapshot save", "status",  "top",    "user"};

    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++)
        if (strncmp(words, commands[i], strlen(commands[i])) == 0 &&
            strchr(" `\n", words[strlen(commands[i])]) != nullptr)
            return true;
    return false;
}

/* Returns the place for the options in the command that begins at `at`, or nullptr if it needs none. */
static const char *advice_find_place(const char *text, const char *at)
{
    static const char *const own_aims[] = {" --endpoints", " --data", " --help"};
    bool is_set_off = (at > text && at[-1] == '`') ||
                      (at > text + 1 && at[-1] == ' ' && (at[-2] == ' ' || at[-2] == ':'));
    const char *place = nullptr;
    bool is_quoted = false;

    if (!is_set_off || !advice_asks_cluster(at + strlen(ADVICE_PROGRAM)))
        return nullptr;
    for (; *at != '\0' && *at != '\n' && (is_quoted || *at != '`'); at++) {
        is_quoted = is_quoted != (*at == '\'');
        if (is_quoted || strncmp(at, " --", 3) != 0)
            continue;
        for (size_t i = 0; i < sizeof(own_aims) / sizeof(own_aims[0]); i++)
            if (strncmp(at, own_aims[i], strlen(own_aims[i])) == 0)
                return nullptr;
        place = place != nullptr ? place : at;
    }
    return place != nullptr ? place : at;
}

char *advice_aimed(const char *text)
{
    const char *rest = text;
    char *aimed = nullptr;
    size_t size;
    FILE *stream = open_memstream(&aimed, &size);

    if (stream == nullptr)
        return nullptr;
    for (const char *at = text; (at = strstr(at, ADVICE_PROGRAM)) != nullptr;) {
        const char *place = advice_find_place(text, at++);

        if (place != nullptr) {
            fwrite(rest, 1, (size_t)(place - rest), stream);
            advice_write_options(stream);
            at = rest = place;
        }
    }
    fputs(rest, stream);
    if (fclose(stream) == 0)
        return aimed;
    free(aimed);
    return nullptr;
}

void advice_print(FILE *stream, const char *format, ...)
{
    char *text, *aimed = nullptr;
    va_list arguments;

    va_start(arguments, format);
    if (vasprintf(&text, format, arguments) >= 0) {
        aimed = advice_aimed(text);
        free(text);
    }
    va_end(arguments);
    fputs(aimed != nullptr ? aimed : "decree: out of memory\n", stream);
    free(aimed);
}
