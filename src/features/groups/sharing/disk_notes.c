/* SPDX-License-Identifier: MIT */
/* disk_notes.c -- see disk_notes.h. */
#include "disk_notes.h"

#include "checksum.h"

#define NOTES_VERSION 1u
#define SUM_BYTES 8u
#define CENSUS_PROBES 3u

enum { NOTES_BEGAN_EMPTY = 1, NOTES_LOST_DISK = 2 };
enum { NOTE_HAS_CENSUS = 1, NOTE_IS_HEARSAY = 2 };

/* ---- the census ---- */

static uint32_t census_bit(uint64_t key, unsigned probe)
{
    return (uint32_t)(key >> 16 * probe) % (8 * CENSUS_BYTES);
}

void census_add(struct census *census, uint64_t key)
{
    for (unsigned probe = 0; probe < CENSUS_PROBES; probe++)
        census->bits[census_bit(key, probe) / 8] |= (uint8_t)(1u << census_bit(key, probe) % 8);
}

bool census_may_have(const struct census *census, uint64_t key)
{
    for (unsigned probe = 0; probe < CENSUS_PROBES; probe++)
        if ((census->bits[census_bit(key, probe) / 8] >> census_bit(key, probe) % 8 & 1) == 0)
            return false;
    return true;
}

/* ---- the notes ---- */

void disk_notes_init(struct disk_notes *notes, uint64_t random, bool began_empty)
{
    *notes = (struct disk_notes){
        .disk = random | 2, .began_empty = began_empty, .changes = 1, .disk_change = 1};
}

/* Returns the index of the entry that records the disk of `process`, or notes->count if there is
 * none. */
static uint32_t notes_index(const struct disk_notes *notes, decree_node_id process)
{
    uint32_t i = 0;

    while (i < notes->count && notes->all[i].process != process)
        i++;
    return i;
}

uint64_t disk_notes_own(const struct disk_notes *notes)
{
    return notes->disk_change <= notes->kept_changes ? notes->disk : 0;
}

uint64_t disk_notes_of(const struct disk_notes *notes, decree_node_id process)
{
    uint32_t index = notes_index(notes, process);

    if (index == notes->count || notes->all[index].change > notes->kept_changes)
        return 0;
    return notes->all[index].disk;
}

static struct disk_note *notes_make_room(struct disk_notes *notes)
{
    struct disk_note *oldest = &notes->all[0];

    if (notes->count < DISK_NOTES_MAX)
        return &notes->all[notes->count++];
    for (uint32_t i = 1; i < notes->count; i++)
        if (notes->all[i].heard_ns < oldest->heard_ns)
            oldest = &notes->all[i];
    return oldest;
}

/* Records the disk that a neighbour reports. One case needs care: the neighbour's disk began empty,
 * but this process already had groups before it began to record disks. These groups may have worked
 * with an earlier disk of the neighbour, which nobody has recorded. So the neighbour is recorded as
 * DISK_SEVERAL. */
void disk_notes_see(struct disk_notes *notes, decree_node_id process, uint64_t disk,
                    bool began_empty, uint64_t now_ns)
{
    uint32_t index = notes_index(notes, process);
    struct disk_note *note = &notes->all[index];

    if (disk == 0)
        return;
    if (index == notes->count) {
        note = notes_make_room(notes);
        *note = (struct disk_note){.process = process,
                                   .disk = began_empty && !notes->began_empty ? DISK_SEVERAL : disk,
                                   .change = ++notes->changes};
    } else if (note->disk != disk && note->disk != DISK_SEVERAL) {
        note->disk = DISK_SEVERAL;
        notes->changes++;
    }
    if (note->is_hearsay) {
        note->is_hearsay = false;
        if (began_empty && !notes->began_empty)
            note->disk = DISK_SEVERAL;
        notes->changes++;
    }
    note->heard_ns = now_ns;
}

/* Records the number that identifies the disk of `process`, as a third process has passed it on. If
 * the table is full and lacks `process`, the number is dropped. Only a process that reports its own
 * number may evict another entry; see disk_notes_see(). */
void disk_notes_hear(struct disk_notes *notes, decree_node_id process, uint64_t disk)
{
    uint32_t index = notes_index(notes, process);

    if (disk == 0 || index == DISK_NOTES_MAX)
        return;
    if (index == notes->count) {
        notes->all[notes->count++] = (struct disk_note){
            .process = process, .disk = disk, .is_hearsay = true, .change = ++notes->changes};
    } else if (notes->all[index].disk != disk && notes->all[index].disk != DISK_SEVERAL) {
        notes->all[index].disk = DISK_SEVERAL;
        notes->changes++;
    }
}

bool disk_notes_have_met(const struct disk_notes *notes, decree_node_id process)
{
    uint32_t index = notes_index(notes, process);

    return index < notes->count && !notes->all[index].is_hearsay;
}

bool disk_notes_contradict(const struct disk_notes *notes, uint64_t told)
{
    return told != 0 && told != notes->disk;
}

void disk_notes_on_lost_disk(struct disk_notes *notes)
{
    notes->changes += !notes->may_have_lost_disk;
    notes->may_have_lost_disk = true;
}

bool disk_notes_have_census(const struct disk_notes *notes, decree_node_id process)
{
    uint32_t index = notes_index(notes, process);

    return index < notes->count && notes->all[index].has_census;
}

bool disk_notes_take_census(struct disk_notes *notes, decree_node_id process,
                            const uint8_t bits[CENSUS_BYTES])
{
    uint32_t index = notes_index(notes, process);

    if (!notes->may_have_lost_disk || index == notes->count || notes->all[index].has_census)
        return false;
    for (size_t i = 0; i < CENSUS_BYTES; i++)
        notes->census.bits[i] |= bits[i];
    notes->all[index].has_census = true;
    notes->changes++;
    return true;
}

/* ---- the bytes ---- */

size_t disk_notes_encode(const struct disk_notes *notes, uint8_t data[DISK_NOTES_BYTES_MAX])
{
    struct writer writer;

    writer_init(&writer, data, DISK_NOTES_BYTES_MAX);
    write_varint(&writer, NOTES_VERSION);
    write_u64(&writer, notes->disk);
    write_varint(&writer, (notes->began_empty ? NOTES_BEGAN_EMPTY : 0u) |
                              (notes->may_have_lost_disk ? NOTES_LOST_DISK : 0u));
    write_varint(&writer, notes->count);
    for (uint32_t i = 0; i < notes->count; i++) {
        write_varint(&writer, notes->all[i].process);
        write_u64(&writer, notes->all[i].disk);
        write_varint(&writer, (notes->all[i].has_census ? NOTE_HAS_CENSUS : 0u) |
                                  (notes->all[i].is_hearsay ? NOTE_IS_HEARSAY : 0u));
    }
    if (notes->may_have_lost_disk)
        write_bytes(&writer, notes->census.bits, CENSUS_BYTES);
    write_u64(&writer, checksum(data, (size_t)(writer.at - data), 0));
    assert(!writer.failed);
    return (size_t)(writer.at - data);
}

int disk_notes_decode(struct disk_notes *notes, const uint8_t *data, size_t size)
{
    const uint8_t *bits;
    struct reader reader;
    uint64_t flags, count;

    if (size <= SUM_BYTES)
        return DECREE_CORRUPT;
    reader_init(&reader, data + size - SUM_BYTES, SUM_BYTES);
    if (read_u64(&reader) != checksum(data, size - SUM_BYTES, 0))
        return DECREE_CORRUPT;
    reader_init(&reader, data, size - SUM_BYTES);
    if (read_varint(&reader) != NOTES_VERSION)
        return DECREE_VERSION;
    *notes = (struct disk_notes){.disk = read_u64(&reader)};
    flags = read_varint(&reader);
    notes->began_empty = (flags & NOTES_BEGAN_EMPTY) != 0;
    notes->may_have_lost_disk = (flags & NOTES_LOST_DISK) != 0;
    if ((count = read_varint(&reader)) > DISK_NOTES_MAX)
        return DECREE_CORRUPT;
    for (; notes->count < count; notes->count++) {
        struct disk_note *note = &notes->all[notes->count];

        note->process = (decree_node_id)read_varint(&reader);
        note->disk = read_u64(&reader);
        flags = read_varint(&reader);
        note->has_census = (flags & NOTE_HAS_CENSUS) != 0;
        note->is_hearsay = (flags & NOTE_IS_HEARSAY) != 0;
    }
    if (notes->may_have_lost_disk && (bits = read_bytes(&reader, CENSUS_BYTES)) != NULL)
        memcpy(notes->census.bits, bits, CENSUS_BYTES);
    return reader_done(&reader) && notes->disk > DISK_SEVERAL ? 0 : DECREE_CORRUPT;
}
