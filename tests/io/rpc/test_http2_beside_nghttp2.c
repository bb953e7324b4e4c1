/* SPDX-License-Identifier: MIT */
/* test_http2_beside_nghttp2.c -- sends the same frames to decree's HTTP/2 server and to nghttp2's.
 *
 * A seed draws a conversation, in which most frames are right and a few are wrong. After each frame, both servers must
 * have delivered the same requests, sent the same answers, and reported the same errors of streams and of the connection.
 * deliberate_difference() names the exceptions.
 *
 * The header fields are always valid, because decree leaves most checks to its handlers. The limits on floods and on
 * memory are decree's own, and test_limits.py has them.
 *
 *     test_rpc_http2_beside_nghttp2 [FIRST_SEED [COUNT]]        a single seed prints its frames
 */
#include <inttypes.h>
#include <stdio.h>

#include "http2_pair.h"
#include "prng.h"

#define SEEDS 3000u
#define FRAMES 60u
#define UNKNOWN_TYPE 0x77u
#define PICK(talk, array) (array)[draw(talk, sizeof(array) / sizeof((array)[0]))]

/* The state of a stream as the client sees it (RFC 9113, 5.1). */
enum state { IDLE, OPEN, HALF_CLOSED, CLOSED };

struct frame {
    uint8_t type, flags;
    uint32_t id;
    struct byte_buffer payload;
};

struct talk {
    struct prng prng;
    const struct pair *pair;
    nghttp2_hd_deflater *deflater;
    enum state states[PAIR_IDS];
    uint32_t next_id;
    bool has_acked, has_sent_goaway;
    /* The last header block. block_id is its stream while a CONTINUATION is due, and else 0. */
    uint8_t block[512];
    size_t block_size, block_sent;
    uint32_t block_id;
    struct frame frame;
};

struct totals {
    uint64_t frames, answers, resets, goaways, differences;
};

/* ---- drawing frames ---- */

static uint32_t draw(struct talk *talk, size_t bound)
{
    return (uint32_t)(prng_next(&talk->prng) % bound);
}

static bool one_in(struct talk *talk, size_t count)
{
    return draw(talk, count) == 0;
}

static void add_number(struct talk *talk, uint32_t number, unsigned bytes)
{
    while (bytes-- > 0)
        byte_buffer_append(&talk->frame.payload, &(uint8_t){(uint8_t)(number >> 8 * bytes)}, 1);
}

static void add_noise(struct talk *talk, size_t size)
{
    while (size-- > 0)
        add_number(talk, draw(talk, 256), 1);
}

static void begin(struct talk *talk, uint8_t type, uint32_t id)
{
    talk->frame.type = type;
    talk->frame.id = id;
    talk->frame.flags = 0;
    talk->frame.payload.size = 0;
}

/* Returns a stream that is in this state, or 0 if there is none. */
static uint32_t draw_stream(struct talk *talk, enum state state)
{
    uint32_t found = 0, count = 0;

    for (uint32_t id = 1; id < talk->next_id; id += 2)
        if (talk->states[id] == state && one_in(talk, ++count))
            found = id;
    return found;
}

/* Returns the size of the padding that the frame must end with. */
static uint32_t draw_padding(struct talk *talk)
{
    uint32_t size = draw(talk, 4);

    if (!one_in(talk, 4))
        return 0;
    talk->frame.flags |= NGHTTP2_FLAG_PADDED;
    add_number(talk, size, 1);
    return size;
}

static nghttp2_nv field(const char *name, const char *value)
{
    return (nghttp2_nv){(uint8_t *)(uintptr_t)name, (uint8_t *)(uintptr_t)value, strlen(name),
                        strlen(value), NGHTTP2_NV_FLAG_NONE};
}

static void draw_block(struct talk *talk, bool is_trailer)
{
    static const char *const texts[] = {"/", "/a", "/etcdserverpb.KV/Put", "/~^|"};
    const char *path = PICK(talk, texts), *note = PICK(talk, texts);
    nghttp2_nv fields[] = {field(":method", "POST"), field(":scheme", "http"), field(":path", path),
                           field(":authority", "decree"), field("note", note)};
    size_t first = is_trailer ? 4 : 0;
    ssize_t size = nghttp2_hd_deflate_hd(talk->deflater, talk->block, sizeof(talk->block) - 1,
                                         fields + first, 5 - first);

    assert(size > 0);
    /* These bytes are an index beyond the table, and the beginning of a field without its end. */
    if (one_in(talk, 200))
        talk->block[size++] = one_in(talk, 2) ? 0xfe : 0x40;
    talk->block_size = (size_t)size;
    talk->block_sent = 0;
}

/* A block has at most three frames, because nghttp2 takes many for a flood. */
static void add_fragment(struct talk *talk)
{
    size_t left = talk->block_size - talk->block_sent;
    bool is_first = talk->frame.type == NGHTTP2_HEADERS;
    bool is_last = (!is_first && left == 0) || !one_in(talk, 4);
    size_t size = is_first && !is_last ? draw(talk, left + 1) : left;

    byte_buffer_append(&talk->frame.payload, talk->block + talk->block_sent, size);
    talk->block_sent += size;
    talk->block_id = is_last ? 0 : talk->frame.id;
    if (is_last)
        talk->frame.flags |= NGHTTP2_FLAG_END_HEADERS;
}

static void draw_headers(struct talk *talk, uint32_t id)
{
    bool is_trailer = talk->states[id] != IDLE;
    uint32_t padding;

    begin(talk, NGHTTP2_HEADERS, id);
    padding = draw_padding(talk);
    if (one_in(talk, 6) != is_trailer)
        talk->frame.flags |= NGHTTP2_FLAG_END_STREAM;
    if (one_in(talk, 5)) {
        talk->frame.flags |= NGHTTP2_FLAG_PRIORITY;
        add_number(talk, id + 2, 4);
        add_noise(talk, 1);
    }
    draw_block(talk, is_trailer);
    add_fragment(talk);
    add_number(talk, 0, padding);
}

static void draw_data(struct talk *talk, uint32_t id)
{
    uint32_t padding;

    begin(talk, NGHTTP2_DATA, id);
    padding = draw_padding(talk);
    if (one_in(talk, 2))
        talk->frame.flags |= NGHTTP2_FLAG_END_STREAM;
    add_noise(talk,
              one_in(talk, 100) ? HTTP2_PAYLOAD_BYTES_MAX + 1 - draw(talk, 6) : draw(talk, 30));
    add_number(talk, 0, padding);
}

static void draw_settings(struct talk *talk)
{
    static const struct http2_setting usual[] = {
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, 0},     {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, 7},
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, 65535}, {NGHTTP2_SETTINGS_HEADER_TABLE_SIZE, 0},
        {NGHTTP2_SETTINGS_HEADER_TABLE_SIZE, 4096},    {NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
        {NGHTTP2_SETTINGS_MAX_FRAME_SIZE, 20000},      {0xfe03, 1}};
    static const uint32_t edges[] = {0,        1,         2,          16383,     16384,
                                     0xffffff, 0x1000000, 0x7fffffff, 0x80000000};
    struct http2_setting setting;

    begin(talk, NGHTTP2_SETTINGS, 0);
    for (uint32_t count = draw(talk, 3); count > 0; count--) {
        setting = PICK(talk, usual);
        add_number(talk, setting.id, 2);
        add_number(talk, one_in(talk, 12) ? PICK(talk, edges) : setting.value, 4);
    }
}

static void draw_window_update(struct talk *talk, uint32_t id)
{
    static const uint32_t edges[] = {0, 0x7fff0000, 0x7fff0001, 0x7fffffff, 0x80000001};

    begin(talk, NGHTTP2_WINDOW_UPDATE, id);
    add_number(talk, one_in(talk, 12) ? PICK(talk, edges) : 1 + draw(talk, 20), 4);
}

/* Draws a frame that is well-formed, though its stream may be the wrong one. */
static void draw_of_type(struct talk *talk, uint8_t type, uint32_t id)
{
    begin(talk, type, id);
    if (type == NGHTTP2_DATA) {
        draw_data(talk, id);
    } else if (type == NGHTTP2_HEADERS) {
        draw_headers(talk, id);
    } else if (type == NGHTTP2_WINDOW_UPDATE) {
        draw_window_update(talk, id);
    } else if (type == NGHTTP2_SETTINGS) {
        draw_settings(talk);
        talk->frame.id = id;
    } else if (type == NGHTTP2_PRIORITY) {
        add_noise(talk, 5);
    } else if (type != NGHTTP2_CONTINUATION) {
        add_number(talk, 0, 4);
        add_noise(talk, type == NGHTTP2_RST_STREAM ? 0 : 4);
    }
}

/* Draws any frame for any stream, sometimes with other flags or another size. */
static void draw_careless(struct talk *talk)
{
    struct frame *frame = &talk->frame;
    uint8_t type = (uint8_t)draw(talk, one_in(talk, 3) ? 2 : NGHTTP2_CONTINUATION + 1);

    draw_of_type(talk, type,
                 one_in(talk, 3) ? draw(talk, talk->next_id + 3)
                                 : draw_stream(talk, (enum state)draw(talk, 4)));
    if (type == NGHTTP2_HEADERS || type == NGHTTP2_CONTINUATION)
        return;
    if (one_in(talk, 4))
        frame->flags = (uint8_t)draw(talk, 256);
    if (one_in(talk, 8))
        add_noise(talk, 1);
    else if (one_in(talk, 8))
        frame->payload.size = draw(talk, frame->payload.size + 1);
}

static void draw_usual(struct talk *talk)
{
    static const uint8_t for_streams[] = {
        NGHTTP2_DATA,    NGHTTP2_DATA,     NGHTTP2_DATA,       NGHTTP2_DATA,          NGHTTP2_DATA,
        NGHTTP2_HEADERS, NGHTTP2_PRIORITY, NGHTTP2_RST_STREAM, NGHTTP2_WINDOW_UPDATE, UNKNOWN_TYPE};
    static const uint8_t for_all[] = {NGHTTP2_SETTINGS, NGHTTP2_SETTINGS, NGHTTP2_PING,
                                      NGHTTP2_WINDOW_UPDATE};
    uint32_t open = draw_stream(talk, OPEN), waiting = draw_stream(talk, HALF_CLOSED);

    if (!talk->has_acked && one_in(talk, 20)) {
        begin(talk, NGHTTP2_SETTINGS, 0);
        talk->frame.flags = NGHTTP2_FLAG_ACK;
        talk->has_acked = true;
    } else if (one_in(talk, 6)) {
        draw_of_type(talk, PICK(talk, for_all), 0);
    } else if (waiting != 0 && one_in(talk, 3)) {
        draw_window_update(talk, waiting);
    } else if (open != 0 && !one_in(talk, 5)) {
        draw_of_type(talk, PICK(talk, for_streams), open);
    } else {
        draw_headers(talk, talk->next_id + (one_in(talk, 10) ? 2 : 0));
    }
}

static void draw_frame(struct talk *talk, uint32_t number)
{
    if (number == 1) {
        /* The window of the connection never runs out, because the servers may share it
         * differently among the streams. */
        begin(talk, NGHTTP2_WINDOW_UPDATE, 0);
        add_number(talk, FRAMES * HTTP2_PAYLOAD_BYTES_MAX, 4);
    } else if (one_in(talk, 25)) {
        draw_careless(talk);
    } else if (number == 0) {
        draw_settings(talk);
    } else if (talk->block_id != 0) {
        begin(talk, NGHTTP2_CONTINUATION, talk->block_id);
        add_fragment(talk);
    } else {
        draw_usual(talk);
    }
}

/* ---- comparing ---- */

static bool is_misplaced(const struct frame *frame, enum state state)
{
    if (frame->type == NGHTTP2_SETTINGS || frame->type == NGHTTP2_PING ||
        frame->type == NGHTTP2_GOAWAY)
        return frame->id != 0;
    if (frame->type == NGHTTP2_DATA)
        return state != OPEN;
    return frame->type == NGHTTP2_PUSH_PROMISE ||
           (frame->id == 0 && frame->type != NGHTTP2_WINDOW_UPDATE);
}

static bool has_bad_padding(const struct frame *frame)
{
    return frame->type == NGHTTP2_DATA && (frame->flags & NGHTTP2_FLAG_PADDED) &&
           (frame->payload.size == 0 || frame->payload.data[0] >= frame->payload.size);
}

static bool adds_nothing(const struct frame *frame)
{
    return frame->type == NGHTTP2_WINDOW_UPDATE && frame->payload.size == 4 &&
           (http2_read_u32(frame->payload.data) & HTTP2_NUMBER_MAX) == 0;
}

static bool repeats_setting(const struct frame *frame)
{
    const uint8_t *bytes = frame->payload.data;

    return frame->type == NGHTTP2_SETTINGS && frame->payload.size > HTTP2_SETTING_BYTES + 1 &&
           memcmp(bytes, bytes + HTTP2_SETTING_BYTES, 2) == 0;
}

static bool only_nghttp2_resets(const struct pair *pair, uint32_t code)
{
    for (int id = 0; id < PAIR_IDS; id++)
        if (pair->theirs.outcome.streams[id].reset == code &&
            pair->ours.outcome.streams[id].reset == NO_CODE)
            return true;
    return false;
}

/* Returns the reason why the servers may differ after the last frame, or NULL if they may not. The
 * numbers are sections of RFC 9113. */
static const char *deliberate_difference(const struct talk *talk)
{
    const struct frame *frame = &talk->frame;
    enum state state = talk->states[frame->id];
    uint32_t ours = talk->pair->ours.outcome.goaway, theirs = talk->pair->theirs.outcome.goaway;
    uint32_t reset = talk->pair->ours.outcome.streams[frame->id].reset;
    bool is_malformed = ours == NGHTTP2_PROTOCOL_ERROR || ours == NGHTTP2_FRAME_SIZE_ERROR;

    if (ours == NO_CODE && theirs != NO_CODE && reset == theirs)
        return "decree ends only the stream for an error of that stream (5.4.2)";
    if (ours == NGHTTP2_ENHANCE_YOUR_CALM && theirs == NGHTTP2_PROTOCOL_ERROR &&
        frame->type == NGHTTP2_HEADERS && state == IDLE)
        return "decree has one code for all of its limits, also for too many streams";
    if (theirs != NO_CODE && ((is_malformed && is_misplaced(frame, state)) ||
                              (ours == NGHTTP2_COMPRESSION_ERROR && reset == theirs)))
        return "a frame has two faults, and each server names another one";
    if (ours == NGHTTP2_FRAME_SIZE_ERROR && has_bad_padding(frame) && frame->payload.size == 0)
        return "a frame without room for the size of its padding has a wrong size (4.2)";
    if (ours == NGHTTP2_PROTOCOL_ERROR && state == CLOSED &&
        (has_bad_padding(frame) || adds_nothing(frame)))
        return "decree checks the form of a frame even if its stream is closed";
    if (ours == NGHTTP2_PROTOCOL_ERROR && frame->type == NGHTTP2_PRIORITY && frame->id == 0)
        return "PRIORITY must name a stream, although the server ignores priorities (6.3)";
    if (ours != NO_CODE && repeats_setting(frame))
        return "decree checks each value of a repeated setting, and nghttp2 only the last (6.5.3)";
    if (ours == NGHTTP2_FLOW_CONTROL_ERROR && frame->type == NGHTTP2_SETTINGS &&
        only_nghttp2_resets(talk->pair, ours))
        return "SETTINGS that make a stream's window too large end the connection (6.9.2)";
    return NULL;
}

static bool outcomes_agree(const struct outcome *ours, const struct outcome *theirs)
{
    if (ours->goaway == NO_CODE)
        return memcmp(ours, theirs, sizeof(*ours)) == 0;
    /* A server that ends the connection need not send anything else. */
    for (int id = 0; id < PAIR_IDS; id++)
        if (ours->streams[id].request != theirs->streams[id].request)
            return false;
    return ours->goaway == theirs->goaway;
}

static void print_outcome(const char *name, const struct outcome *outcome, uint32_t id)
{
    uint32_t reset = outcome->streams[id].reset;

    printf("; %s: GOAWAY %s, RST_STREAM %s", name,
           outcome->goaway == NO_CODE ? "none" : nghttp2_http2_strerror(outcome->goaway),
           reset == NO_CODE ? "none" : nghttp2_http2_strerror(reset));
}

static void print_frame(const struct talk *talk)
{
    static const char *const states[] = {"idle", "open", "half closed", "closed"};
    const struct frame *frame = &talk->frame;

    printf("stream %u, flags %#x, %zu bytes; type %u, %s", frame->id, frame->flags,
           frame->payload.size, frame->type,
           frame->id == 0 ? "connection" : states[talk->states[frame->id]]);
    print_outcome("decree", &talk->pair->ours.outcome, frame->id);
    print_outcome("nghttp2", &talk->pair->theirs.outcome, frame->id);
    printf("\n");
}

/* ---- a conversation ---- */

static void send_frame(struct talk *talk)
{
    static uint8_t bytes[2 * HTTP2_PAYLOAD_BYTES_MAX];
    const struct frame *frame = &talk->frame;
    size_t size = frame->payload.size;
    uint8_t reserved = one_in(talk, 20) ? 0x80 : 0;
    const uint8_t head[HTTP2_HEAD_BYTES] = {
        0, (uint8_t)(size >> 8), (uint8_t)size, frame->type, frame->flags, reserved, 0,
        0, (uint8_t)frame->id};

    memcpy(bytes, head, sizeof(head));
    if (size > 0)
        memcpy(bytes + sizeof(head), frame->payload.data, size);
    size += sizeof(head);
    pair_send(bytes, size, one_in(talk, 3) ? draw(talk, size) : 0);
}

static void follow_states(struct talk *talk)
{
    const struct frame *frame = &talk->frame;

    if (frame->type == NGHTTP2_HEADERS)
        for (; talk->next_id <= frame->id; talk->next_id += 2)
            talk->states[talk->next_id] = talk->next_id == frame->id ? OPEN : CLOSED;
    talk->has_sent_goaway |= frame->type == NGHTTP2_GOAWAY;
    if (frame->type == NGHTTP2_RST_STREAM)
        talk->states[frame->id] = CLOSED;
    for (uint32_t id = 1; id < talk->next_id; id += 2) {
        const struct stream_outcome *stream = &talk->pair->theirs.outcome.streams[id];

        if (stream->ends > 0 || stream->reset != NO_CODE)
            talk->states[id] = CLOSED;
        else if (stream->request != 0 && talk->states[id] == OPEN)
            talk->states[id] = HALF_CLOSED;
    }
}

/* Returns false if the servers differ without a reason. Any difference ends the conversation. */
static bool converse(struct talk *talk, bool is_traced, struct totals *totals)
{
    const struct outcome *ours = &talk->pair->ours.outcome, *theirs = &talk->pair->theirs.outcome;

    for (uint32_t number = 0; number < FRAMES && nghttp2_session_want_read(talk->pair->session);
         number++) {
        bool is_early;

        draw_frame(talk, number);
        send_frame(talk);
        totals->frames++;
        if (is_traced)
            print_frame(talk);
        /* A server may reset a stream at the beginning of a header block, or at its end. After
         * the client's GOAWAY, that reset may also close the connection. */
        is_early = talk->block_id != 0 && ours->goaway == NO_CODE && theirs->goaway == NO_CODE;
        if (is_early && talk->has_sent_goaway)
            break;
        if (!is_early && !outcomes_agree(ours, theirs)) {
            const char *reason = deliberate_difference(talk);

            if (is_traced && reason != NULL)
                printf("%s\n", reason);
            totals->differences++;
            return reason != NULL;
        }
        follow_states(talk);
    }
    totals->goaways += ours->goaway != NO_CODE;
    for (int id = 0; id < PAIR_IDS; id++) {
        totals->answers += ours->streams[id].ends;
        totals->resets += ours->streams[id].reset != NO_CODE;
    }
    return true;
}

static bool run_seed(uint64_t seed, bool is_traced, struct totals *totals)
{
    struct talk talk = {.pair = pair_begin(), .next_id = 1};
    bool is_right;

    prng_init(&talk.prng, seed);
    assert(nghttp2_hd_deflate_new(&talk.deflater, 4096) == 0);
    is_right = converse(&talk, is_traced, totals);
    if (!is_right) {
        printf("seed %" PRIu64 " differs after ", seed);
        print_frame(&talk);
    }
    nghttp2_hd_deflate_del(talk.deflater);
    byte_buffer_release(&talk.frame.payload);
    pair_close();
    return is_right;
}

int main(int argc, char **argv)
{
    uint64_t first = argc > 1 ? strtoull(argv[1], NULL, 10) : 1, count = argc > 1 ? 1 : SEEDS;
    struct totals totals = {0};
    bool is_right = true;

    if (argc > 2)
        count = strtoull(argv[2], NULL, 10);
    for (uint64_t seed = first; seed < first + count; seed++)
        is_right &= run_seed(seed, count == 1, &totals);
    printf("nghttp2 %s, %" PRIu64 " frames: %" PRIu64 " answers, %" PRIu64 " resets and %" PRIu64
           " GOAWAYs are equal, and %" PRIu64 " conversations end with a difference\n",
           nghttp2_version(0)->version_str, totals.frames, totals.answers, totals.resets,
           totals.goaways, totals.differences);
    /* The comparison means little if the conversations end early. */
    if (count >= SEEDS)
        is_right &= totals.answers > count && totals.resets > 0 &&
                    totals.goaways > totals.differences;
    return is_right ? EXIT_SUCCESS : EXIT_FAILURE;
}
