/* SPDX-License-Identifier: MIT */
/* kv_exchange.c -- see kv_exchange.h. */
#include "kv_exchange.h"

#include <inttypes.h>
#include <stdlib.h>

#include "bytes.h"
#include "delta.h"
#include "image.h"

enum hint_kind { HINT_BASE = 1 };
enum stream_form { FORM_IMAGE = 1, FORM_DELTA };

struct kv_giving { /* it has one of the writers */
    struct image_writer *image;
    struct delta_writer *delta;
    uint64_t bytes;
    bool has_begun;
};

struct kv_taking { /* it has neither before the first byte */
    struct kv_loading *image;
    struct delta_taker *delta;
    bool has_base;
};

/* ---- the sender ---- */

static void give_end(void *context, void *give)
{
    struct kv_giving *giving = give;

    (void)context;
    image_writer_free(giving->image);
    delta_writer_free(giving->delta);
    free(giving);
}

static bool read_base(const struct exchange_hint *hint, struct delta_base *base)
{
    struct reader reader;

    reader_init(&reader, hint->bytes, hint->size);
    if (read_u8(&reader) != HINT_BASE)
        return false;
    base->revision = (int64_t)read_u64(&reader);
    base->compacted = (int64_t)read_u64(&reader);
    base->migration = read_u64(&reader);
    return reader_done(&reader);
}

static void *give_begin(void *context, const struct exchange_hint *hint)
{
    const struct kv *kv = ((struct kv_backend *)context)->stores.kv;
    struct kv_giving *giving = calloc(1, sizeof(*giving));
    struct delta_base base;

    if (giving == NULL)
        return NULL;
    if (read_base(hint, &base) && delta_can_write(kv, &base))
        giving->delta = delta_writer_new(kv, &base);
    else
        giving->image = image_writer_new(kv);
    giving->bytes = delta_bytes(kv, giving->delta != NULL ? base.revision : 0);
    if (giving->delta != NULL || giving->image != NULL)
        return giving;
    free(giving);
    return NULL;
}

static int give_next(void *context, void *give, uint8_t *data, size_t size, size_t *ret_size)
{
    struct kv_giving *giving = give;
    size_t head = giving->has_begun ? 0 : 1;
    bool is_delta = giving->delta != NULL;

    (void)context;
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

static uint64_t give_size(void *context, void *give)
{
    (void)context;
    return ((struct kv_giving *)give)->bytes;
}

/* ---- the receiver ---- */

static void *take_begin(void *context, bool wants_all, struct exchange_hint *hint)
{
    const struct kv *kv = ((struct kv_backend *)context)->stores.kv;
    struct kv_taking *taking = calloc(1, sizeof(*taking));
    struct delta_base base;
    struct writer writer;

    if (taking == NULL || wants_all || !delta_base_of(kv, &base))
        return taking;
    taking->has_base = true;
    writer_init(&writer, hint->bytes, sizeof(hint->bytes));
    write_u8(&writer, HINT_BASE);
    write_u64(&writer, (uint64_t)base.revision);
    write_u64(&writer, (uint64_t)base.compacted);
    write_u64(&writer, base.migration);
    hint->size = (size_t)(writer.at - hint->bytes);
    return taking;
}

static int take_form(struct kv_stores *stores, struct kv_taking *taking, uint8_t form)
{
    if (form == FORM_IMAGE)
        taking->image = kv_stores_load_begin(stores);
    else if (form == FORM_DELTA && taking->has_base)
        taking->delta = delta_taker_new(stores->kv);
    else
        return DECREE_VERSION;
    return taking->image != NULL || taking->delta != NULL ? 0 : DECREE_NOMEM;
}

static int delta_step(const struct kv_stores *stores, const struct kv_taking *taking, bool has_more)
{
    const char *fault = delta_taker_fault(taking->delta);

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
    int error = head == 1 ? take_form(stores, taking, data[0]) : 0;

    if (error != 0)
        return error;
    if (taking->image != NULL) {
        *ret_taken = size;
        return kv_stores_load_next(stores, taking->image, data + head, size - head);
    }
    *ret_taken = head + delta_taker_add(taking->delta, data + head, size - head);
    return delta_step(stores, taking, true);
}

static int take_finish(void *context, void *take)
{
    const struct kv_taking *taking = take;

    if (taking->delta == NULL)
        return taking->image != NULL ? EXCHANGE_DONE : DECREE_CORRUPT;
    return delta_step(&((struct kv_backend *)context)->stores, taking,
                      delta_taker_check(taking->delta));
}

/* The services treat a store that has taken a delta as another one: they have not seen its commands. */
static int take_switch(void *context, void *take, decree_slot slot)
{
    struct kv_backend *backend = context;
    struct kv_taking *taking = take;
    struct kv_loading *image = taking->image;

    (void)slot;
    taking->image = NULL;
    if (image != NULL)
        return kv_backend_machine(backend).load_end(backend, image, true);
    if (delta_taker_switch(taking->delta))
        return EXCHANGE_MORE;
    backend->result = (struct kv_result){0};
    backend->base.store_changes++;
    return EXCHANGE_DONE;
}

static void take_end(void *context, void *take)
{
    struct kv_taking *taking = take;

    if (taking->image != NULL)
        (void)kv_stores_load_end(&((struct kv_backend *)context)->stores, taking->image, false);
    delta_taker_free(taking->delta);
    free(taking);
}

struct machine_exchange kv_exchange_port(struct kv_backend *backend)
{
    return (struct machine_exchange){.context = backend,
                                     .local_begin = kv_backend_machine(backend).save_begin,
                                     .give_begin = give_begin,
                                     .give_next = give_next,
                                     .give_size = give_size,
                                     .give_end = give_end,
                                     .take_begin = take_begin,
                                     .take_next = take_next,
                                     .take_finish = take_finish,
                                     .take_switch = take_switch,
                                     .take_end = take_end};
}
