/* SPDX-License-Identifier: MIT */
/* sqlite_connection.c -- makes SQLite deterministic; see sqlite_connection.h. */
#include "sqlite_connection.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "sqlite_machine.h"

/* This limits one value, and the rows of one answer. */
#define VALUE_BYTES_MAX (64 << 20)
#ifndef MILLION_STEPS_MAX
/* This limits the steps of SQLite's virtual machine in one transaction, in millions. Without a
 * limit, an endless statement would stop all members for ever. */
#define MILLION_STEPS_MAX 1000
#endif
#define UNIX_EPOCH_MS 210866760000000 /* 1970 as SQLite's Julian time */
#define NO_ROWID INT64_MAX
#define NO_DELETION "DELETE FROM decree_position WHERE 0"

/* ---- the same time and random numbers at all members ---- */

void connection_write_time(uint8_t *head, uint64_t now_ms)
{
    for (int i = 0; i < 8; i++)
        head[i] = (uint8_t)(now_ms >> 8 * i);
}

void database_write_head(uint8_t *head)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    connection_write_time(head, (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000);
    sqlite3_randomness(SQL_HEAD_BYTES - 8, head + 8);
}

static void read_head(struct connection *connection, const uint8_t *head)
{
    uint64_t words[SQL_HEAD_BYTES / 8] = {0};

    for (unsigned i = 0; i < SQL_HEAD_BYTES; i++)
        words[i / 8] |= (uint64_t)head[i] << 8 * (i % 8);
    connection->now_ms = words[0] % UNIX_EPOCH_MS;
    memcpy(connection->random, words + 1, sizeof(connection->random));
}

/* Tells SQLite the time from the command's head, instead of the clock's. This covers every form
 * of 'now', also in column defaults and triggers, because they all ask the VFS. */
static int current_time(sqlite3_vfs *vfs, sqlite3_int64 *ret_ms)
{
    *ret_ms = UNIX_EPOCH_MS + (sqlite3_int64)((struct connection *)vfs)->now_ms;
    return SQLITE_OK;
}

/* Returns the next number of the generator SFC64, which the command's head seeds. It is not for
 * secrets. */
static uint64_t next_random(sqlite3_context *call)
{
    uint64_t *state = ((struct connection *)sqlite3_user_data(call))->random;
    uint64_t next = state[0] + state[1] + state[3]++;

    state[0] = state[1] ^ state[1] >> 11;
    state[1] = state[2] * 9;
    state[2] = (state[2] << 24 | state[2] >> 40) + next;
    return next;
}

static void sql_random(sqlite3_context *call, int count, sqlite3_value **values)
{
    sqlite3_int64 number = (sqlite3_int64)next_random(call);

    (void)count, (void)values;
    /* SQL's abs() would fail on INT64_MIN. */
    sqlite3_result_int64(call, number == INT64_MIN ? 0 : number);
}

static void sql_randomblob(sqlite3_context *call, int count, sqlite3_value **values)
{
    sqlite3_int64 size = sqlite3_value_int64(values[0]) < 1 ? 1 : sqlite3_value_int64(values[0]);
    uint8_t *bytes = size > VALUE_BYTES_MAX ? NULL : malloc((size_t)size);
    uint64_t word = 0;

    (void)count;
    for (sqlite3_int64 i = 0; bytes != NULL && i < size; i++)
        bytes[i] = (uint8_t)(word = i % 8 == 0 ? next_random(call) : word >> 8);
    if (bytes != NULL)
        sqlite3_result_blob(call, bytes, (int)size, free);
    else if (size > VALUE_BYTES_MAX)
        sqlite3_result_error_toobig(call);
    else
        sqlite3_result_error_nomem(call);
}

/* ---- a full disk ---- */

/* This wraps a file of SQLite, to notice a full disk. SQLITE_FULL alone does not prove one, because
 * it also means that AUTOINCREMENT has no number left. */
struct watched_file {
    /* A copy of `usual` with another xWrite. It must be the first field. */
    sqlite3_io_methods methods;
    const sqlite3_io_methods *usual;
    struct connection *connection;
};

static int watched_write(sqlite3_file *file, const void *data, int size, sqlite3_int64 offset)
{
    const struct watched_file *watched = (const struct watched_file *)file->pMethods;
    int code = watched->usual->xWrite(file, data, size, offset);

    if (code == SQLITE_FULL)
        watched->connection->is_disk_full = true;
    return code;
}

static int watched_open(sqlite3_vfs *vfs, const char *name, sqlite3_file *file, int flags,
                        int *ret_flags)
{
    struct connection *connection = (struct connection *)vfs;
    struct watched_file *watched = (void *)((char *)file + connection->usual->szOsFile);
    int code = connection->usual->xOpen(connection->usual, name, file, flags, ret_flags);

    if (file->pMethods != NULL) {
        *watched = (struct watched_file){*file->pMethods, file->pMethods, connection};
        watched->methods.xWrite = watched_write;
        file->pMethods = &watched->methods;
    }
    return code;
}

/* ---- what cannot be replicated ---- */

/* Replaces SQLite's last_insert_rowid(), and fails unless the present command has inserted a
 * row. A value from before the command could differ between members, because a restart or
 * another client's command changes it. sql_changes() does the same for changes(). */
static void sql_last_insert_rowid(sqlite3_context *call, int count, sqlite3_value **values)
{
    sqlite3_int64 rowid = sqlite3_last_insert_rowid(sqlite3_context_db_handle(call));

    (void)count, (void)values;
    if (rowid != NO_ROWID)
        sqlite3_result_int64(call, rowid);
    else
        sqlite3_result_error(
            call, "last_insert_rowid() needs an INSERT after BEGIN; or use RETURNING", -1);
}

static void sql_changes(sqlite3_context *call, int count, sqlite3_value **values)
{
    (void)count, (void)values;
    if (((struct connection *)sqlite3_user_data(call))->has_written)
        sqlite3_result_int(call, sqlite3_changes(sqlite3_context_db_handle(call)));
    else
        sqlite3_result_error(call, "changes() needs a write after BEGIN; or use RETURNING", -1);
}

static void sql_refuse(sqlite3_context *call, int count, sqlite3_value **values)
{
    (void)count, (void)values;
    sqlite3_result_error(call, "this function cannot be replicated: members differ in its value",
                         -1);
}

static bool is_named(const char *name, const char *wanted)
{
    return name != NULL && sqlite3_stricmp(name, wanted) == 0;
}

/* Returns true if the pragma is safe to replicate. Such a pragma only reads the database, or its
 * effect is stored in the database file, or its effect ends with the transaction. */
static bool is_harmless_pragma(const char *name)
{
    return is_named(name, "foreign_key_check") || is_named(name, "quick_check") ||
           is_named(name, "integrity_check") || is_named(name, "table_info") ||
           is_named(name, "user_version") || is_named(name, "defer_foreign_keys");
}

static int authorize(void *context, int action, const char *first, const char *second,
                     const char *schema, const char *trigger)
{
    struct connection *connection = context;

    (void)trigger;
    if (!connection->is_guarded)
        return SQLITE_OK;
    if (first != NULL && sqlite3_strnicmp(first, "sqlite_", 7) == 0)
        connection->changes_schema = true;
    if (action == SQLITE_CREATE_TABLE && connection->is_marked && connection->new_table == NULL)
        connection->new_table = sqlite3_mprintf("%s", first);
    if (action == SQLITE_PRAGMA && is_named(first, "foreign_key_check"))
        connection->checks_keys = true;
    if (action == SQLITE_PRAGMA && connection->is_marked && is_harmless_pragma(first) &&
        !is_named(second, "decree_position"))
        return SQLITE_OK;
    if (action == SQLITE_PRAGMA && is_named(first, "writable_schema"))
        connection->refusal =
            "writable_schema and virtual tables, such as those of FTS5, cannot be replicated; drop such tables before you make a dump";
    else if (action == SQLITE_ATTACH || action == SQLITE_DETACH || action == SQLITE_PRAGMA ||
             action == SQLITE_ANALYZE)
        connection->refusal = "ATTACH, DETACH, ANALYZE and most pragmas cannot be replicated";
    else if (action == SQLITE_INSERT && is_named(schema, "temp"))
        connection->refusal = "temporary tables, views and triggers cannot be replicated";
    else if (action == SQLITE_TRANSACTION)
        connection->refusal = "a command is one transaction, and cannot begin or end another";
    else if (is_named(first, "decree_position") || is_named(second, "decree_position"))
        connection->refusal = "the table decree_position is private to each member";
    return connection->refusal != NULL ? SQLITE_DENY : SQLITE_OK;
}

static void on_update(void *context, int action, const char *schema, const char *table,
                      sqlite3_int64 rowid)
{
    (void)action, (void)schema, (void)table;
    if (rowid == NO_ROWID)
        ((struct connection *)context)->refusal =
            "the largest rowid is refused: SQLite would choose the next at random";
}

static int on_million_steps(void *context)
{
    struct connection *connection = context;

    if (connection->is_guarded && ++connection->million_steps >= MILLION_STEPS_MAX)
        connection->refusal = "the transaction takes too many steps; divide it";
    return connection->is_guarded && connection->refusal != NULL;
}

/* ---- connections ---- */

int connection_open(struct connection *connection, const char *path, int flags)
{
    /* Other modules would expose data that differ between members. */
    static const char *modules[] = {"json_each", "json_tree", NULL};
    static const struct {
        const char *name;
        int arguments;
        void (*call)(sqlite3_context *call, int count, sqlite3_value **values);
    } functions[] = {{"random", 0, sql_random},
                     {"randomblob", 1, sql_randomblob},
                     {"last_insert_rowid", 0, sql_last_insert_rowid},
                     {"changes", 0, sql_changes},
                     {"total_changes", 0, sql_refuse},
                     {"sqlite_version", 0, sql_refuse},
                     {"sqlite_source_id", 0, sql_refuse},
                     {"sqlite_compileoption_get", 1, sql_refuse},
                     {"sqlite_compileoption_used", 1, sql_refuse},
                     {"load_extension", -1, sql_refuse},
                     {"fts3_tokenizer", 1, sql_refuse},
                     {"fts3_tokenizer", 2, sql_refuse}};
    int code;

    *connection = (struct connection){.usual = sqlite3_vfs_find(NULL)};
    connection->vfs = *connection->usual;
    connection->vfs.szOsFile += (int)sizeof(struct watched_file);
    connection->vfs.xOpen = watched_open;
    snprintf(connection->vfs_name, sizeof(connection->vfs_name), "%p", (void *)connection);
    connection->vfs.zName = connection->vfs_name;
    connection->vfs.xCurrentTimeInt64 = current_time;
    sqlite3_vfs_register(&connection->vfs, 0);
    code = sqlite3_open_v2(path, &connection->db, flags, connection->vfs_name);
    for (size_t i = 0; code == SQLITE_OK && i < sizeof(functions) / sizeof(functions[0]); i++)
        code = sqlite3_create_function(connection->db, functions[i].name, functions[i].arguments,
                                       SQLITE_UTF8 | SQLITE_INNOCUOUS, connection,
                                       functions[i].call, NULL, NULL);
    if (code != SQLITE_OK)
        return code;
    sqlite3_drop_modules(connection->db, modules);
    sqlite3_db_config(connection->db, SQLITE_DBCONFIG_DEFENSIVE, 1, NULL);
    sqlite3_limit(connection->db, SQLITE_LIMIT_LENGTH, VALUE_BYTES_MAX);
    sqlite3_busy_timeout(connection->db, INT32_MAX);
    sqlite3_set_authorizer(connection->db, authorize, connection);
    sqlite3_update_hook(connection->db, on_update, connection);
    sqlite3_progress_handler(connection->db, 1000000, on_million_steps, connection);
    return SQLITE_OK;
}

void connection_close(struct connection *connection)
{
    sqlite3_close(connection->db);
    sqlite3_vfs_unregister(&connection->vfs);
    connection->db = NULL;
}

static int connection_ask(struct connection *connection, const char *sql, sqlite3_int64 *ret_number)
{
    sqlite3_stmt *row;
    int code = sqlite3_prepare_v2(connection->db, sql, -1, &row, NULL);

    if (code == SQLITE_OK && sqlite3_step(row) == SQLITE_ROW)
        *ret_number = sqlite3_column_int64(row, 0);
    return code != SQLITE_OK ? code : sqlite3_finalize(row);
}

/* Refuses a new table with a column name such as x:123, because that name may be random. CREATE
 * TABLE AS renames duplicate columns to x:1, x:2 and so on, but after x:4 it picks random
 * numbers. */
static int check_new_table(struct connection *connection)
{
    char *sql = sqlite3_mprintf(
        "SELECT count(*) FROM pragma_table_info(%Q) WHERE name GLOB '*:[0-9][0-9][0-9]*'",
        connection->new_table);
    sqlite3_int64 count = 0;
    int code = sql == NULL ? SQLITE_NOMEM : connection_ask(connection, sql, &count);

    if (count > 0)
        connection->refusal =
            "a name such as x:123 is refused: SQLite draws it at random for equal columns; name them with AS";
    sqlite3_free(sql);
    return code;
}

/* Refuses the transaction because PRAGMA foreign_key_check has reported `row`. Users run that
 * check at the end of a schema change, to decide whether to commit. But here they would see its
 * result only after the COMMIT, which is too late. */
static void refuse_violation(struct connection *connection, sqlite3_stmt *row, sqlite3_str *reason)
{
    sqlite3_str_appendf(reason,
                        "a row of %s violates its FOREIGN KEY to %s, so the transaction is undone",
                        sqlite3_column_text(row, 0), sqlite3_column_text(row, 2));
    connection->refusal = sqlite3_str_errcode(reason) == SQLITE_OK ? sqlite3_str_value(reason)
                                                                   : "a FOREIGN KEY is violated";
}

/* Appends the error to the answer. It improves two messages of SQLite that would mislead here. */
static void add_error(const struct connection *connection, sqlite3_str *answer)
{
    const char *text = connection->refusal != NULL ? connection->refusal
                                                   : sqlite3_errmsg(connection->db);

    if (sqlite3_strglob("cannot VACUUM*", text) == 0)
        text = "VACUUM cannot be replicated; SQLite uses free pages again by itself";
    sqlite3_str_appendf(
        answer, SQL_ANSWER_ERROR "%s%s", text,
        sqlite3_strglob("no such table: main.*", text) == 0
            ? "; if a dump creates it later, put PRAGMA foreign_keys=OFF; before the dump"
            : "");
}

int connection_run(struct connection *connection, const uint8_t *head, const char *sql,
                   sqlite3_str *answer)
{
    sqlite3_str *rows = sqlite3_str_new(connection->db), *reason = sqlite3_str_new(NULL);
    int code = SQLITE_OK;

    read_head(connection, head);
    sqlite3_set_last_insert_rowid(connection->db, NO_ROWID);
    connection->is_guarded = true;
    connection->has_written = false;
    connection->refusal = NULL;
    connection->million_steps = 0;
    while (code == SQLITE_OK && *sql != '\0') {
        sqlite3_stmt *statement;
        bool must_be_empty;

        connection->checks_keys = false;
        code = sqlite3_prepare_v2(connection->db, sql, -1, &statement, &sql);
        if (code == SQLITE_OK && !sqlite3_stmt_readonly(statement) &&
            sqlite3_db_readonly(connection->db, "main"))
            code = SQLITE_READONLY;
        must_be_empty = connection->checks_keys && connection->has_written;
        if (code == SQLITE_OK && must_be_empty && sqlite3_step(statement) == SQLITE_ROW)
            refuse_violation(connection, statement, reason);
        while (code == SQLITE_OK && statement != NULL && !must_be_empty &&
               sqlite3_step(statement) == SQLITE_ROW)
            for (int i = 0, count = sqlite3_column_count(statement); answer != NULL && i < count;
                 i++)
                sqlite3_str_appendf(rows, "%s%c", sqlite3_column_text(statement, i),
                                    i + 1 < count ? '|' : '\n');
        connection->has_written = connection->has_written || !sqlite3_stmt_readonly(statement);
        if (sqlite3_finalize(statement) != SQLITE_OK)
            code = sqlite3_errcode(connection->db);
        if (code == SQLITE_OK && connection->new_table != NULL)
            code = check_new_table(connection);
        sqlite3_free(connection->new_table);
        connection->new_table = NULL;
        if (code == SQLITE_OK && connection->refusal != NULL)
            code = SQLITE_AUTH;
    }
    connection->is_guarded = false;
    /* The DELETE removes nothing. But it fails if the user has made a foreign key that refers to
     * decree_position, and in a trial also if SQLite cannot load the new schema. */
    if (code == SQLITE_OK && !sqlite3_get_autocommit(connection->db))
        code = sqlite3_exec(connection->db,
                            connection->is_trial ? "PRAGMA writable_schema = RESET; " NO_DELETION
                                                 : NO_DELETION "; COMMIT",
                            NULL, NULL, NULL);
    if (answer != NULL && code != SQLITE_OK)
        add_error(connection, answer);
    else if (answer != NULL)
        sqlite3_str_appendf(answer, SQL_ANSWER_ROWS "%s",
                            sqlite3_str_errcode(rows) == SQLITE_OK
                                ? sqlite3_str_value(rows)
                                : "Done, but the rows are too large to show\n");
    connection->refusal = NULL;
    sqlite3_free(sqlite3_str_finish(reason));
    sqlite3_free(sqlite3_str_finish(rows));
    return code;
}
