/* SPDX-License-Identifier: MIT */
/* lost_commands.c -- logs the commands that a damaged journal lacks; see lost_commands.h. */
#include "lost_commands.h"

#include <inttypes.h>
#include <stdio.h>

#include "arithmetic.h"
#include "command.h"
#include "kv_extension.h"
#include "shown.h"

static const char *const OP_NAMES[] = {[COMMAND_PUT] = "put",
                                       [COMMAND_DELETE_RANGE] = "del",
                                       [COMMAND_TXN] = "txn",
                                       [COMMAND_COMPACT] = "compact",
                                       [COMMAND_LEASE_GRANT] = "lease grant",
                                       [COMMAND_LEASE_REVOKE] = "lease revoke",
                                       [COMMAND_LEASE_CHECKPOINT] = "times of leases",
                                       [COMMAND_ALARM] = "alarm",
                                       [COMMAND_LEASE_RENEW] = "lease keep-alive",
                                       [COMMAND_LEASE_EXPIRE] = "expiry of a lease",
                                       [COMMAND_MEMBER] = "addresses of a member",
                                       [COMMAND_LEASE_RENEWALS] = "lease keep-alive",
                                       [COMMAND_LEASE_QUESTION] = "lease timetolive",
                                       [COMMAND_AUTH] = "change of users or roles"};

static const char *const AUTH_NAMES[] = {[AUTH_ENABLE] = "auth enable",
                                         [AUTH_DISABLE] = "auth disable",
                                         [AUTH_USER_ADD] = "user add",
                                         [AUTH_USER_DELETE] = "user delete",
                                         [AUTH_USER_SET_PASSWORD] = "user passwd",
                                         [AUTH_USER_GRANT_ROLE] = "user grant-role",
                                         [AUTH_USER_REVOKE_ROLE] = "user revoke-role",
                                         [AUTH_ROLE_ADD] = "role add",
                                         [AUTH_ROLE_DELETE] = "role delete",
                                         [AUTH_ROLE_GRANT] = "role grant-permission",
                                         [AUTH_ROLE_REVOKE] = "role revoke-permission",
                                         [AUTH_LOGIN] = "login"};

struct place {
    const struct logger *logger;
    decree_slot slot;
    int64_t revision;
};

struct field {
    char text[sizeof(struct shown) + 32];
};

/* ---- a command whose bytes can be read ---- */

static struct field field_of(const char *name, struct kv_bytes bytes)
{
    struct field field = {""};

    if (bytes.size > 0)
        (void)snprintf(field.text, sizeof(field.text), "%s=\"%s\" ", name,
                       shown_bytes(bytes.data, bytes.size).text);
    return field;
}

static void log_command(const struct place *place, const char *name, const char *first,
                        const char *second)
{
    log_error(
        place->logger, "write_lost",
        "%s%scommand=\"%s\" slot=%" PRIu64 " after_revision=%" PRId64
        " reason=\"this is read from a record of the journal that is damaged, perhaps in its key too\""
        " hint=\"repeat the command, unless a later one has replaced it\"",
        first, second, name, place->slot, place->revision);
}

/* Logs each write in the command, and returns the number of lines. Nothing shows which branch a txn
 * has taken, so the writes of both branches are logged. */
static size_t log_writes(const struct place *place, const char *name, const struct command *op)
{
    const struct command_txn_body *body = &op->u.txn_body;
    struct reader reader;
    size_t count = 0;

    if (op->op == COMMAND_PUT)
        log_command(place, name, field_of("key", op->u.put.key).text, "");
    if (op->op == COMMAND_DELETE_RANGE)
        log_command(place, name, field_of("key", op->u.delete_range.key).text,
                    field_of("range_end", op->u.delete_range.range_end).text);
    if (op->op != COMMAND_TXN)
        return op->op == COMMAND_PUT || op->op == COMMAND_DELETE_RANGE;
    command_seek_ops(&reader, body);
    for (size_t i = 0; i < body->success_count + body->failure_count; i++) {
        struct command inner = command_read_op(&reader);

        count += log_writes(place, name, &inner);
    }
    return count;
}

static struct field field_of_lease(const struct command *command)
{
    int64_t id = command->op == COMMAND_LEASE_GRANT    ? command->u.lease_grant.id
                 : command->op == COMMAND_LEASE_REVOKE ? command->u.lease_revoke
                 : command->op == COMMAND_LEASE_EXPIRE ? command->u.lease_expire.id
                                                       : 0;
    struct field field = {""};

    if (id != 0)
        (void)snprintf(field.text, sizeof(field.text), "lease=%016" PRIx64 " ", (uint64_t)id);
    return field;
}

/* Returns the name of the command's operation, or NULL if the bytes do not begin like a command of
 * the store. */
static const char *name_of(const struct decree_value *value)
{
    if (value->size <= 1 || value->data[0] != COMMAND_MACHINE_KV)
        return NULL;
    if (value->data[1] == COMMAND_EXTENSION && kv_extension != NULL)
        return kv_extension->command_word;
    return value->data[1] < sizeof(OP_NAMES) / sizeof(OP_NAMES[0]) ? OP_NAMES[value->data[1]]
                                                                   : NULL;
}

static void log_damaged(const struct place *place, const struct decree_value *value)
{
    const char *name = name_of(value);
    struct command command;

    if (!command_decode(value->data, value->size, &command))
        log_command(place, name, field_of("key", command_first_key(value->data, value->size)).text,
                    "");
    else if (command.op == COMMAND_AUTH)
        log_command(place, AUTH_NAMES[command.u.auth.action],
                    field_of("user", command.u.auth.user).text,
                    field_of("role", command.u.auth.role).text);
    else if (log_writes(place, name, &command) == 0)
        log_command(place, name, field_of_lease(&command).text, "");
}

/* ---- gaps ---- */

/* Returns the index of the first vote whose slot is not below this one. */
static size_t find_vote(const struct decree_pvalue *votes, size_t count, decree_slot slot)
{
    size_t low = 0, high = count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (votes[middle].slot < slot)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static void log_unreadable(const struct place *place, decree_slot end)
{
    if (place->slot < end)
        log_error(
            place->logger, "write_lost",
            "count=%" PRIu64 " first_slot=%" PRIu64 " after_revision=%" PRId64
            " reason=\"these commands of the journal cannot be read; they may have changed keys, "
            "leases, users or roles\" hint=\"compare with a backup\"",
            end - place->slot, place->slot, place->revision);
}

static void log_gap(const struct lost_commands *lost, decree_slot end, int64_t revision)
{
    const struct folder_remains *remains = lost->remains;
    struct place place = {lost->logger, lost->next, revision};

    for (size_t i = find_vote(remains->damaged, remains->damaged_count, place.slot);
         i < remains->damaged_count && remains->damaged[i].slot < end; i++) {
        const struct decree_pvalue *vote = &remains->damaged[i];

        if (vote->slot < place.slot || name_of(vote->command.value) == NULL)
            continue;
        log_unreadable(&place, vote->slot);
        place.slot = vote->slot;
        log_damaged(&place, vote->command.value);
        place.slot++;
    }
    log_unreadable(&place, end);
}

bool lost_commands_log_before(struct lost_commands *lost, decree_slot end, int64_t revision)
{
    const struct folder_remains *remains = lost->remains;
    bool has_gap = false;

    for (size_t i = find_vote(remains->votes, remains->vote_count, lost->next); lost->next < end;
         i++) {
        decree_slot whole = i < remains->vote_count ? min_u64(remains->votes[i].slot, end) : end;

        has_gap |= lost->next < whole;
        log_gap(lost, whole, revision);
        lost->next = whole < end ? whole + 1 : end;
    }
    return has_gap;
}

void lost_commands_log_rest(struct lost_commands *lost, int64_t revision)
{
    (void)lost_commands_log_before(lost, lost->remains->last_slot + 1, revision);
    if (!lost->remains->knows_end)
        log_error(
            lost->logger, "write_lost",
            "first_revision=%" PRId64
            " last_revision=unknown reason=\"the file synced cannot be read, so nothing shows whether "
            "the journal had later commands\" hint=\"compare with a backup\"",
            revision + 1);
}
