/* SPDX-License-Identifier: MIT */
/* sim_choice.c -- converts between words of a command line and the options of a run; see
 * sim_choice.h. */
#include "sim_choice.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "number.h"

#define CHOICE_WORD_BYTES 32u

static bool choice_set(struct sim_choice *choice, const char *name, const char *value)
{
    int knob = sim_knob_index(name);

    if (strcmp(name, "scenario") == 0) {
        choice->scenario = value;
        return true;
    }
    if (strcmp(name, "seed") == 0)
        return number_parse(value, 0, UINT64_MAX, &choice->seed);
    return knob >= 0 && sim_override(&choice->overrides, knob, value);
}

/* Parses the first option. Returns the number of its words, or 0 if it is wrong. */
static unsigned choice_parse_option(struct sim_choice *choice, char *const *words)
{
    size_t size = strcspn(words[0], "=");
    char name[CHOICE_WORD_BYTES] = "";
    bool *flag = strcmp(words[0], "--calm") == 0        ? &choice->calm
                 : strcmp(words[0], "--registers") == 0 ? &choice->registers
                 : strcmp(words[0], "--etcd") == 0      ? &choice->etcd
                                                        : NULL;

    if (flag != NULL) {
        *flag = true;
        return 1;
    }
    if (strncmp(words[0], "--", 2) != 0 || size >= sizeof(name))
        return 0;
    memcpy(name, words[0] + 2, size - 2);
    if (words[0][size] == '=')
        return choice_set(choice, name, words[0] + size + 1) ? 1 : 0;
    return words[1] != NULL && choice_set(choice, name, words[1]) ? 2 : 0;
}

const char *sim_choice_parse(struct sim_choice *choice, char *const *words)
{
    *choice = (struct sim_choice){.seed = 1};
    while (*words != NULL) {
        unsigned count = choice_parse_option(choice, words);

        if (count == 0)
            return *words;
        words += count;
    }
    return NULL;
}

/* Appends " --name value". Underscores in the name become dashes. */
static void choice_append(char *text, const char *name, const char *value)
{
    size_t used = strlen(text);

    assert(used + 3 * CHOICE_WORD_BYTES < SIM_CHOICE_TEXT_BYTES);
    (void)snprintf(text + used, SIM_CHOICE_TEXT_BYTES - used, " --%s %.32s", name, value);
    for (char *at = text + used + 1; *at != ' '; at++)
        if (*at == '_')
            *at = '-';
}

void sim_choice_print(const struct sim_choice *choice, char text[SIM_CHOICE_TEXT_BYTES])
{
    size_t count;
    const struct sim_knob *knobs = sim_knobs(&count);
    char value[CHOICE_WORD_BYTES];

    (void)snprintf(text, SIM_CHOICE_TEXT_BYTES, "%s%s%s--seed %" PRIu64,
                   choice->etcd ? "--etcd " : "", choice->registers ? "--registers " : "",
                   choice->calm ? "--calm " : "", choice->seed);
    if (choice->scenario != NULL)
        choice_append(text, "scenario", choice->scenario);
    for (size_t i = 0; i < count; i++) {
        if (!choice->overrides.set[i])
            continue;
        sim_knob_print(&choice->overrides.values, (int)i, value, sizeof(value));
        choice_append(text, knobs[i].name, value);
    }
}

const struct sim_scenario *sim_choice_scenario(const struct sim_choice *choice)
{
    const struct sim_scenario *of_registers = sim_register_scenario();

    if (choice->scenario == NULL)
        return NULL;
    if (!choice->registers)
        return sim_scenario_find(choice->scenario);
    return strcmp(choice->scenario, of_registers->name) == 0 ? of_registers : NULL;
}

const char *sim_choice_options(const struct sim_choice *choice, struct sim_options *options)
{
    const struct sim_scenario *scenario = sim_choice_scenario(choice);
    const char *refusal;
    uint64_t roles = 0;

    if (choice->etcd && (choice->registers || choice->scenario != NULL))
        return "--etcd runs neither with --registers nor with a scenario";
    if (choice->calm || scenario != NULL)
        (choice->etcd ? sim_options_calm_etcd : sim_options_calm)(options, choice->seed);
    else
        (choice->etcd ? sim_options_draw_etcd : sim_options_draw)(options, choice->seed);
    if (!choice->calm && scenario == NULL)
        sim_options_draw_comparison(options);
    if (!choice->calm && scenario == NULL && !choice->etcd)
        sim_options_draw_files(options);
    if (scenario != NULL) {
        scenario->prepare(options);
        roles = options->nodes;
    } else if (choice->scenario != NULL) {
        return "there is no such scenario; `decree sim --list` lists them";
    }
    if (choice->registers && !choice->calm && scenario == NULL)
        sim_options_draw_bursts(options);
    sim_options_override(options, &choice->overrides);
    if (choice->registers)
        sim_options_prefer_registers(options, &choice->overrides);
    refusal = sim_options_check(options);
    if (refusal == NULL && options->nodes < roles)
        return "this scenario needs more nodes than that";
    return refusal;
}
