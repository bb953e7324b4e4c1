/* SPDX-License-Identifier: MIT */
/* silent_address.c -- see silent_address.h. */
#include "silent_address.h"

#include <assert.h>
#include <netinet/in.h>
#include <string.h>
#include <unistd.h>

int listen_on_free_port(struct sockaddr_storage *ret_address, int backlog)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(address);
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int error = bind(listener, (struct sockaddr *)&address, size);

    if (error == 0)
        error = getsockname(listener, (struct sockaddr *)&address, &size);
    if (error == 0 && backlog >= 0)
        error = listen(listener, backlog);
    assert(error == 0);
    memcpy(ret_address, &address, sizeof(address));
    return listener;
}

void silent_address_open(struct silent_address *silent, struct sockaddr_storage *ret_address)
{
    silent->listener = listen_on_free_port(ret_address, 0);
    for (int i = 0; i < SILENT_ADDRESS_FILLERS; i++) {
        silent->fillers[i] = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        /* NOLINTNEXTLINE(bugprone-unused-return-value): it only has to fill the backlog */
        (void)connect(silent->fillers[i], (struct sockaddr *)ret_address,
                      sizeof(struct sockaddr_in));
    }
}

void silent_address_close(struct silent_address *silent)
{
    for (int i = 0; i < SILENT_ADDRESS_FILLERS; i++)
        close(silent->fillers[i]);
    close(silent->listener);
}
