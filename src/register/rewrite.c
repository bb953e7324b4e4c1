/* SPDX-License-Identifier: MIT */
/* rewrite.c -- appends the state of all keys to the journal again, so that the journal's beginning
 * can be deleted.
 *
 * A rewrite uses the ordinary kinds of records, and each states what is true when it is appended.
 * Replayed after the old records, the new ones change nothing, so a crash during a rewrite does no
 * harm. Without the old records, the new ones are enough. They are:
 *
 *     for the node    its incarnation, and its fence
 *     for each key    the promise for every version
 *                     the latest chosen version, as a `learned` record
 *                     the first version that is not compacted
 *                     each other version: its value, as `learned` if it is chosen, else as a vote;
 *                     and its own promise, if that is higher
 *
 * The keys are written in slices, newest first. A slice waits until the one before is durable, so
 * new promises and votes never wait in the journal behind a whole rewrite. A key that is added
 * meanwhile needs no rewrite. A key that changes meanwhile may get new records before it is
 * rewritten. These may refer to records that are deleted later; see was_cut in register_acceptor.h.
 * Versions that are appended while their key is rewritten have only new records, and are left out.
 * So a rewrite ends even if clients write faster than it does.
 *
 * Versions that were dropped because of keep_versions have no record of that, so the rewrite records
 * them as compacted. Otherwise they would come back after a restart without their votes, and the
 * acceptor could vote a second time. For the same reason, if more versions are dropped while their
 * key is rewritten, the compaction is appended again at the end of that key.
 */
#include <assert.h>

#include "ballot.h"
#include "register_members.h"
#include "registers_core.h"

/* The state is appended in slices. A slice ends after this many bytes or records, which limits how
 * long a new vote waits behind it in the journal. */
#define SLICE_BYTES (UINT64_C(256) << 10)
#define SLICE_RECORDS 512u

static bool rewrite_vote(struct decree_registers *registers, const struct cell *cell,
                         const struct cell_version *version)
{
    struct register_record record = register_record_of(
        cell, version->decided ? REGISTER_LEARNED : REGISTER_LATE_VOTE, version->version,
        version->voted);

    if (version->value == NULL)
        return true;
    record.mark = version->mark;
    record.value = version->value->data;
    record.value_size = version->value->size;
    return registers_append(registers, &record);
}

static bool rewrite_version(struct decree_registers *registers, const struct cell *cell,
                            const struct cell_version *version)
{
    struct register_record promise = register_record_of(cell, REGISTER_PROMISE, version->version,
                                                        version->promised);

    assert(registers->rewrite.begun && registers->rewrite.cell == cell);
    if (version->version != registers->rewrite.chosen && !rewrite_vote(registers, cell, version))
        return false;
    return ballot_compare(version->promised, version->voted) <= 0 ||
           registers_append(registers, &promise);
}

/* Appends the records about the key as a whole: its promise, its latest chosen version, and its
 * compaction. The chosen version is needed because a compaction is valid only below a chosen
 * version. */
static bool rewrite_cell(struct decree_registers *registers, const struct cell *cell)
{
    struct register_record promise = register_record_of(cell, REGISTER_PROMISE, 0, cell->promised);
    struct register_record compact = register_record_of(cell, REGISTER_COMPACT, cell->first,
                                                        (struct decree_ballot){0});
    struct register_record wanted = register_record_of(cell, REGISTER_COMPACT, cell->first_wanted,
                                                       (struct decree_ballot){0});

    if (registers->acceptor.needs_repair && cell->first_wanted > cell->first &&
        !registers_append(registers, &wanted))
        return false;
    if (!ballot_is_bottom(cell->promised) && !registers_append(registers, &promise))
        return false;
    if (cell->chosen != 0 && !rewrite_vote(registers, cell, cell_find(cell, cell->chosen)))
        return false;
    return cell->first == 1 || registers_append(registers, &compact);
}

/* Works like rewrite_cell(), and notes that the key's compaction has a record. */
static bool rewrite_key(struct decree_registers *registers, struct cell *cell)
{
    assert(cell->forgotten <= cell->first);
    assert(cell->first == 1 || cell->first <= cell->chosen);
    if (!rewrite_cell(registers, cell))
        return false;
    /* No answer may report the compaction before its record is durable. */
    if (cell->forgotten != cell->first)
        cell->record = registers->outbox.appended;
    cell->forgotten = cell->first;
    return true;
}

/* Appends the next part of the present key, or moves on to the next key. Returns false if memory runs
 * out. */
static bool rewrite_next(struct decree_registers *registers)
{
    struct rewrite *rewrite = &registers->rewrite;
    struct cell *cell = rewrite->cell;
    const struct cell_version *version;

    if (!rewrite->begun) {
        if (!rewrite_key(registers, cell))
            return false;
        version = cell_below(cell, UINT64_MAX);
        rewrite->last = version == NULL ? 0 : version->version;
        rewrite->chosen = cell->chosen;
        rewrite->first = cell->first;
        rewrite->begun = true;
        return true;
    }
    version = cell_from(cell, rewrite->version);
    if (version == NULL || version->version > rewrite->last) {
        if (cell->first != rewrite->first && !rewrite_key(registers, cell))
            return false;
        *rewrite = (struct rewrite){.cell = cell->next};
        return true;
    }
    if (!rewrite_version(registers, cell, version))
        return false;
    rewrite->version = version->version + 1;
    return true;
}

void rewrite_some(struct decree_registers *registers)
{
    struct register_outbox *outbox = &registers->outbox;
    uint64_t bytes_max = outbox->appended_bytes + SLICE_BYTES;
    uint64_t last = outbox->appended + SLICE_RECORDS;

    if (registers->rewrite.cell == NULL || outbox->persisted < registers->rewritten)
        return;
    while (registers->rewrite.cell != NULL && outbox->appended < last &&
           outbox->appended_bytes < bytes_max && register_outbox_reserve(outbox))
        if (!rewrite_next(registers))
            break;
    registers->rewritten = outbox->appended;
}

int rewrite_begin(struct decree_registers *registers)
{
    if (registers_append_boot(registers) == 0 ||
        (registers->fence != 0 && !registers_append_fence(registers)))
        return DECREE_NOMEM;
    registers->rewrite = (struct rewrite){.cell = registers->newest_cell};
    return 0;
}

uint64_t registers_kept_bytes(const struct decree_registers *registers)
{
    return registers->kept_bytes;
}

bool decree_registers_is_rewriting(const struct decree_registers *registers)
{
    return registers->rewrite.cell != NULL;
}

/* Asks for a sync of the state that was salvaged from a damaged journal. That state reaches the new
 * journal through a rewrite, which the START event begins. A later REWRITE event may replace that
 * rewrite. When the rewrite has ended, this function stores the number of its last record in
 * registers->salvaged. */
void registers_sync_salvaged(struct decree_registers *registers)
{
    if (!registers->acceptor.needs_repair || !registers->started || registers->salvaged != 0)
        return;
    registers->outbox.wanted = registers->outbox.appended;
    if (!decree_registers_is_rewriting(registers) && registers->fence == registers->fence_recorded)
        registers->salvaged = registers->outbox.appended;
}
