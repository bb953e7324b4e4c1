/* SPDX-License-Identifier: MIT */
/* journal_members.c -- the file "members", written by the journal's thread.
 *
 * The owner hands over a copy of the contents, so no reference count is shared between threads.
 */
#include <assert.h>

#include "journal_thread_inside.h"
#include "members_file.h"
#include "thread_util.h"

#define MEMBERS_AGAIN_NS UINT64_C(250000000)

/* Moves later into members. The flags of contents that were never written stay in force. */
static void members_supersede(struct journal_members *members, struct journal_members *later)
{
    assert(later->contents != NULL);
    decree_value_unref(members->contents);
    members->contents = later->contents;
    members->binding = members->binding || later->binding;
    members->repaired = members->repaired || later->repaired;
    members->recovered = members->recovered || later->recovered;
    *later = (struct journal_members){.contents = NULL};
}

void journal_keep_members(struct journal *journal, const struct journal_members *members)
{
    struct journal_thread *thread = (struct journal_thread *)journal;
    struct journal_members copy = *members;

    copy.contents = decree_value_copy(members->contents->data, members->contents->size);
    if (copy.contents == NULL) {
        journal_give_up_for_memory(thread);
        return;
    }
    pthread_mutex_lock(&thread->mutex);
    members_supersede(&thread->members_queued, &copy);
    thread->sync_wanted = thread->appended; /* the file must not be ahead of the records */
    pthread_mutex_unlock(&thread->mutex);
    pthread_cond_signal(&thread->work);
}

uint64_t journal_members_due_ns(const struct journal_thread *thread)
{
    if (thread->members_queued.contents == NULL && thread->members.contents == NULL)
        return UINT64_MAX;
    return thread->stopping ? 0 : thread->members_again_ns;
}

void journal_take_members(struct journal_thread *thread)
{
    if (thread->members_queued.contents != NULL)
        members_supersede(&thread->members, &thread->members_queued);
}

int journal_write_members(struct journal_thread *thread, struct store_error *ret_error)
{
    int result = members_file_write(thread->disk, &thread->members, ret_error);

    if (result != 0) {
        if (thread->members_again_ns == 0 && !ret_error->fatal)
            log_warn(thread->options.logger, "members_not_stored", "errno=%d reason=\"%s\"",
                     ret_error->system_errno, ret_error->text);
        thread->members_again_ns = thread_now_ns() + MEMBERS_AGAIN_NS;
        return result;
    }
    decree_value_unref(thread->members.contents);
    thread->members = (struct journal_members){.contents = NULL};
    thread->members_again_ns = 0;
    return 0;
}
