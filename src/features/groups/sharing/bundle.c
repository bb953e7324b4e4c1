/* SPDX-License-Identifier: MIT */
/* bundle.c -- see bundle.h. */
#include "bundle.h"

#include "value.h"

#define BUNDLE_VERSION 1u
#define BUNDLE_HEAD_BYTES_MAX (1u + 8u + VARINT_BYTES_MAX)
#define SECTION_HEAD_BYTES_MAX (2u * 8u + 5u * VARINT_BYTES_MAX)

enum {
    REPORT_BEGAN_EMPTY = 1,
    REPORT_WANTS_CENSUS = 2,
    REPORT_TAKES_LEADS = 4,
    REPORT_OF_0_6 = 8 /* Without it, PROTOCOL_0_6 stays at the forms of first_contact.h. */
};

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

struct member_message bundle_seal(struct bundle *bundle, decree_node_id from, decree_node_id to)
{
    bundle->value = (struct decree_value){1, bundle->value.size, bundle->bytes, value_free};
    return (struct member_message){.type = bundle->is_urgent ? MEMBER_URGENT_BUNDLE : MEMBER_BUNDLE,
                                   .from = from,
                                   .to = to,
                                   .value = &bundle->value};
}

bool bundle_open(const struct peer_message *message, struct reader *ret_sections, uint64_t *ret_run,
                 uint64_t *ret_number)
{
    bool is_typed = peer_message_is(message, MEMBER_BUNDLE) ||
                    peer_message_is(message, MEMBER_URGENT_BUNDLE);
    const struct decree_value *value = is_typed ? message->u.member->value
                                                : first_contact_value(message); /* PROTOCOL_0_6 */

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

/* ---- the bodies of sections ---- */

size_t report_encode(const struct process_report *report, uint8_t data[REPORT_BYTES_MAX])
{
    struct writer writer;

    writer_init(&writer, data, REPORT_BYTES_MAX);
    write_u64(&writer, report->disk);
    write_u64(&writer, report->your_disk);
    write_varint(&writer, (report->began_empty ? REPORT_BEGAN_EMPTY : 0u) |
                              (report->wants_census ? REPORT_WANTS_CENSUS : 0u) |
                              (report->takes_leads ? REPORT_TAKES_LEADS : 0u) | REPORT_OF_0_6);
    write_varint(&writer, report->leads);
    if (report->other_disk != 0) {
        write_varint(&writer, report->other);
        write_u64(&writer, report->other_disk);
    }
    assert(!writer.failed);
    return (size_t)(writer.at - data);
}

bool report_decode(const struct section *section, struct process_report *report)
{
    struct reader body;
    uint64_t flags, other;

    reader_init(&body, section->body, section->size);
    report->disk = read_u64(&body);
    report->your_disk = read_u64(&body);
    flags = read_varint(&body);
    report->began_empty = (flags & REPORT_BEGAN_EMPTY) != 0;
    report->wants_census = (flags & REPORT_WANTS_CENSUS) != 0;
    report->takes_leads = (flags & REPORT_TAKES_LEADS) != 0;
    report->leads = read_varint(&body);
    if (body.failed || report->leads > UINT32_MAX)
        return false;
    other = read_varint(&body);
    report->other = (decree_node_id)other;
    report->other_disk = read_u64(&body);
    if (body.failed || other == 0 || other > INT32_MAX)
        report->other_disk = 0;
    return true;
}

/* Reads a varint size, and then a text of that size. Returns false if the text has control
 * characters, because it may end up in a log line. */
static bool text_read(struct reader *reader, char *text, size_t room)
{
    uint64_t size = read_varint(reader);
    const uint8_t *bytes = size < room ? read_bytes(reader, (size_t)size) : NULL;

    if (bytes == NULL || reader->failed)
        return false;
    for (size_t i = 0; i < size; i++)
        if (bytes[i] < ' ' || bytes[i] == 0x7f)
            return false;
    memcpy(text, bytes, (size_t)size);
    text[size] = '\0';
    return true;
}

size_t inquiry_encode(const struct inquiry *inquiry, uint8_t data[INQUIRY_BYTES_MAX])
{
    struct writer writer;

    writer_init(&writer, data, INQUIRY_BYTES_MAX);
    write_u64(&writer, inquiry->run);
    write_varint(&writer, inquiry->epoch);
    write_varint(&writer, inquiry->address.port);
    write_varint(&writer, inquiry->address.is_https);
    write_sized_text(&writer, inquiry->address.host);
    write_sized_text(&writer, inquiry->name);
    assert(!writer.failed);
    return (size_t)(writer.at - data);
}

bool inquiry_decode(const struct section *section, struct inquiry *inquiry)
{
    struct reader body;
    uint64_t port;

    reader_init(&body, section->body, section->size);
    inquiry->run = read_u64(&body);
    inquiry->epoch = read_varint(&body);
    port = read_varint(&body);
    inquiry->address.port = (uint16_t)port;
    inquiry->address.is_https = read_varint(&body) != 0;
    return port <= UINT16_MAX && text_read(&body, inquiry->address.host, ROSTER_HOST_BYTES) &&
           text_read(&body, inquiry->name, GROUP_NAME_BYTES) &&
           (port == 0 || inquiry->address.host[0] != '\0');
}

size_t reply_encode_head(const struct reply *reply, uint8_t data[REPLY_HEAD_BYTES_MAX])
{
    struct writer writer;

    writer_init(&writer, data, REPLY_HEAD_BYTES_MAX);
    write_u64(&writer, reply->run);
    write_varint(&writer, reply->holding);
    write_varint(&writer, reply->life);
    assert(!writer.failed);
    return (size_t)(writer.at - data);
}

bool reply_decode(const struct section *section, struct reply *reply)
{
    struct reader body;
    uint64_t holding;

    reader_init(&body, section->body, section->size);
    reply->run = read_u64(&body);
    holding = read_varint(&body);
    reply->life = read_varint(&body);
    if (body.failed || holding < HOLDING_NOTHING || holding > HOLDING_REMOVED ||
        reply->life >= INT64_MAX)
        return false;
    reply->holding = (enum holding)holding;
    reply->roster_size = reader_left(&body);
    reply->roster = read_bytes(&body, reply->roster_size);
    return true;
}
