/* SPDX-License-Identifier: MIT */
/* disk_guard.c -- see disk_guard.h. */
#include "disk_guard.h"

#include "arithmetic.h"

#define MIB (UINT64_C(1) << 20)

/* This much is reserved for the data folder's small files, and for the journal records of deletions
 * and a compaction. */
#define SPARE_BYTES (3 * MIB)

/* After writes were refused for lack of space, they are accepted again only with this much
 * headroom. So the guard does not switch back and forth with each write. */
#define RELIEF_BYTES MIB

/* The reserve has room to rewrite a slab file of up to this size. Larger files come only from a
 * state transfer or a long lack of space. Their rewrite may have to wait until less of their
 * data is live. */
#define REWRITE_BYTES_MAX (128 * MIB)

/* When the headroom is less than this many journal segments, checkpoints are taken early. */
#define TIGHT_SEGMENTS 4u

/* When the headroom is less than this many journal segments, the journal is also trimmed, and
 * commands from peers pause during each checkpoint. */
#define SCARCE_SEGMENTS 2u

/* Undecided writes may use only 1/16 of the headroom, because a write may take many times its
 * size. It goes to the journal and to a slab file. Until it is decided, each new leader and each
 * checkpoint write it again. And the other members admit writes at the same time. */
#define UNDECIDED_PART 16u

/* The writes between two measurements of the disk may use a quarter of the headroom. The next
 * measurement may be long in coming, and each write goes to both the journal and a slab file. */
#define UNSEEN_PART 4u

/* A peer's command takes twice its size: it is written to the journal and to a slab file. Until it
 * is applied, each checkpoint also writes it again. */
#define COPIES 2u

/* A state takes up to 1/16 more space in slab files than in a state transfer. */
#define FILED_PART 16u

/* A segment of the journal or a slab file takes at most 1/16 of the disk. But that limit is
 * never below FILE_BYTES_MIN, the size of the largest frame. */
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

/* Returns true while the commands of peers should pause, which is for DISK_GUARD_PAUSE_NS at
 * most. */
static bool guard_pause(struct disk_guard *guard, bool needs_pause, uint64_t now_ns)
{
    if (needs_pause && !guard->needs_pause)
        guard->pause_since_ns = now_ns;
    guard->needs_pause = needs_pause;
    return needs_pause && now_ns - guard->pause_since_ns < DISK_GUARD_PAUSE_NS;
}

/* Returns true if the member should hold its spare file (see disk_guard.h). Deleting the file is a
 * risk, because a program that is filling the disk would take the space at once. So an existing file
 * is deleted only if all of these hold:
 *
 * - Writes are being refused.
 * - A checkpoint would free enough space. One segment of the journal is not enough: that much growth is normal.
 * - The checkpoint needs the file's space, and fits with it.
 *
 * A new spare file is made only if that leaves the reserve, and headroom for the writes under way.
 */
static bool wants_spare_file(const struct disk_guard *guard, const struct disk_facts *facts,
                             uint64_t room, uint64_t checkpoint, uint64_t headroom)
{
    bool is_worthwhile = facts->grown > facts->segment || facts->freeable > MIB;

    if (facts->has_spare_file)
        return !guard->is_low || !is_worthwhile || room >= checkpoint + MIB ||
               room + DISK_GUARD_SPARE_FILE_BYTES < checkpoint;
    return (facts->grown > 0 || facts->largest_file > 0) &&
           headroom >= 2 * DISK_GUARD_SPARE_FILE_BYTES;
}

static uint64_t stream_bytes_for(uint64_t room)
{
    return room - room / FILED_PART;
}

/* Returns the largest state of a peer that would fit on the disk if the member deleted its own
 * slab files. No room is set aside for the slabs in memory, because the peer's state replaces
 * those too. If the journal is on a separate disk and lacks room there, deleting slab files does
 * not help, and the result is 0. */
static uint64_t replacing_bytes(const struct disk_facts *facts, uint64_t room,
                                uint64_t journal_room, uint64_t journal_reserve)
{
    if (facts->is_journal_apart && journal_room < facts->segment)
        return 0;
    return stream_bytes_for(
        beyond(saturated_sum(room, facts->filed), journal_reserve + facts->tombstones));
}

/* Computes the member's limits and actions from the measurements of its disk.
 *
 * Slabs that are being written to a file count twice for a while: in `unfiled`, and as used disk
 * space. The threshold for is_tight includes `unfiled`, so that checkpoints come early enough to
 * allow for this. */
struct disk_orders disk_guard_judge(struct disk_guard *guard, const struct disk_facts *facts,
                                    uint64_t now_ns)
{
    uint64_t room = beyond(facts->room, facts->is_journal_apart ? 0 : facts->unwritten);
    uint64_t journal_room = beyond(facts->journal_room, facts->unwritten);
    uint64_t checkpoint = facts->repeated + facts->unfiled;
    uint64_t journal_reserve = facts->segment + SPARE_BYTES + facts->repeated;
    uint64_t least = journal_reserve + facts->unfiled + facts->tombstones;
    uint64_t reserve = least + min_u64(facts->largest_file, REWRITE_BYTES_MAX);
    uint64_t for_peers = min_u64(beyond(room, least + COPIES * (facts->missing + facts->voted)),
                                 beyond(journal_room, journal_reserve + facts->voted));
    uint64_t headroom = min_u64(beyond(room, reserve), beyond(journal_room, journal_reserve));
    bool is_tight = headroom < TIGHT_SEGMENTS * facts->segment + facts->unfiled;
    bool is_scarce = headroom < SCARCE_SEGMENTS * facts->segment;
    bool can_free = (facts->grown > 0 || facts->unwritten > facts->segment) && room >= checkpoint;
    uint64_t replacing = replacing_bytes(facts, room, journal_room, journal_reserve);

    guard_follow(guard, headroom, now_ns);
    return (struct disk_orders){
        .is_tight = is_tight,
        .wants_checkpoint = is_tight && facts->grown > 0,
        .trims_journal = is_scarce,
        .refuses_peers = guard_pause(guard, is_scarce && can_free, now_ns),
        .wants_spare_file = wants_spare_file(guard, facts, room, checkpoint, headroom),
        .undecided_bytes = guard->lacks_headroom ? 0 : headroom / UNDECIDED_PART + 1,
        .unseen_bytes = headroom / UNSEEN_PART,
        .peer_bytes = for_peers / COPIES,
        .beside_bytes = stream_bytes_for(beyond(room, least - (SPARE_BYTES - MIB))),
        .instead_bytes = facts->filed > 0 ? replacing : 0,
        .whole_bytes = facts->filed == 0 ? replacing : 0,
        .rewrite_bytes = beyond(room, checkpoint + MIB)};
}

uint64_t disk_guard_file_bytes(uint64_t disk_bytes)
{
    return max_u64(disk_bytes / FILE_PART / MIB * MIB, FILE_BYTES_MIN);
}
