/* SPDX-License-Identifier: MIT */
/* test_node_settings.c -- members whose options differ, over each kind of network: they work together, or the log
 * names the option. */
#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include <decree/node.h>
#include <decree/transport.h>

#include "free_port.h"

#define NODES 3u
#define LARGE_BYTES 150000u
#define SENT_BYTES_MAX (63u << 20)

struct member {
    struct decree_node_options options;
    struct decree_node *node;
    struct decree_transport *transport;
    char folder[64];
    char log[1 << 16]; /* protected by `lock` */
};

static struct {
    uv_mutex_t lock;
    uv_cond_t logged;
    char cluster[128], folder[32];
    struct decree_hub *hub;
    struct member members[NODES + 1]; /* indexed by id */
} bed;

static uint8_t zeros[SENT_BYTES_MAX + 1];

static void *apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    (void)slot, (void)data, (void)size;
    return context;
}

static void log_line(void *context, enum decree_log_level, const char *line)
{
    struct member *member = context;
    size_t used;

    uv_mutex_lock(&bed.lock);
    used = strlen(member->log);
    (void)snprintf(member->log + used, sizeof(member->log) - used, "%s\n", line);
    uv_cond_broadcast(&bed.logged);
    uv_mutex_unlock(&bed.lock);
}

static bool has_logged(uint32_t id, const char *text, bool waits)
{
    bool found;

    uv_mutex_lock(&bed.lock);
    while (!(found = strstr(bed.members[id].log, text) != NULL) && waits)
        uv_cond_wait(&bed.logged, &bed.lock);
    uv_mutex_unlock(&bed.lock);
    return found;
}

static void await_line(uint32_t id, const char *text)
{
    (void)has_logged(id, text, true);
}

static void send_frame(void *, decree_node_id to, const uint8_t *frame, size_t size)
{
    decree_transport_deliver(bed.members[to].transport, frame, size);
}

/* `network` is "hub", "own", or the name of a network of the node's options. With "own", the
 * test supplies transports with three different frame sizes. */
static void prepare(const char *network)
{
    static const char *const names[] = {NULL, "n1", "n2", "n3"};
    static const uint32_t frame_bytes[] = {0, UINT32_MAX, 0, 1000};
    bool is_hub = strcmp(network, "hub") == 0, is_own = strcmp(network, "own") == 0;

    memset(&bed, 0, sizeof(bed));
    assert_int_equal(uv_mutex_init(&bed.lock) | uv_cond_init(&bed.logged), 0);
    (void)snprintf(bed.folder, sizeof(bed.folder), "/tmp/decree-settings-XXXXXX");
    assert_non_null(mkdtemp(bed.folder));
    (void)snprintf(bed.cluster, sizeof(bed.cluster),
                   "n1=127.0.0.1:%u,n2=127.0.0.1:%u,n3=127.0.0.1:%u", free_port(), free_port(),
                   free_port());
    assert_true(!is_hub || decree_hub_new(&bed.hub) == 0);
    for (uint32_t id = 1; id <= NODES; id++) {
        struct decree_transport_options how = {send_frame, NULL, frame_bytes[id]};
        struct member *member = &bed.members[id];

        assert_true(!is_own || decree_transport_new(&member->transport, &how) == 0);
        (void)snprintf(member->folder, sizeof(member->folder), "%s/n%u", bed.folder, id);
        member->options = (struct decree_node_options){
            .name = names[id],
            .cluster = is_hub || is_own ? "n1,n2,n3" : bed.cluster,
            .data_dir = member->folder,
            .network = is_hub || is_own ? NULL : network,
            .hub = bed.hub,
            .transport = member->transport,
            .machine = {.apply = apply, .without_digest = true},
            .heartbeat_ms = 20,
            .election_ms = 300,
            .log_level = DECREE_LOG_INFO,
            .log = log_line,
            .context = member};
    }
}

static void start(uint32_t first, uint32_t last)
{
    for (uint32_t id = first; id <= last; id++)
        assert_int_equal(decree_node_open(&bed.members[id].node, &bed.members[id].options, NULL),
                         0);
}

static void stop(uint32_t id)
{
    decree_node_close(bed.members[id].node);
    bed.members[id].node = NULL;
}

static int remove_entry(const char *path, const struct stat *status, int kind, struct FTW *walk)
{
    (void)status, (void)kind, (void)walk;
    return remove(path);
}

static void finish(void)
{
    for (uint32_t id = 1; id <= NODES; id++)
        stop(id);
    for (uint32_t id = 1; id <= NODES; id++)
        decree_transport_free(bed.members[id].transport);
    decree_hub_free(bed.hub);
    assert_int_equal(nftw(bed.folder, remove_entry, 8, FTW_DEPTH | FTW_PHYS), 0);
    uv_cond_destroy(&bed.logged);
    uv_mutex_destroy(&bed.lock);
}

/* ---- requests ---- */

struct answer {
    uv_sem_t ready;
    int error;
    uint32_t size; /* of a register's value */
};

static void on_done(void *argument, int error, decree_slot slot, void *result)
{
    struct answer *answer = argument;

    (void)slot, (void)result;
    answer->error = error;
    uv_sem_post(&answer->ready);
}

static void on_register(void *argument, const struct decree_register_answer *found)
{
    struct answer *answer = argument;

    if (found->version_count > 0 && found->versions[0].value != NULL)
        answer->size = found->versions[0].value->size;
    on_done(answer, found->error, 0, NULL);
}

static int await_answer(struct answer *answer, int error)
{
    if (error == 0)
        uv_sem_wait(&answer->ready);
    uv_sem_destroy(&answer->ready);
    return error != 0 ? error : answer->error;
}

static int propose(uint32_t id, size_t size)
{
    struct answer answer = {.error = 0};

    assert_int_equal(uv_sem_init(&answer.ready, 0), 0);
    return await_answer(&answer,
                        decree_node_propose(bed.members[id].node, zeros, size, on_done, &answer));
}

/* Sets a register to a value of this size, or gets it if size is 0. Returns an error, or the
 * size of the value that a get has found. */
static int use_register(uint32_t id, uint32_t size)
{
    struct decree_register_request request = {
        .operation = size == 0 ? DECREE_REGISTER_GET : DECREE_REGISTER_SET,
        .key = {.data = (const uint8_t *)"key", .size = 3},
        .value = size == 0 ? NULL : decree_value_copy(zeros, size)};
    struct answer answer = {.error = 0};
    int error;

    assert_int_equal(uv_sem_init(&answer.ready, 0), 0);
    error = await_answer(
        &answer, decree_node_register(bed.members[id].node, &request, on_register, &answer));
    decree_value_unref(request.value);
    return error != 0 || size > 0 ? error : (int)answer.size;
}

/* ---- limits ---- */

static void test_each_member_has_its_own_limit(void **state)
{
    prepare(*state);
    bed.members[2].options.value_bytes_max = bed.members[3].options.value_bytes_max = 1000;
    bed.members[2].options.register_versions = 1;
    start(1, NODES);
    assert_int_equal(propose(1, LARGE_BYTES), 0);
    assert_int_equal(use_register(1, LARGE_BYTES), 0);
    stop(1);
    stop(3);
    start(3, 3); /* its journal has the large values */
    assert_int_equal(propose(2, LARGE_BYTES), DECREE_TOO_LARGE);
    assert_int_equal(propose(3, 10), 0);
    assert_int_equal(use_register(3, 0), LARGE_BYTES);
    assert_int_equal(use_register(2, 10), 0);
    finish();
}

/* The large command takes a while. To avoid an election meanwhile, the members have no disks and
 * a long election timeout. That timeout protects only a leader that the members already know, so
 * small commands come first. */
static void test_no_command_is_too_large_for_the_network(void **state)
{
    prepare(*state);
    *strrchr(bed.cluster, ',') = '\0';
    for (uint32_t id = 1; id <= 2; id++) {
        if (bed.members[id].options.network == NULL)
            bed.members[id].options.cluster = "n1,n2";
        bed.members[id].options.data_dir = NULL;
        bed.members[id].options.without_data_dir = true;
        bed.members[id].options.heartbeat_ms = 200;
        bed.members[id].options.election_ms = 600000;
    }
    bed.members[1].options.value_bytes_max = UINT32_MAX;
    start(1, 2);
    assert_int_equal(propose(1, 10), 0);
    assert_int_equal(propose(2, 10), 0);
    assert_int_equal(propose(1, SENT_BYTES_MAX + 1), DECREE_TOO_LARGE);
    assert_int_equal(propose(1, SENT_BYTES_MAX), 0);
    assert_int_equal(propose(2, 10), 0);
    finish();
}

static void test_other_quorums_are_refused_by_name(void **state)
{
    struct decree_status status;

    prepare(*state);
    bed.members[3].options.prepare_quorum = 3;
    bed.members[3].options.vote_quorum = 1;
    start(1, NODES);
    await_line(1, "prepare_quorum or vote_quorum differs");
    await_line(3, "frames_dropped");
    await_line(1, "founders_missing node=n1 missing=n3 ");
    for (uint32_t id = 1; id <= NODES; id++) {
        decree_node_status(bed.members[id].node, &status);
        assert_int_equal(status.decided, 0);
    }
    finish();
}

static void test_a_cut_frame_is_logged(void **)
{
    prepare("own");
    start(1, 1);
    decree_transport_deliver(bed.members[1].transport, zeros, 100);
    await_line(1, "frames_dropped peer=0 frames=1 reason=\"the bytes are not a whole frame");
    finish();
}

static void test_registers_need_a_quorum_that_has_them(void **)
{
    prepare("hub");
    bed.members[3].options.without_registers = true;
    start(1, NODES);
    await_line(1, "peer_without_registers node=n1 peer=n3");
    assert_int_equal(use_register(1, 10), 0);
    stop(2);
    bed.members[2].options.without_registers = true;
    start(2, 2);
    await_line(1, "peer_without_registers node=n1 peer=n2");
    assert_int_equal(use_register(1, 10), DECREE_MISUSE);
    assert_int_equal(propose(1, 10), 0);
    finish();
}

/* ---- machines with and without save and load; their state is empty ---- */

static void *begin(void *)
{
    return &bed;
}

static int save_next(void *context, void *save, uint8_t *data, size_t size, size_t *ret_size)
{
    (void)context, (void)save, (void)size;
    data[0] = 0;
    *ret_size = 1;
    return 0;
}

static void save_end(void *context, void *save)
{
    (void)context, (void)save;
}

static int load_next(void *context, void *load, const uint8_t *data, size_t size)
{
    (void)context, (void)load, (void)data, (void)size;
    return 0;
}

static int load_end(void *context, void *load, bool accept)
{
    (void)context, (void)load, (void)accept;
    return 0;
}

static void let_save(uint32_t id)
{
    bed.members[id].options.journal_bytes = 1u << 20;
    bed.members[id].options.machine = (struct decree_machine){.apply = apply,
                                                              .save_begin = begin,
                                                              .save_next = save_next,
                                                              .save_end = save_end,
                                                              .load_begin = begin,
                                                              .load_next = load_next,
                                                              .load_end = load_end,
                                                              .without_digest = true};
}

static bool has_first_segment(uint32_t id)
{
    char path[128];

    (void)snprintf(path, sizeof(path), "%s/0000000001.journal", bed.members[id].folder);
    return access(path, F_OK) == 0;
}

static void test_a_member_that_was_away_needs_load_functions(void **)
{
    struct decree_machine without;

    prepare("hub");
    without = bed.members[3].options.machine;
    for (uint32_t id = 1; id <= NODES; id++)
        let_save(id);
    start(1, 3);
    for (uint32_t id = 1; id <= NODES; id++)
        await_line(id, "configuration=1 identity=");
    stop(3);
    bed.members[3].options.machine = without;
    /* Repeated votes can fill the segment early, while the core still has all values in its 16 MiB. */
    for (uint32_t count = 0; count < 18 || has_first_segment(1) || has_first_segment(2); count++)
        assert_int_equal(propose(1, 1u << 20), 0);
    start(3, 3);
    await_line(3, "cannot_catch_up node=n3");
    await_line(1, "peer_cannot_load node=n1 peer=n3");
    stop(3);
    let_save(3);
    start(3, 3);
    await_line(3, "checkpoint_received");
    assert_int_equal(propose(3, 10), 0);
    finish();
}

static void test_a_founder_that_comes_before_the_first_cut_needs_none(void **)
{
    prepare("hub");
    let_save(1);
    let_save(2);
    start(1, 3);
    await_line(1, "peer_cannot_load");
    await_line(2, "peer_cannot_load");
    for (uint32_t i = 0; i < 30; i++)
        assert_int_equal(propose(3, 1u << 20), 0);
    assert_false(has_logged(1, "checkpoint node=", false));
    finish();
}

#define OVER(network, test) {#test " over " network, test, NULL, NULL, (void *)(uintptr_t)(network)}
#define OVER_ALL(test) \
    OVER("own", test), OVER("hub", test), OVER("tcp", test), OVER("http", test), OVER("grpc", test)

int main(void)
{
    const struct CMUnitTest tests[] = {
        OVER_ALL(test_each_member_has_its_own_limit),
        OVER("own", test_no_command_is_too_large_for_the_network),
        OVER(
            "http",
            test_no_command_is_too_large_for_the_network), /* this network has the longest messages */
        OVER("own", test_other_quorums_are_refused_by_name),
        OVER("hub", test_other_quorums_are_refused_by_name),
        cmocka_unit_test(test_a_cut_frame_is_logged),
        cmocka_unit_test(test_registers_need_a_quorum_that_has_them),
        cmocka_unit_test(test_a_member_that_was_away_needs_load_functions),
        cmocka_unit_test(test_a_founder_that_comes_before_the_first_cut_needs_none),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
