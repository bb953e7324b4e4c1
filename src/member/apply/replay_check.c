/* SPDX-License-Identifier: MIT */
/* replay_check.c -- writes and checks the notes of a machine's digest; see replay_check.h. */
#include "replay_check.h"

#include "arithmetic.h"
#include "bytes.h"
#include "compare.h"
#include "numbers.h"
#include "rollback_check.h"

#define PAUSE_FACTOR 100u
#define CREDIT_NS UINT64_C(1000000000)
#define REPLAY_CREDIT_NS (10 * CREDIT_NS)
/* A note costs about this much beside its digest. For a machine on disk it also wakes two threads. */
#define NOTE_COST_NS UINT64_C(5000)
#define DISK_NOTE_COST_NS UINT64_C(40000)
/* A comparison gets a digest only if its period has room for this many pauses. All periods together
 * then use half of the budget. */
#define PAUSES_PER_PERIOD 4u

void replay_check_set(struct replay_check *check, const struct engine_checks *checks)
{
    check->checks = checks->clock_ns != NULL ? *checks : (struct engine_checks){.digest = NULL};
    check->digested = check->noted = check->digest = 0;
    if (replay_check_is_on(check) && check->awaited.kind != checks->kind)
        check->awaited.slot = 0;
}

/* Returns the last slot after which the machine is known to have its present state. */
static decree_slot replay_check_slot(const struct replay_check *check)
{
    return check->is_on_disk ? check->changed : max_u64(check->changed, check->view->applied);
}

/* ---- checking ---- */

struct digest_note digest_note_read(const struct decree_record *record)
{
    const struct decree_value *value = record->pvalue.command.value;
    struct digest_note note = {.slot = 0};
    struct reader reader;

    if (record->type != DECREE_RECORD_BOOT || value == NULL)
        return note;
    reader_init(&reader, value->data, value->size);
    if (read_varint(&reader) != MEMO_DIGEST)
        return note;
    note.slot = read_varint(&reader);
    note.kind = read_varint(&reader);
    note.digest = read_u64(&reader);
    return reader.failed ? (struct digest_note){.slot = 0} : note;
}

bool replay_check_restore(struct replay_check *check, const struct decree_record *record)
{
    struct digest_note note = digest_note_read(record);

    if (note.slot == 0 || note.slot < check->awaited.slot ||
        (replay_check_is_on(check) && note.kind != check->checks.kind))
        return false;
    check->awaited = note;
    check->digested = 0;
    return true;
}

bool replay_check_is_at_note(const struct replay_check *check)
{
    return check->changed != 0 && check->changed <= check->awaited.slot &&
           check->awaited.slot <= replay_check_slot(check);
}

bool replay_check_is_due(const struct replay_check *check)
{
    return replay_check_is_at_note(check) && replay_check_is_on(check) &&
           check->digested != check->changed;
}

struct machine_trouble replay_check_trouble(const struct replay_check *check)
{
    return (struct machine_trouble){.kind = check->is_on_disk ? MACHINE_FILES_DIFFER
                                                              : MACHINE_REPLAY_DIFFERS,
                                    .error = DECREE_VERSION,
                                    .slot = check->awaited.slot};
}

uint64_t replay_check_take_unchecked(struct replay_check *check)
{
    uint64_t count = check->unchecked_decisions + check->unchecked_votes;

    if (count == 0 || !replay_check_is_on(check) || replay_check_is_due(check) || check->has_failed)
        return 0;
    check->unchecked_decisions = check->unchecked_votes = 0;
    return count;
}

/* ---- missed slots ---- */

static bool replay_check_is_unproven(const struct replay_check *check)
{
    return replay_check_is_on(check) && !check->compare->is_proven &&
           check->confirmed < check->changed &&
           (check->compare->stage < PROOF_ASKS || check->confirmed < check->compare->missed);
}

bool replay_check_is_suspect(const struct replay_check *check)
{
    return replay_check_is_unproven(check) && compare_is_contradicted(check->compare);
}

int replay_check_serve(struct replay_check *check)
{
    if (replay_check_is_suspect(check))
        return DECREE_LOST;
    if (replay_check_is_on(check))
        check->compare->is_proven = true;
    return 0;
}

/* ---- digests, and their budget ---- */

static bool replay_check_is_free(const struct replay_check *check)
{
    const struct view *view = check->view;

    return view->is_started && check->digested != check->changed &&
           (check->is_closing || view->now_ns - check->changed_ns >= view->election_ns / 2);
}

static bool replay_check_has_credit(const struct replay_check *check, uint64_t credit_ns)
{
    return check->paid_ns <= check->view->now_ns + credit_ns || replay_check_is_free(check);
}

bool replay_check_reads_ahead(const struct replay_check *check)
{
    return !replay_check_has_credit(check, REPLAY_CREDIT_NS);
}

bool replay_check_wants_digest(const struct replay_check *check)
{
    return replay_check_is_due(check) ||
           (replay_check_owes_note(check) && check->digested != check->changed &&
            replay_check_has_credit(check, CREDIT_NS));
}

bool replay_check_affords(const struct replay_check *check, uint64_t period_ns)
{
    uint64_t least_ns = PAUSES_PER_PERIOD * check->pause_ns;

    if (replay_check_is_on(check) && check->compare->is_urgent)
        return true;
    if (period_ns >= least_ns)
        return replay_check_has_credit(check, 2 * CREDIT_NS + check->pause_ns);
    return replay_check_is_free(check) || check->paid_ns + least_ns <= check->view->now_ns;
}

struct timed_digest timed_digest_take(const struct engine_checks *checks)
{
    uint64_t began_ns = checks->clock_ns != NULL ? checks->clock_ns(checks->context) : 0;
    struct timed_digest taken = {.digest = checks->digest(checks->context)};

    if (checks->clock_ns != NULL)
        taken.duration_ns = checks->clock_ns(checks->context) - began_ns;
    return taken;
}

/* Of two successive durations the shorter one counts, because the thread may have lost its processor
 * during the other. */
static void replay_check_pay(struct replay_check *check, struct timed_digest taken)
{
    uint64_t cost_ns = min_u64(taken.duration_ns, check->duration_ns) +
                       (check->is_on_disk ? DISK_NOTE_COST_NS : NOTE_COST_NS);
    uint64_t pause_ns = cost_ns * PAUSE_FACTOR * (check->sharers + 1);

    if (!replay_check_is_free(check) && !check->compare->is_urgent)
        check->paid_ns = max_u64(check->paid_ns, check->view->now_ns) + pause_ns;
    /* A machine may answer at once if it has no digest, or has kept that of an unchanged state. */
    if (taken.duration_ns < check->duration_ns &&
        (taken.digest == 0 || check->digested == check->changed))
        taken.duration_ns = check->duration_ns;
    else
        check->pause_ns = pause_ns;
    check->duration_ns = taken.duration_ns;
}

void replay_check_on_digest(struct replay_check *check, struct timed_digest taken)
{
    replay_check_pay(check, taken);
    check->digested = check->changed;
    check->digest = taken.digest;
    check->compare->lacks_digest = taken.digest == 0;
    if (taken.digest == 0 || check->has_failed || !replay_check_is_at_note(check))
        return;
    check->has_failed = taken.digest != check->awaited.digest;
    if (check->has_failed)
        return;
    check->confirmed = check->awaited.slot;
    check->unchecked_decisions = 0;
    check->awaited.slot = 0;
    check->noted = check->changed;
    check->is_seen = true;
}

/* ---- writing ---- */

bool replay_check_trusts_state(const struct replay_check *check)
{
    return check->is_seen && !check->has_failed && !replay_check_is_unproven(check) &&
           (!replay_check_is_on(check) || check->awaited.slot < check->changed);
}

bool replay_check_owes_note(const struct replay_check *check)
{
    return replay_check_is_on(check) && check->is_seen && check->noted != check->changed &&
           check->awaited.slot < check->changed && !check->view->is_volatile &&
           check->view->fate == ENGINE_FATE_NONE && !replay_check_is_unproven(check) &&
           (check->digested != check->changed || check->digest != 0);
}

bool replay_check_append(struct replay_check *check, struct decree_paxos *paxos)
{
    uint8_t bytes[3 * VARINT_BYTES_MAX + 8];
    struct decree_value *value;
    struct writer writer;

    /* A peer's state gets no note until the log has its slot, which a recovery could still reuse. */
    if (check->digested != check->changed || check->changed > check->view->applied ||
        !replay_check_owes_note(check))
        return false;
    writer_init(&writer, bytes, sizeof(bytes));
    write_varint(&writer, MEMO_DIGEST);
    write_varint(&writer, replay_check_slot(check));
    write_varint(&writer, check->checks.kind);
    write_u64(&writer, check->digest);
    assert(!writer.failed);
    if ((value = decree_value_copy(bytes, (uint32_t)(writer.at - bytes))) == NULL)
        return false;
    if (paxos_append_memo(paxos, value))
        check->noted = check->changed;
    decree_value_unref(value);
    return true;
}

void replay_check_on_checkpoint(struct replay_check *check)
{
    check->noted = 0;
}
