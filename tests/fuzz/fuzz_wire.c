/* SPDX-License-Identifier: MIT */
/* fuzz_wire.c -- fuzzes the messages between members: they pass the decoders, and reach a real engine.
 *
 * Each part is a step of sample_node.h, a message as protobuf, or the raw bytes of a connection or of a
 * user's transport. Without STEP_OPEN only the decoders run, which is much faster. Each decoded message
 * must come back equal from both encoders.
 */
#include "codec.h"
#include "fuzz.h"
#include "peer_proto.h"
#include "sample_node.h"
#include "user_frame.h"

enum part { PROTOBUF = STEPS, CONNECTION, USER_FRAME, PARTS };

#define ARENA_BYTES (64u << 20)
#define FRAME_BYTES_MAX (1u << 20)
/* This limits the pvalues of a message in a round trip, because a few bytes can stand for
 * 131,072 no-ops. */
#define ROUND_TRIP_PVALUES_MAX 1024u

struct bed {
    struct sample_node node;
    struct arena arena;
    struct inbox inbox;
    struct user_batch batch;
    struct byte_buffer packed; /* the message that is checked, as protobuf */
};

/* ---- round trips ---- */

static void pack(struct arena *arena, const struct peer_letter *letter, struct byte_buffer *out)
{
    struct peer_message message = peer_letter_message(letter);
    const Decree__V1__Message *wrapped = peer_proto_wrap(arena, 1, &message);
    uint8_t *dest = byte_buffer_reserve(out, protobuf_c_message_get_packed_size(&wrapped->base));

    byte_buffer_grew(out, protobuf_c_message_pack(&wrapped->base, dest));
}

static bool unpack(struct bed *bed, const uint8_t *data, size_t size,
                   void (*take)(void *context, const struct peer_letter *letter))
{
    Decree__V1__Message *message = decree__v1__message__unpack(&bed->arena.allocator, size, data);
    struct peer_letter letter;

    if (message == NULL || message->sender == 0 || message->sender > INT32_MAX ||
        message->sender == message->receiver ||
        peer_proto_unwrap(&bed->arena, message, &letter) != NULL)
        return false;
    take(bed, &letter);
    peer_proto_drop(&letter);
    return true;
}

static void assert_same(void *context, const struct peer_letter *letter)
{
    struct bed *bed = context;
    struct byte_buffer packed = {0};

    pack(&bed->arena, letter, &packed);
    assert(fuzz_equal(packed.data, packed.size, bed->packed.data, bed->packed.size));
    byte_buffer_release(&packed);
}

static void assert_round_trips(struct bed *bed, const struct peer_letter *letter)
{
    struct peer_message message = peer_letter_message(letter);
    struct byte_buffer frame = {0};

    bed->packed.size = 0;
    pack(&bed->arena, letter, &bed->packed);
    assert(unpack(bed, bed->packed.data, bed->packed.size, assert_same));
    frame_step_encode(&message, &frame);
    assert(frame_step_decode(frame.data, frame.size, peer_message_to(&message), assert_same, bed));
    byte_buffer_release(&frame);
}

static uint32_t pvalue_count_of(const struct peer_letter *letter)
{
    if (letter->protocol == PEER_MEMBER && letter->u.member.type == MEMBER_SURVEY)
        return letter->u.member.u.survey.vote_count;
    return letter->protocol == PEER_PAXOS ? letter->u.paxos.pvalue_count : 0;
}

static void take_letter(void *context, const struct peer_letter *letter)
{
    struct bed *bed = context;

    if (bed->node.starts > 0)
        node_receive(&bed->node, letter);
    else if (pvalue_count_of(letter) <= ROUND_TRIP_PVALUES_MAX)
        assert_round_trips(bed, letter);
}

/* ---- raw bytes ---- */

static bool take_frame(struct bed *bed, const struct frame_header *header, const uint8_t *payload)
{
    uint8_t bytes[HELLO_FRAME_BYTES];
    struct hello hello, again;
    struct peer_letter letter;
    struct decoder decoder;
    int error;

    if (!frame_is_sound(header, payload))
        return false;
    if (hello_read(&hello, header, payload) == 0) {
        hello_write(&hello, bytes);
        assert(hello_read(&again, header, bytes + FRAME_HEADER_BYTES) == 0);
        assert(again.cluster_id == hello.cluster_id && again.from == hello.from &&
               again.to == hello.to && again.urgent == hello.urgent &&
               again.takes_votes == hello.takes_votes);
        return true;
    }
    decoder_init(&decoder);
    error = decoder_decode(&decoder, header, payload, bed->inbox.chunk, bed->node.self == 2 ? 1 : 2,
                           bed->node.self, &letter);
    if (error == 0) {
        take_letter(bed, &letter);
        decoder_drop(&decoder, &letter);
    }
    decoder_release(&decoder);
    return error == 0;
}

/* Cuts the received bytes into frames, as a connection of the transport tcp does. */
static bool take_frames(struct bed *bed)
{
    for (;;) {
        struct frame_header header;
        size_t size;
        const uint8_t *data = inbox_peek(&bed->inbox, &size);

        if (size < FRAME_HEADER_BYTES)
            return true;
        if (frame_header_read(&header, data, FRAME_BYTES_MAX) != 0)
            return false;
        if (size < FRAME_HEADER_BYTES + header.payload_size) {
            inbox_expect(&bed->inbox, FRAME_HEADER_BYTES + header.payload_size);
            return true;
        }
        if (!take_frame(bed, &header, data + FRAME_HEADER_BYTES))
            return false;
        inbox_take(&bed->inbox, FRAME_HEADER_BYTES + header.payload_size);
    }
}

static bool take_connection(struct bed *bed, const uint8_t *data, size_t size)
{
    for (size_t at = 0, room; at < size; at += room) {
        uint8_t *space = inbox_space(&bed->inbox, &room);

        room = room < size - at ? room : size - at;
        memcpy(space, data + at, room);
        inbox_filled(&bed->inbox, room);
        if (!take_frames(bed)) {
            inbox_release(&bed->inbox);
            inbox_init(&bed->inbox);
            return false;
        }
    }
    return true;
}

static bool take_user_frame(struct bed *bed, const uint8_t *data, size_t size)
{
    struct user_frame_head head;
    struct encoded_message *frame;
    struct chunk *chunk;
    size_t offset;
    bool is_accepted;

    if (!user_frame_read(&head, data, size, FRAME_BYTES_MAX) || !user_frame_is_sound(data, size))
        return false;
    frame = encoded_message_new(size);
    memcpy(frame->chunk->data, data, size);
    (void)user_batch_add(&bed->batch, &head, frame);
    if (!user_batch_is_whole(&bed->batch))
        return true;
    size = bed->batch.size;
    chunk = user_batch_take(&bed->batch, &offset);
    is_accepted = take_connection(bed, chunk->data + offset, size);
    chunk_unref(chunk);
    return is_accepted;
}

static bool take_part(void *context, unsigned kind, const uint8_t *data, size_t size)
{
    struct bed *bed = context;

    arena_reset(&bed->arena);
    kind %= PARTS;
    return kind == STEP_FRAME   ? frame_step_decode(data, size, bed->node.self, take_letter, bed)
           : kind == PROTOBUF   ? unpack(bed, data, size, take_letter)
           : kind == CONNECTION ? take_connection(bed, data, size)
           : kind == USER_FRAME ? take_user_frame(bed, data, size)
                                : node_step(&bed->node, kind, data, size);
}

bool fuzz_take(const uint8_t *data, size_t size)
{
    struct bed bed = {0};
    bool is_accepted;

    node_init(&bed.node, NULL);
    arena_init_small(&bed.arena, ARENA_BYTES);
    inbox_init(&bed.inbox);
    is_accepted = fuzz_each_part(data, size, take_part, &bed);
    node_release(&bed.node);
    arena_release(&bed.arena);
    inbox_release(&bed.inbox);
    user_batch_release(&bed.batch);
    byte_buffer_release(&bed.packed);
    return is_accepted;
}

/* ---- seeds ---- */

static void seed_letter(void *, const struct peer_letter *letter)
{
    struct peer_message message = peer_letter_message(letter);
    struct byte_buffer bytes = {0};
    struct arena arena;

    arena_init(&arena, ARENA_BYTES);
    frame_step_encode(&message, &bytes);
    fuzz_seed_part(STEP_FRAME, bytes.data, bytes.size);
    bytes.size = 0;
    pack(&arena, letter, &bytes);
    fuzz_seed_part(PROTOBUF, bytes.data, bytes.size);
    byte_buffer_release(&bytes);
    arena_release(&arena);
}

static bool has_type[UINT8_MAX + 1];

static bool has_seed(unsigned type)
{
    return has_type[type] || has_type[type | FRAME_HAS_EXTRA];
}

/* Makes a seed of the first message of each type. The sender becomes node 2, because node 1
 * receives it. */
static bool seed_message(void *context, unsigned kind, const uint8_t *data, size_t size)
{
    struct byte_buffer copy = {0};

    if (kind != STEP_FRAME || has_type[data[1]])
        return true;
    has_type[data[1]] = true;
    byte_buffer_append(&copy, data, size);
    copy.data[0] = 2;
    assert(frame_step_decode(copy.data, size, 1, seed_letter, context));
    byte_buffer_release(&copy);
    return true;
}

/* Copies a step, but empties STEP_OPEN. The seed then drives a node with fixed members, which
 * accepts messages without a greeting from its peers. */
static bool add_without_roster(void *input, unsigned kind, const uint8_t *data, size_t size)
{
    fuzz_add_part(input, kind, data, kind == STEP_OPEN ? 0 : size);
    return true;
}

/* Makes a seed of only the first steps. In a short input, a mutation more often hits the node's
 * saved list of members, or a peer's greeting. */
static void seed_beginning(const struct byte_buffer *steps, unsigned part_count)
{
    struct byte_buffer beginning = {.data = steps->data};

    for (unsigned i = 0; i < part_count; i++) {
        const uint8_t *end = memmem(steps->data + beginning.size, steps->size - beginning.size,
                                    FUZZ_PART_END, strlen(FUZZ_PART_END));

        beginning.size = (size_t)(end - steps->data) + strlen(FUZZ_PART_END);
    }
    fuzz_seed(&beginning);
}

static void seed_node(const struct sample_node *node, const struct byte_buffer *steps)
{
    struct byte_buffer input = {0};

    fuzz_seed(steps);
    seed_beginning(steps, 1);
    seed_beginning(steps, 4);
    (void)fuzz_each_part(steps->data, steps->size, seed_message, NULL);
    if (node->self == 1 && node->folder.checkpoint.size == 0) {
        (void)fuzz_each_part(steps->data, steps->size, add_without_roster, &input);
        fuzz_seed(&input);
    }
    byte_buffer_release(&input);
}

static void seed_raw_bytes(const struct peer_letter *letter)
{
    struct user_frame_head head = {.from = 2, .to = 1, .cluster_id = 1, .number = 1};
    struct peer_message message = peer_letter_message(letter);
    uint8_t bytes[256], piece[256];
    struct byte_buffer input = {0};
    struct encoder encoder;
    struct frame *frame;

    encoder_init(&encoder, FRAME_BYTES_MAX);
    assert(encoder_encode(&encoder, &message, &frame) == 0);
    hello_write(&(struct hello){1, 2, 1, false, false, false, 0}, bytes);
    frame_copy(frame, bytes + HELLO_FRAME_BYTES);
    fuzz_seed_part(CONNECTION, bytes, HELLO_FRAME_BYTES + frame->size);
    for (head.batch_size = frame->size; head.offset < frame->size; head.offset += 20) {
        size_t size = frame->size - head.offset < 20 ? frame->size - head.offset : 20;

        memcpy(piece + USER_FRAME_HEAD_BYTES, bytes + HELLO_FRAME_BYTES + head.offset, size);
        user_frame_write(&head, piece, USER_FRAME_HEAD_BYTES + size);
        fuzz_add_part(&input, USER_FRAME, piece, USER_FRAME_HEAD_BYTES + size);
    }
    fuzz_seed(&input);
    byte_buffer_release(&input);
    frame_free(frame);
    encoder_release(&encoder);
}

void fuzz_make_seeds(void)
{
    struct peer_letter synod = {PEER_SYNOD, .u.synod = {.type = 2,
                                                        .from = 2,
                                                        .to = 1,
                                                        .ballot = {2, 1},
                                                        .voted = {1, 2},
                                                        .value = decree_value_copy("value", 5)}};

    play_scenes(seed_node);
    for (unsigned type = DECREE_P1A; type <= DECREE_HAND_OVER; type++)
        assert(has_seed(type));
    for (unsigned type = MEMBER_GREETING; type <= MEMBER_SURVEY; type++)
        /* No sample node is of PROTOCOL_0_6. */
        assert(has_seed(FRAME_MEMBER + type) || type == MEMBER_CHECKPOINT ||
               type == MEMBER_CHECKPOINT_ASK);
    seed_letter(NULL, &(struct peer_letter){PEER_MEMBER, .u.member = {.type = MEMBER_CHECKPOINT,
                                                                      .from = 2,
                                                                      .to = 1,
                                                                      .value = synod.u.synod.value,
                                                                      .u.piece = {7, 5, 0}}});
    seed_letter(NULL, &synod);
    seed_raw_bytes(&synod);
    decree_value_unref(synod.u.synod.value);
}
