/* SPDX-License-Identifier: MIT */
/* purse_bed.h -- a test fixture: a cluster of purses (purse.h), whose programs change between starts. */
#ifndef DECREE_TESTS_PURSE_BED_H
#define DECREE_TESTS_PURSE_BED_H

#include <ftw.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>
#include <uv.h>

#include <decree/groups.h>

#include "purse.h"

#define PLACES 4
#define HEARTBEAT_MS 20
#define ELECTION_MS 200
#define TIMEOUT_MS 40000

#define WAIT_UNTIL(condition)                                                   \
    for (uint64_t began_ns = uv_hrtime(); !(condition); (void)poll(NULL, 0, 2)) \
    assert_true(uv_hrtime() - began_ns < TIMEOUT_MS * UINT64_C(1000000))

struct kind {
    bool is_on_disk, is_group, is_volatile;
};

static struct place {
    struct purse purse;
    char name[4], folder[64], data_dir[80];
    struct decree_groups *groups;
    struct decree_node *node;
    _Atomic decree_node_id join_as;
    _Atomic uint32_t digests;
    atomic_bool has_not_saved, has_named_stranger, has_named_recovery;
    _Atomic uint64_t unchecked; /* what the last start has reported */
} places[PLACES];

static struct bed {
    struct kind kind;
    char directory[32], *why;
    const char *cluster;
    struct decree_hub *hub;
    bool switches_by_itself;
    bool saves_at_close; /* Otherwise each start replays the journal. */
    enum purse_flaw flaw;
    uint64_t (*digest)(void *context);
    uint32_t digest_version;
    uint64_t sum; /* the sum that every member's machine must reach */
    uint32_t version;
} bed;

static inline void on_log(void *context, enum decree_log_level level, const char *line)
{
    struct place *place = context;

    place->has_not_saved |= strstr(line, "state_not_saved") != NULL;
    if (strstr(line, "replay_unchecked") != NULL)
        place->unchecked += strtoull(strstr(line, "commands=") + strlen("commands="), NULL, 10);
    else if (strstr(line, "members_differ") != NULL && strstr(line, "_recover()") != NULL)
        place->has_named_recovery = true;
    else if (strstr(line, "no_common_version") != NULL && strstr(line, "1 to 1") != NULL &&
             strstr(line, "2 to 3") != NULL)
        place->has_named_stranger = true;
    else if (level == DECREE_LOG_ERROR)
        fprintf(stderr, "%s\n", line);
}

static inline struct decree_groups *open_process(int at)
{
    struct place *place = &places[at];
    struct decree_groups_options process = {.name = place->name,
                                            .cluster = bed.cluster,
                                            .data_dir = place->data_dir,
                                            .hub = bed.hub,
                                            .heartbeat_ms = HEARTBEAT_MS,
                                            .election_ms = ELECTION_MS,
                                            .log = on_log,
                                            .context = place};

    if (place->groups == NULL)
        assert_int_equal(decree_groups_open(&place->groups, &process, NULL), 0);
    return place->groups;
}

/* Opens a node whose program runs the versions `oldest` to `newest`. If newest is 0, it names no
 * versions. */
static inline int try_open(int at, uint32_t oldest, uint32_t newest)
{
    struct place *place = &places[at];
    struct decree_machine_versions versions = purse_versions;
    struct decree_node_options options = {.members.join_as = place->join_as,
                                          .without_save_at_close = !bed.saves_at_close};

    place->unchecked = 0;
    memset(&place->purse, 0, sizeof(place->purse));
    place->purse.newest = versions.newest = newest;
    place->purse.flaw = bed.flaw;
    place->purse.folder = place->folder;
    versions.oldest = oldest;
    versions.switches_by_itself = bed.switches_by_itself;
    options.machine = bed.kind.is_on_disk ? (struct decree_machine){.context = &place->purse,
                                                                    .disk = &purse_on_disk}
                                          : purse_in_memory(&place->purse);
    if (newest != 0)
        options.machine.versions = versions;
    options.machine.digest = bed.digest;
    options.machine.digest_version = bed.digest_version;
    options.machine.without_digest = bed.digest == NULL;
    free(bed.why);
    bed.why = NULL;
    if (bed.kind.is_group)
        return decree_group_open(&place->node, open_process(at), "bank", &options, &bed.why);
    options.name = place->name;
    options.cluster = bed.cluster;
    options.data_dir = bed.kind.is_volatile ? NULL : place->data_dir;
    options.hub = bed.hub;
    options.heartbeat_ms = HEARTBEAT_MS;
    options.election_ms = ELECTION_MS;
    options.log = on_log;
    options.context = place;
    return decree_node_open(&place->node, &options, &bed.why);
}

static inline void stop(int at)
{
    decree_node_close(places[at].node);
    decree_groups_close(places[at].groups);
    places[at].node = NULL;
    places[at].groups = NULL;
}

static inline void start(int at, uint32_t oldest, uint32_t newest)
{
    stop(at);
    if (try_open(at, oldest, newest) != 0)
        fail_msg("%s", bed.why);
}

static inline void start_all(uint32_t oldest, uint32_t newest)
{
    for (int at = 0; at < 3; at++)
        start(at, oldest, newest);
}

static inline void expect_words(const char *text, const char *words)
{
    if (strstr(text, words) == NULL)
        fail_msg("%s", text);
}

static inline void expect_refusal(int at, uint32_t oldest, uint32_t newest, const char *words)
{
    stop(at);
    assert_int_equal(try_open(at, oldest, newest), DECREE_VERSION);
    expect_words(bed.why, words);
    assert_int_equal(places[at].purse.applies + places[at].purse.loads, 0);
}

static inline void pay(int at)
{
    assert_int_equal(decree_node_propose_wait(places[at].node, "x", 1, TIMEOUT_MS, NULL, NULL), 0);
    bed.sum = purse_after_command(bed.sum, bed.version, 'x');
}

static inline void expect_state(int at)
{
    assert_int_equal(decree_node_read_wait(places[at].node, TIMEOUT_MS, NULL, NULL), 0);
    assert_int_equal(places[at].purse.sum, bed.sum);
    assert_int_equal(decree_node_machine_version(places[at].node), bed.version);
}

static inline void expect_all(void)
{
    for (int at = 0; at < PLACES; at++)
        if (places[at].node != NULL)
            expect_state(at);
}

static inline int ask_switch(int at, uint32_t version, uint64_t timeout_ms)
{
    free(bed.why);
    bed.why = NULL;
    return decree_node_switch_wait(places[at].node, version, timeout_ms, &bed.why);
}

static inline void note_switch(uint32_t version)
{
    bed.sum = purse_after_switch(bed.sum, bed.version, version);
    bed.version = version;
}

static inline void switch_to(int at, uint32_t version)
{
    if (ask_switch(at, version, TIMEOUT_MS) != 0)
        fail_msg("%s", bed.why);
    note_switch(version);
}

static inline void save(int at)
{
    expect_state(at);
    assert_int_equal(decree_node_save_wait(places[at].node, TIMEOUT_MS, NULL), 0);
}

static inline void on_added(void *argument, int error, decree_node_id added, const char *text)
{
    (void)argument, (void)text;
    places[3].join_as = error == 0 ? added : UINT32_MAX;
}

static inline void add_fourth(void)
{
    struct decree_change change = {.kind = DECREE_CHANGE_ADD_LEARNER, .to = "n4", .force = true};

    assert_int_equal(decree_node_change(places[0].node, &change, on_added, NULL), 0);
    WAIT_UNTIL(places[3].join_as != 0);
    assert_int_not_equal(places[3].join_as, UINT32_MAX);
}

/* Returns a digest that depends on the version. The context points to a purse, which is the
 * first field of its struct place. So the context can be used as a pointer to that place. */
static inline uint64_t digest_with_version(void *context)
{
    struct place *place = context;

    place->digests++;
    return place->purse.sum + (place->purse.newest == 0 ? 1 : place->purse.version);
}

static inline void start_comparing(int at, uint32_t oldest, uint32_t newest)
{
    bed.digest = digest_with_version;
    start(at, oldest, newest);
}

static inline int set_up(void **state)
{
    bed = (struct bed){.kind = *(struct kind *)*state,
                       .directory = "/tmp/decree-versions-XXXXXX",
                       .cluster = "n1,n2,n3",
                       .digest = digest_with_version,
                       .version = 1};
    assert_non_null(mkdtemp(bed.directory));
    assert_int_equal(decree_hub_new(&bed.hub), 0);
    memset(places, 0, sizeof(places));
    for (int at = 0; at < PLACES; at++) {
        struct place *place = &places[at];

        (void)snprintf(place->name, sizeof(place->name), "n%d", at + 1);
        (void)snprintf(place->folder, sizeof(place->folder), "%s/purse%d", bed.directory, at + 1);
        (void)snprintf(place->data_dir, sizeof(place->data_dir), "%s/data%d", bed.directory,
                       at + 1);
        assert_int_equal(mkdir(place->folder, 0700), 0);
    }
    return 0;
}

static inline int remove_entry(const char *path, const struct stat *status, int type,
                               struct FTW *walk)
{
    (void)status, (void)type, (void)walk;
    return remove(path);
}

static inline int tear_down(void **)
{
    for (int at = 0; at < PLACES; at++)
        stop(at);
    decree_hub_free(bed.hub);
    free(bed.why);
    return nftw(bed.directory, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

#define WITH(test, kind) {#test ": " #kind, test, set_up, tear_down, &(kind)}
#define NODES(test) WITH(test, memory), WITH(test, disk)
#define ALL(test) NODES(test), WITH(test, group), WITH(test, disk_group)

#endif
