/* SPDX-License-Identifier: MIT */
/* copy_source.c -- serves this node's registers to a member that copies them; see copy_source.h. */
#include "copy_source.h"

#include <assert.h>

#include "ballot.h"
#include "round.h"

/* A page ends after this many bytes or this many steps through the keys, whichever comes first. */
#define PAGE_BYTES_MAX (128u * 1024)
#define PAGE_STEPS_MAX 2048u

/* --- the stream; these functions return false if memory runs out --- */

static bool source_put_promise(struct copy_source *source, uint64_t version,
                               struct decree_ballot ballot)
{
    struct register_record record = register_record_of(source->cell, REGISTER_PROMISE, version,
                                                       ballot);

    return ballot_is_bottom(ballot) || copy_stream_put_record(&source->stream, &record);
}

static bool source_put_compact(struct copy_source *source, uint64_t first)
{
    struct register_record record = register_record_of(source->cell, REGISTER_COMPACT, first,
                                                       (struct decree_ballot){0});

    return first == 1 || copy_stream_put_record(&source->stream, &record);
}

static bool source_put_version(struct copy_source *source, const struct cell_version *version)
{
    struct register_record record = register_record_of(source->cell, REGISTER_LATE_VOTE,
                                                       version->version, version->voted);

    record.mark = mark_at_place(record.mark, mark_place(version->mark));
    if (version->was_chosen)
        record.mark = mark_of_kind(record.mark, MARK_LOSS);
    if (version->decided) {
        record.kind = REGISTER_LEARNED;
        record.mark = version->mark;
        record.value = version->value->data;
        record.value_size = version->value->size;
    } else if (!source_put_promise(source, version->version, version->promised)) {
        return false;
    }
    if (version->was_chosen && !version->decided && version->value == NULL)
        record.ballot = (struct decree_ballot){.round = 1, .node = 1}; /* any ballot but zero */
    return (version->value == NULL && !version->was_chosen) ||
           copy_stream_put_record(&source->stream, &record);
}

/* Writes the records about the key as a whole: its promise, its latest chosen version, and its
 * compaction. The receiver needs the chosen version first, because it drops versions only below
 * a chosen one. */
static bool source_put_key(struct copy_source *source)
{
    const struct cell *cell = source->cell;

    return source_put_promise(source, 0, cell->promised) &&
           (cell->chosen == 0 || source_put_version(source, cell_find(cell, cell->chosen))) &&
           source_put_compact(source, cell->first) &&
           (cell->first_wanted <= cell->first || source_put_compact(source, cell->first_wanted));
}

static bool source_begin_cell(struct copy_source *source)
{
    const struct cell_version *last = cell_below(source->cell, UINT64_MAX);

    source->version = source->first = source->cell->first;
    source->chosen = source->cell->chosen;
    source->last = last == NULL ? 0 : last->version;
    return source_put_key(source);
}

static bool source_put_next(struct decree_registers *registers, struct copy_source *source)
{
    const struct cell_version *version = cell_from(source->cell, source->version);

    if (source->version == 0)
        return source_begin_cell(source);
    if (version != NULL && version->version <= source->last) {
        source->version = version->version + 1;
        return version->version == source->chosen || source_put_version(source, version);
    }
    /* If more versions were compacted while this key was sent, send the compaction again.
     * Otherwise the receiver would take them for versions without a vote. */
    if (source->cell->first != source->first && !source_put_key(source))
        return false;
    source->version = 0;
    registers_move_cursor(registers, &source->cell, source->cell->next);
    return true;
}

static bool source_make_page(struct decree_registers *registers, struct copy_source *source)
{
    uint32_t bytes_max = registers->value_bytes_max < PAGE_BYTES_MAX ? registers->value_bytes_max
                                                                     : PAGE_BYTES_MAX;

    if (source->page == 0)
        registers_move_cursor(registers, &source->cell, registers->newest_cell);
    source->page++;
    decree_value_unref(source->bytes);
    source->bytes = NULL;
    for (uint32_t i = 0;
         i < PAGE_STEPS_MAX && source->cell != NULL && source->stream.size < bytes_max; i++)
        if (!source_put_next(registers, source))
            return false;
    if (source->stream.size == 0)
        return true;
    source->bytes = copy_stream_take_page(&source->stream, bytes_max);
    if (source->stream.size == 0)
        copy_stream_release(&source->stream);
    return source->bytes != NULL;
}

/* --- pulls --- */

static void source_stop(struct decree_registers *registers, struct copy_source *source)
{
    registers_move_cursor(registers, &source->cell, NULL);
    copy_stream_release(&source->stream);
    decree_value_unref(source->bytes);
    *source = (struct copy_source){.number = 0};
}

static void source_send_page(struct decree_registers *registers, const struct copy_source *source,
                             decree_node_id to)
{
    struct decree_register_message page = {.type = DECREE_REGISTER_PAGE,
                                           .to = to,
                                           .number = source->number,
                                           .version = source->page,
                                           .next = source->name,
                                           .value = source->bytes,
                                           .decided = source->page > 0 && source->cell == NULL &&
                                                      source->stream.size == 0};

    copy_stream_send(&registers->outbox, &page);
}

void copy_source_on_pull(struct decree_registers *registers,
                         const struct decree_register_message *pull)
{
    uint32_t asker = membership_index(&registers->outbox.members, pull->from);
    bool repairs = pull->next == REGISTER_FOR_REPAIR;
    struct copy_source *source;

    assert(asker < DECREE_MEMBERS_MAX);
    source = repairs ? &registers->repair_sources[asker] : &registers->move_sources[asker];
    if (pull->number < source->number || !registers_may_answer(registers, pull) ||
        !registers_raise_fence(registers, pull->first))
        return;
    if (pull->number > source->number) {
        source_stop(registers, source);
        source->number = pull->number;
        source->name = registers_new_number(registers);
        if (repairs)
            /* Restart all rounds, because the member under repair may have forgotten its answers to
             * them. */
            round_restart_all(registers);
    } else if (pull->version == source->page + 1 && !source_make_page(registers, source)) {
        source_stop(registers, source);
        return;
    }
    if (pull->version >= source->page)
        source_send_page(registers, source, pull->from);
}

void copy_source_stop_all(struct decree_registers *registers)
{
    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++) {
        source_stop(registers, &registers->move_sources[i]);
        source_stop(registers, &registers->repair_sources[i]);
    }
}
