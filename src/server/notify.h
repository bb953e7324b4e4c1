/* SPDX-License-Identifier: MIT */
/* notify.h -- reports the state of the process to systemd, for units with Type=notify.
 *
 * Each report is one datagram with a line such as READY=1, sent to the socket that $NOTIFY_SOCKET
 * names.
 */
#ifndef DECREE_SERVER_NOTIFY_H
#define DECREE_SERVER_NOTIFY_H

/* Sends the state, or does nothing if $NOTIFY_SOCKET is not set. Returns 0 or an errno, which is
 * EAGAIN while systemd does not read. */
[[nodiscard]] int notify_manager(const char *state);

/* Asks systemd to wait another minute for the start, and to show this text. */
void notify_waiting(const char *status);

/* Sends READY=1, and replaces an earlier text. Returns what notify_manager() returns. */
[[nodiscard]] int notify_ready(void);

#endif
