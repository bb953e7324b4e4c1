/* SPDX-License-Identifier: MIT */
/* slab_files.c -- the thread, and what it shares with the owner: one slab to write, and mappings to
 * release. */
#include "slab_files.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <decree/paxos.h>

#include "array.h"
#include "os.h"
#include "thread_util.h"
#include "unnamed_file.h"

#define CHECK_INTERVAL_NS UINT64_C(1000000000)
#define CHECKS_PER_ROUND 8u /* after so many, each mapping had its turn */

enum write_state { WRITE_IDLE = 1, WRITE_REQUESTED, WRITE_DONE };

struct piece {
    uint8_t *bytes;
    size_t size;
    bool is_recalled; /* plain memory has replaced the file */
};

struct piece_list {
    struct piece *items;
    size_t count, capacity;
};

struct slab_files {
    char *directory;
    struct slab_files_limits limits;
    const struct logger *logger;
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_cond_t work, done;
    /* The owner's: */
    uint64_t bytes_held;
    bool is_calm;
    /* Under the mutex: */
    enum write_state state;
    struct piece slab;          /* to write; then its mapping, with bytes NULL if writing failed */
    struct piece_list to_unmap; /* mappings that the owner has released */
    size_t file_count;          /* all files, also those to unmap */
    bool closing;
    /* The thread's: */
    struct piece_list mapped;
    uint64_t recalled_bytes;
    size_t next_to_trim; /* in mapped */
    bool failed;         /* the last write failed, and the log says so */
};

static bool piece_list_add(struct piece_list *list, struct piece piece)
{
    if (!ARRAY_RESERVE(list->items, list->capacity, list->count + 1, 64))
        return false;
    list->items[list->count++] = piece;
    return true;
}

/* ---- the thread ---- */

/* Returns 0 or an errno. */
static int write_bytes(int file, struct piece slab)
{
    int error = -os_reserve(file, slab.size);

    if (error != 0 && error != EOPNOTSUPP)
        return error;
    for (size_t at = 0; at < slab.size;) {
        ssize_t wrote = pwrite(file, slab.bytes + at, slab.size - at, (off_t)at);

        if (wrote < 0 && errno != EINTR)
            return errno;
        if (wrote > 0)
            at += (size_t)wrote;
    }
    return 0;
}

static int write_and_map(int file, struct piece slab, uint8_t **ret_mapped)
{
    void *mapped;
    int error = write_bytes(file, slab);

    /* Then the kernel can read back each page that it drops. sync_file_range() does nothing on overlayfs. */
    if (error == 0)
        error = -os_sync(file);
    if (error != 0)
        return error;
    mapped = mmap(NULL, slab.size, PROT_READ, MAP_SHARED, file, 0);
    if (mapped == MAP_FAILED)
        return errno;
    *ret_mapped = mapped;
    return 0;
}

/* Logs the first of several failures. */
static void log_failure(struct slab_files *files, int error)
{
    if (error != 0 && !files->failed)
        log_warn(files->logger, "no_shelf",
                 "path=%s errno=%d reason=\"%s\" effect=\"values stay in memory\"",
                 files->directory, error, strerror(error));
    files->failed = error != 0;
}

/* Returns the mapped file, or NULL if it could not be made. */
static uint8_t *make_file(struct slab_files *files, struct piece slab)
{
    uint8_t *mapped = NULL;
    int file = unnamed_file_open(files->directory, slab.size);
    int error = file < 0 ? -file : write_and_map(file, slab, &mapped);

    if (file >= 0)
        close(file);
    if (error == 0 &&
        !piece_list_add(&files->mapped, (struct piece){.bytes = mapped, .size = slab.size})) {
        munmap(mapped, slab.size);
        error = ENOMEM;
    }
    log_failure(files, error);
    return error == 0 ? mapped : NULL;
}

static void unmap_file(struct slab_files *files, struct piece mapping)
{
    size_t at = 0;

    while (at < files->mapped.count && files->mapped.items[at].bytes != mapping.bytes)
        at++;
    assert(at < files->mapped.count);
    assert(files->mapped.items[at].size == mapping.size);
    if (files->mapped.items[at].is_recalled)
        files->recalled_bytes -= mapping.size;
    files->mapped.items[at] = files->mapped.items[--files->mapped.count];
    munmap(mapping.bytes, mapping.size);
}

/* Replaces the file by a copy in memory, at the same address and in one step, so readers notice nothing. */
static bool recall_file(struct piece *mapping)
{
    size_t size = mapping->size;
    void *copy = os_map_zeros(size);

    if (copy == NULL)
        return false;
    memcpy(copy, mapping->bytes, size);
    mapping->is_recalled = os_map_replace(mapping->bytes, copy, size);
    if (!mapping->is_recalled)
        munmap(copy, size);
    return mapping->is_recalled;
}

static void leave_room_for_journal(struct slab_files *files)
{
    uint64_t room = unnamed_file_room(files->directory), before = files->recalled_bytes;

    for (size_t i = 0; i < files->mapped.count && room < UNNAMED_FILE_JOURNAL_BYTES; i++) {
        struct piece *mapping = &files->mapped.items[i];

        if (mapping->is_recalled)
            continue;
        if (files->recalled_bytes + mapping->size > files->limits.recalled_bytes ||
            !recall_file(mapping))
            break;
        files->recalled_bytes += mapping->size;
        room += mapping->size;
    }
    if (files->recalled_bytes > before)
        log_failure(files, ENOSPC);
}

/* If too many pages are mapped, releases those of some files. They stay in the page cache, but a
 * page that is in use costs a fault, so each call releases a few files only. */
static void trim_mapped(struct slab_files *files)
{
    size_t count = files->mapped.count / CHECKS_PER_ROUND + 1;

    assert(files->mapped.count > 0);
    if (os_resident_file_bytes() <= files->limits.resident_bytes)
        return;
    for (size_t i = 0; i < count; i++) {
        const struct piece *mapping;

        if (files->next_to_trim >= files->mapped.count)
            files->next_to_trim = 0;
        mapping = &files->mapped.items[files->next_to_trim++];
        if (!mapping->is_recalled) /* plain memory would lose its contents */
            os_memory_advise(mapping->bytes, mapping->size, OS_MEMORY_UNUSED);
    }
}

/* Unmaps one file or writes one slab. The caller holds the mutex, which is released meanwhile.
 * Returns false if there was nothing to do. */
static bool work_once(struct slab_files *files)
{
    struct piece piece;

    if (files->to_unmap.count > 0) {
        piece = files->to_unmap.items[--files->to_unmap.count];
        pthread_mutex_unlock(&files->mutex);
        unmap_file(files, piece);
        pthread_mutex_lock(&files->mutex);
        files->file_count--;
        return true;
    }
    if (files->state != WRITE_REQUESTED)
        return false;
    piece = files->slab;
    pthread_mutex_unlock(&files->mutex);
    piece.bytes = make_file(files, piece);
    pthread_mutex_lock(&files->mutex);
    files->slab = piece;
    files->file_count += piece.bytes != NULL;
    files->state = WRITE_DONE;
    pthread_cond_signal(&files->done);
    return true;
}

static void *run(void *argument)
{
    struct slab_files *files = argument;
    uint64_t check_at_ns = thread_now_ns() + CHECK_INTERVAL_NS;

    pthread_mutex_lock(&files->mutex);
    for (;;) {
        if (files->mapped.count > 0 && thread_now_ns() >= check_at_ns) {
            pthread_mutex_unlock(&files->mutex);
            leave_room_for_journal(files);
            trim_mapped(files);
            check_at_ns = thread_now_ns() + CHECK_INTERVAL_NS;
            pthread_mutex_lock(&files->mutex);
        }
        if (work_once(files))
            continue;
        if (files->closing)
            break;
        (void)thread_wait(&files->work, &files->mutex,
                          files->mapped.count > 0 ? check_at_ns : UINT64_MAX);
    }
    pthread_mutex_unlock(&files->mutex);
    return NULL;
}

/* ---- the owner ---- */

void slab_files_write(void *context, const uint8_t *bytes, size_t size)
{
    struct slab_files *files = context;

    assert(size > 0);
    pthread_mutex_lock(&files->mutex);
    assert(files->state == WRITE_IDLE);
    files->slab = (struct piece){.bytes = (uint8_t *)(uintptr_t)bytes, .size = size};
    files->state = WRITE_REQUESTED;
    pthread_mutex_unlock(&files->mutex);
    pthread_cond_signal(&files->work);
}

bool slab_files_finish(void *context, bool wait, const uint8_t **ret_mapped)
{
    struct slab_files *files = context;
    bool done;

    pthread_mutex_lock(&files->mutex);
    assert(files->state != WRITE_IDLE);
    while (wait && files->state != WRITE_DONE)
        pthread_cond_wait(&files->done, &files->mutex);
    done = files->state == WRITE_DONE;
    if (done) {
        *ret_mapped = files->slab.bytes;
        files->state = WRITE_IDLE;
    }
    pthread_mutex_unlock(&files->mutex);
    return done;
}

void slab_files_unmap(void *context, const uint8_t *mapped, size_t size)
{
    struct slab_files *files = context;
    struct piece mapping = {.bytes = (uint8_t *)(uintptr_t)mapped, .size = size};

    pthread_mutex_lock(&files->mutex);
    if (!piece_list_add(&files->to_unmap, mapping))
        abort(); /* as long as the list of all mappings, for which there was memory */
    pthread_mutex_unlock(&files->mutex);
    pthread_cond_signal(&files->work);
}

void slab_files_prefetch(void *context, const uint8_t *mapped, size_t size)
{
    (void)context;
    os_memory_advise(mapped, size, OS_MEMORY_READ_SOON);
}

void slab_files_hold(struct slab_files *files, uint64_t bytes)
{
    files->bytes_held = bytes;
    files->is_calm = bytes == 0;
}

uint64_t slab_files_held(void *context)
{
    const struct slab_files *files = context;

    return files->bytes_held;
}

/* Leaves out the first and the last page, which may also hold other data. */
static void advise_inner_pages(uint8_t *bytes, size_t size, enum os_memory_use advice)
{
    size_t page = (size_t)sysconf(_SC_PAGESIZE), before = -(uintptr_t)bytes % page;

    if (size >= before + page)
        os_memory_advise(bytes + before, (size - before) / page * page, advice);
}

/* Outside a burst, a slab may stay partly empty for long. Linux before 5.14 refuses the advice. */
void slab_files_prepare(void *context, uint8_t *bytes, size_t size)
{
    const struct slab_files *files = context;

    if (!files->is_calm)
        advise_inner_pages(bytes, size, OS_MEMORY_WRITTEN_SOON);
}

void slab_files_discard(void *context, uint8_t *bytes, size_t size, bool has_file)
{
    const struct slab_files *files = context;

    if (files->is_calm || !has_file)
        advise_inner_pages(bytes, size, OS_MEMORY_UNUSED);
}

static void free_files(struct slab_files *files)
{
    pthread_cond_destroy(&files->work);
    pthread_cond_destroy(&files->done);
    pthread_mutex_destroy(&files->mutex);
    free(files->to_unmap.items);
    free(files->mapped.items);
    free(files->directory);
    free(files);
}

int slab_files_open(struct slab_files **ret_files, const char *directory,
                    struct slab_files_limits limits, const struct logger *logger)
{
    struct slab_files *files = calloc(1, sizeof(*files));

    if (files == NULL)
        return DECREE_NOMEM;
    files->limits = limits;
    files->logger = logger;
    files->state = WRITE_IDLE;
    pthread_mutex_init(&files->mutex, NULL);
    thread_condition_init(&files->work);
    thread_condition_init(&files->done);
    files->directory = strdup(directory);
    if (files->directory == NULL || thread_start(&files->thread, "slab_files", run, files) != 0) {
        free_files(files);
        return DECREE_NOMEM;
    }
    *ret_files = files;
    return 0;
}

bool slab_files_is_empty(struct slab_files *files)
{
    bool is_empty;

    pthread_mutex_lock(&files->mutex);
    is_empty = files->file_count == 0 && files->state == WRITE_IDLE;
    pthread_mutex_unlock(&files->mutex);
    return is_empty;
}

bool slab_files_is_writing(struct slab_files *files)
{
    bool is_writing;

    pthread_mutex_lock(&files->mutex);
    is_writing = files->state != WRITE_IDLE;
    pthread_mutex_unlock(&files->mutex);
    return is_writing;
}

void slab_files_close(struct slab_files *files)
{
    if (files == NULL)
        return;
    pthread_mutex_lock(&files->mutex);
    assert(files->state == WRITE_IDLE);
    files->closing = true;
    pthread_mutex_unlock(&files->mutex);
    pthread_cond_signal(&files->work);
    pthread_join(files->thread, NULL);
    assert(files->mapped.count == 0);
    free_files(files);
}
