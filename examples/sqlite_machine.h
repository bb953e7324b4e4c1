/* SPDX-License-Identifier: MIT */
/* sqlite_machine.h -- SQLite as a state machine on disk. sqlite_shell.c makes a replicated database of it.
 *
 *     command    the proposer's time in ms (8 bytes, little-endian) | 32 random bytes | mark | SQL
 *
 * Each command runs as one transaction, which also stores the command's position. SQLite gets its time
 * and its random numbers from the command, so all members compute the same values. All members need the
 * same release of SQLite, and the same time zone. SQLite might still be nondeterministic in a way that
 * nobody has foreseen, so the members also compare their databases all the time.
 *
 * From version 3 on, the cluster's time replaces the proposer's, so one wrong clock does no harm.
 *
 * The mark is an SQL comment that says whether foreign keys are enforced. Commands of release 0.3.0
 * have no mark. They still run under the rules of that release, so that a replay gives the result that
 * the client got. Commit f5470fa7 is the first that writes marks.
 */
#ifndef SQLITE_MACHINE_H
#define SQLITE_MACHINE_H

#include <decree/machine.h>

#define SQL_HEAD_BYTES 40u
#define SQL_MARK_KEYS_ON "/*decree:keys=1*/"
#define SQL_MARK_KEYS_OFF "/*decree:keys=0*/"

/* An answer is a string whose first character says what follows, because a row may have any text. */
#define SQL_ANSWER_ROWS "+"
#define SQL_ANSWER_ERROR "-"

struct database;

/* The database is the file main.db in this folder, which must exist. Returns NULL without memory. */
struct database *database_new(const char *folder);
void database_free(struct database *database);

/* The result of a command is an answer with its rows, or with the reason for its error.
 *
 * When version 2 is in force, all members understand
 * SQL_MARK_KEYS_ON and SQL_MARK_KEYS_OFF. Under version 1, some members may ignore these marks.
 * So a command may then have a mark only if the mark makes no difference: foreign keys must be
 * on, and the SQL must use no pragma. */
struct decree_machine database_machine(struct database *database);

/* Returns a checksum of the schema and of all rows. */
uint64_t database_digest(void *context);

/* Writes the first SQL_HEAD_BYTES of a command: the present time, and random bytes. */
void database_write_head(uint8_t *head);

/* Runs one statement on this member's present state, on any thread. Returns its rows or its error
 * as an answer, to be freed with sqlite3_free(). Returns NULL if the statement writes, and so must
 * be proposed. */
char *database_query(struct database *database, const char *sql);

/* Runs a command at this member alone, and undoes it. Returns its error as database_query() does,
 * or NULL if it may be proposed. So SQL that breaks SQLite does not reach the other members. */
char *database_try(struct database *database, const uint8_t *command, size_t size);

#endif
