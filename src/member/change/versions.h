/* SPDX-License-Identifier: MIT */
/* versions.h -- switches a state machine to the version that the cluster has agreed on (decree/machine.h), or reports
 * that the program cannot run it.
 *
 * view.version follows the log: it rises with a decided roster (switcher.h), and with a loaded state (loader.h). This
 * part calls a machine in memory at these moments. A machine on disk gets the same calls through its queue (applier.h).
 *
 * A program that no longer supports version 1 may still process the first slots of a cluster, as long as they contain no
 * command. Its machine is then in its initial state, which has the program's oldest version.
 */
#ifndef DECREE_MEMBER_VERSIONS_H
#define DECREE_MEMBER_VERSIONS_H

#include "part.h"

struct versions {
    const struct view *view;
    /* The calls of a machine in memory; all NULL for one on disk, and for one without versions. */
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

/* Call this before a state of this version is loaded. Returns VERSION if the program cannot run it.
 * That also sets `trouble`, unless a peer has sent a state from before the last switch: that peer
 * will have a later one soon. */
int versions_on_load(struct versions *versions, uint32_t version);

#endif
