/* SPDX-License-Identifier: MIT */
/* etcd_snapshot.c -- see etcd_snapshot.h. */
#include "etcd_snapshot.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <decree/error.h>

#include "progress.h"
#include "sentence.h"
#include "sha256.h"

#define PORTION_BYTES ((size_t)1 << 20)
#define SECTOR_BYTES 512u

struct open_file {
    const char *path;
    int descriptor;
    struct progress progress;
    char *sentence;
};

static int fail_errno(struct open_file *file, const char *what)
{
    return sentence_fail(file->sentence, DECREE_IO, "cannot %s '%.500s': %s", what, file->path,
                         strerror(errno));
}

static int read_exactly(void *context, uint64_t at, uint8_t *data, size_t size)
{
    struct open_file *file = context;

    for (size_t done = 0; done < size;) {
        ssize_t got = pread(file->descriptor, data + done, size - done, (off_t)(at + done));

        if (got == 0)
            return sentence_fail(file->sentence, DECREE_IO,
                                 "'%.500s' became shorter while it was read", file->path);
        if (got < 0 && errno != EINTR)
            return fail_errno(file, "read");
        done += got > 0 ? (size_t)got : 0;
    }
    progress_add(&file->progress, size);
    return 0;
}

static int check_sum(struct open_file *file, uint64_t size)
{
    struct sha256 *sha256 = sha256_new();
    uint8_t *portion = malloc(PORTION_BYTES), sum[SHA256_BYTES];
    int error = 0;

    if (sha256 == NULL || portion == NULL) {
        error = sentence_explain(file->sentence, DECREE_NOMEM);
        goto out;
    }
    file->progress = progress_begin("checking the SHA-256", size);
    for (uint64_t at = 0; error == 0 && at < size; at += PORTION_BYTES) {
        size_t part = size - at < PORTION_BYTES ? (size_t)(size - at) : PORTION_BYTES;

        error = read_exactly(file, at, portion, part);
        sha256_add(sha256, portion, part);
    }
    if (error == 0) {
        sha256_end(sha256, sum);
        error = read_exactly(file, size, portion, SHA256_BYTES);
    }
    if (error == 0 && memcmp(sum, portion, SHA256_BYTES) != 0)
        error = sentence_fail(
            file->sentence, DECREE_CORRUPT,
            "'%.500s' is damaged: the SHA-256 checksum at its end is wrong; use another snapshot. Without one, "
            "`snapshot restore --skip-hash-check` takes the contents as they are",
            file->path);
out:
    sha256_free(sha256);
    free(portion);
    return error;
}

static int explain(struct open_file *file, const struct etcd_database *database, int error)
{
    if (error == DECREE_INVALID)
        return sentence_fail(file->sentence, error,
                             "'%.500s' is not a snapshot of decree or of etcd", file->path);
    if (error == DECREE_CORRUPT)
        return sentence_fail(file->sentence, error,
                             "'%.500s' is damaged: %s, at byte %" PRIu64 "; use another snapshot",
                             file->path, database->reason, database->reason_at);
    if (error == DECREE_VERSION)
        return sentence_fail(file->sentence, error,
                             "'%.500s' is a file of etcd that decree cannot read: %s", file->path,
                             database->reason);
    if (error == DECREE_TOO_LARGE)
        return sentence_fail(
            file->sentence, error,
            "'%.500s' exceeds a limit of decree with %s. Change that in etcd, and save a new snapshot",
            file->path, database->reason);
    return error == DECREE_NOMEM ? sentence_explain(file->sentence, error) : error;
}

static int read_open_file(struct etcd_snapshot *snapshot, struct open_file *file, struct kv *kv)
{
    struct bolt_file bolt_file = {.context = file, .read = read_exactly};
    struct bolt bolt;
    struct stat status;
    int error;

    if (fstat(file->descriptor, &status) != 0)
        return fail_errno(file, "read");
    /* A running etcd holds an exclusive lock, and changes pages under a reader. */
    if (flock(file->descriptor, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        return sentence_fail(
            file->sentence, DECREE_IO,
            "'%.500s' is in use by a running etcd; stop it, or use `snapshot save`", file->path);
    snapshot->has_sum = status.st_size % SECTOR_BYTES == SHA256_BYTES;
    bolt_file.size = (uint64_t)status.st_size - (snapshot->has_sum ? SHA256_BYTES : 0);
    if (bolt_open(&bolt, bolt_file) == DECREE_INVALID)
        return explain(file, &snapshot->database, DECREE_INVALID);
    file->progress = progress_begin("reading the database", bolt.page_count * bolt.page_bytes);
    error = kv != NULL ? etcd_database_load(bolt_file, &snapshot->database, kv)
                       : etcd_database_check(bolt_file, &snapshot->database);
    /* The structure comes first, because only it can show the place of a damage. */
    if (error != 0 || !snapshot->has_sum || snapshot->skips_sum)
        return explain(file, &snapshot->database, error);
    return check_sum(file, bolt_file.size);
}

int etcd_snapshot_read(struct etcd_snapshot *snapshot, struct kv *kv, char *sentence)
{
    struct open_file file = {.path = snapshot->path,
                             .descriptor = open(snapshot->path, O_RDONLY | O_CLOEXEC)};
    int error;

    file.sentence = sentence;
    if (file.descriptor < 0)
        return fail_errno(&file, "open");
    error = read_open_file(snapshot, &file, kv);
    close(file.descriptor);
    return error;
}
