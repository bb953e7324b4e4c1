/* SPDX-License-Identifier: MIT */
/* member_extras.c -- supplies a member's ordered log and registers for a snapshot; see
 * member_extras.h. The log is captured at the same moment as the store, and the registers
 * afterwards. */
#include "member_extras.h"

#include <stdlib.h>

#include "engine_registers.h"
#include "register_backup.h"

/* A snapshot waits up to CONFIRM_NS for the peers to confirm that this member has all versions
 * of the registers. It waits only CONFIRM_IN_VAIN_NS if the peers are unlikely to give that
 * confirmation. */
#define CONFIRM_NS UINT64_C(5000000000)
#define CONFIRM_IN_VAIN_NS UINT64_C(500000000)

struct opened_extras {
    struct log_backend *backend;
    /* A snapshot reads the ordered log twice, so there is one save of the log for each pass. Their
     * field `save` is NULL if the log never had an item. */
    struct log_reading passes[2];
    size_t pass;
    /* The backup of the registers, or NULL if the member had no node when the snapshot began. */
    struct register_backup *registers;
    uint64_t opened_ns;
    bool has_waited, has_copied, is_confirmed;
};

static struct engine *extras_engine(const struct opened_extras *extras)
{
    return extras->backend->host == NULL ? NULL : host_engine(extras->backend->host);
}

static void extras_close(void *opened)
{
    struct opened_extras *extras = opened;

    log_reading_end(&extras->passes[0]);
    log_reading_end(&extras->passes[1]);
    register_backup_free(extras->registers);
    free(extras);
}

static void *extras_open(void *context)
{
    struct opened_extras *extras = calloc(1, sizeof(*extras));
    struct log_backend *backend = context;
    struct engine *engine;
    bool has_memory = true;

    if (extras == NULL)
        return NULL;
    extras->backend = backend;
    extras->opened_ns = uv_hrtime();
    for (size_t i = 0; i < 2 && ordered_log_last(backend->items) > 0; i++)
        has_memory = has_memory && log_reading_begin(&extras->passes[i], backend);
    engine = extras_engine(extras);
    if (engine != NULL) {
        extras->registers = register_backup_new(engine_register_core(engine));
        has_memory = has_memory && extras->registers != NULL;
        engine_wake_cores(engine);
    }
    if (has_memory)
        return extras;
    extras_close(extras);
    return NULL;
}

static int extras_read_log(struct opened_extras *extras, uint8_t *data, size_t size,
                           size_t *ret_size)
{
    struct log_reading *reading = &extras->passes[extras->pass];
    int state;

    if (reading->save == NULL)
        return 0;
    state = reading->is_lost ? DECREE_LOST : log_save_next(reading->save, data, size, ret_size);
    if (state == 0) {
        log_reading_end(reading);
        extras->pass = 1;
    }
    return state;
}

static bool extras_waits(const struct opened_extras *extras, const struct engine *engine)
{
    bool has_hope = host_latest_status(extras->backend->host)->leader != 0;

    return !extras->has_waited &&
           !register_backup_is_confirmed(extras->registers, engine_register_core(engine)) &&
           uv_hrtime() - extras->opened_ns < (has_hope ? CONFIRM_NS : CONFIRM_IN_VAIN_NS);
}

static int extras_copy_registers(struct opened_extras *extras)
{
    const struct engine *engine = extras_engine(extras);
    int state;

    if (engine == NULL || extras->registers == NULL)
        return DECREE_LOST;
    if (extras_waits(extras, engine))
        return EXTRAS_WAITS;
    if (!extras->has_waited)
        extras->is_confirmed = register_backup_is_confirmed(extras->registers,
                                                            engine_register_core(engine));
    extras->has_waited = true;
    state = register_backup_copy(extras->registers, engine_register_core(engine));
    extras->has_copied = state == 0;
    return state < 0 ? state : EXTRAS_MORE;
}

static int extras_read_stream(void *opened, enum extras_stream stream, uint8_t *data, size_t size,
                              size_t *ret_size)
{
    struct opened_extras *extras = opened;

    *ret_size = 0;
    if (stream == EXTRAS_LOG)
        return extras_read_log(extras, data, size, ret_size);
    return extras->has_copied ? register_backup_read(extras->registers, data, size, ret_size)
                              : extras_copy_registers(extras);
}

static bool extras_is_confirmed(const void *opened)
{
    return ((const struct opened_extras *)opened)->is_confirmed;
}

struct extras_source member_extras_source(struct log_backend *backend)
{
    return (struct extras_source){backend, extras_open, extras_read_stream, extras_close,
                                  extras_is_confirmed};
}
