/* SPDX-License-Identifier: MIT */
/* log_backend.c -- connects the ordered log with a node; see log_backend.h. Proposals go straight
 * to the engine, because server and node share the loop's thread. */
#include "log_backend.h"

#include "arithmetic.h"
#include "member_memory.h"
#include "sudden_end.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>

#define ITEM_BYTES_MAX (UINT32_C(1) << 20)

struct owned_value { /* a command and its bytes, one allocation */
    struct decree_value value;
    uint8_t bytes[];
};

const struct kv *log_backend_users(const struct log_backend *backend)
{
    return backend->store == NULL ? NULL : backend->store->ops->kv(backend->store);
}

enum kv_error log_backend_permits(const struct log_backend *backend,
                                  const struct command_caller *caller, enum auth_access access)
{
    static const struct kv_bytes key = {(const uint8_t *)LOG_RIGHTS_KEY,
                                        sizeof(LOG_RIGHTS_KEY) - 1};
    const struct kv *kv = log_backend_users(backend);

    return kv == NULL ? KV_OK
                      : kv_permits_keys(kv, caller, access, key, (struct kv_bytes){NULL, 0});
}

bool log_reading_begin(struct log_reading *reading, struct log_backend *backend)
{
    *reading = (struct log_reading){.save = log_save_new(backend->items)};
    list_init(&reading->link);
    if (reading->save != NULL)
        list_append(&backend->readings, &reading->link);
    return reading->save != NULL;
}

void log_reading_end(struct log_reading *reading)
{
    if (reading->save == NULL)
        return;
    list_remove(&reading->link);
    log_save_free(reading->save);
    reading->save = NULL;
}

static uint64_t lowest_needed(const struct log_backend *backend)
{
    uint64_t lowest = UINT64_MAX;

    for (struct list_link *link = backend->readings.next; link != &backend->readings;
         link = link->next)
        lowest = min_u64(lowest, log_save_lowest(list_owner(link, struct log_reading, link)->save));
    return lowest;
}

/* Applies a command if its user has the right to write. All members agree on whether the user
 * has that right, because changes of users and commands of the ordered log are applied in one
 * common order. */
static void *apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct log_backend *backend = context;
    struct log_user user = {0};
    size_t head = log_user_decode(data, size, &user);
    struct command_caller caller = {.kind = head > 0 ? CALLER_USER : CALLER_NOBODY,
                                    .user = {user.name, user.name_size},
                                    .revision = user.revision};

    assert(slot > 0);
    if (log_backend_permits(backend, &caller, AUTH_WRITE) != KV_OK) {
        backend->result = (struct ordered_log_result){.error = DECREE_REFUSED};
        return &backend->result;
    }
    backend->result = ordered_log_apply(backend->items, data + head, size - head);
    if (backend->result.error == DECREE_NOMEM)
        sudden_end(EX_OSERR, "there is no memory for an item of the log, so the process ends");
    ordered_log_sweep(backend->items, lowest_needed(backend));
    return &backend->result;
}

/* ---- the state ---- */

/* Begins to save the log. Each save has its own state, because a checkpoint and transfers to
 * several peers may all run at the same time. */
static void *save_begin(void *context)
{
    struct log_reading *reading = malloc(sizeof(*reading));

    if (reading != NULL && log_reading_begin(reading, context))
        return reading;
    free(reading);
    return NULL;
}

static int save_next(void *, void *save, uint8_t *data, size_t size, size_t *ret_size)
{
    struct log_reading *reading = save;

    return reading->is_lost ? DECREE_LOST : log_save_next(reading->save, data, size, ret_size);
}

static void save_end(void *, void *save)
{
    log_reading_end(save);
    free(save);
}

static void *load_begin(void *context)
{
    assert(context != NULL);
    return log_load_new();
}

static int load_next(void *context, void *load, const uint8_t *data, size_t size)
{
    assert(context != NULL);
    return log_load_next(load, data, size);
}

static int load_end(void *context, void *load, bool accept)
{
    struct log_backend *backend = context;
    struct ordered_log *items = accept ? log_load_take(load) : NULL;

    log_load_free(load);
    if (items == NULL)
        return accept ? DECREE_CORRUPT : 0;
    ordered_log_free(backend->items);
    backend->items = items;
    for (struct list_link *link = backend->readings.next; link != &backend->readings;
         link = link->next)
        list_owner(link, struct log_reading, link)->is_lost = true;
    return 0;
}

static uint64_t save_size(void *context)
{
    const struct log_backend *backend = context;
    struct ordered_log_stats stats;

    ordered_log_stats(backend->items, &stats);
    return 1 + stats.item_bytes;
}

/* ---- open and close ---- */

int log_backend_init(struct log_backend *backend, const struct cluster_spec *cluster,
                     decree_node_id self, struct machines *machines)
{
    struct decree_machine machine = {.context = backend,
                                     .apply = apply,
                                     .save_begin = save_begin,
                                     .save_next = save_next,
                                     .save_end = save_end,
                                     .load_begin = load_begin,
                                     .load_next = load_next,
                                     .load_end = load_end,
                                     .save_size = save_size};

    assert(self >= 1);
    assert(self <= cluster->count);
    *backend = (struct log_backend){.items = ordered_log_new(),
                                    .machines = machines,
                                    .self = self,
                                    .item_bytes_max = ITEM_BYTES_MAX};
    list_init(&backend->readings);
    roster_init(&backend->roster, cluster->count, (struct roster_quorums){0, 0});
    for (uint32_t i = 0; i < cluster->count; i++)
        memcpy(backend->roster.members[i].contact.name, cluster->members[i].name,
               ROSTER_NAME_BYTES);
    machines_add(machines, LOG_MACHINE, &machine);
    return backend->items == NULL ? DECREE_NOMEM : 0;
}

void log_backend_release(struct log_backend *backend)
{
    ordered_log_free(backend->items);
    backend->items = NULL;
}

int log_backend_restart(struct log_backend *backend)
{
    assert(backend->host == NULL);
    ordered_log_free(backend->items);
    backend->items = ordered_log_new();
    return backend->items == NULL ? DECREE_NOMEM : 0;
}

/* ---- members ---- */

void log_backend_attach(struct log_backend *backend, struct host *host)
{
    backend->host = host;
    backend->self = host_self(host);
}

void log_backend_detach(struct log_backend *backend)
{
    if (backend->host != NULL)
        roster_copy(&backend->roster, host_roster(backend->host));
    backend->host = NULL;
}

const char *log_backend_name(const struct log_backend *backend, decree_node_id id,
                             char text[static LOG_NAME_BYTES])
{
    const struct roster *roster = backend->host != NULL ? host_roster(backend->host)
                                                        : &backend->roster;
    const struct roster_member *member = roster_find(roster, id);

    if (member != NULL && (member->flags & ROSTER_REPLACED) == 0 && member->contact.name[0] != '\0')
        return member->contact.name;
    snprintf(text, LOG_NAME_BYTES, "#%u", id);
    return text;
}

/* ---- proposing ---- */

static void release_value(struct decree_value *value)
{
    free((char *)value - offsetof(struct owned_value, value));
}

bool log_backend_is_full(const struct log_backend *backend)
{
    return backend->store != NULL && member_memory_is_full(backend->store->memory);
}

int log_backend_make(const struct log_backend *backend, const struct command_caller *caller,
                     uint64_t request_id, const struct decree_log_value *values,
                     uint32_t value_count, struct decree_value **ret_command)
{
    struct log_command command = {
        .origin = backend->self, .request_id = request_id, .value_count = value_count};
    struct log_user user = {caller->revision, caller->user.data, (uint16_t)caller->user.size};
    size_t head = caller->kind == CALLER_USER ? LOG_USER_HEAD_BYTES + caller->user.size : 0;
    size_t size = head + log_command_size(&command, values);
    struct owned_value *owned;

    if (size > backend->item_bytes_max)
        return DECREE_TOO_LARGE;
    if (log_backend_is_full(backend))
        return DECREE_NOMEM;
    owned = malloc(sizeof(*owned) + size);
    if (owned == NULL)
        return DECREE_NOMEM;
    owned->value = (struct decree_value){
        .refs = 1, .size = (uint32_t)size, .data = owned->bytes, .release = release_value};
    if (head > 0)
        log_user_encode(&user, owned->bytes);
    log_command_encode(&command, values, owned->bytes + head, size - head);
    *ret_command = &owned->value;
    return 0;
}

static struct engine *engine_of(struct log_backend *backend)
{
    return backend->host == NULL ? NULL : host_engine(backend->host);
}

int log_backend_propose(struct log_backend *backend, struct decree_value *command,
                        decree_done *done, void *argument)
{
    struct engine *engine = engine_of(backend);

    return engine == NULL ? DECREE_FULL : engine_propose(engine, command, done, argument);
}

static void limited(void *argument, int error, decree_slot, void *result)
{
    assert(argument == NULL);
    assert(error != 0 || result != NULL);
}

void log_backend_limit(struct log_backend *backend)
{
    uint8_t data[LOG_LIMITS_BYTES_MAX];
    struct decree_value *command;

    if (!backend->limits_due)
        return;
    if (backend->limits.items == 0 && backend->limits.bytes == 0) {
        backend->limits_due = false;
        return;
    }
    command = decree_value_copy(data, log_limits_encode(&backend->limits, data));
    if (command != NULL && log_backend_propose(backend, command, limited, NULL) == 0)
        backend->limits_due = false;
    decree_value_unref(command);
}

int log_backend_read(struct log_backend *backend, decree_done *done, void *argument)
{
    struct engine *engine = engine_of(backend);

    return engine == NULL ? DECREE_FULL : engine_read(engine, done, argument);
}
