/* SPDX-License-Identifier: MIT */
/* lock_contender.c -- takes a call through the steps of getting a lock; see lock_contender.h.
 *
 *     task --> contender_run() does a step --> backend --> on_...() sets the next state
 *
 * A contender is never freed while the backend works on an operation of it. When the operation
 * completes, contender_completed() checks whether the caller has left, or the server closes, in the
 * meantime.
 */
#include "lock_contender.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "async_call.h"
#include "kv_propose.h"
#include "lease_id.h"
#include "rights.h"
#include "services.h"
#include "watch_hub.h"

/* A call that names no lease gets a new lease with this TTL, which is the default of etcd's
 * sessions. */
#define GRANTED_SECONDS 60u

enum contender_state {
    GRANTING = 1,
    ENTERING,
    /* The contender watches the key ahead of its own. When it wakes, it checks again which key that
     * is. */
    WAITING,
    CONFIRMING,
    FAILING, /* The contender's watch has run out of memory, so the call fails. */
    LEAVING,
    EVICTING, /* The server deletes the contender's key, because its user lacks the right. */
};

struct lock_contender {
    struct task task;
    const struct services *services;
    struct id_link by_made; /* in lock_contenders.by_made, unless a twin stands there */
    struct list_link twins; /* a ring of the contenders with the same `made` */
    const struct lock_contender_events *events; /* NULL: the caller has left */
    void *context;
    enum contender_state state;
    bool under_way; /* The contender waits for the backend to complete an operation. */
    bool granted;   /* The contender's lease was granted for this call. */
    bool entered;   /* The contender's key has been written. */
    bool joined;    /* Another call had already created the contender's key. */
    bool sets_value;
    bool watching;
    struct caller caller;
    struct watch_stream stream;
    int64_t lease, made, entry_revision;
    struct lock_prefix prefix;
    struct kv_bytes key, value;
    size_t kept_bytes; /* the size of `bytes` */
    uint8_t bytes[];   /* holds the bytes of `prefix`, `key` and `value` */
};

struct kv_bytes lock_contender_name(const struct lock_contender *contender)
{
    return (struct kv_bytes){contender->prefix.begin, contender->prefix.size - 1};
}

struct kv_bytes lock_contender_key(const struct lock_contender *contender)
{
    return contender->key;
}

int64_t lock_contender_lease(const struct lock_contender *contender)
{
    return contender->lease;
}

int64_t lock_contender_made(const struct lock_contender *contender)
{
    return contender->made;
}

int64_t lock_contender_entered(const struct lock_contender *contender)
{
    return contender->entry_revision;
}

static const struct kv *contender_kv(const struct lock_contender *contender)
{
    return contender->services->backend->ops->kv(contender->services->backend);
}

static void contender_unwatch(struct lock_contender *contender)
{
    if (contender->watching)
        watch_stream_close(&contender->stream);
    contender->watching = false;
}

/* Returns false when out of memory. */
static bool contender_join_twins(struct lock_contender *contender)
{
    struct id_table *table = &contender->services->contenders->by_made;
    struct id_link *twin = id_table_find(table, contender->made);

    contender->by_made.id = contender->made;
    if (twin == nullptr)
        return id_table_add(table, &contender->by_made, nullptr);
    list_append(&list_owner(twin, struct lock_contender, by_made)->twins, &contender->twins);
    return true;
}

static void contender_leave_twins(struct lock_contender *contender)
{
    struct id_table *table = &contender->services->contenders->by_made;
    struct lock_contender *next = list_owner(contender->twins.next, struct lock_contender, twins);

    list_remove(&contender->twins);
    if (id_table_find(table, contender->made) != &contender->by_made)
        return;
    id_table_remove(table, &contender->by_made);
    if (next != contender)
        (void)id_table_add(table, &next->by_made, nullptr); /* The table has just got room. */
}

static void contender_free(struct lock_contender *contender)
{
    assert(!contender->under_way);
    contender_unwatch(contender);
    task_cancel(&contender->task);
    contender_leave_twins(contender);
    contender->services->contenders->count--;
    free(contender);
}

static void contender_drop(struct task *task)
{
    contender_free(list_owner(task, struct lock_contender, task));
}

enum etcd_error lock_contender_judge(const struct lock_contender *contender)
{
    const struct kv *kv = contender_kv(contender);
    struct command_caller caller = caller_for_command(&contender->caller);
    enum kv_error error = kv_permits_keys(kv, &caller, AUTH_WRITE, contender->key,
                                          (struct kv_bytes){0});

    if (error == KV_OK && !contender->entered)
        error = kv_permits_lease(kv, &caller, AUTH_WRITE, contender->lease);
    return error != KV_OK ? etcd_error_of_kv(error)
                          : lock_prefix_judge(&contender->prefix, kv, &contender->caller);
}

/* ---- winning, losing, giving up ---- */

/* Returns true if another call waits with the same key. */
static bool is_shared(const struct lock_contender *contender)
{
    struct id_link *link = id_table_find(&contender->services->contenders->by_made,
                                         contender->made);
    const struct lock_contender *first, *other;

    if (link == nullptr)
        return false;
    other = first = list_owner(link, struct lock_contender, by_made);
    do {
        if (other != contender && other->events != NULL && other->key.size == contender->key.size &&
            memcmp(other->key.data, contender->key.data, other->key.size) == 0)
            return true;
        other = list_owner(other->twins.next, struct lock_contender, twins);
    } while (other != first);
    return false;
}

static void contender_schedule(struct lock_contender *contender, enum contender_state state)
{
    contender->state = state;
    tasks_add(contender->services->tasks, &contender->task);
}

/* Deletes the key or lease that the contender has created, and then frees the contender. */
static void contender_give_up(struct lock_contender *contender)
{
    contender->events = NULL;
    contender_unwatch(contender);
    if (contender->granted || contender->entered)
        contender_schedule(contender, LEAVING);
    else
        contender_free(contender);
}

static void contender_win(struct lock_contender *contender, int64_t revision)
{
    if (contender->events->won(contender->context, contender, revision))
        contender_free(contender);
    else
        contender_give_up(contender);
}

static bool asks_for_login(enum etcd_error error)
{
    return error == ETCD_USER_EMPTY || error == ETCD_OLD_AUTH_REVISION;
}

/* Reports that the call does not get the lock, and cleans up. Some errors make a client log in
 * again and repeat its call. If the call has already made a lease or a key, such an error is
 * replaced by "permission denied". */
static void contender_lose(struct lock_contender *contender, enum etcd_error error)
{
    if (asks_for_login(error) && (contender->granted || contender->entered))
        error = ETCD_PERMISSION_DENIED;
    contender->events->lost(contender->context, error);
    contender_give_up(contender);
}

/* Checks the user's rights again. Returns false if the contender has lost; it may be freed then. */
static bool contender_keeps_rights(struct lock_contender *contender)
{
    enum etcd_error verdict = lock_contender_judge(contender);

    if (verdict != ETCD_OK)
        contender_lose(contender, verdict);
    return verdict == ETCD_OK;
}

void lock_contender_leave(struct lock_contender *contender)
{
    assert(contender->events != NULL);
    contender->events = NULL;
    if (!contender->under_way)
        contender_give_up(contender);
}

/* Notes that the contender's operation has completed; each completion calls this first. Returns
 * false if the contender does not go on; it may be freed then. */
static bool contender_completed(struct lock_contender *contender, int error)
{
    assert(contender->under_way);
    contender->under_way = false;
    if (contender->services->tasks->is_stopped)
        contender_free(contender);
    else if (contender->events == NULL)
        contender_give_up(contender);
    else if (error != 0)
        contender_lose(contender, etcd_error_of_backend(error));
    else
        return true;
    return false;
}

/* Handles `error`, which the backend has returned when the contender submitted an operation. */
static void contender_offered(struct lock_contender *contender, int error)
{
    contender->under_way = error == 0;
    if (error == DECREE_FULL)
        tasks_add_later(contender->services->tasks, &contender->task);
    else if (error != 0 && contender->events == NULL)
        contender_free(contender);
    else if (error != 0)
        contender_lose(contender, etcd_error_of_backend(error));
}

static void contender_propose(struct lock_contender *contender, struct command *command,
                              decree_done *done)
{
    if (contender->state == EVICTING)
        command->caller = rights_server_caller(contender_kv(contender));
    else if (kv_auth_is_enabled(contender_kv(contender)))
        command->caller = caller_for_command(&contender->caller);
    contender_offered(contender, kv_offer(contender->services->backend, command, done, contender));
}

/* ---- a lease ---- */

static void contender_set_lease(struct lock_contender *contender, int64_t lease)
{
    uint8_t *digits = (uint8_t *)(uintptr_t)contender->key.data + contender->prefix.size;

    contender->lease = lease;
    contender->key.size = contender->prefix.size + lock_lease_write((char *)digits, lease);
}

static void on_granted(void *argument, int error, decree_slot, void *result)
{
    struct lock_contender *contender = argument;
    const struct kv_result *outcome = result;

    contender->granted = error == 0 && outcome->error == KV_OK;
    if (!contender_completed(contender, error))
        return;
    if (contender->granted)
        contender_schedule(contender, ENTERING);
    else
        contender_lose(contender, etcd_error_of_kv(outcome->error));
}

static void contender_grant(struct lock_contender *contender)
{
    struct command command = {.op = COMMAND_LEASE_GRANT};

    command.u.lease_grant = (struct command_lease_grant){contender->lease, GRANTED_SECONDS};
    contender_propose(contender, &command, on_granted);
}

/* ---- waiting ---- */

/* Wakes the contender when its watch has an event or is cancelled. An event always means that
 * the key ahead of the contender's own was deleted. After a cancellation, the contender must
 * look in the store whether that has happened. */
static int contender_on_response(struct watch_stream *stream, const uint8_t *response, size_t size)
{
    struct lock_contender *contender = list_owner(stream, struct lock_contender, stream);
    struct reader reader;
    struct wire_item item;
    bool wake = false;

    reader_init(&reader, response, size);
    while (wire_next(&reader, &item))
        wake = wake || item.field == WATCH_RESPONSE_CANCELLED ||
               item.field == WATCH_RESPONSE_EVENTS;
    if (wake && contender->state == WAITING)
        contender_schedule(contender, WAITING);
    return 0;
}

static void contender_on_watch_failed(struct watch_stream *stream, enum etcd_error error)
{
    struct lock_contender *contender = list_owner(stream, struct lock_contender, stream);

    assert(error == ETCD_NO_MEMORY);
    contender_schedule(contender, FAILING);
}

static const struct watch_sink SINK = {.send = contender_on_response,
                                       .fail = contender_on_watch_failed};

static void contender_watch(struct lock_contender *contender, struct kv_bytes key)
{
    const struct watch_request request = {.kind = WATCH_CREATE,
                                          .key = key,
                                          .start_revision = kv_revision(contender_kv(contender)) +
                                                            1,
                                          .no_put = true};

    contender_unwatch(contender);
    /* A watch keeps its key twice. */
    if (!contender->events->may_keep(contender->context, contender->kept_bytes + 2 * key.size))
        return;
    contender->watching = true;
    watch_stream_open(&contender->stream, contender->services->watch_hub, &SINK);
    (void)watch_stream_request(&contender->stream, &request);
}

/* Watches the key that is directly ahead of the contender's own in the queue for the lock. Returns
 * false if there is none. */
static bool contender_finds_other(struct lock_contender *contender)
{
    struct kv_pair before;

    contender->state = WAITING;
    if (!lock_before(&contender->services->contenders->queues, &contender->prefix, contender->made,
                     &before))
        return false;
    contender_watch(contender, before.key);
    return true;
}

static void on_confirmed(void *argument, int error, decree_slot, void *)
{
    struct lock_contender *contender = argument;

    if (!contender_completed(contender, error) || !contender_keeps_rights(contender))
        return;
    if (lock_is_there(contender_kv(contender), contender->key, contender->made)) {
        contender_win(contender, kv_revision(contender_kv(contender)));
        return;
    }
    contender->entered = false;
    contender_lose(contender, ETCD_SESSION_EXPIRED);
}

static void contender_confirm(struct lock_contender *contender)
{
    struct backend *backend = contender->services->backend;

    contender->state = CONFIRMING;
    contender_unwatch(contender);
    contender_offered(contender, backend->ops->read(backend, on_confirmed, contender));
}

/* ---- writing the contender's key ---- */

/* Returns false when out of memory. */
static bool contender_note_entry(struct lock_contender *contender, const struct kv_result *outcome)
{
    bool made;

    contender->made = lock_entered(outcome, &made);
    contender->entry_revision = outcome->revision;
    contender->entered = true;
    contender->joined = !made;
    return contender_join_twins(contender);
}

/* Handles the completion of the command that writes the contender's key. If that is the only key
 * under the prefix, the contender wins at once. No read has to confirm that the key still
 * exists, because the command was applied just now. */
static void on_entered(void *argument, int error, decree_slot, void *result)
{
    struct lock_contender *contender = argument;
    const struct kv_result *outcome = result;

    if (error == 0 && outcome->error == KV_OK && !contender_note_entry(contender, outcome))
        error = DECREE_NOMEM;
    if (!contender_completed(contender, error))
        return;
    if (outcome->error != KV_OK)
        contender_lose(contender, etcd_error_of_kv(outcome->error));
    else if (!lock_is_alone(contender_kv(contender), &contender->prefix))
        contender_schedule(contender, WAITING);
    else if (contender_keeps_rights(contender))
        contender_win(contender, outcome->revision);
}

static void contender_enter(struct lock_contender *contender)
{
    const struct lock_entry entry = {contender->key, contender->value, contender->lease,
                                     contender->sets_value};
    struct lock_command parts;

    contender_propose(contender, lock_enter(&parts, &entry), on_entered);
}

/* ---- leaving ---- */

static void on_left(void *argument, int error, decree_slot, void *result)
{
    struct lock_contender *contender = argument;
    const struct kv_result *outcome = result;
    enum etcd_error verdict = error == 0 ? etcd_error_of_kv(outcome->error) : ETCD_OK;
    bool is_refused = asks_for_login(verdict) || verdict == ETCD_PERMISSION_DENIED;

    contender->under_way = false;
    if (is_refused && contender->entered && !contender->joined)
        contender_schedule(contender, EVICTING);
    else
        contender_free(contender);
}

/* Cleans up after a contender that gives up. If a lease was granted for it, that is revoked, which
 * deletes its key too. Otherwise its key is deleted, unless another call shares it. */
static void contender_take_back(struct lock_contender *contender)
{
    struct command revoke = {.op = COMMAND_LEASE_REVOKE, .u.lease_revoke = contender->lease};
    struct lock_command parts;

    if (contender->granted && contender->state == LEAVING)
        contender_propose(contender, &revoke, on_left);
    else if (is_shared(contender))
        contender_free(contender);
    else
        contender_propose(
            contender, lock_withdraw(&parts, &contender->prefix, contender->key, contender->made),
            on_left);
}

/* ---- the task ---- */

static void contender_run(struct task *task)
{
    struct lock_contender *contender = list_owner(task, struct lock_contender, task);

    assert(!contender->under_way);
    switch (contender->state) {
    case GRANTING:
        contender_grant(contender);
        return;
    case ENTERING:
        contender_enter(contender);
        return;
    case WAITING:
        if (contender_keeps_rights(contender) && !contender_finds_other(contender))
            contender_confirm(contender);
        return;
    case CONFIRMING:
        contender_confirm(contender);
        return;
    case FAILING:
        contender_lose(contender, ETCD_NO_MEMORY);
        return;
    case LEAVING:
    case EVICTING:
        contender_take_back(contender);
        return;
    }
}

size_t lock_request_kept_bytes(const struct lock_request *request)
{
    return 3 * (request->name.size + 1) + LOCK_LEASE_DIGITS + request->value.size;
}

struct lock_contender *lock_contender_new(const struct services *services,
                                          const struct lock_request *request,
                                          const struct caller *caller,
                                          const struct lock_contender_events *events, void *context)
{
    size_t prefix_bytes = 2 * (request->name.size + 1);
    size_t key_bytes = request->name.size + 1 + LOCK_LEASE_DIGITS;
    struct lock_contender *contender = calloc(1, sizeof(*contender) +
                                                     lock_request_kept_bytes(request));
    uint8_t *key;

    if (contender == NULL)
        return NULL;
    contender->kept_bytes = lock_request_kept_bytes(request);
    contender->services = services;
    contender->caller = *caller;
    contender->events = events;
    contender->context = context;
    contender->sets_value = request->sets_value;
    contender->prefix = lock_prefix_write(contender->bytes, request->name);
    key = contender->bytes + prefix_bytes;
    memcpy(key, contender->prefix.begin, contender->prefix.size);
    contender->key.data = key;
    contender->value = (struct kv_bytes){key + key_bytes, request->value.size};
    if (request->value.size > 0)
        memcpy(key + key_bytes, request->value.data, request->value.size);
    contender_set_lease(contender, request->lease != 0
                                       ? request->lease
                                       : lease_id_choose(services->ports, contender_kv(contender)));
    list_init(&contender->twins);
    services->contenders->count++;
    task_init(&contender->task, contender_run, contender_drop);
    contender_schedule(contender, request->lease != 0 ? ENTERING : GRANTING);
    return contender;
}
