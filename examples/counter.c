/* SPDX-License-Identifier: MIT */
/* counter.c -- a replicated counter. Alone:
 *
 *     ./counter n1 n1
 *
 * or three of them, each in a terminal of its own:
 *
 *     CLUSTER=n1=127.0.0.1:7001,n2=127.0.0.1:7002,n3=127.0.0.1:7003
 *     ./counter n1 $CLUSTER       ./counter n2 $CLUSTER       ./counter n3 $CLUSTER
 *
 * A number on standard input is added on all of them; an empty line asks for the sum, as it is at
 * that moment in the whole cluster. Each keeps its journal in ./counter-NAME: stop one, start it
 * again, and it knows the sum.
 */
#include <inttypes.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <decree/node.h>

/* The state machine: what each node does with each command, in the same order everywhere. */
static void *counter_apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    int64_t *sum = context, amount = 0;

    (void)slot;
    if (size == sizeof(amount))
        memcpy(&amount, data, sizeof(amount));
    *sum += amount;
    return sum;
}

/* With a digest, the node checks each replay, and compares its state with its peers. */
static uint64_t counter_digest(void *sum)
{
    return 2 * *(uint64_t *)sum + 1;
}

/* Saving: the node copies the sum to a file now and then, and deletes the journal before it. So a restart
 * need not apply all commands again. A large state is returned in several pieces, as it was at the
 * beginning; this one fits into a single piece. */
static void *counter_save_begin(void *context)
{
    int64_t *saved = malloc(sizeof(*saved));

    if (saved != NULL)
        *saved = *(int64_t *)context;
    return saved;
}

static int counter_save_next(void *context, void *save, uint8_t *data, size_t size,
                             size_t *ret_size)
{
    (void)context;
    *ret_size = size < sizeof(int64_t) ? 0 : sizeof(int64_t);
    memcpy(data, save, *ret_size);
    return *ret_size == 0; /* 1: there is more, but it needs more room */
}

static void counter_save_end(void *context, void *save)
{
    (void)context;
    free(save);
}

/* Loading: the bytes come in portions of any size. The sum changes only when all are there. */
struct loading {
    uint8_t bytes[sizeof(int64_t)];
    size_t size;
};

static void *counter_load_begin(void *context)
{
    (void)context;
    return calloc(1, sizeof(struct loading));
}

static int counter_load_next(void *context, void *load, const uint8_t *data, size_t size)
{
    struct loading *loading = load;

    (void)context;
    if (size > sizeof(loading->bytes) - loading->size)
        return DECREE_CORRUPT;
    memcpy(loading->bytes + loading->size, data, size);
    loading->size += size;
    return 0;
}

static int counter_load_end(void *context, void *load, bool accept)
{
    struct loading *loading = load;
    bool complete = loading->size == sizeof(loading->bytes);

    if (accept && complete)
        memcpy(context, loading->bytes, sizeof(loading->bytes));
    free(loading);
    return accept && !complete ? DECREE_CORRUPT : 0;
}

struct answer {
    sem_t ready;
    int64_t *sum; /* belongs to the loop thread: looked at only in a completion */
};

/* Called on the loop thread, when the command was applied here or the read may be answered. */
static void print_sum(void *argument, int error, decree_slot slot, void *result)
{
    struct answer *answer = argument;

    (void)result;
    if (error == 0)
        printf("%" PRId64 " after slot %" PRIu64 "\n", *answer->sum, slot);
    else
        printf("%s\n", decree_error_text(error));
    fflush(stdout);
    sem_post(&answer->ready);
}

int main(int argc, char **argv)
{
    char data_dir[128], line[64], *why = NULL;
    int64_t sum = 0;
    struct answer answer = {.sum = &sum};
    struct decree_node *node;
    struct decree_node_options options = {
        .name = argc == 3 ? argv[1] : "n1",
        .cluster = argc == 3 ? argv[2] : "n1",
        .data_dir = data_dir,
        .machine = {.context = &sum,
                    .apply = counter_apply,
                    .save_begin = counter_save_begin,
                    .save_next = counter_save_next,
                    .save_end = counter_save_end,
                    .load_begin = counter_load_begin,
                    .load_next = counter_load_next,
                    .load_end = counter_load_end,
                    .digest = counter_digest},
    };

    snprintf(data_dir, sizeof(data_dir), "counter-%s", options.name);
    sem_init(&answer.ready, 0, 0);
    if (decree_node_open(&node, &options, &why) != 0) {
        fprintf(stderr, "counter: %s\n", why);
        free(why);
        return 1;
    }
    while (fgets(line, sizeof(line), stdin) != NULL) {
        int64_t amount = strtoll(line, NULL, 10);
        int error = line[0] == '\n'
                        ? decree_node_read(node, print_sum, &answer)
                        : decree_node_propose(node, &amount, sizeof(amount), print_sum, &answer);

        if (error != 0)
            printf("%s\n", decree_error_text(error));
        else
            sem_wait(&answer.ready);
    }
    decree_node_close(node);
    return 0;
}
