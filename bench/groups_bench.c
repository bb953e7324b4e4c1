/* SPDX-License-Identifier: MIT */
/* groups_bench.c -- measures the groups of decree/groups.h in three processes, over tcp.
 *
 *     groups_bench GROUPS OUTSTANDING SECONDS DIR [slow|kill|kill-and-ask]
 *
 * Each group has OUTSTANDING commands of 64 bytes under way, at its leader. With 0, each gets one command, and then the
 * program measures the sleeping groups. With 0 GROUPS it runs an ordinary node instead. A second run in the same DIR
 * measures a restart.
 *
 *     slow           there are two more groups: an idle one, and one that sleeps for half a second in each apply
 *     kill           the first process is killed at the end. The others find new leaders, and then it starts again.
 *     kill-and-ask   the same, but each group gets a command at once
 */
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include <decree/groups.h>

#define PROCESSES 3
#define OPENERS 8 /* this many threads open the groups, so that their syncs overlap */
#define GROUPS_MAX 20000u
#define PATIENCE_S 120
#define SLOW_APPLY_US 500000u

enum phase { OPENING = 1, FIRST_COMMANDS, RUNNING, LED_AGAIN, ASLEEP };

/* The counters that all processes share, in shared memory. */
struct board {
    atomic_uint reached[RUNNING + 1];
    atomic_uint working; /* the number of groups that have applied a command */
    atomic_uint awake[PROCESSES];
    atomic_ulong done[PROCESSES];
    atomic_ulong journal_bytes; /* the peak size of the first process's shared journal */
    atomic_bool has_killed, is_led_again;
    atomic_bool is_loaded[GROUPS_MAX];
};

struct shard {
    struct decree_node *node;
    atomic_ulong done; /* the completed commands; only one thread at a time counts */
    bool is_slow, is_idle;
};

static struct board *board;
static pid_t parent;
static unsigned group_count, outstanding;
static const char *trial = "";
static const uint8_t command[64];

static double clock_seconds(clockid_t clock)
{
    struct timespec time;

    if (clock_gettime(clock, &time) != 0)
        exit(1);
    return (double)time.tv_sec + 1e-9 * (double)time.tv_nsec;
}

static void check(int error, const char *why)
{
    if (error == 0)
        return;
    fprintf(stderr, "groups_bench: %s\n", why != NULL ? why : decree_error_text(error));
    _exit(1);
}

/* ---- a process ---- */

static void *apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    const struct shard *shard = context;

    (void)slot, (void)data, (void)size;
    if (shard != NULL && shard->is_slow)
        usleep(SLOW_APPLY_US);
    return NULL;
}

static int save(void *, void **ret_data, size_t *ret_size)
{
    *ret_size = 1;
    *ret_data = calloc(1, 1);
    return *ret_data != NULL ? 0 : DECREE_NOMEM;
}

static int load(void *context, const void *data, size_t size)
{
    (void)context, (void)data, (void)size;
    return 0;
}

static struct decree_machine empty_machine(void *context)
{
    return (struct decree_machine){
        .context = context, .apply = apply, .save = save, .load = load, .without_digest = true};
}

/* Counts a completed command, and proposes the next. A failed command is proposed again.
 * Commands fail when their member loads a checkpoint, because it then loses their results. */
static void done(void *argument, int error, decree_slot slot, void *result)
{
    struct shard *shard = argument;

    (void)slot, (void)result;
    if (error == 0 && shard->done == 0)
        board->working++;
    atomic_store_explicit(&shard->done, shard->done + (error == 0), memory_order_relaxed);
    if ((outstanding > 0 && !shard->is_idle) || error != 0)
        check(decree_node_propose(shard->node, command, sizeof(command), done, shard), NULL);
}

/* Sleeps, or ends the process if its parent has ended. */
static void pause_for(useconds_t us)
{
    if (getppid() != parent)
        _exit(0);
    usleep(us);
}

static void meet(enum phase phase)
{
    board->reached[phase]++;
    while (board->reached[phase] < PROCESSES)
        pause_for(10000);
}

struct openers {
    struct decree_groups *groups;
    struct shard *shards;
    atomic_uint next;
};

static void *open_some(void *context)
{
    struct openers *openers = context;
    char *why = NULL, name[32];

    for (unsigned i; (i = openers->next++) < group_count;) {
        struct decree_node_options options = {.machine = empty_machine(&openers->shards[i])};
        int error;

        (void)snprintf(name, sizeof(name), "shard-%u", i);
        error = decree_group_open(&openers->shards[i].node, openers->groups, name, &options, &why);
        check(error, why);
    }
    return NULL;
}

static struct decree_groups *open_all(struct shard *shards, const char *name, const char *cluster,
                                      const char *folder)
{
    struct decree_groups_options process = {
        .name = name, .cluster = cluster, .data_dir = folder, .log_level = DECREE_LOG_ERROR};
    struct decree_node_options options = {
        .name = name, .cluster = cluster, .data_dir = folder, .machine = empty_machine(NULL)};
    struct openers openers = {.shards = shards};
    pthread_t threads[OPENERS];
    char *why = NULL;
    int error = group_count == 0 ? decree_node_open(&shards[0].node, &options, &why)
                                 : decree_groups_open(&openers.groups, &process, &why);

    check(error, why);
    for (int i = 0; i < OPENERS; i++)
        check(pthread_create(&threads[i], NULL, open_some, &openers) != 0 ? DECREE_NOMEM : 0, NULL);
    for (int i = 0; i < OPENERS; i++)
        (void)pthread_join(threads[i], NULL);
    return openers.groups;
}

/* Proposes the first commands in each group that this process leads, once per group. Returns
 * true when every group has been started in this way, by any process. */
static bool begin_loads(struct shard *shards, unsigned count)
{
    bool all = true;

    for (unsigned i = 0; i < count; i++) {
        struct decree_status status;

        decree_node_status(shards[i].node, &status);
        if (status.leading && !atomic_exchange(&board->is_loaded[i], true))
            for (unsigned j = 0; j == 0 || (j < outstanding && !shards[i].is_slow); j++)
                check(
                    decree_node_propose(shards[i].node, command, sizeof(command), done, &shards[i]),
                    NULL);
        all = all && board->is_loaded[i];
    }
    return all;
}

/* Waits, after the first process was killed, until each group has a leader in another process.
 * With kill-and-ask, it proposes a command in each group instead, and waits until all are
 * decided. */
static void outlive_first(struct shard *shards)
{
    bool asks = strcmp(trial, "kill-and-ask") == 0;

    for (unsigned i = 0; asks && i < group_count; i++) {
        shards[i].done = 0;
        check(decree_node_propose(shards[i].node, command, sizeof(command), done, &shards[i]),
              NULL);
    }
    for (unsigned i = 0; i < group_count;) {
        struct decree_status status;

        decree_node_status(shards[i].node, &status);
        if (asks ? shards[i].done > 0 : status.leader > 1)
            i++;
        else
            pause_for(10000);
    }
    board->is_led_again = true;
}

static void run_process(int index, const char *cluster, const char *root)
{
    unsigned count = group_count == 0 ? 1 : group_count;
    struct shard *shards = calloc(count, sizeof(*shards));
    struct decree_groups_metrics metrics = {0};
    char name[16], folder[4096];
    struct decree_groups *groups;

    (void)snprintf(name, sizeof(name), "n%d", index + 1);
    (void)snprintf(folder, sizeof(folder), "%s/%s", root, name);
    check(shards == NULL ? DECREE_NOMEM : 0, NULL);
    if (strcmp(trial, "slow") == 0)
        shards[0].is_slow = shards[1].is_idle = true;
    groups = open_all(shards, name, cluster, folder);
    meet(OPENING);
    while (!begin_loads(shards, count))
        pause_for(50000);
    board->awake[index] = 1;
    meet(FIRST_COMMANDS);
    for (;;) {
        unsigned long sum = 0;

        for (unsigned i = 0; i < count; i++)
            sum += atomic_load_explicit(&shards[i].done, memory_order_relaxed);
        board->done[index] = sum;
        if (groups != NULL) {
            decree_groups_measure(groups, &metrics);
            board->awake[index] = (unsigned)metrics.awake;
        }
        if (index == 0 && metrics.journal_bytes > board->journal_bytes)
            board->journal_bytes = (unsigned long)metrics.journal_bytes;
        if (index == 1 && board->has_killed && !board->is_led_again)
            outlive_first(shards);
        pause_for(outstanding == 0 ? 100000 : 10000);
    }
}

/* ---- the parent ---- */

static void write_cluster(char *text, size_t size)
{
    int sockets[PROCESSES];
    size_t used = 0;

    for (int i = 0; i < PROCESSES; i++) {
        struct sockaddr_in address = {.sin_family = AF_INET,
                                      .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
        socklen_t length = sizeof(address);

        sockets[i] = socket(AF_INET, SOCK_STREAM, 0);
        if (bind(sockets[i], (struct sockaddr *)&address, length) != 0 ||
            getsockname(sockets[i], (struct sockaddr *)&address, &length) != 0)
            exit(1);
        used += (size_t)snprintf(text + used, size - used, "%sn%d=127.0.0.1:%u", i == 0 ? "" : ",",
                                 i + 1, ntohs(address.sin_port));
    }
    for (int i = 0; i < PROCESSES; i++)
        close(sockets[i]);
}

static double cpu_seconds(pid_t child)
{
    clockid_t clock;

    return clock_getcpuclockid(child, &clock) == 0 ? clock_seconds(clock) : 0;
}

/* Returns a field of /proc/PID/status in MB. `field` includes its colon. */
static double megabytes_of(pid_t child, const char *field)
{
    char path[64], line[256];
    double kilobytes = 0;
    FILE *file;

    (void)snprintf(path, sizeof(path), "/proc/%d/status", (int)child);
    if ((file = fopen(path, "r")) == NULL)
        exit(1);
    while (fgets(line, sizeof(line), file) != NULL)
        if (strncmp(line, field, strlen(field)) == 0)
            kilobytes = strtod(line + strlen(field), NULL);
    (void)fclose(file);
    return kilobytes * 1024 / 1e6;
}

static unsigned long all_done(void)
{
    return board->done[0] + board->done[1] + board->done[2];
}

static bool is_ready(enum phase phase)
{
    bool all_sleep = board->awake[0] + board->awake[1] + board->awake[2] == 0;

    if (phase < RUNNING)
        return board->reached[phase] >= PROCESSES;
    if (phase > RUNNING)
        return phase == ASLEEP ? all_sleep : board->is_led_again;
    return board->working >= (group_count == 0 ? 1 : group_count) && (outstanding > 0 || all_sleep);
}

static bool await(enum phase phase)
{
    double until = clock_seconds(CLOCK_MONOTONIC) + PATIENCE_S;

    while (!is_ready(phase)) {
        if (clock_seconds(CLOCK_MONOTONIC) > until || waitpid(-1, NULL, WNOHANG) != 0)
            return false;
        usleep(10000);
    }
    return true;
}

/* Measures the running processes, and prints the figures. For memory and for the CPU percentage,
 * it prints the maximum over the processes. */
static bool measure(const pid_t children[PROCESSES], double seconds)
{
    double began = clock_seconds(CLOCK_MONOTONIC), opening, settling, cpu[PROCESSES];
    double cpu_sum = 0, cpu_max = 0, megabytes = 0, peak = 0;
    unsigned long count;

    if (!await(OPENING))
        return false;
    opening = clock_seconds(CLOCK_MONOTONIC) - began;
    if (!await(FIRST_COMMANDS) || !await(RUNNING))
        return false;
    settling = clock_seconds(CLOCK_MONOTONIC) - began;
    usleep(1500000);
    began = clock_seconds(CLOCK_MONOTONIC);
    count = all_done();
    for (int i = 0; i < PROCESSES; i++)
        cpu[i] = cpu_seconds(children[i]);
    usleep((useconds_t)(seconds * 1e6));
    seconds = clock_seconds(CLOCK_MONOTONIC) - began;
    count = all_done() - count;
    for (int i = 0; i < PROCESSES; i++) {
        double used = cpu_seconds(children[i]) - cpu[i];
        double resident = megabytes_of(children[i], "VmRSS:"),
               most = megabytes_of(children[i], "VmHWM:");

        cpu_sum += used;
        cpu_max = used > cpu_max ? used : cpu_max;
        megabytes = resident > megabytes ? resident : megabytes;
        peak = most > peak ? most : peak;
    }
    printf("per_second %.0f cpu_us %.2f core_percent %.2f megabytes %.1f peak_megabytes %.1f "
           "opening_s %.2f settling_s %.2f journal_megabytes %.1f\n",
           (double)count / seconds, count == 0 ? 0 : cpu_sum * 1e6 / (double)count,
           cpu_max * 100 / seconds, megabytes, peak, opening, settling,
           (double)board->journal_bytes / 1e6);
    return waitpid(-1, NULL, WNOHANG) == 0;
}

static bool measure_kill(pid_t children[PROCESSES], const char *cluster, const char *root)
{
    double began = clock_seconds(CLOCK_MONOTONIC), leading;

    if (fflush(stdout) != 0 || kill(children[0], SIGKILL) != 0 || waitpid(children[0], NULL, 0) < 0)
        return false;
    board->awake[0] = 0;
    board->has_killed = true;
    if (!await(LED_AGAIN))
        return false;
    leading = clock_seconds(CLOCK_MONOTONIC) - began;
    usleep(200000); /* lets the processes update their counts of awake groups */
    if (!await(ASLEEP))
        return false;
    began = clock_seconds(CLOCK_MONOTONIC);
    board->awake[0] = 1;
    if ((children[0] = fork()) == 0)
        run_process(0, cluster, root);
    if (children[0] < 0 || !await(ASLEEP))
        return false;
    printf("leading_s %.2f returning_s %.2f survivor_peak_megabytes %.1f\n", leading,
           clock_seconds(CLOCK_MONOTONIC) - began, megabytes_of(children[1], "VmHWM:"));
    return true;
}

int main(int argc, char **argv)
{
    pid_t children[PROCESSES];
    char cluster[128];
    bool has_worked, kills;

    if (argc == 5 || argc == 6) {
        group_count = (unsigned)strtoul(argv[1], NULL, 10);
        outstanding = (unsigned)strtoul(argv[2], NULL, 10);
    }
    trial = argc == 6 ? argv[5] : "";
    kills = strcmp(trial, "kill") == 0 || strcmp(trial, "kill-and-ask") == 0;
    if (strcmp(trial, "slow") == 0)
        group_count += 2;
    if (group_count > GROUPS_MAX || group_count + outstanding == 0 ||
        (kills ? outstanding > 0 : argc == 6 && strcmp(trial, "slow") != 0)) {
        fprintf(stderr, "usage: %s GROUPS OUTSTANDING SECONDS DIR [slow|kill|kill-and-ask]\n",
                argv[0]);
        return 64;
    }
    board = mmap(NULL, sizeof(*board), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (board == MAP_FAILED)
        return 1;
    write_cluster(cluster, sizeof(cluster));
    parent = getpid();
    for (int i = 0; i < PROCESSES; i++)
        if ((children[i] = fork()) == 0)
            run_process(i, cluster, argv[4]);
    has_worked = children[0] > 0 && children[1] > 0 && children[2] > 0 &&
                 measure(children, strtod(argv[3], NULL)) &&
                 (!kills || measure_kill(children, cluster, argv[4]));
    for (int i = 0; i < PROCESSES; i++)
        if (children[i] > 0 && waitpid(children[i], NULL, WNOHANG) == 0 &&
            kill(children[i], SIGKILL) == 0)
            (void)waitpid(children[i], NULL, 0);
    if (!has_worked)
        fprintf(
            stderr,
            "groups_bench: a process has failed, or is late: %u open, %u loaded, %lu commands, %u groups awake\n",
            board->reached[OPENING], board->reached[FIRST_COMMANDS], all_done(),
            board->awake[0] + board->awake[1] + board->awake[2]);
    return has_worked ? 0 : 1;
}
