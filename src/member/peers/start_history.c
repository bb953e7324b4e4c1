/* SPDX-License-Identifier: MIT */
/* start_history.c -- maintains the list of a member's latest starts; see start_history.h. */
#include "start_history.h"

#include <assert.h>
#include <string.h>

void start_history_forget(struct start_history *history, uint64_t incarnation)
{
    uint32_t gone = 0;

    history->floor = max_u64(history->floor, incarnation);
    while (gone < history->count && history->starts[gone].incarnation <= history->floor)
        gone++;
    history->count -= gone;
    memmove(history->starts, history->starts + gone, history->count * sizeof(history->starts[0]));
}

void start_history_add(struct start_history *history, struct journal_position start)
{
    if (history->count == START_HISTORY_MAX)
        start_history_forget(history, history->starts[0].incarnation);
    assert(history->count < START_HISTORY_MAX);
    history->starts[history->count++] = start;
}

void start_history_close(struct start_history *history, decree_lsn lsn)
{
    if (history->count > 0 && history->starts[history->count - 1].lsn == START_HISTORY_OPEN)
        history->starts[history->count - 1].lsn = lsn;
}

bool start_history_has(const struct start_history *history, struct journal_position position)
{
    for (uint32_t i = 0; i < history->count; i++) {
        const struct journal_position *start = &history->starts[i];

        if (start->incarnation == position.incarnation)
            return (start->run == position.run || start->run == 0) && position.lsn <= start->lsn;
    }
    return position.incarnation <= history->floor;
}

void journal_position_write(struct journal_position position, struct writer *writer)
{
    write_varint(writer, position.run);
    write_varint(writer, position.incarnation);
    write_varint(writer, position.lsn);
}

struct journal_position journal_position_read(struct reader *reader)
{
    struct journal_position position;

    position.run = read_varint(reader);
    position.incarnation = read_varint(reader);
    position.lsn = read_varint(reader);
    return position;
}

void start_history_write(const struct start_history *history, struct writer *writer)
{
    write_varint(writer, history->floor);
    write_varint(writer, history->count);
    for (uint32_t i = 0; i < history->count; i++)
        journal_position_write(history->starts[i], writer);
}

bool start_history_read(struct reader *reader, struct start_history *history)
{
    uint64_t count;

    history->floor = read_varint(reader);
    count = read_varint(reader);
    for (uint64_t i = 0; i < count && i < START_HISTORY_MAX; i++)
        history->starts[i] = journal_position_read(reader);
    if (reader->failed || count > START_HISTORY_MAX) {
        *history = (struct start_history){.count = 0};
        return false;
    }
    history->count = (uint32_t)count;
    return true;
}
