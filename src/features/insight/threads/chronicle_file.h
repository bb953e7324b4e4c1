/* SPDX-License-Identifier: MIT */
/* chronicle_file.h -- keeps a member's chronicle in the file "events" of its data folder, and feeds it with its events.
 *
 * A thread writes the pages that have changed, and holds the mutex only to copy one. It does not sync: the kernel's
 * cache outlasts the process, and a sync would compete with the journal for the disk.
 */
#ifndef DECREE_SERVER_CHRONICLE_FILE_H
#define DECREE_SERVER_CHRONICLE_FILE_H

#include "insight_port.h"
#include "logger.h"

struct chronicle_file;

/* Reads the file, if there is one. logger is borrowed. Returns NULL when out of memory. */
struct chronicle_file *chronicle_file_open(const char *directory, const struct logger *logger);

/* A logger that passes lines on to that one, and records the events of member_event.h. */
const struct logger *chronicle_file_logger(struct chronicle_file *file);

/* Sets the lock and its context. */
void chronicle_file_fill_port(struct chronicle_file *file, struct insight_port *port);

/* The member has locked its folder, so the file may be written from now on. May be called again. */
void chronicle_file_begin(struct chronicle_file *file);

/* For a process that ends at once: records why, and waits briefly until that is written. Any thread may call it. */
void chronicle_file_note_end(struct chronicle_file *file, const char *reason);

/* Records the stop, and writes all. reason: NULL after an orderly one. */
void chronicle_file_close(struct chronicle_file *file, const char *reason);

#endif
