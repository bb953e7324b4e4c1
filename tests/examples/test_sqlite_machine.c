/* SPDX-License-Identifier: MIT */
/* test_sqlite_machine.c [SEEDS] -- the SQLite of the example in the simulator, with the real library and its files. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <sqlite3.h>

#include <decree/sim.h>

#include "checksum.h"
#include "sqlite_machine.h"

int fsync(int descriptor)
{
    return decree_sim_fsync(descriptor);
}

int fdatasync(int descriptor)
{
    return decree_sim_fsync(descriptor);
}

static void release(void *, void *state)
{
    database_free(state);
}

static size_t command(void *context, struct decree_sim *sim, uint32_t client, uint8_t *data,
                      size_t size)
{
    static const char *const statements[] = {
        "INSERT INTO t DEFAULT VALUES",
        "INSERT INTO t(v) VALUES (hex(randomblob(9))), (julianday('now'))",
        "INSERT INTO t DEFAULT VALUES; UPDATE t SET v = changes() WHERE id = last_insert_rowid()",
        "INSERT INTO t(v) VALUES (last_insert_rowid())",
        "INSERT INTO t DEFAULT VALUES; INSERT OR ROLLBACK INTO t(id) SELECT max(id) FROM t",
        "DELETE FROM t WHERE id = (SELECT id FROM t ORDER BY random() LIMIT 1)",
        "CREATE TEMP TABLE t(v); INSERT INTO t VALUES (1)",
        "INSERT INTO t(id) VALUES (9223372036854775807), (NULL)",
        "CREATE TABLE child(v REFERENCES decree_position)",
        "CREATE TABLE IF NOT EXISTS twins AS SELECT v, v, v, v, v, v, v FROM t",
        "ANALYZE sqlite_schema; INSERT INTO sqlite_stat1 VALUES ('t', NULL, abs(random() % 999))",
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) DELETE FROM t WHERE id = (SELECT max(i) FROM n)"};
    bool is_endless = decree_sim_random(sim, 400) == 0;
    const char *mark = decree_sim_random(sim, 4) == 0 ? SQL_MARK_KEYS_OFF : SQL_MARK_KEYS_ON;

    (void)context, (void)client;
    for (unsigned i = 0; i < SQL_HEAD_BYTES; i++)
        data[i] = (uint8_t)decree_sim_random(sim, 256);
    return SQL_HEAD_BYTES +
           (size_t)snprintf(
               (char *)data + SQL_HEAD_BYTES, size - SQL_HEAD_BYTES,
               "%s CREATE TABLE IF NOT EXISTS t(id INTEGER PRIMARY KEY, v DEFAULT (random() || CURRENT_TIMESTAMP)); %s",
               mark, statements[is_endless ? 11 : decree_sim_random(sim, 11)]);
}

static uint64_t digest(void *state)
{
    char *rows = database_query(state, "SELECT * FROM t");
    uint64_t sum = checksum(rows, strlen(rows), 0) ^ database_digest(state);

    sqlite3_free(rows);
    return sum;
}

static int open_database(void *, struct decree_sim *sim, uint32_t,
                         struct decree_machine *ret_machine)
{
    *ret_machine = database_machine(database_new(decree_sim_folder(sim)));
    ret_machine->digest = digest;
    ret_machine->versions = (struct decree_machine_versions){};
    return 0;
}

/* The proposers' times are random, so most of them are thousands of years ahead. */
static void check_times(void *, struct decree_sim *sim, void *state)
{
    char *rows =
        state == nullptr
            ? nullptr
            : database_query(
                  state,
                  "SELECT v FROM t WHERE typeof(v) = 'real' AND v > julianday('2200-01-01')");

    if (rows != nullptr && rows[0] == SQL_ANSWER_ROWS[0] && rows[1] != '\0')
        decree_sim_fail(sim, "rows have a proposer's time: %s", rows);
    sqlite3_free(rows);
}

int main(int argc, char **argv)
{
    struct decree_sim_options options = {.command = command,
                                         .open = open_database,
                                         .close = release,
                                         .end = check_times,
                                         .nodes = 3,
                                         .requests = 40,
                                         .command_bytes_max = 300,
                                         .seeds = argc > 1 ? strtoull(argv[1], NULL, 10) : 2};

    return decree_sim_run(&options, NULL) != 0;
}
