/* SPDX-License-Identifier: MIT */
/* backend.c -- derives 64-bit ids from names, so that all members compute the same ones. It also
 * finds members, encodes commands, and finds the leases that a command affects.
 */
#include "backend.h"

#include <assert.h>
#include <string.h>

#include "bytes.h"
#include "checksum.h"
#include "memory_budget.h"
#include "value.h"
#include "write_cost.h"

static uint64_t not_zero(uint64_t hash)
{
    return hash != 0 ? hash : 1;
}

uint64_t backend_cluster_id(const char *cluster_token)
{
    assert(cluster_token != NULL);
    return not_zero(checksum(cluster_token, strlen(cluster_token), 0));
}

uint64_t backend_member_id(const char *cluster_token, const char *member_name)
{
    assert(member_name != NULL);
    return not_zero(checksum(member_name, strlen(member_name), backend_cluster_id(cluster_token)));
}

enum backend_role backend_role_of(struct backend *backend, const struct roster_member *member)
{
    if ((member->flags & ROSTER_REMOVED) != 0)
        return BACKEND_GONE;
    if (backend->ops->progress(backend, member->id).needs_repair)
        return BACKEND_IN_DOUBT;
    if ((member->flags & ROSTER_VOTER) != 0)
        return BACKEND_VOTER;
    return (member->flags & ROSTER_JOINING) != 0 ? BACKEND_JOINING : BACKEND_LEARNER;
}

const struct roster_member *backend_find_member(struct backend *backend, uint64_t member_id)
{
    const struct roster *roster = backend->ops->roster(backend);

    return roster == NULL ? NULL : roster_find_public(roster, member_id);
}

static void report_many(const struct backend *backend, const struct command *command)
{
    const struct command_ids *ids = &command->u.lease_ids;
    struct reader reader;

    reader_init(&reader, ids->items.data, ids->items.size);
    for (size_t i = 0; i < ids->id_count; i++)
        backend->on_lease_event(backend->lease_context, command_read_id(&reader),
                                command->op == COMMAND_LEASE_RENEWALS ? LEASE_RENEWED
                                                                      : LEASE_QUESTIONED);
}

static void report_checkpoint(const struct backend *backend,
                              const struct command_checkpoint *checkpoint)
{
    struct reader reader;

    reader_init(&reader, checkpoint->items.data, checkpoint->items.size);
    for (size_t i = 0; i < checkpoint->lease_count; i++)
        backend->on_lease_event(backend->lease_context, command_read_lease(&reader).id,
                                LEASE_CHECKPOINTED);
}

static void count_lease(struct backend *backend, enum command_op op)
{
    backend->leases_granted += op == COMMAND_LEASE_GRANT;
    backend->leases_revoked += op == COMMAND_LEASE_REVOKE || op == COMMAND_LEASE_EXPIRE;
    backend->leases_expired += op == COMMAND_LEASE_EXPIRE;
}

/* A successful command about keys is not decoded, because the hooks for leases and users do not
 * need it. Most commands are of that kind. They are recognized by their op byte, data[1]. */
void backend_report_leases(struct backend *backend, const uint8_t *data, size_t size,
                           const struct kv_result *result)
{
    struct command command;

    backend->applied_cost += size + write_cost_of_result(result);
    if (result->error != KV_OK && command_decode(data, size, &command) &&
        command.op == COMMAND_LEASE_REVOKE && command.u.lease_revoke == 0)
        backend->throttles++;
    if (result->error == KV_OK && backend->on_command != NULL)
        backend->on_command(backend->command_context, size, result);
    if (result->error != KV_OK || size < 2 || data[1] < COMMAND_LEASE_GRANT ||
        !command_decode(data, size, &command))
        return;
    if (command.op == COMMAND_AUTH && backend->on_auth_command != NULL)
        backend->on_auth_command(backend->auth_context, &command);
    if (backend->on_side_command != NULL)
        backend->on_side_command(backend->side_context, &command);
    count_lease(backend, command.op);
    if (backend->on_lease_event == NULL)
        return;
    if (command.op == COMMAND_LEASE_GRANT)
        backend->on_lease_event(backend->lease_context, command.u.lease_grant.id, LEASE_RENEWED);
    else if (command.op == COMMAND_LEASE_RENEW && command.u.lease_renew != 0)
        backend->on_lease_event(backend->lease_context, command.u.lease_renew, LEASE_RENEWED);
    else if (command.op == COMMAND_LEASE_REVOKE)
        backend->on_lease_event(backend->lease_context, command.u.lease_revoke, LEASE_ENDED);
    else if (command.op == COMMAND_LEASE_EXPIRE)
        backend->on_lease_event(backend->lease_context, command.u.lease_expire.id, LEASE_ENDED);
    else if (command.op == COMMAND_LEASE_RENEWALS || command.op == COMMAND_LEASE_QUESTION)
        report_many(backend, &command);
    else if (command.op == COMMAND_LEASE_CHECKPOINT)
        report_checkpoint(backend, &command.u.checkpoint);
}

/* Encodes the command into a new value, whose struct and bytes are one allocation. */
struct decree_value *command_value(const struct command *command)
{
    size_t size = command_size(command);
    struct decree_value *value = value_new(size);

    assert(size <= COMMAND_BYTES_MAX);
    if (value != NULL)
        command_encode(command, value_buffer(value), size);
    return value;
}

enum write_reason backend_admit(struct backend *backend, struct write_facts *facts)
{
    facts->is_memory_full = member_memory_is_full(backend->memory);
    if (!facts->is_memory_full && backend->ops->room != nullptr)
        backend->ops->room(backend, facts);
    return write_admit(facts);
}

int backend_count_write(struct backend *backend, enum write_reason reason)
{
    if (backend->ops->count_write != nullptr)
        backend->ops->count_write(backend, reason);
    if (write_reason_row(reason)->verdict != WRITE_REFUSE)
        return reason == WRITE_ADMITTED ? 0 : DECREE_FULL;
    if (reason == WRITE_FOR_DAMAGED)
        return DECREE_CORRUPT;
    return reason == WRITE_FOR_MEMORY_FULL ? BACKEND_MEMORY_FULL : BACKEND_NO_SPACE;
}
