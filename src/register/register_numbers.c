/* SPDX-License-Identifier: MIT */
/* register_numbers.c -- keeps the registers from reusing a number or a ballot; see
 * register_numbers.h. */
#include "register_numbers.h"

#include <assert.h>

#include "registers_core.h"

/* Each incarnation has a range of numbers for requests. The next incarnation is recorded when only
 * this many numbers are left, which is enough for days under full load. */
#define NUMBERS_AHEAD (UINT64_C(1) << 36)
#define LATE_ROUNDS (UINT64_C(1) << 62)
#define LATE_BITS 16u
#define MASKED_INCARNATION_BITS 7u

uint64_t registers_append_boot(struct decree_registers *registers)
{
    struct register_record record = {.kind = REGISTER_BOOT,
                                     .incarnation = registers_incarnation(registers)};
    struct decree_value *bytes = register_record_encode(&record);

    return bytes == NULL ? 0 : register_outbox_record(&registers->outbox, bytes);
}

void registers_extend_numbers(struct decree_registers *registers)
{
    uint64_t record;

    if ((registers->round_serial + NUMBERS_AHEAD) >> NUMBER_SERIAL_BITS <=
            registers->incarnations_added ||
        !register_outbox_reserve(&registers->outbox))
        return;
    registers->incarnations_added++;
    record = registers_append_boot(registers);
    if (record == 0)
        registers->incarnations_added--;
    else
        registers->outbox.wanted = record;
}

static uint64_t registers_ballot_bits(const struct decree_registers *registers)
{
    if (registers->ballot_mask == 0)
        return registers->incarnation;
    return UINT64_C(1) << (INCARNATION_BITS - 1) |
           registers->ballot_mask << MASKED_INCARNATION_BITS |
           registers->incarnation % (1u << MASKED_INCARNATION_BITS);
}

uint64_t registers_next_round(const struct decree_registers *registers, uint64_t above)
{
    uint64_t step = UINT64_C(1) << (above < LATE_ROUNDS ? INCARNATION_BITS : LATE_BITS);

    return above - above % step + step + registers_ballot_bits(registers) % step;
}

void registers_skip_numbers(struct decree_registers *registers, uint64_t sequences,
                            uint64_t requests)
{
    assert(!registers->started);
    assert(sequences >> (MARK_KIND_SHIFT - 1) == 0);
    assert(requests >> NUMBER_SERIAL_BITS == 0);
    registers->sequence = sequences;
    registers->round_serial = requests;
}

void registers_mask_ballots(struct decree_registers *registers, uint64_t mask)
{
    assert(mask <= UINT16_MAX);
    registers->ballot_mask = mask;
}

uint64_t registers_incarnation(const struct decree_registers *registers)
{
    return registers->incarnations_added + registers->incarnation;
}
