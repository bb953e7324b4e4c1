/* SPDX-License-Identifier: MIT */
/* sqlite_machine.c -- implements the state machine of sqlite_machine.h, and its digest. */
#include "sqlite_machine.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "sqlite_connection.h"

#define PATH_BYTES 1024

struct database {
    struct connection writer;
    pthread_mutex_t swap; /* keeps queries out while the file is replaced */
    char folder[PATH_BYTES - 16], reason[PATH_BYTES + 256];
    /* The results of the last apply, each as a string that ends with a 0 byte. */
    sqlite3_str *results;
    sqlite3_int64 saved, save_size;
    FILE *incoming;
    uint64_t digest; /* a cache; each change resets it to 0 */
};

static const char *path_of(const struct database *database, const char *name, char *path)
{
    snprintf(path, PATH_BYTES, "%s/%s", database->folder, name);
    return path;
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

/* Runs the SQL in `before`, and stores the position in the table decree_position. It turns
 * foreign keys off, so that a user's foreign key cannot make the update fail. The final DELETE
 * removes nothing; it only resets changes() to 0. */
static int store_position(struct database *database, const char *before,
                          const struct decree_position *position)
{
    char sql[256];

    database->digest = 0;
    sqlite3_db_config(database->writer.db, SQLITE_DBCONFIG_ENABLE_FKEY, 0, NULL);
    snprintf(
        sql, sizeof(sql),
        "%s UPDATE decree_position SET slot = %lld, history = %lld, owner = %lld; DELETE FROM decree_position WHERE 0",
        before, (long long)position->slot, (long long)position->history,
        (long long)position->owner);
    return execute(database, sql);
}

/* Opens a database file for the writer, with a write-ahead log. A commit is then atomic without
 * waiting for the disk. */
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

/* Returns true if all members get this error alike, as for a mistake in the SQL, or an index that
 * SQL has made wrong. A full disk or a damaged file concerns only this member. */
static bool fails_everywhere(const struct connection *connection, int code)
{
    return code == SQLITE_ERROR || code == SQLITE_CONSTRAINT || code == SQLITE_MISMATCH ||
           code == SQLITE_TOOBIG || code == SQLITE_AUTH || code == SQLITE_INTERRUPT ||
           sqlite3_extended_errcode(connection->db) == SQLITE_CORRUPT_INDEX ||
           (code == SQLITE_FULL && !connection->is_disk_full);
}

static int run_command(struct connection *writer, const struct decree_entry *entry,
                       sqlite3_str *answer)
{
    char *sql = strndup((const char *)entry->data + SQL_HEAD_BYTES, entry->size - SQL_HEAD_BYTES);
    uint8_t head[SQL_HEAD_BYTES];
    bool has_keys;
    int code;

    if (sql == NULL)
        return SQLITE_NOMEM;
    has_keys = strncmp(sql, SQL_MARK_KEYS_OFF, strlen(SQL_MARK_KEYS_OFF)) != 0;
    writer->is_marked = !has_keys || strncmp(sql, SQL_MARK_KEYS_ON, strlen(SQL_MARK_KEYS_ON)) == 0;
    sqlite3_db_config(writer->db, SQLITE_DBCONFIG_ENABLE_FKEY, has_keys, NULL);
    memcpy(head, entry->data, sizeof(head));
    if (entry->now_ms != 0)
        connection_write_time(head, entry->now_ms);
    code = connection_run(writer, head, sql, answer);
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
    /* After a change of the schema, make SQLite reload the schema and the statistics. It then
     * plans queries and fires triggers exactly like a member that has restarted. */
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

/* Syncs the write-ahead log. SQLite itself syncs what it has moved from that log to main.db. */
static int machine_sync(void *context)
{
    sqlite3_file *log = file_of(context, SQLITE_FCNTL_JOURNAL_POINTER);

    return check(context, log->pMethods->xSync(log, SQLITE_SYNC_FULL));
}

/* ---- queries and trials ---- */

/* Runs a query or a trial on a connection of its own, which sees the last commit. The writer
 * continues during a query, and waits for a trial. */
static char *run_apart(struct database *database, const char *query,
                       const struct decree_entry *trial)
{
    sqlite3_str *answer = sqlite3_str_new(NULL);
    struct connection own;
    uint8_t head[SQL_HEAD_BYTES];
    char path[PATH_BYTES];
    int code;

    database_write_head(head);
    pthread_mutex_lock(&database->swap);
    code = connection_open(&own, path_of(database, "main.db", path),
                           trial != NULL ? SQLITE_OPEN_READWRITE : SQLITE_OPEN_READONLY);
    own.is_marked = true;
    own.is_trial = trial != NULL;
    if (code == SQLITE_OK && own.is_trial)
        code = sqlite3_exec(own.db, "BEGIN IMMEDIATE", NULL, NULL, NULL);
    if (code != SQLITE_OK)
        sqlite3_str_appendf(answer, SQL_ANSWER_ERROR "%s", sqlite3_errstr(code));
    else if (trial != NULL ? run_command(&own, trial, answer) == SQLITE_OK
                           : connection_run(&own, head, query, answer) == SQLITE_READONLY)
        sqlite3_str_reset(answer);
    connection_close(&own);
    pthread_mutex_unlock(&database->swap);
    return sqlite3_str_finish(answer); /* NULL if it is empty */
}

char *database_query(struct database *database, const char *sql)
{
    return run_apart(database, sql, NULL);
}

char *database_try(struct database *database, const uint8_t *command, size_t size)
{
    return run_apart(database, NULL,
                     &(struct decree_entry){.data = command, .size = (uint32_t)size});
}

/* ---- the machine: a copy for a peer ---- */

/* Moves all commits from the write-ahead log to the database file, and syncs that. */
static int empty_log(struct database *database)
{
    return check(database, sqlite3_wal_checkpoint_v2(database->writer.db, "main",
                                                     SQLITE_CHECKPOINT_TRUNCATE, NULL, NULL));
}

/* Begins to copy the database for a peer. Until save_end, new commits stay in the write-ahead
 * log. So main.db does not change, and can be sent as it is. */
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

/* Replaces main.db with the peer's copy, new.db, by an atomic rename. Before the rename, it
 * stores the position in new.db, syncs new.db, and durably deletes the write-ahead log of
 * main.db. */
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

/* Returns a checksum of the database, or 0 after an error. The SQL in `queries` generates one
 * SELECT for each table, which reads the table's stored columns and rowids. */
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

uint64_t database_digest(void *context)
{
    struct database *database = context;

    if (database->digest == 0 && database->writer.db != NULL)
        database->digest = sum_contents(database->writer.db);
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

/* With this function, the entries have the cluster's time. Nothing in a database is ever due. */
static uint64_t machine_wake_at(void *)
{
    return 0;
}

static const struct decree_disk_machine database_files = {.open = machine_open,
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

struct decree_machine database_machine(struct database *database)
{
    return (struct decree_machine){.context = database,
                                   .digest = database_digest,
                                   .digest_version = 1,
                                   .wake_at = machine_wake_at,
                                   .versions = {.newest = 3,
                                                .first_with_time = 3,
                                                .switches_by_itself = true,
                                                .enter = machine_enter,
                                                .convert = machine_convert},
                                   .disk = &database_files};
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
