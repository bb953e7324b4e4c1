/* SPDX-License-Identifier: MIT */
/* catch_up_fetch.c -- works through the lists of peers, one at a time; see catch_up.h.
 *
 * The first pass over a list gets the versions that this node lacks. The second pass applies the
 * list's compactions. They must come second, because a node drops versions only below one that
 * it knows to be chosen.
 */
#include <assert.h>

#include "ballot.h"
#include "operation.h"

/* --- lists --- */

static bool list_read_stretch(struct reader *reader, struct catch_up_stretch *stretch)
{
    uint64_t size = read_varint(reader), node;

    if (size == 0 || size > DECREE_REGISTER_KEY_BYTES_MAX)
        return false;
    stretch->key = (struct decree_register_key){read_bytes(reader, (size_t)size), (uint32_t)size};
    stretch->forgotten = read_varint(reader);
    stretch->version = read_varint(reader);
    stretch->count = read_varint(reader);
    stretch->chosen_in.round = read_varint(reader);
    node = read_varint(reader);
    stretch->chosen_in.node = (uint32_t)node;
    return !reader->failed && node <= UINT32_MAX && stretch->version > 0 &&
           stretch->version <= REGISTER_VERSION_SANE_MAX &&
           stretch->count <= CATCH_UP_LIST_VERSIONS_MAX;
}

/* Counts the versions in the rest of a list. Returns false if it is invalid. */
static bool list_count(struct reader reader, uint64_t *ret_listed)
{
    struct catch_up_stretch stretch;
    uint64_t listed = 0;

    while (!reader_done(&reader)) {
        if (!list_read_stretch(&reader, &stretch))
            return false;
        listed += stretch.count;
    }
    *ret_listed = listed;
    return listed <= CATCH_UP_LIST_VERSIONS_MAX;
}

static uint32_t list_bit(const struct catch_up *catch_up, const struct catch_up_peer *peer)
{
    return 1u << (uint32_t)(peer - catch_up->peers);
}

void catch_up_on_list(struct decree_registers *registers, struct catch_up_peer *peer,
                      struct reader *reader)
{
    struct catch_up *catch_up = &registers->catch_up;
    struct catch_up_incoming *in = &peer->in;
    uint64_t number = read_varint(reader), later = read_varint(reader), listed;

    if (reader->failed || in->list != NULL || number < in->number || later > UINT64_MAX / 2 ||
        !list_count(*reader, &listed))
        return;
    if (number == in->number) {
        in->owes_done = catch_up->has_notes = true;
        return;
    }
    in->list = decree_value_copy(reader->at, (uint32_t)reader_left(reader));
    if (in->list == NULL)
        return;
    if (in->later == 0)
        in->since_ns = registers->now_ns;
    in->number = number;
    in->listed = listed;
    in->later = later;
    in->owes_done = false;
    catch_up->waiting |= list_bit(catch_up, peer);
}

/* Drops the list of versions that the peer has sent. Reads that have already begun for those
 * versions are not stopped. */
void catch_up_drop_list(struct catch_up *catch_up, struct catch_up_peer *peer)
{
    decree_value_unref(peer->in.list);
    peer->in.list = NULL;
    catch_up->waiting &= ~list_bit(catch_up, peer);
    if (catch_up->peer == peer)
        catch_up->peer = NULL;
}

void catch_up_release(struct catch_up *catch_up)
{
    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++) {
        decree_value_unref(catch_up->peers[i].out.list);
        catch_up_drop_list(catch_up, &catch_up->peers[i]);
    }
}

/* --- fetches --- */

/* Returns true if the version needs no get, because it is compacted or known to be chosen. A
 * chosen deletion still needs one while older versions remain, because the get drops them; see
 * DELETION in round.h. */
static bool fetch_is_needless(const struct cell *cell, uint64_t version)
{
    const struct cell_version *known = cell_find(cell, version);

    return version < cell->first ||
           (known != NULL && known->decided &&
            (version == cell->first || !mark_is(known->mark, MARK_DELETION)));
}

static void catch_up_on_outcome(struct decree_registers *registers, struct operation *operation,
                                enum round_outcome outcome)
{
    if (outcome == ROUND_CHOSEN)
        resolve_learn(registers, operation);
    if (outcome == ROUND_NOTHING || outcome == ROUND_COMPACTED ||
        fetch_is_needless(operation->cell, operation->version)) {
        assert(registers->catch_up.fetch_count > 0);
        registers->catch_up.fetch_count--;
        registers->open--;
        operation_free(registers, operation);
    } else if (outcome == ROUND_RESUMED) {
        get_begin(registers, operation);
    } else {
        round_pause(registers, &operation->round);
    }
}

static const struct operation_rules fetch_rules = {.begin = get_begin,
                                                   .on_outcome = catch_up_on_outcome};

/* Starts a get for a listed version, if this node needs one. If the list names the ballot in
 * which the version was chosen, the acceptor is told first. That often makes the get needless,
 * because this node has the vote and lacks only the decision. Errors: NOMEM. */
static int fetch_version(struct decree_registers *registers, struct cell *cell, uint64_t version,
                         struct decree_ballot chosen_in)
{
    struct decree_register_message decided = {.type = DECREE_REGISTER_DECIDED,
                                              .from = registers->catch_up.peer->id,
                                              .to = registers->outbox.self,
                                              .version = version,
                                              .ballot = chosen_in};
    struct operation *operation;

    assert(registers->catch_up.fetch_count < CATCH_UP_FETCHES_MAX);
    assert(!registers->catch_up.compacts);
    if (!ballot_is_bottom(chosen_in) &&
        register_acceptor_on_message(&registers->acceptor, cell, &decided) != 0)
        return DECREE_NOMEM;
    if (fetch_is_needless(cell, version))
        return 0;
    operation = operation_add_resolution(registers, cell, version, NULL, &fetch_rules);
    if (operation == NULL)
        return DECREE_NOMEM;
    registers->catch_up.fetch_count++;
    registers->catch_up.has_fetched = true;
    get_begin(registers, operation);
    return 0;
}

/* Fetches a range of versions of one key, or compacts that key in the second pass over the list.
 * Errors: FULL if fetches must end first; NOMEM. */
static int fetch_stretch(struct decree_registers *registers, struct cell *cell,
                         const struct catch_up_stretch *stretch)
{
    struct catch_up *catch_up = &registers->catch_up;

    if (catch_up->compacts)
        return stretch->forgotten > cell->first
                   ? register_acceptor_compact(&registers->acceptor, cell, stretch->forgotten)
                   : 0;
    for (; catch_up->passed < stretch->count; catch_up->passed++) {
        if (catch_up->fetch_count == CATCH_UP_FETCHES_MAX)
            return DECREE_FULL;
        if (!register_outbox_reserve(&registers->outbox) ||
            fetch_version(registers, cell, stretch->version + catch_up->passed,
                          stretch->chosen_in) != 0)
            return DECREE_NOMEM;
    }
    return 0;
}

/* Continues to process a peer's list of versions, up to its end. Errors: as fetch_stretch(). */
static int fetch_pass(struct decree_registers *registers)
{
    struct catch_up *catch_up = &registers->catch_up;
    const struct decree_value *list = catch_up->peer->in.list;

    while (catch_up->at < list->size) {
        struct catch_up_stretch stretch;
        struct reader reader;
        struct cell *cell;
        int error;

        reader_init(&reader, list->data + catch_up->at, list->size - catch_up->at);
        cell = list_read_stretch(&reader, &stretch) && register_outbox_reserve(&registers->outbox)
                   ? registers_cell(registers, stretch.key)
                   : NULL;
        if (cell == NULL)
            return DECREE_NOMEM; /* the list is valid, so memory has run out */
        error = fetch_stretch(registers, cell, &stretch);
        registers_tidy_cell(registers, cell);
        if (error != 0)
            return error;
        catch_up->at = list->size - reader_left(&reader);
        catch_up->passed = 0;
    }
    return 0;
}

/* --- the work on a list --- */

/* Begins to process the list of the next waiting peer. The peers take turns. */
static void fetch_begin_list(struct catch_up *catch_up)
{
    assert(catch_up->waiting != 0);
    do
        catch_up->turn = (catch_up->turn + 1) % DECREE_MEMBERS_MAX;
    while ((catch_up->waiting >> catch_up->turn & 1) == 0);
    catch_up->waiting &= ~(1u << catch_up->turn);
    catch_up->peer = &catch_up->peers[catch_up->turn];
    catch_up->at = 0;
    catch_up->passed = catch_up->record = 0;
    catch_up->compacts = catch_up->has_fetched = false;
}

static bool fetch_has_passed(const struct catch_up *catch_up)
{
    return catch_up->at == catch_up->peer->in.list->size;
}

uint64_t catch_up_fetch_at(const struct decree_registers *registers)
{
    const struct catch_up *catch_up = &registers->catch_up;
    bool waits = catch_up->peer == NULL
                     ? catch_up->waiting == 0
                     : registers->outbox.persisted < catch_up->record ||
                           catch_up->fetch_count >=
                               (fetch_has_passed(catch_up) ? 1 : CATCH_UP_FETCHES_MAX);

    if (waits)
        return UINT64_MAX;
    return catch_up->due_ns > registers->now_ns ? catch_up->due_ns : registers->now_ns;
}

static void fetch_end_pass(struct decree_registers *registers)
{
    struct catch_up *catch_up = &registers->catch_up;

    if (catch_up->compacts) {
        catch_up->peer->in.owes_done = catch_up->has_notes = true;
        catch_up_drop_list(catch_up, catch_up->peer);
        return;
    }
    catch_up->compacts = true;
    catch_up->at = 0;
    if (catch_up->has_fetched)
        catch_up->record = registers->outbox.wanted = registers->outbox.appended;
}

bool catch_up_fetch(struct decree_registers *registers)
{
    struct catch_up *catch_up = &registers->catch_up;
    bool has_worked = false;

    while (catch_up_fetch_at(registers) <= registers->now_ns) {
        has_worked = true;
        if (catch_up->peer == NULL)
            fetch_begin_list(catch_up);
        else if (fetch_has_passed(catch_up))
            fetch_end_pass(registers);
        else if (!register_outbox_has_room(&registers->outbox) ||
                 fetch_pass(registers) == DECREE_NOMEM)
            catch_up->due_ns = registers->now_ns + registers->retry_after_ns;
    }
    return has_worked;
}
