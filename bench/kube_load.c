/* SPDX-License-Identifier: MIT */
/* kube_load.c -- puts the load of Kubernetes' API servers on any store with etcd's API. USAGE
 * below lists the options and the steps. kube_objects.h describes the keys and values, and
 * kube_traffic.h describes how the answers are checked.
 *
 * At a fixed rate, all writes of one millisecond become due together, even if earlier ones are still
 * unanswered. With -r, each write becomes due at a random time instead, as with independent clients.
 * The latency of a write counts from the time when it was due. So does the delay of its watch events.
 */
#include <inttypes.h>
#include <math.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#include "kube_traffic.h"

#define SECOND_NS UINT64_C(1000000000)
#define TICK_NS UINT64_C(1000000)
#define PROGRESS_NS (100 * TICK_NS)
#define SILENCE_NS (300 * SECOND_NS)
/* At most this many calls are under way. Later writes wait, and their latency still counts from
 * when they were due. */
#define PACED_OPEN_MAX 4000u
#define SUSTAINED_OPEN 100u
#define BULK_OPEN_MAX 12u

static const char USAGE[] =
    "usage: kube_load [-t] [-r] [-s SERVERS] [-w WATCHERS] [-u N] -k KIND... HOST:PORT,... [STEP...]\n"
    "  -k NAME:KEYS:BYTES[-BYTES]:RATE  a kind of objects, and its writes a second\n"
    "  -s  API servers, each with one connection to the endpoints in turn (default 5)\n"
    "  -w  so many of them watch each kind, with prev_kv (default all)\n"
    "  -u  the first server also has so many watches of all keys that it never reads\n"
    "  -t  TLS\n"
    "  -r  writes are due at random times, not at each millisecond\n"
    "Each step prints the figures since the step before. Without steps they are\n"
    "read from standard input, one in a line, and the load continues between them.\n"
    "  fill           creates the missing objects, as fast as possible\n"
    "  history=BYTES  updates random objects, as fast as possible\n"
    "  rate=FACTOR    begins watches and guarded writes, at this multiple of the rates\n"
    "  stop           ends both, when all answers and events have come\n"
    "  wait=SECONDS\n"
    "  probe=SECONDS  waits and stops; gives up if 1 % of the writes take over 50 ms\n"
    "  sustain=SECONDS  watches and guarded writes, 100 at a time, as fast as possible\n"
    "  compact        to the revision at the compaction before; the first only notes it\n"
    "  compact=SECONDS  the same, in a step that lasts at least so long\n"
    "  every=SECONDS  compacts so often from now on; 0: never\n"
    "  list, backup   reads all objects in pages, or a snapshot\n"
    "  clients=N      for the next six: each client calls again at once (default 1)\n"
    "  puts=SECONDS, gets=SECONDS, txns=SECONDS, lists=SECONDS, grants=SECONDS\n"
    "  ranges=SECONDS  txns that put one object, and list its kind 100 times\n"
    "  total          prints the figures since the last rate= instead\n"
    "For example:\n"
    "  kube_load -k pods:100000:10000:1000 127.0.0.1:2379 fill every=5 rate=1 wait=20 stop";

struct pace {
    double factor; /* multiplies the kinds' rates; 0: no writes are due */
    uint64_t began_ns, progress_ns;
    uint64_t compaction_interval_ns, compaction_ns;
    uint32_t next_server, clients;
    bool has_given_up, is_random, is_sustained;
    uint64_t random_ns[KUBE_KINDS_MAX]; /* when each kind's next write is due, after began_ns */
    struct prng prng;
};

struct tally {
    struct kube_figures figures;
    uint64_t began_ns, cpu_ns;
};

static struct pace pace = {.clients = 1};
/* The totals for one step, and for all steps. While a step runs, its figures are collected in
 * traffic.figures. */
static struct tally step_tally, total_tally;

/* ---- the pace ---- */

static uint64_t due_ns_of(const struct kube_kind *kind)
{
    double ticks = (double)kind->paced * 1000 / (kind->per_second * pace.factor);

    return pace.began_ns +
           (pace.is_random ? pace.random_ns[kind - traffic.kinds] : (uint64_t)ticks * TICK_NS);
}

/* Notes that the kind's due write has begun. The random gaps are those of a Poisson process. */
static void note_paced(struct kube_kind *kind)
{
    double share = (double)(1 + prng_below(&pace.prng, UINT32_MAX)) / UINT32_MAX;
    double gap_seconds = -log(share) / (kind->per_second * pace.factor);

    kind->paced++;
    pace.random_ns[kind - traffic.kinds] += (uint64_t)(gap_seconds * 1e9);
}

/* Begins the writes that are due, the oldest first. Returns when the next one is due. */
static uint64_t begin_due(uint64_t now_ns)
{
    for (;;) {
        struct kube_kind *kind = &traffic.kinds[0];
        uint64_t due_ns;

        for (uint32_t i = 1; i < traffic.kind_count; i++)
            if (due_ns_of(&traffic.kinds[i]) < due_ns_of(kind))
                kind = &traffic.kinds[i];
        due_ns = pace.is_sustained ? now_ns : due_ns_of(kind);
        if (due_ns > now_ns)
            return due_ns;
        if (traffic.open >= (pace.is_sustained ? SUSTAINED_OPEN : PACED_OPEN_MAX) ||
            !kube_begin(KUBE_UPDATE, kind, pace.next_server, due_ns))
            return UINT64_MAX; /* try again after the next answer */
        note_paced(kind);
        pace.next_server = (pace.next_server + 1) % traffic.server_count;
    }
}

static void turn(uint64_t until_ns)
{
    uint64_t now_ns = raw_now_ns(), next_ns = now_ns + PROGRESS_NS;

    if (traffic.open + traffic.chores == 0 && !traffic.is_compacting && kube_watches_are_current())
        traffic.heard_ns = now_ns;
    if (now_ns - traffic.heard_ns > SILENCE_NS)
        raw_die("the store has not answered for five minutes");
    if (pace.factor > 0) {
        uint64_t due_ns = begin_due(now_ns);

        next_ns = due_ns < next_ns ? due_ns : next_ns;
        if (now_ns >= pace.progress_ns) {
            pace.progress_ns = now_ns + PROGRESS_NS;
            kube_ask_progress();
        }
    }
    if (pace.compaction_interval_ns > 0 && now_ns >= pace.compaction_ns && !traffic.is_compacting &&
        traffic.chores == 0) { /* compacting would break a running list */
        pace.compaction_ns = now_ns + pace.compaction_interval_ns;
        kube_begin_compaction();
    }
    kube_turn(until_ns < next_ns ? until_ns : next_ns);
}

static void await_calls(void)
{
    while (traffic.open > 0)
        turn(UINT64_MAX);
}

/* ---- figures ---- */

static uint64_t cpu_ns(void)
{
    struct timespec time;

    (void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time);
    return (uint64_t)time.tv_sec * SECOND_NS + (uint64_t)time.tv_nsec;
}

static void tally_reset(struct tally *tally)
{
    *tally = (struct tally){.began_ns = raw_now_ns(), .cpu_ns = cpu_ns()};
}

static void tally_print(const struct tally *tally)
{
    const struct kube_figures *figures = &tally->figures;
    const struct latencies *calls = &figures->calls, *lags = &figures->lags;
    double seconds = (double)(raw_now_ns() - tally->began_ns) / 1e9;

    printf("seconds %.3f calls %" PRIu64 " per_second %.1f mean_us %.1f p50_us %" PRIu64
           " p99_us %" PRIu64 " max_us %" PRIu64,
           seconds, calls->count, (double)calls->count / seconds,
           calls->count > 0 ? (double)calls->sum_ns / 1e3 / (double)calls->count : 0,
           latencies_below_us(calls, 0.5), latencies_below_us(calls, 0.99), calls->max_ns / 1000);
    printf(" events %" PRIu64 " lag_p99_us %" PRIu64 " lag_max_us %" PRIu64 " put_bytes %" PRIu64
           " read_bytes %" PRIu64 " listed %" PRIu64 " compactions %" PRIu64 " repeated %" PRIu64
           " watches_lost %" PRIu64 " gave_up %d own_cpu_seconds %.3f\n",
           lags->count, latencies_below_us(lags, 0.99), lags->max_ns / 1000, figures->put_bytes,
           figures->read_bytes, figures->listed, figures->compactions, figures->repeated,
           figures->watches_lost, pace.has_given_up, (double)(cpu_ns() - tally->cpu_ns) / 1e9);
    (void)fflush(stdout);
}

static void end_step(bool prints_total)
{
    struct kube_figures *sum = &total_tally.figures, *part = &traffic.figures;

    latencies_merge(&sum->calls, &part->calls);
    latencies_merge(&sum->lags, &part->lags);
    sum->repeated += part->repeated;
    sum->put_bytes += part->put_bytes;
    sum->read_bytes += part->read_bytes;
    sum->listed += part->listed;
    sum->compactions += part->compactions;
    sum->watches_lost += part->watches_lost;
    step_tally.figures = *part;
    tally_print(prints_total ? &total_tally : &step_tally);
    *part = (struct kube_figures){0};
    tally_reset(&step_tally);
}

/* ---- steps ---- */

static void step_stop(double)
{
    pace.factor = 0;
    await_calls();
    while (!pace.has_given_up && !kube_watches_are_current())
        turn(UINT64_MAX);
    kube_close_watches();
}

static void step_rate(double factor)
{
    step_stop(0);
    pace.has_given_up = false;
    kube_open_watches();
    while (!kube_watches_are_current())
        turn(UINT64_MAX);
    for (uint32_t i = 0; i < traffic.kind_count; i++)
        traffic.kinds[i].paced = pace.random_ns[i] = 0;
    pace.factor = factor;
    pace.began_ns = raw_now_ns();
    tally_reset(&total_tally);
}

static void step_wait(double seconds)
{
    uint64_t until_ns = raw_now_ns() + (uint64_t)(seconds * 1e9);

    while (raw_now_ns() < until_ns)
        turn(until_ns);
}

static void step_probe(double seconds)
{
    uint64_t until_ns = raw_now_ns() + (uint64_t)(seconds * 1e9);
    double planned = 0;

    for (uint32_t i = 0; i < traffic.kind_count; i++)
        planned += traffic.kinds[i].per_second * pace.factor * seconds;
    while (raw_now_ns() < until_ns && !pace.has_given_up) {
        turn(until_ns);
        pace.has_given_up = (double)traffic.figures.late > planned / 100;
    }
    for (uint32_t i = 0; i < traffic.kind_count && pace.factor > 0; i++)
        pace.has_given_up |= due_ns_of(&traffic.kinds[i]) + KUBE_LATE_NS < until_ns;
    step_stop(0);
}

/* The kinds keep their shares of the writes. The step lasts until the watches have all events. */
static void step_sustain(double seconds)
{
    step_rate(1);
    tally_reset(&step_tally);
    pace.is_sustained = true;
    step_wait(seconds);
    pace.is_sustained = false;
    step_stop(0);
}

static void step_fill(double unused)
{
    step_stop(unused);
    for (uint32_t i = 0, cursor = 0; i < traffic.kind_count;) {
        if (traffic.open >= BULK_OPEN_MAX)
            turn(UINT64_MAX);
        else if (kube_begin_bulk(&traffic.kinds[i], &cursor) == 0)
            i++, cursor = 0;
    }
    await_calls();
}

static void step_history(double bytes)
{
    step_stop(0);
    while (bytes > 0) {
        size_t begun = traffic.open < BULK_OPEN_MAX ? kube_begin_bulk(kube_any_kind(), NULL) : 0;

        if (begun == 0)
            turn(UINT64_MAX);
        bytes -= (double)begun;
    }
    await_calls();
}

static void step_compact(double least_seconds)
{
    while (traffic.is_compacting)
        turn(UINT64_MAX);
    kube_begin_compaction();
    step_wait(least_seconds);
    while (traffic.is_compacting)
        turn(UINT64_MAX);
}

static void step_every(double seconds)
{
    pace.compaction_interval_ns = (uint64_t)(seconds * 1e9);
    pace.compaction_ns = 0;
}

static void await_chores(void)
{
    while (traffic.chores > 0)
        turn(UINT64_MAX);
}

static void step_list(double)
{
    kube_begin_lists(true);
    await_chores();
}

static void step_backup(double)
{
    kube_begin_backup();
    await_chores();
}

static void step_clients(double count)
{
    pace.clients = (uint32_t)count;
}

static void call_in_circles(enum kube_purpose purpose, double seconds)
{
    step_stop(0);
    tally_reset(&step_tally);
    for (uint32_t i = 0; i < pace.clients; i++)
        if (!kube_begin(purpose, kube_any_kind(), i % traffic.server_count, raw_now_ns()))
            raw_die("there are more clients than keys");
    traffic.follower = purpose;
    step_wait(seconds);
    traffic.follower = 0;
    await_calls();
}

static void step_puts(double seconds)
{
    call_in_circles(KUBE_PUT, seconds);
}

static void step_gets(double seconds)
{
    call_in_circles(KUBE_GET, seconds);
}

static void step_lists(double seconds)
{
    call_in_circles(KUBE_LIST, seconds);
}

static void step_txns(double seconds)
{
    call_in_circles(KUBE_UPDATE, seconds);
}

static void step_ranges(double seconds)
{
    call_in_circles(KUBE_RANGES, seconds);
}

static void step_grants(double seconds)
{
    call_in_circles(KUBE_GRANT, seconds);
}

static void run_step(const char *text)
{
    static const struct {
        const char *name;
        void (*run)(double number);
    } STEPS[] = {{"fill", step_fill},        {"history=", step_history}, {"rate=", step_rate},
                 {"stop", step_stop},        {"wait=", step_wait},       {"probe=", step_probe},
                 {"sustain=", step_sustain}, {"compact=", step_compact}, {"compact", step_compact},
                 {"every=", step_every},     {"lists=", step_lists},     {"list", step_list},
                 {"backup", step_backup},    {"clients=", step_clients}, {"puts=", step_puts},
                 {"gets=", step_gets},       {"txns=", step_txns},       {"ranges=", step_ranges},
                 {"grants=", step_grants},   {"total", step_wait}};

    for (size_t i = 0; i < sizeof(STEPS) / sizeof(STEPS[0]); i++) {
        size_t size = strlen(STEPS[i].name);
        bool has_number = STEPS[i].name[size - 1] == '=';
        double number;
        char *end;

        if (strncmp(text, STEPS[i].name, size) != 0)
            continue;
        number = strtod(text + size, &end);
        if (*end != '\0' || has_number != (end > text + size) || !(number >= 0 && number < 1e13))
            break;
        STEPS[i].run(number);
        end_step(strcmp(text, "total") == 0);
        return;
    }
    raw_die(USAGE);
}

/* Reads a line from standard input, while the load continues. Returns false at the end of the
 * input. */
static bool read_step(char *line, size_t room)
{
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};

    for (size_t size = 0; size < room; size++) {
        while (poll(&input, 1, 0) == 0)
            turn(UINT64_MAX);
        if (read(STDIN_FILENO, &line[size], 1) != 1)
            return false;
        if (line[size] == '\n') {
            line[size] = '\0';
            return true;
        }
    }
    raw_die(USAGE);
}

/* ---- the command line ---- */

static void parse_endpoints(char *text)
{
    for (char *host; (host = strsep(&text, ",")) != NULL;) {
        char *colon = strchr(host, ':');

        if (colon == NULL || traffic.endpoint_count == KUBE_ENDPOINTS_MAX)
            raw_die(USAGE);
        *colon = '\0';
        traffic.endpoints[traffic.endpoint_count++] = raw_address(host, colon + 1);
    }
}

/* Parses the command line. Returns true if it asks for TLS. */
static bool parse_options(int argc, char **argv)
{
    bool has_tls = false;

    traffic.server_count = 5;
    traffic.watcher_count = KUBE_SERVERS_MAX;
    for (int option; (option = getopt(argc, argv, "trs:w:u:k:")) != -1;) {
        if (option == 't')
            has_tls = true;
        else if (option == 'r')
            pace.is_random = true;
        else if (option == 's')
            traffic.server_count = (uint32_t)strtoul(optarg, NULL, 10);
        else if (option == 'w')
            traffic.watcher_count = (uint32_t)strtoul(optarg, NULL, 10);
        else if (option == 'u')
            traffic.unread_count = (uint32_t)strtoul(optarg, NULL, 10);
        else if (option != 'k' || traffic.kind_count == KUBE_KINDS_MAX ||
                 !kube_kind_init(&traffic.kinds[traffic.kind_count++], optarg))
            raw_die(USAGE);
    }
    if (optind == argc || traffic.kind_count == 0 || traffic.server_count == 0 ||
        traffic.server_count > KUBE_SERVERS_MAX)
        raw_die(USAGE);
    if (traffic.watcher_count > traffic.server_count)
        traffic.watcher_count = traffic.server_count;
    parse_endpoints(argv[optind++]);
    return has_tls;
}

static bool only_reads(int count, char **steps)
{
    for (int i = 0; i < count; i++)
        if (strcmp(steps[i], "list") != 0 && strcmp(steps[i], "backup") != 0)
            return false;
    return count > 0;
}

int main(int argc, char **argv)
{
    char line[64];

    kube_connect(parse_options(argc, argv));
    prng_init(&pace.prng, raw_now_ns());
    (void)prctl(PR_SET_TIMERSLACK, 1000L);
    traffic.heard_ns = raw_now_ns();
    if (!only_reads(argc - optind, argv + optind)) {
        kube_make_noise();
        kube_begin_lists(false);
    }
    await_chores();
    traffic.figures = (struct kube_figures){0};
    tally_reset(&step_tally);
    tally_reset(&total_tally);
    for (int i = optind; i < argc; i++) {
        printf("%s: ", argv[i]);
        run_step(argv[i]);
    }
    if (optind == argc)
        raw_client_wake_on(&traffic.client, STDIN_FILENO);
    while (optind == argc && read_step(line, sizeof(line)))
        run_step(line);
    step_stop(0);
    raw_client_release(&traffic.client);
    return 0;
}
