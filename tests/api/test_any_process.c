/* SPDX-License-Identifier: MIT */
/* test_any_process.c -- a node and a group work in a process that has closed its standard
 * descriptors, whose log nobody reads, or that can start no more threads. Each trial runs in a child. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include <decree/groups.h>

#define WAIT_MS 60000u

static atomic_int threads_left = 1000;
static bool is_group;
static char folder[256];
static struct decree_groups *groups;
static struct decree_node *node;

/* NOLINTBEGIN(clang-diagnostic-reserved-identifier): the linker demands these names */
int __real_pthread_create(pthread_t *, const pthread_attr_t *, void *(*)(void *), void *);
int __wrap_pthread_create(pthread_t *, const pthread_attr_t *, void *(*)(void *), void *);
int __real_uv_thread_create(uv_thread_t *, uv_thread_cb, void *);
int __wrap_uv_thread_create(uv_thread_t *, uv_thread_cb, void *);
/* NOLINTEND(clang-diagnostic-reserved-identifier) */

int __wrap_pthread_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*run)(void *),
                          void *argument)
{
    return threads_left-- > 0 ? __real_pthread_create(thread, attributes, run, argument) : EAGAIN;
}

int __wrap_uv_thread_create(uv_thread_t *thread, uv_thread_cb run, void *argument)
{
    return threads_left-- > 0 ? __real_uv_thread_create(thread, run, argument) : UV_EAGAIN;
}

/* A command takes as many milliseconds as its byte says. */
static void *apply(void *state, decree_slot slot, const uint8_t *command, uint32_t size)
{
    (void)slot, (void)size;
    (void)poll(NULL, 0, command[0]);
    return state;
}

static void close_all(void)
{
    decree_node_close(node);
    decree_groups_close(groups);
    node = NULL;
    groups = NULL;
}

/* Returns false if threads are lacking. */
static bool open_all(enum decree_log_level level)
{
    struct decree_groups_options process = {.data_dir = folder, .log_level = level};
    struct decree_node_options options = {.machine = {.apply = apply, .without_digest = true},
                                          .log_level = level,
                                          .data_dir = is_group ? NULL : folder};
    char *text = NULL;
    int error = is_group ? decree_groups_open(&groups, &process, &text)
                         : decree_node_open(&node, &options, &text);

    if (error == 0 && is_group)
        error = decree_group_open(&node, groups, "one", &options, &text);
    if (error != 0) {
        assert(strstr(text, "thread") != NULL);
        free(text);
        close_all();
    }
    return error == 0;
}

static void use_and_close(uint8_t command_ms)
{
    for (int i = 0; i < 3; i++) {
        int error = decree_node_propose_wait(node, &command_ms, 1, WAIT_MS, NULL, NULL);

        assert(error == 0);
    }
    close_all();
}

static void live_once(void)
{
    if (!open_all(DECREE_LOG_DEBUG))
        abort();
    use_and_close(0);
}

static int remove_entry(const char *path, const struct stat *status, int kind, struct FTW *walk)
{
    (void)status, (void)kind, (void)walk;
    return remove(path);
}

static void run_trials(void (*trial)(int variant), int variants)
{
    for (int i = 0; i < 2 * variants; i++) {
        int status = -1;
        pid_t child;

        is_group = i >= variants;
        snprintf(folder, sizeof(folder), "%s/decree-process-XXXXXX",
                 getenv("TMPDIR") != NULL ? getenv("TMPDIR") : "/tmp");
        assert_non_null(mkdtemp(folder));
        child = fork();
        if (child == 0) {
            alarm(WAIT_MS / 1000);
            signal(SIGPIPE, SIG_DFL);
            trial(i % variants);
            _exit(0);
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_int_equal(nftw(folder, remove_entry, 8, FTW_DEPTH | FTW_PHYS), 0);
        if (status != 0)
            fail_msg("variant %d of a %s: status %d", i % variants, is_group ? "group" : "node",
                     status);
    }
}

/* The variant is the descriptor to close, or 3 for all. */
static void with_closed_descriptors(int variant)
{
    for (int life = 0; life < (variant == 3 ? 2 : 1); life++) {
        for (int descriptor = 0; descriptor < 3; descriptor++)
            if (variant == descriptor || variant == 3)
                close(descriptor);
        if (!open_all(variant < 2 ? DECREE_LOG_ERROR : DECREE_LOG_DEBUG))
            abort();
        use_and_close(0);
    }
}

/* A pipe or socket is first full, then read, and then without a reader. */
static void with_unread_log(int variant)
{
    char text[4096] = "";
    int ends[2];

    if ((variant == 0 ? pipe(ends) : socketpair(AF_UNIX, SOCK_STREAM, 0, ends)) != 0)
        abort();
    fcntl(ends[0], F_SETFL, O_NONBLOCK);
    fcntl(ends[1], F_SETFL, O_NONBLOCK);
    while (write(ends[1], text, sizeof(text)) > 0) {}
    fcntl(ends[1], F_SETFL, 0);
    dup2(ends[1], STDERR_FILENO);
    live_once();
    while (read(ends[0], text, sizeof(text)) > 0) {}
    live_once();
    if (read(ends[0], text, sizeof(text) - 1) <= 0 || strstr(text, "log_lines_dropped") == NULL)
        abort();
    close(ends[0]);
    live_once();
}

/* The variant is the number of threads beyond the fewest that open. The commands are so slow that
 * a group asks for a thread of its own. */
static void with_few_threads(int variant)
{
    int count = 0;

    for (threads_left = 0; !open_all(DECREE_LOG_ERROR);)
        threads_left = ++count;
    assert(count > 0);
    threads_left = variant;
    use_and_close(101);
}

static void closed_descriptors(void **)
{
    run_trials(with_closed_descriptors, 4);
}

static void an_unread_log(void **)
{
    run_trials(with_unread_log, 2);
}

static void few_threads(void **)
{
    run_trials(with_few_threads, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(closed_descriptors),
                                       cmocka_unit_test(an_unread_log),
                                       cmocka_unit_test(few_threads)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
