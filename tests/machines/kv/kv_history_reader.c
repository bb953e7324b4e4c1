/* SPDX-License-Identifier: MIT */
/* kv_history_reader.c -- readers that work in slices, in random histories: commands, compactions and
 * deletions come between two slices, and the reader must not notice.
 */
#include <stdlib.h>
#include <string.h>

#include "kv_history.h"

struct slow_reader {
    struct kv_reader reader;
    struct model_change *expected; /* a copy, because the model's array may move */
    size_t expected_count, count;
    uint8_t key[MODEL_KEY_BYTES_MAX], range_end[MODEL_KEY_BYTES_MAX];
    const struct history *history;
};

static void see(void *context, const struct kv_pair *pair)
{
    struct slow_reader *slow = context;

    CHECK(slow->history, slow->count < slow->expected_count);
    CHECK(slow->history,
          matches(pair, &slow->expected[slow->count], slow->reader.request.keys_only));
    slow->count++;
}

static void expect(struct slow_reader *slow, const struct model_change **found, size_t count)
{
    slow->expected = calloc(count + 1, sizeof(slow->expected[0]));
    assert_non_null(slow->expected);
    for (size_t i = 0; i < count; i++)
        slow->expected[i] = *found[i];
    slow->expected_count = count;
}

static void check_whole(struct slow_reader *slow)
{
    const struct kv_range_request *request = &slow->reader.request;
    struct kv_range_result result = kv_reader_result(&slow->reader);
    size_t wanted = request->limit > 0 && request->limit < slow->expected_count
                        ? (size_t)request->limit
                        : slow->expected_count;

    CHECK(slow->history, slow->count == (request->count_only ? 0 : wanted));
    CHECK(slow->history, result.count == slow->expected_count);
    CHECK(slow->history, result.more == (!request->count_only && wanted < slow->expected_count));
}

void check_unread(struct history *history, const struct kv_range_request *request,
                  const struct model_change **expected, size_t count)
{
    struct slow_reader slow = {.history = history};

    expect(&slow, expected, count);
    CHECK(history, kv_reader_init(&slow.reader, history->kv, request) == KV_OK);
    kv_pin(history->kv);
    while (kv_reader_step(&slow.reader, see, &slow))
        (void)kv_tidy(history->kv);
    kv_unpin(history->kv);
    check_whole(&slow);
    free(slow.expected);
}

static struct slow_reader *begin(struct history *history)
{
    struct slow_reader *slow = calloc(1, sizeof(*slow));
    struct kv_range_request request = {.limit = prng_below(&history->prng, 2 * history->keys)};
    int64_t revision = history->model.revision;
    const struct model_change **found;
    size_t count;

    assert_non_null(slow);
    slow->history = history;
    request.key = random_key(history, slow->key);
    request.range_end = random_end(history, slow->range_end);
    request.count_only = once_in(history, 5);
    request.keys_only = once_in(history, 5);
    if (once_in(history, 2)) {
        revision = 1 + (int64_t)prng_below(&history->prng, (uint64_t)revision);
        revision = revision < history->model.compacted ? history->model.compacted : revision;
        request.revision = revision;
    }
    found = model_range(&history->model, request.key, request.range_end, revision, &count);
    expect(slow, found, count);
    free(found);
    CHECK(history, kv_reader_init(&slow->reader, history->kv, &request) == KV_OK);
    return slow;
}

void step_reader(struct history *history)
{
    struct slow_reader *slow = history->reader;
    bool begins = slow == NULL;

    if (begins)
        slow = history->reader = begin(history);
    if (kv_reader_step(&slow->reader, see, slow)) {
        if (begins)
            kv_pin(history->kv);
        return;
    }
    check_whole(slow);
    if (begins)
        kv_pin(history->kv);
    end_reader(history);
}

void end_reader(struct history *history)
{
    if (history->reader == NULL)
        return;
    kv_unpin(history->kv);
    free(history->reader->expected);
    free(history->reader);
    history->reader = NULL;
}
