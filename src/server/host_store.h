/* SPDX-License-Identifier: MIT */
/* host_store.h -- the backend of a real member, as opposed to a simulated one. It implements the
 * two interfaces that kv_backend.h needs, and uses a host, slab files and the member's memory for
 * that. */
#ifndef DECREE_SERVER_HOST_STORE_H
#define DECREE_SERVER_HOST_STORE_H

#include "burst.h"
#include "disk_watch.h"
#include "host.h"
#include "kv_backend.h"
#include "member_memory.h"
#include "slab_files.h"
#include "slab_folder.h"

#define HOST_STORE_REASON_BYTES 512u

struct host_store {
    struct kv_backend backend;
    struct host *host;             /* valid while the backend is attached */
    struct failpoints *failpoints; /* NULL: none */
    const char *data_dir;
    struct burst burst;
    /* The counters applied_bytes and taken_bytes of the stores, as of the last call of
     * host_store_upkeep(). */
    uint64_t noted_bytes, noted_taken_bytes;
    struct disk_watch watch;
    struct slab_files *files; /* NULL: the folder is not open */
    struct slab_folder folder;
    bool gives_up;     /* host_store_release() deletes the slab files; see shortage.h */
    bool sweeps_later; /* The files of earlier runs stay until the start has succeeded. */
    bool is_used_up;   /* host_store_try_votes() has applied commands that are not decided. */
    /* The store has refused its checkpoint, because that refers to damaged records. */
    bool has_refused;
    /* These two texts are formatted when the status is requested. */
    char leaderless_reason[HOST_STORE_REASON_BYTES];
    char catching_up[HOST_STORE_REASON_BYTES];
};

enum host_store_use {
    HOST_STORE_SERVES = 1, /* the store is a member's, and data_dir is its own */
    HOST_STORE_IS_SCRATCH  /* data_dir only provides a disk for unnamed files */
};

/* Makes an empty store, which keeps its older slabs in files of data_dir. data_dir and memory are
 * borrowed until host_store_release(), which is needed after an error too. Errors: NOMEM. */
int host_store_init(struct host_store *store, const char *data_dir, struct member_memory *memory,
                    enum host_store_use use);
void host_store_release(struct host_store *store); /* all zero is fine */

/* Returns the options for another store in the same folder. */
struct kv_options host_store_options(struct host_store *store);

/* Call this before the start. It tests the file system, and begins to watch the disks. journal_dir
 * is borrowed, and is NULL if the journal is in the data directory. Errors, with an explanation in
 * error_text: IO, if the file system cannot hold slab files; NOMEM. */
int host_store_use_disks(struct host_store *store, const char *journal_dir, char *error_text);

/* Returns the largest segment size that suits the journal's disk. Call it after
 * host_store_use_disks(). */
uint64_t host_store_segment_bytes_max(const struct host_store *store);

/* Works like kv_backend_machine(). Without accepts_damage, a sole member refuses to start from a
 * checkpoint that leaves the store incomplete. */
struct decree_machine host_store_machine(struct host_store *store, bool accepts_damage);

/* Call this after a start that has failed with this error. If a slab file was the cause, explains
 * that in error_text, and returns its error instead. */
int host_store_explain(const struct host_store *store, int error, char *error_text);

/* Checks the store after the start. Errors, with an explanation in error_text: CORRUPT, if the
 * store is incomplete (kv_mend.h), and the member has no peer. */
int host_store_check(const struct host_store *store, char *error_text);

/* Fills the store from the base that the data directory was restored with, see snapshot_file.h.
 * Errors, with an explanation in error_text, of SENTENCE_BYTES: NOMEM, IO, INVALID, VERSION,
 * CORRUPT. */
int host_store_load_base(struct host_store *store, char *error_text);

/* Works like kv_backend_attach(). Call it when the host is open. */
void host_store_attach(struct host_store *store, struct host *host, struct etcd *etcd,
                       struct kv_backend_rules rules);

/* Does the periodic work of kv_backend.upkeep: it watches the memory, the disk, and bursts of
 * commands. */
uint64_t host_store_upkeep(struct host_store *store, uint64_t now_ns);

/* Call this in a start that accepts no damage, once the journal is read. It stops a sole member if
 * a write in the journal needs a damaged value. To find that out it may have to apply the undecided
 * writes. If these pass, it sets is_used_up and returns CLOSED, and the member must start again
 * without this check. */
int host_store_try_votes(struct host_store *store, const struct engine *engine);

#endif
