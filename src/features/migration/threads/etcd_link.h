/* SPDX-License-Identifier: MIT */
/* etcd_link.h -- implements struct link_port (mover_ports.h): blocking calls to a real etcd, for a migration. Each link has its
 * own libuv loop.
 *
 * A link belongs to one thread, which runs that loop whenever it waits. The watch's messages and the snapshot are buffered in
 * unnamed files, so they take no memory however large they grow. The process must ignore SIGPIPE.
 */
#ifndef DECREE_MIGRATION_ETCD_LINK_H
#define DECREE_MIGRATION_ETCD_LINK_H

#include <stdatomic.h>

#include "mover_ports.h"

struct etcd_link;

/* Makes a link. `folder` is borrowed, and gets the link's temporary files. Returns NULL when out of
 * memory or descriptors. */
struct etcd_link *etcd_link_new(const char *folder);
void etcd_link_free(struct etcd_link *link); /* NULL is fine */

struct link_port etcd_link_port(struct etcd_link *link);

/* Runs the loop until another thread has set the flag and called etcd_link_wake(). */
void etcd_link_await(struct etcd_link *link, const atomic_bool *flag);

/* Any thread may call these. etcd_link_bring_news() ends a sleep in rest(). After etcd_link_stop(), all calls to etcd fail
 * at once. */
void etcd_link_wake(struct etcd_link *link);
void etcd_link_bring_news(struct etcd_link *link);
void etcd_link_stop(struct etcd_link *link);

#endif
