/* SPDX-License-Identifier: MIT */
/* etcd_snapshot.c -- reads a snapshot or a database of etcd; see etcd_snapshot.h. A thread checks
 * the SHA-256 while the caller's thread reads the database's B-trees. */
#include "etcd_snapshot.h"

#include <errno.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include <decree/error.h>
#include <uv.h>

#include "bytes.h"
#include "export_file.h"
#include "folder_layout.h"
#include "memory_limit.h"
#include "os.h"
#include "safe_map.h"
#include "sentence.h"
#include "sha256.h"
#include "spill_heap.h"
#include "thread_util.h"

#define SNAPSHOT_PORTION_BYTES ((size_t)256 << 10)
#define HUGE_PAGE_BYTES ((size_t)2 << 20)
#define SECTOR_BYTES 512u
#define POLL_MS 2u

/* ---- the SHA-256 ---- */

struct sum_check {
    int descriptor;
    uint64_t size; /* the file's size without its SHA-256 */
    pthread_t thread;
    bool has_thread;
    atomic_uint_fast64_t done;
    atomic_bool is_called_off, has_ended;
    int failure; /* an errno */
    bool is_right;
};

static void sum_read(struct sum_check *check, uint8_t *portion, size_t size, uint64_t at)
{
    ssize_t got = fs_read_all(fs_system(), check->descriptor, portion, size, at);

    if (got != (ssize_t)size)
        check->failure = got < 0 ? (int)-got : EIO;
}

static void *sum_run(void *argument)
{
    struct sum_check *check = argument;
    struct sha256 *sha256 = sha256_new();
    uint8_t *portion = malloc(SNAPSHOT_PORTION_BYTES), sum[SHA256_BYTES];

    if (sha256 == NULL || portion == NULL) {
        check->failure = ENOMEM;
        goto out;
    }
    for (uint64_t at = 0; check->failure == 0 && at < check->size && !check->is_called_off;
         at += SNAPSHOT_PORTION_BYTES) {
        size_t part = check->size - at < SNAPSHOT_PORTION_BYTES ? (size_t)(check->size - at)
                                                                : SNAPSHOT_PORTION_BYTES;

        sum_read(check, portion, part, at);
        sha256_add(sha256, portion, part);
        check->done = at + part;
    }
    sha256_end(sha256, sum);
    sum_read(check, portion, SHA256_BYTES, check->size);
    check->is_right = check->failure == 0 && memcmp(sum, portion, SHA256_BYTES) == 0;
out:
    sha256_free(sha256);
    free(portion);
    check->has_ended = true;
    return NULL;
}

/* Returns true if a SHA-256 seems to follow the database's last page. A bare database has zeros
 * there, or a page that begins with its own number. */
static bool sum_follows_pages(struct etcd_file *file, const struct bolt *bolt)
{
    uint64_t end = bolt->page_count * bolt->page_bytes, first;
    struct reader reader;
    const uint8_t *bytes;

    if (end == 0 || file->size - end < SHA256_BYTES ||
        etcd_file_see(file, end, SHA256_BYTES, &bytes) != 0)
        return false;
    reader_init(&reader, bytes, SHA256_BYTES);
    first = read_u64(&reader);
    return first != 0 && first != bolt->page_count;
}

/* Looks for the SHA-256 after the database, and sets has_sum and sum_at. The database's size is
 * a multiple of SECTOR_BYTES, and the SHA-256 follows directly.
 *
 * A download or a copy may have appended more bytes, such as a line end or padding, so extra bytes
 * are tolerated. The exception is etcd's own database when a member takes it over, because that
 * file was never copied.
 */
static int sum_find(struct etcd_snapshot *snapshot, const struct bolt *bolt)
{
    struct etcd_file *file = &snapshot->file;
    uint64_t rest = file->size % SECTOR_BYTES;

    snapshot->sum_at = file->size - rest;
    snapshot->has_sum = rest == SHA256_BYTES;
    if (snapshot->logger != NULL)
        return 0;
    snapshot->has_sum = rest >= SHA256_BYTES;
    if (sum_follows_pages(file, bolt)) {
        snapshot->has_sum = true;
        snapshot->sum_at = bolt->page_count * bolt->page_bytes;
    }
    if (snapshot->has_sum || rest == 0 || snapshot->skips_sum || bolt->page_count == 0)
        return 0;
    return sentence_fail(
        file->error_text, DECREE_CORRUPT,
        "'%.500s' is incomplete: the SHA-256 checksum at its end is cut off; use another snapshot. Without one, "
        "`snapshot restore --skip-hash-check` takes the contents as they are",
        file->path);
}

static int sum_await(struct sum_check *check, const struct etcd_snapshot *snapshot)
{
    struct progress progress = progress_begin("checking the SHA-256", check->size);
    const struct etcd_file *file = &snapshot->file;

    progress.logger = snapshot->logger;
    if (!check->has_thread)
        (void)sum_run(check);
    while (!check->has_ended) {
        uv_sleep(POLL_MS);
        progress_add(&progress, check->done - progress.done);
    }
    if (check->failure == ENOMEM)
        return sha256_explain(file->error_text);
    if (check->failure != 0)
        return sentence_fail(file->error_text, DECREE_IO, "cannot read '%.500s': %s", file->path,
                             strerror(check->failure));
    if (check->is_right)
        return 0;
    return sentence_fail(
        file->error_text, DECREE_CORRUPT,
        "'%.500s' is damaged: the SHA-256 checksum at its end is wrong; use another snapshot. Without one, "
        "`snapshot restore --skip-hash-check` takes the contents as they are",
        file->path);
}

/* ---- compressed files and archives ---- */

static const struct packing {
    size_t at;
    const char *sign, *name, *command;
} packings[] = {
    {0, "\x1f\x8b", "gzip", "gzip -dc FILE >snapshot.db"},
    {0, "PK\x03\x04", "zip", "unzip FILE"},
    {0, "\x28\xb5\x2f\xfd", "zstd", "zstd -dc FILE >snapshot.db"},
    {0, "\3757zXZ", "xz", "xz -dc FILE >snapshot.db"},
    {0, "BZh", "bzip2", "bzip2 -dc FILE >snapshot.db"},
    {0, "\x04\x22\x4d\x18", "lz4", "lz4 -dc FILE >snapshot.db"},
    {0, "7z\xbc\xaf", "7-Zip", "7z x FILE"},
    {257, "ustar", "tar", "tar -xf FILE"},
};

/* Recognizes a compressed file or an archive by its first bytes. Returns NULL for other files. */
static const struct packing *packing_of(const struct etcd_file *file)
{
    uint8_t head[SECTOR_BYTES] = {0};

    (void)fs_read_all(fs_system(), file->descriptor, head, sizeof(head), 0);
    for (size_t i = 0; i < sizeof(packings) / sizeof(packings[0]); i++)
        if (memcmp(head + packings[i].at, packings[i].sign, strlen(packings[i].sign)) == 0)
            return &packings[i];
    return NULL;
}

/* ---- the database ---- */

static int explain(const struct etcd_snapshot *snapshot, int error)
{
    const struct etcd_database *database = &snapshot->database;
    const struct etcd_file *file = &snapshot->file;
    bool is_in_folder = snapshot->logger != NULL;

    if (error == DECREE_INVALID && folder_is_placeholder(file->path))
        return sentence_fail(
            file->error_text, error,
            "'%.500s' holds no data: decree keeps such a file only for scripts that look for it. "
            "`snapshot save` makes a backup of a running member",
            file->path);
    if (error == DECREE_INVALID && export_file_is(file->path))
        return sentence_fail(
            file->error_text, error,
            "'%.500s' is the export of an embedded member; give it to that program's "
            "nodes as the option found_from",
            file->path);
    if (error == DECREE_INVALID)
        return sentence_fail(file->error_text, error,
                             "'%.500s' is not a snapshot of decree or of etcd", file->path);
    if (error == DECREE_CORRUPT)
        return sentence_fail(file->error_text, error,
                             "'%.500s' is damaged: %s, at byte %" PRIu64 "; %s", file->path,
                             database->reason, database->reason_at,
                             is_in_folder ? ETCD_DAMAGE_ADVICE : "use another snapshot");
    if (error == DECREE_VERSION)
        return sentence_fail(file->error_text, error,
                             "'%.500s' is a file of etcd that decree cannot read: %s", file->path,
                             database->reason);
    if (error == DECREE_TOO_LARGE)
        return sentence_fail(
            file->error_text, error,
            "'%.500s' exceeds a limit of decree with %s. Change that in etcd, and %s", file->path,
            database->reason, is_in_folder ? "stop it again" : "save a new snapshot");
    return error == DECREE_NOMEM ? sentence_explain(file->error_text, error) : error;
}

/* Resizes a table of keys, and asks for huge pages, in which the random accesses to such a table
 * are much faster. */
static void *resize_in_heap(void *heap, void *block, size_t size)
{
    uint8_t *resized = spill_heap_resize(heap, block, size);
    size_t before = -(uintptr_t)resized % HUGE_PAGE_BYTES;

    if (heap == NULL && resized != NULL && size >= before + HUGE_PAGE_BYTES)
        os_want_huge_pages(resized + before, (size - before) / HUGE_PAGE_BYTES * HUGE_PAGE_BYTES);
    return resized;
}

/* Reads the database into kv, or only checks it if kv is NULL. A check needs memory only for the
 * table with which it counts the keys. If that table outgrows a quarter of the memory limit, it
 * spills to temporary files. */
static int read_database(struct etcd_snapshot *snapshot, struct bolt_file port, struct kv *kv)
{
    const char *temporary = getenv("TMPDIR");
    struct etcd_database_options options = {.leaves_values = snapshot->leaves_values,
                                            .expect = etcd_file_expect,
                                            .resize = resize_in_heap,
                                            .skipping_bytes = snapshot->skipping_bytes};
    int error;

    if (kv == NULL)
        options.heap = spill_heap_new(temporary != NULL ? temporary : "/var/tmp",
                                      memory_limit_find("", 0).bytes / 4, SPILL_TAKES_MEMORY);
    spill_heap_set_mapper(options.heap, safe_map_writable, safe_unmap);
    error = etcd_database_read(port, &options, &snapshot->database, kv);
    spill_heap_free(options.heap);
    return explain(snapshot, error);
}

static int read_open_file(struct etcd_snapshot *snapshot, struct kv *kv)
{
    struct etcd_file *file = &snapshot->file;
    struct bolt_file port = etcd_file_port(file);
    struct sum_check check = {.descriptor = file->descriptor};
    const struct packing *packing = packing_of(file);
    struct bolt bolt;
    bool checks_sum;
    int error;

    /* Refuse the database of a running etcd, which holds this lock and could change pages while
     * they are read. */
    if (!etcd_file_lock(file))
        return sentence_fail(
            file->error_text, DECREE_IO,
            "'%.500s' is in use by a running etcd; stop it, or use `snapshot save`", file->path);
    if (packing != NULL)
        return sentence_fail(file->error_text, DECREE_INVALID,
                             "'%.500s' is packed with %s; unpack the snapshot first, as with `%s`",
                             file->path, packing->name, packing->command);
    if (bolt_open(&bolt, port) == DECREE_INVALID)
        return explain(snapshot, DECREE_INVALID);
    error = sum_find(snapshot, &bolt);
    if (error != 0)
        return error;
    checks_sum = snapshot->has_sum && !snapshot->skips_sum;
    check.size = port.size = snapshot->has_sum ? snapshot->sum_at : file->size;
    file->progress = progress_begin("reading the database", bolt.page_count * bolt.page_bytes);
    file->progress.logger = snapshot->logger;
    check.has_thread = checks_sum && thread_start(&check.thread, "sha256", sum_run, &check) == 0;
    if (!checks_sum)
        check.done = check.size;
    file->needless_end = kv != NULL && !snapshot->leaves_values ? &check.done : NULL;
    error = read_database(snapshot, port, kv);
    file->needless_end = NULL;
    /* Errors in the database's structure are reported before a wrong SHA-256, because only they
     * show where the damage is. */
    if (error == 0 && checks_sum)
        error = sum_await(&check, snapshot);
    check.is_called_off = true;
    if (check.has_thread)
        (void)pthread_join(check.thread, NULL);
    return error;
}

int etcd_snapshot_read(struct etcd_snapshot *snapshot, struct kv *kv, char *error_text)
{
    int error = etcd_file_open(&snapshot->file, snapshot->path, error_text);

    if (error == 0)
        error = read_open_file(snapshot, kv);
    if (error == 0)
        error = etcd_file_check_unchanged(&snapshot->file);
    etcd_file_close(&snapshot->file);
    return error;
}
