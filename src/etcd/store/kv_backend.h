/* SPDX-License-Identifier: MIT */
/* kv_backend.h -- the backend on an engine and a store, in the server and in the simulator.
 *
 *     services --> backend.h --> the engine --> kv_backend_machine() --> the store
 *
 * All that needs a loop or files is behind two ports: kv_node_port and kv_store_port.
 */
#ifndef DECREE_ETCD_KV_BACKEND_H
#define DECREE_ETCD_KV_BACKEND_H

#include "compaction_pace.h"
#include "etcd.h"
#include "kv_losses.h"
#include "kv_mending.h"
#include "kv_quota.h"
#include "kv_stores.h"
#include "write_pace.h"

#define KV_BACKEND_URLS_BYTES 4096u

struct kv_backend_rules {
    bool accepts_damage; /* if the member is the only one; see kv_losses.h */
    /* For changes of members: */
    bool strict;
    uint32_t learners_max;
    uint32_t election_ms;
};

struct kv_node_port {
    void *context; /* NULL: there is no node yet, or no more */
    decree_node_id self;
    const struct decree_status *status; /* as of the last turn */
    /* Returns the engine, with its time set, and makes sure that a turn follows. NULL: it has ended. */
    struct engine *(*engine)(void *context);
    const struct roster *(*roster)(void *context);
    struct engine_progress (*progress)(void *context, decree_node_id member);
    /* The others may be NULL. The engine was full, so it needs no turn for that request. */
    void (*not_taken)(void *context);
    /* As engine_proposal_bytes(), but without a turn. */
    uint64_t (*proposal_bytes)(void *context);
    /* Adds the bytes on disk, and the texts for people. */
    void (*describe)(void *context, struct backend_status *status);
};

struct kv_backend {
    struct backend base;
    struct kv_node_port node;
    struct etcd *etcd;   /* the services; NULL before there is a node */
    struct task tidying; /* in their queue while the store has work left */
    struct compaction_pace pace;
    struct write_pace write_pace;
    uint64_t undecided_bytes_max; /* set by the owner; see disk_guard.h */
    uint64_t register_set_bytes;  /* of all values that this member has given to the registers */
    /* Two hooks of the owner, which may be NULL. The first applies a command in place of kv_apply(). The second is
     * called after each slice of tidying, and returns the milliseconds until it needs the next, or TASKS_NEVER. */
    void (*apply)(struct kv_backend *backend, const uint8_t *data, uint32_t size);
    uint64_t (*upkeep)(struct kv_backend *backend);
    uint64_t retried_ms; /* when files that could not be written last got another try */
    bool has_skipped;    /* a command that this release does not know */
    struct kv_stores stores;
    struct kv_mending mending;
    struct kv_losses losses;
    bool can_hold;           /* the engine has kv_exchange.h, so commands can wait for a repair */
    bool has_held;           /* commands wait for a repair, or did lately */
    struct kv_result result; /* of the last command applied */
    struct kv_quota quota;
    struct kv_backend_rules rules;
    uint64_t era;               /* of the roster, as of the last turn */
    uint64_t electing_until_ms; /* so long the voters of this era may need for a leader */
    char client_urls[KV_BACKEND_URLS_BYTES]; /* of this member, separated by zeros */
    size_t client_url_count;
};

/* Makes an empty store. memory is borrowed until release. Errors: NOMEM. */
int kv_backend_init(struct kv_backend *backend, const struct kv_store_port *stores,
                    struct member_memory *memory);

/* How much the store may hold; 0: the default; negative: unlimited. */
void kv_backend_set_quota(struct kv_backend *backend, int64_t bytes);

/* The state machine to open the engine with. */
struct decree_machine kv_backend_machine(struct kv_backend *backend);

/* Its functions for local checkpoints; see machine_exchange.h. The context is the backend. */
void *kv_backend_local_begin(void *context);
void kv_backend_on_checkpoint(void *context);
bool kv_backend_wants_checkpoint(void *context);

/* The engine has started: the backend takes its ids, and uses it until kv_backend_detach(). node is copied. */
void kv_backend_attach(struct kv_backend *backend, const struct kv_node_port *node,
                       struct etcd *etcd, struct kv_backend_rules rules);

/* Before the engine closes, because its last completions must not ask it for anything. */
static inline void kv_backend_detach(struct kv_backend *backend)
{
    backend->node.context = NULL;
}

/* Returns true while a start that accepts damage has not repeated its journal, or has not saved the result. */
bool kv_backend_is_accepting_damage(struct kv_backend *backend);

/* To be called for each new roster: updates this member's role. */
void kv_backend_follow_roster(struct kv_backend *backend);

/* To be called after each turn of the engine: lets the services see what was applied, and only
 * then tidies the store. */
void kv_backend_after_turn(struct kv_backend *backend);

/* Frees a slice of what compaction left, and of old stores. Returns true if there is more to free. */
bool kv_backend_tidy(struct kv_backend *backend);

/* Sets this member's addresses for clients: "http://host:port,http://...". Errors: TOO_LARGE. */
int kv_backend_set_client_urls(struct kv_backend *backend, const char *urls);

void kv_backend_release(struct kv_backend *backend);

/* Ends the only member, because the last command has returned KV_DAMAGED for a value of its complete store. */
void kv_backend_stop_at_value(const struct kv_backend *backend);

#endif
