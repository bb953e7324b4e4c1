/* SPDX-License-Identifier: MIT */
/* bundle.c -- see bundle.h. */
#include "bundle.h"

#include "value.h"

#define BUNDLE_VERSION 1u
#define BUNDLE_HEAD_BYTES_MAX (1u + 8u + VARINT_BYTES_MAX)
#define SECTION_HEAD_BYTES_MAX (2u * 8u + 5u * VARINT_BYTES_MAX)

struct bundle *bundle_new(uint64_t run, uint64_t number, size_t room)
{
    size_t capacity = BUNDLE_HEAD_BYTES_MAX + SECTION_HEAD_BYTES_MAX + room;
    struct bundle *bundle = malloc(sizeof(*bundle) + capacity);
    struct writer writer;

    if (bundle == NULL)
        return NULL;
    *bundle = (struct bundle){.capacity = capacity, .is_urgent = number != 0};
    writer_init(&writer, bundle->bytes, capacity);
    write_u8(&writer, BUNDLE_VERSION);
    write_u64(&writer, run);
    write_varint(&writer, number);
    bundle->value.size = (uint32_t)(writer.at - bundle->bytes);
    return bundle;
}

bool bundle_add(struct bundle **bundle, const struct section *section, const struct iovec *pieces,
                uint32_t count)
{
    size_t used = (*bundle)->value.size, needed = used + SECTION_HEAD_BYTES_MAX + section->size;
    struct writer writer;

    if (needed > (*bundle)->capacity) {
        struct bundle *larger = realloc(*bundle, sizeof(*larger) + 2 * needed);

        if (larger == NULL)
            return false;
        larger->capacity = 2 * needed;
        *bundle = larger;
    }
    writer_init(&writer, (*bundle)->bytes + used, needed - used);
    write_u64(&writer, section->key);
    write_u64(&writer, section->wire_id);
    write_varint(&writer, section->kind);
    write_varint(&writer, section->life);
    write_varint(&writer, section->from);
    write_varint(&writer, section->to);
    write_varint(&writer, section->size);
    for (uint32_t i = 0; i < count; i++)
        write_bytes(&writer, pieces[i].iov_base, pieces[i].iov_len);
    assert(!writer.failed);
    (*bundle)->value.size = (uint32_t)(writer.at - (*bundle)->bytes);
    return true;
}

struct decree_message bundle_seal(struct bundle *bundle, decree_node_id from, decree_node_id to,
                                  struct decree_pvalue *carrier)
{
    bundle->value = (struct decree_value){1, bundle->value.size, bundle->bytes, value_free};
    *carrier = (struct decree_pvalue){
        .ballot = {1, from}, .slot = 1, .command = {.origin = from, .value = &bundle->value}};
    return (struct decree_message){.type = bundle->is_urgent ? DECREE_HEARTBEAT_ACK
                                                             : DECREE_DECISION,
                                   .from = from,
                                   .to = to,
                                   .pvalue_count = 1,
                                   .pvalues = carrier};
}

bool bundle_open(const struct peer_message *message, struct reader *ret_sections, uint64_t *ret_run,
                 uint64_t *ret_number)
{
    const struct decree_value *value;

    if (message->protocol != PEER_PAXOS || message->u.paxos->pvalue_count != 1)
        return false;
    value = message->u.paxos->pvalues[0].command.value;
    if (value == NULL || value->size == 0)
        return false;
    reader_init(ret_sections, value->data, value->size);
    if (read_u8(ret_sections) != BUNDLE_VERSION)
        return false;
    *ret_run = read_u64(ret_sections);
    *ret_number = read_varint(ret_sections);
    return !ret_sections->failed;
}

bool section_read(struct reader *sections, struct section *ret_section)
{
    struct section section = {.key = read_u64(sections)};
    uint64_t from, to, size;

    section.wire_id = read_u64(sections);
    section.kind = read_varint(sections);
    section.life = read_varint(sections);
    from = read_varint(sections);
    to = read_varint(sections);
    size = read_varint(sections);
    if (sections->failed || from > INT32_MAX || to > INT32_MAX || section.life > INT64_MAX ||
        size > reader_left(sections))
        return false;
    section.from = (decree_node_id)from;
    section.to = (decree_node_id)to;
    section.size = (size_t)size;
    section.body = read_bytes(sections, section.size);
    *ret_section = section;
    return true;
}
