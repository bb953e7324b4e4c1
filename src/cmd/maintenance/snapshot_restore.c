/* SPDX-License-Identifier: MIT */
/* snapshot_restore.c -- decree snapshot restore: makes a data directory whose member begins with
 * the data of a snapshot.
 *
 *     DIR/base.snapshot   the list of the store's slab files (base_image.h), and the snapshot's SHA-256
 *     DIR/base.source     the SHA-256 that ends the restored file
 *     DIR/NUMBER.slabs    the records of that store
 *     DIR/identity, ...   an empty journal, for a new cluster that this SHA-256 identifies
 *     DIR/founders        the members of that cluster
 *
 * If the command line lists no members, the first start makes the journal instead.
 *
 * An empty base.snapshot.part is made before the snapshot is read, and is renamed to base.snapshot
 * last. So an interrupted restore can always be recognised. If the snapshot is refused, this run
 * removes its base.snapshot.part again. It leaves the files of an earlier, interrupted restore alone.
 *
 * The command takes the options of `decree serve`, because it must write the same cluster into the
 * directory that the member is later started with.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base_file.h"
#include "client_options.h"
#include "command_feature.h"
#include "command_line.h"
#include "commands.h"
#include "data_folder.h"
#include "directory.h"
#include "disk_journal.h"
#include "etcd_folder.h"
#include "etcdctl_name.h"
#include "exit_status.h"
#include "folder_layout.h"
#include "folder_salvage.h"
#include "fs_util.h"
#include "given_snapshot.h"
#include "go_flags.h"
#include "kv.h"
#include "kv_build.h"
#include "left_out.h"
#include "output_finish.h"
#include "recovery_trial.h"
#include "replica_markers.h"
#include "segment.h"
#include "serve_arguments.h"
#include "serve_settings.h"
#include "sha256.h"
#include "snapshot_commands.h"
#include "snapshot_extras.h"

#define REVISION_MAX ((int64_t)1 << 61)

/* ---- the command line ---- */

/* This section parses the command line of `decree snapshot restore`. It has options of three kinds: its own, those
 * of `decree serve`, and those of clients, which scripts pass to every command of etcdctl. */

struct restore_arguments {
    struct serve_flags serve; /* the options of `decree serve`, and the snapshot's path */
    struct client_settings client;
    /* This is the value of --to, a moment in a backup. It may be NULL. */
    const char *to;
    int64_t bump;
    bool names_bump, names_compaction, marks_compacted, skips_sum, may_lack_auth;
};

#define COMMAND "decree snapshot restore"

enum {
    KEY_BUMP = 0x300,
    KEY_MARK_COMPACTED,
    KEY_SKIP_HASH_CHECK,
    KEY_MAP_SIZE,
    KEY_TO,
    KEY_WITHOUT_AUTH
};

static const struct argp_option restore_options[] = {
    {"bump-revision", KEY_BUMP, "N", 0, NULL, 0},
    {"mark-compacted", KEY_MARK_COMPACTED, "BOOL", OPTION_ARG_OPTIONAL, NULL, 0},
    {"skip-hash-check", KEY_SKIP_HASH_CHECK, "BOOL", OPTION_ARG_OPTIONAL, NULL, 0},
    {"initial-memory-map-size", KEY_MAP_SIZE, "N", 0, NULL, 0},
    {"to", KEY_TO, "TIME|REV", 0, NULL, 0},
    {"without-auth", KEY_WITHOUT_AUTH, NULL, 0, NULL, 0},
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
    "      --without-auth         Accept that authentication was off at that time,\n"
    "                             although it is on in the newest state\n"
    "\n"
    " For the folder of a stopped member that `decree recover` refuses:\n"
    "      --accept-damaged-values\n"
    "                             Take all keys, leases and users that are whole, and\n"
    "                             list what is lost or in doubt. The damaged folder\n"
    "                             stays as it is. If authentication may be lost, this\n"
    "                             needs --without-auth too\n"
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
    " Clients may have seen later revisions than the snapshot has, so the cluster\n"
    " begins at the microseconds since 1970, and marks all before as compacted:\n"
    "      --bump-revision=N      Add N to the snapshot's revision instead. 0 keeps\n"
    "                             revisions and history: for a move whose writers\n"
    "                             have stopped, or to look at the past\n"
    "\n"
    " For a snapshot of etcd:\n"
    "      --skip-hash-check      Restore it although its SHA-256 is wrong or\n"
    "                             missing\n"
    "      --drop-unapplied-writes\n"
    "                             Restore member/snap/db although the log in\n"
    "                             member/wal has writes that it lacks\n"
    "\n"
    " Accepted without effect, like the options for servers and TLS:\n"
    "      --mark-compacted, --wal-dir=DIR, --initial-memory-map-size=N\n"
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
    case KEY_WITHOUT_AUTH:
        arguments->may_lack_auth = true;
        return 0;
    case KEY_BUMP:
        arguments->names_bump = true;
        arguments->bump = (int64_t)command_line_number(argument, "--bump-revision", 0, KV_BUMP_MAX,
                                                       state);
        return 0;
    case KEY_MARK_COMPACTED:
        arguments->names_compaction = true;
        arguments->marks_compacted = command_line_bool(argument, "--mark-compacted", state);
        return 0;
    case KEY_SKIP_HASH_CHECK:
        arguments->skips_sum = command_line_bool(argument, "--skip-hash-check", state);
        return 0;
    case KEY_MAP_SIZE:
        (void)command_line_number(argument, "--initial-memory-map-size", 0, UINT64_MAX, state);
        return 0;
    case ARGP_KEY_END:
        if (arguments->names_compaction &&
            arguments->marks_compacted != (arguments->bump > 0 || !arguments->names_bump))
            argp_error(
                state,
                "the history is marked as compacted unless --bump-revision is 0; leave out --mark-compacted");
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
    if (strcmp(word, "--data") == 0 || strncmp(word, "--data=", strlen("--data=")) == 0)
        return 0; /* Here it names the new folder, and no embedded member. */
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

/* Parses the command line. It ends the process after --help, and if the line is invalid. */
static void restore_arguments_parse(struct restore_arguments *arguments, int argc, char **argv)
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

/* ---- restoring ---- */

struct restoring {
    const char *file, *to;
    int64_t bump;
    /* The command line names no bump, so the cluster leaps when it begins (kv.h). */
    bool awaits_leap;
    bool is_of_etcd, may_lack_auth;
    bool salvages; /* The argument is the folder of a damaged member. */
    struct etcd_snapshot etcd;
    /* The next two fields are never freed, because freeing millions of keys takes seconds. */
    struct base_file *base;
    struct kv *salvaged;
    /* The data directory if it existed before the restore, and otherwise its nearest existing
     * parent. */
    char spill_folder[FS_PATH_MAX];
    /* This run has made base.snapshot.part, and written nothing else. */
    bool may_unmark;
    /* An earlier run has left base.snapshot.part. */
    bool was_interrupted;
    /* The command line lists the cluster's members. If this is false, the first start must list
     * them. */
    bool names_cluster;
    struct serve_settings settings;
    struct fs *fs;
    uint8_t sum[SHA256_BYTES];
    char sentence[SENTENCE_BYTES];
};

static const char *data_dir(const struct restoring *restoring)
{
    return restoring->settings.options.data_dir;
}

/* ---- writing the base ---- */

/* Returns true if the base gets exactly the snapshot's contents. The snapshot's SHA-256 can then
 * identify the new cluster, and need not be computed again. Such a base still contains the old
 * cluster's list of members; each start removes that list when it loads the base. */
static bool is_exact_copy(const struct restoring *restoring)
{
    return restoring->bump == 0 && !restoring->awaits_leap && !restoring->is_of_etcd &&
           !restoring->salvages;
}

static int write_base(struct restoring *restoring, const struct kv *kv,
                      const struct snapshot_summary *summary)
{
    int error = restoring->salvages ? base_file_copy_store(restoring->base, kv) : 0;

    memcpy(restoring->sum, summary->sum, SHA256_BYTES);
    if (error == 0 && !is_exact_copy(restoring))
        error = base_file_sum(restoring->base, restoring->sum, NULL);
    return error != 0 ? error : base_file_write(restoring->base, restoring->sum);
}

/* ---- the directory ---- */

/* Puts "./" before a relative path, and a second "/" before an absolute one. The caller can then
 * cut the path at a slash to get a parent, even the working directory or the root. */
static void anchor_path(const char *path, char ret_path[FS_PATH_MAX])
{
    (void)snprintf(ret_path, FS_PATH_MAX, "%s%s", path[0] == '/' ? "/" : "./", path);
}

static bool is_one_of(const char *name, const char *const *names)
{
    while (*names != NULL && strcmp(name, *names) != 0)
        names++;
    return *names != NULL;
}

/* A callback for a directory listing. It stops the listing at the first file that makes the
 * folder count as not empty. `context` is a NULL-terminated list of further names to ignore. */
static int stop_at_other_name(void *context, const char *name)
{
    static const char *const harmless[] = {".", "..", "lost+found", (BASE_PART_NAME), NULL};

    return !is_one_of(name, harmless) && !is_one_of(name, context);
}

/* Returns true for a file that an interrupted restore may have left. These are the files that a
 * restore writes before it renames base.snapshot.part. The file "members" is not among them, so
 * the folder of a member that has started is never taken for such leftovers. */
static bool is_leftover(const char *name)
{
    static const char *const names[] = {LOCK_NAME,
                                        IDENTITY_NAME,
                                        IDENTITY_NAME ".new",
                                        END_MARKER_NAME,
                                        END_MARKER_NAME ".new",
                                        SEGMENT_NEW_NAME,
                                        FOUNDERS_NAME,
                                        FOUNDERS_NAME ".new",
                                        SNAPSHOT_SOURCE_NAME,
                                        SNAPSHOT_SOURCE_NAME ".new",
                                        NULL};

    for (size_t i = 0; i < EXTRAS_STREAMS; i++)
        if (strcmp(name, base_extras_names[i]) == 0)
            return true;
    return is_one_of(name, names) || segment_number(name) == 1;
}

static const char *marks[] = {"snap", "wal", NULL}; /* folder_layout_mark() makes these. */

static int stop_at_foreign_name(void *context, const char *name)
{
    return !is_leftover(name) && fs_slabs_number(name) == 0 && stop_at_other_name(context, name);
}

static int stop_at_other_than_slabs(void *context, const char *name)
{
    return fs_slabs_number(name) == 0 && stop_at_other_name(context, name);
}

static int remove_leftover(void *folder, const char *name)
{
    char path[FS_PATH_MAX];

    if (is_leftover(name)) {
        fs_path(path, folder, name);
        (void)unlink(path); /* if this fails, check_empty() reports it */
    }
    return 0;
}

static bool was_interrupted(const struct folder_layout *layout)
{
    return (layout->kind == LAYOUT_FLAT || layout->kind == LAYOUT_NESTED) && !layout->has_etcd &&
           strlen(layout->home) + FS_NAME_MAX < FS_PATH_MAX &&
           folder_has(layout->home, BASE_PART_NAME);
}

/* Returns true if the folder is not empty. It ignores names such as lost+found, and those in the
 * NULL-terminated list `allowed`. */
static bool has_other_files(const struct restoring *restoring, const char *folder,
                            const char **allowed, bool allows_leftovers)
{
    int (*stop)(void *context, const char *name) = stop_at_other_name;

    if (strcmp(folder, data_dir(restoring)) == 0 && allows_leftovers)
        stop = stop_at_foreign_name;
    else if (strcmp(folder, data_dir(restoring)) == 0 && restoring->base != NULL)
        stop = stop_at_other_than_slabs; /* this restore has written slab files */
    return restoring->fs->ops->list(restoring->fs, folder, stop, allowed) > 0;
}

static int check_empty(struct restoring *restoring, bool allows_leftovers)
{
    const struct folder_layout *layout = &restoring->settings.layout;
    const char *member[] = {"member", NULL}, *nothing[] = {NULL};

    if (strlen(data_dir(restoring)) + FS_NAME_MAX >= FS_PATH_MAX)
        return sentence_fail(restoring->sentence, DECREE_INVALID,
                             "the name of the data directory is too long");
    if (has_other_files(restoring, layout->given, member, allows_leftovers) ||
        has_other_files(restoring, layout->member, was_interrupted(layout) ? marks : nothing,
                        allows_leftovers))
        return sentence_fail(restoring->sentence, DECREE_IO,
                             "'%.500s' is not empty; choose a new data directory with --data",
                             layout->given);
    return 0;
}

/* Deletes the files of an interrupted restore, once the snapshot has been checked.
 * base.snapshot.part stays, so the folder is still recognised as incomplete. */
static int remove_leftovers(struct restoring *restoring)
{
    char *home = restoring->settings.layout.home;
    /* Check the folder again, because a large snapshot takes minutes to read. */
    int error = check_empty(restoring, restoring->was_interrupted);

    if (error != 0 || !restoring->was_interrupted)
        return error;
    (void)restoring->fs->ops->list(restoring->fs, home, remove_leftover, home);
    return check_empty(restoring, false);
}

static int make_mark(struct restoring *restoring)
{
    struct fs *fs = restoring->fs;
    char path[FS_PATH_MAX];
    int file, result = folder_make_below(restoring->settings.layout.given, data_dir(restoring));

    fs_path(path, data_dir(restoring), BASE_PART_NAME);
    if (result == 0 && (result = fs->ops->open(fs, path, FS_OPEN_CREATE, &file)) == 0)
        fs->ops->close(fs, file);
    return result != 0 ? result : fs->ops->sync_directory(fs, data_dir(restoring));
}

static int mark_directory(struct restoring *restoring)
{
    int error = check_empty(restoring, restoring->was_interrupted);

    if (error != 0 || folder_has(data_dir(restoring), BASE_PART_NAME))
        return error;
    restoring->may_unmark = true;
    error = make_mark(restoring);
    return error == 0 ? 0
                      : sentence_fail(restoring->sentence, DECREE_IO,
                                      "cannot make the directory '%.500s': %s", data_dir(restoring),
                                      strerror(-error));
}

/* Deletes base.snapshot.part, and the directories that were made for it. */
static void unmark_directory(const struct restoring *restoring)
{
    char path[FS_PATH_MAX], *slash;

    fs_path(path, data_dir(restoring), BASE_PART_NAME);
    (void)unlink(path);
    anchor_path(data_dir(restoring), path);
    while (strlen(path) > strlen(restoring->spill_folder) && (slash = strrchr(path, '/')) != NULL) {
        if (slash[1] != '\0')
            (void)rmdir(path);
        *slash = '\0';
    }
}

/* Makes an empty journal for this member, in the cluster that the base identifies. */
static int make_journal(struct restoring *restoring)
{
    const struct serve_options *options = &restoring->settings.options;
    char token[SNAPSHOT_TOKEN_BYTES], identity[CLUSTER_IDENTITY_BYTES];
    struct disk_journal_options disk = {
        .fs = restoring->fs,
        .directory = options->data_dir,
        .cluster_token = identity,
        .member_name = cluster_spec_name(&options->cluster, options->self),
        .member_id = options->self,
    };
    struct disk_journal *journal;
    struct store_error store_error = {0};
    int error = snapshot_base_token(options->cluster_token, restoring->sum, token,
                                    restoring->sentence);

    if (error != 0)
        return error;
    (void)cluster_spec_identity(&options->cluster, token, options->settings.prepare_quorum,
                                options->settings.vote_quorum, identity);
    error = disk_journal_open(&journal, &disk, &store_error);
    if (error != 0)
        return sentence_fail(restoring->sentence, error, "%s", store_error.text);
    disk_journal_close(journal);
    return founders_file_write(options, restoring->sentence);
}

/* Notes which file is restored. A bare database and a damaged folder have no SHA-256. */
static int write_source(struct restoring *restoring, const struct snapshot_summary *summary)
{
    struct store_error failure = {};
    uint8_t sum[SHA256_BYTES];
    int error;

    memcpy(sum, summary->sum, sizeof(sum));
    if (restoring->salvages || (restoring->is_of_etcd &&
                                (!restoring->etcd.has_sum ||
                                 !snapshot_sum_read(restoring->file, restoring->etcd.sum_at, sum))))
        return 0;
    error = directory_replace(&(struct directory){restoring->fs, data_dir(restoring), &failure},
                              SNAPSHOT_SOURCE_NAME, sum, sizeof(sum));
    return error == 0 ? 0 : sentence_fail(restoring->sentence, error, "%s", failure.text);
}

static int make_data(struct restoring *restoring, const struct kv *kv,
                     const struct snapshot_summary *summary)
{
    int error = remove_leftovers(restoring);

    restoring->may_unmark &= error != 0;
    if (error == 0)
        error = write_base(restoring, kv, summary);
    if (error == 0 && restoring->is_of_etcd)
        error = snapshot_extras_restore(restoring->file, data_dir(restoring), restoring->sentence);
    if (error == 0)
        error = write_source(restoring, summary);
    if (error == 0)
        error = base_extras_mix(data_dir(restoring), restoring->sum, restoring->sentence);
    if (error == 0 && restoring->names_cluster)
        error = make_journal(restoring);
    if (error == 0)
        error = folder_layout_mark(&restoring->settings.layout, restoring->sentence);
    return error != 0 ? error : base_file_name(data_dir(restoring), restoring->sentence);
}

/* ---- the command ---- */

static void find_existing_folder(const char *path, char ret_folder[FS_PATH_MAX])
{
    char *slash;

    anchor_path(path, ret_folder);
    while (access(ret_folder, F_OK) != 0 && (slash = strrchr(ret_folder, '/')) != NULL)
        *slash = '\0';
}

static void warn_of(const struct etcd_snapshot *snapshot, const struct kv *kv)
{
    size_t alarm_count;

    if (!snapshot->has_sum)
        fprintf(
            stderr,
            "warning: this is a bare database of etcd. It has no checksum, and other members may have later writes\n");
    if (snapshot->database.missing_leases > 0)
        fprintf(stderr,
                "warning: keys name %" PRIu64
                " leases that the file lacks. As in etcd, these keys do not expire\n",
                snapshot->database.missing_leases);
    (void)kv_alarms(kv, &alarm_count);
    if (alarm_count > 0)
        fprintf(
            stderr,
            "warning: the file has an alarm, so the cluster refuses puts until `decree alarm disarm`\n");
}

static int count_missing_writes(struct restoring *restoring, struct etcd_folder *folder,
                                struct kv *kv)
{
    struct etcd_tail tail;
    int error = etcd_folder_open(folder);

    if (error == 0 && strcmp(strrchr(folder->database.path, '/'), "/db") != 0)
        return sentence_fail(restoring->sentence, DECREE_IDENTITY,
                             "etcd was about to replace '%.500s' by '%.500s'; restore that file",
                             restoring->file, folder->database.path);
    if (error == 0)
        error = etcd_folder_count_missing(folder, kv, &tail);
    if (error != 0 || tail.count == 0)
        return error;
    return sentence_fail(
        restoring->sentence, DECREE_IDENTITY,
        "the log in '%.400s' has %" PRIu64
        " writes that '%.400s' lacks. Stop the writers, or give etcd other client URLs. Start etcd, wait until it is "
        "healthy, stop it with SIGTERM, and try again; or accept the loss with --drop-unapplied-writes",
        folder->log, tail.count, restoring->file);
}

/* If the file is etcd's member/snap/db, checks that the log in member/wal has no writes that the
 * database lacks. */
static int check_log(struct restoring *restoring, struct kv *kv, bool *ret_has_log)
{
    static const char ending[] = "/snap/db";
    char snap[FS_PATH_MAX], log[FS_PATH_MAX], taken[FS_PATH_MAX + FS_NAME_MAX];
    struct etcd_folder folder = {
        .snap = snap,
        .log = log,
        .advice = "--drop-unapplied-writes restores the database without its log",
        .error_text = restoring->sentence};
    int size = realpath(restoring->file, snap) == NULL ? 0
                                                       : (int)strlen(snap) - (int)strlen(ending);
    int error;

    *ret_has_log = false;
    if (size <= 0 || strcmp(snap + size, ending) != 0)
        return 0;
    (void)snprintf(log, sizeof(log), "%.*s/wal", size, snap);
    (void)snprintf(taken, sizeof(taken), "%.*s/decree/identity", size, snap);
    *strrchr(snap, '/') = '\0';
    if (restoring->settings.options.settings.drops_writes)
        return 0;
    if (access(taken, F_OK) == 0)
        return sentence_fail(
            restoring->sentence, DECREE_IDENTITY,
            "decree has taken over the folder of '%.500s', which lacks all writes since then. Start that member and "
            "use `decree snapshot save`, or accept the loss with --drop-unapplied-writes",
            restoring->file);
    if (!folder_has_ending(log, ".wal"))
        return 0;
    *ret_has_log = true;
    error = count_missing_writes(restoring, &folder, kv);
    etcd_folder_close(&folder);
    return error;
}

static int load_etcd(struct restoring *restoring, const struct kv_options *options,
                     struct kv **ret_kv)
{
    struct kv *kv = kv_new(options);
    int error = kv != NULL ? etcd_snapshot_read(&restoring->etcd, kv, restoring->sentence)
                           : sentence_explain(restoring->sentence, DECREE_NOMEM);
    struct snapshot_extras extras;
    bool has_log = false;

    if (error == 0)
        error = check_log(restoring, kv, &has_log);
    if (error == 0 && !restoring->etcd.has_sum && !has_log && !restoring->etcd.skips_sum &&
        !restoring->settings.options.settings.drops_writes)
        error = sentence_fail(
            restoring->sentence, DECREE_IDENTITY,
            "'%.500s' is a bare database of etcd, without a checksum or a log. Unless etcd had stopped cleanly, it lacks "
            "the last writes. Restore it in its place, beside member/wal, or accept that with --skip-hash-check",
            restoring->file);
    if (error == 0)
        error = snapshot_extras_read(restoring->file, kv, &extras, restoring->sentence);
    if (error != 0) {
        kv_free(kv);
        return error;
    }
    warn_of(&restoring->etcd, kv);
    snapshot_extras_warn(&extras);
    restoring->is_of_etcd = true;
    restoring->sentence[0] = '\0';
    *ret_kv = kv;
    return 0;
}

static int restore_with(struct restoring *restoring, const struct kv_options *options,
                        int64_t *ret_revision)
{
    struct snapshot_summary summary = {0};
    struct kv *kv;
    int error;

    if (restoring->salvages)
        error = folder_salvage(restoring->file, &restoring->settings.options.memory_limit,
                               restoring->may_lack_auth, &kv, restoring->sentence);
    else
        error = given_snapshot_load(restoring->file, options, &kv, &summary, restoring->sentence);
    if (error == DECREE_INVALID && !restoring->salvages)
        error = load_etcd(restoring, options, &kv);
    if (error != 0)
        return error;
    if (restoring->salvages)
        restoring->salvaged = kv;
    else
        base_file_take_store(restoring->base, kv);
    if (!snapshot_can_grow(&summary.header))
        error = sentence_fail(
            restoring->sentence, DECREE_INVALID,
            "'%.500s' has a revision or another counter above 2^61, which leaves no room to grow; restore another snapshot",
            restoring->file);
    else if (kv_revision(kv) >
             REVISION_MAX - (restoring->awaits_leap ? KV_BUMP_DEFAULT : restoring->bump))
        error = sentence_fail(
            restoring->sentence, DECREE_INVALID,
            "the leap would exceed the highest possible revision; give a lower --bump-revision");
    else if (restoring->awaits_leap)
        error = recovery_check_clock(kv_revision(kv), restoring->sentence);
    if (error == 0) {
        if (!is_exact_copy(restoring))
            kv_begin_cluster(kv, restoring->bump);
        if (restoring->awaits_leap)
            kv_await_leap(kv);
        /* Imitate etcd's restore here, so that the store's hashes come out the same. */
        if (restoring->bump > 0 && restoring->is_of_etcd)
            kv_build_keyless(kv, kv_revision(kv));
        error = make_data(restoring, kv, &summary);
    }
    *ret_revision = kv_revision(kv);
    return error;
}

static bool asks_for_backup(const struct restoring *restoring)
{
    struct stat found;

    return restoring->to != NULL ||
           (!restoring->salvages && stat(restoring->file, &found) == 0 && S_ISDIR(found.st_mode));
}

static int restore(struct restoring *restoring, int64_t *ret_revision)
{
    const struct memory_limit *limit = &restoring->settings.options.memory_limit;
    char *folder = restoring->spill_folder;
    int error;

    if (folder_is_of_program(restoring->file))
        return sentence_fail(
            restoring->sentence, DECREE_IDENTITY,
            "%.500s belongs to a program that embeds decree, or to `decree log`, so it has no store "
            "for a server. To make a new cluster of it, run `decree recover` on it",
            restoring->file);
    find_existing_folder(data_dir(restoring), folder);
    error = mark_directory(restoring);
    if (error == 0 && !restoring->salvages && command_hooks().find_snapshot != NULL)
        error = command_hooks().find_snapshot(
            &restoring->file, restoring->to, restoring->may_lack_auth, folder, restoring->sentence);
    else if (error == 0 && command_hooks().find_snapshot == NULL && asks_for_backup(restoring))
        error = sentence_fail(
            restoring->sentence, DECREE_INVALID,
            "only a backup can be a folder or take --to, and " LEFT_OUT("backup"));
    if (error != 0)
        return error;
    restoring->etcd.path = restoring->file;
    member_memory_prepare_process(limit);
    base_file_mind_signals(true);
    error = base_file_open(&restoring->base, data_dir(restoring), limit, NULL, restoring->sentence);
    /* Build the store without its index if possible. A bump rules that out, because it
     * compacts the store, and a compaction needs the index. */
    if (error == 0 && restoring->bump == 0)
        restoring->etcd.skipping_bytes = base_file_index_bytes(restoring->base);
    if (error == 0)
        error = restore_with(restoring, base_file_options(restoring->base), ret_revision);
    if (error != 0)
        base_file_close(restoring->base);
    return error;
}

/* Refuses unsafe quorum sizes. The member's start would refuse them too, but that is too late:
 * the restore would already have recorded them in the journal. */
static int check_quorums(struct restoring *restoring)
{
    const struct serve_options *options = &restoring->settings.options;
    const struct roster_quorums given = {options->settings.prepare_quorum,
                                         options->settings.vote_quorum};
    const struct roster_quorums sizes = roster_quorum_sizes(given, options->cluster.count);
    struct start_refusal refusal = {.numbers = {sizes.prepare, sizes.vote, options->cluster.count}};

    if (!restoring->names_cluster || roster_quorums_fit(sizes, options->cluster.count))
        return 0;
    (void)start_refuse(&refusal, REFUSAL_UNSAFE_QUORUMS);
    return start_refusal_write(&refusal, REFUSAL_IN_SERVER, restoring->sentence);
}

static int restore_read_settings(struct restoring *restoring,
                                 const struct restore_arguments *arguments)
{
    const struct serve_flags *serve = &arguments->serve;
    int error;

    restoring->file = serve->snapshot;
    restoring->to = arguments->to;
    restoring->may_lack_auth = arguments->may_lack_auth;
    restoring->bump = arguments->bump;
    restoring->awaits_leap = !arguments->names_bump;
    restoring->etcd = (struct etcd_snapshot){.path = serve->snapshot,
                                             .skips_sum = arguments->skips_sum};
    restoring->fs = fs_system();
    restoring->names_cluster = setting_text(serve, SETTING(cluster)) != NULL ||
                               setting_has_own(serve, SETTING(token));
    error = serve_settings_read(&restoring->settings, serve, restoring->sentence);
    restoring->salvages = restoring->settings.options.settings.accepts_damage;
    if (error == 0 && restoring->salvages &&
        (restoring->to != NULL || !folder_has(restoring->file, ".")))
        return sentence_fail(
            restoring->sentence, DECREE_INVALID,
            "--accept-damaged-values needs the data directory of a damaged member in place of a snapshot, and no --to");
    restoring->was_interrupted = was_interrupted(&restoring->settings.layout);
    return error != 0 ? error : check_quorums(restoring);
}

int snapshot_restore(int argc, char **argv)
{
    static struct restoring restoring;
    static struct restore_arguments arguments;
    struct repair_markers repair = {0};
    int64_t revision = 0;
    int error;

    restore_arguments_parse(&arguments, argc, argv);
    error = repair_markers_read(&repair, restoring.sentence);
    if (repair.is_done)
        return output_finish();
    if (error == 0)
        error = restore_read_settings(&restoring, &arguments);
    if (error == 0)
        error = restore(&restoring, &revision);
    if (restoring.may_unmark)
        unmark_directory(&restoring);
    if (error != 0) {
        command_error("decree snapshot restore: %s\n", restoring.sentence[0] != '\0'
                                                           ? restoring.sentence
                                                           : decree_error_text(error));
        return etcdctl_status(exit_status(error), EXIT_FAILED);
    }
    repair_markers_write(&repair, data_dir(&restoring));
    fprintf(arguments.client.native ? stdout : stderr,
            "Restored '%s' to '%s' at revision %" PRId64 "\n", arguments.serve.snapshot,
            restoring.settings.layout.given, revision);
    return output_finish();
}
