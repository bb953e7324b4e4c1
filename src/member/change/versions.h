/* SPDX-License-Identifier: MIT */
/* versions.h -- switches a state machine to the version that the cluster has agreed on
 * (decree/machine.h), or reports that the program cannot run it.
 *
 * The version in force is view.version. It rises when a roster with a later version is decided
 * (switcher.h), and when a state of a later version is loaded (loader.h). If the machine is in
 * memory, this module then calls it directly. A machine on disk gets the same calls through its
 * queue (applier.h).
 *
 * Every cluster begins at version 1. A program that no longer supports version 1 may still
 * process the cluster's first slots, as long as they contain no command. Its machine stays in
 * its initial state meanwhile, and that state has the oldest version that the program supports.
 */
#ifndef DECREE_MEMBER_VERSIONS_H
#define DECREE_MEMBER_VERSIONS_H

#include "part.h"

struct versions {
    const struct view *view;
    /* The machine's functions for versions. They are all NULL if the machine is on disk, or if
     * it has no versions. */
    struct decree_machine_versions calls;
    void *context;
    bool is_on_disk;

    uint32_t loading; /* the version of the state that is being loaded */
    /* The first error of the machine. Its kind is 0 while there is none. After an error, the
     * machine gets no further call. */
    struct machine_trouble trouble;
};

struct version_range versions_range(const struct engine_versions *config);

/* Returns an error which says that this version of the machine is needed, but the program cannot
 * run it. */
struct machine_trouble versions_unfit(const struct view *view, uint32_t version);

/* Returns true while the version in force is older than any that the program supports. The machine
 * can neither apply nor save then. */
static inline bool versions_are_awaited(const struct view *view)
{
    return view->version < view->versions.oldest;
}

/* Returns the version of the machine's state, from which a switch converts it. */
static inline uint32_t versions_of_state(const struct view *view)
{
    return versions_are_awaited(view) ? view->versions.oldest : view->version;
}

/* Tells the machine the version of its state. */
void versions_enter(struct versions *versions, uint32_t version);

/* versions_require() checks that the program can run the version. versions_convert() converts a
 * machine in memory to it. Both return false after an error, which is then in versions->trouble. */
bool versions_require(struct versions *versions, uint32_t version);
bool versions_convert(struct versions *versions, uint32_t version);

/* Call this before a state of this version is loaded. Returns VERSION if the program cannot run
 * that version. The error normally also sets `trouble`, which stops the machine. It does not if
 * a peer has sent a state from before the last switch, because that peer will soon have a newer
 * one. */
[[nodiscard]] int versions_on_load(struct versions *versions, uint32_t version);

#endif
