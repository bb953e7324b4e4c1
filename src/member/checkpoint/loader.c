/* SPDX-License-Identifier: MIT */
/* loader.c -- writes the head of a checkpoint, and loads checkpoints; see loader.h. */
#include "loader.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "bytes.h"

#define SAVED_HEADER_BYTES 8u /* Each section begins with a version and a size. */
/* A section of the head that claims to be larger than this is corrupt. */
#define SAVED_BYTES_MAX (1u << 20)
#define SUM_MAGIC "DSUM"
#define MARK_MAGIC "DLOC"
#define MARK_BYTES 16u
#define VERSION_MAGIC "DVER"
#define VERSION_BYTES 12u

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

/* Writes the optional sections of a checkpoint's head. Returns the space in which the caller writes
 * the core's part. */
static uint8_t *loader_begin_head(struct writer *writer, const struct command_sum *sum,
                                  const decree_slot *machine_slot, uint32_t version,
                                  size_t saved_size)
{
    uint8_t *room;

    if (sum != NULL)
        loader_write_sum(sum, write_space(writer, LOADER_SUM_BYTES));
    if (machine_slot != NULL) {
        write_bytes(writer, MARK_MAGIC, 4);
        write_u32(writer, MARK_BYTES);
        write_u64(writer, *machine_slot);
    }
    if (version > 1) {
        write_bytes(writer, VERSION_MAGIC, 4);
        write_u32(writer, VERSION_BYTES);
        write_u32(writer, version);
    }
    room = write_space(writer, saved_size);
    assert(room != NULL);
    return room;
}

size_t loader_write_head(const struct decree_paxos *paxos, const struct command_sum *sum,
                         const decree_slot *machine_slot, uint32_t version, uint8_t *data,
                         size_t size)
{
    struct writer writer;

    writer_init(&writer, data, size);
    decree_paxos_save(paxos, loader_begin_head(&writer, sum, machine_slot, version,
                                               decree_paxos_save_size(paxos)));
    return (size_t)(writer.at - data);
}

size_t loader_copy_head(const struct loader *loader, decree_slot machine_slot, uint32_t version,
                        uint8_t *data, size_t size)
{
    struct writer writer;

    assert(machine_slot >= loader->slot);
    writer_init(&writer, data, size);
    memcpy(loader_begin_head(&writer, loader->has_sum ? &loader->commands : NULL, &machine_slot,
                             version, loader->saved_size),
           loader->saved, loader->saved_size);
    return (size_t)(writer.at - data);
}

static bool loader_begins_with_sum(const uint8_t *data, size_t size)
{
    return size >= LOADER_SUM_BYTES && memcmp(data, SUM_MAGIC, 4) == 0;
}

decree_slot loader_peek(const struct decree_paxos *paxos, const uint8_t *data, size_t size)
{
    struct reader reader;
    decree_slot slot = 0;
    size_t saved_size;

    if (loader_begins_with_sum(data, size)) {
        data += LOADER_SUM_BYTES;
        size -= LOADER_SUM_BYTES;
    }
    if (size >= MARK_BYTES && memcmp(data, MARK_MAGIC, 4) == 0) {
        data += MARK_BYTES;
        size -= MARK_BYTES;
    }
    if (size >= VERSION_BYTES && memcmp(data, VERSION_MAGIC, 4) == 0) {
        data += VERSION_BYTES;
        size -= VERSION_BYTES;
    }
    reader_init(&reader, data, size);
    (void)read_u32(&reader);
    saved_size = read_u32(&reader);
    if (!reader.failed && saved_size <= size)
        (void)decree_paxos_saved_slot(paxos, data, saved_size, &slot);
    return slot;
}

bool loader_peek_mark(const uint8_t *data, size_t size)
{
    size_t at = loader_begins_with_sum(data, size) ? LOADER_SUM_BYTES : 0;

    return size >= at + MARK_BYTES && memcmp(data + at, MARK_MAGIC, 4) == 0;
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

static int loader_take_mark(struct loader *loader)
{
    struct reader reader;

    if (loader->is_local || loader->saved_size != MARK_BYTES)
        return DECREE_CORRUPT;
    reader_init(&reader, loader->saved + SAVED_HEADER_BYTES, MARK_BYTES - SAVED_HEADER_BYTES);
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

static bool loader_has_head(const struct loader *loader)
{
    return loader->saved_size != 0 && loader->saved_bytes == loader->saved_size;
}

/* Reads the next section of a checkpoint's head, whose format is in loader.h. *ret_taken is the
 * number of bytes that it has consumed. */
static int loader_add_saved(struct loader *loader, const struct decree_paxos *paxos,
                            const uint8_t *data, size_t size, size_t *ret_taken)
{
    size_t taken = 0;
    int error = 0;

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
    if (memcmp(loader->saved, MARK_MAGIC, 4) == 0)
        return loader_take_mark(loader);
    if (memcmp(loader->saved, VERSION_MAGIC, 4) == 0)
        return loader_take_version(loader);
    error = decree_paxos_saved_slot(paxos, loader->saved, loader->saved_size, &loader->slot);
    if (loader->machine_slot < loader->slot)
        loader->machine_slot = loader->slot;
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
    return loader_has_head(loader) && size == 0 && !loader->is_local ? 0 : DECREE_CORRUPT;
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
    if (error == 0)
        versions_enter(loader->versions, loader->version);
    return loader_blame(loader, "load or load_end", error);
}

void loader_drop(struct loader *loader, const struct decree_machine *machine)
{
    if (loader->load != NULL)
        (void)machine->load_end(machine->context, loader->load, false);
    free(loader->saved);
    *loader = (struct loader){.versions = loader->versions, .failed_call = loader->failed_call};
}
