/* SPDX-License-Identifier: MIT */
/* sqlite_connection.h -- a connection to SQLite on which the same SQL has the same effect at all members.
 *
 * It takes the time and the random numbers from the head of a command, and refuses what cannot be replicated.
 */
#ifndef SQLITE_CONNECTION_H
#define SQLITE_CONNECTION_H

#include <stdbool.h>
#include <stdint.h>

#include <sqlite3.h>

struct connection {
    /* A copy of SQLite's default VFS that uses the command's time, and notices a full disk. It must
     * be the first field. */
    sqlite3_vfs vfs;
    sqlite3_vfs *usual;
    char vfs_name[32];
    sqlite3 *db;
    /* is_guarded: a user's SQL is running. has_written: an earlier statement of this command has
     * written. */
    bool is_guarded, has_written;
    bool is_marked;      /* The command begins with SQL_MARK_KEYS_ON or SQL_MARK_KEYS_OFF. */
    bool changes_schema; /* The command has touched the schema or the statistics. */
    bool checks_keys;    /* The present statement is PRAGMA foreign_key_check. */
    bool is_trial;       /* The command is not committed. */
    bool is_disk_full;
    char *new_table; /* The present statement creates this table. */
    const char *refusal;
    int million_steps;
    uint64_t now_ms, random[4];
};

/* Opens the database, and returns SQLite's code. The connection must be closed also after an
 * error. */
int connection_open(struct connection *connection, const char *path, int flags);
void connection_close(struct connection *connection);

/* Replaces the time in the head of a command. */
void connection_write_time(uint8_t *head, uint64_t now_ms);

/* Runs the user's statements, and adds their rows or their error to the answer. Returns SQLite's code. */
int connection_run(struct connection *connection, const uint8_t *head, const char *sql,
                   sqlite3_str *answer);

#endif
