/* SPDX-License-Identifier: MIT */
/* snapshot_save.c -- decree snapshot save: writes the server's stream to a file, and checks the
 * SHA-256 at its end. */
#include <argp.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <libgen.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <time.h>
#include <unistd.h>

#include "client_connection.h"
#include "client_options.h"
#include "command_line.h"
#include "commands.h"
#include "embedded_link.h"
#include "environment.h"
#include "etcd_hash.h"
#include "etcdctl_name.h"
#include "exit_status.h"
#include "export_file.h"
#include "file_store.h"
#include "message_json.h"
#include "output.h"
#include "output_finish.h"
#include "replica_markers.h"
#include "sentence.h"
#include "sha256.h"
#include "short_text.h"
#include "snapshot_commands.h"
#include "snapshot_target.h"

#define SILENCE_MS 60000u
#define QUORUM_MS 5000u
#define QUORUM_AGAIN_MS 100u
/* An embedded member gives up this much sooner than the command, so that its reason arrives. */
#define EXPORT_MARGIN_MS 2000u

/* ---- rotation ---- */

/* This section deletes old snapshots, for `decree snapshot save --rotate`.
 *
 * It looks at the files in the new snapshot's folder whose names match a pattern. A snapshot is
 * deleted only if enough newer ones exist. These are read first, and must be undamaged. "Newer"
 * means both a later date and at least the same revision, so that a wrong clock does not displace
 * the good snapshots.
 *
 * A snapshot always stays unless it names the present cluster, and has no later revision than that.
 * So an emptied or restored store never displaces the snapshots of the store before it. That holds on a
 * full disk too, where the save then fails: only the operator knows which data matter.
 *
 * Only a plain file with the size of a whole snapshot counts, so that other files stay.
 * NAME stays, and does not count, while a file NAME.keep exists.
 * NAME.part is deleted when no save has written to it for ten minutes.
 *
 * The functions print what they delete on stderr. They return 0, or print an error and return
 * an exit status.
 */

/* In both formats, a snapshot's size without its SHA-256 is a multiple of this. */
#define BLOCK_BYTES 512
#define PART_ENDING ".part"
#define PART_SECONDS 600
#define LATER_REASON "it has a later revision than the cluster"
#define KEPT_REASON "a file with the ending " BACKUP_KEEP_ENDING " protects it"

struct series_file {
    char name[NAME_MAX + 1];
    struct timespec written;
    uint64_t bytes;
    struct snapshot_origin origin;
};

struct series {
    const char *pattern;
    char folder[PATH_MAX];
    DIR *directory;
    /* This describes the file that is being saved. It is all zero if that is missing. */
    struct stat own;
    /* The file being saved is complete, and counts as the newest. */
    bool is_saved;
    /* The cluster that is being saved. If is_saved is set, this is read from the new file.
     * Otherwise the server has reported it. */
    struct snapshot_origin cluster;
    struct series_file *files;
    size_t count, capacity;
    uint64_t deleted_count, deleted_bytes;
    /* The number of files that stay, and that a warning has named. */
    uint64_t spared_count;
    /* This is set if an undamaged snapshot of this cluster was kept, because too few newer ones
     * exist. */
    bool has_own_left;
};

static int series_fail(const struct series *series, const char *verb, const char *name)
{
    return command_fail(EX_IOERR, "decree: cannot %s '%s/%s': %s\n", verb, series->folder, name,
                        strerror(errno));
}

static int series_delete(struct series *series, const struct series_file *file)
{
    if (unlinkat(dirfd(series->directory), file->name, 0) != 0 && errno != ENOENT)
        return series_fail(series, "delete", file->name);
    fprintf(stderr, "Deleted %s/%s\n", series->folder, file->name);
    series->deleted_count++;
    series->deleted_bytes += file->bytes;
    return EXIT_OK;
}

/* Tells the user why a file that matches the pattern is not deleted. */
static int series_spare(struct series *series, const char *name, const char *reason)
{
    fprintf(stderr, "warning: %s/%s stays, because %s\n", series->folder, name, reason);
    series->spared_count++;
    return EXIT_OK;
}

static int series_add(struct series *series, const struct series_file *file)
{
    if (series->count == series->capacity) {
        size_t capacity = 2 * series->capacity + 16;
        struct series_file *files = reallocarray(series->files, capacity, sizeof(*files));

        if (files == NULL)
            return series_fail(series, "list", "");
        series->files = files;
        series->capacity = capacity;
    }
    series->files[series->count++] = *file;
    return EXIT_OK;
}

/* Returns true if a file NAME.keep protects this snapshot. It also returns true if that cannot be
 * determined. */
static bool has_keeper(int folder, const char *name)
{
    char keeper[PATH_MAX + sizeof(BACKUP_KEEP_ENDING)];
    struct stat found;

    (void)snprintf(keeper, sizeof(keeper), "%s" BACKUP_KEEP_ENDING, name);
    return fstatat(folder, keeper, &found, AT_SYMLINK_NOFOLLOW) == 0 ||
           (errno != ENOENT && errno != ENAMETOOLONG);
}

static int series_visit(struct series *series, const char *name)
{
    const char *ending = strrchr(name, '.');
    bool is_part = ending != NULL && strcmp(ending, PART_ENDING) == 0;
    struct series_file file;
    char stem[NAME_MAX + 1], path[PATH_MAX + NAME_MAX + 1];
    const char *reason;
    struct stat found;

    (void)snprintf(stem, sizeof(stem), "%.*s", is_part ? (int)(ending - name) : NAME_MAX, name);
    if (fnmatch(series->pattern, stem, FNM_PERIOD) != 0 ||
        fstatat(dirfd(series->directory), name, &found, AT_SYMLINK_NOFOLLOW) != 0 ||
        !S_ISREG(found.st_mode) ||
        (found.st_dev == series->own.st_dev && found.st_ino == series->own.st_ino))
        return EXIT_OK;
    /* If the new snapshot's name is a link to another disk, deleting this file makes no room. */
    if (!series->is_saved && series->own.st_ino != 0 && found.st_dev != series->own.st_dev)
        return EXIT_OK;
    file = (struct series_file){.written = found.st_mtim, .bytes = (uint64_t)found.st_size};
    (void)snprintf(file.name, sizeof(file.name), "%s", name);
    (void)snprintf(path, sizeof(path), "%s/%s", series->folder, name);
    if (is_part && found.st_mtime < time(NULL) - PART_SECONDS)
        return series_delete(series, &file);
    if (is_part)
        reason = "a save may still be writing it";
    else if ((file.bytes <= BLOCK_BYTES || file.bytes % BLOCK_BYTES != SHA256_BYTES) &&
             !export_file_is(path))
        reason = "it is not a whole snapshot";
    else if (has_keeper(dirfd(series->directory), name))
        reason = KEPT_REASON;
    else
        return series_add(series, &file);
    /* The file stays. Warn about it only if the disk is full, and the file takes up room. */
    return series->is_saved || file.bytes == 0 ? EXIT_OK : series_spare(series, name, reason);
}

static int series_compare(const void *left, const void *right)
{
    const struct series_file *a = left, *b = right;

    if (a->written.tv_sec != b->written.tv_sec)
        return a->written.tv_sec < b->written.tv_sec ? -1 : 1;
    if (a->written.tv_nsec != b->written.tv_nsec)
        return a->written.tv_nsec < b->written.tv_nsec ? -1 : 1;
    return strcmp(a->name, b->name);
}

static struct snapshot_origin series_read(const char *path)
{
    char sentence[SENTENCE_BYTES];
    struct snapshot_origin origin = snapshot_read_origin(path, sentence);

    if (origin.is_damaged)
        fprintf(stderr, "warning: %s\n", sentence);
    return origin;
}

/* Returns NULL if the snapshot `later` can replace the snapshot `old`. Otherwise it returns the
 * reason why `old` must stay, as the text that follows "because" in a message. */
static const char *explain_irreplaceable(struct snapshot_origin old, struct snapshot_origin later)
{
    if (old.is_damaged && old.identity == 0)
        return "it is damaged, and may be of another cluster";
    if (old.identity == 0)
        return "it names no cluster, and may be of another one";
    if (later.identity == 0)
        return "it names its cluster, and the new snapshot does not";
    if (old.identity != later.identity)
        return "it is of another cluster";
    return old.revision > later.revision ? LATER_REASON : NULL;
}

static bool is_replaced_by(struct snapshot_origin old, struct snapshot_origin later)
{
    return !later.is_damaged && explain_irreplaceable(old, later) == NULL;
}

/* Counts the snapshots that have a later date than the one at `index`, and can replace it. */
static uint64_t series_count_successors(const struct series *series, size_t index)
{
    struct snapshot_origin old = series->files[index].origin;
    uint64_t count = series->is_saved && is_replaced_by(old, series->cluster);

    for (size_t i = index + 1; i < series->count; i++)
        count += is_replaced_by(old, series->files[i].origin);
    return count;
}

/* Sorts the older snapshots by their dates, and reads them and the new one, `file`. */
static int series_read_all(struct series *series, const char *file)
{
    char path[PATH_MAX + NAME_MAX + 1];

    qsort(series->files, series->count, sizeof(series->files[0]), series_compare);
    if (series->is_saved && (series->cluster = series_read(file)).is_damaged)
        return command_fail(EX_IOERR, "decree: '%s' cannot be read back, so nothing is deleted\n",
                            file);
    for (size_t i = 0; i < series->count; i++) {
        (void)snprintf(path, sizeof(path), "%s/%s", series->folder, series->files[i].name);
        series->files[i].origin = series_read(path);
    }
    return EXIT_OK;
}

/* Deletes the snapshots for which `kept` newer undamaged ones exist. It begins with the oldest, and
 * stops when more than `bytes` are gone. */
static int series_delete_replaced(struct series *series, const char *file, uint64_t kept,
                                  uint64_t bytes)
{
    int status;

    if (series->count == 0 || (series->is_saved && series->count < kept))
        return EXIT_OK;
    status = series_read_all(series, file);
    for (size_t i = 0; status == EXIT_OK && i < series->count && series->deleted_bytes <= bytes;
         i++) {
        const struct series_file *old = &series->files[i];
        const char *reason = explain_irreplaceable(old->origin, series->cluster);

        if (reason != NULL)
            status = series_spare(series, old->name, reason);
        else if (series_count_successors(series, i) >= kept)
            status = series_delete(series, old);
        else if (!old->origin.is_damaged)
            series->has_own_left = true;
        else if (!series->is_saved)
            status = series_spare(series, old->name, "no undamaged snapshot is newer");
    }
    return status;
}

static int series_shorten(struct series *series, const char *file, uint64_t kept, uint64_t bytes)
{
    char path[PATH_MAX];
    const struct dirent *entry;
    int status = EXIT_OK;

    (void)snprintf(path, sizeof(path), "%s", file);
    (void)snprintf(series->folder, sizeof(series->folder), "%s", dirname(path));
    if (stat(file, &series->own) != 0)
        series->own = (struct stat){0};
    series->directory = opendir(series->folder);
    if (series->directory == NULL)
        return series_fail(series, "list", "");
    while (status == EXIT_OK && (entry = readdir(series->directory)) != NULL)
        status = series_visit(series, entry->d_name);
    if (status == EXIT_OK)
        status = series_delete_replaced(series, file, kept, bytes);
    closedir(series->directory);
    free(series->files);
    return status;
}

/* Deletes the snapshots for which `count` newer ones exist. `file` has just been saved, and is one
 * of those. */
static int snapshot_series_trim(const char *file, const char *pattern, uint64_t count)
{
    struct series series = {.pattern = pattern, .is_saved = true};

    return series_shorten(&series, file, count, UINT64_MAX);
}

/* Makes room for another attempt to save `file`, a snapshot of `cluster`. It deletes more than
 * `bytes` of old snapshots, if it can. It fails if it can delete nothing. */
static int snapshot_series_make_room(const char *file, const char *pattern,
                                     struct snapshot_origin cluster, uint64_t bytes)
{
    struct series series = {.pattern = pattern, .cluster = cluster};
    int status = series_shorten(&series, file, 1, bytes);

    if (status != EXIT_OK || series.deleted_count > 0)
        return status;
    if (series.has_own_left || series.own.st_size > 0)
        fputs("decree: the newest snapshot stays, so the disk needs room for two\n", stderr);
    if (series.spared_count > 0)
        return command_fail(EX_IOERR,
                            "decree: the files above take room in '%s'. Move them away, delete "
                            "those that you do not need, or enlarge the disk\n",
                            series.folder);
    return command_fail(
        EX_IOERR, "decree: that disk has no old snapshot to delete. Free space, or enlarge it\n");
}

/* ---- replacing a file ---- */

/* The origin of the server's store, from its SnapshotResponse (rpc.proto). */
struct save_ancestry {
    uint64_t restored_sum, former;
    int64_t leapt_from;
};

/* Returns the hash of a snapshot's history up to `revision`, as `etcdutl hashkv` does, or -1. */
static int64_t save_hash_history(const char *path, int64_t revision)
{
    static struct file_store store;
    char unused[SENTENCE_BYTES];
    struct etcd_hasher *hasher = nullptr;
    int64_t hash = -1;

    if (file_store_open(&store, path, path, unused) == 0 &&
        etcd_hasher_new(store.kv, revision, &hasher) == KV_OK && hasher != nullptr) {
        while (etcd_hasher_step(hasher)) {}
        hash = etcd_hasher_sum(hasher);
        etcd_hasher_free(hasher);
    }
    file_store_close(&store);
    return hash;
}

/* Returns true if the snapshot `part` begins with the history of `file`. All stores begin with revision
 * 1, so that one proves nothing. */
static bool save_has_history(const char *file, const char *part, int64_t revision)
{
    int64_t hash = revision > 1 ? save_hash_history(file, revision) : -1;

    return hash >= 0 && hash == save_hash_history(part, revision);
}

/* Returns NULL if it is proven that the store in `part` continues the one in `file`. Otherwise it
 * returns a reason as explain_irreplaceable() does. */
static const char *save_explain_unproven(const char *file, const char *part,
                                         struct save_ancestry ancestry)
{
    char unused[SENTENCE_BYTES];
    struct snapshot_origin old, later;
    struct export_file export;

    if (export_file_is(part))
        return export_file_read(part, nullptr, nullptr, &export, unused) == 0
                   ? export_file_explain_kept(file, &export.head)
                   : "the new file cannot be read back";
    old = snapshot_skim_origin(file);
    if (old.revision == 0)
        return "it cannot be read as a snapshot, and may be of another cluster";
    if (old.sum != 0 && old.sum == ancestry.restored_sum)
        return nullptr;
    if (old.identity != 0 && old.identity == ancestry.former)
        return old.revision <= ancestry.leapt_from
                   ? nullptr
                   : "it may have writes that the recovery has lost";
    later = series_read(part);
    if (old.identity == 0 && old.revision <= later.revision &&
        save_has_history(file, part, old.revision))
        return nullptr;
    return explain_irreplaceable(old, later);
}

/* Returns the target's objection (snapshot_target.h) to the new snapshot in its part. */
static const char *save_find_objection(const struct snapshot_target *target, bool is_in_series,
                                       struct save_ancestry ancestry)
{
    struct stat found;

    if (stat(target->path, &found) != 0 || found.st_size == 0)
        return target->objection;
    return is_in_series && has_keeper(AT_FDCWD, target->path)
               ? KEPT_REASON
               : save_explain_unproven(target->path, target->part, ancestry);
}

/* ---- saving ---- */

enum { KEY_ROTATE = 0x300, KEY_KEEP, KEY_FALLBACK, KEY_WITHOUT_QUORUM };

static const struct argp_option save_options[] = {
    {"rotate", KEY_ROTATE, "PATTERN", 0,
     "Delete old snapshots in FILE's folder whose names match, such as 'db-*'. Only those that name this "
     "cluster go, and NAME stays while a file NAME.keep exists. On a full disk, the oldest make room; the newest always stays",
     1},
    {"keep", KEY_KEEP, "N", 0, "With --rotate: how many stay after a save, including FILE", 1},
    {"without-quorum", KEY_WITHOUT_QUORUM, NULL, 0,
     "Save the server although no quorum confirms that it has all acknowledged writes: for the last survivor of a cluster",
     1},
    {"fallback", KEY_FALLBACK, "HOST:PORT,...", 0,
     "If the server does not answer or has no quorum, use the one of these that has the highest revision. Default: $DECREE_SNAPSHOT_FALLBACK",
     1},
    {0},
};

static const char save_doc[] =
    "Saves the store of one server to FILE. The server continues to serve clients, and the snapshot has the state "
    "at the time of the request. An existing FILE is replaced only if this store provably continues it. The file is called FILE.part until "
    "it is complete and synced. A link stays, and its target is replaced. A pipe, a character device and standard "
    "output are written through.\n"
    "\n"
    "The file has etcd's format, so both etcd and decree restore it. With --data DIR, it is the export of the member "
    "that a program embeds in that folder, and the option found_from of its nodes makes a new cluster of it.\v"
    "Examples:\n"
    "  decree snapshot save backup\n"
    "  decree snapshot save backup --endpoints 127.0.0.1:2381 --json\n"
    "  decree snapshot save backup --data n1\n"
    "  decree snapshot save /dev/stdout | gzip > backup.gz\n"
    "  decree snapshot save db-$(date +%F) --rotate 'db-*' --keep 7\n"
    "\n"
    "--timeout also limits the time without data from the server; that default is 60s.\n"
    "\n"
    "Exit status: 0 success; 1 the server refused; 64 wrong command line; 69 the server did not answer, or has no quorum; 74 the file "
    "could not be written or replaced, or the received data was damaged.";

struct save_arguments {
    struct client_settings settings; /* This field must be first; see command_line_default(). */
    const char *file, *pattern, *fallback;
    uint64_t kept_count;
    bool needs_no_quorum;
};

struct saving {
    struct snapshot_target target;
    struct save_ancestry ancestry;
    uint64_t size;
    struct sha256 *sha256;
    uint8_t sum[SHA256_BYTES];
    bool all_came, sum_came, sum_is_right;
    bool is_unconfirmed; /* The server may lack writes that the cluster has acknowledged. */
    bool needs_no_quorum;
    int write_status;
    /* A failed attempt has left its pipe open for the fallback, because the reader of a named pipe
     * takes a close for the end of the data. */
    bool holds_pipe;
};

static error_t snapshot_save_parse_option(int key, char *argument, struct argp_state *state)
{
    struct save_arguments *arguments = state->input;

    switch (key) {
    case ARGP_KEY_ARG:
        if (arguments->file != NULL)
            argp_error(state, "too many arguments: '%s'", argument);
        if (argument[0] == '\0')
            argp_error(state, "the name of the file is empty");
        arguments->file = argument;
        return 0;
    case KEY_ROTATE:
        if (argument[0] == '\0' || strchr(argument, '/') != NULL)
            argp_error(state, "--rotate takes a pattern without a folder, such as 'db-*'");
        arguments->pattern = argument;
        return 0;
    case KEY_KEEP:
        arguments->kept_count = command_line_number(argument, "--keep", 1, UINT32_MAX, state);
        return 0;
    case KEY_FALLBACK:
        arguments->fallback = argument;
        return 0;
    case KEY_WITHOUT_QUORUM:
        arguments->needs_no_quorum = true;
        return 0;
    case ARGP_KEY_END:
        if ((arguments->pattern != NULL) != (arguments->kept_count > 0))
            argp_error(state, "--rotate and --keep must be given together");
        if (arguments->settings.folder != nullptr && arguments->needs_no_quorum)
            argp_error(state, "an embedded member is saved only with a quorum; stop the last "
                              "survivor, and copy its folder");
        if (arguments->settings.folder != nullptr)
            arguments->fallback = nullptr;
        return 0;
    case ARGP_KEY_NO_ARGS:
        argp_error(state, "the file is missing: decree snapshot save FILE");
        return 0;
    default:
        return command_line_default(NULL, key, argument, state);
    }
}

static void take_sum(struct saving *saving, const uint8_t *data, size_t size)
{
    sha256_end(saving->sha256, saving->sum);
    saving->sum_came = true;
    saving->sum_is_right = size == SHA256_BYTES && memcmp(saving->sum, data, size) == 0;
}

static bool take_blob(void *context, const Etcdserverpb__SnapshotResponse *response)
{
    struct saving *saving = context;
    const uint8_t *data = response->blob.data;
    size_t size = response->blob.len;

    if (response->confirmation == ETCDSERVERPB__SNAPSHOT_RESPONSE__CONFIRMATION__UNCONFIRMED)
        saving->is_unconfirmed = true;
    if (saving->is_unconfirmed && !saving->needs_no_quorum)
        return false;
    saving->ancestry = (struct save_ancestry){response->restored_sum, response->former,
                                              response->leapt_from};
    if (saving->sum_came)
        saving->sum_is_right = false; /* no data may follow the sum */
    else if (saving->all_came)
        take_sum(saving, data, size);
    else
        sha256_add(saving->sha256, data, size);
    saving->all_came = response->remaining_bytes == 0;
    saving->write_status = snapshot_target_write(&saving->target, data, size);
    saving->size += saving->write_status == EXIT_OK ? size : 0;
    return saving->write_status == EXIT_OK;
}

static int judge(const struct saving *saving, const struct client *client, enum grpc_status code)
{
    if (saving->write_status != EXIT_OK)
        return saving->write_status;
    if (saving->is_unconfirmed && !saving->needs_no_quorum)
        return command_fail(
            EXIT_UNAVAILABLE,
            "decree: %s: no quorum confirms that this member has all acknowledged writes, so nothing is "
            "saved. Save another voter, or the last survivor with --without-quorum\n",
            client_endpoint(client));
    if (code != GRPC_OK)
        return client_failure(client, code);
    if (saving->sum_came && saving->sum_is_right)
        return EXIT_OK;
    return command_fail(EX_IOERR,
                        "decree: %s: the received snapshot is incomplete or damaged: %s\n",
                        client_endpoint(client),
                        saving->sum_came ? "its SHA-256 checksum is wrong" : "its end is missing");
}

static bool view_hears_quorum(const struct admin_view *view)
{
    uint32_t voters = roster_set(&view->roster, ROSTER_VOTER), heard = 0;

    for (uint32_t i = 0; i < view->roster.count; i++)
        heard += (voters >> i & 1) != 0 && view->progress[i].heard;
    return heard >= roster_quorum_sizes(view->roster.quorums, membership_size(voters)).vote;
}

/* Returns true if the member shows no quorum for QUORUM_MS. A read alone is no proof, because the leader of two
 * members answers one by itself. The export reports any other failure. */
static bool lacks_quorum(const char *folder, struct admin_view *view)
{
    static struct admin_request request;

    request.kind = ADMIN_READ;
    for (unsigned waited_ms = 0; waited_ms < QUORUM_MS; waited_ms += QUORUM_AGAIN_MS) {
        struct embedded_link link;
        int error = embedded_link_open(&link, folder, &request, QUORUM_MS - waited_ms);

        if (error == 0)
            error = embedded_link_receive(&link, view);
        embedded_link_close(&link);
        if (error != 0 || link.outcome.error != 0 || view_hears_quorum(view))
            return link.is_late;
        uv_sleep(QUORUM_AGAIN_MS);
    }
    return true;
}

/* Saves the export of an embedded member. Its checksum is a part of the bytes. */
static int receive_export(struct saving *saving, const struct client_settings *settings)
{
    static struct admin_request request = {.kind = ADMIN_EXPORT};
    static struct admin_view view;
    struct embedded_link link;
    int result, status = EXIT_OK;

    if (settings->timeout_ms == 0 && lacks_quorum(settings->folder, &view))
        return command_fail(EXIT_UNAVAILABLE,
                            "decree: nothing is saved: the member has no quorum, or hangs\n");
    request.number = settings->timeout_ms > 0 ? settings->timeout_ms : SILENCE_MS;
    result = embedded_link_open(&link, settings->folder, &request,
                                request.number + EXPORT_MARGIN_MS);
    while (result >= 0 && status == EXIT_OK &&
           (result = embedded_link_receive(&link, &view)) == 1) {
        const uint8_t *data = link.frame.data + ADMIN_FRAME_HEAD_BYTES;
        size_t size = link.frame.size - ADMIN_FRAME_HEAD_BYTES;

        sha256_add(saving->sha256, data, size);
        status = snapshot_target_write(&saving->target, data, size);
        saving->size += size;
    }
    embedded_link_close(&link);
    sha256_end(saving->sha256, saving->sum);
    result = result == 0 ? link.outcome.error : result;
    if (status != EXIT_OK || result == 0)
        return status;
    return command_fail(result == DECREE_CLOSED || result == DECREE_LOST ? EXIT_UNAVAILABLE
                                                                         : EXIT_FAILED,
                        "decree: nothing is saved: %s\n", link.outcome.text);
}

static int receive(struct saving *saving, const struct save_arguments *arguments)
{
    uint64_t silence_ms = arguments->settings.timeout_ms;
    struct client *client;
    int status = client_connect(&arguments->settings, &client);

    if (status != EXIT_OK)
        return status;
    silence_ms = silence_ms > 0 ? silence_ms : SILENCE_MS;
    status = judge(saving, client, client_snapshot(client, true, silence_ms, take_blob, saving));
    client_free(client);
    return status;
}

static void print_saved(const struct saving *saving, const struct save_arguments *arguments)
{
    char sum[2 * SHA256_BYTES + 1];
    struct json_writer json;

    if (arguments->settings.format != OUTPUT_JSON || !arguments->settings.native) {
        printf("Snapshot saved at %s\n", arguments->file);
        return;
    }
    short_text_hex(sum, saving->sum, SHA256_BYTES);
    json = json_line_begin_object();
    json_put_text(&json, "file", arguments->file);
    json_put_unsigned(&json, "totalSize", saving->size);
    json_put_text(&json, "sha256", sum);
    json_line_end_object(&json);
}

static int save_once(struct saving *saving, const struct save_arguments *arguments)
{
    bool is_open = saving->holds_pipe;
    int status;

    *saving = (struct saving){.target = is_open ? saving->target : (struct snapshot_target){0},
                              .sha256 = sha256_new(),
                              .needs_no_quorum = arguments->needs_no_quorum};
    if (saving->sha256 == NULL)
        return command_fail(EXIT_FAILED, "decree snapshot save: out of memory\n");
    status = is_open ? EXIT_OK : snapshot_target_open(&saving->target, arguments->file);
    if (status == EXIT_OK) {
        status = arguments->settings.folder != nullptr
                     ? receive_export(saving, &arguments->settings)
                     : receive(saving, arguments);
        if (status == EXIT_OK && saving->target.part[0] != '\0')
            saving->target.objection = save_find_objection(
                &saving->target, arguments->pattern != NULL, saving->ancestry);
        saving->holds_pipe = status == EXIT_UNAVAILABLE && saving->target.part[0] == '\0';
        if (!saving->holds_pipe)
            status = snapshot_target_close(&saving->target, status);
    }
    sha256_free(saving->sha256);
    return status;
}

static void warn_if_outside_series(const struct save_arguments *arguments)
{
    const char *slash = strrchr(arguments->file, '/');

    if (fnmatch(arguments->pattern, slash != NULL ? slash + 1 : arguments->file, FNM_PERIOD) != 0)
        fprintf(
            stderr,
            "warning: the file's name does not match --rotate, so later saves will not count it. "
            "Give each snapshot a new name that matches\n");
}

/* Asks a server for its store's revision. Returns 0 if the server does not tell it. */
static int64_t ask_revision(const struct client_settings *settings)
{
    Etcdserverpb__StatusResponse *response;
    struct client *client;
    int64_t revision = 0;
    enum grpc_status code;

    if (client_connect(settings, &client) != EXIT_OK)
        return 0;
    code = client_status(client, &response);
    if (code == GRPC_OK) {
        revision = response->header != NULL ? response->header->revision : 0;
        etcdserverpb__status_response__free_unpacked(response, NULL);
    } else {
        (void)client_print_error(client, code);
    }
    client_free(client);
    return revision;
}

static bool take_identity(void *context, const Etcdserverpb__SnapshotResponse *response)
{
    struct snapshot_origin *cluster = context;

    cluster->identity = response->identity;
    return false;
}

/* Asks the server for its revision and its cluster's identity. A save learns that identity from the
 * snapshot's first message, but on a full disk it may fail earlier. The revision in the result is 0
 * if the server does not answer. */
static struct snapshot_origin ask_cluster(const struct save_arguments *arguments)
{
    struct snapshot_origin cluster = {.revision = ask_revision(&arguments->settings)};
    struct client *client;

    if (cluster.revision == 0 || client_connect(&arguments->settings, &client) != EXIT_OK)
        return (struct snapshot_origin){0};
    (void)client_snapshot(client, true, SILENCE_MS, take_identity, &cluster);
    client_free(client);
    return cluster;
}

/* Saves the snapshot. With --rotate, if the disk is full, it deletes old snapshots and tries
 * again. Each time it frees at least as much as the failed attempt had written, so few attempts
 * are needed.
 *
 * An attempt cannot resume the last one, but starts from the beginning. On a network file
 * system, the error may concern earlier writes, so the bytes written so far may be incomplete.
 */
static int save(struct saving *saving, const struct save_arguments *arguments)
{
    int status = save_once(saving, arguments);
    struct snapshot_origin cluster = {0};

    if (arguments->pattern == NULL)
        return status;
    if (saving->target.is_full)
        cluster = ask_cluster(arguments);
    while (saving->target.is_full) {
        if (cluster.revision == 0 || snapshot_series_make_room(arguments->file, arguments->pattern,
                                                               cluster, saving->size) != EXIT_OK)
            return status;
        status = save_once(saving, arguments);
    }
    /* After a save to a pipe, keep the old snapshots: no new file replaces them. */
    if (status != EXIT_OK || saving->target.part[0] == '\0')
        return status;
    warn_if_outside_series(arguments);
    return snapshot_series_trim(arguments->file, arguments->pattern, arguments->kept_count);
}

/* Saves the snapshot from the fallback server that has the highest revision. The usual endpoint may be
 * a load balancer that is down, or that has no route to a cluster without a quorum. */
static int save_from_fallback(struct saving *saving, const struct save_arguments *arguments)
{
    struct save_arguments other = *arguments;
    char *list = strdup(arguments->fallback), *rest = list;
    const char *best = NULL;
    int64_t highest = 0;
    int status = EXIT_UNAVAILABLE;

    while ((other.settings.chosen = strsep(&rest, ",")) != NULL) {
        int64_t revision = ask_revision(&other.settings);

        if (revision > highest) {
            highest = revision;
            best = other.settings.chosen;
        }
    }
    if (best != NULL) {
        fprintf(stderr, "Trying %s instead\n", best);
        other.settings.chosen = best;
        status = save(saving, &other);
    }
    free(list);
    return status;
}

int snapshot_save(int argc, char **argv)
{
    static const struct argp argp = {save_options, snapshot_save_parse_option, "FILE",
                                     save_doc,     client_options_alone,       NULL,
                                     NULL};
    static struct endpoints endpoints;
    static struct saving saving;
    struct save_arguments arguments = {.fallback = environment_setting("DECREE_SNAPSHOT_FALLBACK")};
    int status;

    command_line_parse(&argp, "decree snapshot save", argc, argv, &arguments);
    status = client_endpoints(&arguments.settings, &endpoints);
    if (status != EXIT_OK)
        return status;
    if (endpoints.count != 1)
        return command_fail(
            etcdctl_status(EXIT_USAGE, ETCDCTL_EXIT_INTERRUPTED),
            "decree snapshot save: a snapshot comes from one server; name one endpoint only\n");
    status = save(&saving, &arguments);
    /* Fall back only if no bytes have gone to a pipe, because they cannot be taken back. */
    if (status == EXIT_UNAVAILABLE && arguments.fallback != NULL &&
        (saving.size == 0 || saving.target.part[0] != '\0'))
        status = save_from_fallback(&saving, &arguments);
    if (status != EXIT_OK)
        return etcdctl_status(status, ETCDCTL_EXIT_INTERRUPTED);
    if (saving.is_unconfirmed)
        fputs("warning: no quorum has confirmed the snapshot, so it may lack the latest writes\n",
              stderr);
    if (!saving.target.is_stdout)
        print_saved(&saving, &arguments);
    return output_finish();
}
