/* SPDX-License-Identifier: MIT */
/* kv_exchange.c -- sends the store to a peer, and receives one; see kv_exchange.h. */
#include "kv_exchange.h"

#include <inttypes.h>
#include <stdlib.h>

#include "bytes.h"
#include "delta.h"
#include "image.h"
#include "spare_values.h"

/* When a peer asks for the records of a damaged slab, one slice sends this many bytes. */
#define RECORDS_BYTES (256u << 10)

enum hint_kind { HINT_BASE = 1, HINT_RANGE, HINT_ACCEPTS_DAMAGE };
enum stream_form { FORM_IMAGE = 1, FORM_DELTA };

/* The state of the sender. It sends a whole image, or a delta, or the records of a range of
 * revisions. */
struct kv_giving {
    struct image_writer *image;
    struct delta_writer *delta;
    struct revision_range range; /* the part of the range that is still to be read */
    struct byte_buffer records;
    size_t given; /* the bytes of `records` that are sent */
    bool has_ended;
    uint64_t bytes;
    bool has_begun;
};

/* The state of the receiver. `image` and `delta` are both NULL before the first byte. */
struct kv_taking {
    struct kv_loading *image;
    struct delta_loader *delta;
    struct spare_values spares;
    bool has_base, takes_damage;
    bool repairs; /* The bytes are records for the repair of a damaged slab. */
};

/* ---- the sender ---- */

static void give_end(void *, void *give)
{
    struct kv_giving *giving = give;

    image_writer_free(giving->image);
    delta_writer_free(giving->delta);
    byte_buffer_release(&giving->records);
    free(giving);
}

static bool accepts_damage(const struct exchange_hint *hint)
{
    return hint->size > 0 && hint->bytes[0] == HINT_ACCEPTS_DAMAGE;
}

static bool read_base(const struct exchange_hint *hint, struct delta_base *base)
{
    struct reader reader;

    reader_init(&reader, hint->bytes, hint->size);
    if (read_u8(&reader) != HINT_BASE && !accepts_damage(hint))
        return false;
    base->revision = (int64_t)read_u64(&reader);
    base->compacted = (int64_t)read_u64(&reader);
    base->extension = read_u64(&reader);
    return reader_done(&reader);
}

static bool read_range(const struct exchange_hint *hint, struct revision_range *range)
{
    struct reader reader;

    reader_init(&reader, hint->bytes, hint->size);
    if (read_u8(&reader) != HINT_RANGE)
        return false;
    range->first.main = (int64_t)read_u64(&reader);
    range->first.sub = (int64_t)read_u64(&reader);
    range->last.main = (int64_t)read_u64(&reader);
    range->last.sub = (int64_t)read_u64(&reader);
    return reader_done(&reader) && range->first.main > 0;
}

static bool has_damage_after(const struct kv *kv, int64_t revision)
{
    struct kv_damage damage;

    for (uint32_t from = 0; kv_damage_next(kv, from, &damage); from = damage.slab + 1)
        if (damage.range.last.main > revision)
            return true;
    return false;
}

/* Begins a stream to a peer. It chooses between the records of one slab, the changes since the
 * peer's state (a delta), and the whole store (an image). Writing a delta or an ordinary image
 * fails at a damaged value, and for an image that may take long. So a damaged store sends an
 * image only if the peer accepts one with damage. */
static void *give_begin(void *context, const struct exchange_hint *hint)
{
    const struct kv *kv = ((struct kv_backend *)context)->stores.kv;
    struct kv_giving *giving = calloc(1, sizeof(*giving));
    struct delta_base base;

    if (giving == NULL || read_range(hint, &giving->range))
        return giving;
    if (read_base(hint, &base) && delta_can_write(kv, &base) &&
        !(accepts_damage(hint) && has_damage_after(kv, base.revision)))
        giving->delta = delta_writer_new(kv, &base);
    else if (!has_damage_after(kv, 0))
        giving->image = image_writer_new(kv);
    else if (accepts_damage(hint))
        giving->image = image_writer_new_with_damage(kv);
    giving->bytes = delta_bytes(kv, giving->delta != NULL ? base.revision : 0);
    if (giving->delta != NULL || giving->image != NULL)
        return giving;
    free(giving);
    return NULL;
}

static int give_records(const struct kv *kv, struct kv_giving *giving, uint8_t *data, size_t size,
                        size_t *ret_size)
{
    struct byte_buffer *records = &giving->records;

    if (giving->given == records->size) {
        records->size = giving->given = 0;
        giving->has_ended = !kv_repair_give(kv, &giving->range, RECORDS_BYTES, records);
    }
    if (records->failed)
        return DECREE_NOMEM;
    *ret_size = size < records->size - giving->given ? size : records->size - giving->given;
    if (*ret_size > 0)
        memcpy(data, records->data + giving->given, *ret_size);
    giving->given += *ret_size;
    return giving->has_ended && giving->given == records->size ? EXCHANGE_DONE : EXCHANGE_MORE;
}

static int give_next(void *context, void *give, uint8_t *data, size_t size, size_t *ret_size)
{
    struct kv_giving *giving = give;
    size_t head = giving->has_begun ? 0 : 1;
    bool is_delta = giving->delta != NULL;

    if (!is_delta && giving->image == NULL)
        return give_records(((struct kv_backend *)context)->stores.kv, giving, data, size,
                            ret_size);
    data[0] = is_delta ? FORM_DELTA : FORM_IMAGE;
    giving->has_begun = true;
    if (is_delta ? !delta_writer_read(giving->delta, data + head, size - head, ret_size)
                 : !image_writer_read(giving->image, data + head, size - head, ret_size))
        return DECREE_CORRUPT;
    *ret_size += head;
    return (is_delta ? delta_writer_is_done(giving->delta) : image_writer_is_done(giving->image))
               ? EXCHANGE_DONE
               : EXCHANGE_MORE;
}

static uint64_t give_size(void *, void *give)
{
    return ((struct kv_giving *)give)->bytes;
}

/* ---- the receiver ---- */

static void *take_begin(void *context, bool wants_all, struct exchange_hint *hint)
{
    struct kv_backend *backend = context;
    const struct roster *roster = backend->base.ops->roster(&backend->base);
    bool takes_damage = roster != NULL &&
                        kv_repair_schedule_begin_state(&backend->repair_schedule,
                                                       backend->stores.kv, roster->count - 1);
    struct kv_taking *taking = calloc(1, sizeof(*taking));
    struct delta_base base;
    struct writer writer;

    if (taking == NULL)
        return NULL;
    taking->takes_damage = takes_damage;
    taking->has_base = !wants_all && delta_base_of(backend->stores.kv, &base);
    writer_init(&writer, hint->bytes, sizeof(hint->bytes));
    if (taking->has_base || takes_damage)
        write_u8(&writer, takes_damage ? HINT_ACCEPTS_DAMAGE : HINT_BASE);
    if (taking->has_base) {
        write_u64(&writer, (uint64_t)base.revision);
        write_u64(&writer, (uint64_t)base.compacted);
        write_u64(&writer, base.extension);
    }
    hint->size = (size_t)(writer.at - hint->bytes);
    return taking;
}

static bool take_spare(void *, void *take, const uint8_t *command, size_t size)
{
    struct kv_taking *taking = take;

    return !taking->takes_damage || spare_values_add(&taking->spares, command, size);
}

static void *repair_part_begin(void *context, struct exchange_hint *hint)
{
    struct kv_backend *backend = context;
    const struct roster *roster = backend->base.ops->roster(&backend->base);
    const struct revision_range *range = &backend->repair_schedule.damage.range;
    struct kv_taking *taking;
    struct writer writer;

    if (roster == NULL ||
        !kv_repair_schedule_begin(&backend->repair_schedule, backend->stores.kv, roster->count - 1,
                                  backend->stores.logger) ||
        (taking = calloc(1, sizeof(*taking))) == NULL)
        return NULL;
    taking->repairs = true;
    writer_init(&writer, hint->bytes, sizeof(hint->bytes));
    write_u8(&writer, HINT_RANGE);
    write_u64(&writer, (uint64_t)range->first.main);
    write_u64(&writer, (uint64_t)range->first.sub);
    write_u64(&writer, (uint64_t)range->last.main);
    write_u64(&writer, (uint64_t)range->last.sub);
    hint->size = (size_t)(writer.at - hint->bytes);
    return taking;
}

static void prefetch(void *context, const struct decree_value *const *values, uint32_t count)
{
    struct kv_bytes commands[EXCHANGE_PREFETCH_MAX];

    for (uint32_t i = 0; i < count; i++)
        commands[i] = (struct kv_bytes){values[i]->data, values[i]->size};
    kv_prefetch(((struct kv_backend *)context)->stores.kv, commands, count);
}

static bool is_damaged(void *context)
{
    struct kv_damage damage;

    return kv_damage_next(((struct kv_backend *)context)->stores.kv, 0, &damage);
}

static bool lacks_state(void *context)
{
    return ((struct kv_backend *)context)->repair_schedule.state_asks > 0;
}

/* Passes records from a peer to the repair of a slab. There may be no repair any more, if a
 * peer's whole state has replaced the store meanwhile. */
static int take_records(struct kv_repair_schedule *repair_schedule, const uint8_t *data,
                        size_t size, size_t *ret_taken)
{
    *ret_taken = size;
    if (repair_schedule->repairer == NULL ||
        !kv_repairer_add(repair_schedule->repairer, data, size))
        return DECREE_FULL;
    return EXCHANGE_MORE;
}

static int take_form(struct kv_stores *stores, struct kv_taking *taking, uint8_t form)
{
    if (form == FORM_IMAGE)
        taking->image = kv_stores_load_begin(stores, &taking->spares);
    else if (form == FORM_DELTA && taking->has_base)
        taking->delta = delta_loader_new(stores->kv);
    else
        return DECREE_VERSION;
    return taking->image != NULL || taking->delta != NULL ? 0 : DECREE_NOMEM;
}

static int delta_step(const struct kv_stores *stores, const struct kv_taking *taking, bool has_more)
{
    const char *fault = delta_loader_fault(taking->delta);

    if (fault == NULL)
        return has_more ? EXCHANGE_MORE : EXCHANGE_DONE;
    log_warn(stores->logger, "changes_refused",
             "revision=%" PRId64 " reason=\"%s; the member fetches the whole store instead\"",
             kv_revision(stores->kv), fault);
    return DECREE_CORRUPT;
}

static int take_next(void *context, void *take, const uint8_t *data, size_t size, size_t *ret_taken)
{
    struct kv_stores *stores = &((struct kv_backend *)context)->stores;
    struct kv_taking *taking = take;
    size_t head = taking->image == NULL && taking->delta == NULL ? 1 : 0;
    int error;

    if (taking->repairs)
        return take_records(&((struct kv_backend *)context)->repair_schedule, data, size,
                            ret_taken);
    if (head == 1 && (error = take_form(stores, taking, data[0])) != 0)
        return error;
    if (taking->image != NULL) {
        *ret_taken = size;
        return kv_stores_load_next(stores, taking->image, data + head, size - head);
    }
    *ret_taken = head + delta_loader_add(taking->delta, data + head, size - head);
    stores->taken_bytes += *ret_taken;
    return delta_step(stores, taking, true);
}

static int take_finish(void *context, void *take)
{
    struct kv_backend *backend = context;
    const struct kv_taking *taking = take;

    if (taking->repairs) {
        if (backend->repair_schedule.repairer == NULL ||
            !kv_repair_schedule_finish(&backend->repair_schedule, backend->stores.kv))
            return DECREE_NOT_FOUND;
        return EXCHANGE_DONE;
    }
    if (taking->delta != NULL)
        return delta_step(&backend->stores, taking, delta_loader_check(taking->delta));
    if (taking->image == NULL)
        return DECREE_CORRUPT;
    return EXCHANGE_DONE;
}

/* Switches to the received state. Even after a delta, the services treat the store as a new one,
 * because they have not seen the commands that changed it. */
static int take_switch(void *context, void *take, decree_slot)
{
    struct kv_backend *backend = context;
    struct kv_taking *taking = take;
    struct kv_loading *image = taking->image;

    taking->image = NULL;
    if (image != NULL)
        return kv_backend_machine(backend).load_end(backend, image, true);
    if (delta_loader_switch(taking->delta))
        return EXCHANGE_MORE;
    backend->result = (struct kv_result){0};
    kv_repair_schedule_release(&backend->repair_schedule);
    backend->base.store_changes++;
    return EXCHANGE_DONE;
}

static void take_end(void *context, void *take)
{
    struct kv_taking *taking = take;

    if (taking->image != NULL)
        (void)kv_stores_load_end(&((struct kv_backend *)context)->stores, taking->image, false);
    delta_loader_free(taking->delta);
    spare_values_release(&taking->spares);
    free(taking);
}

/* A member must never skip a command, so it aborts if there is no memory for this one. */
static struct decree_value *recovery_command(uint64_t leap)
{
    struct decree_value *value = command_value(
        &(struct command){.op = COMMAND_LEAP, .u.leap = leap});

    if (value == NULL)
        abort();
    return value;
}

struct machine_exchange kv_exchange_port(struct kv_backend *backend)
{
    backend->can_hold = true;
    return (struct machine_exchange){.context = backend,
                                     .prefetch = prefetch,
                                     .recovery_command = recovery_command,
                                     .local_begin = kv_backend_local_begin,
                                     .on_checkpoint = kv_backend_on_checkpoint,
                                     .wants_checkpoint = kv_backend_wants_checkpoint,
                                     .give_begin = give_begin,
                                     .give_next = give_next,
                                     .give_size = give_size,
                                     .give_end = give_end,
                                     .take_begin = take_begin,
                                     .take_spare = take_spare,
                                     .take_next = take_next,
                                     .take_finish = take_finish,
                                     .take_switch = take_switch,
                                     .take_end = take_end,
                                     .is_damaged = is_damaged,
                                     .lacks_state = lacks_state,
                                     .repair_part_begin = repair_part_begin};
}
