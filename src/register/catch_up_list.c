/* SPDX-License-Identifier: MIT */
/* catch_up_list.c -- sends each peer lists of this node's versions; see catch_up.h. */
#include <assert.h>

#include "arithmetic.h"
#include "ballot.h"
#include "registers_core.h"

/* The node keeps at most this many recent changes. A peer that needs older ones gets a list of all
 * versions. */
#define CHANGES_MAX (1u << 17)
#define LIST_BYTES 4096u /* A list ends with the first entry that passes this size. */
#define HEAD_BYTES_MAX (4u * VARINT_BYTES_MAX)
#define STRETCH_BYTES_MAX (DECREE_REGISTER_KEY_BYTES_MAX + 6u * VARINT_BYTES_MAX)
/* The time between two sendings of a list doubles at most this many times. */
#define LIST_DOUBLINGS_MAX 3u

/* --- peers --- */

static void peer_begin_scan(struct decree_registers *registers, struct catch_up_outgoing *out)
{
    registers_move_cursor(registers, &out->cell, registers->newest_cell);
    out->version = out->scan_left = 0;
    for (const struct cell *cell = out->cell; cell != NULL; cell = cell->next)
        out->scan_left += cell->count;
    out->scans = out->cell != NULL;
    out->position = registers->changes.end;
}

static void peer_forget(struct decree_registers *registers, struct catch_up_peer *peer)
{
    registers_move_cursor(registers, &peer->out.cell, NULL);
    decree_value_unref(peer->out.list);
    catch_up_drop_list(&registers->catch_up, peer);
    *peer = (struct catch_up_peer){.id = 0};
}

/* Returns the peer's index in catch_up->peers, or DECREE_MEMBERS_MAX if it has no entry. */
static uint32_t peer_index(const struct catch_up *catch_up, decree_node_id id)
{
    uint32_t index = 0;

    while (index < DECREE_MEMBERS_MAX && catch_up->peers[index].id != id)
        index++;
    return index;
}

/* Returns the entry of a peer, and creates it if necessary. Returns NULL if `id` is not another
 * member. If `run` shows that the peer has restarted, the peer may have lost any version, so all
 * versions are listed for it again. */
static struct catch_up_peer *peer_of(struct decree_registers *registers, decree_node_id id,
                                     uint64_t run)
{
    struct catch_up *catch_up = &registers->catch_up;
    uint32_t index = peer_index(catch_up, id);
    struct catch_up_peer *peer;

    if (!registers->speaks || id == registers->outbox.self ||
        !membership_has(&registers->outbox.members, id))
        return NULL;
    if (index == DECREE_MEMBERS_MAX)
        index = peer_index(catch_up, 0);
    if (index == DECREE_MEMBERS_MAX)
        return NULL; /* the table is full until a tick drops former members */
    peer = &catch_up->peers[index];
    if (index >= catch_up->places)
        catch_up->places = index + 1;
    if (peer->id == id && peer->run == run)
        return peer;
    peer_forget(registers, peer);
    *peer = (struct catch_up_peer){.id = id, .run = run, .out.since_ns = registers->now_ns};
    if (registers->changes.capacity_max == 0)
        registers->changes.capacity_max = CHANGES_MAX;
    peer_begin_scan(registers, &peer->out);
    return peer;
}

void catch_up_tick(struct decree_registers *registers, uint64_t now_ns)
{
    struct catch_up *catch_up = &registers->catch_up;
    uint64_t needed = registers->changes.end;

    registers->now_ns = max_u64(registers->now_ns, now_ns);
    catch_up->has_notes = false;
    if (registers->now_ns - catch_up->sampled_ns < registers->retry_after_ns)
        return;
    catch_up->sampled_ns = registers->now_ns;
    catch_up->ripe = catch_up->sampled;
    catch_up->sampled = registers->changes.end;
    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++) {
        struct catch_up_peer *peer = &catch_up->peers[i];

        if (peer->id != 0 && !membership_has(&registers->outbox.members, peer->id))
            peer_forget(registers, peer);
        if (peer->id != 0 && peer->out.position >= registers->changes.first &&
            peer->out.position < needed)
            needed = peer->out.position;
    }
    changes_drop(&registers->changes, needed);
}

/* --- lists --- */

/* A list that is being written. */
struct draft {
    uint8_t bytes[HEAD_BYTES_MAX + LIST_BYTES + 2 * STRETCH_BYTES_MAX];
    struct writer writer;
    /* The range of versions that is being collected, and is not written yet. Its count is 0 if
     * there is none. */
    struct catch_up_stretch open;
    uint32_t steps, listed, bytes_max;
};

static bool draft_is_full(const struct draft *draft)
{
    return draft->steps == CATCH_UP_LIST_VERSIONS_MAX ||
           (draft->listed > 0 &&
            (size_t)(draft->writer.at - draft->bytes) + draft->open.key.size >= draft->bytes_max);
}

static void draft_close_stretch(struct draft *draft)
{
    const struct catch_up_stretch *stretch = &draft->open;

    if (stretch->count == 0)
        return;
    write_varint(&draft->writer, stretch->key.size);
    write_bytes(&draft->writer, stretch->key.data, stretch->key.size);
    write_varint(&draft->writer, stretch->forgotten);
    write_varint(&draft->writer, stretch->version);
    write_varint(&draft->writer, stretch->count);
    write_varint(&draft->writer, stretch->chosen_in.round);
    write_varint(&draft->writer, stretch->chosen_in.node);
    assert(!draft->writer.failed);
    draft->open = (struct catch_up_stretch){.count = 0};
}

/* Adds a version, which may be NULL, to the list. The draft keeps a pointer to the cell's key
 * instead of a copy. That is safe, because a cell with a vote is not freed while the list is
 * written. */
static void draft_add(struct draft *draft, const struct cell *cell,
                      const struct cell_version *version)
{
    struct catch_up_stretch *open = &draft->open;
    struct decree_ballot chosen_in = {0};

    draft->steps++;
    if (!cell_version_is_filled(version))
        return;
    if (version->decided)
        chosen_in = version->voted;
    if (open->key.data != cell->name->data || open->version + open->count != version->version ||
        !ballot_equal(open->chosen_in, chosen_in)) {
        draft_close_stretch(draft);
        *open = (struct catch_up_stretch){.key = {cell->name->data, cell->name->size},
                                          .forgotten = cell->forgotten,
                                          .version = version->version,
                                          .chosen_in = chosen_in};
    }
    open->count++;
    draft->listed++;
}

static void draft_scan(struct decree_registers *registers, struct catch_up_outgoing *out,
                       struct draft *draft)
{
    const struct cell_version *version = cell_from(out->cell, out->version);

    draft_add(draft, out->cell, version);
    if (version != NULL) {
        out->version = version->version + 1;
        out->scan_left -= out->scan_left > 0;
        return;
    }
    out->version = 0;
    registers_move_cursor(registers, &out->cell, out->cell->next);
    out->scans = out->cell != NULL;
}

static void draft_change(struct decree_registers *registers, struct catch_up_outgoing *out,
                         struct draft *draft)
{
    const struct change *change = changes_at(&registers->changes, out->position++);
    const struct cell *cell = registers_find_cell(
        registers, (struct decree_register_key){change->name->data, change->name->size});

    draft_add(draft, cell, cell == NULL ? NULL : cell_find(cell, change->version));
}

/* Returns how many versions this node has not announced to the peer yet. Recent changes count up to
 * the position `end` (changes.h). */
static uint64_t list_left(const struct catch_up_outgoing *out, uint64_t end)
{
    uint64_t scan_left = out->scan_left > 0 ? out->scan_left : 1;

    return (out->scans ? scan_left : 0) + (end > out->position ? end - out->position : 0);
}

static struct decree_value *draft_finish(struct draft *draft, uint64_t number, uint64_t later)
{
    uint8_t head[HEAD_BYTES_MAX], *begin;
    struct writer writer;

    draft_close_stretch(draft);
    writer_init(&writer, head, sizeof(head));
    write_varint(&writer, CATCH_UP_NOTE);
    write_varint(&writer, CATCH_UP_LIST);
    write_varint(&writer, number);
    write_varint(&writer, later);
    begin = draft->bytes + HEAD_BYTES_MAX - (writer.at - head);
    memcpy(begin, head, (size_t)(writer.at - head));
    return decree_value_copy(begin, (uint32_t)(draft->writer.at - begin));
}

/* Builds the next list for a peer. If memory runs out, the peer later gets a list of all
 * versions. */
static void list_make(struct decree_registers *registers, struct catch_up_outgoing *out)
{
    uint64_t ripe = registers->catch_up.ripe, later;
    struct draft draft = {.bytes_max = LIST_BYTES};

    if (registers->value_bytes_max < LIST_BYTES) /* the transport may have small frames */
        draft.bytes_max = registers->value_bytes_max;
    writer_init(&draft.writer, draft.bytes + HEAD_BYTES_MAX, sizeof(draft.bytes) - HEAD_BYTES_MAX);
    while (out->scans && !draft_is_full(&draft))
        draft_scan(registers, out, &draft);
    while (out->position >= registers->changes.first && out->position < ripe &&
           !draft_is_full(&draft))
        draft_change(registers, out, &draft);
    later = list_left(out, ripe);
    if (draft.listed == 0 && later == 0 && !out->has_more)
        return;
    out->number = registers_new_number(registers);
    out->list = draft_finish(&draft, out->number, later);
    out->listed = draft.listed;
    out->has_more = later > 0 || out->list == NULL;
    out->sendings = 0;
    out->due_ns = 0;
    if (out->list == NULL)
        peer_begin_scan(registers, out);
}

/* --- notes --- */

static struct decree_value *note_with_number(enum catch_up_note_type type, uint64_t number)
{
    uint8_t bytes[HEAD_BYTES_MAX];
    struct writer writer;

    writer_init(&writer, bytes, sizeof(bytes));
    write_varint(&writer, CATCH_UP_NOTE);
    write_varint(&writer, type);
    write_varint(&writer, number);
    return decree_value_copy(bytes, (uint32_t)(writer.at - bytes));
}

/* Returns the message that is due because of catch_up_ask(), or NULL if none is due. The message is
 * either this node's request for a confirmation, or its answer to the peer's request. A node that
 * may have lost records does not answer. */
static struct decree_value *note_of_confirmation(const struct decree_registers *registers,
                                                 struct catch_up_peer *peer)
{
    const struct catch_up *catch_up = &registers->catch_up;
    struct catch_up_outgoing *out = &peer->out;

    if (out->owes_answer && out->list == NULL && !out->scans &&
        out->position >= out->question_position && !registers->acceptor.needs_repair) {
        out->owes_answer = false;
        return note_with_number(CATCH_UP_HAVE, out->question);
    }
    if (peer->in.answered >= catch_up->question || registers->now_ns < peer->in.ask_ns ||
        registers->now_ns >= catch_up->asks_until_ns)
        return NULL;
    peer->in.ask_ns = registers->now_ns + registers->retry_after_ns;
    return note_with_number(CATCH_UP_ASK, catch_up->question);
}

struct decree_value *catch_up_next_note(struct decree_registers *registers, decree_node_id to,
                                        uint64_t run)
{
    struct catch_up_peer *peer = peer_of(registers, to, run);
    struct catch_up_outgoing *out;
    struct decree_value *note;

    if (peer == NULL)
        return NULL;
    if (peer->in.owes_done) {
        peer->in.owes_done = false;
        return note_with_number(CATCH_UP_DONE, peer->in.number);
    }
    note = note_of_confirmation(registers, peer);
    if (note != NULL)
        return note;
    out = &peer->out;
    if (!out->scans && out->position < registers->changes.first)
        peer_begin_scan(registers, out);
    if (out->list == NULL && !out->has_more)
        out->since_ns = registers->now_ns;
    if (out->list == NULL && (out->has_more || list_left(out, registers->catch_up.ripe) > 0))
        list_make(registers, out);
    if (out->list == NULL || out->due_ns > registers->now_ns)
        return NULL;
    out->due_ns = registers->now_ns +
                  backoff_next_ns(registers->retry_after_ns, &out->sendings, LIST_DOUBLINGS_MAX);
    return decree_value_ref(out->list);
}

static void note_on_done(struct decree_registers *registers, struct catch_up_outgoing *out,
                         struct reader *reader)
{
    if (read_varint(reader) != out->number || !reader_done(reader) || out->list == NULL)
        return;
    decree_value_unref(out->list);
    out->list = NULL;
    registers->catch_up.has_notes |= out->has_more || out->owes_answer;
}

static void note_on_ask(struct decree_registers *registers, struct catch_up_outgoing *out,
                        struct reader *reader)
{
    uint64_t question = read_varint(reader);

    if (!reader_done(reader) || question < out->question)
        return;
    if (question > out->question)
        out->question_position = registers->changes.end;
    out->question = question;
    out->owes_answer = registers->catch_up.has_notes = true;
}

static void note_on_have(const struct catch_up *catch_up, struct catch_up_incoming *in,
                         struct reader *reader)
{
    uint64_t question = read_varint(reader);

    if (reader_done(reader) && question <= catch_up->question && question > in->answered)
        in->answered = question;
}

void catch_up_on_note(struct decree_registers *registers, decree_node_id from, uint64_t run,
                      const struct decree_value *note, uint64_t now_ns)
{
    struct catch_up_peer *peer;
    struct reader reader;
    uint64_t type;

    registers_begin_step(registers, now_ns);
    peer = peer_of(registers, from, run);
    reader_init(&reader, note->data, note->size);
    if (peer == NULL || read_varint(&reader) != CATCH_UP_NOTE)
        return;
    type = read_varint(&reader);
    if (type == CATCH_UP_LIST)
        catch_up_on_list(registers, peer, &reader);
    else if (type == CATCH_UP_DONE)
        note_on_done(registers, &peer->out, &reader);
    else if (type == CATCH_UP_ASK)
        note_on_ask(registers, &peer->out, &reader);
    else if (type == CATCH_UP_HAVE)
        note_on_have(&registers->catch_up, &peer->in, &reader);
    registers_end_step(registers);
}

/* --- confirmation --- */

uint64_t catch_up_ask(struct decree_registers *registers)
{
    struct catch_up *catch_up = &registers->catch_up;

    catch_up->question = registers_new_number(registers);
    catch_up->asks_until_ns = registers->now_ns + CATCH_UP_ASK_RETRIES * registers->retry_after_ns;
    catch_up->has_notes = true;
    for (uint32_t i = 0; i < catch_up->places; i++)
        catch_up->peers[i].in.ask_ns = 0;
    return catch_up->question;
}

bool catch_up_is_confirmed(const struct decree_registers *registers, uint64_t question)
{
    const struct membership *members = &registers->outbox.members;
    uint32_t set = registers->acceptor.needs_repair ? 0 : 1u << members->self;

    if (!registers_is_member(registers))
        return false;
    for (uint32_t i = 0; i < registers->catch_up.places; i++) {
        const struct catch_up_peer *peer = &registers->catch_up.peers[i];

        if (peer->in.answered >= question && membership_has(members, peer->id))
            set |= 1u << membership_index(members, peer->id);
    }
    return membership_is_prepare_quorum(members, set) &&
           membership_is_prepare_quorum(&registers->before, set);
}

/* --- progress --- */

static bool progress_is_old(const struct decree_registers *registers, uint64_t since_ns)
{
    return registers->now_ns - since_ns > CATCH_UP_LATE_RETRIES * registers->retry_after_ns;
}

static struct catch_up_progress progress_of_self(const struct decree_registers *registers)
{
    struct catch_up_progress progress = {.behind = 0};

    for (uint32_t i = 0; i < registers->catch_up.places; i++) {
        const struct catch_up_incoming *in = &registers->catch_up.peers[i].in;
        uint64_t behind = in->later + (in->list != NULL ? in->listed : 0);

        progress.behind = max_u64(progress.behind, behind);
        progress.is_late |= behind > 0 && progress_is_old(registers, in->since_ns);
    }
    return progress;
}

struct catch_up_progress catch_up_progress(const struct decree_registers *registers,
                                           decree_node_id member)
{
    const struct catch_up_outgoing *out;
    uint64_t behind;
    uint32_t index;

    if (member == registers->outbox.self)
        return progress_of_self(registers);
    index = peer_index(&registers->catch_up, member);
    if (index == DECREE_MEMBERS_MAX) /* no list of versions was sent to this peer yet */
        return (struct catch_up_progress){.behind = registers->cells.count};
    out = &registers->catch_up.peers[index].out;
    behind = list_left(out, registers->changes.end) + (out->list != NULL ? out->listed : 0);
    return (struct catch_up_progress){
        .behind = behind, .is_late = behind > 0 && progress_is_old(registers, out->since_ns)};
}
