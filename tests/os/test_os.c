/* SPDX-License-Identifier: MIT */
/* test_os.c -- tests what os.h promises. */
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "os.h"
#include "thread_util.h"

#define PATIENCE_MS 30000

static bool is_ready(int descriptor, short events, int ms)
{
    return poll(&(struct pollfd){.fd = descriptor, .events = events}, 1, ms) == 1;
}

static bool closes_on_exec(int descriptor)
{
    return fcntl(descriptor, F_GETFD) == FD_CLOEXEC;
}

static void test_reserving_keeps_contents(void **)
{
    char path[] = "os.XXXXXX", got[4], text[] = "abc";
    int file = os_open_temporary(path);
    struct stat status;

    assert_true(closes_on_exec(file));
    assert_int_equal(unlink(path), 0);
    assert_int_equal(os_reserve_surely(file, 5000), 0);
    assert_int_equal(os_write_at(file, (struct iovec[]){{text, 1}, {text + 1, 2}}, 2, 4997), 3);
    if (os_reserve(file, 9000) != -EOPNOTSUPP) {
        assert_int_equal(os_reserve(file, 100), 0);
        assert_int_equal(fstat(file, &status), 0);
        assert_int_equal(status.st_size, 9000);
    }
    assert_int_equal(os_write_back(file), 0);
    assert_int_equal(os_sync(file), 0);
    assert_int_equal(pread(file, got, 4, 4996), 4);
    assert_memory_equal(got, "\0abc", 4);
    assert_int_equal(os_write_at(file, &(struct iovec){text, 3}, 1, UINT64_C(5) << 30), 3);
    assert_int_equal(fstat(file, &status), 0);
    assert_true((uint64_t)status.st_size == (UINT64_C(5) << 30) + 3);
    close(file);
    assert_int_equal(os_sync(file), -EBADF);
    assert_int_equal(os_sync_whole(file), -EBADF);
    assert_int_equal(os_reserve(file, 1), -EBADF);
}

static void test_a_lock_excludes_its_own_process(void **)
{
    char path[] = "os.XXXXXX";
    int first = os_open_temporary(path), second = open(path, O_RDWR);

    assert_int_equal(unlink(path), 0);
    assert_int_equal(os_lock(first), 0);
    assert_int_equal(os_lock(second), -EWOULDBLOCK);
    close(first);
    assert_int_equal(os_lock(second), 0);
    close(second);
}

/* If the event is implemented with a pipe, 8,192 raises would fill that pipe. */
static void test_an_event_takes_any_number_of_raises(void **)
{
    struct os_event event;

    assert_int_equal(os_event_open(&event), 0);
    assert_true(closes_on_exec(event.descriptor));
    os_event_clear(&event);
    assert_false(is_ready(event.descriptor, POLLIN, 0));
    for (int i = 0; i < 10000; i++)
        os_event_raise(&event);
    assert_true(is_ready(event.descriptor, POLLIN, 0));
    os_event_clear(&event);
    assert_false(is_ready(event.descriptor, POLLIN, 0));
    os_event_close(&event);
}

static void test_a_reset_is_seen_and_raises_no_signal(void **)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    struct sockaddr *name = (struct sockaddr *)&address;
    int listener = os_socket(AF_INET, SOCK_STREAM, false);
    int client = os_socket(AF_INET, SOCK_STREAM, true), server;
    char byte;

    assert_true(closes_on_exec(client));
    assert_int_equal(fcntl(listener, F_GETFL) & O_NONBLOCK, O_NONBLOCK);
    assert_int_equal(bind(listener, name, sizeof(address)), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, name, &(socklen_t){sizeof(address)}), 0);
    assert_int_equal(connect(client, name, sizeof(address)), 0);
    assert_true(is_ready(listener, POLLIN, PATIENCE_MS));
    server = accept(listener, NULL, NULL);
    assert_int_equal(os_receive_now(client, &byte, 1), -1);
    assert_int_equal(errno, EAGAIN);
    assert_int_equal(os_send(client, "x", 1), 1);
    assert_true(is_ready(server, POLLIN, PATIENCE_MS));
    assert_false(os_tcp_is_reset(client));
    close(server); /* with an unread byte */
    assert_true(is_ready(client, POLLIN, PATIENCE_MS));
    assert_true(os_tcp_is_reset(client));
    for (int i = 0; i < 2; i++)
        assert_int_equal(os_send(client, "x", 1), -1);
    close(client);
    close(listener);
}

static void test_dropped_pages_stay_usable(void **)
{
    size_t size = (size_t)sysconf(_SC_PAGESIZE);
    char *pages = os_map_sparse(2 * size);

    pages[size] = 'x';
    os_drop_zeros(pages, size);
    assert_int_equal(pages[0]++, 0);
    assert_int_equal(pages[size], 'x');
    assert_int_equal(munmap(pages, 2 * size), 0);
}

static void *use_a_deep_stack(void *argument)
{
    volatile char deep[600 << 10];

    for (size_t at = 0; at < sizeof(deep); at += 1024)
        deep[at] = 1;
    return deep[0] == 1 ? argument : NULL;
}

static void test_a_thread_has_a_deep_stack(void **state)
{
    pthread_t thread;
    void *result = NULL;

    assert_int_equal(thread_start(&thread, "deep", use_a_deep_stack, state), 0);
    assert_int_equal(pthread_join(thread, &result), 0);
    assert_ptr_equal(result, state);
}

static uint64_t now_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

static void test_a_wait_ends_at_its_deadline(void **)
{
    pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    uint64_t deadline_ns = now_ns() + 5000000;
    pthread_cond_t condition;

    thread_condition_init(&condition);
    pthread_mutex_lock(&mutex);
    while (thread_wait(&condition, &mutex, deadline_ns))
        continue;
    pthread_mutex_unlock(&mutex);
    assert_true(now_ns() >= deadline_ns);
    pthread_cond_destroy(&condition);
}

static void test_random_numbers_differ(void **)
{
    uint64_t first = 0, second = 0;

    assert_true(os_random(&first) && os_random(&second));
    assert_true(first != second);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_reserving_keeps_contents),
        cmocka_unit_test(test_a_lock_excludes_its_own_process),
        cmocka_unit_test(test_an_event_takes_any_number_of_raises),
        cmocka_unit_test(test_a_reset_is_seen_and_raises_no_signal),
        cmocka_unit_test(test_dropped_pages_stay_usable),
        cmocka_unit_test(test_a_thread_has_a_deep_stack),
        cmocka_unit_test(test_a_wait_ends_at_its_deadline),
        cmocka_unit_test(test_random_numbers_differ),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
