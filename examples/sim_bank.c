/* SPDX-License-Identifier: MIT */
/* sim_bank.c -- a small bank, tested in a simulated cluster with decree/sim.h.
 *
 *     sim_bank          passes
 *     sim_bank self     a transfer to the same account makes money: the bank's own check finds it
 *     sim_bank clock    apply reads a clock
 *     sim_bank leak     a save reads the accounts while transfers change them
 *     sim_bank forget   a load forgets the number of transfers
 */
#include <decree/sim.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define ACCOUNTS 5
#define FIRST_BALANCE UINT64_C(100)

static enum { BUG_NONE, BUG_SELF, BUG_CLOCK, BUG_LEAK, BUG_FORGET, BUG_COUNT } bug;

/* ---- the machine, as decree_node_open() takes it ---- */

struct bank {
    uint64_t balances[ACCOUNTS];
    uint64_t transfers, changed_at;
};

struct bank_load {
    struct bank bank;
    size_t size;
};

enum { FROM, TO, AMOUNT, COMMAND_BYTES }; /* the bytes of a command */

/* Applies a transfer. Returns NULL if the bank refuses it. */
static void *bank_apply(void *state, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct bank *bank = state;
    struct timespec now;
    uint64_t before;

    if (size != COMMAND_BYTES || data[FROM] >= ACCOUNTS || data[TO] >= ACCOUNTS ||
        bank->balances[data[FROM]] < data[AMOUNT])
        return NULL;
    before = bank->balances[data[TO]];
    bank->balances[data[FROM]] -= data[AMOUNT];
    bank->balances[data[TO]] = (bug == BUG_SELF ? before : bank->balances[data[TO]]) + data[AMOUNT];
    bank->transfers++;
    bank->changed_at = slot;
    if (bug == BUG_CLOCK && timespec_get(&now, TIME_UTC) != 0)
        bank->changed_at = (uint64_t)now.tv_nsec;
    return bank;
}

static void *bank_save_begin(void *state)
{
    struct bank *copy = malloc(sizeof(*copy));

    if (copy != NULL)
        *copy = *(struct bank *)state;
    return copy;
}

static int bank_save_next(void *state, void *copy, uint8_t *data, size_t size, size_t *ret_size)
{
    (void)size; /* The buffer has at least 128 KiB, so the state always fits. */
    memcpy(data, bug == BUG_LEAK ? state : copy, sizeof(struct bank));
    *ret_size = sizeof(struct bank);
    return 0;
}

static void bank_free(void *context, void *bank)
{
    (void)context;
    free(bank);
}

static void *bank_load_begin(void *state)
{
    (void)state;
    return calloc(1, sizeof(struct bank_load));
}

static int bank_load_next(void *state, void *loading, const uint8_t *data, size_t size)
{
    struct bank_load *load = loading;

    (void)state;
    if (size > sizeof(load->bank) - load->size)
        return DECREE_CORRUPT;
    memcpy((uint8_t *)&load->bank + load->size, data, size);
    load->size += size;
    return 0;
}

static int bank_load_end(void *state, void *loading, bool accept)
{
    struct bank_load *load = loading;
    bool complete = load->size == sizeof(load->bank);

    if (bug == BUG_FORGET)
        load->bank.transfers = 0;
    if (accept && complete)
        *(struct bank *)state = load->bank;
    free(load);
    return accept && !complete ? DECREE_CORRUPT : 0;
}

/* ---- the test ---- */

struct ledger { /* the transfers as the clients have seen them */
    uint64_t confirmed, unknown;
};

static int test_open(void *context, struct decree_sim *sim, uint32_t node,
                     struct decree_machine *ret_machine)
{
    struct bank *bank = calloc(1, sizeof(*bank));

    (void)context, (void)sim, (void)node;
    if (bank == NULL)
        return DECREE_NOMEM;
    for (int i = 0; i < ACCOUNTS; i++)
        bank->balances[i] = FIRST_BALANCE;
    *ret_machine = (struct decree_machine){.context = bank,
                                           .apply = bank_apply,
                                           .save_begin = bank_save_begin,
                                           .save_next = bank_save_next,
                                           .save_end = bank_free,
                                           .load_begin = bank_load_begin,
                                           .load_next = bank_load_next,
                                           .load_end = bank_load_end};
    return 0;
}

static size_t test_command(void *context, struct decree_sim *sim, uint32_t client, uint8_t *data,
                           size_t size)
{
    (void)context, (void)client, (void)size;
    data[FROM] = (uint8_t)decree_sim_random(sim, ACCOUNTS);
    data[TO] = (uint8_t)decree_sim_random(sim, ACCOUNTS);
    data[AMOUNT] = (uint8_t)decree_sim_random(sim, FIRST_BALANCE);
    return COMMAND_BYTES;
}

static void test_describe(void *context, const uint8_t *data, size_t size, char *text,
                          size_t text_size)
{
    (void)context, (void)size;
    snprintf(text, text_size, "%d from %c to %c", data[AMOUNT], 'A' + data[FROM], 'A' + data[TO]);
}

static void test_check(void *context, struct decree_sim *sim, uint32_t node, decree_slot slot,
                       void *state)
{
    const struct bank *bank = state;
    uint64_t total = 0;

    (void)context, (void)node, (void)slot;
    for (int i = 0; i < ACCOUNTS; i++)
        total += bank->balances[i];
    if (total != ACCOUNTS * FIRST_BALANCE)
        decree_sim_fail(sim, "the bank has %" PRIu64 " instead of %" PRIu64, total,
                        ACCOUNTS * FIRST_BALANCE);
}

static void test_begin(void *context, struct decree_sim *sim, uint64_t seed)
{
    (void)sim, (void)seed;
    *(struct ledger *)context = (struct ledger){0};
}

static void test_done(void *context, struct decree_sim *sim,
                      const struct decree_sim_outcome *outcome)
{
    struct ledger *ledger = context;

    (void)sim;
    ledger->confirmed += outcome->result != NULL;
    ledger->unknown += outcome->error == DECREE_LOST;
}

static void test_end(void *context, struct decree_sim *sim, void *state)
{
    const struct ledger *ledger = context;
    const struct bank *bank = state;

    if (bank != NULL && (bank->transfers < ledger->confirmed ||
                         bank->transfers > ledger->confirmed + ledger->unknown))
        decree_sim_fail(sim, "%" PRIu64 " transfers, but %" PRIu64 " were confirmed",
                        bank->transfers, ledger->confirmed);
}

int main(int argc, char **argv)
{
    static const char *const bugs[BUG_COUNT] = {"none", "self", "clock", "leak", "forget"};
    struct ledger ledger;
    struct decree_sim_options options = {.context = &ledger,
                                         .open = test_open,
                                         .close = bank_free,
                                         .command = test_command,
                                         .check = test_check,
                                         .done = test_done,
                                         .begin = test_begin,
                                         .end = test_end,
                                         .describe = test_describe};
    struct decree_sim_result result;
    int error;

    while (argc > 1 && bug < BUG_COUNT && strcmp(argv[1], bugs[bug]) != 0)
        bug++;
    if (argc > 2 || bug == BUG_COUNT) {
        fprintf(stderr, "usage: sim_bank [self|clock|leak|forget]\n");
        return 2;
    }
    error = decree_sim_run(&options, &result);
    puts(result.text);
    return error != 0;
}
