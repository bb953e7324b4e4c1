/* SPDX-License-Identifier: MIT */
/* loader.c -- writes the head of a checkpoint, and loads checkpoints; see loader.h. */
#include "loader.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "arithmetic.h"
#include "bytes.h"
#include "checksum.h"

#define SAVED_HEADER_BYTES 8u /* Each section begins with a version and a size. */
/* A section of the head that claims to be larger than this is corrupt. */
#define SAVED_BYTES_MAX (1u << 20)
#define SUM_MAGIC "DSUM"
#define MARKER_MAGIC "DLOC"
#define MARKER_BYTES 16u
#define VERSION_MAGIC "DVER"
#define VERSION_BYTES 12u
#define ANNEX_MAGIC "DANX"
#define ANNEX_SECTION_BYTES 20u
#define SECTIONS_BYTES_MAX (LOADER_SUM_BYTES + MARKER_BYTES + VERSION_BYTES + ANNEX_SECTION_BYTES)

void loader_write_sum(const struct command_sum *commands, uint8_t *data)
{
    struct writer writer;

    writer_init(&writer, data, LOADER_SUM_BYTES);
    write_bytes(&writer, SUM_MAGIC, 4);
    write_u32(&writer, LOADER_SUM_BYTES);
    write_u64(&writer, commands->base);
    write_u64(&writer, commands->sum);
    assert(!writer.failed && writer.at == writer.end);
}

static void loader_write_sections(struct writer *writer, const struct head_parts *parts)
{
    if (parts->sum != NULL)
        loader_write_sum(parts->sum, write_space(writer, LOADER_SUM_BYTES));
    if (parts->machine_slot != NULL) {
        write_bytes(writer, MARKER_MAGIC, 4);
        write_u32(writer, MARKER_BYTES);
        write_u64(writer, *parts->machine_slot);
    }
    if (parts->version > 1) {
        write_bytes(writer, VERSION_MAGIC, 4);
        write_u32(writer, VERSION_BYTES);
        write_u32(writer, parts->version);
    }
}

/* Returns a head in which the caller still has to write the core's part, at *ret_saved. */
static struct decree_value *loader_begin_head(const struct head_parts *parts, size_t saved_size,
                                              uint8_t **ret_saved)
{
    bool has_annex = !annex_is_empty(parts->annex);
    struct writer writer, section;
    struct decree_value *head = roster_value_begin(
        SECTIONS_BYTES_MAX + saved_size + annex_bytes_max(parts->annex), &writer);

    if (head == NULL)
        return NULL;
    loader_write_sections(&writer, parts);
    if (has_annex)
        writer_init(&section, write_space(&writer, ANNEX_SECTION_BYTES), ANNEX_SECTION_BYTES);
    *ret_saved = write_space(&writer, saved_size);
    if (has_annex) {
        annex_write(parts->annex, &writer);
        write_bytes(&section, ANNEX_MAGIC, 4);
        write_u32(&section, ANNEX_SECTION_BYTES);
        write_u32(&section, (uint32_t)(writer.at - (*ret_saved + saved_size)));
        write_u64(&section, parts->position);
    }
    return roster_value_end(head, &writer);
}

struct decree_value *loader_make_head(const struct head_parts *parts)
{
    uint8_t *saved;
    struct decree_value *head = loader_begin_head(parts, decree_paxos_save_size(parts->paxos),
                                                  &saved);

    if (head != NULL)
        decree_paxos_save(parts->paxos, saved);
    return head;
}

/* A new core has no way to skip slots. So this changes the slot in its bytes (paxos/save.h), and their checksum. */
struct decree_value *loader_found_head(const struct head_parts *parts, decree_slot slot)
{
    size_t sum_at = decree_paxos_save_size(parts->paxos) - sizeof(uint64_t);
    uint8_t *saved;
    struct decree_value *head = loader_begin_head(parts, sum_at + sizeof(uint64_t), &saved);
    struct writer writer;

    if (head == NULL)
        return NULL;
    decree_paxos_save(parts->paxos, saved);
    writer_init(&writer, saved + SAVED_HEADER_BYTES, sizeof(uint64_t));
    write_u64(&writer, slot);
    writer_init(&writer, saved + sum_at, sizeof(uint64_t));
    write_u64(&writer, checksum(saved, sum_at, 0));
    return head;
}

struct decree_value *loader_copy_head(const struct loader *loader, decree_slot machine_slot,
                                      struct head_parts parts)
{
    struct decree_value *head;
    uint8_t *saved;

    assert(machine_slot >= loader->slot);
    parts.sum = loader->has_sum ? &loader->commands : NULL;
    parts.machine_slot = &machine_slot;
    parts.annex = &loader->annex;
    head = loader_begin_head(&parts, loader->saved_size, &saved);
    if (head != NULL)
        memcpy(saved, loader->saved, loader->saved_size);
    return head;
}

static bool loader_begins_with_sum(const uint8_t *data, size_t size)
{
    return size >= LOADER_SUM_BYTES && memcmp(data, SUM_MAGIC, 4) == 0;
}

/* If the reader is at this section, it skips it, and returns its bytes. Otherwise returns NULL. */
static const uint8_t *loader_skip(struct reader *reader, const char *magic, size_t size)
{
    return reader_left(reader) >= size && memcmp(reader->at, magic, 4) == 0
               ? read_bytes(reader, size)
               : NULL;
}

struct head_sections { /* each may be NULL */
    const uint8_t *marker, *annex;
    struct reader rest;
};

static struct head_sections loader_find_sections(const uint8_t *data, size_t size)
{
    struct head_sections found;

    reader_init(&found.rest, data, size);
    (void)loader_skip(&found.rest, SUM_MAGIC, LOADER_SUM_BYTES);
    found.marker = loader_skip(&found.rest, MARKER_MAGIC, MARKER_BYTES);
    (void)loader_skip(&found.rest, VERSION_MAGIC, VERSION_BYTES);
    found.annex = loader_skip(&found.rest, ANNEX_MAGIC, ANNEX_SECTION_BYTES);
    return found;
}

decree_slot loader_peek(const struct decree_paxos *paxos, const uint8_t *data, size_t size)
{
    struct reader rest = loader_find_sections(data, size).rest, reader = rest;
    decree_slot slot = 0;
    size_t saved_size;

    (void)read_u32(&reader);
    saved_size = read_u32(&reader);
    if (!reader.failed && saved_size <= reader_left(&rest))
        (void)decree_paxos_saved_slot(paxos, rest.at, saved_size, &slot);
    return slot;
}

bool loader_peek_marker(const uint8_t *data, size_t size)
{
    return loader_find_sections(data, size).marker != NULL;
}

bool loader_peek_annex(const uint8_t *data, size_t size, decree_slot *ret_position)
{
    const uint8_t *section = loader_find_sections(data, size).annex;
    struct reader reader;

    if (section == NULL)
        return false;
    reader_init(&reader, section + ANNEX_SECTION_BYTES - 8, 8);
    *ret_position = read_u64(&reader);
    return true;
}

/* Copies bytes until loader->saved has `wanted` of them. Returns how many it took. */
static size_t loader_fill(struct loader *loader, const uint8_t *data, size_t size, size_t wanted)
{
    size_t part = wanted - loader->saved_bytes;

    assert(loader->saved_bytes <= wanted);
    part = part < size ? part : size;
    memcpy(loader->saved + loader->saved_bytes, data, part);
    loader->saved_bytes += part;
    return part;
}

static int loader_read_header(struct loader *loader)
{
    struct reader reader;
    uint8_t *saved;

    assert(loader->saved_bytes == SAVED_HEADER_BYTES);
    reader_init(&reader, loader->saved, SAVED_HEADER_BYTES);
    (void)read_u32(&reader);
    loader->saved_size = read_u32(&reader);
    if (loader->saved_size <= SAVED_HEADER_BYTES || loader->saved_size > SAVED_BYTES_MAX)
        return DECREE_CORRUPT;
    saved = realloc(loader->saved, loader->saved_size);
    if (saved == NULL)
        return DECREE_NOMEM;
    loader->saved = saved;
    return 0;
}

/* Parses the section of a checkpoint's head that has the checksum over commands (struct
 * command_sum), and prepares for the next section. */
static int loader_take_sum(struct loader *loader)
{
    struct reader reader;

    if (loader->has_sum || loader->saved_size != LOADER_SUM_BYTES)
        return DECREE_CORRUPT;
    reader_init(&reader, loader->saved + SAVED_HEADER_BYTES, LOADER_SUM_BYTES - SAVED_HEADER_BYTES);
    loader->commands.base = read_u64(&reader);
    loader->commands.sum = read_u64(&reader);
    loader->has_sum = true;
    loader->saved_bytes = loader->saved_size = 0;
    return 0;
}

static int loader_take_marker(struct loader *loader)
{
    struct reader reader;

    if (loader->is_local || loader->saved_size != MARKER_BYTES)
        return DECREE_CORRUPT;
    reader_init(&reader, loader->saved + SAVED_HEADER_BYTES, MARKER_BYTES - SAVED_HEADER_BYTES);
    loader->machine_slot = read_u64(&reader);
    loader->is_local = true;
    loader->saved_bytes = loader->saved_size = 0;
    return loader->machine_slot <= INT64_MAX ? 0 : DECREE_CORRUPT;
}

static int loader_take_version(struct loader *loader)
{
    struct reader reader;

    if (loader->version != 0 || loader->saved_size != VERSION_BYTES)
        return DECREE_CORRUPT;
    reader_init(&reader, loader->saved + SAVED_HEADER_BYTES, VERSION_BYTES - SAVED_HEADER_BYTES);
    loader->version = read_u32(&reader);
    loader->saved_bytes = loader->saved_size = 0;
    return loader->version > 1 && loader->version <= DECREE_MACHINE_VERSION_MAX ? 0
                                                                                : DECREE_CORRUPT;
}

static int loader_take_annex_size(struct loader *loader)
{
    struct reader reader;

    if (loader->annex_size != 0 || loader->saved_size != ANNEX_SECTION_BYTES)
        return DECREE_CORRUPT;
    reader_init(&reader, loader->saved + SAVED_HEADER_BYTES, 4);
    loader->annex_size = read_u32(&reader);
    loader->saved_bytes = loader->saved_size = 0;
    return loader->annex_size > 0 && loader->annex_size <= ANNEX_BYTES_MAX ? 0 : DECREE_CORRUPT;
}

static bool loader_has_core(const struct loader *loader)
{
    return loader->saved_size != 0 && loader->saved_bytes == loader->saved_size;
}

bool loader_has_head(const struct loader *loader)
{
    return loader_has_core(loader) && loader->annex_at == loader->annex_size;
}

static int loader_add_annex(struct loader *loader, const uint8_t *data, size_t size,
                            size_t *ret_taken)
{
    struct byte_buffer *bytes = &loader->annex_bytes;
    uint32_t part = (uint32_t)min_u64(size, loader->annex_size - loader->annex_at);
    int error;

    byte_buffer_append(bytes, data, part);
    if (bytes->failed)
        return DECREE_NOMEM;
    *ret_taken = part;
    loader->annex_at += part;
    if (loader->annex_at < loader->annex_size)
        return 0;
    error = annex_read(&loader->annex, bytes->data, bytes->size);
    byte_buffer_release(bytes);
    return error;
}

/* Reads the next section of a checkpoint's head, whose format is in loader.h. *ret_taken is the
 * number of bytes that it has consumed. */
static int loader_add_saved(struct loader *loader, const struct decree_paxos *paxos,
                            const uint8_t *data, size_t size, size_t *ret_taken)
{
    size_t taken = 0;
    int error = 0;

    if (loader_has_core(loader))
        return loader_add_annex(loader, data, size, ret_taken);
    if (loader->saved == NULL && (loader->saved = malloc(SAVED_HEADER_BYTES)) == NULL)
        return DECREE_NOMEM;
    if (loader->saved_size == 0) {
        taken = loader_fill(loader, data, size, SAVED_HEADER_BYTES);
        if (loader->saved_bytes < SAVED_HEADER_BYTES) {
            *ret_taken = taken;
            return 0;
        }
        if ((error = loader_read_header(loader)) != 0)
            return error;
    }
    taken += loader_fill(loader, data + taken, size - taken, loader->saved_size);
    *ret_taken = taken;
    assert(taken <= size);
    if (loader->saved_bytes < loader->saved_size)
        return 0;
    if (loader_begins_with_sum(loader->saved, loader->saved_size))
        return loader_take_sum(loader);
    if (memcmp(loader->saved, MARKER_MAGIC, 4) == 0)
        return loader_take_marker(loader);
    if (memcmp(loader->saved, VERSION_MAGIC, 4) == 0)
        return loader_take_version(loader);
    if (memcmp(loader->saved, ANNEX_MAGIC, 4) == 0)
        return loader_take_annex_size(loader);
    error = decree_paxos_saved_slot(paxos, loader->saved, loader->saved_size, &loader->slot);
    loader->machine_slot = max_u64(loader->machine_slot, loader->slot);
    if (loader->version == 0)
        loader->version = 1;
    return error != 0 ? error : versions_on_load(loader->versions, loader->version);
}

int loader_add_head(struct loader *loader, const struct decree_paxos *paxos, const uint8_t *data,
                    size_t size)
{
    while (!loader_has_head(loader) && size > 0) {
        size_t taken = 0;
        int error = loader_add_saved(loader, paxos, data, size, &taken);

        if (error != 0)
            return error;
        data += taken;
        size -= taken;
    }
    return loader_has_core(loader) && size == 0 && !loader->is_local ? 0 : DECREE_CORRUPT;
}

static int loader_blame(struct loader *loader, const char *call, int error)
{
    loader->failed_call = error != 0 ? call : NULL;
    return error;
}

int loader_add(struct loader *loader, const struct decree_paxos *paxos,
               const struct decree_machine *machine, const uint8_t *data, size_t size)
{
    loader->failed_call = NULL;
    if (machine->load_begin == NULL)
        return DECREE_VERSION;
    while (loader->load == NULL && size > 0) {
        size_t taken = 0;
        int error = loader_add_saved(loader, paxos, data, size, &taken);

        if (error != 0)
            return error;
        if (loader_has_head(loader) &&
            (loader->load = machine->load_begin(machine->context)) == NULL)
            return loader_blame(loader, "load_begin", DECREE_NOMEM);
        data += taken;
        size -= taken;
    }
    return size == 0 ? 0
                     : loader_blame(loader, "load_next",
                                    machine->load_next(machine->context, loader->load, data, size));
}

int loader_accept(struct loader *loader, const struct decree_machine *machine)
{
    void *load = loader->load;
    int error;

    if (load == NULL)
        return DECREE_CORRUPT;
    assert(loader_has_head(loader));
    assert(loader->machine_slot >= loader->slot);
    assert(loader->version > 0);
    loader->load = NULL;
    error = machine->load_end(machine->context, load, true);
    if (error == 0) {
        annex_follow_machine(loader->present, &loader->annex);
        versions_enter(loader->versions, loader->version);
    }
    return loader_blame(loader, "load or load_end", error);
}

void loader_drop(struct loader *loader, const struct decree_machine *machine)
{
    if (loader->load != NULL)
        (void)machine->load_end(machine->context, loader->load, false);
    free(loader->saved);
    byte_buffer_release(&loader->annex_bytes);
    annex_release(&loader->annex);
    *loader = (struct loader){.versions = loader->versions,
                              .present = loader->present,
                              .failed_call = loader->failed_call};
}
