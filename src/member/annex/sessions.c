/* SPDX-License-Identifier: MIT */
/* sessions.c -- the table of sessions; see sessions.h. */
#include "sessions.h"

#include <stdlib.h>

#include "hash_table.h"
#include "linked_list.h"
#include "prng.h"
#include "quick_checksum.h"

#define SESSION_BYTES_MIN (12u + DECREE_SESSION_WINDOW)
#define SESSION_BYTES_MAX (12u + DECREE_SESSION_WINDOW * (VARINT_BYTES_MAX + 4u))

struct session {
    struct hash_entry entry; /* The id is random, so it is the hash. */
    struct list_link link;
    uint32_t index;
    uint32_t sums[DECREE_SESSION_WINDOW];
    uint64_t numbers[DECREE_SESSION_WINDOW];
};

struct sessions {
    struct hash_table by_id;
    struct list_link by_use; /* the least recently used session first */
    uint64_t digest;         /* the sum of session_digest() */
};

static uint64_t session_mix(uint64_t digest, uint64_t number)
{
    struct prng prng;

    prng_init(&prng, digest ^ number);
    return prng_next(&prng);
}

static uint64_t session_digest(const struct session *session)
{
    uint64_t digest = session_mix(session_mix(0, session->entry.hash), session->index);

    for (uint32_t i = 0; i < DECREE_SESSION_WINDOW; i++)
        digest = session_mix(digest, session->numbers[i] ^ (uint64_t)session->sums[i] << 32);
    return digest;
}

static struct session *sessions_find(const struct sessions *sessions, uint64_t id)
{
    size_t place;

    if (sessions == nullptr)
        return nullptr;
    place = hash_table_begin(&sessions->by_id, id);
    return (struct session *)hash_table_next(&sessions->by_id, id, &place);
}

static size_t sessions_count(const struct sessions *sessions)
{
    return sessions == nullptr ? 0 : sessions->by_id.count;
}

/* Adds a copy of the session as the most recently used one. */
static int sessions_add(struct sessions **table, const struct session *given)
{
    struct session *session;

    if (*table == nullptr && (*table = calloc(1, sizeof(**table))) != nullptr)
        list_init(&(*table)->by_use);
    if (*table == nullptr || !hash_table_reserve(&(*table)->by_id, sessions_count(*table) + 1) ||
        (session = malloc(sizeof(*session))) == nullptr)
        return DECREE_NOMEM;
    *session = *given;
    list_init(&session->link);
    list_append(&(*table)->by_use, &session->link);
    hash_table_insert(&(*table)->by_id, &session->entry);
    (*table)->digest += session_digest(session);
    return 0;
}

/* Returns the index of the session that it has dropped. */
static uint32_t sessions_drop_oldest(struct sessions *sessions)
{
    struct session *session = list_owner(sessions->by_use.next, struct session, link);
    uint32_t index = session->index;

    sessions->digest -= session_digest(session);
    hash_table_remove(&sessions->by_id, &session->entry);
    list_remove(&session->link);
    free(session);
    return index;
}

void sessions_free(struct sessions *sessions)
{
    if (sessions == nullptr)
        return;
    for (struct list_link *link = sessions->by_use.next, *next; link != &sessions->by_use;
         link = next) {
        next = link->next;
        free(list_owner(link, struct session, link));
    }
    hash_table_release(&sessions->by_id);
    free(sessions);
}

int sessions_open(struct sessions **sessions, uint64_t id, uint32_t most)
{
    struct session session = {.entry.hash = id, .index = (uint32_t)sessions_count(*sessions)};

    assert(most > 0 && most <= DECREE_SESSIONS_MAX);
    if (sessions_find(*sessions, id) != nullptr)
        return DECREE_CONFLICT;
    if (session.index >= most)
        session.index = sessions_drop_oldest(*sessions);
    return sessions_add(sessions, &session);
}

int sessions_admit(struct sessions *sessions, struct decree_request_id request, const uint8_t *data,
                   uint32_t size, struct session_cell *ret_cell)
{
    struct session *session = sessions_find(sessions, request.session);
    uint32_t cell = (uint32_t)(request.number % DECREE_SESSION_WINDOW);
    uint32_t sum = (uint32_t)quick_checksum(data, size);

    assert(request.number != 0);
    if (session == nullptr || request.number < session->numbers[cell])
        return DECREE_EXPIRED;
    if (request.number == session->numbers[cell] && sum != session->sums[cell])
        return DECREE_CONFLICT;
    *ret_cell = (struct session_cell){.place = 1 + session->index * DECREE_SESSION_WINDOW + cell,
                                      .is_repeated = request.number == session->numbers[cell]};
    sessions->digest -= session_digest(session);
    session->numbers[cell] = request.number;
    session->sums[cell] = sum;
    sessions->digest += session_digest(session);
    list_remove(&session->link);
    list_append(&sessions->by_use, &session->link);
    return 0;
}

uint64_t sessions_digest(const struct sessions *sessions)
{
    return sessions == nullptr ? 0 : sessions->digest;
}

/* ---- bytes ---- */

size_t sessions_bytes_max(const struct sessions *sessions)
{
    return 4 + sessions_count(sessions) * SESSION_BYTES_MAX;
}

static void session_write(const struct session *session, struct writer *writer)
{
    write_u64(writer, session->entry.hash);
    write_u32(writer, session->index);
    for (uint32_t i = 0; i < DECREE_SESSION_WINDOW; i++) {
        write_varint(writer, session->numbers[i]);
        if (session->numbers[i] != 0)
            write_u32(writer, session->sums[i]);
    }
}

void sessions_write(const struct sessions *sessions, struct writer *writer)
{
    write_u32(writer, (uint32_t)sessions_count(sessions));
    if (sessions == nullptr)
        return;
    for (struct list_link *link = sessions->by_use.next; link != &sessions->by_use;
         link = link->next)
        session_write(list_owner(link, struct session, link), writer);
}

static struct session session_read(struct reader *reader)
{
    struct session session = {.entry.hash = read_u64(reader)};

    session.index = read_u32(reader);
    for (uint32_t i = 0; i < DECREE_SESSION_WINDOW; i++) {
        session.numbers[i] = read_varint(reader);
        session.sums[i] = session.numbers[i] != 0 ? read_u32(reader) : 0;
    }
    return session;
}

int sessions_read(struct sessions **sessions, struct reader *reader)
{
    uint32_t count = read_u32(reader);
    bool *is_taken;
    int error = 0;

    assert(*sessions == nullptr);
    if (count > DECREE_SESSIONS_MAX || count > reader_left(reader) / SESSION_BYTES_MIN)
        return DECREE_CORRUPT;
    if ((is_taken = calloc(count + 1, sizeof(*is_taken))) == nullptr)
        return DECREE_NOMEM;
    for (uint32_t i = 0; i < count && error == 0; i++) {
        struct session session = session_read(reader);

        if (reader->failed || session.index >= count || is_taken[session.index] ||
            sessions_find(*sessions, session.entry.hash) != nullptr)
            error = DECREE_CORRUPT;
        else if ((error = sessions_add(sessions, &session)) == 0)
            is_taken[session.index] = true;
    }
    free(is_taken);
    return error;
}
