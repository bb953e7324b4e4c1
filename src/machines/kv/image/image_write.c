/* SPDX-License-Identifier: MIT */
/* image_write.c -- writes the parts of an image in their order, one piece in each call. */
#include <assert.h>
#include <stdlib.h>

#include "image.h"
#include "image_leaves.h"
#include "image_list.h"
#include "kv_extension.h"
#include "kv_inside.h"
#include "snapshot_format.h"

#define CHECK_WORK (UINT64_C(1) << 20)

enum image_phase {
    PHASE_MEASURE = 1, /* measures a snapshot of all of the store except its records */
    PHASE_REST,
    PHASE_EXTENSION,
    PHASE_SURVEY,
    PHASE_SLABS,
    PHASE_LEAVES,
    PHASE_END,
    PHASE_DONE
};

struct image_writer {
    const struct kv *kv;
    enum image_phase phase;
    struct snapshot_writer *rest;
    uint8_t *section; /* the state of the extension (kv_extension.h), or NULL */
    size_t section_bytes;
    struct image_slabs slabs;
    struct slabs_check check;
    struct image_leaves leaves;
    struct image_list list; /* `list.store` is NULL unless the image is a list of slab files. */
    struct image_out out;
};

/* Copies the extension's section, if the image needs one. Returns false when out of memory. */
static bool copy_section(struct image_writer *writer)
{
    if (writer->kv->custody.era == 0)
        return true;
    writer->section = kv_extension_section(writer->kv, &writer->section_bytes);
    return writer->section != NULL;
}

static struct image_writer *writer_new(const struct kv *kv, uint32_t version)
{
    bool is_possible = !kv->is_incomplete || (kv->skips_index && version == IMAGE_VERSION_LIST);
    struct image_writer *writer = is_possible ? calloc(1, sizeof(*writer)) : NULL;

    if (writer == NULL)
        return NULL;
    kv_pin(kv);
    writer->kv = kv;
    writer->phase = PHASE_MEASURE;
    writer->rest = snapshot_writer_new_bare(kv);
    image_out_init(&writer->out, version);
    if (writer->rest != NULL && !writer->out.failed && copy_section(writer))
        return writer;
    image_writer_free(writer);
    return NULL;
}

static struct image_writer *writer_new_whole(const struct kv *kv, uint32_t version)
{
    struct image_writer *writer = writer_new(kv, version);

    if (writer == NULL || !image_slabs_init(&writer->slabs, &kv->store)) {
        image_writer_free(writer);
        return NULL;
    }
    writer->slabs.passes_damage = version == IMAGE_VERSION_WITH_DAMAGE;
    image_leaves_init(&writer->leaves, kv, &writer->slabs);
    return writer;
}

struct image_writer *image_writer_new(const struct kv *kv)
{
    return writer_new_whole(kv,
                            kv->custody.era != 0 ? IMAGE_VERSION_WITH_EXTENSION : IMAGE_VERSION);
}

struct image_writer *image_writer_new_with_damage(const struct kv *kv)
{
    for (uint32_t i = 0; i < kv->store.slab_count; i++)
        if (kv->store.slabs[i].filed != NULL && kv->store.slabs[i].filed->damage == SLAB_BAD_TABLE)
            return NULL;
    return writer_new_whole(kv, IMAGE_VERSION_WITH_DAMAGE);
}

struct image_writer *image_writer_new_list(struct kv *kv)
{
    struct image_writer *writer = writer_new(kv, IMAGE_VERSION_LIST);

    if (writer != NULL)
        image_list_init(&writer->list, kv);
    return writer;
}

bool image_should_be_list(const struct kv *kv)
{
    const struct store *store = &kv->store;

    return store->folder != NULL &&
           (store->mapped_bytes > 0 || store->record_bytes > store->folder->limits.small);
}

void image_writer_free(struct image_writer *writer)
{
    if (writer == NULL)
        return;
    kv_unpin(writer->kv);
    snapshot_writer_free(writer->rest);
    image_slabs_release(&writer->slabs);
    image_out_release(&writer->out);
    free(writer->section);
    free(writer);
}

/* ---- phases: each writes a chunk at most, and returns true if there is more of it ---- */

static bool measure_rest(struct image_writer *writer)
{
    writer->out.work_ns += IMAGE_WORK_NS;
    return snapshot_writer_measure(writer->rest);
}

static bool write_rest(struct image_writer *writer)
{
    uint64_t left = snapshot_writer_left(writer->rest);
    size_t size = left < IMAGE_LEAVES_BYTES ? (size_t)left : IMAGE_LEAVES_BYTES, got;
    uint8_t *data = image_out_add(&writer->out, size);

    if (data == NULL)
        return true;
    for (size_t at = 0; at < size; at += got) {
        if (!snapshot_writer_read(writer->rest, data + at, size - at, &got)) {
            writer->out.failed = true;
            return true;
        }
    }
    writer->out.work_ns += IMAGE_WORK_NS / 2; /* leases are sorted while they are read */
    image_out_complete(&writer->out, IMAGE_REST);
    if (size < left)
        return true;
    snapshot_writer_free(writer->rest); /* Free it now, because it pins the slabs in memory. */
    writer->rest = NULL;
    return false;
}

static bool write_section(struct image_writer *writer)
{
    uint8_t *data;

    if (writer->section == NULL)
        return false;
    data = image_out_add(&writer->out, writer->section_bytes);
    if (data != NULL)
        memcpy(data, writer->section, writer->section_bytes);
    image_out_complete(&writer->out, IMAGE_EXTENSION);
    return false;
}

/* Does the next piece of the work on the slabs. After a slab's records are written, it verifies
 * the slab's own checksum. Otherwise the image could give corrupt bytes a new, valid checksum. */
static bool write_slabs(struct image_writer *writer)
{
    bool has_more = writer->check.slab < writer->slabs.first ||
                    image_slabs_write(&writer->slabs, &writer->out);
    uint32_t end = has_more ? writer->slabs.first : writer->slabs.count;

    if (writer->check.slab >= end)
        return has_more;
    if (!kv_check_slabs(writer->kv, &writer->check, end, CHECK_WORK))
        writer->out.failed = true;
    writer->out.work_ns += IMAGE_WORK_NS / 4;
    return true;
}

static bool write_end(struct image_writer *writer)
{
    uint8_t *data = image_out_add(&writer->out, IMAGE_END_BYTES);

    if (data != NULL) {
        bool is_list = writer->list.store != NULL;

        image_put_u64(data, is_list ? writer->list.record_count : writer->slabs.records_written);
        image_put_u64(data + 8,
                      is_list ? (uint64_t)writer->list.trimmed : writer->leaves.key_count);
    }
    image_out_complete(&writer->out, IMAGE_END);
    return false;
}

static bool work_on_phase(struct image_writer *writer)
{
    struct image_list *list = writer->list.store != NULL ? &writer->list : NULL;

    switch (writer->phase) {
    case PHASE_MEASURE:
        return measure_rest(writer);
    case PHASE_REST:
        return write_rest(writer);
    case PHASE_EXTENSION:
        return write_section(writer);
    case PHASE_SURVEY:
        return list != NULL ? image_list_await(list, &writer->out)
                            : image_leaves_survey(&writer->leaves, &writer->out);
    case PHASE_SLABS:
        return list != NULL ? image_list_write(list, &writer->out) : write_slabs(writer);
    case PHASE_LEAVES:
        return list != NULL ? image_list_end(list, &writer->out)
                            : image_leaves_write(&writer->leaves, &writer->out);
    case PHASE_END:
        return write_end(writer);
    case PHASE_DONE:
        break;
    }
    return true;
}

bool image_writer_is_done(const struct image_writer *writer)
{
    return writer->phase == PHASE_DONE && writer->out.ready == 0;
}

bool image_writer_read(struct image_writer *writer, uint8_t *data, size_t size, size_t *ret_size)
{
    struct image_out *out = &writer->out;
    size_t done = 0;

    out->work_ns = 0;
    while (!out->failed) {
        done += image_out_send(out, data + done, size - done);
        if (out->ready > 0 || out->work_ns >= IMAGE_WORK_NS || writer->phase == PHASE_DONE)
            break;
        if (!work_on_phase(writer))
            writer->phase++;
    }
    *ret_size = done;
    return !out->failed;
}
