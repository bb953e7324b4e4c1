/* SPDX-License-Identifier: MIT */
/* host_store.h -- the backend of a real member: fills the ports of kv_backend.h with a host, slab files and the
 * member's memory. */
#ifndef DECREE_SERVER_HOST_STORE_H
#define DECREE_SERVER_HOST_STORE_H

#include "burst.h"
#include "host.h"
#include "kv_backend.h"
#include "member_memory.h"
#include "slab_files.h"

#define HOST_STORE_REASON_BYTES 512u

struct host_store {
    struct kv_backend backend;
    struct host *host;             /* valid while the backend is attached */
    struct failpoints *failpoints; /* NULL: none */
    const char *data_dir;
    struct burst burst;
    uint64_t retried_ns; /* when slabs without a file last got another try */
    char leaderless_reason[HOST_STORE_REASON_BYTES]; /* printed when asked for */
    char catching_up[HOST_STORE_REASON_BYTES];       /* likewise */
};

/* Makes an empty store, which keeps its older slabs in files of data_dir. Both are borrowed until
 * kv_backend_release(). Errors: NOMEM. */
int host_store_init(struct host_store *store, const char *data_dir, struct member_memory *memory);

/* The options for another store that uses the files of the present one. ret_files is a part of them. */
void host_store_options(struct host_store *store, struct kv_slab_file_port *ret_files,
                        struct kv_options *ret_options);

/* Fills the store from the base that the data directory was restored with, see snapshot_file.h.
 * Errors, with an explanation in error_text, of SENTENCE_BYTES: NOMEM, IO, INVALID, VERSION,
 * CORRUPT. */
int host_store_load_base(struct host_store *store, char *error_text);

/* As kv_backend_attach(), when the host is open. */
void host_store_attach(struct host_store *store, struct host *host, struct etcd *etcd,
                       struct kv_backend_rules rules);

/* As kv_backend.upkeep. Holds full slabs in memory during a burst of commands, and releases them at its end. While
 * the memory is full, slabs whose files could not be written get another try now and then. */
uint64_t host_store_upkeep(struct host_store *store, uint64_t now_ns);

#endif
