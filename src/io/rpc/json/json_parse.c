/* SPDX-License-Identifier: MIT */
/* json_parse.c -- see json_parse.h.
 *
 * After a failed allocation, jansson reports a syntax error, or it drops a byte of a string or
 * number and continues. Its allocator cannot be replaced here, because it is global and belongs to
 * the program that embeds decree. So only errno shows the failure.
 *
 * But jansson clears errno whenever it converts a number. This file therefore feeds it the text in
 * pieces, split wherever a token can end, and checks errno before each piece.
 *
 * One failure cannot be caught. If the dropped byte is the one that ends a string or number,
 * jansson 2.14 overruns its buffer or fails an assert, before it asks for another piece.
 */
#include "json_parse.h"

#include <errno.h>
#include <stdbool.h>
#include <string.h>

#include <decree/error.h>

struct feed {
    const char *text;
    size_t size, at;
    bool lacks_memory;
};

/* Each of these bytes can end a token, so feed_piece() gives it to jansson alone. */
static const bool ENDS_TOKEN[256] = {['"'] = true, [','] = true,  [']'] = true,  ['}'] = true,
                                     [' '] = true, ['\t'] = true, ['\r'] = true, ['\n'] = true};

static size_t feed_piece(void *buffer, size_t capacity, void *context)
{
    struct feed *feed = context;
    const unsigned char *rest;
    size_t size = 0;

    if (errno == ENOMEM)
        feed->lacks_memory = true;
    if (feed->lacks_memory || feed->at == feed->size)
        return 0;
    rest = (const unsigned char *)feed->text + feed->at;
    if (capacity > feed->size - feed->at)
        capacity = feed->size - feed->at;
    while (size < capacity && !ENDS_TOKEN[rest[size]])
        size++;
    size = size > 0 ? size : 1;
    memcpy(buffer, rest, size);
    feed->at += size;
    return size;
}

int json_parse_text(const char *text, size_t size, size_t flags, json_error_t *fault,
                    json_t **ret_root)
{
    struct feed feed = {.text = text, .size = size};
    json_t *root;

    errno = 0;
    root = json_load_callback(feed_piece, &feed, flags, fault);
    if (feed.lacks_memory || errno == ENOMEM) {
        json_decref(root);
        return DECREE_NOMEM;
    }
    if (root == NULL)
        return DECREE_INVALID;
    *ret_root = root;
    return 0;
}
