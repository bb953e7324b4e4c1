/* SPDX-License-Identifier: MIT */
/* socket_progress.c -- see socket_progress.h. */
#include "socket_progress.h"

#include "os.h"

static int socket_of(const uv_tcp_t *socket)
{
    uv_os_fd_t fd = -1;

    return uv_fileno((const uv_handle_t *)socket, &fd) == 0 ? fd : -1;
}

void socket_packets(const uv_tcp_t *socket, uint32_t *ret_sent, uint32_t *ret_lost)
{
    os_tcp_packets(socket_of(socket), ret_sent, ret_lost);
}

uint64_t socket_acked(const uv_tcp_t *socket)
{
    return os_tcp_acked(socket_of(socket));
}

uint64_t socket_waiting(const uv_tcp_t *socket)
{
    return os_tcp_waiting(socket_of(socket));
}

/* A change in the size of libuv's write queue also counts as progress, because unix sockets and
 * some systems do not report acknowledged bytes. */
bool socket_has_moved(const uv_tcp_t *socket, uint64_t *mark)
{
    uint64_t before = *mark;

    *mark = socket_acked(socket) - uv_stream_get_write_queue_size((const uv_stream_t *)socket);
    return *mark != before;
}

void socket_limit_unsent(uv_tcp_t *socket, int bytes)
{
    os_tcp_limit_unsent(socket_of(socket), bytes);
}

void socket_keep_alive(uv_tcp_t *socket, unsigned interval_s)
{
    if (uv_tcp_keepalive(socket, 1, interval_s) == 0)
        os_tcp_probes(socket_of(socket), (int)interval_s, 9);
}
