/* SPDX-License-Identifier: MIT */
/* migrate_print.h -- prints the state of a migration, as text or as JSON. */
#ifndef DECREE_CMD_MIGRATE_PRINT_H
#define DECREE_CMD_MIGRATE_PRINT_H

#include <stdio.h>

#include "migration.pb-c.h"

#define MIGRATE_LINE_BYTES 2048u

/* Prints the text after the prefix, with a question mark for each byte that a terminal might take
 * as a control code. */
void migrate_print_line(FILE *stream, const char *prefix, const char *text);

/* Writes one line about what the leader is doing for the migration, with the lag or the last error.
 * `line` has room for MIGRATE_LINE_BYTES. */
void migrate_describe_progress(const Decree__V1__MigrationReport *report, char *line);

/* Returns true if the member that sent the report cannot pass calls on to any etcd. Errors in
 * copying the data do not count, because etcd often still serves its clients when they occur. */
bool migrate_etcd_is_away(const Decree__V1__MigrationReport *report);

/* Prints which side serves. With names_next_step, it also suggests the operator's usual next
 * step. Pass false after a refused order, where that advice would not fit. */
void migrate_print_status(const Decree__V1__MigrationReport *report, bool names_next_step);
void migrate_print_json(const Decree__V1__MigrationReport *report);

/* Prints to standard error how to go back to a new etcd that is restored from a snapshot. endpoint is an address of decree. */
void migrate_print_new_etcd(const Decree__V1__MigrationReport *report, const char *endpoint);

#endif
