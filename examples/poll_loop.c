/* SPDX-License-Identifier: MIT */
/* poll_loop.c -- a replicated counter in a plain poll() loop, without a thread. In three terminals:
 *
 *     CLUSTER=n1=127.0.0.1:7001,n2=127.0.0.1:7002,n3=127.0.0.1:7003
 *     ./poll_loop n1 $CLUSTER       ./poll_loop n2 $CLUSTER       ./poll_loop n3 $CLUSTER
 *
 * A number on standard input is added at all members, and an empty line asks for the sum. The journal is in
 * ./poll-NAME. Everything runs on the one thread, so nothing needs a lock.
 */
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <decree/member.h>

static uint64_t sum;
static unsigned open_requests;

static void *apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    uint64_t amount = 0;

    (void)context, (void)slot;
    if (size == sizeof(amount))
        memcpy(&amount, data, sizeof(amount));
    sum += amount;
    return NULL;
}

static int save(void *context, void **ret_data, size_t *ret_size)
{
    (void)context;
    if ((*ret_data = malloc(sizeof(sum))) == NULL)
        return DECREE_NOMEM;
    memcpy(*ret_data, &sum, sizeof(sum));
    *ret_size = sizeof(sum);
    return 0;
}

static int load(void *context, const void *data, size_t size)
{
    (void)context;
    if (size != sizeof(sum))
        return DECREE_CORRUPT;
    memcpy(&sum, data, sizeof(sum));
    return 0;
}

/* This is the digest of counter.c, so the two programs can share a cluster. */
static uint64_t digest(void *context)
{
    (void)context;
    return 2 * sum + 1;
}

static void done(void *argument, int error, decree_slot slot, void *result)
{
    (void)argument, (void)slot, (void)result;
    open_requests--;
    if (error == 0)
        printf("%" PRId64 "\n", (int64_t)sum);
    else
        fprintf(stderr, "%s\n", decree_error_text(error));
    fflush(stdout);
}

static void leader_changed(void *context, struct decree_node *node, decree_node_id leader)
{
    (void)context;
    if (leader == decree_node_self(node))
        fprintf(stderr, "this member leads\n");
}

static void ask(struct decree_node *node, const char *line)
{
    int64_t amount = strtoll(line, NULL, 10);
    int error = line[0] == '\0' ? decree_node_read(node, done, NULL)
                                : decree_node_propose(node, &amount, sizeof(amount), done, NULL);

    open_requests++;
    if (error != 0)
        done(NULL, error, 0, NULL);
}

/* Reads from standard input, and handles a line when it is complete. Returns false at the end of
 * the input. */
static bool read_input(struct decree_node *node)
{
    static char line[32];
    static size_t used;
    char bytes[4096];
    ssize_t count = read(STDIN_FILENO, bytes, sizeof(bytes));

    for (ssize_t i = 0; i < count; i++) {
        if (bytes[i] == '\n') {
            line[used] = '\0';
            ask(node, line);
            used = 0;
        } else if (used < sizeof(line) - 1) {
            line[used++] = bytes[i];
        }
    }
    return count > 0;
}

int main(int argc, char **argv)
{
    char folder[80], *why;
    struct decree_node_options options = {
        .name = argc > 1 ? argv[1] : "n1",
        .cluster = argc > 2 ? argv[2] : "n1",
        .data_dir = folder,
        .machine = {.apply = apply, .save = save, .load = load, .digest = digest},
        .leader_changed = leader_changed};
    struct pollfd events[] = {{.fd = STDIN_FILENO, .events = POLLIN}, {.events = POLLIN}};
    struct decree_node *node;
    int timeout_ms = 0;

    snprintf(folder, sizeof(folder), "poll-%s", options.name);
    if (decree_member_open(&node, &options, &why) != 0) {
        fprintf(stderr, "%s\n", why != NULL ? why : "out of memory");
        free(why);
        return 1;
    }
    events[1].fd = decree_member_fd(node);
    while (events[0].fd >= 0 || open_requests > 0) {
        if (poll(events, 2, timeout_ms) > 0 && events[0].revents != 0 && !read_input(node))
            events[0].fd = -1;
        timeout_ms = decree_member_run(node);
    }
    decree_node_close(node);
    return 0;
}
