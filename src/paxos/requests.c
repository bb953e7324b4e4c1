/* SPDX-License-Identifier: MIT */
/* requests.c -- keeps sets of command ids, as a sliding window for each origin; see requests.h. */
#include "requests.h"

#include <assert.h>
#include <string.h>

static bool requests_bit(const struct requests *requests, const struct request_window *window,
                         uint64_t sequence)
{
    uint64_t bit = sequence & (requests->width - 1);

    return (window->bits[bit / 64] >> (bit % 64)) & 1;
}

static void requests_set_bit(const struct requests *requests, struct request_window *window,
                             uint64_t sequence, bool on)
{
    uint64_t bit = sequence & (requests->width - 1);

    window->bits[bit / 64] &= ~(UINT64_C(1) << (bit % 64));
    window->bits[bit / 64] |= (uint64_t)on << (bit % 64);
}

bool requests_seen(const struct requests *requests, uint32_t member,
                   const struct decree_command *command)
{
    const struct request_window *window = &requests->windows[member];
    uint64_t incarnation = requests_incarnation(command);

    if (incarnation != window->incarnation)
        return incarnation < window->incarnation;
    if (command->sequence <= window->low)
        return true;
    if (command->sequence > window->low + requests->width)
        return false;
    return requests_bit(requests, window, command->sequence);
}

/* Writes a word of the bitmap only if it changes. So the pages for members that do not exist are
 * never written, and take no memory. */
static void requests_store(uint64_t *word, uint64_t bits)
{
    if (*word != bits)
        *word = bits;
}

static void requests_reset(const struct requests *requests, struct request_window *window,
                           uint64_t incarnation)
{
    window->incarnation = incarnation;
    window->low = 0;
    for (uint32_t i = 0; i < requests->width / 64; i++)
        requests_store(&window->bits[i], 0);
}

static void requests_advance(const struct requests *requests, struct request_window *window)
{
    while (requests_bit(requests, window, window->low + 1)) {
        window->low++;
        requests_set_bit(requests, window, window->low, false);
    }
}

void requests_mark(struct requests *requests, uint32_t member, const struct decree_command *command)
{
    struct request_window *window = &requests->windows[member];

    assert(member < DECREE_MEMBERS_MAX);
    if (requests_incarnation(command) == window->incarnation &&
        command->sequence == window->low + 1 && window->low != UINT64_MAX &&
        !requests_bit(requests, window, command->sequence)) { /* the usual case */
        window->low++;
        requests_advance(requests, window);
        return;
    }
    if (requests_seen(requests, member, command))
        return;
    if (requests_incarnation(command) > window->incarnation)
        requests_reset(requests, window, requests_incarnation(command));
    /* A correct origin never has more than `width` commands open. If a sequence lies further
     * ahead anyway, the window moves up to it, and the commands that drop out count as seen. All
     * nodes do this in the same way. */
    if (command->sequence > window->low + 2 * (uint64_t)requests->width) {
        requests_reset(requests, window, window->incarnation);
        window->low = command->sequence - requests->width;
    }
    while (command->sequence > window->low + requests->width) {
        window->low++;
        requests_set_bit(requests, window, window->low, false);
    }
    assert(window->incarnation == requests_incarnation(command));
    requests_set_bit(requests, window, command->sequence, true);
    requests_advance(requests, window);
}

void requests_move(struct requests *requests, const uint32_t before[DECREE_MEMBERS_MAX])
{
    struct request_window old[DECREE_MEMBERS_MAX], *free_window = old;
    bool taken[DECREE_MEMBERS_MAX + 1] = {false};

    memcpy(old, requests->windows, sizeof(old));
    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++)
        taken[before[i]] = true;
    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++) {
        if (before[i] != DECREE_MEMBERS_MAX) {
            requests->windows[i] = old[before[i]];
            continue;
        }
        while (taken[free_window - old])
            free_window++;
        assert(free_window < old + DECREE_MEMBERS_MAX);
        requests->windows[i] = *free_window++;
        requests_reset(requests, &requests->windows[i], 0);
    }
}

void requests_copy(struct requests *requests, const struct requests *from)
{
    assert(requests->width == from->width);
    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++) {
        struct request_window *to = &requests->windows[i];

        if (to->bits == NULL)
            continue;
        to->incarnation = from->windows[i].incarnation;
        to->low = from->windows[i].low;
        for (uint32_t j = 0; j < from->width / 64; j++)
            requests_store(&to->bits[j], from->windows[i].bits[j]);
    }
}

size_t requests_window_bytes(const struct requests *requests)
{
    return 2 * sizeof(uint64_t) + requests->width / 8;
}

void requests_write(const struct requests *requests, uint32_t member, struct writer *writer)
{
    const struct request_window *window = &requests->windows[member];

    write_u64(writer, window->incarnation);
    write_u64(writer, window->low);
    for (uint32_t i = 0; i < requests->width / 64; i++)
        write_u64(writer, window->bits[i]);
}

void requests_read(struct requests *requests, uint32_t member, struct reader *reader)
{
    struct request_window *window = &requests->windows[member];

    window->incarnation = read_u64(reader);
    window->low = read_u64(reader);
    for (uint32_t i = 0; i < requests->width / 64; i++)
        window->bits[i] = read_u64(reader);
}
