/* SPDX-License-Identifier: MIT */
/* standing.c -- encodes and updates what a node must know before it reads its journal; see
 * standing.h. */
#include "standing.h"

#include <decree/machine.h>

#define STANDING_VERSION 1u
#define STANDING_VERSION_SWITCHED 2u
#define STANDING_VERSION_RAISED 3u
#define STANDING_HEADER_BYTES_MAX ((size_t)6 * VARINT_BYTES_MAX)
#define DIVERGED_SHIFT 6u
#define HAS_MET_ALL 256u
#define HOLDER_SHIFT 9u
#define PROGRAM_SHIFT 11u
#define TERM_SHIFT 16u
/* A data directory from an earlier release has no start_bound, so its member is assumed to have
 * started fewer times than this. */
#define STARTS_UNKNOWN 65536u
/* The highest allowed value of standing.repair_incarnation. A node that has lost records numbers
 * its next incarnations from standing.repair_incarnation on, and the side core has only 24 bits for
 * an incarnation. */
#define REPAIR_INCARNATION_MAX ((UINT32_C(1) << 24) - STARTS_UNKNOWN)

enum { STANDING_FRESH = 1, STANDING_RECOVERING = 2 };

enum holder standing_holder_of_roster(const struct roster *roster)
{
    if (roster->count == 0 || (roster->epoch == 0 && roster->count < roster->founders))
        return 0;
    if (roster->former == 0 && roster->public_id != roster->wire_id)
        return HOLDER_SERVER;
    for (uint32_t i = 0; i < roster->count; i++)
        if (roster->members[i].public_id == roster->members[i].id)
            return HOLDER_PROGRAM;
    return 0;
}

enum holder standing_holder(const struct standing *standing)
{
    return standing->holder != 0 ? standing->holder : standing_holder_of_roster(&standing->roster);
}

static bool standing_quorums_have_copies(struct roster_quorums sizes)
{
    return sizes.prepare > 1 && sizes.vote > 1;
}

bool standing_can_repair(const struct standing *standing)
{
    const struct roster *roster = &standing->roster;
    const struct roster_member *self = roster_find(roster, standing->self);
    uint32_t voters = membership_size(roster_set(roster, ROSTER_VOTER));
    uint32_t flags = self == NULL ? 0 : self->flags;

    if ((flags & ROSTER_WAS_VOTER) != 0 && !standing_quorums_have_copies(roster->quorums_before))
        return false;
    return (flags & ROSTER_VOTER) == 0 ||
           standing_quorums_have_copies(roster_quorum_sizes(roster->quorums, voters));
}

void standing_require_repair(struct standing *standing)
{
    standing->repair_incarnation = standing->start_bound != 0 ? standing->start_bound
                                                              : STARTS_UNKNOWN;
    standing->start_bound = standing->repair_incarnation + STANDING_STARTS;
}

bool standing_is_spent(const struct standing *standing)
{
    return standing->repair_incarnation > REPAIR_INCARNATION_MAX;
}

struct decree_value *standing_encode(const struct standing *standing)
{
    struct writer writer;
    struct decree_value *value = roster_value_begin(
        STANDING_HEADER_BYTES_MAX + roster_bytes_max(&standing->roster), &writer);

    if (value == NULL)
        return NULL;
    if (standing->roster.protocol > PROTOCOL_0_6) {
        write_varint(&writer, STANDING_VERSION_RAISED);
        write_varint(&writer, standing->agreed_version);
    } else if (standing->agreed_version == 0 && standing->roster.machine_version == 0) {
        write_varint(&writer, STANDING_VERSION);
    } else {
        write_varint(&writer, STANDING_VERSION_SWITCHED);
        write_varint(&writer, standing->agreed_version);
    }
    write_varint(&writer, standing->self);
    write_varint(&writer, (standing->fresh ? STANDING_FRESH : 0u) |
                              (standing->recovering ? STANDING_RECOVERING : 0u) |
                              (unsigned)standing->diverged << DIVERGED_SHIFT |
                              (standing->has_met_all ? HAS_MET_ALL : 0u) |
                              (unsigned)standing->holder << HOLDER_SHIFT |
                              (unsigned)standing->program << PROGRAM_SHIFT |
                              standing->term << TERM_SHIFT);
    write_varint(&writer, standing->start_bound);
    write_varint(&writer, standing->repair_incarnation);
    roster_write(&standing->roster, &writer);
    return roster_value_end(value, &writer);
}

int standing_decode(const struct decree_value *bytes, struct standing *standing)
{
    struct reader reader;
    uint64_t format, agreed, self, flags;

    reader_init(&reader, bytes->data, bytes->size);
    format = read_varint(&reader);
    if (format < STANDING_VERSION || format > STANDING_VERSION_RAISED)
        return reader.failed ? DECREE_CORRUPT : DECREE_VERSION;
    agreed = format == STANDING_VERSION ? 0 : read_varint(&reader);
    standing->agreed_version = (uint32_t)agreed;
    self = read_varint(&reader);
    flags = read_varint(&reader);
    standing->self = (decree_node_id)self;
    standing->fresh = (flags & STANDING_FRESH) != 0;
    standing->recovering = (flags & STANDING_RECOVERING) != 0;
    standing->diverged = (enum standing_divergence)(flags >> DIVERGED_SHIFT & 3);
    standing->has_met_all = (flags & HAS_MET_ALL) != 0;
    standing->holder = (enum holder)(flags >> HOLDER_SHIFT & 3);
    standing->program = (enum program_kind)(flags >> PROGRAM_SHIFT & 3);
    standing->term = flags >> TERM_SHIFT;
    standing->start_bound = read_varint(&reader);
    standing->repair_incarnation = read_varint(&reader);
    if (agreed > DECREE_MACHINE_VERSION_MAX || self > INT32_MAX || roster_seat(standing->self) == 0)
        return DECREE_CORRUPT;
    if (!roster_read(&reader, &standing->roster) || !reader_done(&reader))
        return DECREE_CORRUPT;
    return standing->roster.protocol > PROTOCOL_OWN ? DECREE_VERSION : 0;
}
