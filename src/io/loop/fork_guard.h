/* SPDX-License-Identifier: MIT */
/* fork_guard.h -- takes the sockets and locks of nodes away from a forked child.
 *
 * A child that only serves requests, as in a preforking server, would keep them open. Then the parent could not open its
 * node again, and peers would send to a connection that nobody reads. So the child gets /dev/null in their place.
 * Any thread may call these functions.
 */
#ifndef DECREE_LOOP_FORK_GUARD_H
#define DECREE_LOOP_FORK_GUARD_H

#include <uv.h>

/* Switches the guard on for this process. Until then, the other functions do nothing. */
void fork_guard_start(void);

/* The guard remembers the identity of the file, so the owner closes a socket as usual. Without memory, a child keeps it. */
void fork_guard_add(int descriptor);
void fork_guard_add_socket(const uv_tcp_t *socket);

/* Call this before the close of a file. Unlike a socket's, its identity may go to a later file of the program. */
void fork_guard_remove(int descriptor);

#endif
