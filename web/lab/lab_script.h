/* SPDX-License-Identifier: MIT */
/* lab_script.h -- parses the lines of a script into structs; lab.h defines their text. */
#ifndef DECREE_LAB_LAB_SCRIPT_H
#define DECREE_LAB_LAB_SCRIPT_H

#include "lab.h"

#define LAB_NODES_MIN 3u
/* The most nodes that a line of setup may ask for. A run of "sim" may have up to SIM_NODES_MAX. */
#define LAB_NODES_MAX 7u
#define LAB_VALUE_BYTES_MAX 32u
#define LAB_WORDS_MAX 160u

enum lab_protocol_name { LAB_SYNOD = 1, LAB_REGISTER, LAB_LOG, LAB_SIM };

/* A parsed line of setup. It points into itself, so it must not be moved. */
struct lab_setup {
    enum lab_protocol_name protocol;
    uint64_t seed;
    unsigned nodes, founders;             /* 1 <= founders <= nodes */
    unsigned prepare_quorum, vote_quorum; /* at most founders; 0: a majority */
    bool hold_timers, hold_messages;
    /* The options of "sim", ended by NULL. That protocol uses none of the fields above. */
    char *options[LAB_WORDS_MAX + 1];
    unsigned option_count;
    char text[LAB_LINE_BYTES_MAX + 1];
};

enum lab_verb {
    LAB_PROPOSE = 1,
    LAB_READ,
    LAB_TIMEOUT,
    LAB_CRASH,
    LAB_RESTART,
    LAB_FREEZE,
    LAB_THAW,
    LAB_STALL,
    LAB_UNSTALL,
    LAB_WIPE,
    LAB_ADD,
    LAB_REMOVE,
    LAB_REPLACE
};

enum lab_network_verb {
    LAB_CUT = 1,
    LAB_MEND,
    LAB_DELIVER,
    LAB_HOLD,
    LAB_DROP,
    LAB_DUPLICATE,
    LAB_DELAY
};

struct lab_action {
    uint64_t at_ns;
    enum lab_verb verb; /* either this or network_verb is 0 */
    enum lab_network_verb network_verb;
    unsigned node, to; /* for a link: its sender and its receiver */
    uint64_t message, until_ns;
    char value[LAB_VALUE_BYTES_MAX + 1];
};

/* Both return NULL, or the reason for a refusal: a key of web/ui/words/en/refusals.json. */
const char *lab_setup_parse(struct lab_setup *setup, const char *line);
const char *lab_action_parse(struct lab_action *action, const char *line);

#endif
