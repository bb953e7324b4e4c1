/* SPDX-License-Identifier: MIT */
/* socket_progress.c -- see socket_progress.h. */
#include "socket_progress.h"

#include "os.h"

static int socket_of(const uv_tcp_t *socket)
{
    uv_os_fd_t fd = -1;

    return uv_fileno((const uv_handle_t *)socket, &fd) == 0 ? fd : -1;
}

uint64_t socket_acked(const uv_tcp_t *socket)
{
    return os_tcp_acked(socket_of(socket));
}

uint64_t socket_waiting(const uv_tcp_t *socket)
{
    return os_tcp_waiting(socket_of(socket));
}

void socket_keep_alive(uv_tcp_t *socket, unsigned interval_s)
{
    if (uv_tcp_keepalive(socket, 1, interval_s) == 0)
        os_tcp_probes(socket_of(socket), (int)interval_s, 9);
}
