/* SPDX-License-Identifier: MIT */
/* annex.c -- enters wrapped commands, and saves and loads the library's own state; see annex.h. */
#include "annex.h"

#include <assert.h>

#include "arithmetic.h"

#define ANNEX_VERSION 1u

void annex_release(struct annex *annex)
{
    sessions_free(annex->sessions);
    answers_free(annex->answers);
    *annex = (struct annex){};
}

int annex_enter(struct annex *annex, const struct decree_value *command,
                struct unwrapped *ret_unwrapped)
{
    struct unwrapped unwrapped = {};
    const struct wrapper *wrapper = &unwrapped.wrapper;

    if (!wrapper_decode(command, &unwrapped.wrapper))
        return DECREE_CORRUPT;
    if ((wrapper->flags & WRAPPER_OPENS) != 0)
        unwrapped.error = sessions_open(&annex->sessions, wrapper->request.session,
                                        wrapper->sessions_max);
    if ((wrapper->flags & WRAPPER_REQUEST) != 0)
        unwrapped.error = sessions_admit(annex->sessions, wrapper->request, wrapper->data,
                                         wrapper->size, &unwrapped.cell);
    if (unwrapped.error == DECREE_NOMEM)
        return DECREE_NOMEM;
    annex->now_ms = max_u64(annex->now_ms, wrapper->time_ms);
    unwrapped.is_applied = (wrapper->flags & WRAPPER_COMMAND) != 0 && unwrapped.error == 0 &&
                           !unwrapped.cell.is_repeated;
    *ret_unwrapped = unwrapped;
    return 0;
}

uint64_t annex_digest(const struct annex *annex)
{
    return sessions_digest(annex->sessions) + annex->now_ms;
}

void annex_follow_core(struct annex *annex, struct annex *loaded)
{
    sessions_free(annex->sessions);
    annex->sessions = loaded->sessions;
    annex->now_ms = loaded->now_ms;
    loaded->sessions = nullptr;
}

void annex_follow_machine(struct annex *annex, struct annex *loaded)
{
    answers_free(annex->answers);
    annex->answers = loaded->answers;
    loaded->answers = nullptr;
}

size_t annex_bytes_max(const struct annex *annex)
{
    return 9 + sessions_bytes_max(annex->sessions) + answers_bytes_max(annex->answers);
}

void annex_write(const struct annex *annex, struct writer *writer)
{
    write_u8(writer, ANNEX_VERSION);
    write_u64(writer, annex->now_ms);
    sessions_write(annex->sessions, writer);
    answers_write(annex->answers, writer);
}

int annex_read(struct annex *annex, const uint8_t *data, size_t size)
{
    struct reader reader;
    int error;

    assert(annex_is_empty(annex));
    reader_init(&reader, data, size);
    if (read_u8(&reader) != ANNEX_VERSION)
        return DECREE_VERSION;
    annex->now_ms = read_u64(&reader);
    error = sessions_read(&annex->sessions, &reader);
    if (error == 0)
        error = answers_read(&annex->answers, &reader);
    return error == 0 && !reader_done(&reader) ? DECREE_CORRUPT : error;
}
