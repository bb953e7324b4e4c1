/* SPDX-License-Identifier: MIT */
/* auth_state.c -- maintains a member's local state of authentication, and resets root's password;
 * see auth_state.h. */
#include "auth_state.h"
#include "member_event.h"

#define SWEEP_MS 5000u
/* While a new password for root waits to be proposed, the periodic task runs at this shorter
 * interval. */
#define ROOT_RESET_MS 50u

static const struct kv_bytes ROOT = {(const uint8_t *)"root", 4};

static void root_reset_on_applied(void *argument, int error, decree_slot, void *result)
{
    struct auth_state *auth = argument;
    const struct kv_result *outcome = result;
    struct audit_entry entry = {
        .event = "root_password_reset", .outcome = AUDIT_DONE, .user = ROOT};

    if (error == 0 && outcome->error == KV_OK) {
        log_warn(
            auth->logger, "root_password_reset",
            "advice=\"remove --reset-root-password and its file; the next start refuses that flag\"");
        member_event_tell(auth->logger, &(struct member_event){.kind = MEMBER_ROOT_PASSWORD_RESET});
    } else {
        entry.outcome = error != 0 ? AUDIT_UNKNOWN : AUDIT_REFUSED;
        entry.reason = error != 0 ? decree_error_text(error) : kv_error_text(outcome->error);
        log_error(auth->logger, "root_password_not_reset", "reason=\"%s\"", entry.reason);
    }
    auth_audit(auth, &entry);
}

static int root_reset_propose(struct auth_state *auth)
{
    struct command command = {
        .op = COMMAND_AUTH,
        .caller.kind = CALLER_SERVER,
        .u.auth = {.action = AUTH_USER_SET_PASSWORD,
                   .user = ROOT,
                   .secret = {(const uint8_t *)auth->root_hash, PASSWORD_HASH_BYTES}}};
    uint8_t data[2 * PASSWORD_HASH_BYTES];
    size_t size = command_size(&command);
    struct decree_value *value;
    int error;

    assert(size <= sizeof(data));
    command_encode(&command, data, size);
    value = decree_value_copy(data, (uint32_t)size);
    if (value == NULL)
        return DECREE_NOMEM;
    error = auth->backend->ops->propose(auth->backend, value, root_reset_on_applied, auth);
    decree_value_unref(value);
    return error;
}

/* Proposes root's new password, if the cluster can take it now. */
static void root_reset_try(struct auth_state *auth)
{
    struct backend *backend = auth->backend;
    struct backend_status status;

    backend->ops->status(backend, &status);
    if (status.leader_id != 0 && status.catching_up == NULL && root_reset_propose(auth) == 0)
        auth->root_hash = NULL;
}

static void auth_state_schedule(struct auth_state *auth)
{
    tasks_add_in(auth->tasks, &auth->upkeep, auth->root_hash != NULL ? ROOT_RESET_MS : SWEEP_MS);
}

static void auth_state_keep_up(struct task *task)
{
    struct auth_state *auth = list_owner(task, struct auth_state, upkeep);

    if (auth->root_hash != NULL)
        root_reset_try(auth);
    auth_tokens_sweep(&auth->tokens);
    login_cache_sweep(&auth->login_cache, tasks_now_ms(auth->tasks));
    auth_state_schedule(auth);
}

int auth_state_init(struct auth_state *auth)
{
    auth->backend->on_auth_command = auth_tokens_on_command;
    auth->backend->auth_context = &auth->tokens;
    task_init(&auth->upkeep, auth_state_keep_up, NULL);
    auth_state_schedule(auth);
    return auth_tokens_init(&auth->tokens, auth->backend, auth->ports,
                            auth->settings->token_seconds);
}

void auth_state_release(struct auth_state *auth)
{
    auth->backend->on_auth_command = NULL;
    token_table_release(&auth->tokens.table);
    token_table_release(&auth->tokens.alone);
    explicit_bzero(&auth->login_cache, sizeof(auth->login_cache));
}
