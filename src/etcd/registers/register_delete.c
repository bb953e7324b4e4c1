/* SPDX-License-Identifier: MIT */
/* register_delete.c -- decree.v1.Register/Delete. An absent key is no error, as in etcd's DeleteRange. */
#include <assert.h>

#include "register.pb-c.h"
#include "register_errors.h"
#include "register_service.h"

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
        response.version = answer->versions[0].version - 1; /* the core counts from 1 */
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
