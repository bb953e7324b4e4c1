/* SPDX-License-Identifier: MIT */
/* host_store.h -- connects the store of a real member to its node, its slab files and its memory
 * budget. It implements the two interfaces that kv_backend.h needs; the simulator has its own
 * versions. */
#ifndef DECREE_SERVER_HOST_STORE_H
#define DECREE_SERVER_HOST_STORE_H

#include "burst.h"
#include "disk_watch.h"
#include "kv_backend.h"
#include "member_memory.h"
#include "slab_files.h"
#include "slab_folder.h"

#define HOST_STORE_NO_ROOM \
    "out of memory, or no thread can start; check the limits of memory and tasks"

#define HOST_STORE_REASON_BYTES 512u

struct host_store {
    struct kv_backend backend;
    struct host *host;             /* valid while the backend is attached */
    struct failpoints *failpoints; /* NULL if the member has no failpoints */
    const char *data_dir;
    struct burst burst;
    /* The values of applied_bytes and taken_bytes in backend.stores at the last call of
     * host_store_upkeep(). */
    uint64_t noted_bytes, noted_taken_bytes;
    struct disk_watch watch;
    struct file_watch *needed_files; /* NULL until host_store_use_disks() */
    unsigned seen_alarms;            /* the alarms of needed_files that were handled */
    uint64_t warn_of_loss_ns;
    char origin[SLAB_FILES_PATH_BYTES]; /* holds needed_files->origin */
    struct slab_files *files;           /* NULL: the folder is not open */
    struct slab_folder folder;
    /* If this is set, host_store_release() deletes the slab files, to make room for a peer's state;
     * see disk_pressure.h. */
    bool gives_up;
    /* The slab files of earlier starts are kept until this start has succeeded. */
    bool sweeps_later;
    /* The store is unusable, because host_store_try_votes() has applied undecided commands. */
    bool is_used_up;
    /* The store has refused its checkpoint, because the checkpoint refers to damaged records. */
    bool has_refused;
    /* These buffers hold the texts that struct backend_status points to. They are filled when the
     * status is requested. */
    char leaderless_reason[HOST_STORE_REASON_BYTES];
    char catching_up[HOST_STORE_REASON_BYTES];
};

enum host_store_use {
    /* The store is a member's, and data_dir is that member's data directory. */
    HOST_STORE_SERVES = 1,
    /* The store is temporary, and uses data_dir only for unnamed files. */
    HOST_STORE_IS_SCRATCH
};

/* Makes an empty store, which keeps its older slabs in files of data_dir. data_dir and memory are
 * borrowed until host_store_release(), which is needed after an error too. Errors: NOMEM. */
[[nodiscard]] int host_store_init(struct host_store *store, const char *data_dir,
                                  struct member_memory *memory, enum host_store_use use);
/* Frees the contents of `store`, which may also be all zero. */
void host_store_release(struct host_store *store);

/* Returns the options for another store that shares this one's slab files. */
struct kv_options host_store_options(struct host_store *store);

/* Tests the file system, and begins to watch the free disk space. Call this before the node starts.
 * journal_dir is borrowed, and is NULL if the journal is in the data directory. Errors, with an
 * explanation in error_text: IO, if the file system cannot hold slab files; NOMEM. */
[[nodiscard]] int host_store_use_disks(struct host_store *store, struct fs *fs,
                                       const char *journal_dir, char *error_text);

/* Returns the largest size for a file of the journal that suits its disk. Call it after
 * host_store_use_disks(). */
uint64_t host_store_segment_bytes_max(const struct host_store *store);

/* Returns the state machine to open the engine with. Unless accepts_damage is set, a member
 * without peers refuses to start from a checkpoint that leaves the store incomplete. */
struct decree_machine host_store_machine(struct host_store *store, bool accepts_damage);

/* Call this when a start has failed with `error`. If a slab file was the cause, this describes
 * that in error_text, and returns the slab file's error. Otherwise it returns `error`. */
int host_store_explain(const struct host_store *store, int error, char *error_text);

/* Checks the store after the start. Errors, with an explanation in error_text: CORRUPT, if the
 * store is incomplete (kv_repair.h), and the member has no peer. */
[[nodiscard]] int host_store_check(const struct host_store *store, char *error_text);

/* Fills the store from the snapshot that the data directory was restored from; see snapshot_file.h.
 * Errors: LOCKED, NOMEM, IO, INVALID, VERSION, CORRUPT. An error is explained in error_text, a
 * buffer of SENTENCE_BYTES. */
[[nodiscard]] int host_store_load_base(struct host_store *store, char *error_text);

/* Connects the store to its node and services, with kv_backend_attach(). Call it when the host is
 * open. */
void host_store_attach(struct host_store *store, struct host *host, struct etcd *etcd,
                       struct kv_backend_rules rules);

/* Does the periodic work for kv_backend.upkeep. It checks the memory and the free disk space,
 * and tells the slab files whether a burst of commands is under way. Returns the milliseconds
 * until the next call is due, or TASKS_NEVER. */
uint64_t host_store_upkeep(struct host_store *store, uint64_t now_ns);

/* Stops a member without peers if an undecided write in its journal needs a damaged value. Call
 * this after the journal is read, unless the start accepts damage.
 *
 * The check may have to apply the undecided writes, which leaves the store unusable. If they all
 * succeed, it sets is_used_up and returns CLOSED. The member must then start again, and skip
 * this check.
 */
[[nodiscard]] int host_store_try_votes(struct host_store *store, const struct engine *engine);

#endif
