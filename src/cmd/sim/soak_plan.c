/* SPDX-License-Identifier: MIT */
/* soak_plan.c -- chooses the runs of `decree sim --forever`; see soak_plan.h. */
#include "soak_plan.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "checksum.h"
#include "random_range.h"

#define MAIN_KINDS (1u << SOAK_LOG | 1u << SOAK_REGISTERS | 1u << SOAK_ETCD)
#define CHECKED_SEEDS 1000u

const char *soak_kind_name(unsigned kind)
{
    static const char *const names[SOAK_KINDS_END] = {[SOAK_LOG] = "log",
                                                      [SOAK_REGISTERS] = "registers",
                                                      [SOAK_ETCD] = "etcd",
                                                      [SOAK_WIRES] = "wires",
                                                      [SOAK_SCENARIOS] = "scenarios"};

    assert(kind >= SOAK_LOG && kind < SOAK_KINDS_END);
    return names[kind];
}

static unsigned soak_kind_find(const char *text, size_t size)
{
    for (unsigned kind = SOAK_LOG; kind < SOAK_KINDS_END; kind++)
        if (strlen(soak_kind_name(kind)) == size && strncmp(soak_kind_name(kind), text, size) == 0)
            return kind;
    return 0;
}

unsigned soak_kinds_parse(const char *text)
{
    if (strcmp(text, "all") == 0)
        return (1u << SOAK_KINDS_END) - (1u << SOAK_LOG);
    for (unsigned kinds = 0;; text++) {
        size_t size = strcspn(text, ",");
        unsigned kind = soak_kind_find(text, size);

        if (kind == 0)
            return 0;
        kinds |= 1u << kind;
        text += size;
        if (*text == '\0')
            return kinds;
    }
}

static bool soak_has_knob(const struct sim_choice *choice, const char *name)
{
    return choice->overrides.set[sim_knob_index(name)];
}

bool soak_has_knobs(const struct sim_choice *choice)
{
    for (size_t i = 0; i < SIM_KNOBS_MAX; i++)
        if (choice->overrides.set[i])
            return true;
    return choice->calm;
}

unsigned soak_kinds_default(const struct sim_choice *choice)
{
    if (choice->etcd)
        return 1u << SOAK_ETCD;
    if (choice->scenario != NULL)
        return 1u << SOAK_SCENARIOS;
    if (choice->registers)
        return 1u << SOAK_REGISTERS;
    /* Scenarios are left out if the command line sets any option of the simulation. A scenario's
     * expected results hold only for its own settings. */
    return MAIN_KINDS | (soak_has_knob(choice, "wire") ? 0 : 1u << SOAK_WIRES) |
           (soak_has_knobs(choice) ? 0 : 1u << SOAK_SCENARIOS);
}

unsigned soak_plan_step(const struct soak_plan *plan, unsigned kind)
{
    if ((plan->kinds & 1u << kind) == 0)
        return 0;
    return (MAIN_KINDS & 1u << kind) == 0 && (plan->kinds & MAIN_KINDS) != 0 ? SOAK_RARE_STEP : 1;
}

unsigned soak_plan_next_kind(const struct soak_plan *plan, uint64_t seed, unsigned kind)
{
    while (++kind < SOAK_KINDS_END) {
        unsigned step = soak_plan_step(plan, kind);

        if (step != 0 && seed % step == 0)
            return kind;
    }
    return 0;
}

/* Picks a random scenario. The scenario of the registers is not in the table, and gets the index
 * after its end. */
static void soak_draw_scenario(struct sim_choice *choice, struct prng *prng)
{
    uint64_t count = 0, index;

    while (sim_scenarios()[count].name != NULL)
        count++;
    index = choice->registers ? count : prng_below(prng, count + 1);
    choice->registers = index == count;
    choice->scenario = index == count ? sim_register_scenario()->name : sim_scenarios()[index].name;
}

/* Sets an option of the simulation ("knob"), unless the command line has set it. */
static void soak_add_knob(struct sim_choice *choice, const char *name, uint64_t number,
                          const char *unit)
{
    char text[32];

    (void)snprintf(text, sizeof(text), "%u%s", (unsigned)number, unit);
    if (!soak_has_knob(choice, name))
        (void)sim_override(&choice->overrides, sim_knob_index(name), text);
}

/* Chooses at random whether the run reuses the journal's segments, and whether members stream their
 * state to each other (the option `exchange`). A real server does both, and otherwise only runs
 * with --etcd would test them. Streaming needs a roster, so it is left out if the command line has
 * set `roster` or `members`. */
static void soak_draw_storage(struct sim_choice *choice)
{
    struct prng prng;

    prng_init(&prng, checksum("storage", 7, choice->seed));
    if (prng_below(&prng, 2) == 0)
        return;
    soak_add_knob(choice, "spare-bytes", random_magnitude(&prng, 32, 512), "k");
    if (soak_has_knob(choice, "roster") || soak_has_knob(choice, "members"))
        return;
    soak_add_knob(choice, "exchange", prng_below(&prng, 3) == 0 ? 80 : 100, "%");
    soak_add_knob(choice, "checkpoint-bytes", 4 * random_magnitude(&prng, 4, 16), "k");
}

struct sim_choice soak_plan_choice(const struct soak_plan *plan, uint64_t seed, unsigned kind)
{
    struct sim_choice choice = plan->choice;
    struct prng prng;

    assert(soak_plan_step(plan, kind) != 0);
    prng_init(&prng, seed);
    choice.seed = seed;
    switch ((enum soak_kind)kind) {
    case SOAK_LOG:
    case SOAK_REGISTERS:
        choice.registers = kind == SOAK_REGISTERS;
        break;
    case SOAK_ETCD:
        choice.etcd = true;
        break;
    case SOAK_WIRES:
        choice.registers = prng_below(&prng, 2) == 0;
        if (!soak_has_knob(&choice, "wire"))
            choice.overrides.values.wire = 1 + prng_below(&prng, SIM_WIRES - 1);
        choice.overrides.set[sim_knob_index("wire")] = true;
        break;
    case SOAK_SCENARIOS:
        if (choice.scenario == NULL || strcmp(choice.scenario, "all") == 0)
            soak_draw_scenario(&choice, &prng);
        break;
    }
    if (kind != SOAK_SCENARIOS && !choice.calm && !choice.etcd)
        soak_draw_storage(&choice);
    return choice;
}

const char *soak_plan_check(const struct soak_plan *plan)
{
    const char *refusal = NULL;

    assert(plan->first <= plan->last && plan->last <= SOAK_SEED_MAX);
    for (uint64_t seed = plan->first; seed <= plan->last && seed - plan->first < CHECKED_SEEDS;
         seed++) {
        struct sim_choice choice = soak_plan_choice(plan, seed, soak_plan_next_kind(plan, seed, 0));
        struct sim_options options;

        refusal = sim_choice_options(&choice, &options);
        if (refusal == NULL)
            break;
    }
    return refusal;
}
