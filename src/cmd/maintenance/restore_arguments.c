/* SPDX-License-Identifier: MIT */
/* restore_arguments.c -- see restore_arguments.h. The words of the command line are divided
 * between the parser for clients and that of `decree serve`. One parser cannot take both,
 * because they have options of the same name. */
#include "restore_arguments.h"

#include <stdlib.h>
#include <string.h>

#include "command_line.h"
#include "commands.h"
#include "etcdctl_name.h"
#include "go_flags.h"
#include "kv.h"

#define COMMAND "decree snapshot restore"

enum { KEY_BUMP = 0x300, KEY_MARK_COMPACTED, KEY_SKIP_HASH_CHECK, KEY_MAP_SIZE, KEY_TO };

static const struct argp_option restore_options[] = {
    {"bump-revision", KEY_BUMP, "N", 0, NULL, 0},
    {"mark-compacted", KEY_MARK_COMPACTED, "BOOL", OPTION_ARG_OPTIONAL, NULL, 0},
    {"skip-hash-check", KEY_SKIP_HASH_CHECK, "BOOL", OPTION_ARG_OPTIONAL, NULL, 0},
    {"initial-memory-map-size", KEY_MAP_SIZE, "N", 0, NULL, 0},
    {"to", KEY_TO, "TIME|REV", 0, NULL, 0},
    {0},
};

static const char restore_help[] =
    "Usage: decree snapshot restore FILE [OPTION...]\n"
    "  or:  decree snapshot restore BACKUP_DIR --to TIME|REV [OPTION...]\n"
    "  or:  decree snapshot restore DATA_DIR --accept-damaged-values [OPTION...]\n"
    "Creates the data directory for a member of a new cluster from a snapshot. The\n"
    "new cluster begins with the snapshot's keys, leases, users, registers and\n"
    "ordered log. Restore every member from the same file: members with different\n"
    "snapshots refuse to connect.\n"
    "\n"
    "FILE may also be a snapshot of etcd 3.4 to 3.7, or the file member/snap/db of an\n"
    "etcd that has stopped cleanly. Keys, history, revisions, leases, users and\n"
    "alarms are taken over.\n"
    "\n"
    "      --data=DIR             The new directory; it must be missing or empty\n"
    "                             (default ./decree.data; under the name etcdctl,\n"
    "                             ./NAME.etcd)\n"
    "\n"
    " For a folder of `decree backup --follow`:\n"
    "      --to=TIME|REV          The moment: a revision, -10m, 14:03, a local time\n"
    "                             such as '2026-12-26 14:03', 2026-12-26T13:03:00Z,\n"
    "                             or latest (the default). The restore prints the\n"
    "                             value to use for the other members\n"
    "\n"
    " For the folder of a stopped member that `decree recover` refuses:\n"
    "      --accept-damaged-values\n"
    "                             Take all keys, leases and users that are whole, and\n"
    "                             list what is lost or in doubt. The damaged folder\n"
    "                             stays as it is\n"
    "\n"
    " The same values as for `decree serve`. Without a list of members, the first\n"
    " start decides on them:\n"
    "      --name=NAME\n"
    "      --cluster=NAME=HOST:PORT,...\n"
    "      --cluster-token=WORD\n"
    "      --prepare-quorum=N, --vote-quorum=N\n"
    "      --data-dir=DIR, --initial-cluster=NAME=URL,...,\n"
    "      --initial-cluster-token=WORD, --initial-advertise-peer-urls=URL\n"
    "                             etcd's names for these options\n"
    "\n"
    " For clients that have seen later revisions than the snapshot contains:\n"
    "      --bump-revision=N      Add N to the revision. N must be at least the\n"
    "                             number of revisions since the snapshot\n"
    "      --mark-compacted       With --bump-revision: mark all earlier revisions as\n"
    "                             compacted, so that such clients start again\n"
    "\n"
    " For a snapshot of etcd:\n"
    "      --skip-hash-check      Restore it although its SHA-256 is wrong\n"
    "      --drop-unapplied-writes\n"
    "                             Restore member/snap/db although the log in\n"
    "                             member/wal has writes that it lacks\n"
    "\n"
    " Accepted without effect, like the options for servers and TLS:\n"
    "      --wal-dir=DIR, --initial-memory-map-size=N\n"
    "\n"
    " Output:\n"
    "      --native               Report on standard output, not on standard error\n"
    "\n"
    "Examples:\n"
    "  C=n1=127.0.0.1:7001,n2=127.0.0.1:7002,n3=127.0.0.1:7003\n"
    "  decree snapshot restore backup --name n1 --cluster $C --data ./n1\n"
    "  decree serve --name n1 --cluster $C --data ./n1 --listen 127.0.0.1:2379\n"
    "\n"
    "Exit status: 0 success; 64 wrong command line, FILE is not a snapshot, or the\n"
    "backup lacks that moment; 74 the disk failed, or the directory is not empty;\n"
    "78 FILE is damaged, or lacks writes of its log.\n";

static error_t restore_parse_option(int key, char *argument, struct argp_state *state)
{
    struct restore_arguments *arguments = state->input;

    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &arguments->client;
        return 0;
    case KEY_TO:
        arguments->to = argument;
        return 0;
    case KEY_BUMP:
        arguments->bump = (int64_t)command_line_number(argument, "--bump-revision", 0, KV_BUMP_MAX,
                                                       state);
        return 0;
    case KEY_MARK_COMPACTED:
        arguments->marks_compacted = command_line_bool(argument, "--mark-compacted", state);
        return 0;
    case KEY_SKIP_HASH_CHECK:
        arguments->skips_sum = command_line_bool(argument, "--skip-hash-check", state);
        return 0;
    case KEY_MAP_SIZE:
        (void)command_line_number(argument, "--initial-memory-map-size", 0, UINT64_MAX, state);
        return 0;
    case ARGP_KEY_END:
        if (arguments->marks_compacted != (arguments->bump > 0))
            argp_error(state, "--bump-revision and --mark-compacted must be given together");
        return 0;
    default: /* argp also passes special keys, such as ARGP_KEY_INIT */
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp restore_argp = {
    .options = restore_options, .parser = restore_parse_option, .children = client_options_alone};

/*
 * Returns how many words an option of this parser takes, or 0 for other words. Ends the process
 * after --help.
 */
static int restore_option_words(const char *word)
{
    if (strcmp(word, "--help") == 0 || strcmp(word, "-?") == 0 || strcmp(word, "-h") == 0) {
        fputs(restore_help, stdout);
        exit(EXIT_OK);
    }
    if (!etcdctl_is_name() && (strncmp(word, "-wa", 3) == 0 || strncmp(word, "-d", 2) == 0))
        return 0; /* -wal-dir, -data-dir and -d are the server's */
    return go_flags_words(&restore_argp, word);
}

/* Parses the options of the restore and of clients, and removes them from argv. Returns the number
 * of words that are left for the parser of `decree serve`. */
static int restore_take_own(struct restore_arguments *arguments, int argc, char **argv)
{
    char **own = calloc((size_t)argc + 1, sizeof(*own));
    int own_count = 1, kept = 1, due = 0;
    bool has_options = true;

    if (own == NULL) {
        fprintf(stderr, COMMAND ": out of memory\n");
        exit(EXIT_FAILED);
    }
    for (int i = 1; i < argc; i++) {
        has_options = has_options && strcmp(argv[i], "--") != 0;
        if (due == 0 && has_options)
            due = restore_option_words(argv[i]);
        if (due > 0) {
            own[own_count++] = argv[i];
            due--;
        } else {
            argv[kept++] = argv[i];
        }
    }
    argv[kept] = NULL;
    command_line_parse(&restore_argp, COMMAND, own_count, own, arguments);
    free(own);
    return kept;
}

void restore_arguments_parse(struct restore_arguments *arguments, int argc, char **argv)
{
    *arguments = (struct restore_arguments){
        .client.access.is_unused = true,
        .serve = {.is_offline = true, .as_etcd = etcdctl_is_name()}};
    argc = restore_take_own(arguments, argc, argv);
    serve_arguments_parse(&arguments->serve, COMMAND, argc, argv);
    if (arguments->serve.snapshot != NULL)
        return;
    command_error(COMMAND ": the file is missing: " COMMAND " FILE --name ... --data ...\n");
    exit(etcdctl_usual_status(EXIT_USAGE));
}
