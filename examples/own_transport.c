/* SPDX-License-Identifier: MIT */
/* own_transport.c -- a transport of your own: processes on one machine that talk over Unix datagram sockets in a folder.
 *
 *     ./own_transport n1 n1,n2,n3 FOLDER    ./own_transport n2 n1,n2,n3 FOLDER    ...
 *
 * Each line on standard input is broadcast, and printed by all in the same order. A member keeps its journal in FOLDER/NAME. */
#include <err.h>
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <decree/broadcast.h>
#include <decree/transport.h>

struct wire {
    int socket;         /* one's own */
    const char *folder; /* where those of all are, by id */
    struct decree_transport *transport;
    uint8_t frame[60000];
};

static struct sockaddr_un address_of(const struct wire *wire, decree_node_id member)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};

    snprintf(address.sun_path, sizeof(address.sun_path), "%.90s/%u", wire->folder, member);
    return address;
}

/* The node wants this frame to go to that member; if it cannot go now, it is lost, and that is all. */
static void send_frame(void *context, decree_node_id to, const uint8_t *frame, size_t size)
{
    struct wire *wire = context;
    struct sockaddr_un address = address_of(wire, to);

    if (sendto(wire->socket, frame, size, MSG_DONTWAIT, (void *)&address, sizeof(address)) < 0 &&
        (errno == ENOENT || errno == ECONNREFUSED))
        decree_transport_unreachable(wire->transport, to); /* a hint: nobody has to give it */
}

static void *receive_frames(void *context)
{
    struct wire *wire = context;

    for (ssize_t size; (size = recv(wire->socket, wire->frame, sizeof(wire->frame), 0)) != 0;)
        if (size > 0)
            decree_transport_deliver(wire->transport, wire->frame, (size_t)size);
    return NULL; /* An empty datagram has come. */
}

static void deliver(void *out, decree_node_id origin, const uint8_t *message, uint32_t size)
{
    fprintf(out, "%u: %.*s\n", origin, (int)size, (const char *)message);
    fflush(out);
}

static void done(void *pending, int error)
{
    *(_Atomic int *)pending -= error == 0;
}

int main(int argc, char **argv)
{
    struct wire wire = {.socket = socket(AF_UNIX, SOCK_DGRAM, 0), .folder = argv[argc - 1]};
    struct decree_transport_options how = {send_frame, &wire, sizeof(wire.frame)};
    struct decree_broadcast_options options = {.deliver = deliver, .context = stdout};
    struct decree_broadcast *all;
    _Atomic int pending = 0; /* the own lines that are not delivered yet */
    pthread_t thread;
    char line[1000], data_dir[200], *why = NULL;

    if (argc != 4 || decree_transport_new(&wire.transport, &how) != 0)
        errx(1, "usage: own_transport NAME NAMES FOLDER");
    snprintf(data_dir, sizeof(data_dir), "%s/%s", argv[3], argv[1]);
    options.node = (struct decree_node_options){
        .name = argv[1], .cluster = argv[2], .data_dir = data_dir, .transport = wire.transport};
    if (decree_broadcast_open(&all, &options, &why) != 0)
        errx(1, "%s", why);
    struct sockaddr_un own = address_of(&wire, decree_transport_address(wire.transport));
    remove(own.sun_path); /* of an earlier run */
    if (bind(wire.socket, (struct sockaddr *)&own, sizeof(own)) != 0 ||
        pthread_create(&thread, NULL, receive_frames, &wire) != 0)
        err(1, "%s", own.sun_path);
    for (; fgets(line, sizeof(line), stdin) != NULL; pending++)
        while (decree_broadcast_send(all, line, strcspn(line, "\n"), done, &pending) == DECREE_FULL)
            nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
    for (int ms = 0; pending > 0 && ms < 10000; ms++) /* Without a quorum, the lines never come. */
        nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
    decree_broadcast_close(all);
    sendto(wire.socket, "", 0, 0, (struct sockaddr *)&own, sizeof(own)); /* ends the thread */
    pthread_join(thread, NULL);
    decree_transport_free(wire.transport);
    if (pending > 0)
        fprintf(stderr, "own_transport: %d lines may be lost\n", pending);
    return remove(own.sun_path) != 0 || pending > 0;
}
