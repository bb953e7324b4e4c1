/* SPDX-License-Identifier: MIT */
/* sim_options.c -- draws a run's options from its seed, and parses their values on the command
 * line.
 *
 * Limits are drawn small on purpose, so that a short run reaches them. For example, a log with
 * 16 slots in memory is full at once, so a lagging peer must be served from the journal.
 */
#include "sim_options.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "checksum.h"
#include "network.h"
#include "random_range.h"
#include "sim_wire.h"
#include "world.h"

/* No option may exceed this, so that sums of a few values fit into 64 bits. */
#define KNOB_VALUE_MAX 1e18
#define MS SIM_MILLISECOND
/* With --etcd, a journal file has room for this many of the largest values. */
#define SEGMENT_VALUES 4u
#define ETCD_KEYS_MAX 99u
#define ETCD_KEY_BYTES_MAX 40u
/* The largest txn of the clients needs this many bytes. */
#define ETCD_VALUE_BYTES_MIN 1024u

static const struct sim_knob knob_table[] = {
#define SIM_KNOB_ROW(name, unit, text) \
    {#name, SIM_UNIT_##unit, text, offsetof(struct sim_options, name)},
    SIM_KNOB_TABLE(SIM_KNOB_ROW)
#undef SIM_KNOB_ROW
};

#define KNOB_COUNT (sizeof(knob_table) / sizeof(knob_table[0]))

const struct sim_knob *sim_knobs(size_t *ret_count)
{
    assert(ret_count != NULL);
    *ret_count = KNOB_COUNT;
    return knob_table;
}

static uint64_t *knob_value(struct sim_options *options, size_t knob)
{
    assert(knob < KNOB_COUNT);
    return (uint64_t *)(void *)((char *)options + knob_table[knob].offset);
}

/* Compares `knob`, a name in the table, with `name` from the command line. The command line may
 * have a dash where the table has an underscore. */
static bool name_same(const char *knob, const char *name)
{
    for (; *knob != '\0' && *name != '\0'; knob++, name++)
        if (*knob != *name && (*knob != '_' || *name != '-'))
            return false;
    return *knob == *name;
}

int sim_knob_index(const char *name)
{
    assert(name != NULL);
    for (size_t i = 0; i < KNOB_COUNT; i++)
        if (name_same(knob_table[i].name, name))
            return (int)i;
    return -1;
}

struct suffix {
    const char *text;
    enum sim_unit unit;
    double factor;
};

static const struct suffix suffixes[] = {
    {"", SIM_UNIT_COUNT, 1},
    {"%", SIM_UNIT_CHANCE, 1e4},
    {"", SIM_UNIT_CHANCE, 1e6}, /* 0.1 is 10 % */
    {"ns", SIM_UNIT_DURATION, 1},
    {"us", SIM_UNIT_DURATION, 1e3},
    {"ms", SIM_UNIT_DURATION, 1e6},
    {"s", SIM_UNIT_DURATION, 1e9},
    {"m", SIM_UNIT_DURATION, 60e9},
    {"", SIM_UNIT_DURATION, 1e9},
    {"", SIM_UNIT_BYTES, 1},
    {"k", SIM_UNIT_BYTES, 1024},
    {"M", SIM_UNIT_BYTES, 1024 * 1024},
};

bool sim_override(struct sim_overrides *overrides, int knob, const char *text)
{
    char *end;
    double number = strtod(text, &end);

    assert(knob >= 0 && (size_t)knob < KNOB_COUNT);
    if (end == text || !(number >= 0) || number > 1e12)
        return false;
    for (size_t i = 0; i < sizeof(suffixes) / sizeof(suffixes[0]); i++) {
        if (suffixes[i].unit != knob_table[knob].unit || strcmp(suffixes[i].text, end) != 0)
            continue;
        if (suffixes[i].unit == SIM_UNIT_CHANCE && number * suffixes[i].factor > RANDOM_MILLION)
            return false;
        if (number * suffixes[i].factor > KNOB_VALUE_MAX)
            return false;
        *knob_value(&overrides->values,
                    (size_t)knob) = (uint64_t)(number * suffixes[i].factor + 0.5);
        overrides->set[knob] = true;
        return true;
    }
    return false;
}

void sim_knob_print(const struct sim_options *options, int knob, char *text, size_t size)
{
    struct sim_options copy = *options;
    uint64_t value = *knob_value(&copy, (size_t)knob);

    switch (knob_table[knob].unit) {
    case SIM_UNIT_COUNT:
    case SIM_UNIT_BYTES:
        snprintf(text, size, "%" PRIu64, value);
        return;
    case SIM_UNIT_CHANCE:
        snprintf(text, size, "%.7g%%", (double)value / 1e4);
        return;
    case SIM_UNIT_DURATION:
        snprintf(text, size, "%.15gms", (double)value / 1e6);
        return;
    }
}

void sim_options_calm(struct sim_options *ret_options, uint64_t seed)
{
    *ret_options = (struct sim_options){
        .seed = seed,
        .nodes = 3,
        .seconds = 10 * SIM_SECOND,
        .heartbeat = 50 * MS,
        .election = 500 * MS,
        .clients = 5,
        .operations = 1500,
        .think = 20 * MS,
        .timeout = 2 * SIM_SECOND,
        .keys = 4,
        .reads = 400000,
        .value_bytes = 100,
        .delay = 200 * SIM_MICROSECOND,
        .delay_spread = 300 * SIM_MICROSECOND,
        .sync_time = MS,
        .idle_time = 20 * MS,
        .proposals_max = 64,
        .log_slots_max = 1024,
        .reads_max = 64,
        .message_bytes_max = 64 * 1024,
        .log_bytes_max = 1024 * 1024,
        .proposal_bytes_max = 1024 * 1024,
        .segment_bytes = 64 * 1024,
        .partition_time = SIM_SECOND,
        .clog_time = SIM_SECOND,
        .crash_time = 500 * MS,
        .pause_time = SIM_SECOND,
        .spike_time = 100 * MS,
        .stall_time = SIM_SECOND,
        .disk_full_time = SIM_SECOND,
    };
}

/* Draws the strength of one fault. It is 0 for half of the seeds, and otherwise in the range. */
static uint64_t choose_fault(struct prng *prng, uint64_t low, uint64_t high)
{
    bool on = prng_below(prng, 2) == 0;
    uint64_t value = random_magnitude(prng, low, high);

    return on ? value : 0;
}

static void choose_cluster(struct sim_options *options, struct prng *prng, uint64_t heartbeat_min)
{
    static const uint64_t sizes[] = {1, 3, 3, 3, 3, 4, 5, 5, 5, 7};
    uint64_t unit = random_magnitude(prng, heartbeat_min, 60 * MS);

    options->nodes = sizes[prng_below(prng, sizeof(sizes) / sizeof(sizes[0]))];
    if (options->nodes > 1 && prng_below(prng, 4) == 0) {
        options->vote_quorum = random_between(prng, 1, options->nodes);
        options->prepare_quorum = options->nodes + 1 - options->vote_quorum;
    }
    options->heartbeat = unit;
    options->election = unit * random_between(prng, 5, 10);
    options->seconds = options->election * random_between(prng, 12, 30);
    options->clients = random_magnitude(prng, 1, 16);
    options->think = random_magnitude(prng, 2 * MS, 60 * MS);
    options->timeout = options->election * random_between(prng, 1, 8);
    options->keys = random_between(prng, 1, 6);
    options->reads = (uint32_t)random_between(prng, 100000, 800000);
    options->value_bytes = random_magnitude(prng, 1, 3000);
}

static void choose_limits(struct sim_options *options, struct prng *prng)
{
    bool small = prng_below(prng, 2) == 0;

    options->proposals_max = small ? 64 : 256;
    options->log_slots_max = small ? UINT64_C(1) << random_between(prng, 4, 8) : 2048;
    options->reads_max = small ? UINT64_C(1) << random_between(prng, 0, 4) : 256;
    options->message_bytes_max = small ? random_magnitude(prng, 256, 16384) : 256 * 1024;
    options->log_bytes_max = small ? random_magnitude(prng, 1024, 65536) : 1024 * 1024;
    options->proposal_bytes_max = small ? random_magnitude(prng, 8192, 65536) : 1024 * 1024;
    options->segment_bytes = random_magnitude(prng, 16 * 1024, 128 * 1024);
}

static void choose_network(struct sim_options *options, struct prng *prng)
{
    options->delay = random_magnitude(prng, 50 * SIM_MICROSECOND, options->heartbeat / 8);
    options->delay_spread = random_magnitude(prng, 10 * SIM_MICROSECOND, options->heartbeat / 4);
    options->loss = choose_fault(prng, 1000, 300000);
    options->duplicate = choose_fault(prng, 10000, 500000);
    options->reorder = choose_fault(prng, 1000, 500000);
    options->spike = choose_fault(prng, 1000, 50000);
    options->spike_time = random_magnitude(prng, options->heartbeat, 4 * options->election);
    options->partition = choose_fault(prng, options->election, 10 * options->election);
    options->partition_time = random_magnitude(prng, options->election / 4, 5 * options->election);
    options->one_way = choose_fault(prng, 50000, RANDOM_MILLION);
    options->clog = choose_fault(prng, options->election / 4, 5 * options->election);
    options->clog_time = random_magnitude(prng, options->election / 4, 5 * options->election);
}

static void choose_nodes(struct sim_options *options, struct prng *prng)
{
    options->crash = choose_fault(prng, options->election / 2, 10 * options->election);
    options->crash_time = random_magnitude(prng, options->heartbeat, 3 * options->election);
    options->power = choose_fault(prng, 2 * options->election, 10 * options->election);
    options->leader_loss = choose_fault(prng, 50000, 900000);
    options->promise_crash = choose_fault(prng, 10000, 500000);
    options->pause = choose_fault(prng, options->election, 10 * options->election);
    options->pause_time = random_magnitude(prng, options->heartbeat, 4 * options->election);
    options->clock_skew = choose_fault(prng, 1000, 200000);
}

static void choose_disk(struct sim_options *options, struct prng *prng)
{
    options->sync_time = random_magnitude(prng, 50 * SIM_MICROSECOND, options->heartbeat / 2);
    options->stall = choose_fault(prng, options->election, 10 * options->election);
    options->stall_time = random_magnitude(prng, options->election / 2, 4 * options->election);
    options->disk_full = choose_fault(prng, 2 * options->election, 20 * options->election);
    options->disk_full_time = random_magnitude(prng, options->election / 2, 4 * options->election);
    options->write_fails = choose_fault(prng, 1000, 100000);
    options->write_short = choose_fault(prng, 1000, 300000);
    options->sync_fails = prng_below(prng, 4) == 0 ? random_magnitude(prng, 100, 2000) : 0;
}

static void choose_registers(struct sim_options *options, struct prng *prng)
{
    bool used = prng_below(prng, 4) != 0;
    uint64_t clients = random_magnitude(prng, 1, 8), kept = random_between(prng, 1, 5);

    options->register_clients = used ? clients : 0;
    options->keep_versions = prng_below(prng, 3) == 0 ? kept : 0;
}

/* Draws the options for checkpoints. Two of three runs have checkpoints. In most of those they
 * come so often that the journals no longer have the slots that a lagging member needs. */
static void choose_checkpoints(struct sim_options *options, struct prng *prng)
{
    if (prng_below(prng, 3) == 0)
        return;
    options->checkpoint_bytes = random_magnitude(prng, 16 * 1024, 256 * 1024);
    options->tail_bytes = prng_below(prng, 2) == 0 ? 0 : options->checkpoint_bytes;
    options->checkpoint_crash = choose_fault(prng, 50000, 500000);
}

static void choose_roster(struct sim_options *options, struct prng *prng)
{
    uint64_t election = options->election;

    options->roster = prng_below(prng, 3) != 0;
    options->founders = prng_below(prng, 3) == 0 ? random_between(prng, 1, 5) : 0;
    options->change = prng_below(prng, 4) != 0 ? random_magnitude(prng, election / 2, 6 * election)
                                               : 0;
    options->wipe = choose_fault(prng, election, 6 * election);
    options->damage = choose_fault(prng, election / 2, 6 * election);
    options->change_crash = choose_fault(prng, 50000, 600000);
}

static void choose_old_copies(struct sim_options *options)
{
    struct prng prng;

    prng_init(&prng, checksum("copies", 6, options->seed));
    options->old_copy = choose_fault(&prng, options->election / 4, 2 * options->election);
    options->counters = prng_below(&prng, 3) == 0;
    options->clone = prng_below(&prng, 8) == 0 ? options->election : 0;
}

static void choose_medium(struct sim_options *options)
{
    struct prng prng;

    prng_init(&prng, checksum("direct writes", 13, options->seed));
    if (prng_below(&prng, 8) == 0)
        options->medium_fails = random_magnitude(&prng, 200, 5000);
    options->direct_writes = choose_fault(&prng, 300000, RANDOM_MILLION);
    if (prng_below(&prng, 4) != 0)
        options->thread_delay = random_magnitude(&prng, SIM_MICROSECOND, options->sync_time);
}

/* Draws the limit on the memory for votes. It uses a generator of its own, so that the seed's other
 * options do not depend on it. */
static void choose_memory(struct sim_options *options, uint64_t seed)
{
    struct prng prng;

    prng_init(&prng, checksum("memory", 6, seed));
    options->vote_bytes_max = prng_below(&prng, 4) == 0 ? random_magnitude(&prng, 256, 65536) : 0;
}

/* Draws whether nodes have unequal settings, and whether a founder starts late. A quorum founds
 * the cluster only in runs that wipe no disks, because a wiped member and a founder that has never
 * started could then pass for a new cluster. */
static void choose_differences(struct sim_options *options)
{
    struct prng prng;

    prng_init(&prng, checksum("differences", 11, options->seed));
    options->unequal = prng_below(&prng, 3) == 0 ? random_between(&prng, 300000, RANDOM_MILLION)
                                                 : 0;
    options->late_founder = prng_below(&prng, 4) == 0;
    options->by_quorum = options->late_founder != 0 && options->wipe == 0 &&
                         prng_below(&prng, 3) != 0;
}

static void choose_all(struct sim_options *ret_options, uint64_t seed, uint64_t heartbeat_min)
{
    struct prng prng;

    sim_options_calm(ret_options, seed);
    prng_init(&prng, checksum("options", 7, seed));
    choose_cluster(ret_options, &prng, heartbeat_min);
    choose_limits(ret_options, &prng);
    choose_memory(ret_options, seed);
    choose_network(ret_options, &prng);
    choose_nodes(ret_options, &prng);
    choose_disk(ret_options, &prng);
    choose_medium(ret_options);
    ret_options->broadcast = choose_fault(&prng, ret_options->heartbeat,
                                          10 * ret_options->heartbeat);
    ret_options->hand_over = choose_fault(&prng, ret_options->heartbeat, 5 * ret_options->election);
    choose_registers(ret_options, &prng);
    ret_options->idle_time = random_magnitude(&prng, MS, 2 * SIM_SECOND);
    choose_checkpoints(ret_options, &prng);
    ret_options->members = choose_fault(&prng, ret_options->election, 10 * ret_options->election);
    choose_roster(ret_options, &prng);
    choose_old_copies(ret_options);
    choose_differences(ret_options);
}

void sim_options_draw(struct sim_options *ret_options, uint64_t seed)
{
    choose_all(ret_options, seed, 10 * MS);
}

/* Adapts the options to --etcd, where the clients of etcd's services are the only load. */
static void prefer_etcd(struct sim_options *options)
{
    options->etcd = true;
    options->roster = 1;
    options->register_clients = options->broadcast = 0;
    options->operations = 700;
    options->value_bytes = 2 * ETCD_VALUE_BYTES_MIN;
    options->seconds = 5 * SIM_SECOND;
    options->lease_time = 2 * SIM_SECOND;
}

void sim_options_calm_etcd(struct sim_options *ret_options, uint64_t seed)
{
    sim_options_calm(ret_options, seed);
    prefer_etcd(ret_options);
    ret_options->clients = ret_options->watchers = ret_options->sessions = 2;
}

/* Switches most faults of the cluster off. An ordinary seed has half of all faults on, and its
 * cluster often has no leader. But the races in etcd's services occur only in a cluster that is
 * busy serving clients. */
static void spare_cluster(struct sim_options *options)
{
    options->crash = options->power = options->leader_loss = options->promise_crash = 0;
    options->loss = options->partition = options->clog = options->late_founder = 0;
    options->stall = options->disk_full = options->write_fails = options->sync_fails = 0;
    options->change = options->wipe = options->damage = options->old_copy = 0;
}

/* Draws the options of the store. Most seeds behave like a real server, which has slab files,
 * streams its state, and reuses journal files. The other seeds behave like a member of an
 * earlier release. The leaves of the index are mostly small, so that even a few dozen keys need
 * an index of several levels. */
static void choose_store(struct sim_options *options)
{
    struct prng prng;

    prng_init(&prng, checksum("store", 5, options->seed));
    if (prng_below(&prng, 3) != 0) {
        options->keys = random_between(&prng, 11, ETCD_KEYS_MAX);
        options->leaf_keys = prng_below(&prng, 8) != 0 ? random_magnitude(&prng, 2, 7) : 0;
    }
    options->key_bytes = choose_fault(&prng, 2, ETCD_KEY_BYTES_MAX);
    options->value_bytes = random_magnitude(&prng, 4096, 32 * 1024);
    options->odd_values = prng_below(&prng, 4) != 0 ? random_magnitude(&prng, 50000, 400000) : 0;
    if (prng_below(&prng, 8) == 0)
        return;
    options->spare_bytes = random_magnitude(&prng, 32 * 1024, 512 * 1024);
    options->exchange = prng_below(&prng, 6) == 0 ? 800000 : RANDOM_MILLION;
    options->checkpoint_bytes = random_magnitude(&prng, 2048, 16 * 1024);
    options->slab_bytes = random_magnitude(&prng, 32 * 1024, 256 * 1024);
    if (options->exchange == RANDOM_MILLION && prng_below(&prng, 3) == 0)
        options->slab_rot = random_between(&prng, 200000, 900000);
}

/* Draws the options for two rules by which a server avoids work. At a high rate of records, the
 * journal does not fill new segments with zeros (hasty_records). And timed tasks run as late as
 * they may (timer_slack). Simulated clients write far less than real ones, so a small burst must
 * count as a high rate. */
static void choose_pace(struct sim_options *options)
{
    struct prng prng;

    prng_init(&prng, checksum("pace", 4, options->seed));
    options->hasty_records = random_magnitude(&prng, 4, 4096);
    options->timer_slack = 1;
}

static void choose_operator(struct sim_options *options)
{
    struct prng prng;

    prng_init(&prng, checksum("operator", 8, options->seed));
    options->narrow = choose_fault(&prng, 500000, RANDOM_MILLION);
    options->dead_link = choose_fault(&prng, options->election, 8 * options->election);
    options->snapshot = choose_fault(&prng, 300 * MS, 1500 * MS);
    options->backup = options->snapshot != 0 && prng_below(&prng, 4) != 0;
    options->inspect = choose_fault(&prng, 50 * MS, 300 * MS);
    options->outage = prng_below(&prng, 4) == 0;
    options->recover = prng_below(&prng, 6) == 0;
    options->auto_join = prng_below(&prng, options->recover != 0 ? 2 : 8) == 0;
    options->drill = random_between(&prng, 1, SIM_DRILLS - 1); /* The last uses no cluster. */
}

/* Each seed stresses leases, watches, or both. A lease's TTL is in whole seconds, so some faults
 * last for seconds here, and heartbeats are rarer than in other runs. A run has few commands, so
 * checkpoints are set to come early. */
void sim_options_draw_etcd(struct sim_options *options, uint64_t seed)
{
    static const uint64_t lease_seconds[] = {1, 1, 1, 2, 2, 3, 4, 5};
    struct prng prng;
    uint64_t subject;

    choose_all(options, seed, 30 * MS);
    prefer_etcd(options);
    prng_init(&prng, checksum("etcd", 4, seed));
    subject = prng_below(&prng, 5);
    if (options->nodes > 3 && prng_below(&prng, 3) != 0) {
        options->nodes = 3;
        options->prepare_quorum = options->vote_quorum = 0;
    }
    options->timeout = options->election * random_between(&prng, 1, 3);
    options->depose = choose_fault(&prng, 500 * MS, 2000 * MS);
    if (options->depose != 0 && subject < 3)
        options->election = random_between(&prng, 500 * MS, 1000 * MS);
    options->keys = random_between(&prng, 2, 10);
    options->reads = random_between(&prng, 100000, 500000);
    options->clients = subject < 2 ? 1 : random_between(&prng, 2, 4);
    options->watchers = subject < 2 ? subject : random_between(&prng, 1, 3);
    options->sessions = subject < 3 ? random_between(&prng, 2, 4) : subject - 3;
    options->lease_time = SIM_SECOND * lease_seconds[prng_below(&prng, subject < 3 ? 8 : 2)];
    options->seconds = 2500 * MS + options->lease_time;
    options->compact = prng_below(&prng, 4) != 0 ? random_magnitude(&prng, 100 * MS, 2000 * MS) : 0;
    options->users = prng_below(&prng, 3) == 0 ? random_magnitude(&prng, 100 * MS, 1000 * MS) : 0;
    options->clock_jump = choose_fault(&prng, 200 * MS, 2000 * MS);
    options->stop = choose_fault(&prng, 2 * options->election, 10 * options->election);
    if (prng_below(&prng, 2) == 0) {
        options->pause_time = random_magnitude(&prng, 250 * MS, options->lease_time);
        options->partition_time = random_magnitude(&prng, 250 * MS, options->lease_time);
    }
    options->segment_bytes = 16 * 1024;
    if (options->checkpoint_bytes != 0)
        options->checkpoint_bytes = random_magnitude(&prng, 4096, 32 * 1024);
    options->tail_bytes = 0;
    if (prng_below(&prng, 3) == 0)
        spare_cluster(options);
    options->reload = options->watchers > 0 ? choose_fault(&prng, 200 * MS, 2000 * MS) : 0;
    choose_store(options);
    choose_pace(options);
    options->terms = 1;
    choose_operator(options);
}

static bool is_power_of_two(uint64_t number)
{
    return number != 0 && (number & (number - 1)) == 0;
}

static bool quorums_fit(const struct sim_options *options)
{
    uint64_t prepare = options->prepare_quorum, vote = options->vote_quorum;

    if (prepare == 0)
        prepare = options->nodes / 2 + 1;
    if (vote == 0)
        vote = options->nodes / 2 + 1;
    return prepare <= options->nodes && vote <= options->nodes && prepare + vote > options->nodes;
}

static const char *check_store_and_operator(const struct sim_options *options)
{
    if (!options->etcd &&
        (options->leaf_keys | options->key_bytes | options->odd_values | options->narrow |
         options->dead_link | options->snapshot | options->backup | options->inspect |
         options->outage | options->auto_join | options->recover) != 0)
        return "leaf-keys, key-bytes, odd-values, narrow, dead-link, snapshot, backup, inspect, outage, auto-join and recover need --etcd";
    if (options->leaf_keys == 1 || options->leaf_keys > 64 ||
        options->key_bytes > ETCD_KEY_BYTES_MAX)
        return "leaf-keys must be 0 or 2 to 64, and key-bytes at most 40";
    if (options->backup > 1 || options->outage > 1 || options->auto_join > 1 ||
        options->recover > 1)
        return "backup, outage, auto-join and recover must be 0 or 1";
    if (options->backup != 0 && options->snapshot == 0)
        return "backup needs snapshot";
    if (options->terms > (options->etcd ? 1 : 0))
        return "terms needs --etcd, and must be 0 or 1";
    if (options->timer_slack > (options->etcd ? 1 : 0))
        return "timer-slack needs --etcd, and must be 0 or 1";
    if (options->hasty_records > RANDOM_MILLION)
        return "hasty-records must be at most 1000000";
    if (options->drill > (options->etcd ? SIM_DRILLS : 0))
        return "drill needs --etcd, and must be at most 11";
    return NULL;
}

static const char *check_etcd(const struct sim_options *options)
{
    if (options->slab_rot != 0 && (!options->etcd || options->slab_bytes == 0))
        return "slab-rot needs --etcd and slab-bytes";
    if (!options->etcd)
        return (options->watchers | options->sessions | options->lease_time | options->compact |
                options->users | options->clock_jump | options->depose | options->reload |
                options->stop) == 0
                   ? NULL
                   : "watchers, sessions, lease-time, compact, users, clock-jump, depose, reload and stop need --etcd";
    if (options->roster == 0 || options->register_clients != 0 || options->broadcast != 0)
        return "with --etcd, roster must be 1, and register-clients and broadcast 0";
    if (options->watchers > SIM_CLIENTS_MAX || options->sessions > SIM_CLIENTS_MAX)
        return "watchers and sessions must be at most 16";
    if (options->keys < 2 || options->keys > ETCD_KEYS_MAX ||
        options->value_bytes < ETCD_VALUE_BYTES_MIN)
        return "with --etcd, keys must be 2 to 99, and value-bytes at least 1k";
    if (options->lease_time < SIM_SECOND || options->lease_time > 60 * SIM_SECOND ||
        options->clock_skew > RANDOM_MILLION / 2)
        return "with --etcd, lease-time must be 1s to 1m, and clock-skew at most 50%";
    return NULL;
}

const char *sim_options_check(const struct sim_options *options)
{
    if (options->nodes < 1 || options->nodes > SIM_NODES_MAX)
        return "nodes must be 1 to 9";
    if (!quorums_fit(options))
        return "prepare-quorum and vote-quorum must be at most nodes, and together more than nodes";
    if (options->heartbeat < MS || options->election <= options->heartbeat)
        return "heartbeat must be at least 1ms, and election longer than heartbeat";
    if (options->election > 60 * SIM_SECOND || options->seconds > 24 * 3600 * SIM_SECOND)
        return "election must be at most 1m, and seconds at most 1440m";
    if (options->timeout < MS || options->think < SIM_MICROSECOND)
        return "timeout must be at least 1ms, and think at least 1us";
    if (options->roster > 1 || options->late_founder > 1 || options->by_quorum > 1)
        return "roster must be 0 or 1, and late-founder and by-quorum too";
    if (options->wire >= SIM_WIRES)
        return "wire must be 0, 1 or 2";
    if (options->clients > SIM_CLIENTS_MAX || options->register_clients > SIM_CLIENTS_MAX ||
        options->clients + options->register_clients == 0)
        return "clients and register-clients must be at most 16, and not both 0";
    if (options->operations > 20000)
        return "operations must be at most 20000";
    if (options->keys < 1 || options->keys > 100)
        return "keys must be 1 to 100";
    if (!is_power_of_two(options->proposals_max) || options->proposals_max < 64 ||
        options->proposals_max > 8192)
        return "proposals-max must be a power of two, at least 64 and at most 8192";
    if (!is_power_of_two(options->log_slots_max) || options->log_slots_max < 16 ||
        !is_power_of_two(options->reads_max))
        return "log-slots-max and reads-max must be powers of two, and log-slots-max at least 16";
    if (options->value_bytes > 1 << 20 || options->segment_bytes < 16384 ||
        options->segment_bytes > 1 << 28 || options->segment_bytes < 2 * options->value_bytes)
        return "value-bytes must be at most 1M, segment-bytes 16k to 256M and twice value-bytes";
    return check_etcd(options) != NULL ? check_etcd(options) : check_store_and_operator(options);
}

static bool overridden(const struct sim_overrides *overrides, const char *name)
{
    return overrides->set[sim_knob_index(name)];
}

/* Sets the option `roster` to suit the other options on the command line, unless it is given there
 * itself. With `roster`, the engines manage their list of members as in `decree serve`, which
 * faults such as `wipe` and `damage` need. The fault `members` changes the voters directly in the
 * protocol core, and needs `roster` off. */
static void override_roster(struct sim_options *options, const struct sim_overrides *overrides)
{
    const struct sim_options *asked = &overrides->values;

    if ((asked->diverge != 0 || asked->changed_apply != 0) && !overridden(overrides, "compare"))
        options->compare = 1;
    if (overridden(overrides, "roster"))
        return;
    if (asked->change != 0 || asked->wipe != 0 || asked->damage != 0 || asked->founders != 0 ||
        asked->old_copy != 0 || asked->clone != 0 || asked->counters != 0 || asked->diverge != 0 ||
        asked->compare != 0 || asked->exchange != 0 || asked->ranks != 0 ||
        asked->changed_apply != 0)
        options->roster = 1;
    else if (asked->members != 0)
        options->roster = 0;
}

/* Makes the store's options consistent with those from the command line. slab_rot needs the option
 * `exchange`, because only a machine that streams its state can wait for a repair. */
static void override_store(struct sim_options *options, const struct sim_overrides *overrides)
{
    if (!overridden(overrides, "slab_rot") &&
        (options->slab_bytes == 0 || options->exchange != RANDOM_MILLION))
        options->slab_rot = 0;
    if (options->slab_rot != 0)
        options->exchange = RANDOM_MILLION;
    if (!overridden(overrides, "backup") && options->snapshot == 0)
        options->backup = 0;
    if (!overridden(overrides, "snapshot") && options->backup != 0 && options->snapshot == 0)
        options->snapshot = SIM_SECOND;
    if (!options->etcd || options->segment_bytes >= SEGMENT_VALUES * options->value_bytes)
        return;
    if (!overridden(overrides, "segment_bytes"))
        options->segment_bytes = SEGMENT_VALUES * options->value_bytes;
    else if (!overridden(overrides, "value_bytes"))
        options->value_bytes = options->segment_bytes / SEGMENT_VALUES;
}

void sim_options_override(struct sim_options *options, const struct sim_overrides *overrides)
{
    struct sim_overrides copy = *overrides;

    static_assert(KNOB_COUNT <= sizeof(copy.set) / sizeof(copy.set[0]), "each knob has a flag");
    for (size_t knob = 0; knob < KNOB_COUNT; knob++)
        if (copy.set[knob])
            *knob_value(options, knob) = *knob_value(&copy.values, knob);
    override_roster(options, overrides);
    override_store(options, overrides);
    /* Quorums drawn for another number of nodes would not fit. */
    if (overridden(&copy, "nodes") && !overridden(&copy, "prepare_quorum") &&
        !overridden(&copy, "vote_quorum"))
        options->prepare_quorum = options->vote_quorum = 0;
}

void sim_options_draw_bursts(struct sim_options *options)
{
    struct prng prng;

    prng_init(&prng, checksum("bursts", 6, options->seed));
    options->register_burst = choose_fault(&prng, 100000, 900000);
    options->register_mix = choose_fault(&prng, 50000, 500000);
}

void sim_options_draw_comparison(struct sim_options *options)
{
    struct prng prng;

    prng_init(&prng, checksum("compare", 7, options->seed));
    options->compare = prng_below(&prng, 3) == 0;
    options->diverge = choose_fault(&prng, options->election / 2, 6 * options->election);
}

void sim_options_draw_files(struct sim_options *options)
{
    struct prng prng;

    prng_init(&prng, checksum("files", 5, options->seed));
    if (prng_below(&prng, 6) == 0)
        options->files = random_magnitude(&prng, options->election / 2, 4 * options->election);
}

void sim_options_prefer_registers(struct sim_options *options,
                                  const struct sim_overrides *overrides)
{
    if (!overridden(overrides, "register_clients"))
        options->register_clients = options->clients;
    if (!overridden(overrides, "broadcast"))
        options->broadcast = 0;
    options->clients = 0;
}
