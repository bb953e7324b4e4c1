/* SPDX-License-Identifier: MIT */
/* journal_failure.c -- failures that the owner finds. The thread logs and reports them like its own. */
#include <assert.h>
#include <errno.h>

#include "journal_thread_inside.h"

void journal_give_up(struct journal_thread *thread, const struct store_error *error)
{
    assert(error->fatal);
    if (thread->has_given_up)
        return;
    thread->has_given_up = true;
    pthread_mutex_lock(&thread->mutex);
    thread->death_wanted = *error;
    pthread_mutex_unlock(&thread->mutex);
    pthread_cond_signal(&thread->work);
}

void journal_give_up_for_memory(struct journal_thread *thread)
{
    struct store_error error;

    store_error_set(&error, DECREE_NOMEM, ENOMEM, "the journal is out of memory");
    error.fatal = true;
    journal_give_up(thread, &error);
}

const struct store_error *journal_thread_failure(const struct journal_thread *thread)
{
    return thread->failure.code != 0 ? &thread->failure : NULL;
}
