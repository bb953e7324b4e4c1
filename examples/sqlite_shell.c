/* SPDX-License-Identifier: MIT */
/* sqlite_shell.c -- a replicated SQLite, with the machine of sqlite_machine.c. Each member runs in a terminal:
 *
 *     CLUSTER=n1=127.0.0.1:7001,n2=127.0.0.1:7002,n3=127.0.0.1:7003
 *     ./sqlite_shell n1 $CLUSTER       ./sqlite_shell n2 $CLUSTER       ./sqlite_shell n3 $CLUSTER
 *
 * Enter SQL at any of them. A query sees all writes that any member has confirmed. The statements from BEGIN to COMMIT
 * run together at COMMIT, and an error undoes all of them. A script stops at its first error. A member keeps its files
 * in ./sqlite-NAME.
 *
 *     cc -o sqlite_shell sqlite_shell.c sqlite_machine.c sqlite_connection.c $(pkg-config --cflags --libs decree sqlite3)
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <sqlite3.h>

#include "sqlite_machine.h"

#define TIMEOUT_MS 60000
#define SWITCH_MS 5000
/* This is the largest command that a member accepts from its peers. */
#define COMMAND_BYTES_MAX (40 << 20)
#define USERS_OBJECTS \
    "FROM sqlite_master WHERE name <> 'decree_position' AND name NOT GLOB 'sqlite_*'"
#define HELP                                                                       \
    "usage: sqlite_shell NAME CLUSTER [join]\n"                                    \
    "  SQL;                  runs a statement\n"                                   \
    "  .tables, .schema      list the tables; their definitions\n"                 \
    "  .members              lists the members\n"                                  \
    "  .add NAME=HOST:PORT   adds one; start it with `join`, and with a CLUSTER\n" \
    "                        of itself and a running member\n"                     \
    "  .remove NAME          removes one\n"                                        \
    "  .bail on|off          whether an error stops the input; on in a script\n"   \
    "  .help, .quit          show this text; stop this member\n"

struct shell {
    struct decree_node *node;
    struct database *database;
    sqlite3 *parser; /* an empty database that only classifies statements */
    /* The kind of the last statement: BEGIN, COMMIT, ROLLBACK, SAVEPOINT, KEYS, or empty. */
    char verb[16];
    sqlite3_str *transaction; /* the statements since BEGIN; NULL: outside of one */
    bool bails, has_failed, quits;
};

static void say_error(struct shell *shell, const char *reason)
{
    shell->has_failed = true;
    shell->quits = shell->quits || shell->bails;
    printf("Error: %s\n", reason);
    fflush(stdout);
}

static void say_answer(struct shell *shell, const char *answer)
{
    if (answer[0] == SQL_ANSWER_ROWS[0])
        fputs(answer + 1, stdout);
    else
        say_error(shell, answer[0] == SQL_ANSWER_ERROR[0] ? answer + 1 : "the answer is missing");
    fflush(stdout);
}

/* ---- SQL ---- */

/* Copies the result of a command, which is only valid during this call. */
static void copy_result(void *argument, void *result)
{
    *(char **)argument = sqlite3_mprintf("%s", (const char *)result);
}

static bool has_foreign_keys(const struct shell *shell)
{
    int is_on = 1;

    sqlite3_db_config(shell->parser, SQLITE_DBCONFIG_ENABLE_FKEY, -1, &is_on);
    return is_on != 0;
}

static void propose_marked(struct shell *shell, const char *mark, const char *sql)
{
    size_t size = SQL_HEAD_BYTES + strlen(mark) + strlen(sql);
    uint8_t *command = malloc(size + 1);
    char *answer = NULL;
    int error = DECREE_NOMEM;

    if (command != NULL) {
        database_write_head(command);
        snprintf((char *)command + SQL_HEAD_BYTES, size + 1 - SQL_HEAD_BYTES, "%s%s", mark, sql);
        if ((answer = database_try(shell->database, command, size)) == NULL)
            error = decree_node_propose_wait(shell->node, command, size, TIMEOUT_MS, copy_result,
                                             &answer);
    }
    if (answer != NULL)
        say_answer(shell, answer);
    else if (error == DECREE_TOO_LARGE)
        say_error(shell, "a transaction has at most 40 MiB; divide it with COMMIT and BEGIN");
    else
        say_error(shell, decree_error_text(error != 0 ? error : DECREE_NOMEM));
    sqlite3_free(answer);
    free(command);
}

/* Proposes SQL with a mark, which says whether foreign keys are on (sqlite_machine.h).
 *
 * A member of release 0.3.0 ignores marks: it always enforces foreign keys, and refuses all
 * pragmas, even those within ALTER TABLE. If that could change the outcome, this function first
 * switches the cluster to version 2, in which all members understand marks.
 *
 * If the switch fails, the SQL is proposed without a mark, so that all members refuse its
 * pragmas alike. With foreign keys off, it is not proposed at all.
 */
static void propose(struct shell *shell, const char *sql)
{
    bool has_keys = has_foreign_keys(shell);
    bool needs_mark = !has_keys || sqlite3_strlike("%pragma%", sql, 0) == 0 ||
                      sqlite3_strlike("%alter%table%", sql, 0) == 0;

    if (!needs_mark || decree_node_machine_version(shell->node) >= 2 ||
        decree_node_switch_wait(shell->node, 2, SWITCH_MS, NULL) == 0)
        propose_marked(shell, has_keys ? SQL_MARK_KEYS_ON : SQL_MARK_KEYS_OFF, sql);
    else if (has_keys)
        propose_marked(shell, "", sql);
    else
        say_error(
            shell,
            "foreign keys can be off only after all members have run this release together; start or upgrade the others");
}

/* Runs a statement or a whole transaction. After the linearizable read, this member has all
 * earlier writes, so it answers a single query by itself. All else is proposed. */
static void run_sql(struct shell *shell, const char *sql)
{
    int error = decree_node_read_wait(shell->node, TIMEOUT_MS, NULL, NULL);
    char *answer = error == 0 && shell->transaction == NULL ? database_query(shell->database, sql)
                                                            : NULL;

    if (error != 0)
        say_error(
            shell,
            "the statement has not run: this member has no majority, is behind, or has ended");
    else if (answer != NULL)
        say_answer(shell, answer);
    else
        propose(shell, sql);
    sqlite3_free(answer);
}

static int note_verb(void *context, int action, const char *verb, const char *second,
                     const char *schema, const char *trigger)
{
    struct shell *shell = context;

    (void)second, (void)schema, (void)trigger;
    if (action == SQLITE_PRAGMA && sqlite3_stricmp(verb, "foreign_keys") == 0 &&
        shell->transaction == NULL) {
        snprintf(shell->verb, sizeof(shell->verb), "KEYS");
        return SQLITE_OK; /* Let the pragma run, so that shell->parser remembers the setting. */
    }
    if (action == SQLITE_TRANSACTION || action == SQLITE_SAVEPOINT)
        snprintf(shell->verb, sizeof(shell->verb), "%s",
                 action == SQLITE_SAVEPOINT ? "SAVEPOINT" : verb);
    return SQLITE_DENY;
}

static int print_row(void *context, int count, char **values, char **names)
{
    (void)context, (void)count, (void)names;
    return puts(values[0]) < 0;
}

/* Returns true for the statements of a dump that copy decree_position, which is private to each
 * member. */
static bool dumps_position(const char *sql)
{
    sql += strspn(sql, " \r\n");
    return sqlite3_strglob("CREATE TABLE decree_position(*", sql) == 0 ||
           sqlite3_strglob("INSERT INTO decree_position VALUES(*", sql) == 0 ||
           sqlite3_strglob("INSERT INTO \"decree_position\" VALUES(*", sql) == 0;
}

static void run_statement(struct shell *shell, const char *sql)
{
    sqlite3_str *open = shell->transaction;
    bool commits;
    int code;

    shell->verb[0] = '\0';
    code = sqlite3_exec(shell->parser, sql, print_row, NULL, NULL);
    commits = strcmp(shell->verb, "COMMIT") == 0;
    if (open == NULL && shell->verb[0] == '\0') {
        run_sql(shell, sql);
    } else if (strcmp(shell->verb, "KEYS") == 0) {
        if (code != SQLITE_OK)
            say_error(shell, sqlite3_errmsg(shell->parser));
    } else if (open == NULL && strcmp(shell->verb, "BEGIN") == 0) {
        shell->transaction = sqlite3_str_new(NULL);
    } else if (open == NULL) {
        say_error(shell, "no transaction is active; use BEGIN");
    } else if (commits || strcmp(shell->verb, "ROLLBACK") == 0) {
        if (commits && sqlite3_str_errcode(open) != SQLITE_OK)
            say_error(shell, "the transaction is too large");
        else if (commits && sqlite3_str_length(open) > 0)
            run_sql(shell, sqlite3_str_value(open));
        sqlite3_free(sqlite3_str_finish(open));
        shell->transaction = NULL;
        if (!has_foreign_keys(shell))
            fputs(
                "sqlite_shell: foreign keys stay off in this shell until PRAGMA foreign_keys=ON;\n",
                stderr);
    } else if (!dumps_position(sql)) {
        sqlite3_str_appendall(open, sql);
    }
}

/* Runs the complete statements of the text, and returns the rest. */
static const char *run_statements(struct shell *shell, char *text)
{
    for (char *end = strchr(text, ';'); end != NULL && !shell->quits; end = strchr(end, ';')) {
        char next = *++end;

        *end = '\0';
        if (sqlite3_complete(text)) {
            run_statement(shell, text);
            text = end;
        }
        *end = next;
    }
    return text;
}

/* ---- members ---- */

static void run_member_command(struct shell *shell, char *line)
{
    static const char *const roles[] = {"", "voter", "learner", "joining", "leaving"};
    struct decree_change change = {.kind = DECREE_CHANGE_REMOVE};
    struct decree_member_list list;
    char *why = NULL;
    int error;

    decree_node_members(shell->node, &list);
    for (const struct decree_member *member = list.members; member < list.members + list.count;
         member++)
        if (strcmp(line, ".members") == 0)
            printf("%s|%s|%s|%" PRIu64 "\n", member->name, member->address, roles[member->role],
                   member->applied);
        else if (strncmp(line, ".remove ", 8) == 0 && strcmp(line + 8, member->name) == 0)
            change.member = member->id;
    if (strncmp(line, ".add ", 5) == 0)
        change = (struct decree_change){.kind = DECREE_CHANGE_ADD, .to = line + 5};
    if (strcmp(line, ".members") == 0)
        return;
    if (change.member == 0 && change.to == NULL) {
        say_error(shell, "no such command or member");
        fputs(HELP, stdout);
    } else if ((error = decree_node_change_wait(shell->node, &change, NULL, &why)) != 0) {
        say_error(shell, why != NULL ? why : decree_error_text(error));
    }
    free(why);
}

/* ---- the program ---- */

static void run_dot_command(struct shell *shell, char *line)
{
    line[strcspn(line, ";\r\n")] = '\0';
    if (strcmp(line, ".tables") == 0)
        run_sql(shell, "SELECT name " USERS_OBJECTS " AND type IN ('table', 'view') ORDER BY 1");
    else if (strcmp(line, ".schema") == 0)
        run_sql(shell, "SELECT sql || ';' " USERS_OBJECTS);
    else if (strcmp(line, ".bail on") == 0 || strcmp(line, ".bail off") == 0)
        shell->bails = strcmp(line, ".bail on") == 0;
    else if (strcmp(line, ".help") == 0)
        fputs(HELP, stdout);
    else if (strcmp(line, ".quit") == 0 || strcmp(line, ".exit") == 0)
        shell->quits = true;
    else
        run_member_command(shell, line);
}

/* Returns true if the text has only spaces and whole comments. */
static bool has_no_sql(const char *text)
{
    char *probe = sqlite3_mprintf(";%s", text);
    bool is_blank = probe != NULL && sqlite3_complete(probe);

    sqlite3_free(probe);
    return is_blank;
}

/* Reads and runs lines until the input ends. On a terminal, the prompt shows that the previous line
 * is done. */
static void read_input(struct shell *shell)
{
    char *line = NULL, *pending = sqlite3_mprintf("%s", ""), *text;
    size_t room = 0;

    while (pending != NULL && !shell->quits) {
        bool is_blank = has_no_sql(pending);

        if (isatty(STDIN_FILENO))
            fputs(is_blank && shell->transaction == NULL ? "sql> " : "...> ", stdout);
        fflush(stdout);
        if (getline(&line, &room, stdin) < 0)
            break;
        if (is_blank && line[0] == '.') {
            run_dot_command(shell, line);
        } else {
            text = sqlite3_mprintf("%z%s", pending, line);
            pending = text == NULL ? NULL : sqlite3_mprintf("%s", run_statements(shell, text));
            sqlite3_free(text);
        }
    }
    if (shell->quits && shell->bails && shell->has_failed)
        fputs("sqlite_shell: the rest of the input has not run\n", stderr);
    else if (pending == NULL || !has_no_sql(pending) || shell->transaction != NULL)
        say_error(shell,
                  "the input ends without its last semicolon or COMMIT; that part has not run");
    sqlite3_free(sqlite3_str_finish(shell->transaction));
    sqlite3_free(pending);
    free(line);
}

int main(int argc, char **argv)
{
    char folder[128], data_dir[160], *why = NULL;
    struct shell shell = {.bails = !isatty(STDIN_FILENO)};
    /* A checkpoint costs only a sync of the database, so the journal can be short. */
    struct decree_node_options options = {.data_dir = data_dir,
                                          .journal_bytes = 4 << 20,
                                          .value_bytes_max = COMMAND_BYTES_MAX,
                                          .members.join = argc == 4};

    if (argc < 3 || argc > 4 || (argc == 4 && strcmp(argv[3], "join") != 0)) {
        fputs(HELP, stderr);
        return 2;
    }
    options.name = argv[1];
    options.cluster = argv[2];
    snprintf(folder, sizeof(folder), "sqlite-%s", options.name);
    snprintf(data_dir, sizeof(data_dir), "%s/journal", folder);
    setenv("TZ", "UTC0", 1); /* 'localtime' must be the same at all members */
    tzset();
    if ((mkdir(folder, 0700) != 0 && errno != EEXIST) ||
        (shell.database = database_new(folder)) == NULL ||
        sqlite3_open(":memory:", &shell.parser) != SQLITE_OK) {
        perror(folder);
        return 1;
    }
    sqlite3_db_config(shell.parser, SQLITE_DBCONFIG_ENABLE_FKEY, 1, NULL);
    sqlite3_set_authorizer(shell.parser, note_verb, &shell);
    options.machine = database_machine(shell.database);
    if (decree_node_open(&shell.node, &options, &why) == 0)
        read_input(&shell);
    else
        fprintf(stderr, "sqlite_shell: %s\n", why);
    decree_node_close(shell.node);
    database_free(shell.database);
    sqlite3_close(shell.parser);
    free(why);
    return shell.node == NULL || shell.has_failed;
}
