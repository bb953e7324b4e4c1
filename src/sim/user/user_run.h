/* SPDX-License-Identifier: MIT */
/* user_run.h -- one run of decree/sim.h, as the files of this folder share it.
 *
 *     user_run.c          the loop over seeds, and the life of a run
 *     user_options.c      checks the options, and chooses the faults of a seed
 *     user_report.c       failures, the summary and the trace
 *     user_clients.c      requests and their outcomes
 *     user_node.c         the user's machine as the guest of a node
 *     user_machine.c      all calls of a user's machine; their answers are untrusted
 *     user_compare.c      the reference machine, and comparisons with it
 *     user_trials.c       loads into spare machines, each of which isolates one mistake
 *
 * The reference machine applies each decided command once, and never restarts or loads. The run keeps
 * the fingerprint of each of its states, and all other machines must match these.
 *
 * After a failure the cluster finishes its event, but the user's code is only called to free memory.
 */
#ifndef DECREE_SIM_USER_RUN_H
#define DECREE_SIM_USER_RUN_H

#include <decree/sim.h>

#include "sim_run.h"

#define USER_PORTION_BYTES (128u << 10) /* the least room that node.h promises to save_next */
#define USER_TEXT_BYTES 600u
#define USER_COMMAND_TEXT_BYTES 120u

struct user_fingerprint {
    bool known;
    uint64_t value;     /* the digest, or the checksum of the saved bytes */
    uint64_t unordered; /* of saved bytes: the same for any order of them */
};

struct user_step { /* a decided command, and the state after it */
    decree_slot slot;
    struct decree_value *command;
    struct user_fingerprint fingerprint;
};

struct user_machine {
    struct decree_sim *sim;
    struct decree_machine calls;
    uint32_t node;
    size_t step;       /* the number of commands in its state */
    void *save, *load; /* the user's pointers; as in a real node, at most one is set */
    uint32_t save_calls;
    bool is_open, has_saved, has_loaded;
};

struct user_node {
    struct user_machine machine;
    struct decree_machine host; /* the simulator's own machine */
    void *result;               /* of the last apply */
    bool refuses;               /* its last save has failed */
};

struct user_request {
    struct byte_buffer bytes;
    bool is_query;
};

struct user_place { /* for the report of a failure */
    uint32_t node;
    size_t step;
};

struct decree_sim {
    const struct decree_sim_options *options; /* with the defaults */
    struct decree_sim_result *result;
    struct sim_cluster *cluster; /* NULL before the first start and after the last stop */
    struct prng user_prng, prng;
    uint64_t now_ns; /* of the last line of the trace */
    bool failed;
    struct user_place place;
    struct user_machine reference;
    struct user_step *steps; /* 0 has the first state, without a command */
    size_t step_count, step_capacity;
    uint64_t complete_saves; /* of any machine */
    struct user_node nodes[SIM_NODES_MAX + 1];
    struct user_request requests[SIM_CLIENTS_MAX];
    uint8_t *portion; /* USER_PORTION_BYTES for save_next */
};

/* ---- user_options.c ---- */

/* Adds the environment and the defaults. Returns NULL, or the mistake. */
const char *user_options_complete(struct decree_sim_options *options);
void user_options_draw(const struct decree_sim_options *options, uint64_t seed,
                       struct sim_options *ret_knobs);

/* ---- user_report.c ---- */

/* Returns true if any check has failed, also one of the cluster. */
bool user_failed(const struct decree_sim *sim);

/* Fails the run at sim->place. cause may be NULL. */
__attribute__((format(printf, 3, 4))) void user_fail(struct decree_sim *sim, const char *cause,
                                                     const char *format, ...);
void user_summarize(struct decree_sim_result *result);
void user_log(const struct decree_sim_options *options, const char *line);
bool user_traces(const struct decree_sim *sim);
__attribute__((format(printf, 3, 4))) void user_trace(struct decree_sim *sim, unsigned node,
                                                      const char *format, ...);

/* Both return text, which has USER_COMMAND_TEXT_BYTES. */
const char *user_describe_bytes(const uint8_t *data, size_t size, char *text);
const char *user_describe(const struct decree_sim *sim, const uint8_t *data, size_t size,
                          char *text);

/* ---- user_clients.c, user_node.c: the functions of struct sim_guest ---- */

const struct byte_buffer *user_client_request(void *context, unsigned client, bool is_read);
void user_client_outcome(void *context, unsigned client, unsigned node, int error,
                         decree_slot slot);
void user_node_start(void *context, struct sim_node *node);
void user_node_stop(void *context, struct sim_node *node);
struct decree_machine user_node_machine(void *context, struct sim_node *node);

/* ---- user_machine.c; after a failure, these return CLOSED, false or NULL ---- */

void user_machine_open(struct user_machine *machine, struct decree_sim *sim, uint32_t node);
void user_machine_close(struct user_machine *machine);
bool user_machine_can_save(const struct user_machine *machine);

/* Makes the machine's node and step the place of the next failure. */
void user_machine_enter(const struct user_machine *machine);

/* Applies the next step of the run. */
void *user_machine_apply(struct user_machine *machine);

/* Calls the user's check. */
void user_machine_check(const struct user_machine *machine);

bool user_machine_save_begin(struct user_machine *machine);
/* Appends a portion to the earlier ones; returns as save_next. */
int user_machine_save_next(struct user_machine *machine, struct byte_buffer *bytes);
void user_machine_save_end(struct user_machine *machine);
/* All three. Returns false if the machine refuses. */
bool user_machine_save(struct user_machine *machine, struct byte_buffer *bytes);

void user_machine_load_begin(struct user_machine *machine);
/* split: in portions of random sizes. */
int user_machine_load_next(struct user_machine *machine, const uint8_t *data, size_t size,
                           bool split);
/* step: that of the loaded state. */
int user_machine_load_end(struct user_machine *machine, bool accept, size_t step);

/* ---- user_compare.c ---- */

void user_reference_open(struct decree_sim *sim);
void user_reference_apply(struct decree_sim *sim, decree_slot slot, const uint8_t *data,
                          uint32_t size);
void user_reference_close(struct decree_sim *sim);

/* Fails the run if the state is not that of the reference at the same step. If that also happens
 * without saves and loads, or cause is NULL, the report blames apply instead. */
void user_compare(struct user_machine *machine, const char *when, const char *cause);

/* ---- user_trials.c ---- */

/* Saves the machine at once, and loads the bytes in all the ways that node.h allows. */
void user_try_state(struct user_machine *machine);

/* Tries the last state, and fails the run if the machine saves none of its states. */
void user_try_at_end(struct decree_sim *sim);

/* Checks the bytes of a save that began at this step, and had applies between its calls. */
void user_try_slow_save(struct decree_sim *sim, const struct byte_buffer *bytes, size_t step);

#endif
