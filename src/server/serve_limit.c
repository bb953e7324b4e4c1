/* SPDX-License-Identifier: MIT */
/* serve_limit.c -- lets a running member follow its limit of memory, which systemd and Kubernetes
 * can change at any time.
 *
 * The kernel sends no notice of such a change, so the member reads the limit again and again. The
 * buffers keep the sizes that they got at the start. If they do not fit a lower limit, the member
 * closes all its parts and opens them again, as it does for a repair.
 */
#include <inttypes.h>
#include <string.h>

#include "serve_parts.h"

#define LOOK_INTERVAL_MS 2000u

static bool is_time_to_look(struct member *member)
{
    uint64_t now_ms = uv_now(&member->loop);

    if (member->limit_read_at_ms == 0)
        member->limit_read_at_ms = now_ms;
    if (now_ms - member->limit_read_at_ms < LOOK_INTERVAL_MS)
        return false;
    member->limit_read_at_ms = now_ms;
    return true;
}

void serve_follow_limit(struct member *member)
{
    const struct memory_limit *first = &member->options->memory_limit;
    struct memory_limit limit;

    if (member->stopping || member->store.host == NULL || !is_time_to_look(member))
        return;
    limit = memory_limit_find("", first->option_bytes);
    if (limit.is_in_doubt || limit.bytes == member->memory.limit.bytes)
        return;
    /* Ignore a change of the machine's total memory. In a virtual machine it may change all the
     * time. */
    if (limit.source == MEMORY_MACHINE &&
        strcmp(member->memory.limit.source, memory_source_name(MEMORY_MACHINE)) == 0)
        return;
    /* Ignore a change of RLIMIT_DATA or RLIMIT_AS. These limits include the threads' stacks,
     * which only a new process could make smaller. */
    if (limit.data_bytes != first->data_bytes || limit.address_bytes != first->address_bytes)
        return;
    if (member_memory_change_limit(&member->memory, &limit,
                                   member->options->settings.request_bytes_max))
        return;
    log_warn(member->options->logger, "memory_limit_lowered",
             "bytes=%" PRIu64 " source=%s reason=\"the buffers or the index are too large for it\""
             " effect=\"the member closes its connections, and starts again\"",
             limit.bytes, memory_source_name(limit.source));
    member->outgrows_limit = true;
    serve_stop(member);
}
