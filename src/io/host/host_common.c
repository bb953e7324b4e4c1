/* SPDX-License-Identifier: MIT */
/* host_common.c -- see host_common.h. */
#include "host_common.h"

#include <assert.h>

#include "sentence.h"
#include "time_units.h"

int host_common_init(struct host_common *common, uv_loop_t *loop, void (*free_owner)(void *owner),
                     void *owner, char *error_text)
{
    int error = common->carrier != NULL ? 0 : waker_init(&common->waker, loop);

    common->loop = loop;
    common->free_owner = free_owner;
    common->owner = owner;
    common->has_waker = error == 0 && common->carrier == NULL;
    common->waker.poll.data = &common->part;
    if (error != 0)
        return sentence_fail(error_text, DECREE_IO, "cannot make a way to wake the loop: %s",
                             uv_strerror(error));
    return 0;
}

void host_common_wake(void *context)
{
    struct host_common *common = context;

    if (common->carrier != NULL)
        common->carrier->wake(common->carrier, false, true);
    else
        waker_wake(&common->waker);
}

int host_common_start_journal(struct host_common *common,
                              const struct journal_thread_options *given, char *error_text)
{
    struct journal_thread_options options = *given;
    int error;

    options.wake = host_common_wake;
    options.wake_context = common;
    options.wake_descriptor = common->waker.event.descriptor;
    error = journal_thread_start(&common->journal_thread, common->disk, &options);
    if (error != 0)
        return sentence_fail(error_text, error, "cannot start the journal's thread: %s",
                             decree_error_text(error));
    common->disk = NULL; /* the journal's thread owns it now */
    common->journal = journal_thread_port(common->journal_thread);
    return 0;
}

void host_common_start(struct host_common *common, const struct loop_part_calls *calls,
                       void *context)
{
    if (common->carrier == NULL)
        loop_part_start(&common->part, common->loop, calls, context);
    common->is_running = true;
}

void host_common_set_timer(struct host_common *common, uint64_t at_ns)
{
    uint64_t now_ns = uv_hrtime();
    uint64_t delay_ms = at_ns <= now_ns ? 0 : (at_ns - now_ns + MS_NS - 1) / MS_NS;

    if (common->carrier != NULL) /* the carrier asks the engine for its deadline */
        return;
    uv_update_time(common->loop); /* a timer's delay counts from the loop's cached time */
    loop_part_set_timer(&common->part, delay_ms, 0);
}

/* ---- closing ---- */

static void on_part_closed(void *context)
{
    struct host_common *common = context;
    void (*closed)(void *context) = common->closed;
    void *closed_context = common->closed_context;

    if (common->journal != NULL)
        common->journal->ops->close(common->journal);
    disk_journal_close(common->disk);
    common->free_owner(common->owner);
    closed(closed_context);
}

void host_common_close(struct host_common *common, void (*closed)(void *context), void *context)
{
    struct transport *transport = common->transport;

    assert(common->closed == NULL);
    assert(closed != NULL);
    common->is_running = false;
    common->closed = closed;
    common->closed_context = context;
    if (common->carrier != NULL) {
        on_part_closed(common);
        return;
    }
    listen_watch_close_all(&common->listen_watches);
    if (common->has_waker) {
        loop_part_hold(&common->part);
        waker_close(&common->waker, loop_part_handle_closed);
    }
    if (transport != NULL) {
        loop_part_hold(&common->part);
        transport->ops->close(transport, loop_part_inner_closed, &common->part);
    }
    loop_part_close(&common->part, on_part_closed, common);
}

static void note_closed(void *context)
{
    *(bool *)context = true;
}

void host_common_abandon(struct host_common *common)
{
    static const struct loop_part_calls no_calls = {0};
    uv_loop_t *loop = common->loop;
    bool closed = false;

    if (common->carrier == NULL)
        loop_part_start(&common->part, loop, &no_calls, common);
    host_common_close(common, note_closed, &closed);
    while (!closed)
        uv_run(loop, UV_RUN_ONCE);
}

void host_common_release(struct host_common *common)
{
    if (common->has_waker)
        waker_release(&common->waker);
}
