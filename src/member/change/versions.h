/* SPDX-License-Identifier: MIT */
/* versions.h -- keeps a machine at the version that is in force (decree/machine.h), or finds that it cannot run that.
 *
 * view.version follows the log: it rises with a decided roster (switcher.h), and with a loaded state (loader.h). This
 * part calls a machine in memory at these moments. A machine on disk gets the same calls through its queue (applier.h).
 *
 * A program that has dropped version 1 may still pass the first slots of a cluster, as long as these have no command. Its
 * machine has its first state then, which is of the program's oldest version.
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
    /* The kind is 0 while all is well. After trouble, the machine gets no further call. */
    struct machine_trouble trouble;
};

struct version_range versions_range(const struct engine_versions *config);

/* Builds the report that the program needs this version of the machine, but cannot run it. */
struct machine_trouble versions_unfit(const struct view *view, uint32_t version);

/* Returns true while the machine is at a version that its program has dropped. It can neither apply nor save then. */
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

/* These two return false after trouble. The first only checks that the program can run the version. The second converts
 * a machine in memory to it. */
bool versions_require(struct versions *versions, uint32_t version);
bool versions_convert(struct versions *versions, uint32_t version);

/* Call this before a state of this version is loaded. Returns VERSION if the program cannot run it.
 * That also sets `trouble`, unless a peer has sent a state from before the last switch: that peer
 * will have a later one soon. */
int versions_on_load(struct versions *versions, uint32_t version);

#endif
