/* SPDX-License-Identifier: MIT */
/* table_cell.c -- lines are 30 columns wide, or as wide as the longest word. The breaks minimize the sum of the
 * squares of the free columns, in all lines but the last. */
#include "table_cell.h"

#include <stdint.h>
#include <string.h>

#define CELL_WIDTH 30u
#define CELL_WORDS_MAX 256u /* the last has the rest of a longer text */

struct cell_word {
    char *text;
    size_t width;
    uint64_t cost; /* of the best lines from this word on */
    size_t next;   /* the word that begins the second of those lines */
};

size_t table_cell_width(const char *text, size_t size)
{
    size_t width = 0;

    for (size_t i = 0; i < size; i++)
        width += ((unsigned char)text[i] & 0xc0) != 0x80;
    return width;
}

static size_t cell_split(char *text, struct cell_word *words)
{
    for (size_t count = 1;; count++) {
        size_t size = strcspn(text, count < CELL_WORDS_MAX ? " " : "");

        words[count - 1] = (struct cell_word){text, table_cell_width(text, size), UINT64_MAX,
                                              count};
        if (text[size] == '\0')
            return count;
        text += size + 1;
    }
}

static void cell_choose_break(struct cell_word *words, size_t count, size_t first, size_t limit)
{
    size_t width = words[first].width;

    for (size_t next = first + 1; width <= limit; width += 1 + words[next++].width) {
        uint64_t room = limit - width, cost = next < count ? room * room + words[next].cost : 0;

        if (cost < words[first].cost) {
            words[first].cost = cost;
            words[first].next = next;
        }
        if (next == count)
            return;
    }
}

size_t table_cell_wrap(char *text)
{
    struct cell_word words[CELL_WORDS_MAX];
    size_t width = table_cell_width(text, strlen(text)), limit = CELL_WIDTH, count;

    if (width <= CELL_WIDTH)
        return width;
    count = cell_split(text, words);
    for (size_t i = 0; i < count; i++)
        limit = words[i].width > limit ? words[i].width : limit;
    for (size_t first = count; first-- > 0;)
        cell_choose_break(words, count, first, limit);
    for (size_t first = words[0].next; first < count; first = words[first].next)
        words[first].text[-1] = '\n';
    return limit;
}
