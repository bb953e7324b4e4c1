/* SPDX-License-Identifier: MIT */
/* passage_state.c -- ends a call that was passed on to etcd. It also makes the linearizable reads
 * of decree that show whether etcd is still the side that serves; see passage_inside.h. */
#include <stdio.h>

#include "passage_inside.h"

/* ---- ends ---- */

void passage_drop_queue(struct passage *passage)
{
    passage->relay->queued_bytes -= passage->queue.size;
    byte_buffer_release(&passage->queue);
    relay_spools_release(&passage->spools);
    passage->taken = passage->cleared = passage->clearing = 0;
}

void passage_leave_etcd(struct passage *passage)
{
    if (passage->upstream != NULL)
        passage->relay->port.cancel(passage->upstream);
    passage->upstream = NULL;
}

void passage_free(struct passage *passage)
{
    passage->call = NULL;
    passage_leave_etcd(passage);
    relay_hearing_end(&passage->hearing);
    task_cancel(&passage->task);
    list_remove(&passage->link);
    if (passage->is_busy)
        return;
    passage_drop_queue(passage);
    /* Wipe the request, because it may hold a password. */
    if (passage->request.size > 0)
        explicit_bzero(passage->request.data, passage->request.size);
    byte_buffer_release(&passage->request);
    byte_buffer_release(&passage->unanswered);
    free(passage);
}

struct passage **passage_place(struct grpc_call *call)
{
    return (struct passage **)(void *)call->state;
}

struct grpc_call *passage_release(struct passage *passage)
{
    struct grpc_call *call = passage->call;
    bool is_unary = passage->is_unary;

    if (passage->has_met_pause && passage_waited_ms(passage) > passage->relay->paused_ms)
        passage->relay->paused_ms = passage_waited_ms(passage);
    passage_free(passage);
    if (is_unary)
        return grpc_resume(call) ? call : NULL;
    *passage_place(call) = NULL;
    return grpc_is_awaited(call) ? call : NULL;
}

void passage_end(struct passage *passage, enum grpc_status status, const char *text)
{
    char copy[PASSAGE_TEXT_BYTES];
    struct grpc_call *call;

    (void)snprintf(copy, sizeof(copy), "%s", text);
    call = passage_release(passage);
    if (call != NULL)
        grpc_stream_end(call, status, copy);
}

void passage_fail(struct passage *passage, enum etcd_error error)
{
    passage_end(passage, etcd_error_status(error), etcd_error_text(error));
}

void passage_go_home(struct passage *passage)
{
    struct grpc_call *call = passage_release(passage);

    if (call != NULL)
        grpc_end_detour(call);
}

/* ---- the backend ---- */

void passage_on_backend(void *argument, int error, decree_slot slot, void *result)
{
    struct passage *passage = argument;

    (void)slot;
    (void)result;
    passage->is_busy = false;
    passage->is_confirmed = error == 0;
    if (passage->call == NULL)
        passage_free(passage);
    else
        passage_wake(passage);
}

bool passage_confirm(struct passage *passage)
{
    struct backend *backend = passage->relay->services->backend;

    if (passage->is_confirmed) {
        passage->is_confirmed = false;
        return true;
    }
    if (!passage->is_busy) {
        passage->is_busy = backend->ops->read(backend, passage_on_backend, passage) == 0;
        passage->clearing = passage->queue.size;
    }
    tasks_poll(passage_tasks(passage), &passage->task);
    return false;
}
