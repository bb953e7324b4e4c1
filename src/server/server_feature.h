/* SPDX-License-Identifier: MIT */
/* server_feature.h -- defines the hooks through which the server gives a feature its threads,
 * files and connections.
 *
 * src/features/feature_list.h lists the features. A feature may keep data in two places. Its
 * process state lasts as long as the process serves, even while the member is closed and opened
 * again for a repair. Its front state lasts as long as one client port (etcd_front.h).
 */
#ifndef DECREE_SERVER_SERVER_FEATURE_H
#define DECREE_SERVER_SERVER_FEATURE_H

#include <uv.h>

#include "etcd.h"

#define SERVER_FEATURES_MAX 4u

struct web;

/* The parts of a client port that features may use. They all outlast the features. */
struct front_parts {
    uv_loop_t *loop;
    const char *data_dir; /* may be NULL */
    struct web *web;      /* The HTTP routes of the port. They are open before the first turn. */
};

struct server_feature { /* Each function may be NULL. */
    /* Creates the feature's state for the whole process, or returns NULL when out of memory. The
     * feature may replace *logger with a logger of its own, which must pass all lines on to the
     * old one. */
    void *(*open)(const char *data_dir, const struct logger **logger);
    /* Is called when the member has locked its data directory, and again after each repair. */
    void (*on_folder_locked)(void *process);
    /* Reports that the process is about to end without close(). Any thread may call this. */
    void (*on_sudden_end)(void *process, const char *reason);
    /* Ends the state for the process. `reason` is NULL after an orderly stop. */
    void (*close)(void *process, const char *reason);

    /* The size of the feature's state for a client port. That state is all zero at first. */
    size_t front_bytes;
    /* Initializes the feature's state for a client port, and adds the feature's functions to the
     * options of the services. `process` is the result of open(), or NULL if the client port
     * runs without a member. */
    void (*front_init)(void *front, void *process, const struct front_parts *parts,
                       struct etcd_options *etcd);
    void (*front_start)(void *front);
    /* Is called after the services have stopped, while the backend still exists. It calls closed()
     * when it is done. */
    void (*front_close)(void *front, void (*closed)(void *context), void *context);
    /* Frees the feature's state for a client port. It is called after the loop has ended. */
    void (*front_release)(void *front);
};

extern const struct server_feature *const server_features[]; /* ends with NULL */

/* ---- These functions call one hook of all features. ---- */

struct process_features { /* all zero at first */
    void *states[SERVER_FEATURES_MAX];
};

/* Calls open() of all features. The caller closes them after an error too. Errors: NOMEM. */
[[nodiscard]] int process_features_open(struct process_features *features, const char *data_dir,
                                        const struct logger **logger);
void process_features_on_folder_locked(const struct process_features *features);
void process_features_on_sudden_end(const struct process_features *features, const char *reason);
void process_features_close(struct process_features *features, const char *reason);

struct front_features { /* all zero at first */
    void *states[SERVER_FEATURES_MAX];
    unsigned closing_count;
    void (*closed)(void *context);
    void *closed_context;
};

/* Calls front_init() of all features. `process` may be NULL. The caller releases the features after
 * an error too. Errors: NOMEM. */
[[nodiscard]] int front_features_init(struct front_features *features,
                                      const struct process_features *process,
                                      const struct front_parts *parts, struct etcd_options *etcd);
void front_features_start(const struct front_features *features);
void front_features_close(struct front_features *features, void (*closed)(void *context),
                          void *context);
void front_features_release(struct front_features *features);

#endif
