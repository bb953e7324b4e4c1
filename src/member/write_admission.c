/* SPDX-License-Identifier: MIT */
/* write_admission.c -- see write_admission.h. */
#include "write_admission.h"

/* A wait is worth a report after this time. It is over if no write has asked again for as long. */
#define LASTING_WAIT_MS 2000u

/* A single write may exceed the disk's window, unless that is closed. */
static bool write_exceeds_disk_window(const struct write_facts *facts)
{
    return facts->has_disk_window &&
           facts->undecided_bytes + facts->size > facts->undecided_bytes_max &&
           (facts->undecided_bytes > 0 || facts->undecided_bytes_max == 0);
}

enum write_reason write_admit(const struct write_facts *facts)
{
    /* clang-format off */
    return facts->is_memory_full                    ? WRITE_FOR_MEMORY_FULL
         : facts->is_disk_low                       ? WRITE_FOR_DISK_LOW
         : facts->exceeds_quota                     ? WRITE_FOR_QUOTA
         : facts->meets_damage                      ? WRITE_FOR_DAMAGED
         : facts->is_queued                         ? WRITE_FOR_CLIENT_TURN
         : facts->may_exceed_quota                  ? WRITE_FOR_QUOTA_CHECK
         : write_exceeds_disk_window(facts)         ? WRITE_FOR_DISK_WINDOW
         : facts->is_ahead_of_pace                  ? WRITE_FOR_DISK_PACE
         : facts->awaits_leap                       ? WRITE_FOR_RESTORED
         : facts->is_machine_busy                   ? WRITE_FOR_APPLYING
         : facts->leads_without_room                ? WRITE_FOR_LEADER_LAGS
         : facts->awaits_version                    ? WRITE_FOR_VERSION
         : facts->is_founding                       ? WRITE_FOR_FOUNDING
         : facts->awaits_state_comparison           ? WRITE_FOR_COMPARING
         : facts->has_old_member                    ? WRITE_FOR_OLD_MEMBER
         : facts->awaits_protocol                   ? WRITE_FOR_PROTOCOL
         : facts->lacks_time                        ? WRITE_FOR_CLOCK
         : facts->is_stalled && facts->awaits_disk  ? WRITE_FOR_DISK_STUCK
         : facts->is_stalled && facts->lacks_quorum ? WRITE_FOR_NO_QUORUM
         : facts->is_stalled && facts->lacks_leader ? WRITE_FOR_NO_LEADER
         : facts->is_stalled                        ? WRITE_FOR_UNDECIDED
         : facts->is_window_full                    ? WRITE_FOR_WINDOW
                                                    : WRITE_ADMITTED;
    /* clang-format on */
}

const struct write_reason_row *write_reason_row(enum write_reason reason)
{
#define WRITE_REASON(reason, name, verdict, text) {#name, text, WRITE_##verdict},
    static const struct write_reason_row ROWS[] = {{"", "", WRITE_ADMIT},
                                                   WRITE_REASON_TABLE(WRITE_REASON)};
#undef WRITE_REASON

    return &ROWS[reason];
}

void write_tally_add(struct write_tally *tally, enum write_reason reason, uint64_t now_ms)
{
    tally->counts[reason]++;
    if (reason == WRITE_ADMITTED)
        tally->waiting = reason;
    if (write_reason_row(reason)->verdict != WRITE_WAIT)
        return;
    if (tally->waiting == WRITE_ADMITTED || now_ms - tally->last_ms > LASTING_WAIT_MS)
        tally->first_ms = now_ms;
    tally->waiting = reason;
    tally->last_ms = now_ms;
}

enum write_reason write_tally_lasting(const struct write_tally *tally, uint64_t now_ms)
{
    return tally->last_ms - tally->first_ms >= LASTING_WAIT_MS &&
                   now_ms - tally->last_ms <= LASTING_WAIT_MS
               ? tally->waiting
               : WRITE_ADMITTED;
}
