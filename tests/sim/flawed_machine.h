/* SPDX-License-Identifier: MIT */
/* flawed_machine.h -- a machine for decree/sim.h that is right, or has one chosen flaw. */
#ifndef DECREE_TESTS_FLAWED_MACHINE_H
#define DECREE_TESTS_FLAWED_MACHINE_H

#include <decree/sim.h>

enum flaw {
    FLAW_NONE = 0,
    /* A quirk is unusual behaviour that node.h allows. */
    QUIRK_NO_SAVES,
    QUIRK_ANY_ORDER,
    QUIRK_SOMETIMES_REFUSES,
    QUIRK_LARGE_STATE,
    QUIRK_LARGE_COMMANDS,

    FLAW_GLOBAL,
    FLAW_ADDRESS,
    FLAW_NODE_NUMBER,
    FLAW_FIRST_STATE,
    FLAW_READ_CHANGES,
    FLAW_SAVE_LEAKS,
    FLAW_SAVE_LEAKS_LATER,
    FLAW_SAVE_CHANGES,
    FLAW_SAVE_LOSES_APPLIES,
    FLAW_LOAD_FORGETS,
    FLAW_LOAD_FORGETS_CACHE,
    FLAW_LOAD_WHOLE_RECORDS,
    FLAW_LOAD_MERGES,
    FLAW_LOAD_IGNORES_ACCEPT,
    FLAW_LOAD_REFUSES_LATE,
    FLAW_OPEN_FAILS,
    FLAW_REOPEN_FAILS,
    FLAW_SHARED_STATE,
    FLAW_NO_APPLY,
    FLAW_SOME_FUNCTIONS,
    FLAW_UNLIKE_MACHINES,
    FLAW_COMMAND_SIZE,
    FLAW_NEVER_SAVES,
    FLAW_SAVE_FAILS,
    FLAW_SAVE_SIZE,
    FLAW_SAVE_RESULT,
    FLAW_SAVE_ENDLESS,
    FLAW_LOAD_NULL,
    FLAW_LOAD_RESULT,
    FLAW_LOAD_FAILS_AT_NODES,
};

struct flawed_test {
    enum flaw flaw;
    bool has_digest;
    uint64_t fail_at; /* the callback with this number fails the run; 0: none */
    uint64_t calls, checks, begun, ended;
    int64_t objects; /* machines, saves and loads that are not freed */
    struct decree_sim *sim;
    void *first_state;
    /* The state of the simulated clients in one run. */
    uint64_t confirmed, unknown, highest;
    struct {
        bool waits;
        uint64_t highest, checksum; /* as they were when the request was made */
    } clients[DECREE_SIM_CLIENTS_MAX];
    /* The lines that the run has logged. */
    uint64_t lines, lines_checksum;
    const char *wanted;
    bool found;
};

/* Returns options with all callbacks set, except `describe`. The callbacks fail the run if the
 * simulator breaks a promise of sim.h. */
struct decree_sim_options flawed_options(struct flawed_test *test, bool with_digest);

#endif
