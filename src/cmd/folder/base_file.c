/* SPDX-License-Identifier: MIT */
/* base_file.c -- writes the first store of a new data folder; see base_file.h. The store's
 * snapshot is hashed in portions: the caller's thread fills one portion while another thread
 * adds the previous one to the SHA-256. */
#include "base_file.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base_image.h"
#include "base_store.h"
#include "data_files.h"
#include "directory.h"
#include "exit_status.h"
#include "fs_util.h"
#include "kv_build.h"
#include "kv_repair.h"
#include "progress.h"
#include "sudden_end.h"
#include "thread_util.h"

#define PORTION_BYTES ((size_t)256 << 10)
#define PORTIONS 8u
#define PORTION_POLL_MS 1u
/* The name of a slab file has this many digits. */
#define NUMBER_DIGITS 16u

struct portion {
    size_t size; /* 0 tells the hashing thread to end */
    uint8_t data[PORTION_BYTES];
};

struct base_file {
    const char *folder;
    const struct logger *logger;
    char *error_text;
    struct base_store store;
    struct late_syncs late_syncs;
    struct kv *kv;                  /* NULL until the store is complete */
    struct snapshot_loader *loader; /* NULL: no bytes have been added */
    /* The store's original callback for events of its slab files. note_event() takes its place,
     * and passes the events on to it. */
    void (*report)(void *context, const struct slab_event *event);
    /* The errno if writing the last slab file has failed, and otherwise 0. */
    int disk_error;
    struct progress progress;
    bool has_thread, is_whole;
    pthread_t thread;
    uv_sem_t filled, emptied;
    size_t filling;
    uint64_t summed_bytes;
    struct sha256 *sha256; /* Only the hashing thread uses this while it runs. */
    struct portion portions[PORTIONS];
};

/* The base_file that is being written. It is global so that the signal handler and the store's
 * callbacks can find it. A process writes only one at a time. */
static struct base_file *volatile unfinished;

/* ---- slab files ---- */

/* Deletes the slab files that this base has written. A signal handler calls this, so it cannot use
 * snprintf(). */
static void remove_own_slab_files(const struct base_file *file)
{
    const struct slab_folder *slabs = &file->store.store.folder;
    size_t size = strlen(file->folder);
    char path[FS_PATH_MAX + FS_NAME_MAX];

    if (size >= FS_PATH_MAX)
        return;
    memcpy(path, file->folder, size);
    path[size++] = '/';
    memcpy(path + size + NUMBER_DIGITS, FS_SLABS_ENDING, sizeof(FS_SLABS_ENDING));
    for (uint64_t number = slabs->first_number; number != slabs->next_number; number++) {
        for (unsigned i = 0; i < NUMBER_DIGITS; i++)
            path[size + i] = "0123456789abcdef"[number >> 4 * (NUMBER_DIGITS - 1 - i) & 15];
        (void)unlink(path);
    }
}

struct removal {
    const char *folder;
    uint64_t first_kept, end_of_kept;
};

static void remove_name(const char *folder, const char *name)
{
    char path[FS_PATH_MAX];

    fs_path(path, folder, name);
    (void)unlink(path);
}

static int remove_unless_kept(void *context, const char *name)
{
    const struct removal *removal = context;
    uint64_t number = fs_slabs_number(name);

    if (number != 0 && (number < removal->first_kept || number >= removal->end_of_kept))
        remove_name(removal->folder, name);
    return 0;
}

static void remove_slab_files(struct removal removal)
{
    (void)fs_system()->ops->list(fs_system(), removal.folder, remove_unless_kept, &removal);
}

/* Empties base.snapshot.part. A file with a second hard link is replaced instead, because that link
 * belongs to somebody's copy. */
static bool empty_part(const char *folder)
{
    char part[FS_PATH_MAX];
    struct stat status;

    fs_path(part, folder, BASE_PART_NAME);
    if (stat(part, &status) == 0 && status.st_nlink > 1)
        return data_files_replace(folder, BASE_PART_NAME, "", 0) == 0;
    return truncate(part, 0) == 0;
}

/* Renames base.snapshot to base.snapshot.part and empties it, and only then deletes the slab
 * files. So if this is interrupted, the remaining slab files are marked as unfinished. */
void base_file_empty(const char *folder)
{
    char whole[FS_PATH_MAX], part[FS_PATH_MAX];

    fs_path(whole, folder, SNAPSHOT_BASE_NAME);
    fs_path(part, folder, BASE_PART_NAME);
    (void)rename(whole, part);
    if (empty_part(folder))
        remove_slab_files((struct removal){.folder = folder});
}

void base_file_remove(const char *folder)
{
    base_file_empty(folder);
    remove_name(folder, BASE_PART_NAME);
}

static int fail_on_disk(const struct base_file *file, const char *what, int error)
{
    return sentence_fail(file->error_text, error == ENOMEM ? DECREE_NOMEM : DECREE_IO,
                         "cannot %s in '%.300s': %s%s", what, file->folder, strerror(error),
                         store_errno_is_full(error) ? "; free some space, and try again" : "");
}

/* Waits until the slab files that were written so far are durable. */
static int finish_syncs(struct base_file *file)
{
    int error = late_syncs_finish(&file->late_syncs);

    return error == 0 ? 0 : fail_on_disk(file, "write a slab file", error);
}

/* Finds out why the store has failed, and returns that error with its text. It checks for failed
 * writes and syncs first, because they also make later reads of the file fail. */
static int fail_in_store(struct base_file *file)
{
    int error = file->disk_error != 0 ? fail_on_disk(file, "write a slab file", file->disk_error)
                                      : finish_syncs(file);

    if (error != 0)
        return error;
    if (slab_folder_damaged_reads(&file->store.store.folder) > 0)
        return fail_on_disk(file, "read a new slab file", EIO);
    return sentence_explain(file->error_text, DECREE_NOMEM);
}

static void note_event(void *context, const struct slab_event *event)
{
    if (event->kind == SLAB_WRITE_FAILED || event->kind == SLAB_WRITES_AGAIN)
        unfinished->disk_error = slab_files_errno(event->error);
    /* A slab file looks damaged. If its sync has failed, report that as the cause, because the
     * kernel discards the data that it could not write. */
    if (event->kind == SLAB_TABLE_NEEDED && finish_syncs(unfinished) != 0) {
        remove_own_slab_files(unfinished);
        sudden_end(exit_status(DECREE_IO), "%s", unfinished->error_text);
    }
    unfinished->report(context, event);
}

/* Ends the process when the store is out of memory. If a write of a slab file has failed before,
 * it reports that error as the likely cause, because a store that cannot write its slabs keeps
 * them in memory. */
static void end_without_room(void *context, size_t size)
{
    struct base_file *file = unfinished;

    remove_own_slab_files(file);
    if (file->disk_error != 0)
        sudden_end(exit_status(fail_in_store(file)), "%s", file->error_text);
    base_store_end_without_room(context, size);
}

/* ---- opening ---- */

static void *sum_portions(void *argument)
{
    struct base_file *file = argument;

    for (size_t next = 0;; next = (next + 1) % PORTIONS) {
        struct portion *portion = &file->portions[next];

        uv_sem_wait(&file->filled);
        if (portion->size == 0)
            return NULL;
        sha256_add(file->sha256, portion->data, portion->size);
        portion->size = 0;
        uv_sem_post(&file->emptied);
    }
}

/* Creates base.snapshot.part, which marks the folder as unfinished, and will later list the slab
 * files.
 *
 * An earlier attempt may have left that file. If it is empty, that attempt's slab files are
 * deleted now: they are useless without a list, and their space may be needed. Otherwise they
 * stay until the new base is complete.
 */
static int mark_folder(const struct base_file *file)
{
    struct fs *fs = fs_system();
    char path[FS_PATH_MAX];
    struct stat status;
    int descriptor, result;

    fs_path(path, file->folder, BASE_PART_NAME);
    if (stat(path, &status) == 0) {
        if (status.st_size == 0)
            remove_slab_files((struct removal){.folder = file->folder});
        return 0;
    }
    result = fs->ops->open(fs, path, FS_OPEN_CREATE, &descriptor);
    if (result != 0)
        return fail_on_disk(file, "make " BASE_PART_NAME, -result);
    fs->ops->close(fs, descriptor);
    result = fs->ops->sync_directory(fs, file->folder);
    return result == 0 ? 0 : fail_on_disk(file, "make " BASE_PART_NAME, -result);
}

int base_file_open(struct base_file **ret_file, const char *folder,
                   const struct memory_limit *limit, const struct logger *logger, char *error_text)
{
    struct base_file *file = *ret_file = calloc(1, sizeof(*file));
    struct slab_disk *disk;
    int error;

    assert(unfinished == NULL);
    if (file == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    file->folder = folder;
    file->logger = logger;
    file->error_text = error_text;
    late_syncs_init(&file->late_syncs, fs_system(), folder);
    if (uv_sem_init(&file->filled, 0) != 0 || uv_sem_init(&file->emptied, PORTIONS - 1) != 0)
        abort(); /* Neither call can fail on Linux, where they allocate nothing. */
    error = mark_folder(file);
    if (error == 0)
        error = sentence_explain(error_text,
                                 base_store_init(&file->store, limit, folder, HOST_STORE_SERVES));
    if (error != 0)
        return error;
    slab_files_sync_late(file->store.store.files, &file->late_syncs);
    disk = &file->store.store.folder.disk;
    file->report = disk->report;
    disk->report = note_event;
    file->store.options.out_of_memory = end_without_room;
    unfinished = file;
    file->sha256 = sha256_new();
    file->has_thread = file->sha256 != NULL &&
                       thread_start(&file->thread, "base_sum", sum_portions, file) == 0;
    return file->has_thread ? 0 : sha256_explain(error_text);
}

const struct kv_options *base_file_options(const struct base_file *file)
{
    return &file->store.options;
}

uint64_t base_file_index_bytes(const struct base_file *file)
{
    return file->store.memory.budget.state;
}

void base_file_take_store(struct base_file *file, struct kv *kv)
{
    assert(file->kv == NULL && file->loader == NULL);
    file->kv = kv;
}

/* ---- the bytes of the snapshot ---- */

void base_file_expect(struct base_file *file, const char *work, uint64_t bytes)
{
    file->progress = progress_begin(work, bytes);
    file->progress.logger = file->logger;
}

static int check_load(struct base_file *file, enum snapshot_error error)
{
    uint64_t offset;

    if (error == SNAPSHOT_OK)
        return 0;
    if (error == SNAPSHOT_NO_MEMORY)
        return fail_in_store(file);
    return sentence_fail(file->error_text, DECREE_CORRUPT,
                         "the store for '%.300s' has come damaged: %s", file->folder,
                         snapshot_loader_reason(file->loader, &offset));
}

/* Passes the current portion to the thread that computes the SHA-256. It also loads the portion
 * into the store, unless the store is complete already. */
static int hand_over(struct base_file *file)
{
    const struct portion *portion = &file->portions[file->filling];
    int error = 0;

    if (file->kv == NULL && file->loader == NULL)
        file->loader = snapshot_loader_new(&file->store.options);
    if (file->kv == NULL)
        error = check_load(file,
                           file->loader != NULL
                               ? snapshot_loader_add(file->loader, portion->data, portion->size)
                               : SNAPSHOT_NO_MEMORY);
    progress_add(&file->progress, portion->size);
    file->summed_bytes += portion->size;
    uv_sem_post(&file->filled);
    uv_sem_wait(&file->emptied);
    file->filling = (file->filling + 1) % PORTIONS;
    return error;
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

static int add_snapshot_of(struct base_file *file, const struct kv *kv, const char *work)
{
    struct snapshot_writer *writer = snapshot_writer_new(kv);
    int error = 0;

    if (writer == NULL)
        return sentence_explain(file->error_text, DECREE_NOMEM);
    while (snapshot_writer_measure(writer)) {}
    base_file_expect(file, work, snapshot_writer_left(writer));
    while (error == 0 && snapshot_writer_left(writer) > 0) {
        struct portion *portion = &file->portions[file->filling];
        size_t size = 0;

        if (!snapshot_writer_read(writer, portion->data + portion->size,
                                  PORTION_BYTES - portion->size, &size))
            error = fail_in_store(file);
        portion->size += size;
        if (error == 0 && portion->size == PORTION_BYTES)
            error = hand_over(file);
    }
    snapshot_writer_free(writer);
    return error;
}

int base_file_copy_store(struct base_file *file, const struct kv *kv)
{
    assert(file->kv == NULL);
    return add_snapshot_of(file, kv, "writing the store");
}

static void end_thread(struct base_file *file)
{
    file->portions[file->filling].size = 0;
    uv_sem_post(&file->filled);
    (void)pthread_join(file->thread, NULL);
    file->has_thread = false;
}

int base_file_sum(struct base_file *file, uint8_t ret_sum[static SHA256_BYTES], uint64_t *ret_bytes)
{
    int error;

    late_syncs_begin(&file->late_syncs);
    error = file->kv != NULL ? add_snapshot_of(file, file->kv, "summing the store") : 0;
    if (error == 0 && file->portions[file->filling].size > 0)
        error = hand_over(file);
    if (error == 0 && file->kv == NULL)
        error = check_load(file, file->loader != NULL
                                     ? snapshot_loader_finish(file->loader, &file->kv)
                                     : SNAPSHOT_NO_MEMORY);
    if (error != 0)
        return error;
    end_thread(file);
    sha256_end(file->sha256, ret_sum);
    if (ret_bytes != NULL)
        *ret_bytes = file->summed_bytes + SHA256_BYTES;
    return 0;
}

/* ---- the list of slab files ---- */

/* Runs a pending compaction to its end. Otherwise the member would have to finish it, and keep
 * the compacted files until then. A store that was built without its index needs no such step,
 * because it has no compacted records. */
static void finish_compaction(struct kv *kv)
{
    while (kv_is_complete(kv) && !kv_is_tidy(kv)) {
        if (kv_tidy(kv))
            continue;
        if (!kv_waits(kv))
            return;
        uv_sleep(PORTION_POLL_MS);
    }
}

/* Writes the store's image to the buffer. The image may be just a list of slab files. In that
 * case, this waits until those files are durable. */
static int make_image(struct base_file *file, struct byte_buffer *image)
{
    struct image_writer *writer = image_should_be_list(file->kv) ? image_writer_new_list(file->kv)
                                                                 : image_writer_new(file->kv);
    bool is_sound = writer != NULL;

    while (is_sound && !image_writer_is_done(writer)) {
        uint8_t *dest = byte_buffer_reserve(image, PORTION_BYTES);
        size_t size = 0;

        kv_tend_files(file->kv);
        is_sound = dest != NULL && image_writer_read(writer, dest, PORTION_BYTES, &size);
        byte_buffer_grew(image, size);
        if (size == 0 && slab_folder_is_busy(&file->store.store.folder))
            uv_sleep(PORTION_POLL_MS);
    }
    image_writer_free(writer);
    return is_sound ? 0 : fail_in_store(file);
}

static int write_part(const struct base_file *file, const struct byte_buffer *bytes)
{
    struct fs *fs = fs_system();
    char path[FS_PATH_MAX];
    int descriptor, result;

    fs_path(path, file->folder, BASE_PART_NAME);
    result = fs->ops->open(fs, path, FS_OPEN_CREATE, &descriptor);
    if (result != 0)
        return fail_on_disk(file, "make " SNAPSHOT_BASE_NAME, -result);
    result = fs_write_all(fs, descriptor, bytes->data, bytes->size, 0);
    if (result == 0)
        result = fs->ops->sync(fs, descriptor);
    if (result != 0)
        (void)empty_part(file->folder);
    fs->ops->close(fs, descriptor);
    return result == 0 ? 0 : fail_on_disk(file, "write " SNAPSHOT_BASE_NAME, -result);
}

int base_file_write(struct base_file *file, const uint8_t sum[static SHA256_BYTES])
{
    const struct slab_folder *slabs = &file->store.store.folder;
    uint8_t tail[BASE_IMAGE_TAIL_BYTES];
    struct byte_buffer bytes = {0};
    int error;

    assert(file->kv != NULL);
    error = finish_syncs(file);
    if (error != 0)
        return error;
    remove_slab_files((struct removal){file->folder, slabs->first_number, slabs->next_number});
    if (slab_folder_damaged_reads(slabs) > 0 ||
        (!image_should_be_list(file->kv) && !kv_build_skipped_index(file->kv)))
        return fail_in_store(file);
    finish_compaction(file->kv);
    error = make_image(file, &bytes);
    base_image_write_tail(sum, tail);
    byte_buffer_append(&bytes, tail, sizeof(tail));
    if (error == 0)
        error = bytes.failed ? sentence_explain(file->error_text, DECREE_NOMEM)
                             : write_part(file, &bytes);
    byte_buffer_release(&bytes);
    if (error != 0)
        return error;
    /* Cancel any rewrite of slab files that is under way, because the list of files that was just
     * written does not need its result. */
    slab_files_cancel(file->store.store.files);
    file->store.store.folder.disk.report = file->report;
    file->is_whole = true;
    unfinished = NULL;
    return 0;
}

/* ---- the end ---- */

void base_file_close(struct base_file *file)
{
    if (file == NULL)
        return;
    if (file->has_thread)
        end_thread(file);
    if (file->store.store.files != NULL)
        slab_files_cancel(file->store.store.files);
    snapshot_loader_free(file->loader);
    kv_free(file->kv);
    base_store_release(&file->store);
    late_syncs_release(&file->late_syncs);
    if (!file->is_whole)
        remove_own_slab_files(file);
    unfinished = NULL;
    uv_sem_destroy(&file->filled);
    uv_sem_destroy(&file->emptied);
    sha256_free(file->sha256);
    free(file);
}

int base_file_name(const char *folder, char *error_text)
{
    struct store_error failure = {0};
    const struct directory directory = {fs_system(), folder, &failure};
    int error = directory_rename(&directory, BASE_PART_NAME, SNAPSHOT_BASE_NAME);

    return error == 0 ? 0 : sentence_fail(error_text, error, "%s", failure.text);
}

/* Deletes the unfinished slab files, and ends the process by raising the signal again. The
 * _exit() is for process 1 of a container, on which that raise() has no effect. */
static void end_by_signal(int number)
{
    if (unfinished != NULL)
        remove_own_slab_files(unfinished);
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
