/* SPDX-License-Identifier: MIT */
/* socket_progress.h -- shows whether the bytes written to a connection are arriving, however
 * slowly.
 *
 * The duration of a whole message cannot tell a slow link from a broken one. All functions are for
 * the loop's thread. Both counts are 0 for a connection that is being closed.
 */
#ifndef DECREE_LOOP_SOCKET_PROGRESS_H
#define DECREE_LOOP_SOCKET_PROGRESS_H

#include <stdint.h>

#include <uv.h>

/* Returns the bytes that the other machine has acknowledged since the connection began, or 0 if the
 * system does not report them. */
uint64_t socket_acked(const uv_tcp_t *socket);

/* See os_tcp_packets(). */
void socket_packets(const uv_tcp_t *socket, uint32_t *ret_sent, uint32_t *ret_lost);

/* Returns the bytes that the kernel has taken and the other machine has not acknowledged. */
uint64_t socket_waiting(const uv_tcp_t *socket);

/* Returns true if the output has moved since the last call with this `mark`, which begins as 0. */
bool socket_has_moved(const uv_tcp_t *socket, uint64_t *mark);

/* See os_tcp_limit_unsent(). */
void socket_limit_unsent(uv_tcp_t *socket, int bytes);

/* Turns TCP keepalive on, as etcd does. An idle connection is probed at this interval, and ends
 * after nine probes without an answer. With libuv's own setting, unanswered probes are repeated
 * each second, so an outage of ten seconds could end every idle watch. */
void socket_keep_alive(uv_tcp_t *socket, unsigned interval_s);

#endif
