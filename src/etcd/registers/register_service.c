/* SPDX-License-Identifier: MIT */
/* register_service.c -- decree.v1.Register: passes requests to the registers, and their answers to
 * the clients.
 *
 *     Set, Get, CompareAndSet, History, Compact    check -> backend.ask_register -> answer -> response
 *
 * Versions begin at 0 here, as in paxoskv, and at 1 in decree/register.h, where 0 means none.
 * wire_version() and core_version() convert them.
 */
#include <assert.h>
#include <stdio.h>

#include "async_call.h"
#include "method_table.h"
#include "register.pb-c.h"
#include "register_errors.h"
#include "register_load.h"
#include "rights.h"
#include "services.h"
#include "time_units.h"

/* The request of a read, kept so that the read can be repeated. If the client has too many unread
 * responses, the result is dropped, and the read is repeated later. That bounds the memory for
 * clients that do not read. `message` stays valid until the call is answered. */
struct read_call {
    grpc_handle *handle;
    const uint8_t *message;
    size_t size;
    uint64_t rights_version; /* rights_version() when the caller's rights were checked */
};

struct register_state {
    struct read_call read;
    struct register_work work;
    decree_register_done *done;
};

static struct register_state *register_state_of(struct grpc_call *call)
{
    _Static_assert(sizeof(struct register_state) <= GRPC_STATE_BYTES, "a call has room for it");
    return (struct register_state *)(void *)call->state;
}

static struct read_call *read_call_of(struct grpc_call *call)
{
    return &register_state_of(call)->read;
}

static uint64_t core_version(uint64_t on_wire)
{
    return on_wire < DECREE_REGISTER_VERSION_MAX ? on_wire + 1 : DECREE_REGISTER_VERSION_MAX + 1;
}

static uint64_t wire_version(uint64_t in_core)
{
    assert(in_core > 0);
    return in_core - 1;
}

/* ---- asking ---- */

/* Returns the access that a request needs. A conditional write needs the right to read too, because
 * its success or failure reveals something about the stored value. */
static enum auth_access register_access(const struct decree_register_request *request)
{
    if (request->operation == DECREE_REGISTER_GET || request->operation == DECREE_REGISTER_HISTORY)
        return AUTH_READ;
    if (request->operation == DECREE_REGISTER_FORGET ||
        request->operation == DECREE_REGISTER_DELETE ||
        (request->operation == DECREE_REGISTER_SET && request->version == 0))
        return AUTH_WRITE;
    return AUTH_READ_WRITE;
}

static enum etcd_error register_judge(const struct grpc_call *call,
                                      const struct decree_register_request *request)
{
    const struct kv_bytes key = {request->key.data, request->key.size};

    return rights_on_keys(call, register_access(request), key, (struct kv_bytes){0});
}

static void register_on_answer(void *argument, const struct decree_register_answer *answer)
{
    const struct register_state *state = register_state_of(argument);

    register_load_remove(call_services(argument)->register_load, state->work);
    state->done(argument, answer);
}

/* Sends the request to the registers, with a copy of `value`, which may be NULL. After an error,
 * `done` is not called. Errors: those of backend_ops.ask_register. */
static int register_send(struct grpc_call *call, struct decree_register_request *request,
                         const ProtobufCBinaryData *value, decree_register_done *done)
{
    struct backend *backend = call_backend(call);
    struct register_load *load = call_services(call)->register_load;
    struct register_state *state = register_state_of(call);
    int error;

    if (backend->ops->ask_register == NULL)
        return DECREE_MISUSE;
    state->work = register_work_of(request, value != NULL ? (uint32_t)value->len : 0);
    state->done = done;
    if (!register_load_has_room(load, state->work))
        return DECREE_FULL;
    if (value != NULL) {
        request->value = decree_value_copy(value->data, (uint32_t)value->len);
        if (request->value == NULL)
            return DECREE_NOMEM;
    }
    request->deadline_ns = tasks_now_ns(call_tasks(call)) + async_call_register_ms(call) * MS_NS;
    error = backend->ops->ask_register(backend, request, register_on_answer, call);
    decree_value_unref(request->value);
    if (error == 0)
        register_load_add(load, state->work);
    return error;
}

static struct decree_register_key key_of(ProtobufCBinaryData key)
{
    return (struct decree_register_key){key.data,
                                        key.len > UINT32_MAX ? UINT32_MAX : (uint32_t)key.len};
}

/* Checks the key, the caller's rights and the free space, and then calls register_send(). Returns
 * what the handler has to return: 0, or FULL. */
static int register_ask(struct grpc_call *call, struct decree_register_request *request,
                        const ProtobufCBinaryData *value, decree_register_done *done)
{
    enum write_reason reason = WRITE_ADMITTED;
    int error;

    if (request->key.size == 0 || request->key.size > DECREE_REGISTER_KEY_BYTES_MAX) {
        grpc_fail(call, GRPC_INVALID_ARGUMENT, "a register's key must have 1 to 4096 bytes");
        return 0;
    }
    if (!rights_pass(call, register_judge(call, request)))
        return 0;
    if (value != NULL)
        reason = register_admit(call, (uint32_t)(request->key.size + value->len));
    if (reason != WRITE_ADMITTED)
        return register_hold(call, reason);
    grpc_keep(call);
    error = register_send(call, request, value, done);
    call->is_once_only = error == 0 && register_access(request) != AUTH_READ;
    return register_offered(call, error);
}

/* ---- large answers ---- */

static void ask_again(struct grpc_call *call)
{
    const struct read_call *read_call = read_call_of(call);

    grpc_restore_own_deadline(call);
    if (read_call->handle(call, read_call->message, read_call->size) == DECREE_FULL)
        register_fail(call, DECREE_FULL, false);
}

/* Resumes the call when its read has completed. Returns true if the response is to be written now.
 * If users or roles have changed meanwhile, the call starts over, with a new check of its
 * rights. */
static bool resume_read(struct grpc_call *call, int error)
{
    if (read_call_of(call)->rights_version != rights_version(call_kv(call))) {
        if (grpc_resume(call))
            grpc_offer_again(call);
        return false;
    }
    return register_resume(call, error, false) && !grpc_waits_for_reader(call, ask_again);
}

static Decree__V1__RegisterVersion version_message(const struct decree_register_version *version)
{
    Decree__V1__RegisterVersion message = DECREE__V1__REGISTER_VERSION__INIT;

    message.version = wire_version(version->version);
    if (version->value != NULL) {
        message.value.len = version->value->size;
        message.value.data = (uint8_t *)(uintptr_t)version->value->data;
    }
    return message;
}

/* ---- Set ---- */

static void set_done(void *argument, const struct decree_register_answer *answer)
{
    Decree__V1__RegisterSetResponse response = DECREE__V1__REGISTER_SET_RESPONSE__INIT;
    struct grpc_call *call = argument;

    if (!register_resume(call, answer->error, true))
        return;
    assert(answer->version_count == 1);
    response.version = wire_version(answer->versions[0].version);
    response.rounds = answer->rounds;
    grpc_reply(call, &response.base);
}

int register_set_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    struct decree_register_request request = {.operation = DECREE_REGISTER_SET};
    const Decree__V1__RegisterSetRequest *wire = grpc_decode(
        call, &decree__v1__register_set_request__descriptor, message, size);

    if (wire == NULL)
        return 0;
    request.key = key_of(wire->key);
    if (wire->named_case == DECREE__V1__REGISTER_SET_REQUEST__NAMED_VERSION)
        request.version = core_version(wire->version);
    return register_ask(call, &request, &wire->value, set_done);
}

/* ---- Get ---- */

static void get_done(void *argument, const struct decree_register_answer *answer)
{
    Decree__V1__RegisterGetResponse response = DECREE__V1__REGISTER_GET_RESPONSE__INIT;
    Decree__V1__RegisterVersion found;
    struct grpc_call *call = argument;

    if (!resume_read(call, answer->error))
        return;
    assert(answer->version_count == 1);
    found = version_message(&answer->versions[0]);
    response.found = &found;
    response.latest = wire_version(answer->latest > 0 ? answer->latest
                                                      : answer->versions[0].version);
    response.rounds = answer->rounds;
    grpc_reply(call, &response.base);
}

int register_get_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    struct decree_register_request request = {.operation = DECREE_REGISTER_GET};
    const Decree__V1__RegisterGetRequest *wire = grpc_decode(
        call, &decree__v1__register_get_request__descriptor, message, size);

    if (wire == NULL)
        return 0;
    request.key = key_of(wire->key);
    if (wire->named_case == DECREE__V1__REGISTER_GET_REQUEST__NAMED_VERSION)
        request.version = core_version(wire->version);
    *read_call_of(call) = (struct read_call){register_get_call, message, size,
                                             rights_version(call_kv(call))};
    return register_ask(call, &request, NULL, get_done);
}

/* ---- CompareAndSet ---- */

static void compare_and_set_done(void *argument, const struct decree_register_answer *answer)
{
    Decree__V1__RegisterCompareAndSetResponse response =
        DECREE__V1__REGISTER_COMPARE_AND_SET_RESPONSE__INIT;
    Decree__V1__RegisterVersion present;
    struct grpc_call *call = argument;
    bool conflict = answer->error == DECREE_CONFLICT;

    if (!register_resume(call, conflict ? 0 : answer->error, true))
        return;
    response.succeeded = !conflict;
    response.rounds = answer->rounds;
    if (conflict && answer->version_count > 0) {
        present = version_message(&answer->versions[0]);
        response.present = &present;
    }
    if (!conflict) {
        assert(answer->version_count == 1);
        response.version = wire_version(answer->versions[0].version);
    }
    grpc_reply(call, &response.base);
}

int register_compare_and_set_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    struct decree_register_request request = {.operation = DECREE_REGISTER_CAS};
    const Decree__V1__RegisterCompareAndSetRequest *wire = grpc_decode(
        call, &decree__v1__register_compare_and_set_request__descriptor, message, size);

    if (wire == NULL)
        return 0;
    request.key = key_of(wire->key);
    if (wire->latest_case == DECREE__V1__REGISTER_COMPARE_AND_SET_REQUEST__LATEST_EXPECTED)
        request.expected = core_version(wire->expected);
    return register_ask(call, &request, &wire->value, compare_and_set_done);
}

/* ---- History ---- */

static void history_done(void *argument, const struct decree_register_answer *answer)
{
    Decree__V1__RegisterHistoryResponse response = DECREE__V1__REGISTER_HISTORY_RESPONSE__INIT;
    Decree__V1__RegisterVersion versions[DECREE_REGISTER_HISTORY_MAX];
    Decree__V1__RegisterVersion *pointers[DECREE_REGISTER_HISTORY_MAX];
    struct grpc_call *call = argument;

    if (!resume_read(call, answer->error))
        return;
    assert(answer->version_count <= DECREE_REGISTER_HISTORY_MAX);
    for (uint32_t i = 0; i < answer->version_count; i++) {
        versions[i] = version_message(&answer->versions[i]);
        pointers[i] = &versions[i];
    }
    response.versions = pointers;
    response.n_versions = answer->version_count;
    response.latest = answer->latest > 0 ? wire_version(answer->latest) : 0;
    grpc_reply(call, &response.base);
}

int register_history_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    struct decree_register_request request = {.operation = DECREE_REGISTER_HISTORY};
    const Decree__V1__RegisterHistoryRequest *wire = grpc_decode(
        call, &decree__v1__register_history_request__descriptor, message, size);

    if (wire == NULL)
        return 0;
    request.key = key_of(wire->key);
    request.version = core_version(wire->from);
    request.limit = wire->limit;
    *read_call_of(call) = (struct read_call){register_history_call, message, size,
                                             rights_version(call_kv(call))};
    return register_ask(call, &request, NULL, history_done);
}

/* ---- Compact ---- */

static void compact_done(void *argument, const struct decree_register_answer *answer)
{
    Decree__V1__RegisterCompactResponse response = DECREE__V1__REGISTER_COMPACT_RESPONSE__INIT;
    struct grpc_call *call = argument;

    if (register_resume(call, answer->error, true))
        grpc_reply(call, &response.base);
}

int register_compact_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    struct decree_register_request request = {.operation = DECREE_REGISTER_FORGET};
    const Decree__V1__RegisterCompactRequest *wire = grpc_decode(
        call, &decree__v1__register_compact_request__descriptor, message, size);

    if (wire == NULL)
        return 0;
    request.key = key_of(wire->key);
    request.version = core_version(wire->version);
    return register_ask(call, &request, NULL, compact_done);
}

/* ---- Delete: an absent key is no error, as in etcd's DeleteRange ---- */

static void delete_done(void *argument, const struct decree_register_answer *answer)
{
    Decree__V1__RegisterDeleteResponse response = DECREE__V1__REGISTER_DELETE_RESPONSE__INIT;
    struct grpc_call *call = argument;
    bool was_absent = answer->error == DECREE_NOT_FOUND;

    if (!register_resume(call, was_absent ? 0 : answer->error, true))
        return;
    if (!was_absent) {
        assert(answer->version_count == 1);
        response.deleted = true;
        /* The register protocol counts versions from 1, but this response from 0. */
        response.version = answer->versions[0].version - 1;
    }
    grpc_reply(call, &response.base);
}

int register_delete_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    struct decree_register_request request = {.operation = DECREE_REGISTER_DELETE};
    const Decree__V1__RegisterDeleteRequest *wire = grpc_decode(
        call, &decree__v1__register_delete_request__descriptor, message, size);

    if (wire == NULL)
        return 0;
    request.key = (struct decree_register_key){wire->key.data, (uint32_t)wire->key.len};
    return register_ask(call, &request, NULL, delete_done);
}
