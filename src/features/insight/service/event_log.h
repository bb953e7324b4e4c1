/* SPDX-License-Identifier: MIT */
/* event_log.h -- a member's history for `decree events`: its last 384 events, and an hour of
 * metrics ("figures").
 *
 * One kind of event cannot push out the others. Frequent repeats are folded into one event, and a new event takes
 * the place of the oldest one of the most numerous kind.
 *
 * THE FILE "events" has 384 places of 512 bytes for events, and then 384 places of 128 bytes for figures. Places are
 * overwritten where they are, so a crash harms only those that were being written, and a full disk none. A place
 * with a wrong checksum is empty. Numbers are little-endian, and texts end with zeros.
 *
 *     event      8 checksum;  8 number, which rises;  8 first time;  8 last time;  4 count;  1 level;  3 zeros;
 *                32 kind;  56 subject;  384 text
 *     figures    8 checksum;  8 for each of enum figure
 *
 * The checksum is that of checksum.h over the rest of the place, with the version, 1, as its seed. Times are
 * milliseconds since 1970, and the level is a decree_log_level. Commit a29d40f2 is the first that writes this file.
 */
#ifndef DECREE_INSIGHT_EVENT_LOG_H
#define DECREE_INSIGHT_EVENT_LOG_H

#include "logger.h"
#include "recent_warnings.h"
#include "roster.h"

#define EVENT_LOG_PLACES 384u
#define EVENT_LOG_PAGE_BYTES 4096u
#define EVENT_LOG_PAGES 60u
#define EVENT_LOG_BYTES (EVENT_LOG_PAGES * EVENT_LOG_PAGE_BYTES)
#define EVENT_LOG_TEXT_BYTES 384u
/* Each record of metrics (struct figures) covers this interval. */
#define FIGURES_MS 10000u

/* The metrics of one interval. They are the fields of Figures in insight.proto, in the same
 * order. */
enum figure {
    FIGURE_ENDED_AT_MS = 0,
    FIGURE_MS,
    FIGURE_READS,
    FIGURE_WRITES,
    FIGURE_FAILURES,
    FIGURE_SLOW_REQUESTS,
    FIGURE_RECEIVED_BYTES,
    FIGURE_SENT_BYTES,
    FIGURE_SYNCS,
    FIGURE_SYNC_US,
    FIGURE_ROUND_TRIP_US,
    FIGURE_STORE_BYTES,
    FIGURE_KEYS,
    FIGURE_LEADERLESS_MS,
    FIGURE_PEERS_LOST,
    FIGURES
};

struct figures {
    uint64_t of[FIGURES];
};

struct event_log_entry {
    uint64_t number; /* 0 if this entry is empty */
    uint64_t first_at_ms, last_at_ms;
    uint32_t count;
    enum decree_log_level level;
    char kind[32], subject[56], text[EVENT_LOG_TEXT_BYTES];
};

/* A member's history of events and metrics. It must be all zero at first. */
struct event_log {
    uint64_t last_number;
    uint64_t changed_pages; /* a bit for each page that differs from the file */
    /* The changed pages should be written now. New metrics alone do not set this. */
    bool is_due;
    bool has_crashed; /* The last run has crashed, and the next start must report that. */
    uint32_t next_figures;
    /* This counts the connections to each peer that have ended. It is not stored in the file. */
    uint32_t link_breaks[ROSTER_SEATS];
    /* These count how often a stuck connection for commands to each peer was replaced. They are not
     * stored in the file. */
    uint32_t link_replacements[ROSTER_SEATS];
    struct recent_warnings warnings; /* They are not stored in the file. */
    struct event_log_entry events[EVENT_LOG_PLACES];
    struct figures figures[EVENT_LOG_PLACES];
};

/* An event to be added. Texts that are too long are cut. */
struct event_log_news {
    enum decree_log_level level;
    const char *kind, *subject, *text;
};

void event_log_add(struct event_log *event_log, uint64_t at_ms, const struct event_log_news *news);
void event_log_add_figures(struct event_log *event_log, const struct figures *figures);

/* Lists the events, oldest first, and returns their number. */
size_t event_log_list(const struct event_log *event_log,
                      const struct event_log_entry *ret_events[EVENT_LOG_PLACES]);

/* Returns the latest event of this kind, or NULL. */
const struct event_log_entry *event_log_latest(const struct event_log *event_log, const char *kind);

/* Returns true if there is an event of `kind` that no event of `end_kind` has followed yet. */
bool event_log_is_open(const struct event_log *event_log, const char *kind, const char *end_kind);

/* Fills an empty history of events from the bytes of its file. They may be damaged or cut off in
 * any way. */
void event_log_load(struct event_log *event_log, const uint8_t *data, size_t size);
void event_log_write_page(const struct event_log *event_log, uint32_t page,
                          uint8_t ret_bytes[EVENT_LOG_PAGE_BYTES]);

#endif
