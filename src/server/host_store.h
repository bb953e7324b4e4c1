/* SPDX-License-Identifier: MIT */
/* host_store.h -- the backend of a real member: fills the ports of kv_backend.h with a host, slab files and the
 * member's memory. */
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
    uint64_t noted_bytes, noted_taken_bytes; /* applied and taken, as of the last upkeep */
    struct disk_watch watch;
    struct slab_files *files; /* NULL: the folder is not open */
    struct slab_folder folder;
    bool gives_up;     /* host_store_release() deletes the slab files; see shortage.h */
    bool sweeps_later; /* The files of earlier runs stay until the start has succeeded. */
    bool is_used_up;   /* host_store_try_votes() has applied commands that are not decided */
    bool has_refused;  /* its checkpoint, because that names damaged records */
    char leaderless_reason[HOST_STORE_REASON_BYTES]; /* printed when asked for */
    char catching_up[HOST_STORE_REASON_BYTES];       /* likewise */
};

enum host_store_use {
    HOST_STORE_SERVES = 1, /* data_dir is the member's own */
    HOST_STORE_IS_SCRATCH  /* it only lends its disk to unnamed files */
};

/* Makes an empty store, which keeps its older slabs in files of data_dir. Both are borrowed until
 * host_store_release(), which is needed after an error too. Errors: NOMEM. */
int host_store_init(struct host_store *store, const char *data_dir, struct member_memory *memory,
                    enum host_store_use use);
void host_store_release(struct host_store *store); /* all zero is fine */

/* The options for another store in the same folder. */
struct kv_options host_store_options(struct host_store *store);

/* Before the start, tries the file system and begins to watch the disks. journal_dir is borrowed, and is NULL if the journal is in
 * the data directory. Errors, with an explanation in error_text: IO, if the file system cannot hold slab files; NOMEM. */
int host_store_use_disks(struct host_store *store, const char *journal_dir, char *error_text);

/* After that call, returns the largest segment that suits the journal's disk. */
uint64_t host_store_segment_bytes_max(const struct host_store *store);

/* As kv_backend_machine(). Without accepts_damage, the start of the only member fails at a checkpoint that leaves the store
 * incomplete. */
struct decree_machine host_store_machine(struct host_store *store, bool accepts_damage);

/* After a start that has failed with this error. If a slab file was the cause, explains that in error_text, and returns its
 * error instead. */
int host_store_explain(const struct host_store *store, int error, char *error_text);

/* After the start. Errors, with an explanation in error_text: CORRUPT, if the store is incomplete (kv_mend.h),
 * and the member has no peer. */
int host_store_check(const struct host_store *store, char *error_text);

/* Fills the store from the base that the data directory was restored with, see snapshot_file.h.
 * Errors, with an explanation in error_text, of SENTENCE_BYTES: NOMEM, IO, INVALID, VERSION,
 * CORRUPT. */
int host_store_load_base(struct host_store *store, char *error_text);

/* As kv_backend_attach(), when the host is open. */
void host_store_attach(struct host_store *store, struct host *host, struct etcd *etcd,
                       struct kv_backend_rules rules);

/* As kv_backend.upkeep. Follows the memory, the disk, and bursts of commands. */
uint64_t host_store_upkeep(struct host_store *store, uint64_t now_ns);

/* For a start that has read the journal, and accepts no damage. It ends the only member if a write in the journal needs a damaged
 * value. To find that out it may have to apply the undecided writes. If these pass, it sets is_used_up and returns CLOSED, and
 * the member must start again without this check. */
int host_store_try_votes(struct host_store *store, const struct engine *engine);

#endif
