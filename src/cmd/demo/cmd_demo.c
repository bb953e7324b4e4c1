/* SPDX-License-Identifier: MIT */
/* cmd_demo.c -- decree demo: shows that a cluster survives the loss of its leader, and loses no
 * write.
 *
 * Three nodes start, and a client writes and reads back. The leader is killed, and the others
 * continue. The killed node comes back and catches up. Then every acknowledged write is checked on
 * every node, and all nodes stop. Each step has a timeout. Even after a failed step or Ctrl-C, no
 * process is left. Files are left only if a check has failed.
 */
#include <argp.h>
#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <uv.h>

#include "busy_port.h"
#include "client.h"
#include "command_line.h"
#include "commands.h"
#include "demo_cluster.h"
#include "demo_load.h"
#include "embedded_pages.h"
#include "output_finish.h"
#include "pid_file.h"
#include "run_folder.h"

/* ---- the screen ---- */

/*
 * The demo prints its progress line by line. On a terminal, a live table of the nodes stays below
 * these lines.
 *
 * If stdout is no terminal, there is no live table: demo_screen_show() prints the table once, and
 * demo_screen_refresh() prints nothing.
 */

/* This is the status that a node has reported at the last poll. */
struct demo_view {
    bool answers;
    uint64_t member_id, leader_id, round, slot;
    int64_t revision;
};

struct demo_screen {
    bool is_terminal;
    unsigned lines; /* the number of lines of the live table on the screen */
    uint64_t start_ns;
};

#define CLEAR_BELOW "\033[J"
#define UP "\033[%uA\r"

static void demo_screen_init(struct demo_screen *screen)
{
    *screen = (struct demo_screen){.is_terminal = isatty(STDOUT_FILENO) == 1,
                                   .start_ns = uv_hrtime()};
    setvbuf(stdout, NULL, _IOFBF, 8192);
}

/* Erases the live table of the nodes from the terminal. The next line is printed where it began. */
static void erase(struct demo_screen *screen)
{
    if (screen->lines > 0)
        printf(UP CLEAR_BELOW, screen->lines);
    screen->lines = 0;
}

/* Prints one line of progress, which begins with the seconds since the start. */
__attribute__((format(printf, 2, 3))) static void demo_screen_say(struct demo_screen *screen,
                                                                  const char *format, ...)
{
    va_list arguments;

    erase(screen);
    printf("%6.2f s  ", (double)(uv_hrtime() - screen->start_ns) / 1e9);
    va_start(arguments, format);
    vprintf(format, arguments);
    va_end(arguments);
    putchar('\n');
    fflush(stdout);
}

static const char *role(const struct demo_node *node, const struct demo_view *view)
{
    if (node->pid == 0)
        return "killed";
    if (!view->answers)
        return "starting";
    if (view->leader_id == 0)
        return "no leader";
    return view->leader_id == view->member_id ? "leader" : "follower";
}

static unsigned demo_screen_print_table(const struct demo_cluster *cluster,
                                        const struct demo_view *views,
                                        const struct demo_progress *progress)
{
    printf("\n  %-5s %-16s %-9s %-10s %6s %9s %9s\n", "node", "clients", "process", "role", "round",
           "slot", "revision");
    for (size_t i = 0; i < DEMO_NODES; i++) {
        const struct demo_node *node = &cluster->nodes[i];

        printf("  %-5s %-16s ", node->name, node->endpoint);
        if (node->pid == 0)
            printf("%-9s ", "-");
        else
            printf("%-9d ", (int)node->pid);
        if (node->pid != 0 && views[i].answers)
            printf("%-10s %6" PRIu64 " %9" PRIu64 " %9" PRId64 "\n", role(node, &views[i]),
                   views[i].round, views[i].slot, views[i].revision);
        else
            printf("%-10s %6s %9s %9s\n", role(node, &views[i]), "-", "-", "-");
    }
    printf("  %" PRIu64 " writes acknowledged, %" PRIu64 " read back\n\n", progress->writes,
           progress->reads);
    return DEMO_NODES + 4;
}

/* Draws the live table of the nodes again, if stdout is a terminal. */
static void demo_screen_refresh(struct demo_screen *screen, const struct demo_cluster *cluster,
                                const struct demo_view *views, const struct demo_progress *progress)
{
    if (!screen->is_terminal)
        return;
    erase(screen);
    screen->lines = demo_screen_print_table(cluster, views, progress);
    fflush(stdout);
}

/* Prints the table of the nodes as ordinary output, which is not erased later. */
static void demo_screen_show(struct demo_screen *screen, const struct demo_cluster *cluster,
                             const struct demo_view *views, const struct demo_progress *progress)
{
    erase(screen);
    demo_screen_print_table(cluster, views, progress);
    fflush(stdout);
}

/* ---- kept clusters ---- */

/* This part ends the clusters that `decree demo --keep` left running. It uses these files in
 * TMPDIR/decree-demo-XXXXXX:
 *
 *     kept      marks that the demo has passed, and has left its cluster running
 *     n1.pid    identifies the process of n1, and likewise for the other nodes; see pid_file.h
 */

#define MARK "kept"

static bool demo_kept_join(char path[DEMO_PATH_BYTES], const char *folder, const char *name)
{
    int size = snprintf(path, DEMO_PATH_BYTES, "%s/%s", folder, name);

    return size > 0 && (size_t)size < DEMO_PATH_BYTES;
}

/* Creates the file that marks the cluster as left running. Returns 0 or a negative errno. */
static int demo_kept_mark(const struct demo_cluster *cluster)
{
    char path[DEMO_PATH_BYTES];
    int descriptor;

    if (!demo_kept_join(path, cluster->directory, MARK))
        return -ENAMETOOLONG;
    descriptor = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (descriptor < 0)
        return -errno;
    close(descriptor);
    return 0;
}

static bool is_kept(const char *folder)
{
    char path[DEMO_PATH_BYTES];
    struct stat status;

    return lstat(folder, &status) == 0 && S_ISDIR(status.st_mode) && status.st_uid == geteuid() &&
           demo_kept_join(path, folder, MARK) && access(path, F_OK) == 0;
}

static int stop_cluster(const char *folder)
{
    bool is_running = false;

    for (size_t i = 0; i < DEMO_NODES; i++) {
        char name[16], path[DEMO_PATH_BYTES];
        pid_t pid = 0;
        enum pid_end end;

        snprintf(name, sizeof(name), "n%zu.pid", i + 1);
        end = demo_kept_join(path, folder, name) ? pid_end_process(path, &pid) : PID_END_NO_FILE;
        if (end != PID_END_DOUBTFUL && end != PID_END_STUCK)
            continue;
        fprintf(stderr, "decree demo: pid %d is not stopped: %s\n", (int)pid,
                end == PID_END_STUCK ? "it does not end" : "nothing proves that it is a node");
        is_running = true;
    }
    if (is_running)
        return EXIT_FAILED;
    run_folder_remove(folder);
    printf("stopped the cluster of %s, and removed the folder\n", folder);
    return EXIT_OK;
}

/*
 * Ends all clusters that this user has left running, removes their folders, and prints their names.
 * Returns an exit status.
 */
static int demo_kept_stop(void)
{
    const char *temporary = demo_cluster_root();
    DIR *directory = opendir(temporary);
    const struct dirent *entry;
    int status = EXIT_OK;
    size_t count = 0;

    while (directory != NULL && (entry = readdir(directory)) != NULL) {
        char folder[DEMO_PATH_BYTES];

        if (strncmp(entry->d_name, DEMO_FOLDER_PREFIX, strlen(DEMO_FOLDER_PREFIX)) != 0 ||
            !demo_kept_join(folder, temporary, entry->d_name) || !is_kept(folder))
            continue;
        count++;
        if (stop_cluster(folder) != EXIT_OK)
            status = EXIT_FAILED;
    }
    if (directory != NULL)
        closedir(directory);
    if (count == 0)
        printf("no cluster of `decree demo --keep` is left in %s\n", temporary);
    return status;
}

/* ---- the next steps ---- */

/*
 * This part prints commands to try after the demonstration. They work as printed: they name the
 * program that runs now, in whatever folder it is, and ports that are free.
 */

/* These two are the default ports of `decree serve`. */
#define SERVE_PORT 2379u
#define SERVE_PEER_PORT 2380u

/* Returns true if a shell finds this program by the word "decree". */
static bool is_in_path(const char *program)
{
    const char *folders = getenv("PATH");
    char path[PATH_MAX], found[PATH_MAX];

    for (; folders != NULL && *folders != '\0'; folders += folders[0] == ':' ? 1 : 0) {
        size_t size = strcspn(folders, ":");

        if (size > 0 && snprintf(path, sizeof(path), "%.*s/decree", (int)size, folders) > 0 &&
            access(path, X_OK) == 0)
            return realpath(path, found) != NULL && strcmp(found, program) == 0;
        folders += size;
    }
    return false;
}

/* Returns the word with which a shell starts this program: its name, or its path, in quotes if it
 * needs them. The result may point into `word`. */
static const char *find_program(char word[PATH_MAX + 3])
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-+";
    char program[PATH_MAX];

    if (realpath("/proc/self/exe", program) == NULL || is_in_path(program) ||
        strchr(program, '\'') != NULL)
        return "decree";
    snprintf(word, PATH_MAX + 3, program[strspn(program, plain)] == '\0' ? "%s" : "'%s'", program);
    return word;
}

/* Prints how the user can start a store. */
static void demo_next_print(const struct demo_cluster *cluster)
{
    const struct demo_node *node = &cluster->nodes[0];
    char word[PATH_MAX + 3], serve[128] = "", endpoints[64] = "";
    const char *program = find_program(word);

    if (busy_port_is_held("127.0.0.1", SERVE_PORT) ||
        busy_port_is_held("127.0.0.1", SERVE_PEER_PORT)) {
        snprintf(serve, sizeof(serve), " --listen %s --cluster n1=127.0.0.1:%u", node->endpoint,
                 (unsigned)node->peer_port);
        snprintf(endpoints, sizeof(endpoints), " --endpoints %s", node->endpoint);
    }
    printf("\nNow a store of your own; it serves when it prints 'ready':\n"
           "  %s serve%s &\n"
           "  %s put city Paris%s\n"
           "  %s get city%s\n"
           "`%s demo --keep` leaves a cluster of three running.\n",
           program, serve, program, endpoints, program, endpoints, program);
    fflush(stdout);
}

/* Prints how to use and to end the cluster that is left running. */
static void demo_next_print_kept(const struct demo_cluster *cluster)
{
    char word[PATH_MAX + 3];
    const char *program = find_program(word);

    printf("\nThe cluster is left running. To use it:\n"
           "  export DECREE_ENDPOINTS=%s\n"
           "  %s status\n"
           "  %s get demo/ --prefix --limit 3\n"
           "To end it, and to remove its folder %s:\n"
           "  %s demo --stop\n",
           cluster->endpoints, program, program, cluster->directory, program);
    if (embedded_console.file_count > 0)
        printf("Its console is at http://%s/console/\n", cluster->nodes[0].endpoint);
    fflush(stdout);
}

/* ---- the demonstration ---- */

#define MS UINT64_C(1000000)
#define LOOK_EVERY_MS 100u
#define ASK_TIMEOUT_MS 250u
#define START_MS 30000u
#define WRITE_MS 2500u
#define GO_ON_MS 30000u
#define CATCH_UP_MS 30000u
#define STOP_MS 20000u
#define EXIT_INTERRUPTED 130

struct demo {
    struct demo_cluster cluster;
    struct demo_screen screen;
    struct demo_view views[DEMO_NODES];
    struct demo_progress progress;
    struct demo_load *load;
    struct client *clients[DEMO_NODES];
    size_t leader; /* the index of the leader, once there is one */
};

static volatile sig_atomic_t is_interrupted;

static bool must_end(void)
{
    return is_interrupted || output_reader_has_left();
}

static void demo_on_signal(int)
{
    is_interrupted = 1;
}

/* ---- polling the nodes ---- */

static void demo_ask_node(struct demo *demo, size_t index)
{
    struct demo_view *view = &demo->views[index];
    Etcdserverpb__StatusResponse *response;

    *view = (struct demo_view){0};
    if (demo->cluster.nodes[index].pid == 0 ||
        client_status(demo->clients[index], &response) != GRPC_OK)
        return;
    view->answers = response->header != NULL;
    if (view->answers) {
        view->member_id = response->header->member_id;
        view->revision = response->header->revision;
        view->leader_id = response->leader;
        view->round = response->raftterm;
        view->slot = response->raftappliedindex;
    }
    etcdserverpb__status_response__free_unpacked(response, NULL);
}

static void demo_look(struct demo *demo)
{
    for (size_t i = 0; i < DEMO_NODES; i++)
        demo_ask_node(demo, i);
    if (demo->load != NULL)
        demo_load_progress(demo->load, &demo->progress);
    demo_screen_refresh(&demo->screen, &demo->cluster, demo->views, &demo->progress);
}

static int demo_fail(struct demo *demo, const char *reason)
{
    demo_screen_say(&demo->screen, "FAILED: %s", reason);
    return EXIT_FAILED;
}

/*
 * Polls the nodes until `question` returns true, and then returns EXIT_OK. A timeout or a failure
 * gives another status.
 */
static int look_until(struct demo *demo, bool (*question)(struct demo *demo), uint64_t timeout_ms,
                      const char *what)
{
    uint64_t start_ns = uv_hrtime();

    while (!must_end()) {
        demo_look(demo);
        for (size_t i = 0; i < DEMO_NODES; i++) {
            if (demo_node_has_died(&demo->cluster.nodes[i])) {
                demo_node_print_log(&demo->cluster, i);
                return demo_fail(demo, "a node has ended unexpectedly");
            }
        }
        if (demo->progress.has_failed)
            return demo_fail(demo, demo->progress.reason);
        if (question(demo))
            return EXIT_OK;
        if (uv_hrtime() - start_ns > timeout_ms * MS)
            return demo_fail(demo, what);
        uv_sleep(LOOK_EVERY_MS);
    }
    return EXIT_INTERRUPTED;
}

/* Keeps polling the nodes for this time. */
static int look_for(struct demo *demo, uint64_t time_ms)
{
    uint64_t start_ns = uv_hrtime();
    int status = EXIT_OK;

    while (status == EXIT_OK && uv_hrtime() - start_ns < time_ms * MS) {
        demo_look(demo);
        if (must_end())
            status = EXIT_INTERRUPTED;
        else if (demo->progress.has_failed)
            status = demo_fail(demo, demo->progress.reason);
        else
            uv_sleep(LOOK_EVERY_MS);
    }
    return status;
}

/* ---- conditions to wait for ---- */

/* Returns true if every running node answers, and all of them name the same running leader. */
static bool is_led(struct demo *demo)
{
    uint64_t leader_id = 0;
    bool leader_runs = false;

    for (size_t i = 0; i < DEMO_NODES; i++) {
        const struct demo_view *view = &demo->views[i];

        if (demo->cluster.nodes[i].pid == 0)
            continue;
        if (!view->answers || view->leader_id == 0 ||
            (leader_id != 0 && view->leader_id != leader_id))
            return false;
        leader_id = view->leader_id;
    }
    for (size_t i = 0; i < DEMO_NODES; i++) {
        if (demo->cluster.nodes[i].pid != 0 && demo->views[i].member_id == leader_id) {
            leader_runs = true;
            demo->leader = i;
        }
    }
    return leader_runs;
}

static bool has_written(struct demo *demo)
{
    return demo->progress.writes > 0;
}

/* Returns true if there is a new leader, and a write has been acknowledged since the old leader was
 * killed. */
static bool goes_on(struct demo *demo)
{
    return demo->progress.gap_ns > 0 && is_led(demo);
}

/* Returns true if all nodes are close to the highest revision of the last poll. */
static bool is_caught_up(struct demo *demo)
{
    int64_t highest = 0;

    for (size_t i = 0; i < DEMO_NODES; i++)
        if (demo->views[i].revision > highest)
            highest = demo->views[i].revision;
    /* Writes continue during the poll, so a small lag is fine. */
    for (size_t i = 0; i < DEMO_NODES; i++)
        if (!demo->views[i].answers || demo->views[i].revision + 100 < highest)
            return false;
    return is_led(demo);
}

/* Returns true if all nodes are at the same revision. The writes have stopped by now. */
static bool is_level(struct demo *demo)
{
    for (size_t i = 0; i < DEMO_NODES; i++)
        if (!demo->views[i].answers || demo->views[i].revision != demo->views[0].revision)
            return false;
    return true;
}

/* ---- the steps ---- */

static int start(struct demo *demo)
{
    int error = 0;
    int status;

    demo_screen_say(&demo->screen, "three nodes start in %s", demo->cluster.directory);
    for (size_t i = 0; i < DEMO_NODES && error == 0; i++)
        error = demo_node_start(&demo->cluster, i);
    if (error != 0)
        return demo_fail(demo, strerror(-error));
    status = look_until(demo, is_led, START_MS, "the nodes elected no leader");
    if (status != EXIT_OK)
        return status;
    demo_screen_say(&demo->screen, "%s leads", demo->cluster.nodes[demo->leader].name);
    return EXIT_OK;
}

static int write_and_read(struct demo *demo)
{
    int status;

    demo_screen_say(&demo->screen, "a client writes continuously, and reads every write back");
    demo->load = demo_load_start(demo->cluster.endpoints);
    if (demo->load == NULL)
        return demo_fail(demo, "out of memory");
    status = look_until(demo, has_written, START_MS, "no write was acknowledged");
    if (status == EXIT_OK)
        status = look_for(demo, WRITE_MS);
    if (status == EXIT_OK)
        demo_screen_show(&demo->screen, &demo->cluster, demo->views, &demo->progress);
    return status;
}

static int kill_leader(struct demo *demo, size_t *ret_killed)
{
    size_t killed;
    int status;

    demo_look(demo);
    if (!is_led(demo))
        return demo_fail(demo, "the leader ended before it was killed");
    killed = demo->leader;
    demo_load_begin_gap(demo->load);
    demo_screen_say(&demo->screen, "kill -9 of the leader, %s", demo->cluster.nodes[killed].name);
    demo_node_kill(&demo->cluster.nodes[killed]);
    status = look_until(demo, goes_on, GO_ON_MS, "the other two nodes did not continue");
    if (status == EXIT_OK)
        status = look_for(demo, WRITE_MS);
    if (status != EXIT_OK)
        return status;
    demo_screen_say(&demo->screen,
                    "%s leads now; the longest time between two acknowledged writes was %.0f ms",
                    demo->cluster.nodes[demo->leader].name, (double)demo->progress.gap_ns / 1e6);
    demo_screen_show(&demo->screen, &demo->cluster, demo->views, &demo->progress);
    *ret_killed = killed;
    return EXIT_OK;
}

static int bring_back(struct demo *demo, size_t killed)
{
    const char *name = demo->cluster.nodes[killed].name;
    uint64_t start_ns = uv_hrtime();
    int error = demo_node_start(&demo->cluster, killed);
    int status;

    if (error != 0)
        return demo_fail(demo, strerror(-error));
    demo_screen_say(&demo->screen, "%s starts again, while the client continues to write", name);
    status = look_until(demo, is_caught_up, CATCH_UP_MS, "the node did not catch up");
    if (status != EXIT_OK)
        return status;
    demo_screen_say(&demo->screen, "%s has caught up, %.1f s after its start", name,
                    (double)(uv_hrtime() - start_ns) / 1e9);
    return look_for(demo, LOOK_EVERY_MS * 5);
}

static int verify(struct demo *demo)
{
    char reason[DEMO_REASON_BYTES];
    int status;

    demo_load_stop(demo->load);
    status = look_until(demo, is_level, CATCH_UP_MS, "the nodes did not reach the same revision");
    if (status != EXIT_OK)
        return status;
    demo_screen_show(&demo->screen, &demo->cluster, demo->views, &demo->progress);
    for (size_t i = 0; i < DEMO_NODES; i++) {
        const struct demo_node *node = &demo->cluster.nodes[i];

        if (!demo_load_verify(demo->load, node->endpoint, reason)) {
            demo_screen_say(&demo->screen, "%s: %s", node->name, reason);
            return demo_fail(demo, "an acknowledged write was lost");
        }
        demo_screen_say(&demo->screen,
                        "%s has all %" PRIu64 " acknowledged writes, each at its revision",
                        node->name, demo->progress.writes);
    }
    return EXIT_OK;
}

static int demo_stop_nodes(struct demo *demo)
{
    for (size_t i = 0; i < DEMO_NODES; i++) {
        int status = demo_node_stop(&demo->cluster.nodes[i], STOP_MS);

        if (status != 0) {
            demo_node_print_log(&demo->cluster, i);
            return demo_fail(demo, "a node did not exit with 0 after SIGTERM");
        }
    }
    demo_screen_say(&demo->screen, "all nodes have stopped; nothing was lost");
    return EXIT_OK;
}

static int leave_running(struct demo *demo)
{
    int error = demo_kept_mark(&demo->cluster);

    if (error != 0)
        return demo_fail(demo, strerror(-error));
    demo_next_print_kept(&demo->cluster);
    return EXIT_OK;
}

static int play(struct demo *demo)
{
    size_t killed = 0;
    int status = start(demo);

    if (status == EXIT_OK)
        status = write_and_read(demo);
    if (status == EXIT_OK)
        status = kill_leader(demo, &killed);
    if (status == EXIT_OK)
        status = bring_back(demo, killed);
    if (status == EXIT_OK)
        status = verify(demo);
    if (status == EXIT_OK)
        status = demo->cluster.keep ? leave_running(demo) : demo_stop_nodes(demo);
    return status;
}

/* ---- the command ---- */

struct demo_arguments {
    bool keep, stop;
};

static error_t demo_parse_option(int key, char *argument, struct argp_state *state)
{
    struct demo_arguments *arguments = state->input;

    switch (key) {
    case 'k':
        arguments->keep = true;
        return 0;
    case 's':
        arguments->stop = true;
        return 0;
    case ARGP_KEY_ARG:
        argp_error(state, "demo takes no arguments: '%s'", argument);
        return 0;
    default: /* argp also passes special keys, such as ARGP_KEY_INIT */
        return ARGP_ERR_UNKNOWN;
    }
}

static int open_clients(struct demo *demo)
{
    for (size_t i = 0; i < DEMO_NODES; i++) {
        struct client_options options = {.endpoints = demo->cluster.nodes[i].endpoint,
                                         .timeout_ms = ASK_TIMEOUT_MS};
        const char *reason;

        if (client_new(&demo->clients[i], &options, &reason) != 0)
            return demo_fail(demo, reason);
    }
    return EXIT_OK;
}

static void watch_signals(void)
{
    struct sigaction action = {.sa_handler = demo_on_signal};

    sigemptyset(&action.sa_mask);
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    sigaction(SIGHUP, &action, NULL);
    action.sa_handler = SIG_IGN;
    sigaction(SIGPIPE, &action, NULL);
    signal(SIGCHLD, SIG_DFL); /* If SIGCHLD were ignored, the nodes' exit statuses would be lost. */
}

static const char doc[] =
    "Starts a cluster of three nodes, kills the leader while a client writes, restarts it, and checks that no node "
    "has lost an acknowledged write. This takes less than 30 seconds. The temporary folder is deleted at the end.\v"
    "Examples:\n"
    "  decree demo\n"
    "  decree demo --keep";

int cmd_demo(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"keep", 'k', 0, 0,
         "Leave the cluster running at the end, and print how to use and stop it", 0},
        {"stop", 's', 0, 0, "Stop the clusters that --keep left running, and delete their folders",
         0},
        {0}};
    static const struct argp argp = {options, demo_parse_option, NULL, doc, NULL, NULL, NULL};
    struct demo demo = {0};
    struct demo_arguments arguments = {0};
    int status, error;

    command_line_parse(&argp, "decree demo", argc, argv, &arguments);
    if (arguments.stop)
        return demo_kept_stop();
    watch_signals();
    demo_screen_init(&demo.screen);
    error = demo_cluster_init(&demo.cluster, arguments.keep);
    if (error != 0)
        demo_screen_say(&demo.screen, "cannot make a temporary folder, or find free ports");
    status = error != 0 ? demo_fail(&demo, strerror(-error)) : open_clients(&demo);
    if (status == EXIT_OK)
        status = play(&demo);
    demo_load_free(demo.load);
    for (size_t i = 0; i < DEMO_NODES; i++)
        client_free(demo.clients[i]);
    if (status == EXIT_OK && arguments.keep)
        return EXIT_OK;
    demo_cluster_release(&demo.cluster, status != EXIT_FAILED);
    if (status == EXIT_INTERRUPTED && !is_interrupted)
        return EXIT_OK; /* the reader of stdout has closed the pipe */
    if (status == EXIT_INTERRUPTED)
        demo_screen_say(&demo.screen, "interrupted; the nodes are stopped and their data deleted");
    if (status == EXIT_FAILED && demo.cluster.directory[0] != '\0')
        fprintf(stderr, "decree demo: data and logs are in %s\n", demo.cluster.directory);
    if (status == EXIT_OK)
        demo_next_print(&demo.cluster);
    return status;
}
