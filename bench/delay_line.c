/* SPDX-License-Identifier: MIT */
/* delay_line.c -- delays the packets between two TUN devices, for kernels without netem.
 *
 *     delay_line DEVICE DEVICE MICROSECONDS
 *
 * Creates both devices, prints "ready 1", and passes each IP packet from one to the other after the
 * delay, in order. The devices may then move to other network namespaces. The program runs until it
 * is killed. It holds up to PACKETS_MAX packets for each direction. Further packets wait in the
 * device's own queue, which drops them when it is full too.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#define PACKET_BYTES_MAX 1500u /* the MTU of a new device */
#define PACKETS_MAX 8192u
#define SECOND_NS UINT64_C(1000000000)

struct packet {
    uint64_t due_ns;
    size_t size;
    uint8_t bytes[PACKET_BYTES_MAX];
};

struct direction {
    int from, to;
    uint64_t taken, delivered;
    struct packet ring[PACKETS_MAX];
};

static _Noreturn void line_fail(const char *what)
{
    fprintf(stderr, "delay_line: %s: %s\n", what, strerror(errno));
    exit(1);
}

static uint64_t line_now_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * SECOND_NS + (uint64_t)now.tv_nsec;
}

static int line_create_device(const char *name)
{
    struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI};
    int device = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);

    if (device < 0)
        line_fail("/dev/net/tun");
    (void)snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", name);
    if (ioctl(device, TUNSETIFF, &request) != 0)
        line_fail(name);
    return device;
}

static void line_take(struct direction *direction, uint64_t delay_ns)
{
    while (direction->taken - direction->delivered < PACKETS_MAX) {
        struct packet *packet = &direction->ring[direction->taken % PACKETS_MAX];
        ssize_t size = read(direction->from, packet->bytes, sizeof(packet->bytes));

        if (size < 0 && errno == EAGAIN)
            return;
        if (size < 0)
            line_fail("read");
        packet->size = (size_t)size;
        packet->due_ns = line_now_ns() + delay_ns;
        direction->taken++;
    }
}

/* Delivers the packets that are due. Returns the time until the next one is due, or one second. */
static uint64_t line_deliver(struct direction *direction)
{
    for (; direction->delivered < direction->taken; direction->delivered++) {
        const struct packet *packet = &direction->ring[direction->delivered % PACKETS_MAX];
        uint64_t now_ns = line_now_ns();

        if (packet->due_ns > now_ns)
            return packet->due_ns - now_ns;
        /* A device that is down loses the packet. */
        if (write(direction->to, packet->bytes, packet->size) < 0 && errno != EIO)
            line_fail("write");
    }
    return SECOND_NS;
}

static void line_turn(struct direction directions[2], uint64_t delay_ns)
{
    struct pollfd devices[2];
    struct timespec timeout;
    uint64_t wait_ns = SECOND_NS;

    for (int i = 0; i < 2; i++) {
        struct direction *direction = &directions[i];
        uint64_t next_ns;

        line_take(direction, delay_ns);
        next_ns = line_deliver(direction);
        wait_ns = next_ns < wait_ns ? next_ns : wait_ns;
        devices[i] = (struct pollfd){
            .fd = direction->taken - direction->delivered < PACKETS_MAX ? direction->from : -1,
            .events = POLLIN};
    }
    timeout = (struct timespec){(time_t)(wait_ns / SECOND_NS), (long)(wait_ns % SECOND_NS)};
    if (ppoll(devices, 2, &timeout, NULL) < 0 && errno != EINTR)
        line_fail("poll");
}

int main(int argc, char **argv)
{
    static struct direction directions[2];
    char *end = NULL;
    uint64_t delay_us = argc == 4 ? strtoull(argv[3], &end, 10) : 0;

    if (delay_us == 0 || delay_us > 10000000 || *end != '\0') {
        fprintf(stderr, "usage: delay_line DEVICE DEVICE MICROSECONDS (1 to 10000000)\n");
        return 64;
    }
    directions[0].from = directions[1].to = line_create_device(argv[1]);
    directions[1].from = directions[0].to = line_create_device(argv[2]);
    (void)prctl(PR_SET_TIMERSLACK, 1UL);
    printf("ready 1\n");
    (void)fflush(stdout);
    for (;;)
        line_turn(directions, delay_us * 1000);
}
