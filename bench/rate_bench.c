/* SPDX-License-Identifier: MIT */
/* rate_bench.c -- commands of 64 bytes at a fixed rate, on three processes with tcp and synced journals; see three.h.
 *
 *     rate_bench THOUSANDS_PER_SECOND SECONDS [DIR]
 *
 * A latency counts from the time at which its command was due, so a member that stalls does not slow the load down.
 * Beside the lines of three.h, it prints "p50_us", "p99_us" and "p999_us".
 */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <decree/node.h>

#include "three.h"

#define COMMAND_BYTES 64u
#define PAUSE_US 100u
#define WARM_UP_SECONDS 0.3
/* One command in this many is timed. Reading the clock for each would take 2 % of two cores. */
#define SAMPLED_PART 7u
#define BUCKET_US 10u
#define BUCKETS 100000u /* the last one has all latencies of a second or more */

static struct three_load *load;
static double rate, began;
static uint64_t warm_count, last_count, samples, counts[BUCKETS];

static void *apply(void *context, decree_slot slot, const uint8_t *command, uint32_t size)
{
    (void)context, (void)slot, (void)command, (void)size;
    return NULL;
}

static void print_percentile(const char *name, double share)
{
    uint64_t seen = 0;
    uint32_t used = 0;

    while (used < BUCKETS && (double)seen < share * (double)samples)
        seen += counts[used++];
    printf("%s %u\n", name, used * BUCKET_US);
}

static void sample(double latency)
{
    double bucket = latency * 1e6 / BUCKET_US;

    counts[bucket <= 0 ? 0 : bucket < BUCKETS - 1 ? (uint32_t)bucket : BUCKETS - 1]++;
    samples++;
    load->latency_sum += SAMPLED_PART * latency;
}

static void done(void *argument, int error, decree_slot slot, void *result)
{
    static uint64_t completed;

    (void)slot, (void)result;
    if (error != 0)
        exit(1);
    if (++completed > warm_count) {
        load->finished++;
        if (completed % SAMPLED_PART == 0)
            sample(three_now() - began - (double)(uintptr_t)argument / rate);
    }
    if (completed == last_count) {
        print_percentile("p50_us", 0.5);
        print_percentile("p99_us", 0.99);
        print_percentile("p999_us", 0.999);
        fflush(stdout);
    }
    if (completed == warm_count || completed == last_count)
        three_report(load, three_now());
}

static void offer(struct decree_node *node)
{
    static const uint8_t data[COMMAND_BYTES];

    rate = 1000.0 * load->outstanding;
    warm_count = (uint64_t)(rate * WARM_UP_SECONDS);
    last_count = warm_count + (uint64_t)(rate * load->seconds) + 1;
    load->begin = began = three_now();
    for (uintptr_t sent = 0; sent < last_count; usleep(PAUSE_US)) {
        uint64_t due = (uint64_t)((three_now() - began) * rate);

        while (sent < due && sent < last_count &&
               decree_node_propose(node, data, sizeof(data), done, (void *)sent) == 0)
            sent++;
    }
}

static void child(int index, const char *folder, const int ports[3], struct three_load *child_load)
{
    char cluster[128], name[16], *why = NULL;
    struct decree_node_options options = {
        .name = name, .cluster = cluster, .data_dir = folder, .machine.apply = apply};
    struct decree_status status = {0};
    struct decree_node *node;

    load = child_load;
    (void)snprintf(name, sizeof(name), "n%d", index + 1);
    (void)snprintf(cluster, sizeof(cluster), "n1=127.0.0.1:%d,n2=127.0.0.1:%d,n3=127.0.0.1:%d",
                   ports[0], ports[1], ports[2]);
    if (decree_node_open(&node, &options, &why) != 0) {
        fprintf(stderr, "rate_bench: %s\n", why);
        return;
    }
    while (!status.leading) {
        usleep(100000);
        decree_node_status(node, &status);
    }
    usleep(300000);
    offer(node);
    for (;;)
        pause();
}

int main(int argc, char **argv)
{
    return three_run(argc, argv, child);
}
