/* SPDX-License-Identifier: MIT */
/* groups_host.h -- gives the shared state of all groups (sharing.h) a real clock, disk and
 * network, and runs it on the threads of thread_pool.h. For an individual group, see hosted_group.h. */
#ifndef DECREE_GROUPS_GROUPS_HOST_H
#define DECREE_GROUPS_GROUPS_HOST_H

#include <stdatomic.h>

#include "cluster_spec.h"
#include "group_folders.h"
#include "log_fold.h"
#include "machine_threads.h"
#include "peer_certificates.h"
#include "peer_network.h"
#include "sharing.h"
#include "thread_pool.h"
#include "waker.h"

/* Most groups are small, so the first file of their journal is too. */
#define GROUP_FIRST_SEGMENT_BYTES (32u << 10)

/* The options are borrowed until the host is closed. No defaults are filled in. */
struct groups_host_options {
    const char *name, *token, *data_dir;
    /* This lists this process, and the other processes to which it always keeps a link. */
    const struct cluster_spec *cluster;
    struct fs *fs;
    enum peer_network network;
    const char *listen_host;
    uint16_t listen_port;   /* 0: the process has no sockets */
    struct decree_hub *hub; /* may be NULL */
    uint32_t heartbeat_ms, election_ms;
    struct decree_tls_options tls;
    const struct logger *logger;
};

/* The part of struct hosted_group that the host keeps in its lists. */
struct listed_group {
    struct hash_entry name; /* must be first */
    struct list_link link;
    struct pool_task turn, disk;
};

struct groups_host {
    struct sharing sharing; /* must be first */
    struct groups_host_options options;
    struct group_folders folders;
    struct file_watch *watch; /* has the files of all journals; the shared journal checks it */
    struct thread_pool pool;
    atomic_uint open_files, awake;

    /* A start moves the records that only the shared journal has to their groups' own journals
     * (shared_replay.h). On a full disk that fails, and must be retried. This mutex is held during
     * each retry. Until a retry has succeeded, it is also held while a group is removed. Take it
     * before pool.lock. */
    pthread_mutex_t starting;
    /* While the start is unfinished because the disk has no room for the groups' records, this is
     * the shared journal. It stays open only to keep the directory locked. It is NULL once a retry
     * has succeeded, or has failed for good. */
    struct disk_journal *unreplayed;

    pthread_mutex_t folding;
    struct log_fold fold;

    /* The lock guards the following fields. */
    struct hash_table names; /* finds a struct listed_group by its name */
    /* This lists all groups in `names`. It also keeps each removed group until the copies of its
     * records in the shared journal are durably cancelled (group_journal.h). */
    struct list_link groups;
    uint32_t running;
    struct pool_task housekeeping;
    struct journal_thread *started_journal; /* NULL until the start is complete */
    /* the most groups that were awake at once since free heap memory was last returned */
    uint32_t most_awake;
    struct pool_task trim; /* This task returns free heap memory to the system. */
    /* NULL until a group has a state machine that keeps its state on disk */
    struct machine_threads *machine_threads;
    /* These are the shared journal's metrics, as of the last heartbeat. */
    uint64_t syncs, journal_bytes;

    /* Only the lead thread, which polls for I/O (thread_pool.h), uses the following fields. */
    uv_loop_t loop;
    bool is_in_loop;
    uv_timer_t timer;
    struct waker waker;
    struct peer_certificates certificates;
    /* The polling thread's copy of started_journal. It is NULL until that thread has noticed that
     * the journal has started. */
    struct journal_thread *journal;
    struct transport *transport, nobody;
    struct value_source no_roster;
};

/* Opens the shared journal and the network, and starts the threads. The struct must be all zero. The errors are those of
 * decree_node_open(), and `error_text` needs SENTENCE_BYTES. */
[[nodiscard]] int groups_host_open(struct groups_host *host,
                                   const struct groups_host_options *options, char *error_text);

/* Completes a start that has found the disk full. Call it before a group is opened. Errors, with a
 * text in `error_text`: FULL, and those of groups_host_open(). */
[[nodiscard]] int groups_host_complete_start(struct groups_host *host, char *error_text);

/* Deletes the files of a group. The caller must have reserved its name with
 * hosted_group_claim(). Errors: as group_folder_remove(). */
[[nodiscard]] int groups_host_remove(struct groups_host *host, const char *name,
                                     struct store_error *ret_error);

/* Offers a group's log line to be merged with equal lines of other groups (log_fold.h). If this
 * returns true, the line will be part of a later summary, and the caller must not write it. Any
 * thread may call this. */
bool groups_host_fold(struct groups_host *host, const struct group_line *line);

/* Stops the threads. The caller must first have closed all groups, so that none has work left. Call
 * groups_host_close() after all groups are freed. */
void groups_host_stop(struct groups_host *host);
void groups_host_close(struct groups_host *host);

#endif
