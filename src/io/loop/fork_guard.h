/* SPDX-License-Identifier: MIT */
/* fork_guard.h -- keeps a forked child from holding the sockets and locks of nodes.
 *
 * A child that does not call exec, as in a preforking server, would keep these descriptors open.
 * The parent could then not open its node again, and peers would send to a connection that
 * nobody reads. So in the child, they are replaced with /dev/null.
 *
 * Any thread may call these functions.
 */
#ifndef DECREE_LOOP_FORK_GUARD_H
#define DECREE_LOOP_FORK_GUARD_H

#include <uv.h>

/* Switches the guard on for this process. Until then, the other functions do nothing. */
void fork_guard_start(void);

/* Makes forked children lose this descriptor. The guard remembers the file's device and inode, so a
 * socket can be closed without fork_guard_remove(). If memory runs out, the descriptor stays
 * unguarded. */
void fork_guard_add(int descriptor);
void fork_guard_add_socket(const uv_tcp_t *socket);

/* Stops guarding a descriptor. Call this before closing a regular file, because its inode, unlike a
 * socket's, may be reused for a later file of the program. */
void fork_guard_remove(int descriptor);

#endif
