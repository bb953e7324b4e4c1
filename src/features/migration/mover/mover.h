/* SPDX-License-Identifier: MIT */
/* mover.h -- the mover, which carries out a live migration from etcd to decree, or back. It reaches
 * etcd and its own member only through mover_ports.h.
 *
 * Each member has three movers. The first calls mover_step() again and again; it acts only on the
 * leader, and takes the migration from phase to phase (migration.h). The second calls mover_tend():
 * it keeps etcd's leases alive and disarms obsolete alarms with which decree has blocked writes to
 * etcd. That work needs no leader, and must go on while the first is busy. The third calls
 * mover_tell_users(), which reads etcd's users whenever the relay asks for them. The relay is the
 * part of the member that passes clients' calls on to etcd (relay.h).
 *
 * A mover remembers nothing that matters. So it may be killed between any two calls of its ports,
 * or run on after another has replaced it. docs/internals/migration.md says why that is safe.
 */
#ifndef DECREE_MIGRATION_MOVER_H
#define DECREE_MIGRATION_MOVER_H

#include "logger.h"
#include "mover_ports.h"

/* An error text ends with these words if decree can only go back to a new etcd. `decree migrate`
 * then prints how to restore one. */
#define MOVER_RESTORE "; go back to an etcd that is restored from a new snapshot of decree"

/* At the end of a move back to etcd, clients must log in there again. The migration's status shows
 * this text while decree waits for that, for at most MOVER_LOGINS_MS. The status shows how long
 * clients were paused only after this wait has ended. */
#define MOVER_AWAITS_LOGINS "waiting for clients to log in at etcd"
#define MOVER_LOGINS_MS 10000u

struct mover;

/* Makes a mover, which carries out a migration when the functions below are called. The ports are
 * copied. The second link visits etcd's members while the first keeps its watch.
 * `logger` is borrowed, and may be NULL. The mover logs only in the callbacks
 * that it passes to member->look(), so between two turns of the member. Returns NULL when out of
 * memory. */
struct mover *mover_new(const struct link_port *link, const struct link_port *second_link,
                        const struct member_port *member, const struct logger *logger);
void mover_free(struct mover *mover);

/* Each of these functions does one piece of work, or sleeps; the head of this file says which work.
 * They return false if the member stops. */
bool mover_step(struct mover *mover);
bool mover_tend(struct mover *mover);
bool mover_tell_users(struct mover *mover);

#endif
