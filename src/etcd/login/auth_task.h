/* SPDX-License-Identifier: MIT */
/* auth_task.h -- a call of the Auth service on its way; shared by the files of that service.
 *
 *     auth_service.c   the methods and their requests
 *     auth_task.c      a linearizable read, the method's steps, the answer and its line in the audit log
 *     auth_login.c     Authenticate:  password -> token
 *     auth_change.c    changes:       rights -> password -> command
 *     auth_listing.c   reads
 *
 * Steps run as deferred calls, because a completion of the backend may not propose. A step that returns
 * DEFERRED_DONE has ended the task, or has handed it to the backend or to a worker.
 */
#ifndef DECREE_ETCD_AUTH_TASK_H
#define DECREE_ETCD_AUTH_TASK_H

#include "auth_state.h"
#include "kept_call.h"
#include "protobuf_wire.h"
#include "simple_token.h"

struct auth_task;
typedef enum deferred_state auth_step(struct auth_task *task);

#define AUTH_REQUEST_FIELDS_MAX 4u

struct auth_method {
    auth_step *begin;                                  /* called when the store is current */
    enum auth_action action;                           /* 0: the method only reads */
    struct wire_field fields[AUTH_REQUEST_FIELDS_MAX]; /* of struct auth_request */
};

struct auth_request {
    struct kv_bytes user, role, password, hashed_password;
    struct kv_bytes options_message, permission_message; /* data is NULL if there is none */
    bool no_password;
    int32_t permission_type;
    struct auth_permission permission; /* access is 0 for an unknown type */
};

struct jwt_work {
    const struct etcd_jwt *jwt;
    struct jwt_claims claims;
    char *token; /* the result */
};

struct auth_task {
    struct deferred_call deferred;
    struct auth_job job;
    struct auth_state *auth;
    const struct auth_method *method;
    const char *event; /* in the audit log */
    auth_step *next;
    struct auth_request request; /* borrows from message */
    char client[CHANNEL_ADDRESS_BYTES];
    uint64_t began_ms;
    struct password_work password;
    struct {
        uint64_t since; /* of the user whose password is checked; 0: no password can be right */
        bool is_correct;
        struct login_print print;
        struct simple_token simple;
        struct jwt_work jwt;
    } login;
    size_t message_size;
    uint8_t message[]; /* a copy: the task may outlive its client */
};

/* Keeps the call, and wipes its request. Returns NULL if out of memory; the call is then answered. */
struct auth_task *auth_task_new(struct grpc_call *call, const struct auth_method *method,
                                const uint8_t *message, size_t size);
void auth_task_start(struct auth_task *task);

/* For completions: the step comes in the next turn, unless the client has gone. */
void auth_task_continue(struct auth_task *task, auth_step *next);

const struct kv *auth_task_kv(const struct auth_task *task);

/* For steps. error: of the backend, for an operation that the step has offered. */
enum deferred_state auth_task_offered(struct auth_task *task, int error);

/* Checks the proof again, and whether the caller is root. */
enum etcd_error auth_task_judge_root(struct auth_task *task);

/* ---- jobs ---- */

static inline struct auth_task *auth_task_of_job(struct auth_job *job)
{
    return list_owner(job, struct auth_task, job);
}

/* A seeded hash of the client's address without its port. */
uint64_t auth_task_host(const struct auth_task *task);

/* Has task->password hashed. The caller has set lane, is_wanted and done of the job. */
enum deferred_state auth_task_hash(struct auth_task *task);

bool auth_task_is_awaited(struct auth_job *job);

/* ---- ends: each frees the task ---- */

enum deferred_state auth_task_fail(struct auth_task *task, enum etcd_error error);
enum deferred_state auth_task_fail_as(struct auth_task *task, enum audit_outcome outcome,
                                      enum grpc_status status, const char *text);

/* For a job that has given no result. */
void auth_task_fail_job(struct auth_task *task, enum auth_job_outcome outcome);

/* write_fields appends the fields after the header; it may be NULL. */
enum deferred_state auth_task_reply(struct auth_task *task,
                                    void (*write_fields)(const struct auth_task *task,
                                                         struct byte_buffer *out));

void auth_reply_bytes(struct byte_buffer *out, uint32_t field, struct kv_bytes bytes);

/* ---- the first steps of the methods ---- */

auth_step auth_login_begin, auth_change_begin;
auth_step auth_list_status, auth_list_users, auth_list_roles, auth_list_user, auth_list_role;

#endif
