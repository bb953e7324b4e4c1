/* SPDX-License-Identifier: MIT */
/* engine_export.c -- makes the bytes of an export; see engine_export.h. */
#include "engine_export.h"

#include <stdlib.h>

#include "arithmetic.h"
#include "bytes.h"
#include "checksum.h"
#include "engine_inside.h"

#define EXPORT_IDLE_NS UINT64_C(60000000000)

struct export {
    struct checksum_stream sum;
    enum export_part part;      /* the next one to write; 0: the head; beyond the last: the end */
    struct decree_value *annex; /* NULL if it is empty */
    size_t annex_at;
    uint64_t read_ns;
    void *save; /* the machine's handle, until it has saved all */
};

static void export_end_save(struct engine *engine)
{
    struct export *export = engine->export;

    if (export->save != nullptr && engine->applier != nullptr)
        engine->exchange.give_end(engine->exchange.context, export->save);
    else if (export->save != nullptr)
        engine->machine.save_end(engine->machine.context, export->save);
    export->save = nullptr;
}

void engine_drop_export(struct engine *engine)
{
    if (engine->export == nullptr)
        return;
    export_end_save(engine);
    (void)side_core_tell(engine->side, SIDE_END_EXPORT);
    decree_value_unref(engine->export->annex);
    free(engine->export);
    engine->export = nullptr;
}

bool engine_export_holds_machine(struct engine *engine)
{
    const struct export *export = engine->export;

    if (export != nullptr && engine->view.now_ns - export->read_ns >= EXPORT_IDLE_NS)
        engine_drop_export(engine);
    return engine->export != nullptr && engine->export->save != nullptr &&
           engine->applier == nullptr;
}

void engine_export_end(struct engine *engine, const struct export_reader *reader)
{
    if (reader->ticket == engine->exports)
        engine_drop_export(engine);
}

/* ---- the parts; each function returns an enum export_step, or an error ---- */

static int export_because(struct export_reader *reader, int result, const char *reason)
{
    reader->reason = reason;
    return result;
}

static void export_chunk_head(struct writer *writer, enum export_part part, size_t size)
{
    if (size == 0)
        return;
    write_u32(writer, part);
    write_u32(writer, (uint32_t)size);
    (void)write_space(writer, size);
}

static uint8_t *export_chunk_buffer(const struct writer *writer)
{
    return writer->at + EXPORT_CHUNK_HEAD_BYTES;
}

static bool export_machine_is_free(struct engine *engine)
{
    return view_is_in_step(&engine->view) && !versions_are_awaited(&engine->view) &&
           !engine_takes_state(engine) &&
           (engine->applier != nullptr || engine->saver.saving.state != SAVER_SAVING);
}

static bool export_copy_annex(struct engine *engine)
{
    struct decree_value *value;
    struct writer writer;

    if (annex_is_empty(&engine->annex))
        return true;
    value = roster_value_begin(annex_bytes_max(&engine->annex), &writer);
    if (value == nullptr)
        return false;
    annex_write(&engine->annex, &writer);
    engine->export->annex = roster_value_end(value, &writer);
    return true;
}

/* Takes the annex and the machine's state at the same slot. */
static int export_head(struct engine *engine, struct export_reader *reader, struct writer *writer)
{
    const struct engine_checks *checks = &engine->replay.checks;
    const struct view *view = &engine->view;
    uint64_t identity = view->metadata.roster.identity;
    struct export_head head = {.version = view->version,
                               .is_on_disk = engine->applier != nullptr,
                               .program = reader->program,
                               .slot = view->applied,
                               .cluster = identity != 0 ? identity : view->folder,
                               .folder = view->folder,
                               .source = reader->source,
                               .digest_kind = checks->kind};

    if (!export_machine_is_free(engine))
        return export_because(reader, EXPORT_WAITS, "the machine saves or loads another state");
    if (!head.is_on_disk && checks->digest != nullptr)
        head.digest = checks->digest(checks->context);
    engine->export->save = head.is_on_disk ? engine->exchange.give_begin(engine->exchange.context,
                                                                         &(struct exchange_hint){})
                                           : engine->machine.save_begin(engine->machine.context);
    if (engine->export->save == nullptr)
        return head.is_on_disk
                   ? export_because(reader, EXPORT_WAITS, "the machine sends its state to a peer")
                   : export_because(reader, DECREE_REFUSED, "the machine's save has failed");
    if (!export_copy_annex(engine))
        return export_because(reader, DECREE_NOMEM, "out of memory");
    export_head_write(&head, write_space(writer, EXPORT_HEAD_BYTES));
    engine->export->part++;
    return EXPORT_MORE;
}

static int export_annex(struct export *export, struct writer *writer)
{
    size_t left = export->annex != nullptr ? export->annex->size - export->annex_at : 0;
    size_t size = (size_t)min_u64(left, EXPORT_CHUNK_BYTES);

    if (size > 0)
        memcpy(export_chunk_buffer(writer), export->annex->data + export->annex_at, size);
    export_chunk_head(writer, EXPORT_ANNEX, size);
    export->annex_at += size;
    export->part += size == left;
    return EXPORT_MORE;
}

static int export_machine(struct engine *engine, struct export_reader *reader,
                          struct writer *writer)
{
    struct export *export = engine->export;
    uint8_t *dest = export_chunk_buffer(writer);
    size_t size = 0;
    int more = engine->applier != nullptr
                   ? engine->exchange.give_next(engine->exchange.context, export->save, dest,
                                                EXPORT_CHUNK_BYTES, &size)
                   : engine->machine.save_next(engine->machine.context, export->save, dest,
                                               EXPORT_CHUNK_BYTES, &size);

    if (more < 0)
        return export_because(reader, more, "the machine's save has failed");
    assert(size <= EXPORT_CHUNK_BYTES);
    export_chunk_head(writer, EXPORT_MACHINE, size);
    if (more != 0)
        return size > 0 ? EXPORT_MORE
                        : export_because(reader, EXPORT_WAITS, "the machine is still saving");
    export_end_save(engine);
    export->part++;
    return EXPORT_MORE;
}

static int export_side(struct engine *engine, struct export_reader *reader, struct writer *writer)
{
    size_t size;
    int more = side_core_export(engine->side, export_chunk_buffer(writer), EXPORT_CHUNK_BYTES,
                                &size, &reader->reason);

    if (more < 0)
        return more == DECREE_FULL ? EXPORT_WAITS : more;
    export_chunk_head(writer, EXPORT_SIDE, size);
    engine->export->part += more == 0;
    return EXPORT_MORE;
}

/* ---- the whole ---- */

static int export_begin(struct engine *engine, struct export_reader *reader)
{
    struct export *export;

    if (engine->applier == nullptr && engine->machine.save_begin == nullptr)
        return export_because(reader, DECREE_REFUSED, "the machine has no function to save it");
    (void)engine_export_holds_machine(engine);
    if (engine->export != nullptr)
        return export_because(reader, EXPORT_WAITS, "another export is under way");
    export = engine->export = aligned_alloc(alignof(struct export), sizeof(*export));
    if (export == nullptr)
        return export_because(reader, DECREE_NOMEM, "out of memory");
    *export = (struct export){};
    checksum_begin(&export->sum, 0);
    reader->ticket = ++engine->exports;
    return side_core_tell(engine->side, SIDE_EXPORT)
               ? EXPORT_MORE
               : export_because(reader, DECREE_NOMEM, "out of memory");
}

static int export_continue(struct engine *engine, struct export_reader *reader,
                           struct writer *writer)
{
    if (engine->export == nullptr || reader->ticket != engine->exports)
        return export_because(reader, DECREE_LOST,
                              "the member has loaded another state, or switched its version, or "
                              "the export was not read for a minute");
    engine->export->read_ns = engine->view.now_ns;
    if (compare_is_contradicted(&engine->compare))
        return export_because(reader, DECREE_REFUSED,
                              "this member's state differs from that of a voter");
    if (engine->export->part == 0)
        return export_head(engine, reader, writer);
    switch (engine->export->part) {
    case EXPORT_ANNEX:
        return export_annex(engine->export, writer);
    case EXPORT_MACHINE:
        return export_machine(engine, reader, writer);
    case EXPORT_SIDE:
        return export_side(engine, reader, writer);
    }
    write_u64(writer, 0);
    return EXPORT_DONE;
}

int engine_export_read(struct engine *engine, struct export_reader *reader,
                       uint8_t data[static EXPORT_PIECE_BYTES], size_t *ret_size)
{
    int step = reader->ticket == 0 ? export_begin(engine, reader) : EXPORT_MORE;
    struct writer writer;

    assert(!engine->view.is_busy);
    writer_init(&writer, data, EXPORT_PIECE_BYTES);
    if (step == EXPORT_MORE)
        step = export_continue(engine, reader, &writer);
    if (writer.at > data)
        checksum_add(&engine->export->sum, data, (size_t)(writer.at - data));
    if (step == EXPORT_DONE)
        write_u64(&writer, checksum_end(&engine->export->sum));
    if (step <= EXPORT_DONE)
        engine_export_end(engine, reader);
    *ret_size = (size_t)(writer.at - data);
    return step;
}
