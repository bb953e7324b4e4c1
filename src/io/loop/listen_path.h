/* SPDX-License-Identifier: MIT */
/* listen_path.h -- binds a unix socket to listen on. It uses a uv_tcp_t, which works with any
 * stream socket. So the code for TCP connections also serves unix ones. */
#ifndef DECREE_LOOP_LISTEN_PATH_H
#define DECREE_LOOP_LISTEN_PATH_H

#include <uv.h>

#define LISTEN_PATH_BYTES 108u /* including the terminating zero */

/* Binds the socket, which creates its file. The caller removes that file later. An existing file is
 * replaced only if it is the socket of a dead process. Returns 0 or libuv's error. */
[[nodiscard]] int listen_path_bind(uv_tcp_t *listener, const char *path);

#endif
