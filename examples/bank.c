/* SPDX-License-Identifier: MIT */
/* bank.c -- two releases of a replicated bank, for a rolling upgrade and the way back (decree/machine.h).
 *
 *     cc -DRELEASE=1 -o bank1 bank.c $(pkg-config --cflags --libs decree)       and likewise with RELEASE=2
 *     ./bank1 n1 n1=127.0.0.1:7001,n2=127.0.0.1:7002,n3=127.0.0.1:7003
 *
 * It reads lines: "deposit TO EUROS", "transfer FROM TO EUROS" and "show"; release 2 also "switch" and "save".
 * Release 1 counts in euros, and knows nothing of versions. Release 2 adds version 2, which counts in cents, and pays a
 * fee of 50 cents for each transfer to account 0.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#if RELEASE >= 2
#include <decree/machine.h>
#else
#include <decree/node.h>
#endif

#define ACCOUNTS 4
/* All releases must have the same limit, or they would apply commands differently. */
#ifndef EUROS_MAX
#define EUROS_MAX 1000000
#endif
#define FEE_CENTS 50
#define TIMEOUT_MS 30000
#define SWITCH_TIMEOUT_MS 2000

struct bank {
    int64_t balances[ACCOUNTS]; /* this is the state that is saved */
    uint32_t version;           /* the version in force, which the node passes to bank_enter() */
};

/* ---- the machine ---- */

/* Returns true if the line is `word`, followed by `count` numbers up to EUROS_MAX. */
static bool parse(const char *line, const char *word, unsigned long *numbers, int count)
{
    if (strncmp(line, word, strlen(word)) != 0)
        return false;
    line += strlen(word);
    for (int i = 0; i < count; i++) {
        char *end;

        numbers[i] = strtoul(line, &end, 10);
        if (end == line || numbers[i] > EUROS_MAX)
            return false;
        line = end;
    }
    return *line == '\0';
}

/* Applies a deposit or a transfer. Returns NULL, or the reason for a refusal. */
static void *bank_apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct bank *bank = context;
    unsigned long numbers[3] = {0}, from, to;
    char line[64];
    int64_t amount, fee = 0;
    bool is_transfer;

    (void)slot;
    snprintf(line, sizeof(line), "%.*s", (int)size, (const char *)data);
    is_transfer = parse(line, "transfer", numbers, 3);
    if (!is_transfer && !parse(line, "deposit", numbers + 1, 2))
        return "invalid command";
    from = numbers[0];
    to = numbers[1];
    amount = (int64_t)numbers[2];
    if (from >= ACCOUNTS || to >= ACCOUNTS)
        return "no such account";
#if RELEASE >= 2
    /* Version 1's rule must stay: it applies until the switch, and when old commands are
     * replayed. */
    if (bank->version >= 2) {
        amount *= 100;
        fee = FEE_CENTS;
    }
#endif
    if (is_transfer) {
        if (bank->balances[from] < amount + fee)
            return "not enough money";
        bank->balances[from] -= amount + fee;
        bank->balances[0] += fee;
    }
    bank->balances[to] += amount;
    return NULL;
}

static int bank_save(void *context, void **ret_data, size_t *ret_size)
{
    struct bank *bank = context;

    *ret_size = sizeof(bank->balances);
    *ret_data = malloc(*ret_size);
    if (*ret_data == NULL)
        return DECREE_NOMEM;
    memcpy(*ret_data, bank->balances, *ret_size);
    return 0;
}

static int bank_load(void *context, const void *data, size_t size)
{
    struct bank *bank = context;

    if (size != sizeof(bank->balances))
        return DECREE_CORRUPT;
    memcpy(bank->balances, data, size);
    return 0;
}

/* With a digest, the node checks each replay, and compares its state with its peers. */
#if RELEASE >= 2
static void bank_enter(void *context, uint32_t version)
{
    ((struct bank *)context)->version = version;
}

static int bank_convert(void *context, uint32_t from, uint32_t to,
                        const struct decree_position *position)
{
    struct bank *bank = context;

    (void)position; /* Only a machine on disk must store the position. */
    if (from < 2 && to >= 2)
        for (int i = 0; i < ACCOUNTS; i++)
            bank->balances[i] *= 100;
    return 0;
}

static const struct decree_machine_versions bank_versions = {
    .oldest = 1,
    .newest = 2,
    .enter = bank_enter,
    .convert = bank_convert,
};
#endif

/* ---- the shell ---- */

static void print_result(void *argument, void *result)
{
    (void)argument;
    puts(result == NULL ? "ok" : (const char *)result);
}

static void print_balances(void *argument, void *state)
{
    const struct bank *bank = state;

    (void)argument;
    for (int i = 0; i < ACCOUNTS; i++)
        printf("%" PRId64 " ", bank->balances[i]);
    puts(bank->version >= 2 ? "cents" : "euros");
}

static void run_line(struct decree_node *node, const char *line)
{
    const char *fate_text;
    char *why = NULL;
    int error;

    if (strcmp(line, "show") == 0) {
        error = decree_node_read_wait(node, TIMEOUT_MS, print_balances, NULL);
#if RELEASE >= 2
    } else if (strcmp(line, "switch") == 0 || strcmp(line, "save") == 0) {
        error = strcmp(line, "save") == 0
                    ? decree_node_save_wait(node, TIMEOUT_MS, &why)
                    : decree_node_switch_wait(node, 2, SWITCH_TIMEOUT_MS, &why);
        if (error == 0)
            puts("ok");
#endif
    } else {
        error = decree_node_propose_wait(node, line, strlen(line), TIMEOUT_MS, print_result, NULL);
    }
    if (error != 0 && why == NULL && decree_node_fate(node, NULL, &fate_text) != 0)
        puts(fate_text);
    else if (error != 0)
        puts(why != NULL ? why : decree_error_text(error));
    free(why);
    fflush(stdout);
}

int main(int argc, char **argv)
{
    struct bank bank = {.version = 1};
    char data_dir[80], line[64], *why = NULL;
    struct decree_node *node;
    struct decree_node_options options = {
        .name = argc == 3 ? argv[1] : "n1",
        .cluster = argc == 3 ? argv[2] : "n1",
        .data_dir = data_dir,
        .machine = {.context = &bank,
                    .apply = bank_apply,
                    .save = bank_save,
                    .load = bank_load,
                    .digest_saved_bytes = true},
    };

#if RELEASE >= 2
    options.machine.versions = bank_versions;
#endif
    snprintf(data_dir, sizeof(data_dir), "bank-%s", options.name);
    if (decree_node_open(&node, &options, &why) != 0) {
        fprintf(stderr, "bank: %s\n", why);
        free(why);
        return 1;
    }
    while (fgets(line, sizeof(line), stdin) != NULL) {
        line[strcspn(line, "\n")] = '\0';
        run_line(node, line);
    }
    decree_node_close(node);
    return 0;
}
