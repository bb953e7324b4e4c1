/* SPDX-License-Identifier: MIT */
/* sim_options.h -- lists all options ("knobs") of a simulation. A seed draws them, and the command
 * line can override them.
 *
 * A seed turns on a random subset of the faults, each with a random strength. With all faults on at
 * once, some bugs would hide behind others ("swarm testing", Groce et al. 2012). Faults that happen
 * now and then are given as the mean time between two of them; 0 is never.
 */
#ifndef DECREE_SIM_OPTIONS_H
#define DECREE_SIM_OPTIONS_H

#include <stddef.h>
#include <stdint.h>

#define SIM_CLIENTS_MAX 16u
#define SIM_KNOBS_MAX 112u
#define SIM_DRILLS 11u

/*
 * Each row is X(name, unit, text). Chances are kept per million, durations in nanoseconds, and
 * sizes in bytes.
 */
#define SIM_KNOB_TABLE(X)                                                                         \
    X(nodes, COUNT, "number of nodes in the cluster")                                             \
    X(prepare_quorum, COUNT, "promises that a leader needs; 0: a majority")                       \
    X(vote_quorum, COUNT, "votes that decide a slot; 0: a majority")                              \
    X(seconds, DURATION, "length of the first phase, in which all faults occur")                  \
    X(heartbeat, DURATION, "time between heartbeats")                                             \
    X(election, DURATION, "election timeout")                                                     \
    X(clients, COUNT, "number of clients of the log; with --registers, of the registers")         \
    X(register_clients, COUNT, "number of clients of the registers, beside those of the log")     \
    X(operations, COUNT, "number of operations of all clients in the first phase, about")         \
    X(think, DURATION, "mean pause of a client between operations")                               \
    X(timeout, DURATION, "time after which a client stops waiting for an answer")                 \
    X(keys, COUNT, "number of keys in use at a time")                                             \
    X(keep_versions, COUNT, "versions that a register keeps; 0: all")                             \
    X(register_burst, CHANCE, "share of a register's sets that come with several more at once")   \
    X(register_mix, CHANCE, "share of a register's sets that delete it or name their version")    \
    X(reads, CHANCE, "share of operations that are reads")                                        \
    X(value_bytes, BYTES, "largest padding of a command")                                         \
    X(broadcast, DURATION, "mean time between a node's bursts of broadcasts")                     \
    X(loss, CHANCE, "share of packets that are lost")                                             \
    X(duplicate, CHANCE, "share of packets that arrive twice")                                    \
    X(reorder, CHANCE, "share of packets that arrive out of order")                               \
    X(spike, CHANCE, "share of packets with a high extra delay")                                  \
    X(spike_time, DURATION, "largest extra delay of such packets")                                \
    X(delay, DURATION, "shortest delay of a packet")                                              \
    X(delay_spread, DURATION, "largest random addition to this delay")                            \
    X(wire, COUNT, "encoding of messages: 0 as over tcp, 1 as over grpc, 2 as over http")         \
    X(packet_max, BYTES, "size above which packets are lost; 0: no limit")                        \
    X(bandwidth, BYTES, "bytes per second that a link carries; 0: no limit")                      \
    X(partition, DURATION, "mean time between partitions")                                        \
    X(partition_time, DURATION, "mean length of a partition")                                     \
    X(one_way, CHANCE, "share of partitions that cut one direction only")                         \
    X(clog, DURATION, "mean time until a single link stops carrying packets")                     \
    X(clog_time, DURATION, "mean time until such a link works again")                             \
    X(crash, DURATION, "mean time between crashes of a node")                                     \
    X(crash_time, DURATION, "mean time until a crashed node restarts")                            \
    X(power, DURATION, "mean time between crashes of all nodes at once")                          \
    X(promise_crash, CHANCE, "share of promises after which the node loses power briefly")        \
    X(checkpoint_crash, CHANCE, "share of checkpoints at which power fails or the disk is full")  \
    X(leader_loss, CHANCE, "share of new leaders that soon crash or are cut off")                 \
    X(hand_over, DURATION, "mean time between requests to hand over the lead")                    \
    X(ranks, COUNT, "1: the first node should lead, and the last one should not; with a roster")  \
    X(members, DURATION, "mean time between changes of the voters in the core; no roster")        \
    X(roster, COUNT, "1: nodes have a roster, as in decree serve; 0: their members are fixed")    \
    X(founders, COUNT, "number of nodes in the first roster; 0: all")                             \
    X(change, DURATION, "mean time between requests to change the roster")                        \
    X(wipe, DURATION, "mean time between tries to wipe a disk; with a roster")                    \
    X(damage, DURATION, "mean time between tries to damage a disk; with a roster")                \
    X(files, DURATION, "mean time until files of running nodes are moved, hidden or copied")      \
    X(old_copy, DURATION, "mean time between tries to copy a disk or put it back; with a roster") \
    X(clone, DURATION, "mean time between tries to run a member twice; with a roster")            \
    X(counters, COUNT, "1: counters of rounds start near their ends; with a roster")              \
    X(compare, COUNT, "1: nodes with a roster compare their commands and states")                 \
    X(diverge, DURATION, "mean time between tries to make a node's state wrong; with compare")    \
    X(changed_apply, CHANCE, "share of starts whose replay goes wrong; nodes note their digests") \
    X(change_crash, CHANCE, "share of steps of changes and repairs with a crash or a cut")        \
    X(pause, DURATION, "mean time between freezes of a node")                                     \
    X(pause_time, DURATION, "mean length of a freeze")                                            \
    X(clock_skew, CHANCE, "largest difference between the rates of a node's clock and real time") \
    X(sync_time, DURATION, "mean time of a sync")                                                 \
    X(idle_time, DURATION, "time until a record is written that no message waits for")            \
    X(stall, DURATION, "mean time between stalls of a disk")                                      \
    X(stall_time, DURATION, "mean length of a stall")                                             \
    X(disk_full, DURATION, "mean time until a disk is full")                                      \
    X(disk_full_time, DURATION, "mean time until a full disk has space again")                    \
    X(write_fails, CHANCE, "share of writes that fail")                                           \
    X(write_short, CHANCE, "share of writes and reads that transfer only a part")                 \
    X(sync_fails, CHANCE, "share of syncs that fail, which ends the node")                        \
    X(medium_fails, CHANCE, "share of direct writes that fail; all nodes then write directly")    \
    X(direct_writes, CHANCE, "share of starts after which a node writes past the page cache")     \
    X(thread_delay, DURATION, "largest delay of a journal's thread; 0: a crash cuts off no job")  \
    X(unequal, CHANCE, "share of starts at which a node draws limits and times of its own")       \
    X(late_founder, COUNT, "1: the last founder does not start with the others; with a roster")   \
    X(by_quorum, COUNT, "1: a quorum founds the cluster, as with `decree log`; with a roster")    \
    X(proposals_max, COUNT, "limit of a node's undecided commands")                               \
    X(log_slots_max, COUNT, "limit of slots in a node's memory")                                  \
    X(reads_max, COUNT, "limit of a node's unanswered reads")                                     \
    X(message_bytes_max, BYTES, "limit of the values in one message")                             \
    X(log_bytes_max, BYTES, "limit of decided values in a node's memory")                         \
    X(proposal_bytes_max, BYTES, "limit of a node's undecided values")                            \
    X(vote_bytes_max, BYTES, "limit of n1's votes ahead of its state, half of n2's; 0: none")     \
    X(segment_bytes, BYTES, "size of the journal's segments")                                     \
    X(checkpoint_bytes, BYTES, "size of a journal that is replaced by a checkpoint; 0: never")    \
    X(tail_bytes, BYTES, "size of the replaced part of the journal that is kept for peers")       \
    X(spare_bytes, BYTES, "size of further segments that are kept for reuse; 0: none is reused")  \
    X(hasty_records, COUNT, "records per idle-time from which segments get no zeros; 0: never")   \
    X(exchange, CHANCE, "share of starts with local checkpoints and streams; with a roster")      \
    X(slab_bytes, BYTES, "memory of slabs beyond which they move to files; with --etcd")          \
    X(slab_rot, CHANCE, "share of starts that find flipped bits in a slab file")                  \
    X(watchers, COUNT, "number of clients that watch keys; with --etcd")                          \
    X(sessions, COUNT, "number of clients with leases and locks; with --etcd")                    \
    X(lease_time, DURATION, "longest time to live of a lease; with --etcd")                       \
    X(compact, DURATION, "mean time between compactions; with --etcd")                            \
    X(users, DURATION, "mean time between changes of users and roles; with --etcd")               \
    X(clock_jump, DURATION, "mean time between jumps of a wall clock; with --etcd")               \
    X(depose, DURATION, "mean time until a leader is cut off and replaced at once; with --etcd")  \
    X(reload, DURATION, "mean time until a member loads its own store anew; with --etcd")         \
    X(stop, DURATION, "mean time between orderly stops of a member; with --etcd")                 \
    X(terms, COUNT, "1: members store the term for their answers; with --etcd")                   \
    X(timer_slack, COUNT, "1: timed tasks run as late as a server lets them; with --etcd")        \
    X(leaf_keys, COUNT, "keys at which a leaf of the index splits; 0: 64; with --etcd")           \
    X(key_bytes, BYTES, "padding of each key; with --etcd")                                       \
    X(odd_values, CHANCE, "share of puts with an empty or a very large value; with --etcd")       \
    X(narrow, CHANCE, "share of revocations that take half of a role's keys; with --etcd")        \
    X(dead_link, DURATION, "mean time until a connection dies in silence; with --etcd")           \
    X(snapshot, DURATION, "mean time between snapshots, which are restored; with --etcd")         \
    X(backup, COUNT, "1: a backup follows the changes, and is restored; with snapshot")           \
    X(inspect, DURATION, "mean time between an operator's other calls; with --etcd")              \
    X(outage, COUNT, "1: at the end, an outage is diagnosed; with --etcd")                        \
    X(auto_join, COUNT, "1: at the end, nodes lose their volumes and join again; with --etcd")    \
    X(recover, COUNT, "1: at the end, one member recovers the cluster; with --etcd")              \
    X(drill, COUNT, "1 to 11: the operator's drill that ends the run; with --etcd")

enum sim_unit { SIM_UNIT_COUNT = 1, SIM_UNIT_CHANCE, SIM_UNIT_DURATION, SIM_UNIT_BYTES };

struct sim_app;
struct sim_wire_ops;

struct sim_options {
    uint64_t seed;
    const struct sim_app *app;           /* borrowed; may be NULL */
    const struct sim_wire_ops *wire_ops; /* required unless wire is 0 */
    bool etcd;                           /* the run has etcd's services (sim_etcd.h) */
    /* This matters only if there are fewer founders than nodes. If it is set, the founders use
     * the configured quorums. Otherwise they use majorities. */
    bool founders_have_quorums;
    /* The nodes do not look for missing register versions by themselves. The lab sets this; see
     * struct engine_members_config. */
    bool without_catch_up;
#define SIM_KNOB_FIELD(name, unit, text) uint64_t name;
    SIM_KNOB_TABLE(SIM_KNOB_FIELD)
#undef SIM_KNOB_FIELD
};

struct sim_knob {
    const char *name; /* with dashes, as on the command line */
    enum sim_unit unit;
    const char *text;
    size_t offset; /* the offset of its field in struct sim_options */
};

/* These are the options from the command line, which replace what the seed draws. */
struct sim_overrides {
    struct sim_options values;
    bool set[SIM_KNOBS_MAX]; /* indexed like sim_knobs() */
};

const struct sim_knob *sim_knobs(size_t *ret_count);

/* Returns the index of the option with this name, or -1. */
int sim_knob_index(const char *name);

/* Overrides an option with a value in its unit, such as "10%", "250ms", "64k" or "5". Returns false
 * if the text is invalid. */
bool sim_override(struct sim_overrides *overrides, int knob, const char *text);

/* Fills in the options for a healthy cluster under load. Every scenario begins with these. */
void sim_options_calm(struct sim_options *ret_options, uint64_t seed);

/* Draws all options from the seed. */
void sim_options_draw(struct sim_options *ret_options, uint64_t seed);

/* These work like sim_options_calm() and sim_options_draw(), for a run with etcd's services. */
void sim_options_calm_etcd(struct sim_options *ret_options, uint64_t seed);
void sim_options_draw_etcd(struct sim_options *ret_options, uint64_t seed);

/* Applies the overrides, and then makes the options that depend on them consistent. */
void sim_options_override(struct sim_options *options, const struct sim_overrides *overrides);

/* For half of the seeds, this turns on bursts of writes to the registers. */
void sim_options_draw_bursts(struct sim_options *options);

/* Draws the options `compare` and `diverge` from the seed. */
void sim_options_draw_comparison(struct sim_options *options);

/* Draws the option `files`. */
void sim_options_draw_files(struct sim_options *options);

/* Moves the load to the registers: the log's clients become clients of the registers, and the log
 * is idle. Overrides for the registers or for broadcasts stay in force. */
void sim_options_prefer_registers(struct sim_options *options,
                                  const struct sim_overrides *overrides);

/* Returns NULL, or a sentence that says why such a run is impossible. */
const char *sim_options_check(const struct sim_options *options);

/* Writes an option's value in the form that the command line accepts. */
void sim_knob_print(const struct sim_options *options, int knob, char *text, size_t size);

#endif
