/* SPDX-License-Identifier: MIT */
/* answers.c -- the table of the results of requests; see answers.h. */
#include "answers.h"

#include <stdlib.h>
#include <string.h>

#include "hash_table.h"
#include "linked_list.h"

/* An answer counts as this many bytes beside its result, on every platform. It needs fewer when it is saved. */
#define ANSWER_COST_BYTES 64u
/* This odd factor gives each place a hash of its own. */
#define PLACE_FACTOR UINT64_C(0x9e3779b97f4a7c15)

struct answer {
    struct hash_entry entry;
    struct list_link link;
    struct decree_request_id request;
    uint32_t place, size;
    bool is_null;
    alignas(max_align_t) uint8_t result[];
};

struct answers {
    struct hash_table by_place;
    struct list_link by_age; /* the oldest answer first */
    size_t bytes;
};

static struct answer *answers_at(const struct answers *answers, uint32_t place)
{
    size_t at;

    if (answers == nullptr)
        return nullptr;
    at = hash_table_begin(&answers->by_place, place * PLACE_FACTOR);
    return (struct answer *)hash_table_next(&answers->by_place, place * PLACE_FACTOR, &at);
}

static void answers_drop(struct answers *answers, struct answer *answer)
{
    answers->bytes -= ANSWER_COST_BYTES + answer->size;
    hash_table_remove(&answers->by_place, &answer->entry);
    list_remove(&answer->link);
    free(answer);
}

static void answers_shrink(struct answers *answers, size_t bytes)
{
    for (struct list_link *link = answers->by_age.next, *next; answers->bytes > bytes;
         link = next) {
        next = link->next;
        answers_drop(answers, list_owner(link, struct answer, link));
    }
}

void answers_free(struct answers *answers)
{
    if (answers == nullptr)
        return;
    answers_shrink(answers, 0);
    hash_table_release(&answers->by_place);
    free(answers);
}

int answers_keep(struct answers **answers, uint32_t place, struct decree_request_id request,
                 const void *result, size_t size)
{
    struct answer *answer = answers_at(*answers, place);

    assert(result != nullptr || size == 0);
    if (answer != nullptr)
        answers_drop(*answers, answer);
    if (size > DECREE_RESULT_BYTES_MAX)
        return DECREE_TOO_LARGE;
    if (*answers == nullptr && (*answers = calloc(1, sizeof(**answers))) != nullptr)
        list_init(&(*answers)->by_age);
    if (*answers == nullptr ||
        !hash_table_reserve(&(*answers)->by_place, (*answers)->by_place.count + 1) ||
        (answer = malloc(sizeof(*answer) + size)) == nullptr)
        return DECREE_NOMEM;
    *answer = (struct answer){.entry.hash = place * PLACE_FACTOR,
                              .request = request,
                              .place = place,
                              .size = (uint32_t)size,
                              .is_null = result == nullptr};
    if (size > 0)
        memcpy(answer->result, result, size);
    answers_shrink(*answers, ANSWERS_BYTES_MAX - ANSWER_COST_BYTES - size);
    list_init(&answer->link);
    list_append(&(*answers)->by_age, &answer->link);
    hash_table_insert(&(*answers)->by_place, &answer->entry);
    (*answers)->bytes += ANSWER_COST_BYTES + size;
    return 0;
}

int answers_find(const struct answers *answers, uint32_t place, struct decree_request_id request,
                 void **ret_result)
{
    struct answer *answer = answers_at(answers, place);

    if (answer == nullptr || answer->request.session != request.session ||
        answer->request.number != request.number)
        return DECREE_EXPIRED;
    *ret_result = answer->is_null ? nullptr : answer->result;
    return 0;
}

/* ---- bytes ---- */

size_t answers_bytes_max(const struct answers *answers)
{
    return 4 + (answers == nullptr ? 0 : answers->bytes);
}

void answers_write(const struct answers *answers, struct writer *writer)
{
    write_u32(writer, answers == nullptr ? 0 : (uint32_t)answers->by_place.count);
    if (answers == nullptr)
        return;
    for (struct list_link *link = answers->by_age.next; link != &answers->by_age;
         link = link->next) {
        const struct answer *answer = list_owner(link, struct answer, link);

        write_u32(writer, answer->place);
        write_u64(writer, answer->request.session);
        write_varint(writer, answer->request.number);
        write_varint(writer, answer->is_null ? 0 : 1 + answer->size);
        write_bytes(writer, answer->result, answer->size);
    }
}

static int answers_read_one(struct answers **answers, struct reader *reader)
{
    uint32_t place = read_u32(reader);
    struct decree_request_id request = {.session = read_u64(reader)};
    const uint8_t *result = nullptr;
    uint64_t size;

    request.number = read_varint(reader);
    size = read_varint(reader);
    if (size > 1 + DECREE_RESULT_BYTES_MAX)
        return DECREE_CORRUPT;
    if (size > 0)
        result = read_bytes(reader, (size_t)--size);
    return reader->failed ? DECREE_CORRUPT
                          : answers_keep(answers, place, request, result, (size_t)size);
}

int answers_read(struct answers **answers, struct reader *reader)
{
    int error = 0;

    assert(*answers == nullptr);
    for (uint32_t left = read_u32(reader); left > 0 && error == 0; left--)
        error = answers_read_one(answers, reader);
    return error;
}
