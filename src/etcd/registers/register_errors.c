/* SPDX-License-Identifier: MIT */
/* register_errors.c -- answers calls to the registers with errors; see register_errors.h. */
#include "register_errors.h"
#include "async_call.h"
#include "register_load.h"
#include "services.h"

#include <assert.h>

#include <decree/error.h>

static const struct register_error {
    int error;
    enum grpc_status status;
    const char *text;
} ERRORS[] = {
    {DECREE_NOT_FOUND, GRPC_NOT_FOUND, "this version does not exist"},
    {DECREE_COMPACTED, GRPC_OUT_OF_RANGE, "this version is compacted and cannot be read"},
    {DECREE_CORRUPT, GRPC_DATA_LOSS,
     "the value of this version was damaged at all members, and is lost; set a new version"},
    {DECREE_CONFLICT, GRPC_ALREADY_EXISTS, "this version already has another value"},
    {DECREE_INVALID, GRPC_INVALID_ARGUMENT,
     "a register's key must have 1 to 4096 bytes, and its version must be below 2^62"},
    {DECREE_TOO_LARGE, GRPC_INVALID_ARGUMENT, "the value is too large"},
    {DECREE_NOMEM, GRPC_RESOURCE_EXHAUSTED, "out of memory"},
    {DECREE_FULL, GRPC_RESOURCE_EXHAUSTED, "too many requests"},
    {DECREE_MISUSE, GRPC_UNIMPLEMENTED, "this member has no registers"},
    {DECREE_CLOSED, GRPC_UNAVAILABLE, "the member is stopping"},
    {DECREE_LOST, GRPC_DEADLINE_EXCEEDED, ASYNC_CALL_NO_QUORUM_TEXT},
    {0, GRPC_UNKNOWN, "unexpected error"},
};

/* Returns true if a request that has ended with this error may still have taken effect. All other
 * errors are definite answers of the registers. */
static bool leaves_outcome_unknown(int error)
{
    return error == DECREE_LOST || error == DECREE_CLOSED || error == DECREE_NOMEM ||
           error == DECREE_FULL;
}

void register_fail(struct grpc_call *call, int error, bool may_be_done)
{
    const struct register_error *row = ERRORS;

    assert(error < 0);
    while (row->error != 0 && row->error != error)
        row++;
    if (error == DECREE_FULL && !may_be_done)
        async_call_refuse_flood(call);
    else if (!may_be_done || !leaves_outcome_unknown(error))
        grpc_fail(call, row->status, row->text);
    else if (error == DECREE_LOST)
        grpc_fail_unknown(call,
                          ASYNC_CALL_NO_QUORUM_TEXT ", or the version was compacted meanwhile");
    else
        grpc_fail_unknown(call, row->text);
}

enum write_reason register_admit(struct grpc_call *call, uint32_t size)
{
    struct write_facts facts = {.size = size,
                                .exceeds_quota = kv_has_alarm(call_kv(call), ALARM_NOSPACE),
                                .undecided_bytes = call_services(call)->register_load->bytes};
    enum write_reason reason = backend_admit(call_backend(call), &facts);

    if (reason == WRITE_ADMITTED)
        (void)backend_count_write(call_backend(call), reason);
    return reason;
}

int register_hold(struct grpc_call *call, enum write_reason reason)
{
    int error = backend_count_write(call_backend(call), reason);

    if (error == DECREE_FULL && async_call_may_wait(call))
        return DECREE_FULL;
    etcd_fail(call, error == BACKEND_MEMORY_FULL ? ETCD_MEMORY_FULL : ETCD_NO_SPACE);
    return 0;
}

int register_offered(struct grpc_call *call, int error)
{
    switch (async_call_settle(call, error)) {
    case ASYNC_CALL_WAITS:
        return 0;
    case ASYNC_CALL_FULL:
        if (async_call_may_wait(call))
            return DECREE_FULL;
        break;
    case ASYNC_CALL_REFUSED:
        break;
    }
    register_fail(call, error, false);
    return 0;
}

bool register_resume(struct grpc_call *call, int error, bool may_be_done)
{
    if (!grpc_resume(call))
        return false;
    if (error == 0)
        return true;
    register_fail(call, error, may_be_done);
    return false;
}
