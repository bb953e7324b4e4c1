/* SPDX-License-Identifier: MIT */
/* log_rights.c -- finds the user of a session of the log service, and checks the right that each
 * request needs.
 *
 * A proposal is checked when it arrives, and again when it is applied (log_backend.c). All other
 * requests are checked whenever a part of their answer is written.
 *
 * Changes of users and new items are applied in one common order. So a member that has an item
 * also knows every earlier change of rights. Even if it lags, it never sends a user an item that
 * was decided after that user lost the right.
 */
#include "auth_state.h"
#include "log_service_inside.h"
#include "rights_barrier.h"

static bool log_rights_apply(const struct log_service *service)
{
    return service->auth != NULL && kv_auth_is_enabled(log_backend_users(service->backend));
}

struct command_caller log_rights_caller(struct log_session *session)
{
    if (!log_rights_apply(session->service))
        return (struct command_caller){.kind = CALLER_NOBODY};
    if (session->caller.kind == CALLER_NOBODY && !session->sent_token) {
        struct channel_peer peer;

        line_peer(session->connection, &peer);
        (void)caller_identify(session->service->auth,
                              &(struct caller_proof){.common_name = peer.common_name},
                              &session->caller);
    }
    return caller_for_command(&session->caller);
}

enum kv_error log_rights_judge(struct log_session *session, enum log_verb verb)
{
    const struct log_backend *backend = session->service->backend;
    struct command_caller caller;

    if (!log_rights_apply(session->service))
        return KV_OK;
    caller = log_rights_caller(session);
    switch (verb) {
    case LOG_PROP:
    case LOG_MPROP:
        return log_backend_permits(backend, &caller, AUTH_WRITE);
    case LOG_GET:
    case LOG_WAIT:
    case LOG_SYNC:
        return log_backend_permits(backend, &caller, AUTH_READ);
    case LOG_STATUS:
    case LOG_MEMBERS:
        return kv_permits_user(log_backend_users(backend), &caller);
    case LOG_CHANGE:
        assert(!backend->takes_changes); /* Otherwise the change would have begun by now. */
        return kv_permits_root(log_backend_users(backend), &caller);
    case LOG_AUTH:
    case LOG_HELP:
    case LOG_QUIT:
    case LOG_VERB_NONE:
        return KV_OK;
    }
    return KV_PERMISSION_DENIED;
}

static const char *log_rights_needed(enum log_verb verb, enum kv_error error)
{
    if (error == KV_USER_EMPTY)
        return "a user; send AUTH <token>, or connect with a user's certificate";
    if (error == KV_OLD_AUTH_REVISION)
        return "a new token, because the user's password has changed";
    if (verb == LOG_CHANGE)
        return "a user with the role root";
    if (verb == LOG_STATUS || verb == LOG_MEMBERS)
        return "a user that exists";
    return verb == LOG_PROP ? "a user that may write the key " LOG_RIGHTS_KEY
                            : "a user that may read the key " LOG_RIGHTS_KEY;
}

void log_rights_complain(struct log_complaint *complaint, enum log_verb verb, enum kv_error error)
{
    if (error != KV_OK)
        log_complain(complaint, LOG_ERROR_DENIED, "the request needs %s",
                     log_rights_needed(verb, error));
}

/* Returns true if a GET must wait for a linearizable read before its rights are checked. The
 * read ensures that this member knows whether authentication is on. Authentication can only be
 * on if the user root exists. So the read is needed if root exists, or if the member is
 * rebuilding its store and may not know root yet. In all other cases the member answers a GET
 * even without a majority. */
bool log_rights_need_read(const struct log_service *service)
{
    static const struct kv_bytes root = {(const uint8_t *)"root", 4};
    struct kv_user user;

    return service->auth != NULL && (kv_user(log_backend_users(service->backend), root, &user) ||
                                     rights_barrier_is_rebuilding(service->auth->backend));
}

bool log_rights_have_changed(struct log_service *service)
{
    uint64_t before = service->auth_revision_seen;

    service->auth_revision_seen = log_rights_apply(service)
                                      ? kv_auth_revision(log_backend_users(service->backend))
                                      : 0;
    return service->auth_revision_seen != before;
}

static void log_rights_audit_refusal(const struct log_session *session, const char *reason)
{
    struct channel_peer peer;
    const struct audit_entry entry = {
        .event = "log_login", .outcome = AUDIT_REFUSED, .reason = reason, .client = peer.address};

    line_peer(session->connection, &peer);
    auth_audit(session->service->auth, &entry);
}

void log_rights_log_in(struct log_session *session, const char *token)
{
    static const struct log_complaint invalid = {LOG_ERROR_DENIED,
                                                 "the token is invalid or too old; get a new one"};
    const struct caller_proof proof = {.token = {(const uint8_t *)token, strlen(token)}};
    struct caller caller = {0};

    assert(session->sent_token && session->caller.kind == CALLER_NOBODY);
    if (log_rights_apply(session->service) &&
        (caller_identify(session->service->auth, &proof, &caller) != ETCD_OK ||
         caller.is_outdated)) {
        log_rights_audit_refusal(session, invalid.sentence);
        log_write_complaint(session->connection, &invalid);
        return;
    }
    session->caller = caller;
    line_printf(session->connection, "AUTHENTICATED\n");
}
