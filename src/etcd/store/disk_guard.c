/* SPDX-License-Identifier: MIT */
/* disk_guard.c -- see disk_guard.h. */
#include "disk_guard.h"

#include "arithmetic.h"

#define MIB (UINT64_C(1) << 20)

/* For the small files, and for what is applied between two looks at the disk. */
#define SPARE_BYTES (3 * MIB)

/* A low disk takes writes again with so much headroom, so that it does not change its mind with each write. */
#define RELIEF_BYTES MIB

/* Only an image that a peer has sent, or a long lack of space, makes larger files. They may wait until more of them is dead. */
#define REWRITE_BYTES_MAX (128 * MIB)

/* With less headroom than so many segments, checkpoints come early; with less than the second, the journal is trimmed. */
#define TIGHT_SEGMENTS 4u
#define TRIM_SEGMENTS 2u

/* A write goes to the journal and to a file. Until it is decided, each new leader and each checkpoint write it again. Other
 * members admit writes too. */
#define UNDECIDED_PART 16u

/* A segment or a slab file takes at most this part of the disk, but need not be smaller than the largest frame. */
#define FILE_PART 16u
#define FILE_BYTES_MIN (4 * MIB)

static uint64_t beyond(uint64_t bytes, uint64_t needed)
{
    return bytes > needed ? bytes - needed : 0;
}

static void guard_follow(struct disk_guard *guard, uint64_t headroom, uint64_t now_ns)
{
    bool lacks_headroom = headroom < (guard->is_low ? RELIEF_BYTES : 1);

    if (lacks_headroom && !guard->lacks_headroom)
        guard->lacks_since_ns = now_ns;
    guard->lacks_headroom = lacks_headroom;
    guard->is_low = lacks_headroom && now_ns - guard->lacks_since_ns >= DISK_GUARD_WAIT_NS;
}

/* While the slabs are written to a file, they count twice. So the disk is tight early enough for that too. */
struct disk_orders disk_guard_judge(struct disk_guard *guard, const struct disk_facts *facts,
                                    uint64_t now_ns)
{
    uint64_t checkpoint = SPARE_BYTES + facts->repeated + facts->unfiled;
    uint64_t reserve = facts->segment + checkpoint +
                       min_u64(facts->largest_file, REWRITE_BYTES_MAX);
    uint64_t journal_reserve = facts->segment + SPARE_BYTES + facts->repeated;
    uint64_t headroom = min_u64(beyond(facts->room, reserve),
                                beyond(facts->journal_room, journal_reserve));
    bool is_tight = headroom < TIGHT_SEGMENTS * facts->segment + facts->unfiled;

    guard_follow(guard, headroom, now_ns);
    return (struct disk_orders){
        .is_tight = is_tight,
        .wants_checkpoint = is_tight && facts->grown > 0,
        .trims_journal = headroom < TRIM_SEGMENTS * facts->segment,
        .undecided_bytes = guard->lacks_headroom ? 0 : headroom / UNDECIDED_PART + 1,
        .rewrite_bytes = beyond(facts->room, checkpoint - SPARE_BYTES + MIB)};
}

uint64_t disk_guard_file_bytes(uint64_t disk_bytes)
{
    return max_u64(disk_bytes / FILE_PART / MIB * MIB, FILE_BYTES_MIN);
}
