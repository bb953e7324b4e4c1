/* SPDX-License-Identifier: MIT */
/* sim_choice.h -- the options of `decree sim` that select one run. The command and the lab share
 * this code, so the same words give the same run in both.
 */
#ifndef DECREE_SIM_CHOICE_H
#define DECREE_SIM_CHOICE_H

#include "sim_run.h"

#define SIM_CHOICE_TEXT_BYTES 4096u

struct sim_choice {
    uint64_t seed;
    const char *scenario; /* The scenario's name is borrowed. NULL means random faults. */
    struct sim_overrides overrides;
    bool calm, registers, etcd;
};

/*
 * Reads a NULL-terminated list of untrusted words: --seed, --scenario, --calm, --registers, --etcd
 * and the options of sim_options.h. A value is the next word, or follows "=". Returns NULL, or the
 * first option that is wrong.
 */
const char *sim_choice_parse(struct sim_choice *choice, char *const *words);

/* Writes the choice as the words that sim_choice_parse() reads, with spaces between them. */
void sim_choice_print(const struct sim_choice *choice, char text[SIM_CHOICE_TEXT_BYTES]);

/* Returns the choice's scenario, or NULL if it names none or an unknown one. */
const struct sim_scenario *sim_choice_scenario(const struct sim_choice *choice);

/* Fills in all options but wire_ops. Returns NULL, or the reason why the run is impossible. */
const char *sim_choice_options(const struct sim_choice *choice, struct sim_options *options);

#endif
