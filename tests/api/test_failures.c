/* SPDX-License-Identifier: MIT */
/* test_failures.c -- a failed sync or allocation ends a node, a log or a broadcast, but not the
 * process.
 *
 * The linker sends the library's calls to the functions below. They report every file system as
 * FUSE. The journal then makes no direct writes, and calls fdatasync() for each batch, which the
 * tests can make fail.
 */
#include <errno.h>
#include <ftw.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statfs.h>

#include <cmocka.h>
#include <uv.h>

#include <decree/broadcast.h>
#include <decree/log.h>

#include "envelope.h"
#include "holdback_state.h"

#define FUSE_MAGIC 0x65735546
#define LARGE_BYTES 500000u

static atomic_int sync_errno; /* 0: syncs work */
static atomic_uint syncs;
static _Thread_local size_t failing_bytes; /* allocations of this size and more fail; 0: none */
static _Thread_local bool reallocs_fail;

/* NOLINTBEGIN(clang-diagnostic-reserved-identifier): the linker demands these names */
int __real_fdatasync(int file);
int __wrap_fdatasync(int file);
int __wrap_statfs(const char *path, struct statfs *status);
int __wrap_statfs64(const char *path, struct statfs *status);
void *__real_malloc(size_t size);
void *__wrap_malloc(size_t size);
void *__real_calloc(size_t count, size_t size);
void *__wrap_calloc(size_t count, size_t size);
void *__real_realloc(void *memory, size_t size);
void *__wrap_realloc(void *memory, size_t size);

int __wrap_fdatasync(int file)
{
    syncs++;
    errno = sync_errno;
    return errno != 0 ? -1 : __real_fdatasync(file);
}

int __wrap_statfs(const char *, struct statfs *status)
{
    *status = (struct statfs){.f_type = FUSE_MAGIC};
    return 0;
}

/* glibc gives the call this name if offsets have 64 bits; musl does not. */
int __wrap_statfs64(const char *path, struct statfs *status)
{
    return __wrap_statfs(path, status);
}

void *__wrap_malloc(size_t size)
{
    return failing_bytes != 0 && size >= failing_bytes ? NULL : __real_malloc(size);
}

void *__wrap_calloc(size_t count, size_t size)
{
    return failing_bytes != 0 && count * size >= failing_bytes ? NULL : __real_calloc(count, size);
}

void *__wrap_realloc(void *memory, size_t size)
{
    return reallocs_fail ? NULL : __real_realloc(memory, size);
}
/* NOLINTEND(clang-diagnostic-reserved-identifier) */

/* ---- the program ---- */

static struct {
    char folder[32];
    struct decree_node_options options;
    uv_sem_t done, ended;
    int error; /* the error that the last completion got */
    enum decree_fate fate;
    char text[1400];
    atomic_uint applied, errors_logged;
} program;

static void *apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    (void)context, (void)slot, (void)data, (void)size;
    program.applied++;
    return NULL;
}

static void deliver(void *context, decree_node_id origin, const uint8_t *message, uint32_t size)
{
    (void)context, (void)origin, (void)message, (void)size;
    program.applied++;
}

static void on_ended(void *context, enum decree_fate fate, const char *text)
{
    assert_ptr_equal(context, &program);
    program.fate = fate;
    (void)snprintf(program.text, sizeof(program.text), "%s", text);
    uv_sem_post(&program.ended);
}

static void on_line(void *, enum decree_log_level level, const char *line)
{
    program.errors_logged += level == DECREE_LOG_ERROR && strstr(line, "node_failed") == line;
}

static void on_delivered(void *, int error)
{
    program.error = error;
    uv_sem_post(&program.done);
}

static void on_done(void *argument, int error, decree_slot slot, void *result)
{
    (void)slot, (void)result;
    on_delivered(argument, error);
}

static void ignore_done(void *argument, int error, decree_slot slot, void *result)
{
    (void)argument, (void)error, (void)slot, (void)result;
}

static void on_entered(void *argument, int error, uint64_t)
{
    on_delivered(argument, error);
}

/* Makes large allocations fail from now on. This is a completion, so it acts on the node's
 * thread. */
static void take_large_blocks(void *argument, int error, decree_slot slot, void *result)
{
    failing_bytes = *(size_t *)argument;
    on_done(NULL, error, slot, result);
}

static int outcome_of(int error)
{
    if (error != 0)
        return error;
    uv_sem_wait(&program.done);
    return program.error;
}

static void check_failure(struct decree_node *node, int wanted_errno, const char *words)
{
    const char *text;
    int number;

    uv_sem_wait(&program.ended);
    assert_int_equal(program.fate, DECREE_FATE_FAILED);
    assert_non_null(strstr(program.text, words));
    assert_int_equal(decree_node_fate(node, &number, &text), DECREE_FATE_FAILED);
    assert_int_equal(number, wanted_errno);
    assert_string_equal(text, program.text);
    assert_int_equal(program.errors_logged, 1);
    assert_int_equal(decree_node_read(node, on_done, NULL), DECREE_CLOSED);
}

static int set_up(void **)
{
    memset(&program, 0, sizeof(program));
    sync_errno = 0;
    memcpy(program.folder, "failures-XXXXXX", sizeof("failures-XXXXXX"));
    assert_non_null(mkdtemp(program.folder));
    assert_int_equal(uv_sem_init(&program.done, 0), 0);
    assert_int_equal(uv_sem_init(&program.ended, 0), 0);
    program.options = (struct decree_node_options){
        .data_dir = program.folder,
        .machine = {.apply = apply, .without_digest = true},
        .log = on_line,
        .members = {.ended = on_ended},
        .context = &program};
    return 0;
}

static int remove_entry(const char *path, const struct stat *status, int kind, struct FTW *place)
{
    (void)status, (void)kind, (void)place;
    return remove(path);
}

static int tear_down(void **)
{
    uv_sem_destroy(&program.done);
    uv_sem_destroy(&program.ended);
    return nftw(program.folder, remove_entry, 4, FTW_DEPTH | FTW_PHYS);
}

static void test_a_node_ends_when_its_folder_is_emptied(void **)
{
    struct decree_node *node;

    assert_int_equal(decree_node_open(&node, &program.options, NULL), 0);
    assert_int_equal(outcome_of(decree_node_read(node, on_done, NULL)), 0);
    while (nftw(program.folder, remove_entry, 4, FTW_DEPTH | FTW_PHYS) != 0)
        continue; /* The node has just made or renamed a file. */
    assert_int_equal(mkdir(program.folder, 0700), 0);
    check_failure(node, ENOENT, "which a restart needs");
    decree_node_close(node);
}

static void test_a_node_renews_its_files_after_the_program_has_left_its_directory(void **)
{
    struct decree_node *node;

    assert_int_equal(decree_node_open(&node, &program.options, NULL), 0);
    assert_int_equal(chdir(program.folder), 0);
    assert_int_equal(unlink("lock"), 0);
    while (access("lock", F_OK) != 0 && decree_node_fate(node, NULL, NULL) != DECREE_FATE_FAILED)
        (void)poll(NULL, 0, 2);
    assert_int_equal(chdir(".."), 0);
    assert_int_equal(outcome_of(decree_node_read(node, on_done, NULL)), 0);
    decree_node_close(node);
}

/* ---- a failed sync ---- */

static void test_a_node_ends_and_can_be_opened_again(void **)
{
    struct decree_node *node;

    assert_int_equal(decree_node_open(&node, &program.options, NULL), 0);
    for (unsigned i = 0; i < 10; i++) {
        unsigned before = syncs;

        assert_int_equal(outcome_of(decree_node_propose(node, "a", 1, on_done, NULL)), 0);
        assert_true(syncs > before);
    }
    assert_int_equal(decree_node_fate(node, NULL, NULL), 0);
    sync_errno = ENODATA;
    assert_int_not_equal(outcome_of(decree_node_propose(node, "b", 1, on_done, NULL)), 0);
    sync_errno = 0; /* a disk that works again changes nothing */
    check_failure(node, ENODATA, strerror(ENODATA));
    assert_int_equal(decree_node_propose(node, "c", 1, on_done, NULL), DECREE_CLOSED);
    decree_node_close(node);
    assert_int_equal(program.applied, 10);

    program.applied = 0;
    assert_int_equal(decree_node_open(&node, &program.options, NULL), 0);
    assert_int_equal(outcome_of(decree_node_propose(node, "d", 1, on_done, NULL)), 0);
    assert_in_range(program.applied, 11, 12);
    decree_node_close(node);
}

static void test_a_log_ends_its_waits(void **)
{
    struct decree_log_options options = {.node = program.options};
    struct decree_log *log;

    assert_int_equal(decree_log_open(&log, &options, NULL), 0);
    assert_int_equal(outcome_of(decree_log_propose(log, 1, "a", 1, on_entered, NULL)), 0);
    sync_errno = EIO;
    (void)decree_log_propose(log, 2, "b", 1, NULL, NULL);
    assert_int_equal(decree_log_wait(log, 2, DECREE_LOG_FOREVER), DECREE_CLOSED);
    assert_int_equal(decree_log_wait(log, 1, DECREE_LOG_FOREVER), 0);
    check_failure(decree_log_node(log), EIO, "cannot sync");
    decree_log_close(log);
}

static void test_a_broadcast_loses_its_message(void **)
{
    struct decree_broadcast_options options = {.node = program.options, .deliver = deliver};
    struct decree_broadcast *broadcast;

    assert_int_equal(decree_broadcast_open(&broadcast, &options, NULL), 0);
    assert_int_equal(outcome_of(decree_broadcast_send(broadcast, "a", 1, on_delivered, NULL)), 0);
    sync_errno = EIO;
    assert_int_not_equal(outcome_of(decree_broadcast_send(broadcast, "b", 1, on_delivered, NULL)),
                         0);
    check_failure(decree_broadcast_node(broadcast), EIO, "cannot sync");
    decree_broadcast_close(broadcast);
    assert_int_equal(program.applied, 1);
}

/* ---- no memory ---- */

/* Makes realloc() fail, and proposes so many commands in one turn that the journal's queue must
 * grow. */
static void flood_without_memory(void *argument, int error, decree_slot slot, void *result)
{
    (void)error, (void)slot, (void)result;
    reallocs_fail = true;
    for (unsigned i = 0; i < 200; i++)
        assert_int_equal(decree_node_propose(argument, "a", 1, ignore_done, NULL), 0);
}

static void test_a_journal_without_memory_ends_the_node(void **)
{
    struct decree_node *node;

    assert_int_equal(decree_node_open(&node, &program.options, NULL), 0);
    assert_int_equal(decree_node_read(node, flood_without_memory, node), 0);
    check_failure(node, ENOMEM, "the journal is out of memory");
    decree_node_close(node);
    assert_int_equal(program.applied, 0);
}

static void test_a_log_without_memory_ends_and_skips_no_item(void **)
{
    static const uint8_t large[LARGE_BYTES];
    struct decree_log_options options = {.node = program.options};
    size_t bytes = LARGE_BYTES;
    struct decree_log *log;

    assert_int_equal(decree_log_open(&log, &options, NULL), 0);
    assert_int_equal(outcome_of(decree_log_propose(log, 1, "a", 1, on_entered, NULL)), 0);
    assert_int_equal(outcome_of(decree_node_read(decree_log_node(log), take_large_blocks, &bytes)),
                     0);
    assert_int_equal(decree_log_propose(log, 2, large, sizeof(large), on_entered, NULL), 0);
    (void)decree_log_propose(log, 3, "c", 1, NULL, NULL);
    assert_int_equal(outcome_of(0), DECREE_LOST);
    check_failure(decree_log_node(log), ENOMEM, "no memory to apply");
    assert_int_equal(decree_log_last(log), 1);
    decree_log_close(log);

    assert_int_equal(decree_log_open(&log, &options, NULL), 0);
    assert_int_equal(outcome_of(decree_log_read(log, on_entered, NULL)), 0);
    assert_int_equal(decree_log_find(log, 2), 2);
    decree_log_close(log);
}

/* A large message of another member arrives before that member's earlier messages. The broadcast
 * must keep a copy of it, and the allocation for that copy fails. */
static void test_a_broadcast_without_memory_ends(void **)
{
    static uint8_t command[ENVELOPE_BYTES_MAX + LARGE_BYTES];
    struct decree_broadcast_options options = {.node = program.options, .deliver = deliver};
    struct envelope early = {.origin = 2, .incarnation = 1, .sequence = 5};
    size_t bytes = LARGE_BYTES, size = envelope_write(&early, command) + (size_t)LARGE_BYTES;
    struct decree_broadcast *broadcast;
    struct decree_node *node;

    assert_int_equal(decree_broadcast_open(&broadcast, &options, NULL), 0);
    node = decree_broadcast_node(broadcast);
    assert_int_equal(outcome_of(decree_broadcast_read(broadcast, take_large_blocks, &bytes)), 0);
    assert_int_equal(decree_node_propose(node, command, size, ignore_done, NULL), 0);
    assert_int_not_equal(outcome_of(decree_broadcast_send(broadcast, "a", 1, on_delivered, NULL)),
                         0);
    check_failure(node, ENOMEM, "no memory to apply");
    decree_broadcast_close(broadcast);
    assert_int_equal(program.applied, 0);
}

/* A member that lacked the early message would never deliver it, nor any later one of its origin. */
static void test_a_broadcast_without_memory_loads_no_partial_state(void **)
{
    struct envelope early = {.origin = 2, .incarnation = 1, .sequence = 2};
    struct holdback_load *load = holdback_load_new();
    struct holdback_save *save;
    struct holdback holdback;
    uint8_t data[128];
    size_t size;
    int error;

    holdback_init(&holdback);
    assert_true(holdback_take_in(&holdback, data, envelope_write(&early, data)));
    save = holdback_save_new(&holdback);
    assert_int_equal(holdback_save_next(save, data, sizeof(data), &size), 0);
    holdback_save_free(save);
    failing_bytes = HOLDBACK_WINDOW * sizeof(struct early_message *);
    error = holdback_load_next(load, data, size);
    failing_bytes = 0;
    assert_int_equal(error, DECREE_NOMEM);
    assert_int_not_equal(holdback_load_apply(load, &holdback), 0);
    holdback_load_free(load);
    holdback_release(&holdback);
}

#define STORY(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(test_a_node_ends_and_can_be_opened_again),
        STORY(test_a_node_ends_when_its_folder_is_emptied),
        STORY(test_a_node_renews_its_files_after_the_program_has_left_its_directory),
        STORY(test_a_log_ends_its_waits),
        STORY(test_a_broadcast_loses_its_message),
        STORY(test_a_journal_without_memory_ends_the_node),
        STORY(test_a_log_without_memory_ends_and_skips_no_item),
        STORY(test_a_broadcast_without_memory_ends),
        cmocka_unit_test(test_a_broadcast_without_memory_loads_no_partial_state),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
