/* SPDX-License-Identifier: MIT */
/* shown.c -- formats bytes, sizes and times as short, safe texts; see shown.h. */
#include "shown.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "utf8.h"

struct shown shown_bytes(const void *data, size_t size)
{
    const uint8_t *bytes = data;
    struct shown shown = {""};
    size_t used = 0, at = 0;

    while (at < size && used + strlen("\\xNN...") < sizeof(shown.text)) {
        size_t count = strchr("\\\"`", bytes[at]) != NULL ? 0
                                                          : utf8_printable(bytes + at, size - at);

        if (count == 0)
            used += (size_t)snprintf(shown.text + used, sizeof("\\xNN"), "\\x%02x", bytes[at++]);
        memcpy(shown.text + used, bytes + at, count);
        used += count;
        at += count;
    }
    if (at < size)
        memcpy(shown.text + used, "...", sizeof("..."));
    return shown;
}

struct shown shown_text(const char *text)
{
    return shown_bytes(text, strlen(text));
}

struct shown shown_word(const char *text, const char *placeholder)
{
    static const char PLAIN[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.:@/+";
    struct shown shown = shown_text(text);

    if (strcmp(shown.text, text) != 0 || strchr(text, '\'') != NULL || text[0] == '-')
        return shown_text(placeholder);
    if (text[0] == '\0' || text[strspn(text, PLAIN)] != '\0')
        (void)snprintf(shown.text, sizeof(shown.text), "'%.*s'", (int)SHOWN_BYTES - 3, text);
    return shown;
}

/* Formats the number in the given unit. Values below ten get one decimal. */
static struct shown shown_in(uint64_t number, uint64_t unit, const char *name)
{
    uint64_t tenths = unit < 10 ? UINT64_MAX
                                : (number < 10 * unit ? (10 * number + unit / 2) / unit : 100);
    struct shown shown;

    if (tenths < 100)
        (void)snprintf(shown.text, sizeof(shown.text), "%" PRIu64 ".%" PRIu64 " %s", tenths / 10,
                       tenths % 10, name);
    else
        (void)snprintf(shown.text, sizeof(shown.text), "%" PRIu64 " %s", (number + unit / 2) / unit,
                       name);
    return shown;
}

struct shown shown_size(uint64_t bytes)
{
    static const char *const NAMES[] = {"B", "KiB", "MiB", "GiB", "TiB"};
    uint64_t unit = 1;
    size_t i = 0;

    for (; i < 4 && (bytes + unit / 2) / unit >= 1000; i++)
        unit *= 1024;
    return shown_in(bytes, unit, NAMES[i]);
}

struct shown shown_time(uint64_t us)
{
    const uint64_t second = 1000000, minute = 60 * second, hour = 60 * minute;

    if (us < second)
        return shown_in(us, 1000, "ms");
    if (us < 2 * minute)
        return shown_in(us, second, "s");
    if (us < 2 * hour)
        return shown_in((us + minute / 2) / minute, 1, "min");
    return us < 48 * hour ? shown_in(us, hour, "h") : shown_in(us, 24 * hour, "days");
}

struct shown shown_rate(uint64_t count, uint64_t ms)
{
    bool is_quick = count * 1000 / ms >= 2;
    uint64_t rate = (count * (is_quick ? 1000 : 60000) + ms / 2) / ms;
    struct shown shown = {"once a minute"};

    if (rate > 1)
        (void)snprintf(shown.text, sizeof(shown.text), "%" PRIu64 " times a %s", rate,
                       is_quick ? "second" : "minute");
    return shown;
}

void shown_copy(char *target, size_t target_bytes, const char *text)
{
    size_t size = strlen(text), at = 0;

    while (at < size) {
        size_t count = utf8_printable((const uint8_t *)text + at, size - at);

        if (at + (count > 0 ? count : 1) >= target_bytes)
            break;
        memcpy(target + at, count > 0 ? text + at : "?", count > 0 ? count : 1);
        at += count > 0 ? count : 1;
    }
    target[at] = '\0';
}
