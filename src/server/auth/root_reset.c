/* SPDX-License-Identifier: MIT */
/* root_reset.c -- see root_reset.h. */
#include "root_reset.h"

#include "secret_file.h"
#include "sentence.h"
#include "text_decoder.h"
#include "utf8.h"

#define FLAG "--reset-root-password"

static const struct kv_bytes ROOT = {(const uint8_t *)"root", 4};

static int root_reset_hash(struct root_reset *reset, struct kv_bytes password, uint32_t cost)
{
    struct password_work work;

    password_work_init(&work, password, (struct kv_bytes){NULL, 0}, cost);
    password_work_run(&work);
    memcpy(reset->hash, work.hash, sizeof(reset->hash));
    explicit_bzero(&work, sizeof(work));
    reset->is_due = reset->hash[0] != '\0';
    return reset->is_due ? 0 : DECREE_NOMEM;
}

int root_reset_prepare(struct root_reset *reset, const char *path, uint32_t cost, char *error_text)
{
    struct secret_file file;
    struct kv_bytes line = {file.bytes, 0};
    int error = secret_file_read_text(&file, path, FLAG, error_text);

    while (line.size < file.size && line.data[line.size] != '\n')
        line.size++;
    if (error == 0 && !utf8_is_text(line.data, line.size))
        error = sentence_fail(error_text, DECREE_INVALID, FLAG ": %s: " TEXT_NOT_UTF8, path);
    if (error == 0 && (line.size == 0 || !password_is_usable(line)))
        error = sentence_fail(error_text, DECREE_INVALID,
                              FLAG ": the first line of %s must be a password of 1 to 72 bytes",
                              path);
    if (error == 0)
        error = sentence_explain(error_text, root_reset_hash(reset, line, cost));
    explicit_bzero(&file, sizeof(file));
    return error;
}

static void root_reset_on_applied(void *argument, int error, decree_slot slot, void *result)
{
    struct root_reset *reset = argument;
    const struct kv_result *outcome = result;
    struct audit_entry entry = {
        .event = "root_password_reset", .outcome = AUDIT_DONE, .user = ROOT};

    (void)slot;
    if (error == 0 && outcome->error == KV_OK) {
        log_warn(reset->logger, "root_password_reset",
                 "advice=\"remove " FLAG
                 " and its file; each start with them sets the password again\"");
    } else {
        entry.outcome = error != 0 ? AUDIT_UNKNOWN : AUDIT_REFUSED;
        entry.reason = error != 0 ? decree_error_text(error) : kv_error_text(outcome->error);
        log_error(reset->logger, "root_password_not_reset", "reason=\"%s\"", entry.reason);
    }
    audit_log_add(reset->audit, &entry);
}

static int root_reset_propose(struct root_reset *reset)
{
    struct command command = {
        .op = COMMAND_AUTH,
        .caller.kind = CALLER_SERVER,
        .u.auth = {.action = AUTH_USER_SET_PASSWORD,
                   .user = ROOT,
                   .secret = {(const uint8_t *)reset->hash, sizeof(reset->hash)}}};
    uint8_t data[2 * PASSWORD_HASH_BYTES];
    size_t size = command_size(&command);
    struct decree_value *value;
    int error;

    assert(size <= sizeof(data));
    command_encode(&command, data, size);
    value = decree_value_copy(data, (uint32_t)size);
    if (value == NULL)
        return DECREE_NOMEM;
    error = reset->backend->ops->propose(reset->backend, value, root_reset_on_applied, reset);
    decree_value_unref(value);
    return error;
}

void root_reset_try(struct root_reset *reset)
{
    struct backend *backend = reset->backend;
    struct backend_status status;
    const char *old_member;

    assert(reset->is_due);
    backend->ops->status(backend, &status);
    if (status.leader_id != 0 && status.catching_up == NULL &&
        backend->ops->all_know_users(backend, &old_member))
        reset->is_due = root_reset_propose(reset) != 0;
}
