/* SPDX-License-Identifier: MIT */
/* key_sort.c -- see key_sort.h. */
#include "key_sort.h"

#include <stdbool.h>
#include <string.h>

#include "quick_checksum.h"

/* A word (key_place.word) holds up to this many bytes of a key. The lowest byte of the word is
 * their number. */
#define WORD_BYTES 7u
#define DIGIT_BITS 8u
#define DIGITS (1u << DIGIT_BITS)
#define FEW_KEYS 32u /* A group of at most this many keys is sorted by insertion. */

struct group { /* keys that share their first bytes */
    const struct kv_bytes *keys;
    struct key_place *places, *spare;
    uint32_t count;
    size_t depth; /* the offset in the keys of the bytes that the words hold */
};

static void group_sort(struct group group);

static uint64_t word_of(struct kv_bytes key, size_t depth)
{
    size_t rest = key.size - depth;
    uint64_t word = 0;

    if (rest > WORD_BYTES)
        return (__builtin_bswap64(quick_word(key.data + depth)) & ~UINT64_C(0xff)) | WORD_BYTES;
    for (size_t i = 0; i < rest; i++)
        word |= (uint64_t)key.data[depth + i] << (56 - 8 * i);
    return word | rest;
}

static void group_load(const struct group *group)
{
    for (uint32_t i = 0; i < group->count; i++)
        group->places[i].word = word_of(group->keys[group->places[i].at], group->depth);
}

static struct group group_part(struct group group, uint32_t begin, uint32_t end)
{
    group.places += begin;
    group.count = end - begin;
    return group;
}

static void group_sort_few(struct group group)
{
    struct key_place *places = group.places;

    for (uint32_t i = 1; i < group.count; i++) {
        struct key_place place = places[i];
        uint32_t at = i;

        for (; at > 0 && places[at - 1].word > place.word; at--)
            places[at] = places[at - 1];
        places[at] = place;
    }
    for (uint32_t begin = 0, end; begin < group.count; begin = end) {
        for (end = begin + 1; end < group.count && places[end].word == places[begin].word;)
            end++;
        if (end - begin > 1)
            group_sort(group_part(group, begin, end));
    }
}

/* Does one pass of the radix sort. The digit for this pass begins at the first bit in which the
 * group's words differ.
 *
 * It divides the group into parts by that digit, and sorts all parts but the largest. It returns
 * the largest part for the caller to sort. So each recursive call has at most half of the keys,
 * which limits the depth.
 */
static struct group group_divide(struct group group, uint64_t differences)
{
    unsigned shift = 64u - DIGIT_BITS - (unsigned)__builtin_clzll(differences | (DIGITS - 1));
    uint32_t ends[DIGITS] = {0}, begin = 0;
    struct group largest = group_part(group, 0, 0);

    for (uint32_t i = 0; i < group.count; i++)
        ends[group.places[i].word >> shift & (DIGITS - 1)]++;
    for (uint32_t digit = 0, sum = 0; digit < DIGITS; digit++) {
        uint32_t count = ends[digit];

        ends[digit] = sum;
        sum += count;
    }
    for (uint32_t i = 0; i < group.count; i++)
        group.spare[ends[group.places[i].word >> shift & (DIGITS - 1)]++] = group.places[i];
    memcpy(group.places, group.spare, group.count * sizeof(group.places[0]));
    for (uint32_t digit = 0; begin < group.count; begin = ends[digit++]) {
        struct group part;

        if (ends[digit] - begin < 2)
            continue;
        part = group_part(group, begin, ends[digit]);
        group_sort(part.count > largest.count ? largest : part);
        if (part.count > largest.count)
            largest = part;
    }
    return largest;
}

static void group_sort(struct group group)
{
    while (group.count > 1) {
        uint64_t first = group.places[0].word, differences = 0;

        for (uint32_t i = 1; i < group.count; i++)
            differences |= group.places[i].word ^ first;
        if (differences == 0 && (first & 0xff) < WORD_BYTES)
            return;
        if (differences == 0) {
            group.depth += WORD_BYTES;
            group_load(&group);
        } else if (group.count > FEW_KEYS) {
            group = group_divide(group, differences);
        } else {
            group_sort_few(group);
            return;
        }
    }
}

void key_sort(const struct kv_bytes *keys, uint32_t count, struct key_place *places)
{
    for (uint32_t i = 0; i < count; i++)
        places[i] = (struct key_place){word_of(keys[i], 0), i};
    group_sort((struct group){keys, places, places + count, count, 0});
}
