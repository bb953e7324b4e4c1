/* SPDX-License-Identifier: MIT */
/* image_load.c -- measures how long it takes to write the whole store and to load it again, as an
 * image and as a snapshot. It also reports the longest single step of each, which is how long other
 * work on the loop may have to wait.
 *
 *     image_load [KEYS [VALUE_BYTES [FOLDER]]]
 *
 * Keys are 16 random hexadecimal digits. The bytes stay in memory between writing and loading. With
 * FOLDER, the loaded store moves its older slabs to files there, as a member does.
 *
 * Other programs lengthen steps at random. So the work is run three times, and the shortest time of
 * each step is kept. The output has these columns:
 *
 *     (first)        the thread's CPU time in the first run
 *     wall           the real time of that run, which includes waiting for the disk and for other programs
 *     again          the sum of the kept times. Later runs reuse memory, so this leaves out the time
 *                    that the kernel needs to provide new memory
 *     longest step   the largest of the kept times
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "image.h"
#include "prng.h"
#include "slab_files.h"
#include "slab_folder.h"

#define PORTION_BYTES ((size_t)64 << 10)
#define RUNS 3

struct bytes {
    uint8_t *data;
    size_t size, capacity;
};

struct watch {          /* a stopwatch for steps that are the same in each run */
    uint64_t *steps_ns; /* the shortest time of each step */
    size_t count, capacity, at;
    uint64_t last_ns, begun_ns;
    uint64_t first_ns, wall_ns; /* the CPU and wall time of all steps in the first run */
    size_t runs;
};

static uint64_t now_ns(clockid_t clock)
{
    struct timespec time;

    clock_gettime(clock, &time);
    return (uint64_t)time.tv_sec * 1000000000 + (uint64_t)time.tv_nsec;
}

static void watch_start(struct watch *watch)
{
    watch->at = 0;
    watch->begun_ns = now_ns(CLOCK_MONOTONIC);
    watch->last_ns = now_ns(CLOCK_THREAD_CPUTIME_ID);
}

static void watch_step(struct watch *watch)
{
    uint64_t now = now_ns(CLOCK_THREAD_CPUTIME_ID), took = now - watch->last_ns;

    if (watch->at == watch->capacity) {
        watch->capacity = 2 * watch->capacity + 1024;
        watch->steps_ns = realloc(watch->steps_ns, watch->capacity * sizeof(uint64_t));
        if (watch->steps_ns == NULL)
            abort();
    }
    if (watch->at == watch->count)
        watch->steps_ns[watch->count++] = took;
    else if (took < watch->steps_ns[watch->at])
        watch->steps_ns[watch->at] = took;
    watch->first_ns += watch->runs == 0 ? took : 0;
    watch->at++;
    watch->last_ns = now_ns(CLOCK_THREAD_CPUTIME_ID);
}

static void watch_stop(struct watch *watch)
{
    if (watch->runs++ == 0)
        watch->wall_ns = now_ns(CLOCK_MONOTONIC) - watch->begun_ns;
}

static void watch_print(struct watch *watch, const char *what, uint64_t bytes)
{
    uint64_t sum_ns = 0, longest_ns = 0;

    for (size_t i = 0; i < watch->count; i++) {
        sum_ns += watch->steps_ns[i];
        longest_ns = watch->steps_ns[i] > longest_ns ? watch->steps_ns[i] : longest_ns;
    }
    free(watch->steps_ns);
    printf("%-16s %7.3f s  wall %7.3f s  again %7.3f s  longest step %6.3f ms", what,
           (double)watch->first_ns / 1e9, (double)watch->wall_ns / 1e9, (double)sum_ns / 1e9,
           (double)longest_ns / 1e6);
    if (bytes > 0)
        printf("  %6.0f MB  %5.0f MB/s", (double)bytes / 1e6,
               (double)bytes * 1e3 / (double)watch->first_ns);
    printf("\n");
    fflush(stdout);
}

static void check(bool condition, const char *what)
{
    if (condition)
        return;
    fprintf(stderr, "image_load: %s\n", what);
    exit(1);
}

/* ---- the store ---- */

static struct kv *fill(uint64_t keys, size_t value_bytes)
{
    struct kv *kv = kv_new(NULL);
    uint8_t *value = malloc(value_bytes + 1), data[4096 + 256];
    struct prng prng;

    check(kv != NULL && value != NULL && value_bytes <= 4096, "no memory, or values above 4096");
    prng_init(&prng, 1);
    for (uint64_t i = 0; i < keys; i++) {
        char key[17];
        struct command command = {.op = COMMAND_PUT};
        struct kv_result result;

        snprintf(key, sizeof(key), "%016" PRIx64, prng_next(&prng));
        memset(value, (int)i, value_bytes);
        command.u.put = (struct command_put){.key = {(const uint8_t *)key, 16},
                                             .value = {value, value_bytes}};
        command_encode(&command, data, command_size(&command));
        kv_apply(kv, data, command_size(&command), &result);
    }
    free(value);
    return kv;
}

static void free_in_steps(struct kv *kv, struct watch *watch)
{
    bool more = true;

    watch_start(watch);
    while (more) {
        more = kv_free_some(kv);
        watch_step(watch);
    }
    watch_stop(watch);
}

static uint8_t *room(struct bytes *bytes)
{
    if (bytes->capacity - bytes->size < PORTION_BYTES) {
        bytes->capacity = 2 * bytes->capacity + PORTION_BYTES;
        bytes->data = realloc(bytes->data, bytes->capacity);
        check(bytes->data != NULL, "no memory for the bytes");
    }
    return bytes->data + bytes->size;
}

/* Allocates a buffer, and touches its memory before the measurement. */
static struct bytes reserve(size_t capacity)
{
    struct bytes bytes = {.data = malloc(capacity), .capacity = capacity};

    check(bytes.data != NULL, "no memory for the bytes");
    memset(bytes.data, 1, capacity);
    return bytes;
}

/* ---- images ---- */

static void write_image(const struct kv *kv, struct bytes *bytes, struct watch *watch)
{
    struct image_writer *writer;

    bytes->size = 0;
    watch_start(watch);
    writer = image_writer_new(kv);
    check(writer != NULL, "no memory");
    watch_step(watch);
    while (!image_writer_is_done(writer)) {
        uint8_t *data = room(bytes);
        size_t got;

        check(image_writer_read(writer, data, PORTION_BYTES, &got), "no memory");
        bytes->size += got;
        watch_step(watch);
    }
    image_writer_free(writer);
    watch_step(watch);
    watch_stop(watch);
}

static struct kv *load_image(const struct bytes *bytes, const struct kv_options *options,
                             struct watch *watch)
{
    struct image_loader *loader = image_loader_new(options);
    struct kv *kv = NULL;

    watch_start(watch);
    for (size_t at = 0; at < bytes->size; at += PORTION_BYTES) {
        size_t left = bytes->size - at;

        check(image_loader_add(loader, bytes->data + at,
                               left < PORTION_BYTES ? left : PORTION_BYTES) == SNAPSHOT_OK,
              "the image is damaged");
        watch_step(watch);
    }
    check(image_loader_finish(loader, &kv) == SNAPSHOT_OK, "the image is damaged");
    image_loader_free(loader);
    watch_step(watch);
    watch_stop(watch);
    return kv;
}

static void measure_images(const struct kv *kv, struct bytes *bytes, const char *folder)
{
    const struct slab_limits limits = {
        .held = 96 << 20, .most = 256 << 20, .file = 64 << 20, .block = SLAB_FILES_BLOCK_BYTES};
    const struct slab_files_options place = {folder, NULL, 64u << 20, true, NULL, false, NULL};
    struct watch writing = {0}, loading = {0}, freeing = {0};

    for (int i = 0; i < RUNS; i++) {
        struct slab_folder slabs;
        struct kv_options options = {.folder = folder != NULL ? &slabs : NULL};
        struct slab_files *files;
        struct slab_disk disk;

        check(slab_files_open(&files, &place, &disk) == 0, "no memory");
        slab_folder_init(&slabs, &disk, &limits, 0);
        write_image(kv, bytes, &writing);
        free_in_steps(load_image(bytes, &options, &loading), &freeing);
        slab_folder_release(&slabs);
        slab_files_close(files);
    }
    watch_print(&writing, "image write", bytes->size);
    watch_print(&loading, "image load", bytes->size);
    watch_print(&freeing, "free", 0);
}

/* ---- snapshots ---- */

static void write_snapshot(const struct kv *kv, struct bytes *bytes, struct watch *watch)
{
    struct snapshot_writer *writer = snapshot_writer_new(kv);

    check(writer != NULL, "no memory");
    bytes->size = 0;
    watch_start(watch);
    while (snapshot_writer_measure(writer))
        watch_step(watch);
    while (snapshot_writer_left(writer) > 0) {
        uint8_t *data = room(bytes);
        size_t got;

        check(snapshot_writer_read(writer, data, PORTION_BYTES, &got), "no memory");
        bytes->size += got;
        watch_step(watch);
    }
    snapshot_writer_free(writer);
    watch_stop(watch);
}

static void load_snapshot(const struct bytes *bytes, struct watch *watch)
{
    struct snapshot_loader *loader = snapshot_loader_new(NULL);
    struct kv *kv = NULL;

    watch_start(watch);
    for (size_t at = 0; at < bytes->size; at += PORTION_BYTES) {
        size_t left = bytes->size - at;

        check(snapshot_loader_add(loader, bytes->data + at,
                                  left < PORTION_BYTES ? left : PORTION_BYTES) == SNAPSHOT_OK,
              "the snapshot is damaged");
        watch_step(watch);
    }
    check(snapshot_loader_finish(loader, &kv) == SNAPSHOT_OK, "the snapshot is damaged");
    watch_step(watch);
    watch_stop(watch);
    snapshot_loader_free(loader);
    kv_free(kv);
}

/* Measures snapshots only once, because they take long, and serve only as a comparison. */
static void measure_snapshots(const struct kv *kv, struct bytes *bytes)
{
    struct watch writing = {0}, loading = {0};

    write_snapshot(kv, bytes, &writing);
    load_snapshot(bytes, &loading);
    watch_print(&writing, "snapshot write", bytes->size);
    watch_print(&loading, "snapshot load", bytes->size);
}

int main(int argc, char **argv)
{
    uint64_t keys = argc > 1 ? strtoull(argv[1], NULL, 10) : 1000000;
    size_t value_bytes = argc > 2 ? strtoull(argv[2], NULL, 10) : 256;
    struct kv *kv = fill(keys, value_bytes);
    struct bytes bytes = reserve(keys * (value_bytes + 48) + ((size_t)1 << 20));

    printf("%" PRIu64 " keys of 16 bytes, values of %zu bytes\n", keys, value_bytes);
    measure_images(kv, &bytes, argc > 3 ? argv[3] : NULL);
    if (argc <= 3)
        measure_snapshots(kv, &bytes);
    kv_free(kv);
    free(bytes.data);
    return 0;
}
