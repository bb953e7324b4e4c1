/* SPDX-License-Identifier: MIT */
/* backup_text.c -- see backup_text.h. */
#include "backup_text.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <time.h>

#include <uv.h>

#include "go_values.h"
#include "number.h"
#include "os.h"
#include "sentence.h"
#include "text_lookalike.h"

#define DAY_MS INT64_C(86400000)
#define DAYS_MAX 36500

static const char FORMS[] =
    "it takes a revision, `latest`, or a time such as -10m, 14:03, '2026-12-26 14:03' or 2026-12-26T14:03:00Z";

int64_t backup_steady_ms(void)
{
    return (int64_t)(uv_hrtime() / 1000000);
}

/* ---- reading; each take_*() moves *text behind what it has read ---- */

static bool take_number(const char **text, uint64_t *ret_number)
{
    size_t size = number_take(*text, SIZE_MAX, INT64_MAX, ret_number);

    *text += size;
    return size > 0;
}

static bool take_field(const char **text, int least, int most, int *ret_field)
{
    uint64_t number;

    if (!take_number(text, &number) || number < (uint64_t)least || number > (uint64_t)most)
        return false;
    *ret_field = (int)number;
    return true;
}

static bool take_one_of(const char **text, const char *characters)
{
    if (**text == '\0' || strchr(characters, **text) == NULL)
        return false;
    ++*text;
    return true;
}

/* Returns a normalized copy of a text that the user has typed. White space at both ends is
 * removed, and each run of white space becomes one blank.
 * A text that does not fit becomes empty. */
static struct backup_text plain_text(const char *text)
{
    struct backup_text plain = {""};
    size_t size = 0;

    for (text = text_skip_blanks(text); *text != '\0';) {
        const char *next = text_skip_blanks(text);

        if (size + 1 == sizeof(plain.text))
            return (struct backup_text){""};
        if (next != text) {
            plain.text[size++] = *next != '\0' ? ' ' : '\0';
            text = next;
        } else {
            plain.text[size++] = *text++;
        }
    }
    return plain;
}

static bool read_duration(const char *text, int64_t *ret_ms)
{
    const char *rest = text;
    int64_t ns = 0;
    int days = 0;

    if (text[0] < '0' || text[0] > '9')
        return false;
    if (!take_field(&rest, 0, DAYS_MAX, &days) || !take_one_of(&rest, "d")) {
        rest = text;
        days = 0;
    }
    if (*rest != '\0' && (!go_duration_parse(rest, &ns) || ns < 0))
        return false;
    *ret_ms = days * DAY_MS + ns / 1000000;
    return true;
}

bool backup_duration_parse(const char *text, int64_t *ret_ms)
{
    return read_duration(plain_text(text).text, ret_ms);
}

bool backup_revisions_parse(const char *text, int64_t *ret_first, int64_t *ret_last,
                            uint64_t *ret_history)
{
    struct backup_text plain = plain_text(text);
    const char *rest = plain.text;
    uint64_t first, last, history = 0;

    if (!take_number(&rest, &first))
        return false;
    last = first;
    if ((take_one_of(&rest, "-") && !take_number(&rest, &last)) ||
        (take_one_of(&rest, "@") && (!take_number(&rest, &history) || history == 0)) ||
        *rest != '\0' || first == 0 || last < first)
        return false;
    *ret_first = (int64_t)first;
    *ret_last = (int64_t)last;
    *ret_history = history;
    return true;
}

static bool take_date(const char **text, struct tm *fields)
{
    if (!take_field(text, 1970, 9999, &fields->tm_year) || !take_one_of(text, "-") ||
        !take_field(text, 1, 12, &fields->tm_mon) || !take_one_of(text, "-") ||
        !take_field(text, 1, 31, &fields->tm_mday))
        return false;
    fields->tm_year -= 1900;
    fields->tm_mon--;
    return take_one_of(text, "Tt ");
}

static bool take_clock(const char **text, struct tm *fields, int *ret_ms)
{
    fields->tm_sec = *ret_ms = 0;
    if (!take_field(text, 0, 23, &fields->tm_hour) || !take_one_of(text, ":") ||
        !take_field(text, 0, 59, &fields->tm_min))
        return false;
    if (!take_one_of(text, ":"))
        return true;
    if (!take_field(text, 0, 59, &fields->tm_sec))
        return false;
    if (take_one_of(text, ".,"))
        for (int unit = 100; **text >= '0' && **text <= '9'; unit /= 10, ++*text)
            *ret_ms += unit * (**text - '0');
    return true;
}

/* Reads a time zone such as Z, +02:00, +0200 or +02, which must end the text. */
static bool read_zone(const char *text, int *ret_seconds)
{
    int sign, hours, minutes = 0;
    const char *digits;

    (void)take_one_of(&text, " ");
    *ret_seconds = 0;
    if (strcmp(text, "Z") == 0 || strcmp(text, "z") == 0 || strcmp(text, "UTC") == 0 ||
        strcmp(text, "GMT") == 0)
        return true;
    sign = *text == '-' ? -1 : 1;
    digits = text + 1;
    if (!take_one_of(&text, "+-") || !take_field(&text, 0, 2359, &hours))
        return false;
    if (text - digits == 4) {
        minutes = hours % 100;
        hours /= 100;
    } else if (take_one_of(&text, ":") && !take_field(&text, 0, 59, &minutes)) {
        return false;
    }
    *ret_seconds = sign * (hours * 60 + minutes) * 60;
    return *text == '\0' && hours < 24 && minutes < 60;
}

static bool is_same_minute(const struct tm *a, const struct tm *b)
{
    return a->tm_mday == b->tm_mday && a->tm_hour == b->tm_hour && a->tm_min == b->tm_min;
}

/* Converts a local time to seconds since 1970. Returns NULL, or the text of an error. When
 * summer time begins or ends, a local time may not exist, or may occur twice. Both are errors. */
static const char *find_local(const struct tm *fields, time_t *ret_seconds)
{
    int count = 0;

    for (int is_summer = 0; is_summer < 2; is_summer++) {
        struct tm tried = *fields;
        time_t seconds;

        tried.tm_isdst = is_summer;
        seconds = mktime(&tried);
        if (seconds == -1 || !is_same_minute(&tried, fields) ||
            (count > 0 && seconds == *ret_seconds))
            continue;
        *ret_seconds = seconds;
        count++;
    }
    if (count == 2)
        return "this local time comes twice; add its zone, such as +02:00";
    return count == 1 ? NULL : "there is no such time";
}

/* Fills in today's date for a time of day. If a zone is given, it takes the date in that zone. */
static bool fill_today(struct tm *fields, int64_t now_ms, const int *zone_seconds)
{
    time_t seconds = (time_t)(now_ms / 1000 + (zone_seconds != NULL ? *zone_seconds : 0));
    struct tm today;

    if ((zone_seconds != NULL ? gmtime_r(&seconds, &today) : localtime_r(&seconds, &today)) == NULL)
        return false;
    fields->tm_year = today.tm_year;
    fields->tm_mon = today.tm_mon;
    fields->tm_mday = today.tm_mday;
    return true;
}

static const char *read_time(const char *text, int64_t now_ms, int64_t *ret_ms)
{
    bool has_date = text[strspn(text, "0123456789")] == '-';
    struct tm fields = {0}, normal;
    const char *fault = NULL;
    int ms, zone_seconds = 0;
    time_t seconds = 0;

    if ((has_date && !take_date(&text, &fields)) || !take_clock(&text, &fields, &ms) ||
        (*text != '\0' && !read_zone(text, &zone_seconds)) ||
        (!has_date && !fill_today(&fields, now_ms, *text != '\0' ? &zone_seconds : NULL)))
        return FORMS;
    normal = fields;
    if (*text == '\0')
        fault = find_local(&fields, &seconds);
    else if ((seconds = timegm(&normal)) == -1 || !is_same_minute(&normal, &fields))
        fault = "there is no such time";
    *ret_ms = ((int64_t)seconds - zone_seconds) * 1000 + ms;
    return fault;
}

static const char *read_wish(const char *text, int64_t now_ms, struct backup_wish *ret_wish)
{
    const char *rest = text;
    uint64_t revision;
    int64_t ago_ms;

    *ret_wish = (struct backup_wish){.kind = WISH_LATEST};
    if (strcmp(text, "latest") == 0)
        return NULL;
    if (take_number(&rest, &revision) && (*rest == '\0' || *rest == '@')) {
        ret_wish->kind = *rest == '@' ? WISH_EXACT : WISH_REVISION;
        ret_wish->revision = (int64_t)revision;
        if (take_one_of(&rest, "@") &&
            !(take_number(&rest, &ret_wish->base) && take_one_of(&rest, ".") &&
              take_number(&rest, &ret_wish->file) && take_one_of(&rest, ".") &&
              take_number(&rest, &ret_wish->end)))
            return FORMS;
        return *rest == '\0' ? NULL : FORMS;
    }
    ret_wish->kind = WISH_TIME;
    if (text[0] != '-')
        return read_time(text, now_ms, &ret_wish->time_ms);
    if (!read_duration(text + 1, &ago_ms))
        return FORMS;
    ret_wish->time_ms = now_ms - ago_ms;
    return NULL;
}

const char *backup_wish_parse(const char *text, int64_t now_ms, struct backup_wish *ret_wish)
{
    if (text_lookalike_in_line(text) != NULL)
        return "it has a typographic dash, space or quote; type it with plain ones";
    return read_wish(plain_text(text).text, now_ms, ret_wish);
}

/* ---- writing ---- */

struct backup_text backup_time_text(int64_t time_ms)
{
    struct backup_text out = {"an impossible time"};
    time_t seconds = (time_t)(time_ms / 1000);
    char clock[32], zone[8];
    struct tm fields;

    if (time_ms >= 0 && localtime_r(&seconds, &fields) != NULL &&
        strftime(clock, sizeof(clock), "%Y-%m-%dT%H:%M:%S", &fields) > 0 &&
        strftime(zone, sizeof(zone), "%z", &fields) == 5)
        (void)snprintf(out.text, sizeof(out.text), "%s.%03d%.3s:%s", clock, (int)(time_ms % 1000),
                       zone, zone + 3);
    return out;
}

struct backup_text backup_moment_text(const struct backup_moment *moment)
{
    struct backup_text out;

    if (moment->is_settled)
        (void)snprintf(out.text, sizeof(out.text), "%" PRId64, moment->revision);
    else
        (void)snprintf(out.text, sizeof(out.text), "%" PRId64 "@%" PRIu64 ".%" PRIu64 ".%" PRIu64,
                       moment->revision, moment->base.file, moment->place.file, moment->place.end);
    return out;
}

struct backup_text backup_age_text(int64_t age_ms)
{
    int64_t minutes = age_ms / 60000;
    struct backup_text out;

    if (minutes < 2)
        (void)snprintf(out.text, sizeof(out.text), "%.1f s", (double)age_ms / 1000);
    else if (minutes < 120)
        (void)snprintf(out.text, sizeof(out.text), "%" PRId64 " minutes", minutes);
    else
        (void)snprintf(out.text, sizeof(out.text), "%" PRId64 " hours", minutes / 60);
    return out;
}

void backup_say(const char *format, ...)
{
    char line[2 * SENTENCE_BYTES];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(line, sizeof(line), format, arguments);
    va_end(arguments);
    fprintf(stderr, "%s %s\n", backup_time_text(os_wall_ms()).text, line);
}
