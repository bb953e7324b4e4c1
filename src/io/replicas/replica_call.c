/* SPDX-License-Identifier: MIT */
/* replica_call.c -- see replica_call.h. */
#include "replica_call.h"

#include <assert.h>
#include <stdio.h>

#include "http1_call.h"
#include "peer_links_parts.h"

#define CALL_TIMEOUT_MS 5000u

static void call_on_done(void *context, const struct http1_outcome *outcome)
{
    struct replica_call *call = context;
    struct replica_caller *caller = call->caller;
    char failure[REPLICA_FAILURE_BYTES] = "the program at its address has no roster";

    if (outcome->status == 0)
        (void)snprintf(failure, sizeof(failure), "%s%s",
                       outcome->handshake_failed ? "TLS fails: " : "", outcome->reason);
    call->request = NULL;
    caller->done(caller->context, (uint32_t)(call - caller->calls),
                 outcome->status == 200 ? NULL : failure, outcome->body, outcome->size);
}

bool replica_call_begin(struct replica_caller *caller, uint32_t number, const char *path)
{
    const struct cluster_member *entry = &caller->replicas->all.members[number];
    struct replica_call *call = &caller->calls[number];
    const struct http1_call_options options = {.path = path,
                                               .timeout_ms = CALL_TIMEOUT_MS,
                                               .answer_bytes_max = DECREE_NOTES_MAX,
                                               .done = call_on_done,
                                               .context = call};
    struct endpoint endpoint;

    assert(call->request == NULL);
    peer_link_fill_endpoint(&endpoint, entry->host, entry->port);
    endpoint.tls = caller->tls;
    *call = (struct replica_call){caller, http1_call_begin(caller->loop, &endpoint, &options)};
    return call->request != NULL;
}

void replica_calls_cancel(struct replica_caller *caller)
{
    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++) {
        http1_call_cancel(caller->calls[i].request);
        caller->calls[i].request = NULL;
    }
}
