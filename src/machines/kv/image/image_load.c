/* SPDX-License-Identifier: MIT */
/* image_load.c -- the loader of images. It takes the bytes in pieces of any size, assembles them
 * into chunks, and adds each chunk to the new store.
 *
 * Records are copied once, from the caller's bytes to their slab. All other contents are gathered
 * in a buffer first. The loader parses no contents before it has verified their checksum.
 */
#include <assert.h>
#include <stdlib.h>

#include "array.h"
#include "image_load_inside.h"
#include "kv_extension.h"

/* The limit for the contents of a chunk. It includes the size of a command, because a leaf's
 * separator may be as large as the largest key. */
#define CONTENTS_MAX (COMMAND_BYTES_MAX + IMAGE_RECORDS_BYTES)
#define ROOM_MIN (64u << 10)

struct image_loader {
    struct snapshot_loader *rest;
    /* The new store. It is NULL until all chunks of kind IMAGE_REST have come, and after the
     * end. */
    struct kv *kv;
    struct image_records records;
    struct image_index index;
    struct image_files files;
    bool is_list;
    enum snapshot_error error;
    const char *reason;

    /* ---- the header or chunk that is coming ---- */
    uint64_t offset; /* its offset in the image */
    uint8_t head[IMAGE_HEADER_BYTES];
    size_t head_size;    /* the bytes of the head that have come */
    size_t size, filled; /* the size of the contents, and how much has come */
    uint8_t *contents;   /* the buffer for the contents; records go straight to their slab */
    size_t capacity;
    enum image_kind kind; /* the kind of this chunk, or of the previous one */
    uint64_t checksum;    /* the checksum of the previous chunk */
    bool has_header, at_end;
};

struct image_loader *image_loader_new(const struct kv_options *options)
{
    struct image_loader *loader = calloc(1, sizeof(*loader));

    if (loader == NULL)
        return NULL;
    loader->reason = "nothing is wrong";
    loader->rest = snapshot_loader_new(options);
    if (loader->rest != NULL)
        return loader;
    image_loader_free(loader);
    return NULL;
}

void image_loader_free(struct image_loader *loader)
{
    if (loader == NULL)
        return;
    image_records_release(&loader->records);
    snapshot_loader_free(loader->rest);
    kv_free(loader->kv);
    free(loader->contents);
    free(loader->files.all);
    free(loader);
}

void image_loader_replace(struct image_loader *loader, struct kv *const *present,
                          struct spare_values *spares)
{
    loader->records.damage.present = present;
    loader->records.damage.spares = spares;
}

struct kv *image_loader_abandon(struct image_loader *loader)
{
    struct kv *kv = loader->kv;

    loader->kv = NULL;
    image_loader_free(loader);
    return kv;
}

static enum snapshot_error fail(struct image_loader *loader, enum snapshot_error error,
                                const char *reason)
{
    if (loader->error == SNAPSHOT_OK) {
        loader->error = error;
        loader->reason = reason;
    }
    return loader->error;
}

/* ---- contents ---- */

static enum snapshot_error add_rest(struct image_loader *loader)
{
    enum snapshot_error error = snapshot_loader_add(loader->rest, loader->contents, loader->size);
    uint64_t offset;

    return error == SNAPSHOT_OK
               ? SNAPSHOT_OK
               : fail(loader, error, snapshot_loader_reason(loader->rest, &offset));
}

/* Makes the new store from the chunks of kind IMAGE_REST, which hold everything but the records. */
static enum snapshot_error end_rest(struct image_loader *loader)
{
    enum snapshot_error error = snapshot_loader_finish(loader->rest, &loader->kv);
    uint64_t offset;

    if (error != SNAPSHOT_OK)
        return fail(loader, SNAPSHOT_DAMAGED, snapshot_loader_reason(loader->rest, &offset));
    if (loader->kv->store.record_count > 0)
        return fail(loader, SNAPSHOT_DAMAGED, "there are records where none belong");
    if (loader->is_list &&
        (loader->kv->store.folder == NULL || loader->kv->store.folder->is_started))
        return fail(loader, SNAPSHOT_FOREIGN, "it only names the files of another data directory");
    loader->records.kv = loader->index.kv = loader->files.kv = loader->kv;
    loader->index.records = &loader->records;
    return SNAPSHOT_OK;
}

static const char *check_list_end(const struct image_loader *loader)
{
    struct kv *kv = loader->kv;
    int64_t trimmed;

    if (loader->size != IMAGE_END_BYTES ||
        image_get_u64(loader->contents) != kv->store.record_count)
        return "the list has more or less than its end says";
    trimmed = (int64_t)image_get_u64(loader->contents + 8);
    if (trimmed < kv->trimmed)
        kv->trimmed = trimmed;
    return NULL;
}

static const char *check_end(const struct image_loader *loader)
{
    const struct image_records *records = &loader->records;

    if (loader->size != IMAGE_END_BYTES || records->bytes != NULL ||
        !image_index_is_complete(&loader->index) ||
        image_get_u64(loader->contents) != loader->kv->store.record_count ||
        image_get_u64(loader->contents + 8) != loader->index.key_count)
        return "the image has more or less than its end says";
    return records->record_sum == records->index_sum ? NULL
                                                     : "the index does not match the records";
}

static enum snapshot_error take_contents(struct image_loader *loader)
{
    const char *reason = NULL;

    switch (loader->kind) {
    case IMAGE_REST:
        return add_rest(loader);
    case IMAGE_EXTENSION:
        reason = kv_extension_load(loader->kv, loader->contents, loader->size);
        if (reason == kv_extension_left_out)
            return fail(loader, SNAPSHOT_VERSION, reason);
        break;
    case IMAGE_SLAB:
        reason = image_records_begin_slab(&loader->records, loader->contents, loader->size);
        break;
    case IMAGE_RECORDS:
        reason = image_records_add(&loader->records, loader->size);
        break;
    case IMAGE_LEAVES:
        reason = loader->records.bytes == NULL
                     ? image_index_add(&loader->index, loader->contents, loader->size)
                     : "the index begins before the last slab is complete";
        break;
    case IMAGE_LIST:
        reason = image_files_add(&loader->files, loader->contents, loader->size);
        break;
    case IMAGE_END:
        reason = loader->is_list ? check_list_end(loader) : check_end(loader);
        loader->at_end = true;
        break;
    }
    if (reason == NULL)
        return SNAPSHOT_OK;
    return fail(loader,
                loader->records.no_memory || loader->files.no_memory ? SNAPSHOT_NO_MEMORY
                                                                     : SNAPSHOT_DAMAGED,
                reason);
}

/* ---- heads ---- */

static enum snapshot_error read_header(struct image_loader *loader)
{
    uint32_t version = image_get_u32(loader->head + 8);

    if (memcmp(loader->head, IMAGE_MAGIC, sizeof(IMAGE_MAGIC) - 1) != 0)
        return fail(loader, SNAPSHOT_FOREIGN, "this is no image of decree");
    loader->is_list = version == IMAGE_VERSION_LIST;
    loader->records.damage.is_allowed = version == IMAGE_VERSION_WITH_DAMAGE;
    if (version < IMAGE_VERSION || version > IMAGE_VERSION_WITH_DAMAGE)
        return fail(loader, SNAPSHOT_VERSION, "it was written by a later version of decree");
    loader->checksum = checksum(loader->head, IMAGE_HEADER_SUMMED, 0);
    if (image_get_u64(loader->head + IMAGE_HEADER_SUMMED) != loader->checksum)
        return fail(loader, SNAPSHOT_DAMAGED, "the checksum of the header is wrong");
    loader->has_header = true;
    loader->offset = IMAGE_HEADER_BYTES;
    loader->head_size = 0;
    return SNAPSHOT_OK;
}

/* Returns true if a chunk of this kind may come next. Kinds come in their order, except that the
 * next slab follows the records of the previous one. */
static bool can_follow(const struct image_loader *loader, unsigned kind)
{
    if (kind == IMAGE_EXTENSION)
        return loader->kind == IMAGE_REST;
    if (loader->is_list && kind != IMAGE_REST)
        return loader->kind != 0 && (kind == IMAGE_LIST || kind == IMAGE_END);
    if (loader->kind == IMAGE_EXTENSION)
        return kind > IMAGE_REST && kind <= IMAGE_END;
    if (kind < IMAGE_REST || kind > IMAGE_END || (loader->kind == 0 && kind != IMAGE_REST))
        return false;
    return kind >= loader->kind || (kind == IMAGE_SLAB && loader->kind == IMAGE_RECORDS);
}

static enum snapshot_error read_chunk_head(struct image_loader *loader)
{
    unsigned kind = loader->head[4];

    loader->size = image_get_u32(loader->head);
    loader->filled = 0;
    if (!can_follow(loader, kind) || loader->size == 0 || loader->size > CONTENTS_MAX ||
        (kind == IMAGE_RECORDS && !image_records_lack(&loader->records, loader->size)))
        return fail(loader, SNAPSHOT_DAMAGED, "the head of a chunk makes no sense");
    if (kind > IMAGE_REST && loader->kv == NULL && end_rest(loader) != SNAPSHOT_OK)
        return loader->error;
    loader->kind = (enum image_kind)kind;
    return SNAPSHOT_OK;
}

/* Collects the bytes of the header or of a chunk's head, and parses it once it is complete. Returns
 * the number of bytes taken. */
static size_t add_to_head(struct image_loader *loader, const uint8_t *data, size_t size)
{
    size_t wanted = loader->has_header ? IMAGE_CHUNK_HEAD_BYTES : IMAGE_HEADER_BYTES;
    size_t part = wanted - loader->head_size < size ? wanted - loader->head_size : size;

    memcpy(loader->head + loader->head_size, data, part);
    loader->head_size += part;
    if (loader->head_size == wanted)
        (void)(loader->has_header ? read_chunk_head(loader) : read_header(loader));
    return part;
}

/* ---- pieces ---- */

/* Returns where the next bytes of the contents belong. Room is made only for the bytes that have
 * come, not for all that the chunk claims to have. Returns NULL when out of memory. */
static uint8_t *contents_room(struct image_loader *loader, size_t coming)
{
    struct image_records *records = &loader->records;
    size_t needed = loader->filled + coming;

    if (loader->kind == IMAGE_RECORDS) {
        records->bytes = store_load_room(&records->kv->store, records->filled + (uint32_t)needed,
                                         records->size);
        return records->bytes + records->filled + loader->filled;
    }
    if (!ARRAY_RESERVE(loader->contents, loader->capacity, needed, ROOM_MIN))
        return NULL;
    return loader->contents + loader->filled;
}

static void finish_chunk(struct image_loader *loader)
{
    const uint8_t *contents = loader->kind == IMAGE_RECORDS
                                  ? loader->records.bytes + loader->records.filled
                                  : loader->contents;

    loader->checksum = image_chunk_checksum(loader->head, contents, loader->size, loader->checksum);
    if (image_get_u64(loader->head + IMAGE_CHUNK_SUMMED) != loader->checksum) {
        (void)fail(loader, SNAPSHOT_DAMAGED, "a checksum is wrong");
        return;
    }
    if (take_contents(loader) != SNAPSHOT_OK)
        return;
    loader->offset += IMAGE_CHUNK_HEAD_BYTES + loader->size;
    loader->head_size = 0;
}

static size_t add_to_contents(struct image_loader *loader, const uint8_t *data, size_t size)
{
    size_t left = loader->size - loader->filled;
    size_t part = left < size ? left : size;
    uint8_t *room = contents_room(loader, part);

    if (room == NULL) {
        (void)fail(loader, SNAPSHOT_NO_MEMORY, "out of memory");
        return 0;
    }
    memcpy(room, data, part);
    loader->filled += part;
    if (loader->filled == loader->size)
        finish_chunk(loader);
    return part;
}

enum snapshot_error image_loader_add(struct image_loader *loader, const uint8_t *data, size_t size)
{
    while (size > 0 && loader->error == SNAPSHOT_OK) {
        bool has_head = loader->has_header && loader->head_size == IMAGE_CHUNK_HEAD_BYTES;
        size_t part;

        if (loader->at_end)
            return fail(loader, SNAPSHOT_DAMAGED, "there is more behind its end");
        part = has_head ? add_to_contents(loader, data, size) : add_to_head(loader, data, size);
        data += part;
        size -= part;
    }
    return loader->error;
}

enum snapshot_error image_loader_finish(struct image_loader *loader, struct kv **ret_kv)
{
    if (loader->error != SNAPSHOT_OK)
        return loader->error;
    if (!loader->has_header)
        return fail(loader, SNAPSHOT_FOREIGN, "it is too short for an image");
    if (!loader->at_end)
        return fail(loader, SNAPSHOT_CUT_OFF, "it ends here, and should go on");
    assert(loader->kv != NULL);
    if (loader->is_list)
        image_files_finish(&loader->files);
    else
        loader->kv->swept = loader->kv->store.slab_count;
    *ret_kv = loader->kv;
    loader->kv = NULL;
    return SNAPSHOT_OK;
}

const char *image_loader_reason(const struct image_loader *loader, uint64_t *ret_offset)
{
    *ret_offset = loader->offset;
    return loader->reason;
}
