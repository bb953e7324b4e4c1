/* SPDX-License-Identifier: MIT */
/* kv_history_image.c -- tests images of the store in random histories.
 *
 * One image is written in slices while commands and compactions continue. When it is loaded, it
 * must equal the store at the moment when the image began. The two are compared by their
 * snapshots.
 *
 * Other images are written in one go. The loaded copy then replaces the store or its twin, so
 * that all later steps compare that copy with the model.
 */
#include <stdlib.h>
#include <string.h>

#include "image_format.h"
#include "kv_help.h"
#include "kv_history.h"
#include "snapshot_format.h"

static void *not_null(void *memory)
{
    assert_non_null(memory);
    return memory;
}

static void read_some(struct history *history, struct image_writer *writer, struct bytes *bytes)
{
    size_t portion = 1 + (size_t)prng_below(&history->prng, 3000), got;

    bytes->data = not_null(realloc(bytes->data, bytes->size + portion));
    CHECK(history, image_writer_read(writer, bytes->data + bytes->size, portion, &got));
    CHECK(history, got <= portion);
    bytes->size += got;
}

static struct bytes write_image(struct history *history, const struct kv *kv)
{
    struct image_writer *writer = not_null(image_writer_new(kv));
    struct bytes bytes = {0};

    while (!image_writer_is_done(writer))
        read_some(history, writer, &bytes);
    image_writer_free(writer);
    return bytes;
}

static enum snapshot_error load(struct history *history, const struct bytes *bytes,
                                struct kv **ret_kv)
{
    struct kv_options options = {.seed = history->seed,
                                 .keys_per_step = (uint32_t)prng_below(&history->prng, 40)};
    struct image_loader *loader = not_null(image_loader_new(&options));
    enum snapshot_error error = SNAPSHOT_OK;
    uint64_t offset;
    size_t at = 0;

    while (at < bytes->size && error == SNAPSHOT_OK) {
        size_t portion = 1 + (size_t)prng_below(&history->prng, 5000);

        portion = portion < bytes->size - at ? portion : bytes->size - at;
        error = image_loader_add(loader, bytes->data + at, portion);
        at += portion;
    }
    if (error == SNAPSHOT_OK)
        error = image_loader_finish(loader, ret_kv);
    CHECK(history, image_loader_reason(loader, &offset) != NULL && offset <= bytes->size);
    image_loader_free(loader);
    return error;
}

/* ---- damage ---- */

/* Recomputes the checksums of all chunks that can still be found. */
static void sum_again(struct bytes *bytes)
{
    uint64_t sum = checksum(bytes->data, IMAGE_HEADER_SUMMED, 0);
    size_t at = IMAGE_HEADER_BYTES;

    image_put_u64(bytes->data + IMAGE_HEADER_SUMMED, sum);
    while (bytes->size - at >= IMAGE_CHUNK_HEAD_BYTES) {
        uint8_t *chunk = bytes->data + at;
        uint32_t size = image_get_u32(chunk);

        if (size > bytes->size - at - IMAGE_CHUNK_HEAD_BYTES)
            return;
        sum = image_chunk_checksum(chunk, chunk + IMAGE_CHUNK_HEAD_BYTES, size, sum);
        image_put_u64(chunk + IMAGE_CHUNK_SUMMED, sum);
        at += IMAGE_CHUNK_HEAD_BYTES + size;
    }
}

/* Loads a damaged copy of an image. All damage must be found, unless the checksums were
 * recomputed. Even then, loading must end cleanly. */
static void load_damaged(struct history *history, const struct bytes *whole)
{
    struct bytes bytes = {not_null(malloc(whole->size)), whole->size};
    bool summed = !once_in(history, 4);
    struct kv *kv = NULL;

    memcpy(bytes.data, whole->data, whole->size);
    if (once_in(history, 4))
        bytes.size = prng_below(&history->prng, bytes.size);
    for (uint64_t i = 1 + prng_below(&history->prng, 3); i > 0 && bytes.size > 0; i--)
        bytes.data[prng_below(&history->prng, bytes.size)] = (uint8_t)prng_next(&history->prng);
    if (summed && bytes.size >= IMAGE_HEADER_BYTES)
        sum_again(&bytes);
    if (load(history, &bytes, &kv) == SNAPSHOT_OK)
        CHECK(history, summed || memcmp(bytes.data, whole->data, whole->size) == 0);
    kv_free(kv);
    free(bytes.data);
}

/* ---- steps ---- */

static void check_same(struct history *history, struct kv *kv, const struct bytes *expected)
{
    struct bytes bytes = write_snapshot(history, kv);

    CHECK(history, bytes.size == expected->size);
    CHECK(history, memcmp(bytes.data, expected->data, bytes.size) == 0);
    free(bytes.data);
}

/* Checks that a loaded store has only the records of its snapshot, and none that a compaction
 * has discarded. */
static void check_records(struct history *history, const struct kv *kv)
{
    struct kv_stats stats;
    struct snapshot_header header;
    const char *reason;
    struct bytes bytes = write_snapshot(history, (struct kv *)(uintptr_t)kv);

    CHECK(history, snapshot_header_read(bytes.data, &header, &reason) == SNAPSHOT_OK);
    kv_stats(kv, &stats);
    CHECK(history, stats.changes == header.record_count);
    free(bytes.data);
}

/* Puts a loaded copy in the place of a store that nobody reads. */
static void replace(struct history *history, struct kv **kv)
{
    struct bytes bytes = write_image(history, *kv), expected = write_snapshot(history, *kv);
    struct kv *loaded = NULL;

    CHECK(history, load(history, &bytes, &loaded) == SNAPSHOT_OK);
    check_same(history, loaded, &expected);
    check_records(history, loaded);
    load_damaged(history, &bytes);
    if (once_in(history, 2)) {
        while (kv_free_some(*kv)) {}
    } else {
        kv_free(*kv);
    }
    *kv = loaded;
    free(bytes.data);
    free(expected.data);
}

static void begin(struct history *history)
{
    replace(history,
            once_in(history, 2) && kv_pins(history->kv) == 0 ? &history->kv : &history->twin);
    history->image_expected = write_snapshot(history, history->kv);
    history->image = not_null(image_writer_new(history->kv));
}

void end_image(struct history *history)
{
    image_writer_free(history->image);
    history->image = NULL;
    free(history->image_expected.data);
    free(history->image_written.data);
    history->image_expected = history->image_written = (struct bytes){0};
}

void step_image(struct history *history)
{
    struct kv *loaded = NULL;

    if (history->image == NULL) {
        begin(history);
    } else if (!image_writer_is_done(history->image)) {
        read_some(history, history->image, &history->image_written);
    } else {
        CHECK(history, load(history, &history->image_written, &loaded) == SNAPSHOT_OK);
        check_same(history, loaded, &history->image_expected);
        check_records(history, loaded);
        kv_free(loaded);
        end_image(history);
    }
}
