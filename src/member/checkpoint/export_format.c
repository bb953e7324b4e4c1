/* SPDX-License-Identifier: MIT */
/* export_format.c -- writes, reads and compares the heads of exports; see export_format.h. */
#include "export_format.h"

#include <decree/machine.h>

#include "bytes.h"

#define EXPORT_MAGIC "decreeX\n"
#define EXPORT_MAGIC_BYTES 8u
#define EXPORT_FORMAT 1u
/* A higher slot counts as damage, so a cluster that continues the file cannot run out of slots. */
#define EXPORT_SLOT_MAX (UINT64_C(1) << 60)

void export_head_write(const struct export_head *head, uint8_t data[static EXPORT_HEAD_BYTES])
{
    struct writer writer;

    writer_init(&writer, data, EXPORT_HEAD_BYTES);
    write_bytes(&writer, EXPORT_MAGIC, EXPORT_MAGIC_BYTES);
    write_u32(&writer, EXPORT_FORMAT);
    write_u32(&writer, head->version);
    write_u32(&writer, head->is_on_disk);
    write_u32(&writer, head->program);
    write_u64(&writer, head->slot);
    write_u64(&writer, head->cluster);
    write_u64(&writer, head->folder);
    write_u64(&writer, head->source);
    write_u64(&writer, head->digest_kind);
    write_u64(&writer, head->digest);
    assert(!writer.failed && writer.at == writer.end);
}

int export_head_read(const uint8_t *data, size_t size, struct export_head *ret_head)
{
    struct export_head head;
    struct reader reader;
    uint32_t program;

    if (size < EXPORT_MAGIC_BYTES || memcmp(data, EXPORT_MAGIC, EXPORT_MAGIC_BYTES) != 0)
        return DECREE_INVALID;
    reader_init(&reader, data + EXPORT_MAGIC_BYTES, size - EXPORT_MAGIC_BYTES);
    if (read_u32(&reader) != EXPORT_FORMAT)
        return reader.failed ? DECREE_CORRUPT : DECREE_VERSION;
    head.version = read_u32(&reader);
    head.is_on_disk = read_u32(&reader) != 0;
    program = read_u32(&reader);
    head.slot = read_u64(&reader);
    head.cluster = read_u64(&reader);
    head.folder = read_u64(&reader);
    head.source = read_u64(&reader);
    head.digest_kind = read_u64(&reader);
    head.digest = read_u64(&reader);
    if (reader.failed || head.version == 0 || head.version > DECREE_MACHINE_VERSION_MAX ||
        head.slot > EXPORT_SLOT_MAX || program > PROGRAM_BROADCAST)
        return DECREE_CORRUPT;
    head.program = (enum program_kind)program;
    *ret_head = head;
    return 0;
}

/* A cluster of one gets its identity only when it grows. */
const char *export_explain_unrelated(const struct export_head *old, uint64_t old_sum,
                                     const struct export_head *later)
{
    if (later->source != 0 && later->source == old_sum)
        return nullptr;
    if (old->cluster != later->cluster && old->cluster != later->folder)
        return "it is of another cluster";
    return old->slot > later->slot ? "it has a later state than the cluster" : nullptr;
}
