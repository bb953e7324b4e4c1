/* SPDX-License-Identifier: MIT */
/* kv_backend.h -- the backend on a node of this process: its engine and its store. */
#ifndef DECREE_SERVER_KV_BACKEND_H
#define DECREE_SERVER_KV_BACKEND_H

#include "backend.h"
#include "host.h"
#include "kv_quota.h"
#include "kv_stores.h"

#define KV_BACKEND_URLS_BYTES 4096u
#define KV_BACKEND_REASON_BYTES 512u

struct kv_backend_rules { /* for changes of members */
    bool strict;
    uint32_t learners_max;
    uint32_t election_ms;
};

struct kv_backend {
    struct backend base;
    struct failpoints *failpoints; /* NULL: none */
    bool has_skipped;              /* a command that this release does not know */
    struct host *host;             /* NULL: not yet, or no more */
    struct kv_stores stores;
    struct kv_result result; /* of the last command applied */
    struct kv_quota quota;
    struct kv_backend_rules rules;
    uint64_t era;               /* of the roster, as of the last turn */
    uint64_t electing_until_ns; /* so long the voters of this era may need for a leader */
    char client_urls[KV_BACKEND_URLS_BYTES]; /* of this member, separated by zeros */
    size_t client_url_count;
    char leaderless_reason[KV_BACKEND_REASON_BYTES]; /* printed when asked for */
    char catching_up[KV_BACKEND_REASON_BYTES];       /* likewise */
};

/* Makes an empty store, which keeps what is older in files of data_dir. memory is borrowed until
 * release. Errors: NOMEM. */
int kv_backend_init(struct kv_backend *backend, const char *data_dir, struct member_memory *memory);

/* Fills the store from the base that the data directory was restored with, see snapshot_file.h.
 * Errors, with an explanation in error_text, of SENTENCE_BYTES: NOMEM, IO, INVALID, VERSION,
 * CORRUPT. */
int kv_backend_load_base(struct kv_backend *backend, const char *data_dir, char *error_text);

/* How much the store may hold; 0: the default; negative: unlimited. */
void kv_backend_set_quota(struct kv_backend *backend, int64_t bytes);

/* The state machine to open the host with. */
struct decree_machine kv_backend_machine(struct kv_backend *backend);

/* The host is open: the backend takes its ids, and uses it until the caller clears backend->host. */
void kv_backend_attach(struct kv_backend *backend, struct host *host,
                       struct kv_backend_rules rules);

/* To be called after each turn of the node: updates this member's role. */
void kv_backend_follow_roster(struct kv_backend *backend);

/* To be called after each turn of the node: the quota counts the registers too. */
void kv_backend_follow_registers(struct kv_backend *backend);

/* Frees a slice of what compaction left, and of old stores, or checks the quota if nothing is left.
 * To be called between turns. Returns true if there is more to free. */
bool kv_backend_tidy(struct kv_backend *backend);

/* Sets this member's addresses for clients: "http://host:port,http://...". Errors: TOO_LARGE. */
int kv_backend_set_client_urls(struct kv_backend *backend, const char *urls);

void kv_backend_release(struct kv_backend *backend);

#endif
