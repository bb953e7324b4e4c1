/* SPDX-License-Identifier: MIT */
/* user_run.h -- the state of one run of decree/sim.h, which the files of this folder share.
 *
 *     user_run.c          the loop over seeds, and the life of a run
 *     user_options.c      checks the options, and chooses the faults of a seed
 *     user_report.c       failures, the summary and the trace
 *     user_clients.c      requests and their outcomes
 *     user_results.c      the results of requests that are repeated
 *     user_node.c         the user's machine as the application of a node
 *     user_disk_node.c    the same for a machine on disk
 *     user_disk_trials.c  crashes and saves of spare machines on disk
 *     user_machine.c      all calls of a user's machine; their answers are untrusted
 *     user_disk.c         those of a machine on disk; user_folder.c has its files
 *     user_compare.c      the reference machine, and comparisons with it
 *     user_upgrade.c      the operator who upgrades and rolls back, and the checks of a switch
 *     user_clock.c        wall clocks, and the checks of the time and of wake-ups
 *     user_trials.c       tests of the load function, each for one mistake in the user's code
 *
 * The reference machine applies each decided command once, and never restarts or loads. The run
 * keeps the fingerprint of each of its states, and all other machines must match these.
 *
 * A "spare machine" is a temporary instance of the user's machine, outside the cluster. A "switch"
 * is the entry of the log at which all machines change to a new version of their commands and state
 * (struct decree_machine_versions). A "step" is a decided command, a wake-up or a switch.
 *
 * After a failure the simulator finishes the event that it is processing, but the user's code is
 * only called to free memory.
 */
#ifndef DECREE_SIM_USER_RUN_H
#define DECREE_SIM_USER_RUN_H

#include <string.h>

#include <decree/sim.h>

#include "machine_runner.h"
#include "sim_run.h"
#include "user_folder.h"

/* node.h promises save_next a buffer of at least this size. */
#define USER_PORTION_BYTES (128u << 10)
#define USER_TEXT_BYTES 600u
#define USER_COMMAND_TEXT_BYTES 120u
#define USER_CAUSE_DECREE \
    "a callback has overwritten memory, or decree has a bug; try AddressSanitizer"

struct user_fingerprint {
    bool known;
    /* The result of the user's function `digest` if there is one, and otherwise the checksum of the
     * saved bytes. */
    uint64_t value;
    uint64_t unordered; /* This checksum of the saved bytes does not depend on their order. */
};

/* A step is a decided command, or a switch of the user's machine to a new version (struct
 * decree_machine_versions). This struct also describes the state after the step. */
struct user_step {
    decree_slot slot;
    struct decree_value *command; /* NULL if the step switches the machine to a new version */
    bool is_wake_up;              /* The command is empty then. */
    uint64_t now_ms, wake_ms;     /* the time of the step, and the result of wake_at after it */
    uint32_t version;
    struct user_fingerprint fingerprint;
    /* These are used only for a machine on disk. `history` is a checksum of all steps up to this
     * one, for struct decree_position. `previous` is the command's result in the state machine that
     * the simulator runs beside the user's (sim_machine.h): the number that its key had before. */
    uint64_t history, previous;
    /* These are used only with requests. `place` is that of struct decree_entry. */
    uint32_t place;
    uint64_t result_sum; /* see user_result_sum() */
    bool is_answered;
};

/* The result that the engine gets for a machine on disk, or for one with requests. */
struct user_answer {
    alignas(max_align_t) struct sim_answer head;
    size_t step;
    void *result;
    size_t size;
    size_t is_copied; /* If this is not 0, `size` bytes follow in place of `result`. */
};

struct user_machine {
    struct decree_sim *sim;
    /* `given` is what the user's open has made. `calls` saves and loads in slices, whatever the kind of the
     * machine. It may point into this struct, which therefore must not be moved. */
    struct decree_machine given, calls;
    void *state; /* the user's context */
    uint32_t node;
    size_t step; /* the number of commands and version switches that its state includes */
    /* the user's handles of a save and a load; as in a real node, at most one is set */
    void *save, *load;
    uint32_t save_calls;
    bool is_open, has_saved, has_loaded;
    bool is_old;      /* In a test of an upgrade, the machine belongs to the old program. */
    uint32_t loading; /* the version of the saved state that it loads next */

    /* The rest is for a machine on disk. */
    struct user_folder *folder;
    bool owns_folder, has_files; /* has_files is true between the machine's open and its close. */
    uint64_t owner, save_bytes;
    size_t load_step;
    /* If an error is reported, these say when it happened, and its likely cause. */
    const char *when, *cause;
};

/* A node that runs a user's machine on disk. The struct outlives a crash. */
struct user_disk_node {
    struct sim_node *node; /* NULL if the node has never started */
    struct user_folder folder;
    struct folder_model backup;
    uint64_t owner;
    size_t durable_step;
    /* A fault has deleted the machine's files or brought back old ones, and it has not synced
     * since. */
    bool is_set_back;
    /* is_halting says that the node is crashing. ends_within says that this crash comes while a
     * function of the user's machine runs. If ends_within is set, folder.moment already has the
     * files that survive. */
    bool is_halting, ends_within;
    struct decree_disk_machine calls;
    struct runner_job *job;       /* the job that has not run yet */
    struct decree_entry *entries; /* the entries of the last apply, with the user's results */
    struct user_answer *answers;  /* for each of those entries */
    size_t entry_count, entry_capacity, answer_capacity;
    struct user_answer recalled;
};

struct user_node {
    struct user_machine machine;
    /* The state machine that the simulator runs beside the user's, for the checkers of the log
     * (sim_state.h). The user's commands travel inside its commands, as those of its
     * application. */
    struct decree_machine host;
    void *result;       /* the result of the last apply */
    bool refuses;       /* The machine's last save has failed. */
    uint32_t entered;   /* the version that the engine last told the machine */
    uint64_t ticked_ms; /* the time that the engine has given for the next command, or 0 */
    struct user_disk_node disk;
};

/* The versions of the state machine that the user's new and old programs support. */
struct user_programs {
    uint32_t oldest, newest, old_newest;
    bool switches_by_itself, old_switches_by_itself;
};

/* Which programs a node has run during an upgrade. The struct outlives a crash. */
struct user_host {
    bool runs_old, has_run_new;
    /* These ask that the node's next start runs the old or the new release of the user's program.
     * At most one is set. upgrade_chooses_old() decides, and may draw at random if neither is. */
    bool wants_old, wants_new;
    /* The node's data directory was replaced by an old or a foreign one. That may lack the record
     * that the node has agreed to switch the user's machine to the new version. */
    bool was_set_back;
    /* This is the member id that the node had when the cluster switched to the new version. It is 0
     * if the node has taken part in no switch. */
    decree_node_id switched_as;
};

struct user_upgrade {
    struct prng prng;
    bool has_begun;
    /* The operator asks for the switch only when all nodes have run the new program for a while. */
    bool is_patient;
    uint32_t new_ticks; /* All nodes have run the new program for this many heartbeats. */
    /* From begins_ns on, nodes are restarted with the new program. From asks_ns on, the cluster is
     * also asked to switch the user's machine to the new version that this program supports. */
    uint64_t begins_ns, asks_ns;
    /* The operator has asked for the switch to the new version, so it may be under way. */
    bool is_asked;
    struct user_host hosts[SIM_NODES_MAX + 1];
};

struct user_clock {
    struct prng prng;
    bool has_begun;
    uint64_t leapt_ms;
    /* The wall clock of wrong_node, or with sets_all that of each node, is ahead by error_ms. */
    unsigned wrong_node;
    bool sets_all;
    int64_t error_ms;
    bool may_be_wrong; /* The right clocks have not always been able to outvote the others. */
    uint64_t next_ms;  /* These two describe the step that is added next. */
    bool next_is_wake_up;
    unsigned fruitless_wake_ups, late_wake_ups;
};

struct user_request {
    struct byte_buffer bytes;
    bool is_query;
    /* The latest state that any client had seen when the request began, as an index into
     * decree_sim.steps. The answer must not be older. */
    size_t least_step;
    uint64_t began_ms; /* see user_clock_request_ms() */
};

/* Where in the run a failure happens, for its report. */
struct user_place {
    uint32_t node;
    size_t step;
};

struct decree_sim {
    /* These are the user's options, with the defaults filled in. */
    const struct decree_sim_options *options;
    struct user_programs programs;
    struct user_machine *opening; /* the machine that the user's open is making */
    struct user_upgrade upgrade;
    struct user_clock clock;
    struct decree_sim_result *result;
    struct sim_cluster *cluster; /* NULL before the first start and after the last stop */
    struct prng user_prng, prng;
    uint64_t now_ns; /* the time of the trace's last line */
    bool failed;
    struct user_place place;
    struct user_machine reference;
    struct user_step *steps; /* Step 0 has the first state, and no command. */
    size_t step_count, step_capacity;
    uint64_t complete_saves; /* counts the complete saves of all machines */
    struct user_node nodes[SIM_NODES_MAX + 1];
    struct user_request requests[SIM_CLIENTS_MAX];
    uint8_t *portion;                /* a buffer of USER_PORTION_BYTES for save_next */
    size_t seen_step;                /* the latest step that a client has seen */
    struct byte_buffer answer_bytes; /* for user_result_copy() */
    void *answer;                    /* the user's result in the last answer to a request */

    /* If this is false, the following fields are unused. */
    bool is_on_disk;
    struct sim_state log; /* all decisions */
    /* The version of the user's machine that the log has last switched to, or 0 if it has not. */
    uint32_t version_in_log;
    /* The checksum of all steps (commands and switches of the version) up to the one that is added
     * next. It becomes that step's user_step.history; see applier.h. */
    uint64_t next_history;
    bool sets_back; /* This seed deletes the files of machines, or brings back old ones. */
};

/* ---- user_options.c ---- */

/* Completes the options from the environment and the defaults. Returns NULL, or the text of an
 * error. */
const char *user_options_complete(struct decree_sim_options *options);
void user_options_draw(const struct decree_sim_options *options, uint64_t seed,
                       struct sim_options *ret_knobs);

/* Returns true if the options have so many seeds that a wait of a second does not matter, or repeat a failure. */
bool user_options_are_thorough(const struct decree_sim_options *options);

/* Adapts the simulator's options to a machine on disk. Returns true if this seed may delete a
 * machine's files, or bring back old ones. */
bool user_options_for_disk(const struct decree_sim_options *options, struct sim_options *knobs);

static inline bool user_has_faults(const struct decree_sim *sim)
{
    return sim->cluster->world->now_ns < sim->cluster->options->seconds;
}

/* ---- user_report.c ---- */

/* Returns true if any check has failed: one of the user's machine, or one of the simulated
 * cluster. */
bool user_failed(const struct decree_sim *sim);

/* Fails the run at sim->place. cause may be NULL. */
__attribute__((format(printf, 3, 4))) void user_fail(struct decree_sim *sim, const char *cause,
                                                     const char *format, ...);
void user_summarize(struct decree_sim_result *result);
void user_log(const struct decree_sim_options *options, const char *line);
bool user_traces(const struct decree_sim *sim);
__attribute__((format(printf, 3, 4))) void user_trace(struct decree_sim *sim, unsigned node,
                                                      const char *format, ...);

/* Both write a description of a command into `text`, and return `text`. It must have room for
 * USER_COMMAND_TEXT_BYTES. The second uses the user's function `describe`, if there is one. */
const char *user_describe_bytes(const uint8_t *data, size_t size, char *text);
const char *user_describe(const struct decree_sim *sim, const uint8_t *data, size_t size,
                          char *text);

/* ---- user_clients.c, user_node.c: the functions of struct sim_app ---- */

const struct byte_buffer *user_client_request(void *context, unsigned client, bool is_read);
void user_client_outcome(void *context, unsigned client, unsigned node, int error,
                         decree_slot slot);
void user_node_start(void *context, struct sim_node *node);
void user_node_stop(void *context, struct sim_node *node);
struct decree_machine user_node_machine(void *context, struct sim_node *node);

/* ---- user_results.c ---- */

bool user_machine_takes_requests(const struct user_machine *machine);

/* Returns a checksum of the result, or 0 if the machine takes no requests. */
uint64_t user_result_sum(const struct user_machine *machine, const void *result);

/* Fails the run unless the reference machine had this result in that step. */
struct user_answer user_answer_of(const struct user_machine *machine, size_t step, void *result);

/* Returns the last result of a machine in memory as a struct user_answer with a copy, until the next call. */
void *user_result_copy(struct user_node *app, uint64_t previous, decree_slot slot);

/* These are result_size and recall for the engine, and the function `answer` of struct sim_app. */
size_t user_result_copy_size(void *context, const void *result);
[[nodiscard]] int user_result_recall(void *context, uint32_t place, void **ret_result);
void user_result_arrives(void *context, unsigned node, const struct sim_answer *head);

/* ---- user_machine.c; after a failure, these return CLOSED, false or NULL ---- */

void user_machine_open(struct user_machine *machine, struct decree_sim *sim, uint32_t node);
/* Calls the user's open, and checks the machine, but calls none of its functions. The fields sim, node and is_old must
 * be set, and may be `folder`. Returns false if the run has failed. */
bool user_machine_obtain(struct user_machine *machine);
/* Prepares an obtained machine for its first command. */
void user_machine_begin(struct user_machine *machine);
/* Works like user_machine_open(), but the caller has prepared the struct: `sim`, `node` and
 * is_old are set, and all other fields are zero. */
void user_machine_make(struct user_machine *machine);
void user_machine_close(struct user_machine *machine);
bool user_machine_can_save(const struct user_machine *machine);

/* Notes the machine's node and step, so that the report of the next failure names them. */
void user_machine_enter(const struct user_machine *machine);

/* Applies the machine's next entry of sim->steps: a command, or a conversion to a new version. */
void *user_machine_apply(struct user_machine *machine);

/* Calls the user's function that checks the machine's state. */
void user_machine_check(const struct user_machine *machine);

bool user_machine_save_begin(struct user_machine *machine);
/* Appends the next portion of a save to `bytes`. It returns what the user's save_next does. */
[[nodiscard]] int user_machine_save_next(struct user_machine *machine, struct byte_buffer *bytes);
void user_machine_save_end(struct user_machine *machine);
/* Makes a whole save with the three functions above. Returns false if the machine refuses. */
bool user_machine_save(struct user_machine *machine, struct byte_buffer *bytes);

void user_machine_load_begin(struct user_machine *machine);
/* Passes bytes to the machine's load. With `split`, they come in portions of random sizes. */
[[nodiscard]] int user_machine_load_next(struct user_machine *machine, const uint8_t *data,
                                         size_t size, bool split);
/* Ends the machine's load. `step` is the step at which the loaded state was saved. */
[[nodiscard]] int user_machine_load_end(struct user_machine *machine, bool accept, size_t step);

/* ---- user_disk.c; after a failure, these return CLOSED ---- */

/* Returns a copy of the bytes for one call of the user's code. It lies at an odd address, and at
 * the end of its allocation. So sanitizers find a machine that keeps the pointer, reads past the
 * end, or casts the bytes to a struct. */
static inline uint8_t *user_lend(const uint8_t *data, size_t size)
{
    uint8_t *block = malloc(size + 1);

    assert(block != NULL);
    memcpy(block + 1, data, size);
    return block + 1;
}

static inline void user_take_back(uint8_t *copy, size_t size)
{
    explicit_bzero(copy, size);
    free(copy - 1);
}

/* Makes a user's machine on disk, whose fields sim and node must be set. It borrows the folder, and
 * must not be moved. */
void user_disk_make(struct user_machine *machine, struct user_folder *folder);

/* Fills in machine->calls of a machine on disk. */
void user_disk_wrap(struct user_machine *machine);

/* Calls the machine's open, and sets machine->step from the position that it reports. */
[[nodiscard]] int user_disk_open(struct user_machine *machine,
                                 struct decree_position *ret_position);
void user_disk_close(struct user_machine *machine);

/* Applies the machine's next `count` commands from sim->steps. In `entries`, the caller sets only
 * is_awaited. This function fills in the commands and their positions. */
[[nodiscard]] int user_disk_apply(struct user_machine *machine, struct decree_entry *entries,
                                  uint32_t count);
[[nodiscard]] int user_disk_convert(struct user_machine *machine, uint32_t from, uint32_t to);
[[nodiscard]] int user_disk_recall(struct user_machine *machine, uint32_t place, void **ret_result);
[[nodiscard]] int user_disk_sync(struct user_machine *machine);
struct decree_position user_disk_position(const struct user_machine *machine, size_t step);

/* ---- user_disk_trials.c ---- */

/* Calls user_disk_open(). Checks that the opened state includes sim->steps up to durable_step at
 * least, and that it equals the reference machine's state at the same point. */
[[nodiscard]] int user_disk_reopen(struct user_machine *machine, size_t durable_step,
                                   const char *when, struct decree_position *ret_position);

/* Lets a temporary instance of the user's machine open `files`, which a crash of `machine` would
 * leave. This function takes ownership of `files`. */
void user_try_crash(const struct user_machine *machine, struct folder_model *files,
                    size_t durable_step, const char *when);
void user_try_busy_save(struct decree_sim *sim);

/* ---- user_disk_node.c ---- */

void user_disk_nodes_init(struct sim_app *app);
void user_disk_nodes_release(struct decree_sim *sim);

/* ---- user_compare.c ---- */

void user_reference_open(struct decree_sim *sim);
void user_reference_apply(struct decree_sim *sim, decree_slot slot, const uint8_t *data,
                          uint32_t size, uint32_t place);
void user_reference_switch(struct decree_sim *sim, decree_slot slot, uint32_t version);
void user_reference_close(struct decree_sim *sim);

/* Fails the run if the machine's state differs from the reference machine's at the same step.
 * Normally the report gives `cause` as the reason. It blames the user's apply function instead
 * if `cause` is NULL, or if the states differ even without saves and loads. */
void user_compare(struct user_machine *machine, const char *when, const char *cause);

/* Replays all steps on a spare machine in a later real second, which exposes a use of time(). */
void user_try_later(struct decree_sim *sim);

/* ---- user_clock.c ---- */

bool user_machine_uses_time(const struct user_machine *machine);

/* These return the time that the machine gets with a step, and what its wake_at returns now. Both are 0 if the machine's
 * version has no time. */
uint64_t user_machine_now_ms(const struct user_machine *machine, size_t step);
uint64_t user_machine_wake_ms(const struct user_machine *machine);

void user_clock_adapt(const struct decree_sim *sim, struct sim_options *knobs);

/* These are `configure` of struct sim_app, and wake_at for the engine, whose context is a struct user_node. */
void user_clock_configure(void *context, struct sim_node *node, struct engine_config *config,
                          struct engine_checks *checks);
uint64_t user_clock_wake_at(void *context);

/* Call the first before the reference machine gets a command or a wake-up, and the second after each of its steps. */
void user_clock_on_decision(struct decree_sim *sim, const struct sim_node *node, bool is_wake_up);
void user_clock_note_step(struct decree_sim *sim);

/* Returns the true time for a request that begins now, or 0 if its command may get no stamp. user_clock_on_outcome() checks
 * the time of the machine that has applied the command against it. */
uint64_t user_clock_request_ms(const struct decree_sim *sim);
void user_clock_on_outcome(const struct user_machine *machine, uint64_t request_ms);

/* Fails the run unless the engine gives the machine what the reference had in this step. */
void user_clock_expect(const struct user_machine *machine, size_t step, uint64_t now_ms,
                       bool is_wake_up);

/* Fails the run if the machine's wake_at differs from the reference's. */
void user_clock_compare(const struct user_machine *machine, const char *when);

/* Blocks until time() has another result. */
void user_clock_await_second(void);

/* ---- user_upgrade.c ---- */

/* Sets sim->programs from the reference machine, which has been obtained, and from a machine of the old program. */
void user_programs_read(struct decree_sim *sim);

/* Calls the user's `enter`, if any, with the version that is in force for the machine's state. */
void user_machine_name_version(struct user_machine *machine);

/* Chooses whether a starting node runs the old or the new program, and returns true for the old
 * one. It sets node->versions to that program's versions, with `convert` as the function that
 * converts between them. */
bool user_upgrade_start(struct decree_sim *sim, struct sim_node *node,
                        int (*convert)(void *, uint32_t, uint32_t, const struct decree_position *));

/* Call this when the node's start has succeeded. */
void user_upgrade_started(void *context, struct sim_node *node);

/* Call this for the first node that applies a switch to a new version. */
void user_upgrade_on_switch(struct decree_sim *sim, const struct sim_node *node, uint32_t version);

/* Fails the run unless the engine's last call of `enter` has given the version that is in force for
 * the machine's present state. */
void user_expect_version(const struct user_node *app);

/* ---- user_trials.c ---- */

/* Tests the machine's save and load. It makes a whole save with no command in between, and loads
 * the bytes in all the ways that node.h allows. */
void user_try_state(struct user_machine *machine);

/* Tests the save and load of the run's last state. Fails the run if the machine can save none of
 * its states. */
void user_try_at_end(struct decree_sim *sim);

/* Checks the bytes of a save during which commands were applied. They must load as the state at
 * `step`, where the save began. */
void user_try_slow_save(struct decree_sim *sim, const struct byte_buffer *bytes, size_t step);

#endif
