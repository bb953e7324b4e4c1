/* SPDX-License-Identifier: MIT */
/* floor.c -- measures the lowest possible latency of an operation: it makes only the network hops
 * and the syncs that the operation needs.
 *
 *     floor CASE SECONDS DIR [RATE]
 *
 *     echo      client -> leader -> client
 *     get       client -> leader -> two followers; the first answer -> client
 *     put       the same, but all three write and sync a block, and the leader waits for two of them
 *     watched   a put at each member in turn; the followers hear the decision, and tell the client
 *     library   a put without a client: the leader begins the next one itself
 *
 * The client and each member are processes, which send their messages over loopback TCP. For half of
 * the time the members sleep while they wait, and for the other half they poll. The faster half is
 * reported. The client always sleeps, as bench/kube_load does.
 *
 * With RATE, the client begins RATE operations per second, at random times, but only one at a time.
 * The members then always sleep, and only the figure cpu_us is of interest.
 */
#include <math.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "floor_disk.h"
#include "prng.h"

#define MEMBERS 3
#define WARM_UP_OPERATIONS 100u
/* Requests and decisions have these in place of an operation's number. */
#define REQUEST 0u
#define DECIDED UINT64_MAX

struct floor_message {
    uint64_t number;
    uint8_t padding[312];
};

struct floor_run {
    bool has_client, has_followers, has_disks, is_watched, polls;
    double seconds, rate; /* rate 0: each operation follows the last at once */
    const char *directory;
    int client[2], followers[2][2]; /* connections; [0] is the leader's end */
    int watches[2][2]; /* connect the followers with the client; [0] is the follower's end */
    int result[2];     /* carries the number of operations */
    int ready[2];      /* carries a message from each follower */
};

struct floor_member {
    const struct floor_run *run;
    int epoll;
    struct floor_disk disk;
    /* These are numbers of operations. `wanted` is the latest one that must be written,
     * `writing` is being written now (0: none), and `durable` is the latest one on disk. */
    uint64_t wanted, writing, durable;
};

struct floor_clock {
    uint64_t count;
    double began;
};

static double floor_seconds(clockid_t clock)
{
    struct timespec time;

    floor_check(clock_gettime(clock, &time) == 0, "read a clock");
    return (double)time.tv_sec + 1e-9 * (double)time.tv_nsec;
}

static void floor_send(int connection, uint64_t number)
{
    struct floor_message message = {.number = number};

    floor_check(write(connection, &message, sizeof(message)) == (ssize_t)sizeof(message), "send");
}

static uint64_t floor_receive(int connection)
{
    struct floor_message message;

    floor_check(recv(connection, &message, sizeof(message), MSG_WAITALL) ==
                    (ssize_t)sizeof(message),
                "receive");
    return message.number;
}

/* Counts an operation. After the last one it reports their number, and waits to be killed. */
static void floor_count(const struct floor_run *run, struct floor_clock *clock)
{
    double now = floor_seconds(CLOCK_MONOTONIC);

    if (++clock->count == WARM_UP_OPERATIONS) {
        clock->began = now;
        floor_send(run->result[1], 0);
    }
    if (clock->count <= WARM_UP_OPERATIONS || now - clock->began < run->seconds)
        return;
    floor_send(run->result[1], clock->count - WARM_UP_OPERATIONS);
    for (;;)
        pause();
}

/* ---- the members ---- */

static void floor_watch(const struct floor_member *member, int descriptor, uint32_t flags)
{
    struct epoll_event event = {.events = EPOLLIN | flags, .data.fd = descriptor};

    floor_check(epoll_ctl(member->epoll, EPOLL_CTL_ADD, descriptor, &event) == 0, "watch");
}

static void floor_member_open(struct floor_member *member, const struct floor_run *run)
{
    *member = (struct floor_member){.run = run, .epoll = epoll_create1(0), .disk.event = -1};
    if (!run->has_disks)
        return;
    floor_disk_open(&member->disk, run->directory);
    floor_watch(member, member->disk.event, EPOLLET);
}

/* Waits for an event. Returns the connection that has a message, or -1 after a sync. */
static int floor_wait(struct floor_member *member)
{
    struct epoll_event event;

    if (!member->run->has_disks)
        member->durable = member->wanted;
    if (member->writing == 0 && member->durable < member->wanted) {
        member->writing = member->wanted;
        floor_disk_begin(&member->disk);
    }
    while (epoll_wait(member->epoll, &event, 1, member->run->polls ? 0 : -1) != 1)
        sched_yield();
    if (event.data.fd != member->disk.event)
        return event.data.fd;
    floor_disk_end(&member->disk);
    member->durable = member->writing;
    member->writing = 0;
    return -1;
}

static void floor_follow(const struct floor_run *run, int leader, int client)
{
    struct floor_member member;

    floor_member_open(&member, run);
    floor_watch(&member, leader, 0);
    floor_watch(&member, client, 0);
    floor_send(run->ready[1], 0);
    for (;;) {
        int from = floor_wait(&member);
        uint64_t number = from < 0 ? member.durable : floor_receive(from);

        if (from != leader || number == DECIDED) {
            floor_send(from == leader ? client : leader, number);
            continue;
        }
        member.wanted = number;
        if (!run->has_disks)
            floor_send(leader, member.wanted);
    }
}

static void floor_replicate(struct floor_member *leader, uint64_t votes[2])
{
    const struct floor_run *run = leader->run;
    uint64_t number = ++leader->wanted;

    for (int i = 0; i < 2; i++)
        floor_send(run->followers[i][0], number);
    while ((leader->durable == number) + (votes[0] == number) + (votes[1] == number) < 2) {
        int from = floor_wait(leader);

        if (from >= 0)
            votes[from == run->followers[1][0]] = floor_receive(from);
    }
}

static void floor_lead(const struct floor_run *run)
{
    struct floor_clock clock = {0};
    struct floor_member leader;
    uint64_t votes[2] = {0};

    floor_member_open(&leader, run);
    floor_watch(&leader, run->client[0], 0);
    for (int i = 0; i < 2 && run->has_followers; i++) {
        floor_watch(&leader, run->followers[i][0], 0);
        (void)floor_receive(run->ready[0]);
    }
    for (;;) {
        int from = run->has_client ? floor_wait(&leader) : run->client[0];

        /* Skip a late sync or vote for an operation that has ended. */
        if (from < 0 || (run->has_client && floor_receive(from) != REQUEST))
            continue;
        if (run->has_followers)
            floor_replicate(&leader, votes);
        for (int i = 0; i < 2 && run->is_watched; i++)
            floor_send(run->followers[i][0], DECIDED);
        if (run->has_client && from == run->client[0])
            floor_send(from, 0);
        else if (!run->has_client)
            floor_count(run, &clock);
    }
}

/* Sleeps until a random time after due_seconds, and returns that time. */
static double floor_await_due(double due_seconds, double rate, struct prng *prng)
{
    double share = (double)(1 + prng_below(prng, UINT32_MAX)) / UINT32_MAX;
    double next = due_seconds - log(share) / rate;
    struct timespec until = {(time_t)next, (long)((next - floor(next)) * 1e9)};

    (void)clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, NULL);
    return next;
}

static void floor_ask(const struct floor_run *run)
{
    struct floor_clock clock = {0};
    double due_seconds = floor_seconds(CLOCK_MONOTONIC);
    struct prng prng;

    prng_init(&prng, 1);
    for (;;) {
        uint64_t member = run->is_watched ? clock.count % MEMBERS : 0;

        if (clock.count <= WARM_UP_OPERATIONS) /* The members' start must leave no backlog. */
            due_seconds = floor_seconds(CLOCK_MONOTONIC);
        else if (run->rate > 0)
            due_seconds = floor_await_due(due_seconds, run->rate, &prng);
        floor_send(member == 0 ? run->client[1] : run->watches[member - 1][1], REQUEST);
        if (member == 0)
            (void)floor_receive(run->client[1]);
        for (int i = 0; i < 2 && run->is_watched; i++)
            (void)floor_receive(run->watches[i][1]);
        floor_count(run, &clock);
    }
}

/* ---- a run ---- */

/* Starts a process: 0 to 2 are the members, and 3 is the client. Returns 0 if the case has no such
 * process. */
static pid_t floor_start(const struct floor_run *run, int index)
{
    pid_t child;

    if (index == MEMBERS ? !run->has_client : index > 0 && !run->has_followers)
        return 0;
    child = fork();
    floor_check(child >= 0, "start a process");
    if (child > 0)
        return child;
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    alarm((unsigned)run->seconds + 60);
    if (index == 0)
        floor_lead(run);
    else if (index < MEMBERS)
        floor_follow(run, run->followers[index - 1][1], run->watches[index - 1][0]);
    else
        floor_ask(run);
    return 0;
}

static double floor_cpu_seconds(const pid_t members[MEMBERS])
{
    double sum = 0;
    clockid_t clock;

    for (int i = 0; i < MEMBERS; i++)
        if (members[i] != 0 && clock_getcpuclockid(members[i], &clock) == 0)
            sum += floor_seconds(clock);
    return sum;
}

/* Runs the processes once, and returns the number of operations. */
static double floor_measure(struct floor_run *run, double *ret_cpu_seconds)
{
    pid_t children[MEMBERS + 1];
    double count, cpu_before;

    floor_connect(run->client);
    floor_connect(run->followers[0]);
    floor_connect(run->followers[1]);
    floor_connect(run->watches[0]);
    floor_connect(run->watches[1]);
    floor_connect(run->result);
    floor_connect(run->ready);
    for (int i = 0; i <= MEMBERS; i++)
        children[i] = floor_start(run, i);
    (void)floor_receive(run->result[0]);
    cpu_before = floor_cpu_seconds(children);
    count = (double)floor_receive(run->result[0]);
    *ret_cpu_seconds = floor_cpu_seconds(children) - cpu_before;
    for (int i = 0; i <= MEMBERS; i++)
        if (children[i] != 0 && kill(children[i], SIGKILL) == 0)
            (void)waitpid(children[i], NULL, 0);
    return count;
}

/* Handles SIGCHLD. A child ends by itself only after an error, which it has printed, so this ends
 * the program. */
static void floor_on_child(int number, siginfo_t *child, void *context)
{
    (void)number, (void)context;
    if (child->si_code == CLD_EXITED || child->si_status == SIGALRM)
        _exit(1);
}

int main(int argc, char **argv)
{
    struct sigaction action = {.sa_sigaction = floor_on_child,
                               .sa_flags = SA_SIGINFO | SA_RESTART | SA_NOCLDSTOP};
    const char *name = argc == 4 || argc == 5 ? argv[1] : "";
    struct floor_run run = {.has_client = strcmp(name, "library") != 0,
                            .has_followers = strcmp(name, "echo") != 0,
                            .is_watched = strcmp(name, "watched") == 0,
                            .seconds = name[0] != '\0' ? strtod(argv[2], NULL) / 2 : 0,
                            .rate = argc == 5 ? strtod(argv[4], NULL) : 0};
    double counts[2], cpu_seconds[2];
    int best;

    run.has_disks = !run.has_client || run.is_watched || strcmp(name, "put") == 0;
    if (!(run.seconds > 0 && run.seconds < 3600) ||
        (argc == 5 && !(run.rate >= 10 && run.has_client)) ||
        (run.has_followers && !run.has_disks && strcmp(name, "get") != 0)) {
        (void)fputs(
            "usage: floor echo|get|put|watched|library SECONDS DIR\n       floor echo|get|put|watched SECONDS DIR RATE, of at least 10\n",
            stderr);
        return 64;
    }
    run.directory = argv[3];
    floor_check(sigaction(SIGCHLD, &action, NULL) == 0, "watch the processes");
    for (int i = 0; i < 2; i++) {
        run.polls = i == 1 && run.rate == 0;
        counts[i] = floor_measure(&run, &cpu_seconds[i]);
    }
    best = counts[1] > counts[0];
    printf("mean_us %.1f\nper_second %.0f\ncpu_us %.2f\nasleep_us %.1f\npolling_us %.1f\n",
           run.seconds / counts[best] * 1e6, counts[best] / run.seconds,
           cpu_seconds[best] / counts[best] * 1e6, run.seconds / counts[0] * 1e6,
           run.seconds / counts[1] * 1e6);
    return 0;
}
