/* SPDX-License-Identifier: MIT */
/* member_annex.c -- supplies a member's ordered log and registers for a snapshot; see
 * member_annex.h. The log is captured at the same moment as the store, and the registers
 * afterwards. */
#include "member_annex.h"

#include <stdlib.h>

#include "engine_cores.h"
#include "register_backup.h"

/* A snapshot waits up to CONFIRM_NS for the peers to confirm that this member has all versions
 * of the registers. It waits only CONFIRM_IN_VAIN_NS if the peers are unlikely to give that
 * confirmation. */
#define CONFIRM_NS UINT64_C(5000000000)
#define CONFIRM_IN_VAIN_NS UINT64_C(500000000)

struct opened_annex {
    struct log_backend *backend;
    /* A snapshot reads the ordered log twice, so there is one save of the log for each pass. Their
     * field `save` is NULL if the log never had an item. */
    struct log_reading passes[2];
    size_t pass;
    /* The backup of the registers, or NULL if the member had no node when the snapshot began. */
    struct register_backup *registers;
    uint64_t opened_ns;
    bool has_waited, has_copied;
};

static struct engine *annex_engine(const struct opened_annex *annex)
{
    return annex->backend->host == NULL ? NULL : host_engine(annex->backend->host);
}

static void annex_close(void *opened)
{
    struct opened_annex *annex = opened;

    log_reading_end(&annex->passes[0]);
    log_reading_end(&annex->passes[1]);
    register_backup_free(annex->registers);
    free(annex);
}

static void *annex_open(void *context)
{
    struct opened_annex *annex = calloc(1, sizeof(*annex));
    struct log_backend *backend = context;
    struct engine *engine;
    bool has_memory = true;

    if (annex == NULL)
        return NULL;
    annex->backend = backend;
    annex->opened_ns = uv_hrtime();
    for (size_t i = 0; i < 2 && ordered_log_last(backend->items) > 0; i++)
        has_memory = has_memory && log_reading_begin(&annex->passes[i], backend);
    engine = annex_engine(annex);
    if (engine != NULL) {
        annex->registers = register_backup_new(engine_register_core(engine));
        has_memory = has_memory && annex->registers != NULL;
        engine_wake_cores(engine);
    }
    if (has_memory)
        return annex;
    annex_close(annex);
    return NULL;
}

static int annex_read_log(struct opened_annex *annex, uint8_t *data, size_t size, size_t *ret_size)
{
    struct log_reading *reading = &annex->passes[annex->pass];
    int state;

    if (reading->save == NULL)
        return 0;
    state = reading->is_lost ? DECREE_LOST : log_save_next(reading->save, data, size, ret_size);
    if (state == 0) {
        log_reading_end(reading);
        annex->pass = 1;
    }
    return state;
}

static bool annex_waits(const struct opened_annex *annex, const struct engine *engine)
{
    bool has_hope = host_latest_status(annex->backend->host)->leader != 0 &&
                    engine_started_level(engine) >= FEATURES_0_3;

    return !annex->has_waited &&
           !register_backup_is_confirmed(annex->registers, engine_register_core(engine)) &&
           uv_hrtime() - annex->opened_ns < (has_hope ? CONFIRM_NS : CONFIRM_IN_VAIN_NS);
}

static int annex_copy_registers(struct opened_annex *annex)
{
    const struct engine *engine = annex_engine(annex);
    int state;

    if (engine == NULL || annex->registers == NULL)
        return DECREE_LOST;
    if (annex_waits(annex, engine))
        return ANNEX_WAITS;
    annex->has_waited = true;
    state = register_backup_copy(annex->registers, engine_register_core(engine));
    annex->has_copied = state == 0;
    return state < 0 ? state : ANNEX_MORE;
}

static int annex_read_stream(void *opened, enum annex_stream stream, uint8_t *data, size_t size,
                             size_t *ret_size)
{
    struct opened_annex *annex = opened;

    *ret_size = 0;
    if (stream == ANNEX_LOG)
        return annex_read_log(annex, data, size, ret_size);
    return annex->has_copied ? register_backup_read(annex->registers, data, size, ret_size)
                             : annex_copy_registers(annex);
}

struct annex_source member_annex_source(struct log_backend *backend)
{
    return (struct annex_source){backend, annex_open, annex_read_stream, annex_close};
}
