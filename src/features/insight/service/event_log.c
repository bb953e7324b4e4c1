/* SPDX-License-Identifier: MIT */
/* event_log.c -- see event_log.h. */
#include "event_log.h"

#include <stdlib.h>

#include "checksum.h"
#include "shown.h"

#define VERSION 1u
#define EVENT_BYTES 512u
#define FIGURES_BYTES 128u
#define FIGURES_AT (EVENT_LOG_PLACES * EVENT_BYTES)
/* A repeated event is merged into an earlier entry only if that entry is at most this old. */
#define FOLD_MS 300000u
#define UNFOLDED_MAX 3u
#define NUMBER_MAX (UINT64_C(1) << 62)

_Static_assert(FIGURES_AT + EVENT_LOG_PLACES * FIGURES_BYTES == EVENT_LOG_BYTES,
               "places fill pages");
_Static_assert(8 + 8 * FIGURES == FIGURES_BYTES, "figures fill their place");

static void event_log_touch(struct event_log *event_log, size_t offset)
{
    event_log->changed_pages |= UINT64_C(1) << offset / EVENT_LOG_PAGE_BYTES;
}

/* ---- events ---- */

/* Returns an earlier event that this one repeats, or NULL if it needs an entry of its own. */
static struct event_log_entry *find_fold(struct event_log *event_log,
                                         const struct event_log_entry *event)
{
    struct event_log_entry *latest = NULL;
    uint64_t recent = 0;

    for (size_t i = 0; i < EVENT_LOG_PLACES; i++) {
        struct event_log_entry *other = &event_log->events[i];

        if (other->number == 0 || event->last_at_ms - other->last_at_ms > FOLD_MS ||
            strcmp(other->kind, event->kind) != 0 || strcmp(other->subject, event->subject) != 0)
            continue;
        recent += other->count > 1 ? UNFOLDED_MAX + 1 : 1;
        latest = latest == NULL || other->number > latest->number ? other : latest;
    }
    return recent > UNFOLDED_MAX ? latest : NULL;
}

static struct event_log_entry *find_place(struct event_log *event_log)
{
    struct kind_tally {
        struct event_log_entry *oldest;
        uint32_t count;
    } kinds[EVENT_LOG_PLACES], *most = kinds;
    size_t kind_count = 0;

    for (size_t i = 0; i < EVENT_LOG_PLACES; i++)
        if (event_log->events[i].number == 0)
            return &event_log->events[i];
    for (size_t i = 0; i < EVENT_LOG_PLACES; i++) {
        struct event_log_entry *event = &event_log->events[i];
        struct kind_tally *tally = kinds;

        while (tally < kinds + kind_count && strcmp(tally->oldest->kind, event->kind) != 0)
            tally++;
        if (tally == kinds + kind_count)
            kinds[kind_count++] = (struct kind_tally){event, 0};
        tally->oldest = event->number < tally->oldest->number ? event : tally->oldest;
        most = ++tally->count > most->count ? tally : most;
    }
    return most->oldest;
}

void event_log_add(struct event_log *event_log, uint64_t at_ms, const struct event_log_news *news)
{
    struct event_log_entry event = {.number = ++event_log->last_number,
                                    .first_at_ms = at_ms,
                                    .last_at_ms = at_ms,
                                    .count = 1,
                                    .level = news->level};
    struct event_log_entry *place;

    shown_copy(event.kind, sizeof(event.kind), news->kind);
    shown_copy(event.subject, sizeof(event.subject), news->subject);
    shown_copy(event.text, sizeof(event.text), news->text);
    place = find_fold(event_log, &event);
    if (place != NULL) {
        event.first_at_ms = place->first_at_ms;
        event.count = place->count + (place->count < UINT32_MAX);
    } else {
        place = find_place(event_log);
    }
    *place = event;
    event_log_touch(event_log, (size_t)(place - event_log->events) * EVENT_BYTES);
    event_log->is_due = true;
}

static int compare_numbers(const void *a, const void *b)
{
    uint64_t first = (*(const struct event_log_entry *const *)a)->number;
    uint64_t second = (*(const struct event_log_entry *const *)b)->number;

    return (first > second) - (first < second);
}

size_t event_log_list(const struct event_log *event_log,
                      const struct event_log_entry *ret_events[EVENT_LOG_PLACES])
{
    size_t count = 0;

    for (size_t i = 0; i < EVENT_LOG_PLACES; i++)
        if (event_log->events[i].number != 0)
            ret_events[count++] = &event_log->events[i];
    qsort(ret_events, count, sizeof(const struct event_log_entry *), compare_numbers);
    return count;
}

const struct event_log_entry *event_log_latest(const struct event_log *event_log, const char *kind)
{
    const struct event_log_entry *latest = NULL;

    for (size_t i = 0; i < EVENT_LOG_PLACES; i++) {
        const struct event_log_entry *event = &event_log->events[i];

        if (event->number > (latest != NULL ? latest->number : 0) && strcmp(event->kind, kind) == 0)
            latest = event;
    }
    return latest;
}

bool event_log_is_open(const struct event_log *event_log, const char *kind, const char *end_kind)
{
    const struct event_log_entry *begun = event_log_latest(event_log, kind);
    const struct event_log_entry *ended = event_log_latest(event_log, end_kind);

    return begun != NULL && (ended == NULL || ended->number < begun->number);
}

void event_log_add_figures(struct event_log *event_log, const struct figures *figures)
{
    event_log->figures[event_log->next_figures] = *figures;
    event_log_touch(event_log, FIGURES_AT + event_log->next_figures * FIGURES_BYTES);
    event_log->next_figures = (event_log->next_figures + 1) % EVENT_LOG_PLACES;
}

/* ---- bytes ---- */

static void event_write(const struct event_log_entry *event, struct writer *writer)
{
    write_u64(writer, event->number);
    write_u64(writer, event->first_at_ms);
    write_u64(writer, event->last_at_ms);
    write_u32(writer, event->count);
    write_u32(writer, (uint32_t)event->level);
    write_bytes(writer, event->kind, sizeof(event->kind));
    write_bytes(writer, event->subject, sizeof(event->subject));
    write_bytes(writer, event->text, sizeof(event->text));
}

void event_log_write_page(const struct event_log *event_log, uint32_t page,
                          uint8_t ret_bytes[EVENT_LOG_PAGE_BYTES])
{
    size_t first = (size_t)page * EVENT_LOG_PAGE_BYTES;
    size_t size = first < FIGURES_AT ? EVENT_BYTES : FIGURES_BYTES;

    assert(page < EVENT_LOG_PAGES);
    for (size_t at = 0; at < EVENT_LOG_PAGE_BYTES; at += size) {
        struct writer writer;

        writer_init(&writer, ret_bytes + at + 8, size - 8);
        if (first < FIGURES_AT)
            event_write(&event_log->events[(first + at) / size], &writer);
        for (size_t i = 0; first >= FIGURES_AT && i < FIGURES; i++)
            write_u64(&writer, event_log->figures[(first + at - FIGURES_AT) / size].of[i]);
        assert(!writer.failed && writer.at == writer.end);
        writer_init(&writer, ret_bytes + at, 8);
        write_u64(&writer, checksum(ret_bytes + at + 8, size - 8, VERSION));
    }
}

/* Points the reader behind the checksum of one record in the file. Returns false if the record is
 * missing or damaged. */
static bool place_open(struct reader *reader, const uint8_t *data, size_t data_size, size_t at,
                       size_t size)
{
    if (at + size > data_size)
        return false;
    reader_init(reader, data + at, size);
    return read_u64(reader) == checksum(data + at + 8, size - 8, VERSION);
}

static void text_read(struct reader *reader, char *target, size_t size)
{
    char text[EVENT_LOG_TEXT_BYTES + 1] = "";
    const uint8_t *bytes = read_bytes(reader, size);

    assert(bytes != NULL);
    memcpy(text, bytes, size);
    shown_copy(target, size, text);
}

static void event_read(struct reader *reader, struct event_log_entry *event)
{
    uint64_t number = read_u64(reader);
    uint32_t level;

    if (number == 0 || number > NUMBER_MAX)
        return;
    event->number = number;
    event->first_at_ms = read_u64(reader);
    event->last_at_ms = read_u64(reader);
    event->count = read_u32(reader);
    level = read_u32(reader);
    event->level = level == DECREE_LOG_ERROR  ? DECREE_LOG_ERROR
                   : level == DECREE_LOG_WARN ? DECREE_LOG_WARN
                                              : DECREE_LOG_INFO;
    text_read(reader, event->kind, sizeof(event->kind));
    text_read(reader, event->subject, sizeof(event->subject));
    text_read(reader, event->text, sizeof(event->text));
}

void event_log_load(struct event_log *event_log, const uint8_t *data, size_t size)
{
    uint64_t latest_ms = 0;
    struct reader reader;

    for (uint32_t i = 0; i < EVENT_LOG_PLACES; i++) {
        if (place_open(&reader, data, size, (size_t)i * EVENT_BYTES, EVENT_BYTES))
            event_read(&reader, &event_log->events[i]);
        if (event_log->events[i].number > event_log->last_number)
            event_log->last_number = event_log->events[i].number;
        if (!place_open(&reader, data, size, FIGURES_AT + (size_t)i * FIGURES_BYTES, FIGURES_BYTES))
            continue;
        for (size_t j = 0; j < FIGURES; j++)
            event_log->figures[i].of[j] = read_u64(&reader);
        if (event_log->figures[i].of[FIGURE_ENDED_AT_MS] > latest_ms) {
            latest_ms = event_log->figures[i].of[FIGURE_ENDED_AT_MS];
            event_log->next_figures = (i + 1) % EVENT_LOG_PLACES;
        }
    }
    /* If the file is short, write all of it now. Later writes then need no new room, and succeed
     * even on a full disk. */
    if (size < EVENT_LOG_BYTES)
        event_log->changed_pages = (UINT64_C(1) << EVENT_LOG_PAGES) - 1;
}
