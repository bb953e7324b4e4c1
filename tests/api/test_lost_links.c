/* SPDX-License-Identifier: MIT */
/* test_lost_links.c -- nodes and groups of the library behind a proxy that forgets its connections, on each network.
 *
 * The proxy goes on reading a forgotten connection, so the kernel acknowledges every byte. It passes nothing on, not even a close.
 */
#include <ftw.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>
#include <uv.h>

#include <decree/groups.h>

#include "free_port.h"

#define PATIENCE_MS 60000u /* only catches a hang */
#define NETWORKS 3u
#define MEMBERS 2u /* with two members, each command needs the link between them */
#define CLUSTERS (2 * NETWORKS)
#define PLACES (CLUSTERS * MEMBERS)
#define SOCKETS_MAX 800u

static char root[] = "/tmp/decree-test-lost-links-XXXXXX";

/* Where a member runs. The others call it at proxy_port. */
static struct place {
    uint16_t proxy_port, port;
    struct decree_groups *groups; /* NULL: it is a plain node */
    struct decree_node *node;
} places[PLACES];

/* ---- the proxy ---- */

static struct {
    uv_thread_t thread;
    atomic_bool forgets, ends;
    /* The listeners come first. The two sockets of a connection are neighbours, and the first has an even index. */
    struct pollfd sockets[SOCKETS_MAX];
    unsigned count;
    unsigned forgotten; /* the sockets before this index pass nothing on */
} proxy;

static struct sockaddr_in loopback(uint16_t port)
{
    return (struct sockaddr_in){
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
}

static void proxy_accept(unsigned place)
{
    struct sockaddr_in address = loopback(places[place].port);
    int near = accept(proxy.sockets[place].fd, NULL, NULL), far = socket(AF_INET, SOCK_STREAM, 0);

    if (near >= 0 && proxy.count < SOCKETS_MAX &&
        connect(far, (struct sockaddr *)&address, sizeof(address)) == 0) {
        proxy.sockets[proxy.count++] = (struct pollfd){.fd = near, .events = POLLIN};
        proxy.sockets[proxy.count++] = (struct pollfd){.fd = far, .events = POLLIN};
        return;
    }
    (void)close(near);
    (void)close(far);
}

static void proxy_close(unsigned at)
{
    if (proxy.sockets[at].fd >= 0)
        (void)close(proxy.sockets[at].fd);
    proxy.sockets[at] = (struct pollfd){.fd = -1};
}

static void proxy_pass(unsigned at)
{
    uint8_t data[4096];
    ssize_t size = recv(proxy.sockets[at].fd, data, sizeof(data), 0);

    if (size <= 0)
        proxy_close(at);
    if (at < proxy.forgotten)
        return;
    if (size <= 0)
        proxy_close(at ^ 1);
    else
        (void)send(proxy.sockets[at ^ 1].fd, data, (size_t)size, MSG_NOSIGNAL);
}

static void proxy_run(void *)
{
    while (!proxy.ends) {
        if (poll(proxy.sockets, proxy.count, 20) <= 0)
            continue;
        if (atomic_exchange(&proxy.forgets, false))
            proxy.forgotten = proxy.count;
        for (unsigned at = 0; at < proxy.count; at++)
            if (proxy.sockets[at].revents != 0)
                (at < PLACES ? proxy_accept : proxy_pass)(at);
    }
    for (unsigned at = 0; at < proxy.count; at++)
        proxy_close(at);
}

static void proxy_start(void)
{
    for (struct place *place = places; place < places + PLACES; place++) {
        int listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
        struct sockaddr_in address;

        place->port = free_port();
        place->proxy_port = free_port();
        address = loopback(place->proxy_port);
        assert_int_equal(bind(listener, (struct sockaddr *)&address, sizeof(address)), 0);
        assert_int_equal(listen(listener, 16), 0);
        proxy.sockets[proxy.count++] = (struct pollfd){.fd = listener, .events = POLLIN};
    }
    assert_int_equal(uv_thread_create(&proxy.thread, proxy_run, NULL), 0);
}

/* ---- the members ---- */

static void *apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    (void)context, (void)slot, (void)data, (void)size;
    return NULL;
}

static void open_place(unsigned at)
{
    static const char *const NAMES[NETWORKS] = {"tcp", "http", "grpc"};
    const char *network = NAMES[at / MEMBERS % NETWORKS], *name = at % MEMBERS == 0 ? "n1" : "n2";
    const struct place *first = &places[at - at % MEMBERS];
    struct place *place = &places[at];
    char cluster[64], address[32], folder[64];
    struct decree_node_options options = {.machine = {.apply = apply, .without_digest = true}};
    struct decree_groups_options groups = {.name = name,
                                           .cluster = cluster,
                                           .data_dir = folder,
                                           .network = network,
                                           .listen = address,
                                           .log_level = DECREE_LOG_ERROR};

    (void)snprintf(cluster, sizeof(cluster), "n1=127.0.0.1:%u,n2=127.0.0.1:%u", first[0].proxy_port,
                   first[1].proxy_port);
    (void)snprintf(address, sizeof(address), "127.0.0.1:%u", place->port);
    (void)snprintf(folder, sizeof(folder), "%s/%u", root, at);
    if (at < PLACES / 2) {
        assert_int_equal(decree_groups_open(&place->groups, &groups, NULL), 0);
        assert_int_equal(decree_group_open(&place->node, place->groups, "group", &options, NULL),
                         0);
        return;
    }
    options.name = name;
    options.cluster = cluster;
    options.data_dir = folder;
    options.listen = address;
    options.network = network;
    options.log_level = DECREE_LOG_ERROR;
    assert_int_equal(decree_node_open(&place->node, &options, NULL), 0);
}

static void propose_everywhere(void)
{
    for (unsigned at = 0; at < PLACES; at++)
        if (decree_node_propose_wait(places[at].node, "+", 1, PATIENCE_MS, NULL, NULL) != 0)
            fail_msg("the command at place %u was not decided", at);
}

static int remove_entry(const char *path, const struct stat *status, int kind, struct FTW *walk)
{
    (void)status, (void)kind, (void)walk;
    return remove(path);
}

/* All clusters run at once, because each waits some seconds for its links to time out. */
static void commands_are_decided_again_after_all_connections_are_forgotten(void **)
{
    assert_non_null(mkdtemp(root));
    proxy_start();
    for (unsigned at = 0; at < PLACES; at++)
        open_place(at);
    propose_everywhere();
    proxy.forgets = true;
    propose_everywhere();
    for (unsigned at = 0; at < PLACES; at++) {
        decree_node_close(places[at].node);
        decree_groups_close(places[at].groups);
    }
    proxy.ends = true;
    assert_int_equal(uv_thread_join(&proxy.thread), 0);
    assert_true(proxy.forgotten >= PLACES + 2 * PLACES && proxy.count > proxy.forgotten);
    assert_int_equal(nftw(root, remove_entry, 8, FTW_DEPTH | FTW_PHYS), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(commands_are_decided_again_after_all_connections_are_forgotten),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
