/* SPDX-License-Identifier: MIT */
/* silent_address.h -- an address on which connections are neither accepted nor refused, as if packets to it
 * were lost: the queue of its listener is full, and the kernel drops what comes. */
#ifndef DECREE_TESTS_LOOP_SILENT_ADDRESS_H
#define DECREE_TESTS_LOOP_SILENT_ADDRESS_H

#include <sys/socket.h>

#define SILENT_ADDRESS_FILLERS 4

struct silent_address {
    int listener, fillers[SILENT_ADDRESS_FILLERS];
};

void silent_address_open(struct silent_address *silent, struct sockaddr_storage *ret_address);
void silent_address_close(struct silent_address *silent);

/* Listens on a free port of 127.0.0.1, and returns the socket. If backlog is -1, it only
 * reserves the port without listening, so that connections are refused. */
int listen_on_free_port(struct sockaddr_storage *ret_address, int backlog);

#endif
