/* SPDX-License-Identifier: MIT */
/* backup_scrub.c -- see backup_scrub.h. Before a file is read, it is dropped from the page
 * cache, because cached pages would hide damage on the disk. */
#include "backup_scrub.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <sys/stat.h>
#include <unistd.h>

#include <uv.h>

#include "backup_folder.h"
#include "backup_text.h"
#include "fs_util.h"
#include "os.h"
#include "sha256.h"
#include "thread_util.h"

#define PAUSE_MS_MIN 10000
#define PAUSE_MS_MAX 86400000
#define PAUSE_PER_ROUND 100
#define SCRUB_PORTION_BYTES ((size_t)128 << 10)

struct scrubber {
    struct backup_folder folder;
    /* the numbers of the files that the last check of the whole folder has found faulty */
    uint64_t *faulty;
    size_t faulty_count;
    atomic_uint_fast64_t fault; /* the file number that backup_scrub_take_fault() returns next */
    uint8_t portion[SCRUB_PORTION_BYTES];
};

static struct scrubber the_scrubber;

/* ---- one file; the checks return 0, an errno, or BACKUP_WRONG ---- */

static int scrub_read(int file, uint8_t *data, size_t size, uint64_t at)
{
    ssize_t got = fs_read_all(fs_system(), file, data, size, at);

    if (got < 0)
        return (int)-got;
    return (size_t)got == size ? 0 : BACKUP_WRONG;
}

static int scrub_check_sum(struct scrubber *scrubber, int file, uint64_t size)
{
    struct sha256 *sha256 = sha256_new();
    uint8_t sum[SHA256_BYTES];
    int fault = 0;

    if (sha256 == NULL)
        return ENOMEM;
    for (uint64_t at = 0; fault == 0 && at < size; at += SCRUB_PORTION_BYTES) {
        size_t part = size - at < SCRUB_PORTION_BYTES ? (size_t)(size - at) : SCRUB_PORTION_BYTES;

        fault = scrub_read(file, scrubber->portion, part, at);
        sha256_add(sha256, scrubber->portion, part);
    }
    sha256_end(sha256, sum);
    sha256_free(sha256);
    if (fault == 0)
        fault = scrub_read(file, scrubber->portion, SHA256_BYTES, size);
    return fault == 0 && memcmp(sum, scrubber->portion, SHA256_BYTES) != 0 ? BACKUP_WRONG : fault;
}

static int scrub_snapshot(struct scrubber *scrubber, const char *path)
{
    int fault, file = open(path, O_RDONLY | O_CLOEXEC);
    struct stat found;

    if (file < 0)
        return errno;
    os_file_advise(file, 0, 0, OS_FILE_NOT_SOON);
    if (fstat(file, &found) != 0)
        fault = errno;
    else if (found.st_size <= (off_t)SHA256_BYTES)
        fault = BACKUP_WRONG;
    else
        fault = scrub_check_sum(scrubber, file, (uint64_t)found.st_size - SHA256_BYTES);
    close(file);
    return fault;
}

/* Checks a file of changes. `next` is the header of the following file, or all zero. That header
 * has this file's last checksum, and so reveals if this file has lost its end. */
static int scrub_changes(struct backup_folder *folder, uint64_t number,
                         const struct backup_header *next, struct backup_header *ret_header)
{
    struct backup_reader reader;
    struct backup_frame frame;
    enum backup_read result;

    if (backup_folder_open_file(folder, number, &reader) != 0)
        return folder->last_errno;
    os_file_advise(fileno(reader.context), 0, 0, OS_FILE_NOT_SOON);
    result = backup_read_header(&reader, ret_header);
    while (result == BACKUP_READ)
        result = backup_read_frame(&reader, &frame);
    if (backup_folder_close_file(folder, number, &reader, 0) != 0)
        return folder->last_errno;
    if (result == BACKUP_NO_MEMORY)
        return ENOMEM;
    if (next->number == number + 1 && next->previous != 0 && next->previous != reader.sum)
        return BACKUP_WRONG;
    return result == BACKUP_DAMAGED ? BACKUP_WRONG : 0;
}

/* Returns true if the error means that the file is damaged. A missing file does not count,
 * because the follower may have deleted it. Neither does a lack of memory or descriptors. */
static bool is_fault_of_file(int fault)
{
    return fault != 0 && fault != ENOENT && fault != ENOMEM && fault != EMFILE && fault != ENFILE;
}

/* ---- a round ---- */

static void scrub_report(struct scrubber *scrubber, uint64_t number, const char *ending, int fault)
{
    struct backup_path path = backup_path(scrubber->folder.path, number, ending);
    bool is_known = false;

    for (size_t i = 0; i < scrubber->faulty_count; i++)
        is_known = is_known || scrubber->faulty[i] == number;
    if (!is_known && fault == BACKUP_WRONG)
        backup_say("'%s' is damaged. `decree backup verify` shows what still restores", path.text);
    else if (!is_known)
        backup_say("cannot read '%s': %s", path.text, strerror(fault));
    if (fault == BACKUP_WRONG && number > atomic_load(&scrubber->fault))
        atomic_store(&scrubber->fault, number);
}

/* Checks the file of changes and the snapshot with this number. Returns false if either is faulty.
 * On entry *header is the header of the next file of changes, and on return that of this one. */
static bool scrub_files(struct scrubber *scrubber, uint64_t number, struct backup_header *header)
{
    struct backup_folder *folder = &scrubber->folder;
    const struct backup_header next = *header;
    const char *ending = BACKUP_CHANGES;
    int fault = scrub_changes(folder, number, &next, header);

    /* Read a faulty file a second time. The follower may have truncated it and appended to it
     * during the first reading. */
    if (is_fault_of_file(fault))
        fault = scrub_changes(folder, number, &next, header);
    if (!is_fault_of_file(fault)) {
        ending = BACKUP_SNAPSHOT;
        fault = scrub_snapshot(scrubber, backup_path(folder->path, number, ending).text);
    }
    if (is_fault_of_file(fault))
        scrub_report(scrubber, number, ending, fault);
    return !is_fault_of_file(fault);
}

static void scrub_round(struct scrubber *scrubber)
{
    struct backup_folder *folder = &scrubber->folder;
    struct backup_header header = {0};
    uint64_t *faulty;
    size_t count = 0;

    if (backup_folder_list(folder) != 0)
        return;
    faulty = calloc(folder->count + 1, sizeof(*faulty));
    if (faulty == NULL)
        return;
    for (size_t i = folder->count; i-- > 0;)
        if (!scrub_files(scrubber, folder->numbers[i], &header))
            faulty[count++] = folder->numbers[i];
    free(scrubber->faulty);
    scrubber->faulty = faulty;
    scrubber->faulty_count = count;
}

static void *scrub_run(void *scrubber)
{
    for (;;) {
        int64_t begin_ms = backup_steady_ms(), pause_ms;

        scrub_round(scrubber);
        pause_ms = (backup_steady_ms() - begin_ms) * PAUSE_PER_ROUND;
        pause_ms = pause_ms < PAUSE_MS_MIN ? PAUSE_MS_MIN : pause_ms;
        uv_sleep((unsigned)(pause_ms < PAUSE_MS_MAX ? pause_ms : PAUSE_MS_MAX));
    }
    return NULL;
}

bool backup_scrub_start(const char *path)
{
    pthread_t thread;

    the_scrubber.folder.path = path;
    return thread_start(&thread, "scrub", scrub_run, &the_scrubber) == 0;
}

uint64_t backup_scrub_take_fault(void)
{
    return atomic_exchange(&the_scrubber.fault, 0);
}
