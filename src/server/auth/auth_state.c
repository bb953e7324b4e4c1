/* SPDX-License-Identifier: MIT */
/* auth_state.c -- see auth_state.h. */
#include "auth_state.h"

#define BCRYPT_COST_DEFAULT 10u
#define USER_REQUESTS_DEFAULT 65536u /* a quarter of the calls that the port holds */
#define SWEEP_MS 5000u
#define ROOT_RESET_MS 50u

int auth_options_check(const struct auth_options *options, char *error_text)
{
    struct root_reset reset = {0};
    struct auth_tokens tokens;
    int error = auth_tokens_init(&tokens, NULL, options, NULL, error_text);

    auth_tokens_release(&tokens);
    if (error != 0 || options->root_password_file == NULL)
        return error;
    return root_reset_prepare(&reset, options->root_password_file, PASSWORD_COST_MIN, error_text);
}

static uint32_t auth_bcrypt_cost(uint32_t given, const struct logger *logger)
{
    if (given >= PASSWORD_COST_MIN && given <= PASSWORD_COST_MAX)
        return given;
    if (given != 0)
        log_warn(logger, "bcrypt_cost_ignored", "given=%u used=%u reason=\"the range is %u to %u\"",
                 given, BCRYPT_COST_DEFAULT, PASSWORD_COST_MIN, PASSWORD_COST_MAX);
    return BCRYPT_COST_DEFAULT;
}

int auth_state_init(struct auth_state *auth, uv_loop_t *loop, struct backend *backend,
                    const struct auth_options *options, const struct logger *logger,
                    char *error_text)
{
    int error = auth_tokens_init(&auth->tokens, backend, options, logger, error_text);

    auth->loop = loop;
    auth->backend = backend;
    auth->common_names = options->common_names;
    auth->bcrypt_cost = auth_bcrypt_cost(options->bcrypt_cost, logger);
    auth->user_requests_max = options->user_requests_max > 0 ? options->user_requests_max
                                                             : USER_REQUESTS_DEFAULT;
    auth->root_reset = (struct root_reset){
        .backend = backend, .audit = &auth->audit, .logger = logger};
    if (error == 0 && options->root_password_file != NULL)
        error = root_reset_prepare(&auth->root_reset, options->root_password_file,
                                   auth->bcrypt_cost, error_text);
    if (error != 0)
        return error;
    return audit_log_init(&auth->audit, loop, options->audit_file, logger, error_text);
}

static void auth_state_set_timer(struct auth_state *auth)
{
    loop_part_set_timer(&auth->part, auth->root_reset.is_due ? ROOT_RESET_MS : SWEEP_MS, 0);
}

static void auth_state_on_timer(void *context)
{
    struct auth_state *auth = context;

    if (auth->root_reset.is_due)
        root_reset_try(&auth->root_reset);
    auth_tokens_sweep(&auth->tokens);
    login_cache_sweep(&auth->login_cache, uv_now(auth->loop));
    auth_state_set_timer(auth);
}

void auth_state_start(struct auth_state *auth)
{
    static const struct loop_part_calls calls = {.timer = auth_state_on_timer};
    uint32_t half = (uv_available_parallelism() + 1) / 2;

    auth->backend->on_auth_command = auth_tokens_on_command;
    auth->backend->auth_context = &auth->tokens;
    loop_part_start(&auth->part, auth->loop, &calls, auth);
    auth_workers_start(&auth->hashers, auth->loop, &auth->part,
                       half < AUTH_WORKERS_MAX ? half : AUTH_WORKERS_MAX);
    auth_workers_start(&auth->signers, auth->loop, &auth->part, 1);
    auth_state_set_timer(auth);
}

void auth_state_close(struct auth_state *auth, void (*closed)(void *context), void *context)
{
    auth_workers_close(&auth->hashers);
    auth_workers_close(&auth->signers);
    loop_part_close(&auth->part, closed, context);
}

void auth_state_release(struct auth_state *auth)
{
    auth_tokens_release(&auth->tokens);
    audit_log_release(&auth->audit);
    explicit_bzero(&auth->login_cache, sizeof(auth->login_cache));
}
