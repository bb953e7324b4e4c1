/* SPDX-License-Identifier: MIT */
/* notify.c -- reports the state of the process to systemd; see notify.h. */
#include "notify.h"

#include <assert.h>
#include <errno.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

/* Converts $NOTIFY_SOCKET to an address. It is a path, or a name in the abstract namespace if it
 * begins with '@'. */
static int find_address(const char *name, struct sockaddr_un *ret_address, socklen_t *ret_size)
{
    size_t length = strlen(name);

    *ret_address = (struct sockaddr_un){.sun_family = AF_UNIX};
    if ((name[0] != '/' && name[0] != '@') || length < 2)
        return EAFNOSUPPORT;
    if (length >= sizeof(ret_address->sun_path))
        return ENAMETOOLONG;
    memcpy(ret_address->sun_path, name, length);
    if (name[0] == '@')
        ret_address->sun_path[0] = '\0';
    *ret_size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + length);
    return 0;
}

static atomic_bool has_status;

int notify_manager(const char *state)
{
    const char *name = getenv("NOTIFY_SOCKET");
    struct sockaddr_un address;
    socklen_t size;
    int error, fd;

    assert(state[0] != '\0');
    if (name == NULL || name[0] == '\0')
        return 0;
    if (strstr(state, "STATUS=") != NULL)
        has_status = true;
    error = find_address(name, &address, &size);
    if (error != 0)
        return error;
    fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return errno;
    if (sendto(fd, state, strlen(state), MSG_NOSIGNAL | MSG_DONTWAIT,
               (const struct sockaddr *)&address, size) < 0)
        error = errno;
    close(fd);
    return error;
}

void notify_waiting(const char *status)
{
    char state[512];

    (void)snprintf(state, sizeof(state), "EXTEND_TIMEOUT_USEC=60000000\nSTATUS=%.*s",
                   (int)strcspn(status, "\n"), status);
    (void)notify_manager(state);
}

int notify_ready(void)
{
    int error = notify_manager("READY=1");

    return error == 0 && has_status ? notify_manager("STATUS=Ready") : error;
}
