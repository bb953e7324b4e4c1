/* SPDX-License-Identifier: MIT */
/* event_file.h -- records a member's events in its history (event_log.h), and keeps that in the
 * file "events" of its data directory.
 *
 * A thread writes the pages that have changed, and holds the mutex only to copy one. It does not sync: the kernel's
 * cache outlasts the process, and a sync would compete with the journal for the disk.
 */
#ifndef DECREE_INSIGHT_EVENT_FILE_H
#define DECREE_INSIGHT_EVENT_FILE_H

#include "insight_port.h"
#include "logger.h"

struct event_file;

/* Reads the file, if there is one. logger is borrowed. Returns NULL when out of memory. */
struct event_file *event_file_open(const char *directory, const struct logger *logger);

/*
 * Returns a logger that passes lines on to the logger of event_file_open(), and records the
 * events of member_event.h.
 */
const struct logger *event_file_logger(struct event_file *file);

/* Sets lock, unlock and context in the port. */
void event_file_fill_port(struct event_file *file, struct insight_port *port);

/* Allows writes to the file. Call it once the member has locked its data directory. It may be
 * called again. */
void event_file_begin(struct event_file *file);

/*
 * Records why the process is about to end at once, and waits briefly until that is written. Any
 * thread may call it.
 */
void event_file_note_end(struct event_file *file, const char *reason);

/* Records the stop, and writes all changed pages. `reason` is NULL after an orderly stop. */
void event_file_close(struct event_file *file, const char *reason);

#endif
