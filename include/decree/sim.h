/* SPDX-License-Identifier: MIT */
/* sim.h -- tests your state machine in a simulated cluster, under faults.
 *
 *     struct decree_sim_options options = {
 *         .open = counter_open,
 *         .close = counter_close,
 *         .command = counter_command,
 *     };
 *     return decree_sim_run(&options, NULL) != 0;
 *
 * The nodes have the engine, journal and codec of node.h; the clock, the network and the disks are
 * simulated. Nodes crash, writes are lost and torn, packets are lost, late and duplicated, members
 * change, and states are saved, loaded and sent to peers. A run depends only on its seed and options.
 *
 * A run fails if two machines have different states after the same commands, if a save or a load
 * breaks a rule of struct decree_machine, or if your code calls decree_sim_fail(). The simulator compares
 * the machines' digests, or else their saved bytes.
 *
 * REQUESTS. A machine with result_size or recall gets its commands as requests (node.h). Clients repeat them at other nodes,
 * after LOST and long after an answer, and sessions expire. A run fails if a command is applied twice, or if two results of a
 * command differ in a byte. A machine on disk sets result_size too for that comparison. An outcome may come from a
 * repetition: it has the first slot and the first result, but a later state.
 *
 * VERSIONS. With a machine that has versions (machine.h), the nodes begin with the old program. They are then restarted
 * with either program, before, during and after a switch. The states of both programs are compared, and each loads what
 * the other has saved. open calls decree_sim_is_old() to learn which program to make. Both must have the same `oldest`.
 * If open makes only one program, that also plays the old one, with only its oldest version.
 *
 * TIME. For a machine with tick or wake_at, the wall clocks of the nodes are wrong, and jump. The simulated time also
 * leaps, mostly to just before wake_at, so even a lease of a day ends within a run. A run fails if wake_at differs
 * between equal states, or if wake-ups do not move it. To find a use of time(), the first seed is replayed in the next real
 * second.
 *
 * DISK. A machine of disk.h needs a digest. It uses real files in decree_sim_folder(), through any library. A simulated
 * power cut can happen at any time, even during a call of the machine. It may lose any part of the data that were not
 * synced. So the simulator must see all syncs, and your test must define:
 *
 *     int fsync(int descriptor) { return decree_sim_fsync(descriptor); }
 *     int fdatasync(int descriptor) { return decree_sim_fsync(descriptor); }
 *
 * A run also fails if a function of such a machine returns an error, or if the state that it opens does not match its
 * position, or is older than the last sync.
 *
 * Two environment variables override the options, so a failure can be repeated without a new build:
 *
 *     DECREE_SIM_SEED    a seed, such as 17, or a range, such as 1..5000
 *     DECREE_SIM_TRACE   seeds, machine or protocol; see enum decree_sim_trace
 *
 * All callbacks are called on the thread of decree_sim_run(), and must return: no exception or
 * longjmp() may leave them. Several threads may run simulations at once.
 */
#ifndef DECREE_SIM_H
#define DECREE_SIM_H

#include <decree/disk.h>
#include <decree/machine.h>
#include <decree/node.h>

#ifdef __cplusplus
extern "C" {
#endif

#define DECREE_SIM_NODES_MAX 9
#define DECREE_SIM_CLIENTS_MAX 16

/* The run of one seed. The pointer is valid from begin to the last close. */
struct decree_sim;

/* The end of a command or a query, as its client sees it. error is one of:
 *   0        the node has applied the command, or the query may read the machine now
 *   LOST     unknown: the command may have been applied, or be applied later, but at most once
 *   CLOSED   no node has taken the request, so it has no effect */
struct decree_sim_outcome {
    int error;
    uint32_t client, node;
    bool is_query;
    const uint8_t *data; /* the bytes that options.command or options.query wrote */
    size_t size;
    /* The following fields are 0 and NULL after an error. */
    decree_slot slot;
    void *result; /* the pointer that apply returned; NULL for a query */
    void *state;  /* the context of the node's machine; reading it is linearizable */
};

/* The kinds of faults. The option `without` can turn each kind off. Even if all are off, each
 * run ends by taking some nodes away, and then restarting all nodes. */
enum decree_sim_faults {
    DECREE_SIM_CRASHES = 1, /* crashes, power failures and freezes */
    DECREE_SIM_NETWORK = 2, /* partitions; lost, late, reordered and duplicated packets */
    DECREE_SIM_DISKS = 4,   /* slow, full, failing, damaged and wiped disks */
    DECREE_SIM_MEMBERS = 8, /* changes of members, and hand-overs of the lead */
    DECREE_SIM_CLOCKS = 16  /* wrong wall clocks, for a machine that uses the time */
};

/* Each level includes the levels before it. The level does not change a run. */
enum decree_sim_trace {
    /* Prints a line before each run. If the program crashes, the last line has the seed. */
    DECREE_SIM_TRACE_SEEDS = 1,
    DECREE_SIM_TRACE_MACHINE, /* requests, applies, saves, loads and faults */
    DECREE_SIM_TRACE_PROTOCOL /* promises, votes and decisions */
};

/* 0 and NULL mean the default. Only open and command are required. In all callbacks, the
 * argument `context` is the field `context` of this struct. The argument `state` is the field
 * `context` of a decree_machine that open has filled in. */
struct decree_sim_options {
    void *context;

    /* Makes a machine in its first state, for each start of a node. Nodes are numbered from 1; node 0
     * is a spare machine, which the simulator uses for comparisons. ret_machine is all zero. Returns 0,
     * or an error, which fails the run. */
    int (*open)(void *context, struct decree_sim *sim, uint32_t node,
                struct decree_machine *ret_machine);
    /* Frees a machine. Its saves and loads have ended. */
    void (*close)(void *context, void *state);
    /* Writes a client's next command to data, which has room for size bytes, and returns its size.
     * Choose it with decree_sim_random(). Clients are numbered from 0, and each has one request at a
     * time. */
    size_t (*command)(void *context, struct decree_sim *sim, uint32_t client, uint8_t *data,
                      size_t size);

    /* Checks your invariants, after each apply and each load of a node. slot is that of the last
     * command in the state. */
    void (*check)(void *context, struct decree_sim *sim, uint32_t node, decree_slot slot,
                  void *state);
    /* Works like command, but begins a linearizable read. Any bytes that it writes are just
     * passed on to done, which must read the state itself. Default: no reads. */
    size_t (*query)(void *context, struct decree_sim *sim, uint32_t client, uint8_t *data,
                    size_t size);
    /* Called once for each request, before the next one of its client, until the run fails. outcome
     * is valid during the call. */
    void (*done)(void *context, struct decree_sim *sim, const struct decree_sim_outcome *outcome);
    /* Called first in each run. Reset your checker here, so that no run depends on an earlier
     * one. */
    void (*begin)(void *context, struct decree_sim *sim, uint64_t seed);
    /* Called at the end of a run. `state` has applied all decided commands, and is closed after
     * this call. It is NULL if the run has failed. */
    void (*end)(void *context, struct decree_sim *sim, void *state);
    /* Writes a command as a string, for traces and failures. Default: text as it is, and other bytes
     * in hexadecimal. */
    void (*describe)(void *context, const uint8_t *data, size_t size, char *text, size_t text_size);
    /* Receives the lines of the trace, without line ends. Default: standard error. */
    void (*log)(void *context, const char *line);

    uint64_t seed;    /* the first seed; default 1 */
    uint64_t seeds;   /* the number of seeds; default 100, or 1 if seed is set */
    uint32_t nodes;   /* default: each seed chooses, from 1 to 7 */
    uint32_t clients; /* default: each seed chooses, from 1 to 16 */
    /* A run aims at this many requests, but faults prevent some. The default is 200, and the limit
     * 2000. */
    uint32_t requests;
    uint32_t command_bytes_max; /* default 4096, at most 65536 */
    uint32_t without;           /* a sum of enum decree_sim_faults to leave out */
    uint32_t trace;             /* an enum decree_sim_trace; default: none */
};

struct decree_sim_result {
    /* The last seed. It is set before its run, so a debugger or a signal handler can read it. */
    uint64_t seed;
    decree_slot slot; /* the slot of a failure; 0: none */
    uint32_t node;    /* the node of a failure; 0: none */
    /* This text is for people. It has a summary, the mistake in the options, or a failure with its
     * likely cause and the way to repeat it. It may have several lines, and has no line end after
     * the last. */
    char text[2044];

    /* The following fields are sums over all runs. */
    uint64_t seeds;             /* seeds that have passed */
    uint64_t commands, queries; /* requests that ended without an error */
    uint64_t unknown;           /* commands that ended with LOST */
    uint64_t applies;           /* commands applied at all nodes, replays included */
    /* Counts the comparisons of two states. It stays 0 if the machine has neither a digest nor
     * save functions. */
    uint64_t comparisons;
    uint64_t saves, loads;         /* saves and loads that nodes have completed */
    uint64_t applies_during_saves; /* commands applied between save_begin and save_end */
    uint64_t transfers;            /* loads of a peer's state */
    uint64_t crashes, partitions, leaders, member_changes;
    uint64_t disk_faults; /* failed writes and syncs, and repaired and wiped disks */
    uint64_t switches;    /* runs in which the new program's last version has come into force */
    uint64_t rollbacks;   /* starts of the old program after the new one */
    uint64_t refusals;    /* times that the old program was refused, or has ended as unfit */
    uint64_t repeated;    /* further answers to requests that were answered before */
    uint64_t wake_ups, wrong_clocks;
};

/* Runs the seeds in turn, until one fails. Always fills ret_result; if it is NULL, the text goes to
 * log instead. Returns 0 if all have passed, CONFLICT if one has failed, or INVALID for wrong options.
 * The simulator aborts the process if it runs out of memory. */
int decree_sim_run(const struct decree_sim_options *options, struct decree_sim_result *ret_result);

/* Returns the folder in TMPDIR for the files of the new machine, which must make no subfolders. Call it in open. The
 * string stays valid until close. */
const char *decree_sim_folder(struct decree_sim *sim);

/* Reports to the simulator that a file or folder is durable now. Its result is like that of fsync().
 * It never syncs the real disk, not even outside of a run, so use it only in tests. The
 * simulator does not notice O_SYNC or msync(). */
int decree_sim_fsync(int descriptor);

/* Returns true if the new machine belongs to the old program. Call it in open. */
bool decree_sim_is_old(struct decree_sim *sim);

/* Returns the run's next random number below bound; with bound 0, any 64 bits. */
uint64_t decree_sim_random(struct decree_sim *sim, uint64_t bound);

/* Fails the run with a message in the format of printf(), and returns. The first failure counts. Any
 * callback may call this, also those of a machine. */
void decree_sim_fail(struct decree_sim *sim, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Adds a line to the trace, at the level MACHINE. */
void decree_sim_note(struct decree_sim *sim, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#ifdef __cplusplus
}
#endif

#endif
