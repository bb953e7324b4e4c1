/* SPDX-License-Identifier: MIT */
/* services.c -- answers a call with one of etcd's errors; see services.h. */
#include "services.h"

#include "kv_repair.h"

enum etcd_error etcd_error_of_damage(const struct grpc_call *call)
{
    struct backend *backend = call_backend(call);
    const struct roster *roster = backend->ops->roster(backend);

    if (kv_is_unreadable(call_kv(call)))
        return ETCD_UNREADABLE;
    return roster != NULL && roster->count == 1 ? ETCD_DAMAGED_ALONE : ETCD_DAMAGED;
}

static const char *text_for_call(const struct grpc_call *call, enum etcd_error error)
{
    return etcd_error_text(error == ETCD_DAMAGED ? etcd_error_of_damage(call) : error);
}

void etcd_fail(struct grpc_call *call, enum etcd_error error)
{
    assert(error != ETCD_OK);
    /* If the call has proposed a write, that write may have taken effect although its answer cannot
     * be sent. The error must not look like a refusal, or the client would repeat the write. */
    if (call->has_proposed && error == ETCD_ANSWER_NO_ROOM)
        grpc_fail_unknown(call, "decree: neither memory nor disk has room for the answer");
    else if (call->has_proposed && (error == ETCD_ANSWER_TOO_LARGE || error == ETCD_ANSWER_UNREAD))
        grpc_fail_unknown(call, etcd_error_text(error));
    else
        grpc_fail(call, etcd_error_status(error), text_for_call(call, error));
}

void etcd_fail_bare(struct grpc_call *call, enum etcd_error error)
{
    enum grpc_status status = etcd_error_status(error);

    assert(error != ETCD_OK);
    grpc_fail(call, status == GRPC_UNAVAILABLE || error == ETCD_NO_MEMORY ? status : GRPC_UNKNOWN,
              text_for_call(call, error));
}
