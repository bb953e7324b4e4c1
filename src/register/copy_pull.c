/* SPDX-License-Identifier: MIT */
/* copy_pull.c -- asks all sources of a copy for pages, and adopts their records; see
 * copy_stream.h.
 *
 * The next page is requested only when the records of the previous one are durable. So pages do
 * not arrive faster than the disk can take them.
 */
#include <assert.h>

#include "arithmetic.h"
#include "floor.h"
#include "registers_core.h"

/* The time between two sendings of a request doubles at most this many times. */
#define REQUEST_DOUBLINGS_MAX 3u

static uint32_t pull_sources(const struct decree_registers *registers, const struct copy *copy)
{
    uint32_t others = membership_others(&registers->outbox.members);

    return copy->repairs ? others : others & registers->before.voters;
}

bool copy_pull_is_complete(const struct decree_registers *registers, const struct copy *copy)
{
    uint32_t pulled = copy->pulled;

    if (copy->repairs)
        return pulled == pull_sources(registers, copy);
    if (!registers->acceptor.in_doubt)
        pulled |= 1u << registers->outbox.members.self;
    return membership_is_prepare_quorum(&registers->before, pulled) &&
           membership_is_vote_quorum(&registers->before, pulled);
}

static void pull_send(struct decree_registers *registers, struct copy *copy, uint32_t source)
{
    struct copy_pull *pull = &copy->pulls[source];
    struct decree_register_message message = {.type = DECREE_REGISTER_PULL,
                                              .to = registers->outbox.members.ids[source],
                                              .version = pull->page,
                                              .first = registers->era,
                                              .next = copy->repairs ? REGISTER_FOR_REPAIR : 0};

    assert(registers->speaks);
    if (pull->number == 0)
        pull->number = registers_new_number(registers);
    message.number = pull->number;
    copy_stream_send(&registers->outbox, &message);
    pull->due_ns = registers->now_ns + backoff_next_ns(registers->retry_after_ns, &pull->sendings,
                                                       REQUEST_DOUBLINGS_MAX);
}

void copy_pull_ask(struct decree_registers *registers, struct copy *copy)
{
    uint32_t sources = pull_sources(registers, copy);
    /* A repair requests no data until all other members have sent page 0. With that empty page,
     * each confirms that it has restarted its Paxos rounds; see REPAIR in copy.c. */
    bool greets = copy->repairs && copy->greeted != sources;
    uint32_t left = sources & ~(greets ? copy->greeted : copy->pulled);

    for (uint32_t i = 0; i < registers->outbox.members.count; i++) {
        if ((left >> i & 1) == 0)
            continue;
        if (copy->pulls[i].due_ns <= registers->now_ns)
            pull_send(registers, copy, i);
        if (copy->pulls[i].due_ns < copy->due_ns)
            copy->due_ns = copy->pulls[i].due_ns;
    }
}

static int pull_adopt_record(struct decree_registers *registers,
                             const struct register_record *record)
{
    struct cell *cell = register_outbox_reserve(&registers->outbox)
                            ? registers_cell(registers, record->key)
                            : NULL;
    int error;

    if (cell == NULL)
        return DECREE_NOMEM;
    error = register_acceptor_adopt(&registers->acceptor, cell, record);
    floor_count(registers, cell);
    registers_tidy_cell(registers, cell);
    return error;
}

/* Adopts the records of a page. Returns false if the page is invalid, or if memory runs out. */
static bool pull_adopt_page(struct decree_registers *registers, struct copy_stream *stream,
                            const struct decree_register_message *page)
{
    struct register_record record;
    int error;

    if (page->value != NULL && !copy_stream_put_bytes(stream, page->value->data, page->value->size))
        return false;
    do {
        error = copy_stream_take_record(stream, COPY_VALUE_BYTES_MAX, &record);
        if (error == 0)
            error = pull_adopt_record(registers, &record);
    } while (error == 0);
    return error == DECREE_NOT_FOUND && (!page->decided || stream->size == 0);
}

/* Forgets the source's stream, so that the next request asks for a new one. The time of that
 * request does not change. */
static void pull_reset(struct copy_pull *pull)
{
    copy_stream_release(&pull->stream);
    *pull = (struct copy_pull){.due_ns = pull->due_ns};
}

void copy_pull_on_page(struct decree_registers *registers, struct copy *copy,
                       const struct decree_register_message *page)
{
    uint32_t source = membership_index(&registers->outbox.members, page->from);
    struct copy_pull *pull;

    assert(source < DECREE_MEMBERS_MAX);
    pull = &copy->pulls[source];
    if (copy->stage != COPY_PULL || page->number != pull->number)
        return;
    if (pull->page == 0)
        pull->name = page->next;
    if (page->next == pull->name && page->version != pull->page)
        return; /* a duplicate */
    if (page->next != pull->name || !pull_adopt_page(registers, &pull->stream, page)) {
        pull_reset(pull);
        return;
    }
    pull->page++;
    pull->sendings = 0;
    pull->due_ns = copy->due_ns = 0;
    copy->greeted |= 1u << source;
    if (page->decided)
        copy->pulled |= 1u << source;
}

void copy_pull_release(struct copy *copy)
{
    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++)
        pull_reset(&copy->pulls[i]);
}
