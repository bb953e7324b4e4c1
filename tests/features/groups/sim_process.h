/* SPDX-License-Identifier: MIT */
/* sim_process.h -- simulates a process with groups: the real engines, journals and links, in
 * virtual time and on a simulated disk. It does the work that sharing.h asks for, each piece
 * after a random delay. */
#ifndef DECREE_TESTS_SIM_PROCESS_H
#define DECREE_TESTS_SIM_PROCESS_H

#include "disk.h"
#include "group.h"
#include "group_folders.h"
#include "group_journal.h"

#define PROCESSES 3u
#define GROUPS 4u
#define LIVES 3u
#define COMMANDS_MAX 4000u
#define MS UINT64_C(1000000)
#define ELECTION_NS (500 * MS)
#define CUT_BYTES 16384u
#define NEVER UINT64_MAX

#define EXPECT(condition) ((condition) ? (void)0 : world_fail(#condition, __FILE__, __LINE__))

struct tally { /* the state machine */
    uint64_t count, hash;
};

struct sim_group {
    struct group group; /* must be the first field */
    struct decree_machine machine;
    struct group_journal journal;
    struct parked_fs fs;
    struct sim_process *process;
    unsigned index;
    char name[8], path[FS_PATH_MAX];
    struct engine *engine; /* NULL while the group is closed */
    struct tally tally;
    bool has_journal;
    uint64_t turn_ns, disk_ns; /* when the next turn and the next disk work are due */
    uint64_t slow_until_ns;    /* the group's disk does no work before this time */
    /* How many commands are still to be proposed, and how many have been applied. */
    unsigned wishes, done;

    /* The fields from here on survive a restart of the process. */
    uint64_t life;
    decree_lsn promised; /* the engine was told that this record is durable */
    bool may_be_gone;    /* its removal has begun */
    bool is_emptied;     /* it has ended because its disk was lost, and stays closed */
};

struct sim_process {
    struct sharing sharing; /* must be the first field */
    struct transport transport;
    struct journal_driver driver; /* drives the shared journal */
    struct disk *disk;
    struct group_folders folders;
    atomic_uint open_files;
    char name[8];
    bool is_up, is_locked, was_damaged, was_wiped;
    uint64_t centre_ns, writer_ns, housekeeping_ns;
    struct sim_group groups[GROUPS];
};

/* This has the hash after each command of a group. A group that is removed and created again
 * gets a new history. */
struct history {
    uint64_t count, hashes[COMMANDS_MAX];
};

struct world {
    uint64_t seed, now_ns;
    struct prng prng;
    struct sim_process processes[PROCESSES];
    struct history histories[GROUPS][LIVES];
    uint64_t repairs;
    bool are_commands_large;
};

extern struct world world;

/* The test that uses this header defines the next two functions. */
_Noreturn void world_fail(const char *condition, const char *file, int line);
void world_send(struct transport *transport, const struct peer_message *message);

void process_init(struct sim_process *process, unsigned index);

/* The next three functions do nothing if the simulated disk refuses. */
void process_start(struct sim_process *process);
void process_open_group(struct sim_group *member);
void process_remove_group(struct sim_group *member);

/* Closes a group. Its files are closed later, and has_journal is false from then on. */
void process_close_group(struct sim_group *member);

/* For a process that is down: replaces its disk with an empty one. */
void process_wipe(struct sim_process *process);

void process_end(struct sim_process *process, bool loses_power);
void process_propose(struct sim_group *member, unsigned count);

/* Does the work that is due, and returns the time at which more is due. */
uint64_t process_work(struct sim_process *process);

#endif
