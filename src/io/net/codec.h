/* SPDX-License-Identifier: MIT */
/* codec.h -- the wire form of messages: frames.
 *
 * Numbers are little-endian; a varint has 7 bits a byte, low ones first, the top bit set on all but
 * the last; a zigzag is the varint of (d << 1) ^ (d >> 63), so that small differences of either
 * sign are short.
 *
 * FRAME      16 bytes, then the payload
 *    0  2    0xdec4
 *    2  1    version of this format, 1
 *    3  1    type: 0 a hello; below 32 a message of paxos (enum decree_message_type); 32 and more one of a synod
 *            (enum decree_synod_message_type); 64 and more one of the registers (enum decree_register_message_type);
 *            96 and more one of the members (enum member_message_type). With 128 added, the payload begins with an EXTRA.
 *            A receiver skips a frame whose type it does not know
 *    4  4    bytes of payload
 *    8  8    checksum: XXH3-64 of the payload, seeded with the 8 bytes before, so that it covers these too
 *
 * HELLO      24 bytes: the first frame on a connection, and the answer to it
 *    0  8    cluster id; nodes with different ids do not talk
 *    8  4    sender
 *   12  4    receiver
 *   16  1    bit 0: the connection carries urgent messages only, see peer_message_is_urgent(); else it is the other one
 *            bit 1: the connecting side takes p2b on it
 *            bit 2: the connecting side takes receipts; in the answer: the accepting side sends them
 *            (from commit b8cccf0d)
 *   17  3    0, reserved
 *   20  4    a random number for the connecting process. It is 0 in the answer. Commit a10c4632 is the first
 *            that sends it
 *
 * Sender and receiver of a message are those of the hello, so that a frame is the same for every peer. A ballot is
 * two varints, round and node.
 *
 * PAXOS MESSAGE
 *    1       the fields that are not zero, from bit 0: ballot, slot, last, decided, round, age_ns, count, pvalues
 *    ...     those fields, in this order. pvalues is their number; each field but the ballot is one varint
 *    ...     runs, until all pvalues are listed
 *    ...     the values, end to end, to the end of the payload
 *
 * RUN        pvalues with the same ballot, origin and incarnation, whose sequences and slots rise by one (or are all
 *            0), and which all have a value, or all none
 *    varint  n << 6 | flags, for n >= 1 pvalues
 *    flag 1  ballot: round and node, varints. Else that of the run before; of the message, for the first
 *    flag 2  slot: zigzag of the difference to the expected one. Expected is what follows the run before;
 *            the message's slot, for the first
 *    flag 4  origin, a varint. Else that of the run before; 0 for the first
 *    flag 8  incarnation: zigzag of the difference to the last one with the same origin % 32 (0 at first)
 *    flag 16 sequence: zigzag of the difference to the expected one: what follows the last run with the
 *            same origin % 32 (0 at first)
 *    flag 32 n varints: the sizes of the values. Else there are no values (not even empty ones)
 *
 * A pvalue that continues a run costs as many bytes as its size: two for values of 128 to 16383 bytes. A pvalue with
 * another origin begins a run and costs two bytes more.
 *
 * SYNOD MESSAGE
 *    1       the fields that follow: 1 ballot, 2 voted, 4 value; the other bits are 0
 *    ...     those ballots, in this order
 *    ...     the value, to the end of the payload
 *
 * REGISTER MESSAGE
 *    1       the fields that follow: 1 version, 2 number, 4 first and next, 8 ballot, 16 voted, 32 mark, 64 decided,
 *            128 value
 *    varint  bytes of the key, 1 to 4096; and these bytes
 *    ...     those fields, in this order: varints; the mark is three, node, incarnation and sequence; decided is
 *            the bit alone. The incarnation also holds the place in a run, see register/run.h
 *    ...     the value, to the end of the payload
 *
 * NUMBERS    one byte for their count, and that many varints. A receiver takes missing ones as 0, and skips further ones
 *
 * EXTRA      NUMBERS: the fields of PEER_EXTRA_TABLE in member_message.h
 *
 * MEMBER MESSAGE
 *    ...     NUMBERS: the type's fields of MEMBER_FIELD_TABLE
 *    ...     the value, to the end of the payload. A survey has its votes here, as a PAXOS MESSAGE with only pvalues
 *
 * Commit df7ad2c7 is the first that sends extras and the members' messages.
 *
 * A frame with one wrong bit, with bytes missing or left over, or above the bounds below is refused whole. Memory is
 * allocated only for bytes that have arrived, whatever lengths a frame claims.
 */
#ifndef DECREE_NET_CODEC_H
#define DECREE_NET_CODEC_H

#include <sys/uio.h>

#include "chunk.h"
#include "peer_message.h"

#define FRAME_MAGIC 0xdec4u
#define FRAME_VERSION 1u
#define FRAME_HEADER_BYTES 16u
#define FRAME_HELLO 0u
/* The frame type of a synod's message is its message type plus this number. */
#define FRAME_SYNOD 32u
/* The frame type of a register's message is its message type plus this number. */
#define FRAME_REGISTER 64u
/* The frame type of a member's message is its message type plus this number. */
#define FRAME_MEMBER 96u
#define FRAME_HAS_EXTRA 128u
#define HELLO_PAYLOAD_BYTES 24u
#define HELLO_FRAME_BYTES (FRAME_HEADER_BYTES + HELLO_PAYLOAD_BYTES)
#define FRAME_BYTES_MAX_DEFAULT (64u << 20)
#define FRAME_PVALUES_MAX (1u << 17)

/* Values up to this size are copied into the frame, because a copy is cheaper than one more piece
 * for writev(). */
#define FRAME_COPY_BYTES_MAX 1024u

struct frame_header {
    uint8_t version;
    uint8_t type;
    uint32_t payload_size;
    uint64_t seed, checksum;
};

struct hello {
    uint64_t cluster_id;
    decree_node_id from, to;
    bool urgent, takes_votes, has_receipts;
    uint32_t process;
};

/* An encoded message. It has its own copy of the fields and the small values, and holds references
 * to the larger values. */
struct frame {
    struct frame *next; /* links the frames of a queue */
    uint32_t size;      /* bytes on the wire */
    uint32_t piece_count, value_count;
    struct decree_value **values; /* the frame holds a reference to each */
    struct iovec pieces[];        /* together, the bytes on the wire */
};

/* Buffers that are used again for each message. */
struct encoder {
    uint8_t *fields; /* the bytes before the values */
    size_t fields_size_max;
    uint32_t frame_bytes_max;
    /* If set, frames get no checksum. That suits frames that travel inside another frame. */
    bool omits_checksum;
};

struct decoder {
    struct decree_pvalue *pvalues;
    uint32_t *sizes;      /* the sizes of the pvalues' values */
    uint32_t pvalues_max; /* the capacity of both arrays */
};

void encoder_init(struct encoder *encoder, uint32_t frame_bytes_max);
void encoder_release(struct encoder *encoder);

/* Encodes a message. The frame has references on values, so frame_free() must be called on the same thread. Errors:
 * TOO_LARGE, NOMEM. */
[[nodiscard]] int encoder_encode(struct encoder *encoder, const struct peer_message *message,
                                 struct frame **ret_frame);

/* Allocates a frame for another encoding, such as JSON. The caller writes its `size` bytes at
 * *ret_bytes. Returns NULL when out of memory. */
struct frame *frame_new_raw(uint32_t size, uint8_t **ret_bytes);

/* Frees a frame, and drops its references on values. NULL is allowed. */
void frame_free(struct frame *frame);

/* Writes the whole frame to data, which has room for frame->size bytes. */
void frame_copy(const struct frame *frame, uint8_t *data);

/* Reads the header from FRAME_HEADER_BYTES bytes. Errors: CORRUPT: another magic number; VERSION; TOO_LARGE: a frame of
 * more than frame_bytes_max. */
[[nodiscard]] int frame_header_read(struct frame_header *ret_header, const uint8_t *data,
                                    uint32_t frame_bytes_max);

/* Returns true if the payload matches the header's checksum. */
bool frame_is_sound(const struct frame_header *header, const uint8_t *payload);

void decoder_init(struct decoder *decoder);
void decoder_release(struct decoder *decoder);

/* Decodes a payload that lies in `chunk` and has passed frame_is_sound(). `from` and `to` become
 * the message's sender and receiver. The pvalues belong to the decoder until its next call, and a
 * key stays in the payload. A frame of an unknown type gives MEMBER_UNKNOWN. Each value has one reference, which decoder_drop() drops. The values'
 * bytes stay in the chunk, unless they fill only a small part of it or `chunk` is NULL; then they
 * are copied. Errors: CORRUPT, NOMEM. */
[[nodiscard]] int decoder_decode(struct decoder *decoder, const struct frame_header *header,
                                 const uint8_t *payload, struct chunk *chunk, decree_node_id from,
                                 decree_node_id to, struct peer_letter *ret_decoded);
void decoder_drop(struct decoder *decoder, const struct peer_letter *decoded);

/* Writes a hello with its header: HELLO_FRAME_BYTES bytes. */
void hello_write(const struct hello *hello, uint8_t *data);

/* Reads the payload of a hello that has passed frame_is_sound(). Errors: CORRUPT. */
[[nodiscard]] int hello_read(struct hello *ret_hello, const struct frame_header *header,
                             const uint8_t *payload);

#endif
