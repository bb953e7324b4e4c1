/* SPDX-License-Identifier: MIT */
/* admin_wire.c -- writes and reads the frames of admin_wire.h. */
#include "admin_wire.h"

#include <stdio.h>
#include <unistd.h>

#include "bytes.h"

/* The flags of a member in an answer, from bit 0 on. */
#define WIRE_PROGRESS_FLAGS(X) \
    X(heard) X(caught_up) X(needs_repair) X(emptied) X(declines_lead) X(side.is_late)

void admin_frame_head_write(enum admin_kind kind, size_t size,
                            uint8_t data[static ADMIN_FRAME_HEAD_BYTES])
{
    struct writer writer;

    assert(size <= ADMIN_FRAME_BYTES_MAX);
    writer_init(&writer, data, ADMIN_FRAME_HEAD_BYTES);
    write_u8(&writer, (uint8_t)kind);
    write_u32(&writer, (uint32_t)size);
}

uint32_t admin_frame_body_bytes(const uint8_t data[static ADMIN_FRAME_HEAD_BYTES])
{
    struct reader reader;

    reader_init(&reader, data + 1, ADMIN_FRAME_HEAD_BYTES - 1);
    return read_u32(&reader);
}

bool admin_socket_path(int folder, const char *data_dir, char *ret_path, size_t size)
{
    (void)snprintf(ret_path, size, "/proc/self/fd/%d/.", folder);
    if (access(ret_path, F_OK) != 0)
        return (size_t)snprintf(ret_path, size, "%s/" ADMIN_SOCKET_NAME, data_dir) < size;
    return (size_t)snprintf(ret_path, size, "/proc/self/fd/%d/" ADMIN_SOCKET_NAME, folder) < size;
}

/* ---- writing ---- */

static void wire_put_number(struct byte_buffer *out, uint64_t number)
{
    uint8_t data[VARINT_BYTES_MAX];
    struct writer writer;

    writer_init(&writer, data, sizeof(data));
    write_varint(&writer, number);
    byte_buffer_append(out, data, (size_t)(writer.at - data));
}

static void wire_put_text(struct byte_buffer *out, const char *text)
{
    wire_put_number(out, strlen(text));
    byte_buffer_append(out, text, strlen(text));
}

static size_t wire_begin_frame(struct byte_buffer *out)
{
    byte_buffer_append(out, (uint8_t[ADMIN_FRAME_HEAD_BYTES]){}, ADMIN_FRAME_HEAD_BYTES);
    return out->size;
}

static void wire_end_frame(struct byte_buffer *out, size_t body_at, enum admin_kind kind)
{
    if (!out->failed)
        admin_frame_head_write(kind, out->size - body_at,
                               out->data + body_at - ADMIN_FRAME_HEAD_BYTES);
}

static void wire_put_change(struct byte_buffer *out, const struct roster_change *change)
{
    wire_put_number(out, change->kind);
    wire_put_number(out, change->target);
    wire_put_number(out, (change->learner ? 1u : 0) | (change->auto_promote ? 2u : 0) |
                             (change->sets_quorums ? 4u : 0));
    wire_put_number(out, change->quorums.prepare);
    wire_put_number(out, change->quorums.vote);
    wire_put_number(out, change->count);
    for (uint32_t i = 0; i < change->count; i++) {
        wire_put_text(out, change->contacts[i].name);
        wire_put_text(out, change->contacts[i].host);
        wire_put_number(out, change->contacts[i].port);
        wire_put_text(out, change->contacts[i].urls);
    }
}

void admin_request_write(const struct admin_request *request, struct byte_buffer *out)
{
    size_t body_at = wire_begin_frame(out);

    if (request->kind >= ADMIN_CHANGE)
        wire_put_number(out, request->number);
    if (request->kind == ADMIN_CHANGE)
        wire_put_change(out, &request->change);
    wire_end_frame(out, body_at, request->kind);
}

static void wire_put_members(struct byte_buffer *out, const struct admin_view *view)
{
    struct decree_value *roster = roster_encode(&view->roster);

    out->failed |= roster == nullptr;
    if (roster == nullptr)
        return;
    wire_put_number(out, roster->size);
    byte_buffer_append(out, roster->data, roster->size);
    decree_value_unref(roster);
    for (uint32_t i = 0; i < view->roster.count; i++) {
        const struct engine_progress *progress = &view->progress[i];
        uint64_t flags = 0, bit = 0;

#define WIRE_PUT_FLAG(name) flags |= (uint64_t)progress->name << bit++;
        WIRE_PROGRESS_FLAGS(WIRE_PUT_FLAG)
#undef WIRE_PUT_FLAG
        wire_put_number(out, flags);
        wire_put_number(out, (uint64_t)(progress->rank - ENGINE_RANK_LAST));
        wire_put_number(out, progress->applied);
        wire_put_number(out, progress->side.behind);
    }
}

void admin_answer_write(const struct admin_outcome *outcome, const struct admin_view *view,
                        struct byte_buffer *out)
{
    const uint64_t numbers[] = {outcome->refusal, outcome->added_id,   view->member_id,
                                view->leader_id,  view->round,         view->decided,
                                view->applied,    view->journal_bytes, view->checkpoint_bytes,
                                view->end_reason};
    size_t body_at = wire_begin_frame(out);

    wire_put_number(out, (uint64_t)-(int64_t)outcome->error);
    wire_put_text(out, outcome->text);
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++)
        wire_put_number(out, numbers[i]);
    wire_put_text(out, view->release);
    wire_put_text(out, view->trouble);
    wire_put_text(out, view->missing);
    wire_put_members(out, view);
    wire_end_frame(out, body_at, ADMIN_ANSWER);
}

/* ---- reading ---- */

static uint32_t wire_get_small(struct reader *reader, uint32_t most)
{
    uint64_t number = read_varint(reader);

    reader->failed |= number > most;
    return reader->failed ? 0 : (uint32_t)number;
}

static void wire_get_text(struct reader *reader, char *text, size_t text_bytes)
{
    size_t size = wire_get_small(reader, (uint32_t)text_bytes - 1);
    const uint8_t *data = read_bytes(reader, size);

    (void)snprintf(text, text_bytes, "%.*s", reader->failed ? 0 : (int)size,
                   data != nullptr ? (const char *)data : "");
}

static void wire_get_change(struct reader *reader, struct roster_change *change)
{
    uint32_t flags;

    *change = (struct roster_change){.kind = wire_get_small(reader, ROSTER_SETTLE), .strict = true};
    reader->failed |= change->kind == 0;
    change->target = read_varint(reader);
    flags = wire_get_small(reader, 7);
    change->learner = (flags & 1) != 0;
    change->auto_promote = (flags & 2) != 0;
    change->sets_quorums = (flags & 4) != 0;
    change->quorums.prepare = wire_get_small(reader, UINT32_MAX);
    change->quorums.vote = wire_get_small(reader, UINT32_MAX);
    change->count = wire_get_small(reader, DECREE_MEMBERS_MAX);
    for (uint32_t i = 0; i < change->count; i++) {
        struct roster_contact *contact = &change->contacts[i];

        wire_get_text(reader, contact->name, sizeof(contact->name));
        wire_get_text(reader, contact->host, sizeof(contact->host));
        contact->port = (uint16_t)wire_get_small(reader, UINT16_MAX);
        wire_get_text(reader, contact->urls, sizeof(contact->urls));
    }
}

bool admin_request_read(const uint8_t *data, size_t size, struct admin_request *request)
{
    struct reader reader;

    reader_init(&reader, data, size);
    request->kind = read_u8(&reader);
    (void)read_u32(&reader);
    if (request->kind < ADMIN_LOOK || request->kind > ADMIN_EXPORT)
        return false;
    request->number = request->kind >= ADMIN_CHANGE ? read_varint(&reader) : 0;
    if (request->kind == ADMIN_CHANGE)
        wire_get_change(&reader, &request->change);
    return !reader.failed;
}

static bool wire_get_members(struct reader *reader, struct admin_view *view)
{
    size_t size = wire_get_small(reader, ADMIN_FRAME_BYTES_MAX);
    const uint8_t *roster = read_bytes(reader, size);

    if (reader->failed || !roster_decode(roster, size, &view->roster))
        return false;
    for (uint32_t i = 0; i < view->roster.count; i++) {
        struct engine_progress *progress = &view->progress[i];
        uint64_t flags = read_varint(reader), bit = 0;

        *progress = (struct engine_progress){};
#define WIRE_GET_FLAG(name) progress->name = (flags >> bit++ & 1) != 0;
        WIRE_PROGRESS_FLAGS(WIRE_GET_FLAG)
#undef WIRE_GET_FLAG
        progress->rank = ENGINE_RANK_LAST +
                         (int)wire_get_small(reader, ENGINE_RANK_FIRST - ENGINE_RANK_LAST);
        progress->applied = read_varint(reader);
        progress->side.behind = read_varint(reader);
    }
    return !reader->failed;
}

bool admin_answer_read(const uint8_t *data, size_t size, struct admin_outcome *outcome,
                       struct admin_view *view)
{
    uint64_t *const numbers[] = {&outcome->added_id,   &view->member_id,        &view->leader_id,
                                 &view->round,         &view->decided,          &view->applied,
                                 &view->journal_bytes, &view->checkpoint_bytes, &view->end_reason};
    struct reader reader;

    reader_init(&reader, data, size);
    if (read_u8(&reader) != ADMIN_ANSWER)
        return false;
    (void)read_u32(&reader);
    outcome->error = -(int)wire_get_small(&reader, INT32_MAX);
    wire_get_text(&reader, outcome->text, sizeof(outcome->text));
    outcome->refusal = wire_get_small(&reader, UINT8_MAX);
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++)
        *numbers[i] = read_varint(&reader);
    wire_get_text(&reader, view->release, sizeof(view->release));
    wire_get_text(&reader, view->trouble, sizeof(view->trouble));
    wire_get_text(&reader, view->missing, sizeof(view->missing));
    return wire_get_members(&reader, view);
}
