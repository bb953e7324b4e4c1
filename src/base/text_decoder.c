/* SPDX-License-Identifier: MIT */
/* text_decoder.c -- converts text to UTF-8 in stages: bytes become code units, then UTF-8; then
 * line ends are unified, and byte order marks removed. */
#include "text_decoder.h"

#include <assert.h>
#include <string.h>

#define CONTROL_Z 0x1a
#define HAS_ZERO \
    "the text has a zero byte: it is binary data, or a part of it is UTF-16; save it as UTF-8"
#define DAMAGED(encoding)          \
    "the text begins as " encoding \
    ", but is cut off or continues in another encoding; save it as UTF-8"

static const uint8_t byte_order_mark[] = {0xef, 0xbb, 0xbf};

/* ---- lines ---- */

static void decoder_output(struct text_decoder *decoder, int byte)
{
    assert(decoder->output_size < sizeof(decoder->output));
    decoder->output[decoder->output_size++] = (char)byte;
    decoder->is_in_line = byte != '\n';
}

static void decoder_drop_marks(struct text_decoder *decoder, int byte)
{
    size_t held = decoder->mark_bytes;

    if (!decoder->is_in_line && byte == byte_order_mark[held]) {
        decoder->mark_bytes = (held + 1) % sizeof(byte_order_mark);
        return;
    }
    assert(held < sizeof(byte_order_mark));
    for (size_t i = 0; i < held; i++)
        decoder_output(decoder, byte_order_mark[i]);
    decoder->mark_bytes = 0;
    if (decoder->holds_control_z && byte != '\n' && byte != TEXT_END)
        decoder_output(decoder, CONTROL_Z);
    decoder->holds_control_z = byte == CONTROL_Z && decoder->is_in_line;
    if (byte != CONTROL_Z && byte != TEXT_END)
        decoder_output(decoder, byte);
}

static void decoder_take_utf8(struct text_decoder *decoder, int byte)
{
    unsigned returns = decoder->returns;

    decoder->returns = byte != '\r' ? 0 : returns == 0 ? 1 : 2;
    if (returns == 2 && byte != '\n')
        decoder_drop_marks(decoder, '\n');
    if (byte == 0)
        decoder->problem = HAS_ZERO;
    else if (byte != '\r' && byte != '\n')
        decoder_drop_marks(decoder, byte);
    else if (returns == 0 && !decoder->has_early_line_end)
        decoder_drop_marks(decoder, '\n');
    decoder->has_early_line_end = false;
}

/* ---- encodings ---- */

static void decoder_fail(struct text_decoder *decoder)
{
    decoder->problem = decoder->unit_bytes == 2 ? DAMAGED("UTF-16") : DAMAGED("UTF-32");
}

static void decoder_take_character(struct text_decoder *decoder, uint32_t code)
{
    static const uint8_t leads[] = {0x00, 0xc0, 0xe0, 0xf0};
    unsigned more = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;

    decoder_take_utf8(decoder, (int)(leads[more] | code >> (6 * more)));
    for (; more > 0; more--)
        decoder_take_utf8(decoder, (int)(0x80 | (code >> (6 * (more - 1)) & 0x3f)));
}

static void decoder_take_unit(struct text_decoder *decoder, const uint8_t *bytes)
{
    uint32_t unit = 0, high = decoder->surrogate;
    bool is_low;

    for (size_t i = 0; i < decoder->unit_bytes; i++)
        unit = unit << 8 | bytes[decoder->is_big_endian ? i : decoder->unit_bytes - 1 - i];
    is_low = unit >= 0xdc00 && unit <= 0xdfff;
    decoder->surrogate = 0;
    if (decoder->unit_bytes == 1)
        decoder_take_utf8(decoder, (int)unit);
    else if (unit > 0x10ffff || is_low != (high != 0))
        decoder_fail(decoder);
    else if (is_low)
        decoder_take_character(decoder, 0x10000 + ((high & 0x3ff) << 10 | (unit & 0x3ff)));
    else if (unit >= 0xd800 && unit <= 0xdbff)
        decoder->surrogate = unit;
    else
        decoder_take_character(decoder, unit);
}

/* Detects the encoding from the first bytes, by the rules of YAML 1.2, section 5.2. */
static void decoder_detect(struct text_decoder *decoder, bool has_ended)
{
    const uint8_t *first = decoder->input;
    size_t size = decoder->input_size;
    bool is_big = size >= 2 && (first[0] == 0 || memcmp(first, "\xfe\xff", 2) == 0);
    bool is_little = size >= 2 && (first[1] == 0 || memcmp(first, "\xff\xfe", 2) == 0);

    if (!has_ended && size < (is_big || is_little ? 4u : 2u))
        return;
    decoder->is_big_endian = is_big;
    if (!is_big && !is_little)
        decoder->unit_bytes = 1;
    else
        decoder->unit_bytes = size == 4 && memcmp(first + (is_big ? 0 : 2), "\0\0", 2) == 0 ? 4 : 2;
}

static void decoder_take_input(struct text_decoder *decoder)
{
    while (decoder->input_size >= decoder->unit_bytes && decoder->problem == NULL) {
        decoder_take_unit(decoder, decoder->input);
        decoder->input_size -= decoder->unit_bytes;
        memmove(decoder->input, decoder->input + decoder->unit_bytes, decoder->input_size);
    }
}

/* Ends the text, and fails if it is cut off or mixes encodings. A mix arises when `echo >>`
 * appends UTF-8 to a file in UTF-16. The appended bytes decode as valid Chinese characters, so
 * only their final LF byte reveals the mistake. */
static void decoder_finish(struct text_decoder *decoder)
{
    bool is_cut = decoder->input_size > (decoder->last_input == CONTROL_Z ? 1u : 0u);
    bool is_mixed = decoder->unit_bytes == 2 && !decoder->is_big_endian &&
                    decoder->last_input == '\n';

    if (is_cut || is_mixed || decoder->surrogate != 0)
        decoder_fail(decoder);
    else
        decoder_take_utf8(decoder, TEXT_END);
}

void text_decoder_push(struct text_decoder *decoder, int byte)
{
    assert(byte >= TEXT_END && byte <= UINT8_MAX);
    decoder->output_size = 0;
    if (decoder->problem != NULL)
        return;
    if (byte != TEXT_END) {
        assert(decoder->input_size < sizeof(decoder->input));
        decoder->input[decoder->input_size++] = (uint8_t)byte;
        decoder->last_input = byte;
    }
    if (decoder->unit_bytes == 0)
        decoder_detect(decoder, byte == TEXT_END);
    if (decoder->unit_bytes != 0) {
        decoder_take_input(decoder);
    } else if (decoder->input_size == 1 && (byte == '\n' || byte == '\r')) {
        decoder_output(decoder, '\n');
        decoder->has_early_line_end = true;
    }
    if (byte == TEXT_END && decoder->problem == NULL)
        decoder_finish(decoder);
}

const char *text_decode(const void *bytes, size_t size, char *text)
{
    struct text_decoder decoder = {0};
    size_t used = 0;

    for (size_t i = 0; i <= size && decoder.problem == NULL; i++) {
        text_decoder_push(&decoder, i < size ? ((const uint8_t *)bytes)[i] : TEXT_END);
        assert(used + decoder.output_size < TEXT_DECODED_BYTES(size));
        memcpy(text + used, decoder.output, decoder.output_size);
        used += decoder.output_size;
    }
    text[used] = '\0';
    return decoder.problem;
}
