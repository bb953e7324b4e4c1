/* SPDX-License-Identifier: MIT */
/* serve_limit.c -- lets a running member follow its limit of memory and its CPU quota, which
 * systemd and Kubernetes can change at any time.
 *
 * The kernel sends no notice of such a change, so the member reads them again and again. The
 * buffers keep the sizes that they got at the start. If they do not fit a lower limit, the member
 * closes all its parts and opens them again, as it does for a repair.
 */
#include <inttypes.h>
#include <string.h>

#include "cpu_quota.h"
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

/* A member with fewer than two CPUs busy-polls only if a flag asks for it. Polling would use up a
 * small CPU quota, and the kernel would then throttle the member until the quota's next period. */
uint64_t serve_spin_ns(const struct serve_options *options)
{
    if (!options->is_spin_given && (uv_available_parallelism() < 2 || cpu_quota_percent("") < 200))
        return 0;
    return options->settings.spin_us * UINT64_C(1000);
}

static void follow_cpu_quota(struct member *member)
{
    uint64_t spin_ns = serve_spin_ns(member->options);

    if (spin_ns == member->spinner.limit_ns)
        return;
    spinner_set_limit(&member->spinner, spin_ns);
    log_info(member->options->logger, "cpu_limit_changed", "spin_us=%" PRIu64, spin_ns / 1000);
}

static void follow_memory_limit(struct member *member, struct memory_limit limit)
{
    const struct memory_limit *first = &member->options->memory_limit;

    if (limit.bytes == member->memory.limit.bytes)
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

void serve_follow_limit(struct member *member)
{
    struct memory_limit limit;

    if (member->stopping || member->store.host == NULL || !is_time_to_look(member))
        return;
    if (member->store.backend.base.has_lost_file) /* A restart would lose the state. */
        return;
    limit = memory_limit_renew("", &member->options->memory_limit);
    /* If the memory limit cannot be read now, the CPU quota cannot be read either. */
    if (limit.is_uncertain)
        return;
    follow_cpu_quota(member);
    follow_memory_limit(member, limit);
}
