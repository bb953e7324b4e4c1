/* SPDX-License-Identifier: MIT */
/* json_parse.c -- see json_parse.h.
 *
 * After a failed allocation, jansson reports wrong syntax, or it drops a byte of a string or number
 * and continues. Its allocator is global, and belongs to the program that embeds the library. So
 * only errno shows the failure. jansson clears errno at each number, so it gets the text byte by
 * byte, and errno is checked before each byte.
 *
 * One case is out of reach. If the dropped byte is the one that ends a string or number, jansson
 * 2.14 overruns its buffer or fails an assert, before it asks for another byte.
 */
#include "json_parse.h"

#include <errno.h>
#include <stdbool.h>

#include <decree/error.h>

struct feed {
    const char *text;
    size_t size, at;
    const int *error_number; /* This points to errno, whose address costs a call to find. */
    bool lacks_memory;
};

static size_t feed_byte(void *buffer, size_t capacity, void *context)
{
    struct feed *feed = context;

    (void)capacity;
    if (*feed->error_number == ENOMEM)
        feed->lacks_memory = true;
    if (feed->lacks_memory || feed->at == feed->size)
        return 0;
    *(char *)buffer = feed->text[feed->at++];
    return 1;
}

int json_parse_text(const char *text, size_t size, size_t flags, json_error_t *fault,
                    json_t **ret_root)
{
    struct feed feed = {.text = text, .size = size, .error_number = &errno};
    json_t *root;

    errno = 0;
    root = json_load_callback(feed_byte, &feed, flags, fault);
    if (feed.lacks_memory || errno == ENOMEM) {
        json_decref(root);
        return DECREE_NOMEM;
    }
    if (root == NULL)
        return DECREE_INVALID;
    *ret_root = root;
    return 0;
}
