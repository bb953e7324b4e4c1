/* SPDX-License-Identifier: MIT */
/* listen_path.c -- see listen_path.h. */
#include "listen_path.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "os.h"

static int listen_path_remove_stale(const struct sockaddr_un *address)
{
    struct stat status;
    int probe, error = 0;

    if (lstat(address->sun_path, &status) != 0)
        return 0;
    if (!S_ISSOCK(status.st_mode))
        return UV_EEXIST;
    probe = os_socket(AF_UNIX, SOCK_STREAM, false);
    if (probe < 0)
        return uv_translate_sys_error(errno);
    if (connect(probe, (const struct sockaddr *)address, sizeof(*address)) == 0 || errno == EAGAIN)
        error = UV_EADDRINUSE;
    else if (errno != ECONNREFUSED || unlink(address->sun_path) != 0)
        error = uv_translate_sys_error(errno);
    (void)close(probe);
    return error;
}

int listen_path_bind(uv_tcp_t *listener, const char *path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int fd, error;

    _Static_assert(sizeof(address.sun_path) <= LISTEN_PATH_BYTES,
                   "callers have room for each path");
    if (strlen(path) >= sizeof(address.sun_path))
        return UV_ENAMETOOLONG;
    memcpy(address.sun_path, path, strlen(path) + 1);
    error = listen_path_remove_stale(&address);
    if (error != 0)
        return error;
    fd = os_socket(AF_UNIX, SOCK_STREAM, true);
    if (fd < 0)
        return uv_translate_sys_error(errno);
    error = bind(fd, (const struct sockaddr *)&address, sizeof(address)) == 0
                ? uv_tcp_open(listener, fd)
                : uv_translate_sys_error(errno);
    if (error != 0)
        (void)close(fd);
    return error;
}
