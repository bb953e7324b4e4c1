/* SPDX-License-Identifier: MIT */
/* configuration.c -- encodes, decodes and checks configurations; see configuration.h. */
#include "configuration.h"

#include <assert.h>

#include <decree/error.h>

#include "reads.h"
#include "value.h"

#define VERSION 1u
#define CONFIGURATION_HEADER_BYTES 28u

size_t configuration_size(const struct decree_members *members)
{
    return CONFIGURATION_HEADER_BYTES + members->count * sizeof(uint32_t) + members->notes_size;
}

void configuration_write(const struct decree_members *members, struct writer *writer)
{
    write_u32(writer, VERSION);
    write_u32(writer, members->count);
    write_u64(writer, members->epoch);
    write_u32(writer, members->prepare_quorum);
    write_u32(writer, members->vote_quorum);
    write_u32(writer, members->learners);
    for (uint32_t i = 0; i < members->count; i++)
        write_u32(writer, members->ids[i]);
    write_bytes(writer, members->notes, members->notes_size);
}

struct decree_value *decree_members_encode(const struct decree_members *members)
{
    size_t size = configuration_size(members);
    struct decree_value *value = value_new(size);
    struct writer writer;

    if (value == NULL)
        return NULL;
    writer_init(&writer, value_buffer(value), size);
    configuration_write(members, &writer);
    assert(!writer.failed && writer.at == writer.end);
    return value;
}

int configuration_decode(const uint8_t *data, size_t size, struct decree_members *ret_members)
{
    struct decree_members members = {.epoch = 0};
    struct reader reader;

    reader_init(&reader, data, size);
    if (read_u32(&reader) != VERSION)
        return DECREE_CORRUPT;
    members.count = read_u32(&reader);
    members.epoch = read_u64(&reader);
    members.prepare_quorum = read_u32(&reader);
    members.vote_quorum = read_u32(&reader);
    members.learners = read_u32(&reader);
    if (reader.failed || members.count > DECREE_MEMBERS_MAX)
        return DECREE_CORRUPT;
    for (uint32_t i = 0; i < members.count; i++)
        members.ids[i] = read_u32(&reader);
    if (reader.failed)
        return DECREE_CORRUPT;
    members.notes = reader.at;
    members.notes_size = reader_left(&reader);
    *ret_members = members;
    return 0;
}

int configuration_check(const struct decree_members *members, decree_node_id self,
                        struct membership *ret_membership)
{
    decree_node_id any = members->count > 0 ? members->ids[0] : 0;

    if (!membership_init(ret_membership, members->ids, members->count, any) ||
        membership_has(ret_membership, READS_NOBODY) ||
        (members->learners & ~membership_all(ret_membership)) != 0)
        return DECREE_INVALID;
    if (members->notes_size > DECREE_NOTES_MAX)
        return DECREE_TOO_LARGE;
    ret_membership->self = membership_index(ret_membership, self);
    membership_set_learners(ret_membership, members->learners);
    return membership_set_quorums(ret_membership, members->prepare_quorum, members->vote_quorum)
               ? 0
               : DECREE_QUORUM;
}

bool configuration_of(const struct decree_command *command, uint64_t epoch, decree_node_id self,
                      struct membership *ret_membership)
{
    struct decree_members members;

    return configuration_is(command) &&
           configuration_decode(command->value->data, command->value->size, &members) == 0 &&
           members.epoch == epoch + 1 && configuration_check(&members, self, ret_membership) == 0;
}
