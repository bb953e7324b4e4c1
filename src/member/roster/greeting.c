/* SPDX-License-Identifier: MIT */
/* greeting.c -- see greeting.h. */
#include "greeting.h"

#define GREETING_NUMBERS(X)  \
    X(flags)                 \
    X(identity)              \
    X(former)                \
    X(epoch)                 \
    X(applied_epoch)         \
    X(applied)               \
    X(moved_era)             \
    X(folder)                \
    X(doubt)                 \
    X(mark.run)              \
    X(mark.incarnation)      \
    X(mark.lsn)              \
    X(your_run)              \
    X(your_folder)           \
    X(your_mark.run)         \
    X(your_mark.incarnation) \
    X(your_mark.lsn)

#define GREETING_BYTES_MAX ((size_t)18 * VARINT_BYTES_MAX + ROSTER_CONTACT_BYTES_MAX)

struct decree_value *greeting_encode(const struct greeting *greeting, const struct roster *roster)
{
    struct writer writer;
    struct decree_value *value = roster_value_begin(
        GREETING_BYTES_MAX + (roster == NULL ? 0 : roster_bytes_max(roster)), &writer);

    if (value == NULL)
        return NULL;
    write_varint(&writer, NOTE_GREETING);
#define GREETING_WRITE(field) write_varint(&writer, greeting->field);
    GREETING_NUMBERS(GREETING_WRITE)
#undef GREETING_WRITE
    roster_contact_write(&greeting->contact, &writer);
    if (roster != NULL)
        roster_write(roster, &writer);
    return roster_value_end(value, &writer);
}

bool greeting_decode(const struct decree_value *bytes, struct greeting *greeting,
                     struct roster *roster)
{
    struct reader reader;

    reader_init(&reader, bytes->data, bytes->size);
    if (read_varint(&reader) != NOTE_GREETING)
        return false;
#define GREETING_READ(field) greeting->field = read_varint(&reader);
    GREETING_NUMBERS(GREETING_READ)
#undef GREETING_READ
    roster->count = 0;
    if (!roster_contact_read(&reader, &greeting->contact) || greeting->mark.run == 0 ||
        greeting->your_mark.incarnation >= GREETING_INCARNATION_MAX)
        return false;
    return reader_done(&reader) ||
           (roster_read(&reader, roster) && reader_done(&reader) &&
            roster->identity == greeting->identity && roster->epoch == greeting->epoch);
}
