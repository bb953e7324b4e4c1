/* SPDX-License-Identifier: MIT */
/* roster.c -- looks up members and quorums in a roster; see roster.h. */
#include "roster.h"

#include <assert.h>
#include <decree/machine.h>
#include <string.h>

#include "value.h"

void roster_init(struct roster *roster, uint32_t founders, struct roster_quorums quorums)
{
    uint32_t majority = founders / 2 + 1;

    assert(founders >= 1 && founders <= DECREE_MEMBERS_MAX);
    quorums = roster_quorum_sizes(quorums, founders);
    if (quorums.prepare == majority && quorums.vote == majority)
        quorums = (struct roster_quorums){0, 0};
    memset(roster, 0, offsetof(struct roster, members));
    roster->count = roster->founders = founders;
    roster->first_quorums = roster->quorums = roster->next_quorums = quorums;
    for (uint32_t i = 0; i < founders; i++)
        roster->members[i] = (struct roster_member){
            .id = i + 1, .flags = ROSTER_VOTER, .public_id = i + 1};
}

void roster_copy(struct roster *roster, const struct roster *from)
{
    assert(from->count <= DECREE_MEMBERS_MAX);
    memmove(roster, from, offsetof(struct roster, members) + from->count * sizeof(*from->members));
}

const struct roster_member *roster_find(const struct roster *roster, decree_node_id id)
{
    for (uint32_t i = 0; i < roster->count; i++)
        if (roster->members[i].id == id)
            return &roster->members[i];
    return NULL;
}

const struct roster_member *roster_find_public(const struct roster *roster, uint64_t public_id)
{
    for (uint32_t i = 0; i < roster->count; i++)
        if (roster->members[i].public_id == public_id &&
            (roster->members[i].flags & ROSTER_REMOVED) == 0)
            return &roster->members[i];
    return NULL;
}

uint32_t roster_set(const struct roster *roster, uint32_t flags)
{
    uint32_t set = 0;

    for (uint32_t i = 0; i < roster->count; i++)
        if ((roster->members[i].flags & flags) != 0)
            set |= 1u << i;
    return set;
}

bool roster_has_dismissed(const struct roster *roster, decree_node_id id)
{
    const struct roster_member *member = roster_find(roster, id);

    if (member == NULL)
        return roster_added_in(id) <= roster->epoch;
    return (member->flags & ROSTER_REPLACED) != 0;
}

bool roster_is_at_rest(const struct roster *roster)
{
    return (roster->flags & ROSTER_MOVING) == 0 &&
           roster_set(roster, ROSTER_JOINING | ROSTER_LEAVING) == 0 &&
           roster->next_quorums.prepare == roster->quorums.prepare &&
           roster->next_quorums.vote == roster->quorums.vote;
}

struct roster_quorums roster_quorum_sizes(struct roster_quorums quorums, uint32_t voters)
{
    uint32_t majority = voters / 2 + 1;

    return (struct roster_quorums){quorums.prepare == 0 ? majority : quorums.prepare,
                                   quorums.vote == 0 ? majority : quorums.vote};
}

bool roster_quorums_fit(struct roster_quorums quorums, uint32_t voters)
{
    struct membership members = {.voters = (1u << voters) - 1};

    assert(voters <= DECREE_MEMBERS_MAX);
    return membership_set_quorums(&members, quorums.prepare, quorums.vote);
}

uint32_t roster_quorums_need(struct roster_quorums quorums, uint32_t voters)
{
    struct roster_quorums sizes = roster_quorum_sizes(quorums, voters);

    return sizes.prepare > sizes.vote ? sizes.prepare : sizes.vote;
}

void roster_membership(const struct roster *roster, decree_node_id self,
                       struct membership *ret_membership)
{
    struct membership members = {.count = roster->count,
                                 .voters = roster_set(roster, ROSTER_VOTER)};
    bool fit = membership_set_quorums(&members, roster->quorums.prepare, roster->quorums.vote);

    assert(fit);
    for (uint32_t i = 0; i < roster->count; i++)
        members.ids[i] = roster->members[i].id;
    members.self = membership_index(&members, self);
    *ret_membership = members;
}

/* ---- bytes ----
 *
 * Writes and reads rosters; roster.h defines the bytes. */

#define ROSTER_VERSION 1u
#define ROSTER_VERSION_SWITCHED 2u
#define PROTOCOL_SHIFT 8u
#define NEXT_VERSION_SHIFT 16u
#define HEADER_BYTES_MAX ((size_t)19 * VARINT_BYTES_MAX)
#define MEMBER_BYTES_MAX ((size_t)6 * VARINT_BYTES_MAX + ROSTER_CONTACT_BYTES_MAX)

_Static_assert(HEADER_BYTES_MAX + DECREE_MEMBERS_MAX * MEMBER_BYTES_MAX <= DECREE_NOTES_MAX,
               "every roster fits into the notes of a configuration");

/* ---- writing ---- */

struct decree_value *roster_value_begin(size_t size, struct writer *ret_writer)
{
    struct decree_value *value = value_new(size);

    if (value != NULL)
        writer_init(ret_writer, value_buffer(value), size);
    return value;
}

struct decree_value *roster_value_end(struct decree_value *value, const struct writer *writer)
{
    assert(!writer->failed);
    value->size = (uint32_t)(writer->at - value->data);
    return value;
}

static void roster_write_quorums(struct writer *writer, struct roster_quorums quorums)
{
    write_varint(writer, quorums.prepare);
    write_varint(writer, quorums.vote);
}

void roster_contact_write(const struct roster_contact *contact, struct writer *writer)
{
    write_sized_text(writer, contact->name);
    write_sized_text(writer, contact->host);
    write_varint(writer, contact->port);
    write_sized_text(writer, contact->urls);
}

static void roster_write_member(struct writer *writer, const struct roster_member *member)
{
    write_varint(writer, member->id);
    write_varint(writer, member->flags);
    write_varint(writer, member->public_id);
    write_varint(writer, member->folder);
    write_varint(writer, member->renewed);
    write_varint(writer, member->renewed_era);
    roster_contact_write(&member->contact, writer);
}

size_t roster_bytes_max(const struct roster *roster)
{
    return HEADER_BYTES_MAX + roster->count * MEMBER_BYTES_MAX;
}

void roster_write(const struct roster *roster, struct writer *writer)
{
    write_varint(writer, roster->machine_version == 0 ? ROSTER_VERSION : ROSTER_VERSION_SWITCHED);
    if (roster->machine_version != 0)
        write_varint(writer, roster->machine_version);
    write_varint(writer, roster->epoch);
    write_varint(writer, roster->identity);
    write_varint(writer, roster->former);
    write_varint(writer, roster->wire_id);
    write_varint(writer, roster->public_id);
    write_varint(writer, roster->flags | roster->protocol << PROTOCOL_SHIFT |
                             roster->next_version << NEXT_VERSION_SHIFT);
    write_varint(writer, roster->founders);
    write_varint(writer, roster->era);
    roster_write_quorums(writer, roster->first_quorums);
    roster_write_quorums(writer, roster->quorums);
    roster_write_quorums(writer, roster->quorums_before);
    roster_write_quorums(writer, roster->next_quorums);
    write_varint(writer, roster->count);
    for (uint32_t i = 0; i < roster->count; i++)
        roster_write_member(writer, &roster->members[i]);
}

struct decree_value *roster_encode(const struct roster *roster)
{
    struct writer writer;
    struct decree_value *value = roster_value_begin(roster_bytes_max(roster), &writer);

    if (value == NULL)
        return NULL;
    roster_write(roster, &writer);
    return roster_value_end(value, &writer);
}

struct decree_value *roster_command(const struct roster *roster)
{
    struct decree_value *notes = roster_encode(roster), *command;
    struct decree_members members = {.epoch = roster->epoch,
                                     .count = roster->count,
                                     .prepare_quorum = roster->quorums.prepare,
                                     .vote_quorum = roster->quorums.vote};

    if (notes == NULL)
        return NULL;
    for (uint32_t i = 0; i < roster->count; i++)
        members.ids[i] = roster->members[i].id;
    members.learners = ((1u << roster->count) - 1) & ~roster_set(roster, ROSTER_VOTER);
    members.notes = notes->data;
    members.notes_size = notes->size;
    command = decree_members_encode(&members);
    decree_value_unref(notes);
    return command;
}

/* ---- reading ---- */

static uint32_t roster_read_up_to(struct reader *reader, uint32_t number_max)
{
    uint64_t number = read_varint(reader);

    if (number > number_max)
        reader->failed = true;
    return reader->failed ? 0 : (uint32_t)number;
}

static void roster_read_text(struct reader *reader, char *text, uint32_t capacity)
{
    uint32_t size = roster_read_up_to(reader, capacity - 1);
    const uint8_t *bytes = read_bytes(reader, size);

    if (reader->failed)
        return;
    memcpy(text, bytes, size);
    text[size] = '\0';
}

static struct roster_quorums roster_read_quorums(struct reader *reader)
{
    uint32_t prepare = roster_read_up_to(reader, DECREE_MEMBERS_MAX);

    return (struct roster_quorums){prepare, roster_read_up_to(reader, DECREE_MEMBERS_MAX)};
}

static bool roster_text_is_valid(const char *text)
{
    for (; *text != '\0'; text++)
        if ((unsigned char)*text < 0x20 || *text == 0x7f)
            return false;
    return true;
}

bool roster_contact_is_valid(const struct roster_contact *contact)
{
    return roster_text_is_valid(contact->name) && roster_text_is_valid(contact->host) &&
           roster_text_is_valid(contact->urls) && (contact->port == 0 || contact->host[0] != '\0');
}

bool roster_contact_is_https(const struct roster_contact *contact)
{
    static const char scheme[] = "https://";

    return memcmp(contact->urls, scheme, sizeof(scheme) - 1) == 0;
}

bool roster_contact_read(struct reader *reader, struct roster_contact *contact)
{
    roster_read_text(reader, contact->name, ROSTER_NAME_BYTES);
    roster_read_text(reader, contact->host, ROSTER_HOST_BYTES);
    contact->port = (uint16_t)roster_read_up_to(reader, UINT16_MAX);
    roster_read_text(reader, contact->urls, ROSTER_URLS_BYTES);
    return !reader->failed && roster_contact_is_valid(contact);
}

static bool roster_read_member(struct reader *reader, struct roster_member *member)
{
    member->id = roster_read_up_to(reader, INT32_MAX);
    member->flags = roster_read_up_to(reader, UINT32_MAX);
    member->public_id = read_varint(reader);
    member->folder = read_varint(reader);
    member->renewed = read_varint(reader);
    member->renewed_era = read_varint(reader);
    return roster_contact_read(reader, &member->contact);
}

static bool roster_is_consistent(const struct roster *roster)
{
    uint32_t voters = roster_set(roster, ROSTER_VOTER), seats = 1; /* there is no seat 0 */

    for (uint32_t i = 0; i < roster->count; i++) {
        uint32_t seat = 1u << roster_seat(roster->members[i].id);

        if ((seats & seat) != 0)
            return false;
        seats |= seat;
    }
    if ((roster->flags & ROSTER_MOVING) != 0 &&
        (roster->quorums_before.prepare == 0 || roster->quorums_before.vote == 0))
        return false;
    if (roster->next_version != 0 && roster->next_version <= roster_version(roster))
        return false;
    return (roster->epoch == 0) == (roster->identity == 0) &&
           (voters & roster_set(roster, ROSTER_REMOVED)) == 0 &&
           roster_quorums_fit(roster->first_quorums, roster->founders) &&
           roster_quorums_fit(roster->quorums, membership_size(voters));
}

bool roster_read(struct reader *reader, struct roster *roster)
{
    uint64_t format = read_varint(reader);

    roster->machine_version = format == ROSTER_VERSION_SWITCHED
                                  ? roster_read_up_to(reader, DECREE_MACHINE_VERSION_MAX)
                                  : 0;
    if (format != ROSTER_VERSION && roster->machine_version < 2)
        return false;
    roster->epoch = roster_read_up_to(reader, ROSTER_EPOCH_MAX);
    roster->identity = read_varint(reader);
    roster->former = read_varint(reader);
    roster->wire_id = read_varint(reader);
    roster->public_id = read_varint(reader);
    roster->flags = roster_read_up_to(reader, UINT32_MAX);
    roster->next_version = roster->flags >> NEXT_VERSION_SHIFT;
    roster->protocol = roster->flags >> PROTOCOL_SHIFT & UINT8_MAX;
    roster->flags &= (1u << PROTOCOL_SHIFT) - 1;
    roster->founders = roster_read_up_to(reader, DECREE_MEMBERS_MAX);
    roster->era = roster_read_up_to(reader, UINT32_MAX);
    roster->first_quorums = roster_read_quorums(reader);
    roster->quorums = roster_read_quorums(reader);
    roster->quorums_before = roster_read_quorums(reader);
    roster->next_quorums = roster_read_quorums(reader);
    roster->count = roster_read_up_to(reader, DECREE_MEMBERS_MAX);
    for (uint32_t i = 0; i < roster->count; i++)
        if (!roster_read_member(reader, &roster->members[i]))
            return false;
    return !reader->failed && roster_is_consistent(roster);
}

bool roster_decode(const void *data, size_t size, struct roster *roster)
{
    struct reader reader;

    if (size == 0)
        return false;
    reader_init(&reader, data, size);
    return roster_read(&reader, roster) && reader_done(&reader);
}
