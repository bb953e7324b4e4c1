/* SPDX-License-Identifier: MIT */
/* migrate_print.h -- prints the state of a migration, as text or as JSON. */
#ifndef DECREE_CMD_MIGRATE_PRINT_H
#define DECREE_CMD_MIGRATE_PRINT_H

#include <stdbool.h>
#include <stdio.h>

#include "migration.pb-c.h"

#define MIGRATE_LINE_BYTES 2048u

/* Prints the text after the prefix, with a question mark for each byte that a terminal might obey. */
void migrate_print_line(FILE *stream, const char *prefix, const char *text);

/* Describes the leader's work, with its lag or its trouble. line holds MIGRATE_LINE_BYTES. */
void migrate_describe_progress(const Decree__V1__MigrationReport *report, char *line);

/* Returns true if the answering member reaches no etcd that serves. The mover has many kinds of trouble while etcd serves its
 * clients, so only the relay's probes count. */
bool migrate_etcd_is_away(const Decree__V1__MigrationReport *report);

/* Prints which side serves, and what the operator does next. */
void migrate_print_status(const Decree__V1__MigrationReport *report);
void migrate_print_json(const Decree__V1__MigrationReport *report);

/* Prints to standard error how to go back to a new etcd that is restored from a snapshot. endpoint is an address of decree. */
void migrate_print_new_etcd(const Decree__V1__MigrationReport *report, const char *endpoint);

#endif
