/* SPDX-License-Identifier: MIT */
/* sqlite_machine.h -- SQLite as a state machine on disk. sqlite_shell.c makes a replicated database of it.
 *
 *     command    the proposer's time in ms (8 bytes, little-endian) | 32 random bytes | SQL
 *
 * Each command is one transaction, which also stores its position. The time and the random bytes replace SQLite's own,
 * so all members compute the same values. All members need the same release of SQLite, and the same time zone.
 */
#ifndef SQLITE_MACHINE_H
#define SQLITE_MACHINE_H

#include <decree/disk.h>

#define SQL_HEAD_BYTES 40u

struct database;

/* The database is the file main.db in this folder, which must exist. Returns NULL without memory. */
struct database *database_new(const char *folder);
void database_free(struct database *database);

/* The result of a command is a string with its rows, or with a line that begins with "Error: ". */
struct decree_disk_machine database_machine(struct database *database);

/* Writes the head of a command. */
void database_write_head(uint8_t *head);

/* Runs one statement on this member's present state, on any thread. Returns such a string, to be freed with
 * sqlite3_free(); or NULL if the statement writes, and must be proposed. */
char *database_query(struct database *database, const char *sql);

#endif
