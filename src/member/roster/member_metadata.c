/* SPDX-License-Identifier: MIT */
/* member_metadata.c -- encodes and updates what a node must know before it reads its journal; see
 * member_metadata.h. */
#include "member_metadata.h"

#include <decree/machine.h>

#define METADATA_VERSION 1u
#define METADATA_VERSION_SWITCHED 2u
#define METADATA_VERSION_RAISED 3u
#define METADATA_HEADER_BYTES_MAX ((size_t)6 * VARINT_BYTES_MAX)
#define DIVERGED_SHIFT 6u
#define HAS_MET_ALL 256u
#define HOLDER_SHIFT 9u
#define PROGRAM_SHIFT 11u
#define TERM_SHIFT 16u
/* A data directory from an earlier release has no start_bound, so its member is assumed to have
 * started fewer times than this. */
#define STARTS_UNKNOWN 65536u
/* The highest allowed value of metadata.repair_incarnation. A node that has lost records numbers
 * its next incarnations from metadata.repair_incarnation on, and the side core has only 24 bits for
 * an incarnation. */
#define REPAIR_INCARNATION_MAX ((UINT32_C(1) << 24) - STARTS_UNKNOWN)

enum { METADATA_FRESH = 1, METADATA_RECOVERING = 2 };

enum holder metadata_holder_of_roster(const struct roster *roster)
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

enum holder metadata_holder(const struct member_metadata *metadata)
{
    return metadata->holder != 0 ? metadata->holder : metadata_holder_of_roster(&metadata->roster);
}

static bool metadata_quorums_have_copies(struct roster_quorums sizes)
{
    return sizes.prepare > 1 && sizes.vote > 1;
}

bool metadata_can_repair(const struct member_metadata *metadata)
{
    const struct roster *roster = &metadata->roster;
    const struct roster_member *self = roster_find(roster, metadata->self);
    uint32_t voters = membership_size(roster_set(roster, ROSTER_VOTER));
    uint32_t flags = self == NULL ? 0 : self->flags;

    if ((flags & ROSTER_WAS_VOTER) != 0 && !metadata_quorums_have_copies(roster->quorums_before))
        return false;
    return (flags & ROSTER_VOTER) == 0 ||
           metadata_quorums_have_copies(roster_quorum_sizes(roster->quorums, voters));
}

void metadata_require_repair(struct member_metadata *metadata)
{
    metadata->repair_incarnation = metadata->start_bound != 0 ? metadata->start_bound
                                                              : STARTS_UNKNOWN;
    metadata->start_bound = metadata->repair_incarnation + METADATA_STARTS;
}

bool metadata_is_spent(const struct member_metadata *metadata)
{
    return metadata->repair_incarnation > REPAIR_INCARNATION_MAX;
}

struct decree_value *metadata_encode(const struct member_metadata *metadata)
{
    struct writer writer;
    struct decree_value *value = roster_value_begin(
        METADATA_HEADER_BYTES_MAX + roster_bytes_max(&metadata->roster), &writer);

    if (value == NULL)
        return NULL;
    if (metadata->roster.protocol > PROTOCOL_0_6) {
        write_varint(&writer, METADATA_VERSION_RAISED);
        write_varint(&writer, metadata->agreed_version);
    } else if (metadata->agreed_version == 0 && metadata->roster.machine_version == 0) {
        write_varint(&writer, METADATA_VERSION);
    } else {
        write_varint(&writer, METADATA_VERSION_SWITCHED);
        write_varint(&writer, metadata->agreed_version);
    }
    write_varint(&writer, metadata->self);
    write_varint(&writer, (metadata->fresh ? METADATA_FRESH : 0u) |
                              (metadata->recovering ? METADATA_RECOVERING : 0u) |
                              (unsigned)metadata->diverged << DIVERGED_SHIFT |
                              (metadata->has_met_all ? HAS_MET_ALL : 0u) |
                              (unsigned)metadata->holder << HOLDER_SHIFT |
                              (unsigned)metadata->program << PROGRAM_SHIFT |
                              metadata->term << TERM_SHIFT);
    write_varint(&writer, metadata->start_bound);
    write_varint(&writer, metadata->repair_incarnation);
    roster_write(&metadata->roster, &writer);
    return roster_value_end(value, &writer);
}

int metadata_decode(const struct decree_value *bytes, struct member_metadata *metadata)
{
    struct reader reader;
    uint64_t format, agreed, self, flags;

    reader_init(&reader, bytes->data, bytes->size);
    format = read_varint(&reader);
    if (format < METADATA_VERSION || format > METADATA_VERSION_RAISED)
        return reader.failed ? DECREE_CORRUPT : DECREE_VERSION;
    agreed = format == METADATA_VERSION ? 0 : read_varint(&reader);
    metadata->agreed_version = (uint32_t)agreed;
    self = read_varint(&reader);
    flags = read_varint(&reader);
    metadata->self = (decree_node_id)self;
    metadata->fresh = (flags & METADATA_FRESH) != 0;
    metadata->recovering = (flags & METADATA_RECOVERING) != 0;
    metadata->diverged = (enum metadata_divergence)(flags >> DIVERGED_SHIFT & 3);
    metadata->has_met_all = (flags & HAS_MET_ALL) != 0;
    metadata->holder = (enum holder)(flags >> HOLDER_SHIFT & 3);
    metadata->program = (enum program_kind)(flags >> PROGRAM_SHIFT & 3);
    metadata->term = flags >> TERM_SHIFT;
    metadata->start_bound = read_varint(&reader);
    metadata->repair_incarnation = read_varint(&reader);
    if (agreed > DECREE_MACHINE_VERSION_MAX || self > INT32_MAX || roster_seat(metadata->self) == 0)
        return DECREE_CORRUPT;
    if (!roster_read(&reader, &metadata->roster) || !reader_done(&reader))
        return DECREE_CORRUPT;
    return metadata->roster.protocol > PROTOCOL_OWN ? DECREE_VERSION : 0;
}
