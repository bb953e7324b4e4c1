/* SPDX-License-Identifier: MIT */
/* sqlite_machine.c -- see sqlite_machine.h. It makes SQL deterministic, is the machine, and sums up the contents. */
#include "sqlite_machine.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <sqlite3.h>

#define VALUE_BYTES_MAX (64 << 20) /* of one value, and of the rows of one answer */
#ifndef MILLION_STEPS_MAX
#define MILLION_STEPS_MAX 1000 /* an endless statement would stop all members for ever */
#endif
#define UNIX_EPOCH_MS 210866760000000 /* in SQLite's Julian time */
#define NO_ROWID INT64_MAX
#define PATH_BYTES 1024
#define DIGEST_REST_FACTOR 20 /* After a digest, so many times its duration pass before the next. */

struct connection {
    sqlite3_vfs vfs; /* first; the usual one, with another clock and with watched files */
    sqlite3_vfs *usual;
    char vfs_name[32];
    sqlite3 *db;
    bool is_guarded, has_written; /* a user's statement runs; an earlier one has written */
    bool is_marked;               /* The command has a mark; see sqlite_machine.h. */
    bool changes_schema;          /* The command has touched the schema or the statistics. */
    bool is_disk_full;
    char *new_table; /* The present statement creates this table. */
    const char *refusal;
    int million_steps;
    uint64_t now_ms, random[4];
};

struct database {
    struct connection writer;
    pthread_mutex_t swap; /* keeps queries out while the file is replaced */
    char folder[PATH_BYTES - 16], reason[PATH_BYTES + 256];
    sqlite3_str *results; /* of the last apply, each with its 0 */
    sqlite3_int64 saved, save_size;
    FILE *incoming;
    uint64_t slot;                   /* of the last command */
    uint64_t digest, next_digest_ns; /* The digest is 0 after each change. */
};

/* ---- the same time and random numbers at all members ---- */

void database_write_head(uint8_t *head)
{
    struct timespec now;
    uint64_t ms;

    clock_gettime(CLOCK_REALTIME, &now);
    ms = (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
    for (int i = 0; i < 8; i++)
        head[i] = (uint8_t)(ms >> 8 * i);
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

/* All forms of 'now' ask the VFS, also in defaults and triggers. */
static int current_time(sqlite3_vfs *vfs, sqlite3_int64 *ret_ms)
{
    *ret_ms = UNIX_EPOCH_MS + (sqlite3_int64)((struct connection *)vfs)->now_ms;
    return SQLITE_OK;
}

/* The generator SFC64. It is not for secrets. */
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
    sqlite3_result_int64(call, number == INT64_MIN ? 0 : number); /* abs() must work */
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

/* SQLITE_FULL also means that AUTOINCREMENT has no number left. Only the file knows whether its disk was the cause. */
struct watched_file {
    sqlite3_io_methods methods; /* first; the usual ones, with another xWrite */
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

/* These two belong to a connection, which a restart or another client's command would change. */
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

/* These pragmas only look at the contents, or their effect is stored in the file or ends with the transaction. */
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
    if (action == SQLITE_PRAGMA && connection->is_marked && is_harmless_pragma(first) &&
        !is_named(second, "decree_position"))
        return SQLITE_OK;
    if (action == SQLITE_ATTACH || action == SQLITE_DETACH || action == SQLITE_PRAGMA ||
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

static int connection_open(struct connection *connection, const char *path, int flags)
{
    static const char *modules[] = {"json_each", "json_tree",
                                    NULL}; /* others show a member's insides */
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
    sqlite3_busy_timeout(connection->db, 1000);
    sqlite3_set_authorizer(connection->db, authorize, connection);
    sqlite3_update_hook(connection->db, on_update, connection);
    sqlite3_progress_handler(connection->db, 1000000, on_million_steps, connection);
    return SQLITE_OK;
}

static void connection_close(struct connection *connection)
{
    sqlite3_close(connection->db);
    sqlite3_vfs_unregister(&connection->vfs);
    connection->db = NULL;
}

/* Runs one of the machine's own queries, whose answer is a number. */
static int connection_ask(struct connection *connection, const char *sql, sqlite3_int64 *ret_number)
{
    sqlite3_stmt *row;
    int code = sqlite3_prepare_v2(connection->db, sql, -1, &row, NULL);

    if (code == SQLITE_OK && sqlite3_step(row) == SQLITE_ROW)
        *ret_number = sqlite3_column_int64(row, 0);
    return code != SQLITE_OK ? code : sqlite3_finalize(row);
}

/* CREATE TABLE AS calls equal columns x, x:1, x:2 and so on, but draws the numbers after 4 at random. */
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

/* Runs the user's statements, and adds their rows or their error to the answer. Returns SQLite's code. */
static int connection_run(struct connection *connection, const uint8_t *head, const char *sql,
                          sqlite3_str *answer)
{
    sqlite3_str *rows = sqlite3_str_new(connection->db);
    int code = SQLITE_OK;

    read_head(connection, head);
    sqlite3_set_last_insert_rowid(connection->db, NO_ROWID);
    connection->is_guarded = true;
    connection->has_written = false;
    connection->refusal = NULL;
    connection->million_steps = 0;
    while (code == SQLITE_OK && *sql != '\0') {
        sqlite3_stmt *statement;

        code = sqlite3_prepare_v2(connection->db, sql, -1, &statement, &sql);
        if (code == SQLITE_OK && !sqlite3_stmt_readonly(statement) &&
            sqlite3_db_readonly(connection->db, "main"))
            code = SQLITE_READONLY;
        while (code == SQLITE_OK && statement != NULL && sqlite3_step(statement) == SQLITE_ROW)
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
    /* The DELETE fails if a foreign key now refers to the private table. */
    if (code == SQLITE_OK && !sqlite3_get_autocommit(connection->db))
        code = sqlite3_exec(connection->db, "DELETE FROM decree_position WHERE 0; COMMIT", NULL,
                            NULL, NULL);
    if (answer != NULL && code != SQLITE_OK)
        sqlite3_str_appendf(answer, "Error: %s\n",
                            connection->refusal != NULL ? connection->refusal
                                                        : sqlite3_errmsg(connection->db));
    else if (answer != NULL)
        sqlite3_str_appendf(answer, "%s",
                            sqlite3_str_errcode(rows) == SQLITE_OK
                                ? sqlite3_str_value(rows)
                                : "Done, but the rows are too large to show\n");
    sqlite3_free(sqlite3_str_finish(rows));
    return code;
}

static const char *path_of(const struct database *database, const char *name, char *path)
{
    snprintf(path, PATH_BYTES, "%s/%s", database->folder, name);
    return path;
}

/* A connection of its own sees the last commit, and the writer goes on meanwhile. */
char *database_query(struct database *database, const char *sql)
{
    sqlite3_str *answer = sqlite3_str_new(NULL);
    struct connection reader;
    uint8_t head[SQL_HEAD_BYTES];
    char path[PATH_BYTES], *text;
    int code;

    database_write_head(head);
    pthread_mutex_lock(&database->swap);
    code = connection_open(&reader, path_of(database, "main.db", path), SQLITE_OPEN_READONLY);
    reader.is_marked = true;
    if (code == SQLITE_OK)
        code = connection_run(&reader, head, sql, answer);
    else
        sqlite3_str_appendf(answer, "Error: %s\n", sqlite3_errstr(code));
    connection_close(&reader);
    pthread_mutex_unlock(&database->swap);
    text = code == SQLITE_READONLY ? NULL : sqlite3_mprintf("%s", sqlite3_str_value(answer));
    sqlite3_free(sqlite3_str_finish(answer));
    return text;
}

/* ---- the machine: open, apply, sync ---- */

static int fail(struct database *database, const char *what, const char *why)
{
    snprintf(database->reason, sizeof(database->reason), "%s in %s: %s", what, database->folder,
             why);
    return DECREE_IO;
}

static int check(struct database *database, int code)
{
    return code == SQLITE_OK ? 0 : fail(database, "SQLite fails", sqlite3_errstr(code));
}

static const char *explain(void *context)
{
    return ((struct database *)context)->reason;
}

static int execute(struct database *database, const char *sql)
{
    return check(database, sqlite3_exec(database->writer.db, sql, NULL, NULL, NULL));
}

/* No foreign key of a user may stop this. The last statement makes changes() 0. */
static int store_position(struct database *database, const char *before,
                          const struct decree_position *position)
{
    char sql[256];

    database->slot = position->slot;
    database->digest = 0;
    sqlite3_db_config(database->writer.db, SQLITE_DBCONFIG_ENABLE_FKEY, 0, NULL);
    snprintf(
        sql, sizeof(sql),
        "%s UPDATE decree_position SET slot = %lld, history = %lld, owner = %lld; DELETE FROM decree_position WHERE 0",
        before, (long long)position->slot, (long long)position->history,
        (long long)position->owner);
    return execute(database, sql);
}

/* With a write-ahead log, a commit is atomic without waiting for the disk. */
static int open_file(struct database *database, const char *name)
{
    char path[PATH_BYTES];
    int error = check(database, connection_open(&database->writer, path_of(database, name, path),
                                                SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE));

    return error != 0 ? error
                      : execute(database, "PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL");
}

static void machine_close(void *context)
{
    connection_close(&((struct database *)context)->writer);
}

static int machine_open(void *context, struct decree_position *ret_position)
{
    struct database *database = context;
    sqlite3_stmt *row = NULL;
    char path[PATH_BYTES];
    int error = open_file(database, "main.db");

    database->digest = 0;
    unlink(path_of(database, "new.db", path));
    if (error == 0)
        error = execute(
            database,
            "BEGIN; CREATE TABLE IF NOT EXISTS decree_position AS SELECT 0 AS slot, 0 AS history, 0 AS owner");
    if (error == 0)
        error = check(database,
                      sqlite3_prepare_v2(
                          database->writer.db,
                          "SELECT *, (SELECT count(*) FROM sqlite_master) FROM decree_position", -1,
                          &row, NULL));
    if (error == 0 && sqlite3_step(row) != SQLITE_ROW)
        error = fail(database, "main.db has no position", sqlite3_errmsg(database->writer.db));
    if (error == 0)
        *ret_position = (struct decree_position){(uint64_t)sqlite3_column_int64(row, 0),
                                                 (uint64_t)sqlite3_column_int64(row, 1),
                                                 (uint64_t)sqlite3_column_int64(row, 2)};
    if (error == 0 && ret_position->slot == 0 && sqlite3_column_int(row, 3) > 1)
        error = fail(database, "main.db is not replicated", "move it away, and enter its dump");
    sqlite3_finalize(row);
    if (error == 0)
        error = execute(database, "COMMIT");
    if (error != 0)
        machine_close(database);
    return error;
}

/* A mistake in the SQL fails at all members alike. A full disk or a damaged file concerns only this one. */
static bool fails_everywhere(const struct connection *connection, int code)
{
    return code == SQLITE_ERROR || code == SQLITE_CONSTRAINT || code == SQLITE_MISMATCH ||
           code == SQLITE_TOOBIG || code == SQLITE_AUTH || code == SQLITE_INTERRUPT ||
           (code == SQLITE_FULL && !connection->is_disk_full);
}

static int run_command(struct connection *writer, const struct decree_entry *entry,
                       sqlite3_str *answer)
{
    char *sql = strndup((const char *)entry->data + SQL_HEAD_BYTES, entry->size - SQL_HEAD_BYTES);
    bool has_keys;
    int code;

    if (sql == NULL)
        return SQLITE_NOMEM;
    has_keys = strncmp(sql, SQL_MARK_KEYS_OFF, strlen(SQL_MARK_KEYS_OFF)) != 0;
    writer->is_marked = !has_keys || strncmp(sql, SQL_MARK_KEYS_ON, strlen(SQL_MARK_KEYS_ON)) == 0;
    sqlite3_db_config(writer->db, SQLITE_DBCONFIG_ENABLE_FKEY, has_keys, NULL);
    code = connection_run(writer, entry->data, sql, answer);
    free(sql);
    return code;
}

static int apply_one(struct database *database, const struct decree_entry *entry)
{
    struct connection *writer = &database->writer;
    int code = SQLITE_ERROR, error = store_position(database, "BEGIN;", &entry->position);

    writer->changes_schema = writer->is_disk_full = false;
    if (error == 0 && entry->size >= SQL_HEAD_BYTES)
        code = run_command(writer, entry, entry->is_awaited ? database->results : NULL);
    if (error == 0 && code != SQLITE_OK && !fails_everywhere(writer, code))
        error = check(database, code);
    if (error == 0 && code != SQLITE_OK)
        error = store_position(database, sqlite3_get_autocommit(writer->db) ? "" : "ROLLBACK;",
                               &entry->position);
    /* SQLite reads the schema and the statistics anew, so it plans and fires triggers as it would after a restart. */
    if (error == 0 && writer->changes_schema)
        error = execute(database, "PRAGMA writable_schema = RESET");
    return error;
}

static int machine_apply(void *context, struct decree_entry *entries, uint32_t count)
{
    struct database *database = context;
    char *result;
    int error = 0;

    sqlite3_str_reset(database->results);
    for (uint32_t i = 0; i < count && error == 0; i++) {
        error = apply_one(database, &entries[i]);
        sqlite3_str_appendchar(database->results, 1, '\0');
    }
    if (error == 0)
        error = check(database, sqlite3_str_errcode(database->results));
    result = sqlite3_str_value(database->results);
    for (uint32_t i = 0; i < count && error == 0; i++, result += strlen(result) + 1)
        entries[i].result = result;
    return error;
}

static sqlite3_file *file_of(const struct database *database, int which)
{
    sqlite3_file *file = NULL;

    sqlite3_file_control(database->writer.db, "main", which, &file);
    return file;
}

/* SQLite itself syncs what it has moved from the log to main.db. */
static int machine_sync(void *context)
{
    sqlite3_file *log = file_of(context, SQLITE_FCNTL_JOURNAL_POINTER);

    return check(context, log->pMethods->xSync(log, SQLITE_SYNC_FULL));
}

/* ---- the machine: a copy for a peer ---- */

/* Moves all commits from the log to the file, and syncs it. */
static int empty_log(struct database *database)
{
    return check(database, sqlite3_wal_checkpoint_v2(database->writer.db, "main",
                                                     SQLITE_CHECKPOINT_TRUNCATE, NULL, NULL));
}

/* Later commits stay in the log until save_end, so main.db itself is the copy. */
static int machine_save_begin(void *context, uint64_t *ret_bytes)
{
    struct database *database = context;
    sqlite3_file *file = file_of(database, SQLITE_FCNTL_FILE_POINTER);
    int error = empty_log(database);

    if (error == 0)
        error = check(database, file->pMethods->xFileSize(file, &database->save_size));
    if (error == 0)
        sqlite3_wal_autocheckpoint(database->writer.db, 0);
    database->saved = 0;
    *ret_bytes = (uint64_t)database->save_size;
    return error;
}

static int machine_save_next(void *context, uint8_t *data, size_t size, size_t *ret_size)
{
    struct database *database = context;
    sqlite3_file *file = file_of(database, SQLITE_FCNTL_FILE_POINTER);
    uint64_t left = (uint64_t)(database->save_size - database->saved);
    int error;

    *ret_size = left < size ? (size_t)left : size;
    error = check(database, file->pMethods->xRead(file, data, (int)*ret_size, database->saved));
    database->saved += (sqlite3_int64)*ret_size;
    return error != 0 ? error : database->saved < database->save_size;
}

static void machine_save_end(void *context)
{
    sqlite3_wal_autocheckpoint(((struct database *)context)->writer.db, 1000);
}

/* ---- the machine: a peer's copy ---- */

static int check_call(struct database *database, bool has_worked, const char *what)
{
    return has_worked ? 0 : fail(database, what, strerror(errno));
}

static int sync_folder(struct database *database)
{
    int folder = open(database->folder, O_RDONLY);
    int error = check_call(database, folder >= 0 && fsync(folder) == 0, "cannot sync the names");

    close(folder);
    return error;
}

static int machine_load_begin(void *context)
{
    struct database *database = context;
    char path[PATH_BYTES];

    unlink(path_of(database, "new.db-wal", path));
    database->incoming = fopen(path_of(database, "new.db", path), "wb");
    return check_call(database, database->incoming != NULL, "cannot make new.db");
}

static int machine_load_next(void *context, const uint8_t *data, size_t size)
{
    return check_call(context,
                      fwrite(data, 1, size, ((struct database *)context)->incoming) == size,
                      "cannot write new.db");
}

/* The rename is the atomic step. Before it, new.db has its position and is durable, and the old log is gone for good. */
static int swap_files(struct database *database, const struct decree_position *position)
{
    char from[PATH_BYTES], to[PATH_BYTES];
    int error = empty_log(database);

    machine_close(database);
    unlink(path_of(database, "main.db-wal", to));
    if (error != 0 || (error = open_file(database, "new.db")) != 0 ||
        (error = store_position(database, "", position)) != 0 || (error = empty_log(database)) != 0)
        return error;
    machine_close(database);
    if ((error = sync_folder(database)) != 0 ||
        (error = check_call(
             database,
             rename(path_of(database, "new.db", from), path_of(database, "main.db", to)) == 0,
             "cannot rename new.db")) != 0 ||
        (error = sync_folder(database)) != 0)
        return error;
    return open_file(database, "main.db");
}

static int machine_load_end(void *context, const struct decree_position *position)
{
    struct database *database = context;
    char path[PATH_BYTES];
    int error = position == NULL ? 0
                                 : check_call(database,
                                              fflush(database->incoming) == 0 &&
                                                  fsync(fileno(database->incoming)) == 0,
                                              "cannot write new.db");

    fclose(database->incoming);
    pthread_mutex_lock(&database->swap);
    if (position != NULL && error == 0)
        error = swap_files(database, position);
    pthread_mutex_unlock(&database->swap);
    unlink(path_of(database, "new.db", path));
    return error;
}

/* ---- comparing the contents ---- */

static uint64_t mix(uint64_t sum, uint64_t word)
{
    sum = (sum ^ word) * UINT64_C(0x9e3779b97f4a7c15);
    return sum ^ sum >> 32;
}

static uint64_t mix_column(uint64_t sum, sqlite3_stmt *row, int column)
{
    int type = sqlite3_column_type(row, column);
    uint64_t word = 0;

    if (type == SQLITE_INTEGER) {
        word = (uint64_t)sqlite3_column_int64(row, column);
    } else if (type == SQLITE_FLOAT) {
        memcpy(&word, &(double){sqlite3_column_double(row, column)}, sizeof(word));
    } else {
        const uint8_t *bytes = sqlite3_column_blob(row, column);

        for (int left = sqlite3_column_bytes(row, column); left > 0; left--)
            word = mix(word + 1, *bytes++);
    }
    return mix(mix(sum, (uint64_t)type), word);
}

/* Adds the rows of a query to the sum. Their order does not count. */
static int add_rows(sqlite3 *db, const char *sql, uint64_t salt, uint64_t *sum)
{
    sqlite3_stmt *row;
    int code = sqlite3_prepare_v2(db, sql, -1, &row, NULL);

    while (code == SQLITE_OK && sqlite3_step(row) == SQLITE_ROW) {
        uint64_t of_row = salt;

        for (int i = 0; i < sqlite3_column_count(row); i++)
            of_row = mix_column(of_row, row, i);
        *sum += of_row;
    }
    return code != SQLITE_OK ? code : sqlite3_finalize(row);
}

/* Returns 0 after an error. The outer query writes one query for each table, with its stored columns and its rowid. */
static uint64_t sum_contents(sqlite3 *db)
{
    static const char queries[] =
        "SELECT printf('SELECT %s%s FROM \"%w\" NOT INDEXED', iif(t.wr, '', '_rowid_, '),"
        "  (SELECT group_concat(printf('\"%w\"', name)) FROM pragma_table_xinfo(t.name) WHERE hidden <> 2), t.name)"
        " FROM pragma_table_list AS t WHERE t.schema = 'main' AND t.type = 'table'"
        "  AND t.name NOT IN ('decree_position', 'sqlite_schema')"
        " UNION ALL VALUES ('SELECT type, name, sql FROM sqlite_schema'), ('PRAGMA user_version')";
    sqlite3_stmt *query;
    uint64_t sum = 0;
    int code = sqlite3_prepare_v2(db, queries, -1, &query, NULL);

    while (code == SQLITE_OK && sqlite3_step(query) == SQLITE_ROW)
        code = add_rows(db, (const char *)sqlite3_column_text(query, 0), mix_column(0, query, 0),
                        &sum);
    return sqlite3_finalize(query) == SQLITE_OK && code == SQLITE_OK ? sum | 1 : 0;
}

static uint64_t now_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

/* Members that rest at different times might never sum up the same state. So none of them skips a slot that is a
 * multiple of a large power of two. That power grows with the file, which keeps the work for each command small. */
uint64_t database_digest(void *context)
{
    struct database *database = context;
    uint64_t began_ns = now_ns(), power = database->slot & -database->slot;
    sqlite3_int64 pages = 0;

    if (database->digest != 0 || database->writer.db == NULL ||
        connection_ask(&database->writer, "PRAGMA page_count", &pages) != SQLITE_OK)
        return database->digest;
    if (began_ns >= database->next_digest_ns || power >= (uint64_t)pages / 64) {
        database->digest = sum_contents(database->writer.db);
        database->next_digest_ns = began_ns + DIGEST_REST_FACTOR * (now_ns() - began_ns);
    }
    return database->digest;
}

/* ---- versions, making and freeing ---- */

/* Each command says which rules it needs, so the machine need not know its version. */
static void machine_enter(void *context, uint32_t version)
{
    (void)context, (void)version;
}

static int machine_convert(void *context, uint32_t from, uint32_t to,
                           const struct decree_position *position)
{
    (void)from, (void)to;
    return store_position(context, "", position);
}

const struct decree_machine_versions database_versions = {.struct_size = sizeof(database_versions),
                                                          .newest = 2,
                                                          .switches_by_itself = true,
                                                          .enter = machine_enter,
                                                          .convert = machine_convert};

struct decree_disk_machine database_machine(struct database *database)
{
    return (struct decree_disk_machine){.struct_size = sizeof(struct decree_disk_machine),
                                        .context = database,
                                        .open = machine_open,
                                        .close = machine_close,
                                        .apply = machine_apply,
                                        .sync = machine_sync,
                                        .save_begin = machine_save_begin,
                                        .save_next = machine_save_next,
                                        .save_end = machine_save_end,
                                        .load_begin = machine_load_begin,
                                        .load_next = machine_load_next,
                                        .load_end = machine_load_end,
                                        .explain = explain};
}

struct database *database_new(const char *folder)
{
    struct database *database = calloc(1, sizeof(*database));

    if (database == NULL)
        return NULL;
    snprintf(database->folder, sizeof(database->folder), "%s", folder);
    pthread_mutex_init(&database->swap, NULL);
    database->results = sqlite3_str_new(NULL);
    return database;
}

void database_free(struct database *database)
{
    sqlite3_free(sqlite3_str_finish(database->results));
    pthread_mutex_destroy(&database->swap);
    free(database);
}
