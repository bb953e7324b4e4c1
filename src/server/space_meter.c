/* SPDX-License-Identifier: MIT */
/* space_meter.c -- measures a file system's free space on a thread of its own; see
 * space_meter.h. */
#include "space_meter.h"

#include <stdlib.h>

#include <uv.h>

#include "data_files.h"

#define INTERVAL_NS UINT64_C(2000000000)

/* A failed measurement is repeated after this short time, because at a first start the directory is
 * created only later. */
#define RETRY_NS UINT64_C(200000000)

struct space_meter {
    const char *directory;
    enum space_meter_pace pace;
    uv_thread_t thread;
    uv_cond_t wake;
    uv_mutex_t mutex; /* guards the rest */
    bool is_stopping;
    uint64_t asked, answered;     /* the requests that were made, and that are answered */
    void (*chore)(void *context); /* runs before the next measurement; may be NULL */
    void *chore_context;
    struct disk_space space;
};

/* Measures once. The caller holds the mutex, which is released meanwhile. Returns the time at which
 * the next measurement is due without a request. */
static uint64_t meter_measure(struct space_meter *meter)
{
    uint64_t asked = meter->asked;
    void (*chore)(void *context) = meter->chore;
    void *context = meter->chore_context;
    struct disk_space space;

    meter->chore = NULL;
    uv_mutex_unlock(&meter->mutex);
    if (chore != NULL)
        chore(context);
    space = data_files_space(meter->directory);
    uv_mutex_lock(&meter->mutex);
    meter->space = space;
    meter->answered = asked;
    if (meter->pace == SPACE_METER_IS_ASKED)
        return UINT64_MAX;
    return uv_hrtime() + (space.bytes != UINT64_MAX ? INTERVAL_NS : RETRY_NS);
}

static void meter_run(void *argument)
{
    struct space_meter *meter = argument;
    uint64_t due_ns = meter->pace == SPACE_METER_REPEATS ? 0 : UINT64_MAX;

    uv_mutex_lock(&meter->mutex);
    while (!meter->is_stopping) {
        uint64_t now_ns = uv_hrtime();

        if (meter->asked != meter->answered || now_ns >= due_ns)
            due_ns = meter_measure(meter);
        else if (due_ns == UINT64_MAX)
            uv_cond_wait(&meter->wake, &meter->mutex);
        else
            (void)uv_cond_timedwait(&meter->wake, &meter->mutex, due_ns - now_ns);
    }
    uv_mutex_unlock(&meter->mutex);
}

static void meter_destroy(struct space_meter *meter)
{
    uv_cond_destroy(&meter->wake);
    uv_mutex_destroy(&meter->mutex);
    free(meter);
}

struct space_meter *space_meter_start(const char *directory, enum space_meter_pace pace)
{
    struct space_meter *meter = directory != NULL ? calloc(1, sizeof(*meter)) : NULL;

    if (meter == NULL)
        return NULL;
    meter->directory = directory;
    meter->pace = pace;
    meter->space = (struct disk_space){UINT64_MAX, UINT64_MAX};
    (void)uv_mutex_init(&meter->mutex);
    (void)uv_cond_init(&meter->wake);
    if (uv_thread_create(&meter->thread, meter_run, meter) == 0)
        return meter;
    meter_destroy(meter);
    return NULL;
}

void space_meter_ask(struct space_meter *meter)
{
    space_meter_ask_after(meter, NULL, NULL);
}

void space_meter_ask_after(struct space_meter *meter, void (*chore)(void *context), void *context)
{
    if (meter == NULL)
        return;
    uv_mutex_lock(&meter->mutex);
    meter->asked++;
    meter->chore = chore;
    meter->chore_context = context;
    uv_mutex_unlock(&meter->mutex);
    uv_cond_signal(&meter->wake);
}

bool space_meter_is_busy(struct space_meter *meter)
{
    bool is_busy;

    if (meter == NULL)
        return false;
    uv_mutex_lock(&meter->mutex);
    is_busy = meter->asked != meter->answered;
    uv_mutex_unlock(&meter->mutex);
    return is_busy;
}

bool space_meter_read(struct space_meter *meter, uint64_t *ret_bytes, uint64_t *ret_free_bytes)
{
    struct disk_space space;

    if (meter == NULL)
        return false;
    uv_mutex_lock(&meter->mutex);
    space = meter->space;
    uv_mutex_unlock(&meter->mutex);
    if (space.bytes == UINT64_MAX)
        return false;
    *ret_bytes = space.bytes;
    *ret_free_bytes = space.free_bytes;
    return true;
}

void space_meter_free(struct space_meter *meter)
{
    if (meter == NULL)
        return;
    uv_mutex_lock(&meter->mutex);
    meter->is_stopping = true;
    uv_mutex_unlock(&meter->mutex);
    uv_cond_signal(&meter->wake);
    (void)uv_thread_join(&meter->thread);
    meter_destroy(meter);
}
