/* SPDX-License-Identifier: MIT */
/* lineage.c -- maintains the list of a member's latest starts; see lineage.h. */
#include "lineage.h"

#include <assert.h>
#include <string.h>

void lineage_forget(struct lineage *lineage, uint64_t incarnation)
{
    uint32_t gone = 0;

    if (incarnation > lineage->floor)
        lineage->floor = incarnation;
    while (gone < lineage->count && lineage->starts[gone].incarnation <= lineage->floor)
        gone++;
    lineage->count -= gone;
    memmove(lineage->starts, lineage->starts + gone, lineage->count * sizeof(lineage->starts[0]));
}

void lineage_add(struct lineage *lineage, struct greeting_mark start)
{
    if (lineage->count == LINEAGE_STARTS_MAX)
        lineage_forget(lineage, lineage->starts[0].incarnation);
    assert(lineage->count < LINEAGE_STARTS_MAX);
    lineage->starts[lineage->count++] = start;
}

void lineage_close(struct lineage *lineage, decree_lsn lsn)
{
    if (lineage->count > 0 && lineage->starts[lineage->count - 1].lsn == LINEAGE_OPEN)
        lineage->starts[lineage->count - 1].lsn = lsn;
}

bool lineage_has(const struct lineage *lineage, struct greeting_mark mark)
{
    for (uint32_t i = 0; i < lineage->count; i++) {
        const struct greeting_mark *start = &lineage->starts[i];

        if (start->incarnation == mark.incarnation)
            return (start->run == mark.run || start->run == 0) && mark.lsn <= start->lsn;
    }
    return mark.incarnation <= lineage->floor;
}

void mark_write(struct greeting_mark mark, struct writer *writer)
{
    write_varint(writer, mark.run);
    write_varint(writer, mark.incarnation);
    write_varint(writer, mark.lsn);
}

struct greeting_mark mark_read(struct reader *reader)
{
    struct greeting_mark mark;

    mark.run = read_varint(reader);
    mark.incarnation = read_varint(reader);
    mark.lsn = read_varint(reader);
    return mark;
}

void lineage_write(const struct lineage *lineage, struct writer *writer)
{
    write_varint(writer, lineage->floor);
    write_varint(writer, lineage->count);
    for (uint32_t i = 0; i < lineage->count; i++)
        mark_write(lineage->starts[i], writer);
}

bool lineage_read(struct reader *reader, struct lineage *lineage)
{
    uint64_t count;

    lineage->floor = read_varint(reader);
    count = read_varint(reader);
    for (uint64_t i = 0; i < count && i < LINEAGE_STARTS_MAX; i++)
        lineage->starts[i] = mark_read(reader);
    if (reader->failed || count > LINEAGE_STARTS_MAX) {
        *lineage = (struct lineage){.count = 0};
        return false;
    }
    lineage->count = (uint32_t)count;
    return true;
}
