/* SPDX-License-Identifier: MIT */
/* kv_backend.h -- implements backend.h with an engine and a store, for the server and the
 * simulator.
 *
 *     services --> backend.h --> the engine --> kv_backend_machine() --> the store
 *
 * Everything that needs a loop or files is behind two ports: kv_node_port and kv_store_port.
 */
#ifndef DECREE_ETCD_KV_BACKEND_H
#define DECREE_ETCD_KV_BACKEND_H

#include "compaction_pace.h"
#include "etcd.h"
#include "kv_losses.h"
#include "kv_quota.h"
#include "kv_repair_schedule.h"
#include "kv_stores.h"
#include "write_pace.h"

#define KV_BACKEND_URLS_BYTES 4096u

struct kv_backend_rules {
    /* --accept-damaged-values is given. This applies only to a sole member; see kv_losses.h. */
    bool accepts_damage;
    /* `strict` is --strict-reconfig-check, and learners_max is --max-learners. Both restrict
     * changes of members. */
    bool strict;
    uint32_t learners_max;
    uint32_t election_ms;
};

struct kv_node_port {
    void *context; /* This is NULL before the node has started, and after it has ended. */
    decree_node_id self;
    const struct decree_status *status; /* as of the last turn */
    /* Returns the engine, with its time set, and schedules a turn. Returns NULL if the engine has
     * ended. */
    struct engine *(*engine)(void *context);
    const struct roster *(*roster)(void *context);
    uint64_t (*term)(void *context); /* see engine_term() */
    struct engine_progress (*progress)(void *context, decree_node_id member);
    /* This function and the following ones may be NULL. not_taken() reports that the engine was
     * full and has refused a request, so no turn is needed for it. */
    void (*not_taken)(void *context);
    /* Returns the total size of this node's unfinished proposals, without scheduling a turn. */
    uint64_t (*proposal_bytes)(void *context);
    /* Adds the disk usage and the human-readable texts to the status. */
    void (*describe)(void *context, struct backend_status *status);
};

struct kv_backend {
    struct backend base;
    struct kv_node_port node;
    uint64_t term;     /* the last term that was shown, for the answers after the node's end */
    struct etcd *etcd; /* the services; NULL before there is a node */
    /* This task frees compacted history and old stores. It is queued while there is such work. */
    struct task tidying;
    struct compaction_pace pace;
    struct write_pace write_pace;
    struct write_tally writes;
    /* The limit for the total size of undecided writes. The server or simulator sets it according
     * to the free disk space (disk_guard.h). */
    uint64_t undecided_bytes_max;
    /* The total size of the values that this member has written to registers. */
    uint64_t register_set_bytes;
    /* If this hook is not NULL, it is called in place of kv_apply(). */
    void (*apply)(struct kv_backend *backend, const uint8_t *data, uint32_t size);
    /* If this hook is not NULL, it is called after each slice of tidying. It returns the
     * milliseconds until it wants to be called again, or TASKS_NEVER. */
    uint64_t (*upkeep)(struct kv_backend *backend);
    /* When the store last retried slab files that it could not write or read. */
    uint64_t retried_ms;
    /* A command that this release does not know has been skipped. */
    bool has_skipped;
    bool is_leaping; /* This member has proposed the leap that its store awaits (kv.h). */
    struct kv_stores stores;
    struct kv_repair_schedule repair_schedule;
    struct kv_losses losses;
    /* True if a command that needs damaged records can wait for their repair. kv_exchange_port()
     * sets this. */
    bool can_hold;
    /* Commands are waiting for a repair, or were at the last check. */
    bool has_held;
    struct kv_result result; /* the result of the last applied command */
    struct kv_quota quota;
    struct kv_backend_rules rules;
    /* The last seen value of roster.era. When that changes, electing_until_ms is set. */
    uint64_t era;
    /* After a change of voters, the cluster may still be electing a leader until this time. */
    uint64_t electing_until_ms;
    /* This member's URLs, separated by zero bytes. */
    char client_urls[KV_BACKEND_URLS_BYTES];
    size_t client_url_count;
};

/* Makes an empty store. memory is borrowed until release. Errors: NOMEM. */
[[nodiscard]] int kv_backend_init(struct kv_backend *backend, const struct kv_store_port *stores,
                                  struct member_memory *memory);

/* Sets how many bytes the store may hold. 0 selects the default, and a negative number means no
 * limit. */
void kv_backend_set_quota(struct kv_backend *backend, int64_t bytes);

/* Returns the state machine to open the engine with. */
struct decree_machine kv_backend_machine(struct kv_backend *backend);

/* These implement the hooks of machine_exchange.h for local checkpoints, which refer to the slab
 * files instead of containing their records. `context` is the backend. */
void *kv_backend_local_begin(void *context);
void kv_backend_on_checkpoint(void *context);
bool kv_backend_wants_checkpoint(void *context);

/* Call this when the engine has started. The backend takes its ids from the node, and uses the node
 * until kv_backend_detach(). `node` is copied. */
void kv_backend_attach(struct kv_backend *backend, const struct kv_node_port *node,
                       struct etcd *etcd, struct kv_backend_rules rules);

/* Disconnects the backend from the node. Call this before the engine closes. Closing runs the
 * last completions, and those must not call into the engine. */
static inline void kv_backend_detach(struct kv_backend *backend)
{
    backend->node.context = NULL;
}

/* Returns true if the member was started with --accept-damaged-values, and has not yet replayed
 * its journal and saved the result. */
bool kv_backend_is_accepting_damage(struct kv_backend *backend);

/* Updates this member's role. Call it for each new roster. */
void kv_backend_follow_roster(struct kv_backend *backend);

/* Lets the services see what was applied, and only then frees compacted history. Call it after each
 * turn of the engine. */
void kv_backend_after_turn(struct kv_backend *backend);

/* Frees a slice of the compacted history, and of stores that were replaced. Returns true if there
 * is more to free. */
bool kv_backend_tidy(struct kv_backend *backend);

/* Sets this member's addresses for clients: "http://host:port,http://...". Errors: TOO_LARGE. */
[[nodiscard]] int kv_backend_set_client_urls(struct kv_backend *backend, const char *urls);

void kv_backend_release(struct kv_backend *backend);

/* Stops the sole member of a cluster. Call this if the last command has returned KV_DAMAGED for a
 * value, and the store is otherwise complete. */
void kv_backend_stop_at_value(const struct kv_backend *backend);

#endif
