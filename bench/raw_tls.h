/* SPDX-License-Identifier: MIT */
/* raw_tls.h -- TLS for the connections of raw_http2.h. The server's certificate is not checked,
 * because the server is one that the benchmark has started. Any error ends the program.
 */
#ifndef DECREE_BENCH_RAW_TLS_H
#define DECREE_BENCH_RAW_TLS_H

#include <stddef.h>
#include <sys/types.h>

struct raw_tls;

/* Makes the handshake on a connected socket, which then does not block. */
struct raw_tls *raw_tls_open(int socket);
void raw_tls_close(struct raw_tls *tls);

/* These return what send() and recv() return. */
ssize_t raw_tls_send(struct raw_tls *tls, const void *data, size_t size);
ssize_t raw_tls_receive(struct raw_tls *tls, void *data, size_t size);

/* True if input is buffered, which epoll does not report. */
bool raw_tls_has_input(const struct raw_tls *tls);

#endif
