/* SPDX-License-Identifier: MIT */
/* mover_world.h -- the shipped mover between a model of etcd and a model of its cluster, with faults at the calls of its ports.
 *
 * The model of etcd is decree's own services on a store in memory, and the cluster is a bare store. Between two calls a client
 * writes to whichever side takes it, and never may both. A third store gets each acknowledged write.
 */
#ifndef DECREE_TESTS_MOVER_WORLD_H
#define DECREE_TESTS_MOVER_WORLD_H

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "etcd.h"
#include "etcd_fakes.h"
#include "image.h"
#include "kv_auth.h"
#include "kv_extension.h"
#include "memory_backend.h"
#include "migration.h"
#include "mover.h"
#include "prng.h"
#include "protobuf_wire.h"
#include "remote.h"
#include "rpc.pb-c.h"

#define TEXT(text) ((struct kv_bytes){(const uint8_t *)(text), strlen(text)})
#define STEPS_MAX 400u
#define LEASES_MAX 1024
#define REVISIONS_MAX 4096
#define ROOT_PASSWORD "secret"

enum fault {
    FAULT_NONE = 0,
    FAULT_KILL,   /* the mover dies, and the store comes back from an image */
    FAULT_LOSS,   /* the call has its effect, but its answer is lost */
    FAULT_CANCEL, /* the operator calls it off, and begins again later */
    FAULT_STALL,  /* the mover stands still until another has ended the move, and then goes on */
    FAULT_DISARM, /* a person disarms etcd's alarms before the commit */
    FAULTS,
    /* Only the runs with seeds have these: */
    FAULT_RECOVER = FAULTS, /* The mover dies, and the cluster gets a new identity. */
    FAULT_DECREE_LOST,
    FAULT_ETCD_LOST,
    FAULT_OF_TEST /* Only after_fault() acts. */
};

/* Where the first call of one method is held up, until the way back has ended. */
enum hold { HOLD_NONE = 0, HOLD_BEFORE_PROOF, HOLD_AFTER_PROOF, HOLD_IN_NETWORK, HOLDS };

struct actor {
    struct mover *mover;
    bool is_dead, is_operator;
    int64_t watch_next; /* 0: no watch */
    bool is_watch_compacted;
    struct byte_buffer message, snapshot;
};

struct world {
    uv_loop_t loop;
    struct memory_backend backend;
    struct etcd *etcd;
    struct kv *decree, *truth;
    struct prng prng;
    uint64_t now_ms;
    enum fault fault;
    unsigned pauses,
        hashes; /* They count the steps in the phase FENCED, and the calls of HashKV. */
    unsigned calls, fault_at, writes;
    bool has_served, is_quiet;
    bool has_other_client, has_new_access, is_stranger;
    bool is_old_etcd; /* It calls itself 3.5, so an alarm must never meet its users. */
    bool delays_one;  /* One call of each exchange comes last instead of first. */
    unsigned
        metrics_pages; /* Unless this is 0, it counts the pages, and every second one counts too many calls. */
    bool has_users, is_decree_lost, is_etcd_lost;
    uint64_t identity, former_identity;
    enum migration_phase
        fault_phase; /* Unless this is NONE, only its calls bring the next fault nearer. */
    void (*after_fault)(void);    /* It may choose the next fault. */
    uint64_t sums[REVISIONS_MAX]; /* The keys had this sum_of_keys() at each revision. */
    enum hold hold;
    const char *held_method;
    bool awaits_timeout; /* A call that is held in the network fails only when its time is over. */
    struct link_call late; /* in the network */
    char late_token[REMOTE_TOKEN_BYTES];
    uint64_t late_until_ms;
    uint64_t round_ms; /* of each exchange that has many calls */
    /* etcd takes so long to hash a password, and to give or take a role. */
    uint64_t hash_ms, role_ms;
    unsigned writes_in_rest; /* The client makes so many writes during the mover's next rest. */
    uint64_t closed_ms, longest_pause_ms;
    bool is_renewed[LEASES_MAX]; /* in etcd, since decree has last served */
};

extern struct world world;

enum kv_error apply_to(struct kv *kv, const struct command *command);
enum migration_phase phase(void);
bool decree_has_data(void);
void write_somewhere(void);
enum kv_error order(enum migration_kind kind);
void restart_from_image(void);
void call_model(struct link_call *call, const char *token);
void actor_init(struct actor *actor);
void actor_release(struct actor *actor);
void world_init(enum fault fault, unsigned fault_at);
void world_release(void);
void assert_one_side_has_all(void);
void run_until(bool has_served);
void disarm(void);

/* Gives etcd the users root and alice, and turns its authentication on. */
void world_add_users(void);
struct link_port actor_link(struct actor *actor);
uint64_t sum_of_keys(const struct kv *kv);
void assert_users_are_as_at_first(void);
void assert_etcd_is_fenced_again(void);

#endif
