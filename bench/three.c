/* SPDX-License-Identifier: MIT */
/* three.c -- see three.h. */
#include "three.h"

#include <arpa/inet.h>
#include <ftw.h>
#include <limits.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define WARM_UP_SECONDS 0.1

/* The leader sends one when the warm-up ends, and one when the load ends. */
struct result {
    uint64_t finished;
    double seconds, latency_sum;
};

double three_now(void)
{
    struct timespec time;

    clock_gettime(CLOCK_MONOTONIC, &time);
    return (double)time.tv_sec + 1e-9 * (double)time.tv_nsec;
}

void three_report(struct three_load *load, double now)
{
    struct result result = {load->finished, now - load->begin, load->latency_sum};

    if (write(load->result, &result, sizeof(result)) != (ssize_t)sizeof(result))
        exit(1);
    if (load->is_warm) {
        load->result = -1;
        return;
    }
    load->is_warm = true;
    load->begin = now;
    load->finished = 0;
    load->latency_sum = 0;
}

bool three_finished(struct three_load *load, double started_at)
{
    double now = three_now();

    load->finished++;
    load->latency_sum += now - started_at;
    if (load->result >= 0 && now - load->begin >= (load->is_warm ? load->seconds : WARM_UP_SECONDS))
        three_report(load, now);
    return load->result >= 0;
}

static void free_ports(int ports[3])
{
    int sockets[3];

    for (int i = 0; i < 3; i++) {
        struct sockaddr_in address = {.sin_family = AF_INET,
                                      .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
        socklen_t size = sizeof(address);

        sockets[i] = socket(AF_INET, SOCK_STREAM, 0);
        if (sockets[i] < 0 || bind(sockets[i], (struct sockaddr *)&address, size) != 0 ||
            getsockname(sockets[i], (struct sockaddr *)&address, &size) != 0)
            exit(1);
        ports[i] = ntohs(address.sin_port);
    }
    for (int i = 0; i < 3; i++)
        close(sockets[i]);
}

static int remove_one(const char *path, const struct stat *stat, int flag, struct FTW *ftw)
{
    (void)stat, (void)flag, (void)ftw;
    return remove(path);
}

static bool has_ended(pid_t child)
{
    siginfo_t info = {0};

    return waitid(P_PID, (id_t)child, &info, WEXITED | WNOHANG | WNOWAIT) != 0 || info.si_pid != 0;
}

/* Waits for a result, and reads the CPU time of all threads of the children at that moment. */
static bool await_result(int from, const pid_t children[3], struct result *ret_result,
                         double *ret_cpu_seconds)
{
    double seconds = 0;

    if (read(from, ret_result, sizeof(*ret_result)) != (ssize_t)sizeof(*ret_result))
        return false;
    for (int i = 0; i < 3; i++) {
        struct timespec time;
        clockid_t clock;

        if (has_ended(children[i]) || clock_getcpuclockid(children[i], &clock) != 0 ||
            clock_gettime(clock, &time) != 0)
            return false;
        seconds += (double)time.tv_sec + 1e-9 * (double)time.tv_nsec;
    }
    *ret_cpu_seconds = seconds;
    return true;
}

int three_run(int argc, char **argv,
              void (*child)(int index, const char *folder, const int ports[3],
                            struct three_load *load))
{
    struct three_load load = {.outstanding = argc > 1 ? (uint32_t)strtoul(argv[1], NULL, 10) : 1,
                              .seconds = argc > 2 ? strtod(argv[2], NULL) : 5};
    char root[PATH_MAX], folder[PATH_MAX + 16];
    double cpu_before = 0, cpu_after = 0;
    struct result result;
    int ports[3], pipes[2];
    pid_t children[3];
    bool got;

    (void)snprintf(root, sizeof(root), "%s/three-XXXXXX", argc > 3 ? argv[3] : "/var/tmp");
    if (load.outstanding == 0 || load.outstanding > 4096 || !(load.seconds > 0) ||
        mkdtemp(root) == NULL || pipe(pipes) != 0) {
        fprintf(
            stderr,
            "usage: %s OUTSTANDING SECONDS [DIR]; at most 4096 outstanding, and a DIR that you may write to\n",
            argv[0]);
        return 64;
    }
    free_ports(ports);
    load.result = pipes[1];
    for (int i = 0; i < 3; i++) {
        (void)snprintf(folder, sizeof(folder), "%s/%d", root, i);
        if (mkdir(folder, 0700) != 0)
            return 1;
        children[i] = fork();
        if (children[i] < 0)
            return 1;
        if (children[i] == 0) {
            (void)prctl(PR_SET_PDEATHSIG, (unsigned long)SIGKILL);
            alarm((unsigned)load.seconds + 30);
            child(i, folder, ports, &load);
            exit(1);
        }
    }
    close(pipes[1]);
    got = await_result(pipes[0], children, &result, &cpu_before) &&
          await_result(pipes[0], children, &result, &cpu_after);
    for (int i = 0; i < 3; i++)
        kill(children[i], SIGKILL);
    for (int i = 0; i < 3; i++)
        waitpid(children[i], NULL, 0);
    (void)nftw(root, remove_one, 16, FTW_DEPTH | FTW_PHYS);
    if (!got || result.finished == 0) {
        fprintf(stderr, "%s: no result: a member has failed\n", argv[0]);
        return 1;
    }
    printf("mean_us %.1f\nper_second %.0f\ncpu_us %.2f\n",
           result.latency_sum / (double)result.finished * 1e6,
           (double)result.finished / result.seconds,
           (cpu_after - cpu_before) / (double)result.finished * 1e6);
    return 0;
}
