/* SPDX-License-Identifier: MIT */
/* codec_fields.h -- what encode.c and decode.c share: the bits that codec.h defines, and the state between two runs. */
#ifndef DECREE_NET_CODEC_FIELDS_H
#define DECREE_NET_CODEC_FIELDS_H

#include "bytes.h"
#include "codec.h"

#define FRAME_SEED_BYTES 8u

enum field_bit {
    FIELD_BALLOT = 1,
    FIELD_SLOT = 2,
    FIELD_LAST = 4,
    FIELD_DECIDED = 8,
    FIELD_ROUND = 16,
    FIELD_AGE = 32,
    FIELD_COUNT = 64,
    FIELD_PVALUES = 128
};

enum synod_bit { SYNOD_BALLOT = 1, SYNOD_VOTED = 2, SYNOD_VALUE = 4, SYNOD_BITS = 7 };

enum register_bit {
    REGISTER_VERSION = 1,
    REGISTER_NUMBER = 2,
    REGISTER_FIRST = 4, /* stands for both `first` and `next` */
    REGISTER_BALLOT = 8,
    REGISTER_VOTED = 16,
    REGISTER_MARK = 32,
    REGISTER_DECIDED = 64,
    REGISTER_VALUE = 128
};

enum run_bit {
    RUN_BALLOT = 1,
    RUN_SLOT = 2,
    RUN_ORIGIN = 4,
    RUN_INCARNATION = 8,
    RUN_SEQUENCE = 16,
    RUN_VALUES = 32
};
#define RUN_COUNT_SHIFT 6u

#define RUN_ORIGINS 32u

/* The values that the next run of pvalues is expected to have; see RUN in codec.h. Encoder and
 * decoder update them in the same way. */
struct run_expected {
    struct decree_ballot ballot;
    decree_slot slot;
    decree_node_id origin;
    struct {
        uint64_t incarnation, sequence;
    } origins[RUN_ORIGINS];
};

static inline void run_expected_init(struct run_expected *expected, struct decree_ballot ballot,
                                     decree_slot slot)
{
    *expected = (struct run_expected){.ballot = ballot, .slot = slot};
}

/* Returns the difference between the slots, or the sequence numbers, of two successive pvalues in a
 * run (codec.h). They rise by one, but 0 means unset and stays 0. */
static inline uint64_t run_step(uint64_t slot)
{
    return slot == 0 ? 0 : 1;
}

static inline uint64_t zigzag(uint64_t difference)
{
    return (difference << 1) ^ (0 - (difference >> 63));
}

static inline uint64_t unzigzag(uint64_t number)
{
    return (number >> 1) ^ (0 - (number & 1));
}

/* ---- fields.c ---- */

/* These are the largest encoded sizes of the fields of a message. */
#define VARINTS_BYTES_MAX(count) ((count) * VARINT_BYTES_MAX)
#define NUMBERS_MAX 8u /* in an extra, or in a member's message */
#define NUMBERS_BYTES_MAX (1u + VARINTS_BYTES_MAX(NUMBERS_MAX))
#define REGISTER_FIELDS_BYTES_MAX (1u + VARINTS_BYTES_MAX(12u) + DECREE_REGISTER_KEY_BYTES_MAX)

bool field_ballot_is_set(struct decree_ballot ballot);
void write_field(struct writer *writer, uint64_t number); /* writes nothing if the number is 0 */
void write_ballot(struct writer *writer, struct decree_ballot ballot);
struct decree_ballot read_ballot(struct reader *reader);

void write_synod_fields(struct writer *writer, const struct decree_synod_message *message);
void write_register_fields(struct writer *writer, const struct decree_register_message *message);

/* These read the fields of a synod's or a register's message. They return true if the message's
 * value follows the fields. */
bool read_synod_fields(struct reader *reader, struct decree_synod_message *message);
bool read_register_fields(struct reader *reader, struct decree_register_message *message);

void write_extra(struct writer *writer, const struct peer_extra *extra);
void read_extra(struct reader *reader, struct peer_extra *extra);
void write_member_fields(struct writer *writer, const struct member_message *message);
void read_member_fields(struct reader *reader, struct member_message *message);

/* These write a frame's header, derive the checksum's seed from it, and write the checksum. `data`
 * points to the start of the frame. */
void frame_header_write(uint8_t *data, uint8_t type, uint32_t payload_size);
uint64_t frame_seed(const uint8_t *data);
void frame_checksum_write(uint8_t *data, uint64_t sum);

#endif
