/* SPDX-License-Identifier: MIT */
/* checkpoint_fixture.c -- writes checkpoints for the journal of the test fixture. A checkpoint's
 * contents begin with two numbers: the lsn of the last record that the checkpoint replaces, and
 * the size of the contents. All other bytes are computed from these two numbers. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "bytes.h"
#include "checkpoint.h"
#include "journal_fixture.h"

static uint8_t *contents(decree_lsn lsn, uint64_t bytes)
{
    uint8_t *data = malloc(bytes);
    struct writer writer;
    struct prng prng;

    assert(data != NULL);
    writer_init(&writer, data, bytes);
    write_u64(&writer, lsn);
    write_u64(&writer, bytes);
    assert(!writer.failed);
    prng_init(&prng, lsn);
    for (uint64_t i = 16; i < bytes; i++)
        data[i] = (uint8_t)prng_next(&prng);
    return data;
}

static int load_next(void *context, const uint8_t *data, size_t size, uint64_t bytes)
{
    struct fixture *fixture = context;
    uint8_t *wanted;

    if (fixture->load_at == 0) {
        struct reader reader;

        reader_init(&reader, data, size);
        fixture->loaded = read_u64(&reader);
        assert(!reader.failed);
    }
    wanted = contents(fixture->loaded, bytes);
    assert(fixture->load_at + size <= bytes);
    assert(memcmp(data, wanted + fixture->load_at, size) == 0);
    free(wanted);
    fixture->load_at += size;
    return 0;
}

int fixture_load(struct fixture *fixture)
{
    uint64_t bytes = 0;
    int result;

    fixture->load_at = 0;
    fixture->loaded = 0;
    result = disk_journal_load_checkpoint(fixture->journal, load_next, fixture, &bytes,
                                          &fixture->error);
    if (result != 0)
        return result;
    assert(fixture->load_at == bytes);
    fixture->restored = fixture->loaded;
    return 0;
}

static int checkpoint_write(struct fixture *fixture, struct checkpoint_writer *writer,
                            uint32_t bytes)
{
    struct checkpoint_place place;
    uint8_t *data = contents(fixture->saving, bytes);
    int result;

    disk_journal_checkpoint_place(fixture->journal, &place);
    result = checkpoint_writer_open(writer, &place, &fixture->error);
    if (result == 0)
        result = checkpoint_writer_add(writer, data, bytes, &fixture->error);
    free(data);
    return result;
}

int fixture_checkpoint(struct fixture *fixture, uint32_t bytes, uint64_t tail_bytes)
{
    struct checkpoint_writer writer = {.stage = CHECKPOINT_NONE};
    struct checkpoint_header header;
    int result = disk_journal_permit_checkpoints(fixture->journal, &fixture->error);

    if (result != 0)
        return result;
    fixture->saving = disk_journal_written_lsn(fixture->journal);
    result = checkpoint_write(fixture, &writer, bytes);
    if (result == 0)
        result = fixture_append(fixture, 1);
    if (result == 0)
        result = checkpoint_writer_finish(&writer, fixture->saving + 1, &header, &fixture->error);
    if (result != 0) {
        checkpoint_writer_abandon(&writer);
        return result;
    }
    fixture->saved = fixture->saving;
    for (decree_lsn lsn = header.first_lsn; disk_journal_cut(fixture->journal, lsn, tail_bytes) > 0;
         lsn = 0)
        continue;
    return 0;
}
