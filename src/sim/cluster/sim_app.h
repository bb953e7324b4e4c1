/* SPDX-License-Identifier: MIT */
/* sim_app.h -- plugs a second state machine, the application, into each simulated node. The
 * application supplies its own requests.
 *
 * A command of sim_machine.h ends with filler bytes that vary its size. Each command of the
 * application travels inside such a command, in place of the filler. So all checkers of the log
 * still judge the run.
 */
#ifndef DECREE_SIM_APP_H
#define DECREE_SIM_APP_H

#include <decree/node.h>

#include "byte_buffer.h"
#include "machine_exchange.h"

struct engine_checks;
struct engine_config;
struct sim_node;

/* With requests, each result of the application's machine begins with this. */
struct sim_answer {
    uint64_t previous; /* the result of sim_machine_apply() */
    decree_slot slot;  /* in which the command was applied */
};

struct sim_app {
    void *context;
    /* start() is called before the node's engine opens, and stop() after it has closed. */
    void (*start)(void *context, struct sim_node *node);
    void (*stop)(void *context, struct sim_node *node);
    /* These two may be NULL. halt() is called when the node crashes, while its engine is still
     * open. turn() is called after each turn of the engine. It returns when the application needs
     * its next turn, by the node's clock. */
    void (*halt)(void *context, struct sim_node *node);
    uint64_t (*turn)(void *context, struct sim_node *node);
    /* Returns the state machine that the engine will use. That machine must pass all calls on to
     * sim_state_machine(). */
    struct decree_machine (*machine)(void *context, struct sim_node *node);
    /* Returns the application's functions for streaming its state, which the option --exchange
     * uses. May be NULL. */
    struct machine_exchange (*exchange)(void *context, struct sim_node *node);
    /* Returns true if a simulated fault has just forced the application to refuse a peer's state
     * with this error. Any other refusal fails the run. It may be NULL. */
    bool (*explains_refusal)(void *context, struct sim_node *node, int error);
    /* Changes the settings of the engine that opens next. It may be NULL. */
    void (*configure)(void *context, struct sim_node *node, struct engine_config *config,
                      struct engine_checks *checks);
    /* This is called when the node's engine has started. It may be NULL. */
    void (*started)(void *context, struct sim_node *node);
    /*
     * Returns the bytes for a client's new operation. They are at most value_bytes long, and must
     * stay valid until its outcome.
     */
    const struct byte_buffer *(*request)(void *context, unsigned client, bool is_read);
    /* This is called when the client stops waiting for its operation. `error` is 0, LOST or
     * CLOSED. CLOSED means that no node has accepted the operation. */
    void (*outcome)(void *context, unsigned client, unsigned node, int error, decree_slot slot);
    /* If this is not 0, the writes are requests (sim_requests.h). answer() then sees each of their
     * results, also just before outcome(). */
    uint32_t sessions_max;
    void (*answer)(void *context, unsigned node, const struct sim_answer *answer);
};

#endif
