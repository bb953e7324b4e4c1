/* SPDX-License-Identifier: MIT */
/* base_file.c -- see base_file.h. The caller's thread fills one portion while another thread sums and writes the one before. */
#include "base_file.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "directory.h"
#include "exit_status.h"
#include "os.h"
#include "sudden_end.h"
#include "thread_util.h"

#define PORTION_BYTES ((size_t)1 << 20)
#define PORTIONS 3u
#define FLUSH_BYTES ((uint64_t)8 << 20)

struct portion {
    size_t size; /* 0 ends the thread */
    int failure; /* a negative errno: this portion or an earlier one was not written */
    uint8_t data[PORTION_BYTES];
};

struct base_file {
    const char *folder;
    const struct logger *logger;
    char *sentence;
    int descriptor; /* -1: none */
    struct progress progress;
    bool has_thread, is_whole;
    pthread_t thread;
    uv_sem_t filled, emptied;
    size_t filling;
    struct portion portions[PORTIONS];
    /* The thread's, while it runs: */
    struct sha256 *sha256;
    uint64_t written, flushed;
    int failure;
};

static volatile sig_atomic_t open_descriptor = -1;

/* ---- the thread ---- */

/* The disk begins at once, so that little is left for the sync at the end. */
static void write_portion(struct base_file *file, const struct portion *portion)
{
    sha256_add(file->sha256, portion->data, portion->size);
    file->failure = fs_write_all(fs_system(), file->descriptor, portion->data, portion->size,
                                 file->written);
    file->written += portion->size;
    if (file->written - file->flushed < FLUSH_BYTES)
        return;
    os_begin_write_back(file->descriptor, file->flushed, file->written - file->flushed);
    file->flushed = file->written;
}

static void *write_portions(void *argument)
{
    struct base_file *file = argument;

    for (size_t next = 0;; next = (next + 1) % PORTIONS) {
        struct portion *portion = &file->portions[next];

        uv_sem_wait(&file->filled);
        if (portion->size == 0)
            return NULL;
        if (file->failure == 0)
            write_portion(file, portion);
        portion->failure = file->failure;
        portion->size = 0;
        uv_sem_post(&file->emptied);
    }
}

/* ---- the caller ---- */

static int fail_on_disk(const struct base_file *file, const char *what, int result)
{
    return sentence_fail(file->sentence, DECREE_IO,
                         "cannot %s " SNAPSHOT_BASE_NAME " in '%.300s': %s%s", what, file->folder,
                         strerror(-result),
                         store_errno_is_full(-result) ? "; free some space, and try again" : "");
}

int base_file_open(struct base_file **ret_file, const char *folder, const struct logger *logger,
                   char *sentence)
{
    struct base_file *file = *ret_file = calloc(1, sizeof(*file));
    char path[FS_PATH_MAX];
    int result;

    if (file == NULL)
        return sentence_explain(sentence, DECREE_NOMEM);
    file->folder = folder;
    file->logger = logger;
    file->sentence = sentence;
    file->descriptor = -1;
    if (uv_sem_init(&file->filled, 0) != 0 || uv_sem_init(&file->emptied, PORTIONS - 1) != 0)
        abort(); /* neither allocates on Linux */
    fs_path(path, folder, BASE_PART_NAME);
    result = fs_system()->ops->open(fs_system(), path, FS_OPEN_CREATE, &file->descriptor);
    if (result != 0)
        return fail_on_disk(file, "make", result);
    open_descriptor = file->descriptor;
    file->sha256 = sha256_new();
    file->has_thread = file->sha256 != NULL &&
                       thread_start(&file->thread, "base_file", write_portions, file) == 0;
    return file->has_thread ? 0 : sentence_explain(sentence, DECREE_NOMEM);
}

void base_file_expect(struct base_file *file, const char *work, uint64_t bytes)
{
    file->progress = progress_begin(work, bytes);
    file->progress.logger = file->logger;
}

static int hand_over(struct base_file *file)
{
    int failure;

    progress_add(&file->progress, file->portions[file->filling].size);
    uv_sem_post(&file->filled);
    uv_sem_wait(&file->emptied);
    file->filling = (file->filling + 1) % PORTIONS;
    failure = file->portions[file->filling].failure;
    return failure == 0 ? 0 : fail_on_disk(file, "write", failure);
}

int base_file_add(struct base_file *file, const uint8_t *data, size_t size)
{
    int error = 0;

    while (error == 0 && size > 0) {
        struct portion *portion = &file->portions[file->filling];
        size_t part = size < PORTION_BYTES - portion->size ? size : PORTION_BYTES - portion->size;

        memcpy(portion->data + portion->size, data, part);
        portion->size += part;
        data += part;
        size -= part;
        if (portion->size == PORTION_BYTES)
            error = hand_over(file);
    }
    return error;
}

static int add_from_writer(struct base_file *file, struct snapshot_writer *writer,
                           const struct etcd_snapshot *values)
{
    int error = 0;

    while (snapshot_writer_measure(writer)) {}
    base_file_expect(file, "writing the store", snapshot_writer_left(writer));
    while (error == 0 && snapshot_writer_left(writer) > 0) {
        struct portion *portion = &file->portions[file->filling];
        size_t size;

        if (!snapshot_writer_read(writer, portion->data + portion->size,
                                  PORTION_BYTES - portion->size, &size))
            return values != NULL && values->value_error != 0
                       ? values->value_error
                       : sentence_explain(file->sentence, DECREE_NOMEM);
        portion->size += size;
        if (portion->size == PORTION_BYTES)
            error = hand_over(file);
    }
    return error;
}

int base_file_add_store(struct base_file *file, const struct kv *kv, struct etcd_snapshot *values)
{
    struct snapshot_writer *writer = snapshot_writer_new(kv);
    int error;

    if (writer == NULL)
        return sentence_explain(file->sentence, DECREE_NOMEM);
    if (values != NULL)
        snapshot_writer_map_values(writer, etcd_snapshot_value, values);
    error = add_from_writer(file, writer, values);
    snapshot_writer_free(writer);
    return error == 0 && values != NULL ? etcd_file_check_unchanged(&values->file) : error;
}

static void end_thread(struct base_file *file)
{
    file->portions[file->filling].size = 0;
    uv_sem_post(&file->filled);
    (void)pthread_join(file->thread, NULL);
    file->has_thread = false;
}

int base_file_end(struct base_file *file, uint8_t ret_sum[static SHA256_BYTES], uint64_t *ret_bytes)
{
    int result;

    if (file->portions[file->filling].size > 0)
        (void)hand_over(file);
    end_thread(file);
    sha256_end(file->sha256, ret_sum);
    result = file->failure != 0 ? file->failure
                                : fs_write_all(fs_system(), file->descriptor, ret_sum, SHA256_BYTES,
                                               file->written);
    if (result != 0)
        return fail_on_disk(file, "write", result);
    result = fs_system()->ops->sync(fs_system(), file->descriptor);
    if (result != 0)
        return fail_on_disk(file, "sync", result);
    file->is_whole = true;
    if (ret_bytes != NULL)
        *ret_bytes = file->written + SHA256_BYTES;
    return 0;
}

void base_file_close(struct base_file *file)
{
    if (file == NULL)
        return;
    if (file->has_thread)
        end_thread(file);
    open_descriptor = -1;
    if (file->descriptor >= 0 && !file->is_whole)
        (void)fs_system()->ops->shrink(fs_system(), file->descriptor, 0);
    if (file->descriptor >= 0)
        fs_system()->ops->close(fs_system(), file->descriptor);
    uv_sem_destroy(&file->filled);
    uv_sem_destroy(&file->emptied);
    sha256_free(file->sha256);
    free(file);
}

int base_file_name(const char *folder, char *sentence)
{
    struct store_error failure = {0};
    const struct directory directory = {fs_system(), folder, &failure};
    int error = directory_rename(&directory, BASE_PART_NAME, SNAPSHOT_BASE_NAME);

    return error == 0 ? 0 : sentence_fail(sentence, error, "%s", failure.text);
}

/* The first process of a container ignores the signal that it raises. */
static void end_by_signal(int number)
{
    if (open_descriptor >= 0)
        (void)!ftruncate(open_descriptor, 0);
    (void)raise(number);
    _exit(128 + number);
}

void base_file_mind_signals(bool minds)
{
    static const int numbers[] = {SIGINT, SIGTERM};
    const struct sigaction action = {.sa_handler = minds ? end_by_signal : SIG_DFL,
                                     .sa_flags = (int)(SA_RESETHAND | SA_NODEFER)};
    struct sigaction before;

    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++)
        if (sigaction(numbers[i], NULL, &before) == 0 && before.sa_handler != SIG_IGN)
            (void)sigaction(numbers[i], &action, NULL);
}

/* ---- the store ---- */

static void out_of_room(void *context, size_t size)
{
    (void)context;
    sudden_end(
        exit_status(DECREE_NOMEM),
        "out of memory, of %zu bytes more; raise the limit of memory, or free space on the disk",
        size);
}

int base_store_init(struct base_store *store, const struct memory_limit *limit, const char *folder)
{
    int error;

    memset(store, 0, sizeof(*store));
    error = member_memory_init(&store->memory, limit, 0, folder, NULL);
    if (error == 0)
        error = host_store_init(&store->store, folder, &store->memory, HOST_STORE_IS_SCRATCH);
    if (error != 0)
        return error;
    store->options = host_store_options(&store->store);
    store->options.out_of_memory = out_of_room;
    return 0;
}

void base_store_release(struct base_store *store)
{
    host_store_release(&store->store);
    member_memory_release(&store->memory);
}
