/* SPDX-License-Identifier: MIT */
/* etcdutl.c -- the commands of etcdutl 3.5 to 3.7. Those that make sense only for etcd's files
 * print an explanation. */
#include "etcdutl.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "client_options.h"
#include "command_line.h"
#include "command_words.h"
#include "commands.h"
#include "etcd_hash.h"
#include "file_store.h"
#include "message_json.h"
#include "output_finish.h"
#include "snapshot_commands.h"
#include "table.h"

static const char etcdutl_usage[] =
    "Usage: etcdutl COMMAND [OPTION...]\n"
    "This is decree under the name of etcd's tool for files. It needs no server.\n"
    "\n"
    "  snapshot status FILE    check a snapshot, and print its contents in numbers\n"
    "  snapshot restore FILE   create a data directory of decree from a snapshot\n"
    "  hashkv FILE             print the hash that HashKV gives for a snapshot\n"
    "  defrag --data-dir DIR   check a data directory; decree frees space by itself\n"
    "  version                 print the version of etcdutl that scripts may expect\n"
    "\n"
    "  -w, --write-out=FORMAT  simple, json, fields or table\n"
    "\n"
    "`etcdutl snapshot restore --help` and so on list the options.\n";

/* ---- hashkv ---- */

struct hashkv_arguments {
    struct client_settings settings; /* This field must be first; see command_line_default(). */
    int64_t revision;
    const char *file;
};

static const struct argp_option hashkv_options[] = {
    {"rev", FIELD_KEY(hashkv_arguments, revision), "REV", 0,
     "Hash the store as it was at this revision (default 0: the newest)", 1},
    {0},
};

static const char hashkv_doc[] =
    "Prints the hash of the keys and their history in a snapshot, or in the file member/snap/db of a stopped etcd. "
    "`decree hash` prints the same for a running member. The line has the hash, its revision, and the revision of the "
    "last compaction (-1: none).\v"
    "Examples:\n"
    "  etcdutl hashkv backup --rev 1000 -w json\n"
    "\n"
    "Exit status: 0 success; 1 the file or the revision cannot be read.";

static error_t hashkv_parse_option(int key, char *argument, struct argp_state *state)
{
    struct hashkv_arguments *arguments = state->input;

    if (key == ARGP_KEY_NO_ARGS || (key == ARGP_KEY_ARG && arguments->file != NULL))
        command_line_fail(state, EXIT_FAILED, "name one file: etcdutl hashkv FILE");
    if (key != ARGP_KEY_ARG)
        return command_line_default(hashkv_options, key, argument, state);
    arguments->file = argument;
    return 0;
}

static int hashkv_print(enum output_format format, uint32_t hash, int64_t revision,
                        int64_t compacted)
{
    static const char *const heads[] = {"HASH", "HASH REVISION", "COMPACT REVISION"};
    struct table table;

    if (format == OUTPUT_JSON) {
        struct json_writer json = json_line_begin_object();

        json_put_unsigned(&json, "hash", hash);
        json_put_signed(&json, "hashRevision", revision);
        json_put_signed(&json, "compactRevision", compacted);
        json_line_end_object(&json);
        return EXIT_OK;
    }
    if (format == OUTPUT_FIELDS) {
        printf("\"Hash\" : %" PRIu32 "\n\"Hash revision\" : %" PRId64
               "\n\"Compact revision\" : %" PRId64 "\n",
               hash, revision, compacted);
        return EXIT_OK;
    }
    table_init(&table, heads, 3);
    table_add(&table, "%" PRIu32, hash);
    table_add(&table, "%" PRId64, revision);
    table_add(&table, "%" PRId64, compacted);
    return table_print_as(&table, format, false);
}

static int hashkv_of_store(const struct kv *kv, const struct hashkv_arguments *arguments)
{
    struct etcd_hasher *hasher;
    enum kv_error error = etcd_hasher_new(kv, arguments->revision, &hasher);
    uint32_t hash;

    if (hasher == NULL)
        return command_fail(EXIT_FAILED, "%s\n",
                            error != KV_OK ? kv_error_text(error) : "out of memory");
    while (etcd_hasher_step(hasher)) {}
    hash = etcd_hasher_sum(hasher);
    etcd_hasher_free(hasher);
    return hashkv_print(arguments->settings.format, hash,
                        arguments->revision > 0 ? arguments->revision : kv_revision(kv),
                        kv_compacted(kv));
}

static int etcdutl_hashkv(int argc, char **argv)
{
    static const struct argp argp = {
        hashkv_options, hashkv_parse_option, "FILE", hashkv_doc, client_options_alone, NULL, NULL};
    static struct file_store store;
    struct hashkv_arguments arguments = {.settings.access.is_unused = true};
    char error_text[SENTENCE_BYTES];
    int status;

    command_line_parse(&argp, "etcdutl hashkv", argc, argv, &arguments);
    if (arguments.settings.format == OUTPUT_PROTOBUF)
        return client_options_refuse_protobuf();
    status = file_store_open(&store, arguments.file, arguments.file, error_text) == 0
                 ? hashkv_of_store(store.kv, &arguments)
                 : command_fail(EXIT_FAILED, "%s\n", error_text);
    file_store_close(&store);
    return status;
}

/* ---- the other commands ---- */

static int etcdutl_snapshot(int argc, char **argv)
{
    static const struct command_part parts[] = {
        {"status", snapshot_status}, {"restore", snapshot_restore}, {NULL, NULL}};

    return command_run_part("snapshot", parts, etcdutl_usage, argc, argv);
}

static int etcdutl_version(int argc, char **argv)
{
    (void)argc, (void)argv;
    printf("etcdutl version: " ETCDCTL_VERSIONS);
    return EXIT_OK;
}

static int etcdutl_help(int argc, char **argv)
{
    (void)argc, (void)argv;
    fputs(etcdutl_usage, stdout);
    return EXIT_OK;
}

static const struct {
    const char *word;
    int (*run)(int argc, char **argv);
    const char *why_not; /* If `run` is NULL, this says why. */
} etcdutl_commands[] = {
    {"snapshot", etcdutl_snapshot, NULL},
    {"hashkv", etcdutl_hashkv, NULL},
    {"defrag", cmd_defrag, NULL},
    {"version", etcdutl_version, NULL},
    {"help", etcdutl_help, NULL},
    {"backup", NULL, "use `decree snapshot save FILE`, which saves a running member"},
    {"migrate", NULL,
     "it changes the schema of etcd's files, which decree reads in all versions from 3.4 on. A data directory of decree "
     "needs no such step; to return to etcd, restore a snapshot with etcd's own etcdutl"},
    {"bbolt", NULL,
     "a data directory of decree has no file of bbolt. Its snapshots are such files; use bbolt's own program on one"},
    {"completion", NULL, "`decree completion` prints a script for the name decree"},
};

#define COMMAND_COUNT (sizeof(etcdutl_commands) / sizeof(etcdutl_commands[0]))

/* Unsets the variables that scripts export for etcdctl, because the real etcdutl reads none. */
static void etcdutl_drop_variables(void)
{
    static const char *const names[] = {"ETCDCTL_WRITE_OUT", "ETCDCTL_COMMAND_TIMEOUT",
                                        "ETCDCTL_DIAL_TIMEOUT", "ETCDCTL_HEX", "ETCDCTL_DEBUG"};

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        (void)unsetenv(names[i]);
}

int etcdutl_run(int argc, char **argv)
{
    const char *words[COMMAND_COUNT + 1] = {NULL};
    int index, status;

    for (size_t i = 0; i < COMMAND_COUNT; i++)
        words[i] = etcdutl_commands[i].word;
    etcdutl_drop_variables();
    if (!command_word_move_forward(words, argc, argv)) {
        index = client_options_count(argc, argv);
        if (index < argc && !command_asks_for_help(argv[index]))
            return command_fail(EXIT_FAILED, "a command is missing; see etcdutl --help\n");
        return etcdutl_help(argc, argv);
    }
    index = command_word_find(words, argv[0]);
    if (index < 0)
        return command_fail(EXIT_FAILED,
                            "unknown command \"%.60s\" for \"etcdutl\"; see etcdutl --help\n",
                            argv[0]);
    if (etcdutl_commands[index].run == NULL)
        return command_fail(EXIT_FAILED, "this etcdutl is decree, and has no command %s: %s\n",
                            words[index], etcdutl_commands[index].why_not);
    status = etcdutl_commands[index].run(argc, argv);
    return status == EXIT_OK ? output_finish() : etcdctl_usual_status(status);
}
