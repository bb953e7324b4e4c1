/* SPDX-License-Identifier: MIT */
/* member_memory.c -- derives a member's memory budget, and tunes the process for it; see
 * member_memory.h. */
#include "member_memory.h"

#include <assert.h>
#include <inttypes.h>
#include <malloc.h>
#include <pthread.h>
#include <sys/resource.h>

#include <decree/error.h>

#include "arithmetic.h"
#include "member_event.h"
#include "safe_map.h"

#define MEBIBYTE (UINT64_C(1) << 20)
#define MESSAGE_BYTES_MIN (2 * MEBIBYTE)
#define MESSAGE_OVERHEAD_BYTES (MEBIBYTE / 2)
#define OWN_STACK_BYTES (MEBIBYTE / 2)
/* libuv gives its threads as much stack as RLIMIT_STACK says. */
#define LIMIT_STACK_BYTES (2 * MEBIBYTE)
#define ALL_STACKS_BYTES (13 * MEBIBYTE)
#define LOW_LIMIT_BYTES (1024 * MEBIBYTE)
/* A 32-bit process has about 3 GiB of addresses, and the kernel has the rest. */
#define ADDRESS_BYTES_MAX (SIZE_MAX > UINT32_MAX ? UINT64_MAX : 3072 * MEBIBYTE)

/* ---- the process ---- */

static bool memory_counts_stacks(const struct memory_limit *limit)
{
    return limit->data_bytes / 2 < limit->bytes || limit->address_bytes != UINT64_MAX;
}

/* Makes the stacks of new threads smaller. By default each reserves 8 MiB, of which it uses a few
 * pages. */
static void memory_shrink_stacks(void)
{
    pthread_attr_t attributes;
    struct rlimit stack;

    if (getrlimit(RLIMIT_STACK, &stack) == 0 && stack.rlim_cur > LIMIT_STACK_BYTES) {
        stack.rlim_cur = LIMIT_STACK_BYTES;
        (void)setrlimit(RLIMIT_STACK, &stack);
    }
    if (pthread_attr_init(&attributes) != 0)
        return;
    if (pthread_attr_setstacksize(&attributes, OWN_STACK_BYTES) == 0)
        (void)pthread_setattr_default_np(&attributes);
    (void)pthread_attr_destroy(&attributes);
}

/* Tunes glibc's malloc() for the memory limit.
 *
 * A batch of large values takes some MiB for a few milliseconds. By default glibc would return
 * that memory to the kernel after each batch, and the next batch would pay for new pages. So the
 * thresholds are raised. Under a low limit they stay low, because free memory that the heap
 * keeps counts against the limit.
 *
 * glibc keeps small freed blocks in "fast bins", and merges them all at the next large allocation.
 * After a compaction of a million keys, that holds the loop for 25 ms. So there are no fast bins.
 *
 * If memory or address space is tight, malloc() gets only one arena, because each further one
 * reserves 64 MiB of addresses.
 */
static void memory_tune_malloc(const struct memory_limit *limit)
{
#ifdef M_TRIM_THRESHOLD
    uint64_t mapped_from = limit->bytes / 512 < 8 * MEBIBYTE ? limit->bytes / 512 : 8 * MEBIBYTE;

    (void)mallopt(M_MMAP_THRESHOLD, (int)mapped_from);
    (void)mallopt(M_TRIM_THRESHOLD, (int)(4 * mapped_from));
    (void)mallopt(M_MXFAST, 0);
    if (limit->bytes < LOW_LIMIT_BYTES || limit->address_bytes != UINT64_MAX)
        (void)mallopt(M_ARENA_MAX, 1);
#else
    (void)limit;
#endif
}

void member_memory_prepare_process(const struct memory_limit *limit)
{
    assert(limit->bytes > 0);
    memory_tune_malloc(limit);
    if (memory_counts_stacks(limit))
        memory_shrink_stacks();
}

/* ---- the member ---- */

static void *memory_resize(void *heap, void *block, size_t size)
{
    return spill_heap_resize(heap, block, size);
}

static struct memory_supply memory_supply_of(const struct memory_limit *limit,
                                             size_t request_bytes_max)
{
    uint64_t message_bytes = request_bytes_max + MESSAGE_OVERHEAD_BYTES;

    return (struct memory_supply){
        .limit_bytes = limit->bytes,
        .address_bytes = min_u64(limit->address_bytes, ADDRESS_BYTES_MAX),
        .stack_bytes = memory_counts_stacks(limit) ? ALL_STACKS_BYTES : 0,
        .message_bytes = message_bytes > MESSAGE_BYTES_MIN ? message_bytes : MESSAGE_BYTES_MIN};
}

int member_memory_init(struct member_memory *memory, const struct memory_limit *limit,
                       size_t request_bytes_max, const char *data_dir, const struct logger *logger)
{
    const struct memory_supply supply = memory_supply_of(limit, request_bytes_max);

    *memory = (struct member_memory){
        .limit = {limit->bytes, supply.address_bytes, memory_source_name(limit->source)},
        .budget = memory_budget_divide(supply),
        .logger = logger};
    memory->stores = spill_heap_new(data_dir, memory->budget.heap, SPILL_TAKES_MEMORY);
    memory->spools = spill_heap_new(data_dir, memory->budget.spools, SPILL_FAILS);
    spill_heap_set_mapper(memory->stores, safe_map_writable, safe_unmap);
    spill_heap_set_mapper(memory->spools, safe_map_writable, safe_unmap);
    memory->spool_heap = (struct allocator){.context = memory->spools, .resize = memory_resize};
    if (memory->stores != NULL && memory->spools != NULL)
        return 0;
    member_memory_release(memory);
    return DECREE_NOMEM;
}

void member_memory_release(struct member_memory *memory)
{
    spill_heap_free(memory->stores);
    spill_heap_free(memory->spools);
    memory->stores = memory->spools = NULL;
}

void member_memory_log(const struct member_memory *memory)
{
    log_info(memory->logger, "memory_limit",
             "bytes=%" PRIu64 " source=%s state_bytes_max=%" PRIu64 " slab_bytes_max=%" PRIu64,
             memory->limit.bytes, memory->limit.source, memory->budget.state, memory->budget.slabs);
    if (memory->limit.bytes < MEMORY_LIMIT_BYTES_MIN)
        log_warn(memory->logger, "memory_limit_low",
                 "bytes=%" PRIu64 " reason=\"a member needs %" PRIu64
                 " MiB and may run out of memory\" hint=\"raise the limit\"",
                 memory->limit.bytes, MEMORY_LIMIT_BYTES_MIN / MEBIBYTE);
    if (memory->budget.mapped != UINT64_MAX)
        log_warn(memory->logger, "address_space_limited",
                 "bytes=%" PRIu64 " store_bytes_max=%" PRIu64
                 " reason=\"%s also counts the values in mapped files\""
                 " hint=\"limit the memory with ulimit -d, a cgroup or --memory-limit\"",
                 memory->limit.address_bytes, memory->budget.mapped,
                 memory->limit.address_bytes == ADDRESS_BYTES_MAX
                     ? "the address space of a 32-bit program"
                     : "RLIMIT_AS");
}

bool member_memory_change_limit(struct member_memory *memory, const struct memory_limit *limit,
                                size_t request_bytes_max)
{
    const struct memory_supply supply = memory_supply_of(limit, request_bytes_max);
    struct memory_budget budget = memory->budget;

    if (!memory_budget_change(&budget, supply))
        return false;
    if (limit->bytes < memory->limit.bytes && spill_heap_memory_bytes(memory->stores) > budget.heap)
        return false;
    /* The state may exceed its present share, but fit a budget with smaller buffers. Buffers shrink
     * only when the member is opened again, so ask for that. Otherwise the member would refuse
     * writes without need. */
    if (memory->state_bytes > budget.state &&
        memory->state_bytes <= memory_budget_divide(supply).state)
        return false;
    memory->budget.state = budget.state;
    memory->budget.heap = budget.heap;
    memory->budget.mapped = budget.mapped;
    memory->limit.bytes = limit->bytes;
    memory->limit.source = memory_source_name(limit->source);
    spill_heap_set_bound(memory->stores, budget.heap);
    member_memory_log(memory);
    return true;
}

static void memory_log_change(const struct member_memory *memory, uint64_t mapped_bytes)
{
    const char *effect =
        memory->is_in_danger
            ? "files cannot take the rest, so the alarm NOSPACE stops the writes of all members"
            : "this member refuses writes that add data";

    if (!memory->is_full) {
        log_info(memory->logger, "memory_free", "state_bytes=%" PRIu64, memory->state_bytes);
        member_event_tell(memory->logger, &(struct member_event){.kind = MEMBER_MEMORY_FREE});
        return;
    }
    log_warn(memory->logger, "memory_full",
             "state_bytes=%" PRIu64 " state_bytes_max=%" PRIu64 " mapped_bytes=%" PRIu64
             " limit=%" PRIu64 " source=%s effect=\"%s\""
             " hint=\"%sdelete keys and compact with `decree compact --all`, or raise the limit\"",
             memory->state_bytes, memory->budget.state, mapped_bytes, memory->limit.bytes,
             memory->limit.source, effect,
             memory->is_in_danger ? "if the disk is full, free space on it; else " : "");
    member_event_tell(memory->logger, &(struct member_event){MEMBER_MEMORY_FULL, .text = effect});
}

/* Slabs normally move to files. If more of them are in memory than their budget allows, their
 * files could not be written, so the excess counts as state.
 *
 * After the memory was full, the member accepts writes again only when the state is somewhat
 * below its limit. Otherwise it would switch back and forth with each command.
 */
void member_memory_follow(struct member_memory *memory, const struct kv_stats *stats)
{
    const struct memory_budget *budget = &memory->budget;
    uint64_t slab_bytes_max = budget->slabs + budget->slabs / 2;
    uint64_t mapped_bytes = stats->mapped_bytes + spill_heap_file_bytes(memory->stores);
    bool was_full = memory->is_full, was_in_danger = memory->is_in_danger;

    assert(stats->slab_bytes <= stats->memory_bytes);
    memory->state_bytes = memory->other_bytes + stats->memory_bytes -
                          (stats->slab_bytes < slab_bytes_max ? stats->slab_bytes : slab_bytes_max);
    memory->is_in_danger = mapped_bytes > budget->mapped ||
                           spill_heap_memory_bytes(memory->stores) + memory->other_bytes >
                               budget->heap + budget->state / 4 + budget->slabs / 2;
    memory->is_full = memory->is_in_danger ||
                      memory->state_bytes > budget->state - (was_full ? budget->state / 64 : 0);
    if (memory->is_full != was_full || (memory->is_in_danger && !was_in_danger))
        memory_log_change(memory, mapped_bytes);
}
