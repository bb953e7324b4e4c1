/* SPDX-License-Identifier: MIT */
/* etcd_ports.h -- defines the functions through which etcd's services get time, randomness, cryptography
 * and threads.
 *
 * The server fills the ports with the system's clocks, OpenSSL, threads and files. The simulator fills them
 * with functions that depend on its seed alone.
 */
#ifndef DECREE_ETCD_PORTS_H
#define DECREE_ETCD_PORTS_H

#include "byte_order.h"
#include "command.h"
#include "tasks.h"

/* ---- cryptography ---- */

#define SHA256_BYTES 32u
#define PASSWORD_BYTES_MAX 72u /* bcrypt ignores a password's bytes beyond this many. */
#define PASSWORD_HASH_BYTES 60u

struct sha256;

/* The input and the result of hashing a password. It has no pointers, so another thread can work on
 * a copy. Its owner wipes it. A hash has the form that etcd stores:
 *
 *     "$2a$"   2 digits: the cost   "$"   22 characters: the salt   31 characters: the hash
 *
 * The characters are letters, digits, "." and "/".
 */
struct password_work {
    char password[PASSWORD_BYTES_MAX + 1];
    /* An existing hash, whose salt and cost are used again. If it is empty, a random salt is
     * used. */
    char known[PASSWORD_HASH_BYTES + 1];
    uint32_t cost; /* bcrypt's cost factor, which is used only if `known` is empty */
    char hash[PASSWORD_HASH_BYTES + 1]; /* the result; empty after a failure */
};

struct etcd_crypto {
    struct sha256 *(*sum_new)(void); /* begins a SHA-256; returns NULL when out of memory */
    /* Any thread may call this, but only one at a time for each sum. */
    void (*sum_add)(struct sha256 *sum, const void *data, size_t size);
    /* Finishes a SHA-256, and writes its digest. It may be called only once for each sum. */
    void (*sum_end)(struct sha256 *sum, uint8_t ret_sum[SHA256_BYTES]);
    void (*sum_free)(struct sha256 *sum); /* NULL is fine */
    /* Computes an HMAC with SHA-256. Returns false if out of memory. */
    bool (*mac)(const uint8_t key[SHA256_BYTES], const void *data, size_t size,
                uint8_t ret_mac[SHA256_BYTES]);
    /* Hashes a struct password_work. Any thread may call it. */
    void (*hash_password)(void *work);
};

struct jwt_keys;

struct jwt_claims {
    uint64_t expires_seconds; /* when the token expires, in seconds since 1970 */
    uint64_t revision;
    size_t name_size;
    uint8_t name[AUTH_NAME_BYTES_MAX];
};

struct etcd_jwt {
    const struct jwt_keys *keys; /* NULL if the member uses simple tokens */
    bool can_sign;
    uint64_t life_seconds;
    /* Returns the token, which the caller wipes and frees; NULL if out of memory. Any thread may call it. */
    char *(*make)(const struct jwt_keys *keys, const struct jwt_claims *claims);
    bool (*has_form)(struct kv_bytes text);
    /* Returns 0 for a valid token. Errors: INVALID, NOMEM. */
    int (*verify)(const struct jwt_keys *keys, struct kv_bytes text, uint64_t now_seconds,
                  struct jwt_claims *ret_claims);
};

/* ---- work for other threads ---- */

#define AUTH_JOB_DATA_BYTES 320u

enum auth_job_kind { AUTH_JOB_HASH = 1, AUTH_JOB_SIGN, AUTH_JOB_SUM };

enum auth_job_outcome {
    AUTH_JOB_DONE = 1,
    AUTH_JOB_SKIPPED, /* is_wanted() has returned false */
    AUTH_JOB_NO_ROOM,
    AUTH_JOB_STOPPED
};

struct auth_job {
    struct list_link link; /* Only the worker threads' queue uses `link` and `round`. */
    uint64_t round;
    /* This is equal for all jobs of one client host, so that the queue can serve the hosts
     * fairly. */
    uint64_t lane;
    /* The argument of run(). run() may get a copy of these bytes, which is copied back
     * afterwards. */
    void *data;
    size_t size;
    void (*run)(void *data);
    /* Set this if run() touches only its copy of `data`. A shutdown then does not wait for the
     * job, so the job may still be running while the process exits. */
    bool may_be_abandoned;
    bool (*is_wanted)(struct auth_job *job); /* asked right before the job runs */
    /* Reports the end of the job. It is called once, on the services' thread, maybe before
     * add_job() returns. It must not add a job. */
    void (*done)(struct auth_job *job, enum auth_job_outcome outcome);
};

/* ---- the audit log ---- */

enum audit_outcome {
    AUDIT_DONE = 1,
    AUDIT_REFUSED,
    AUDIT_ABANDONED, /* the call ended before anything was changed */
    AUDIT_UNKNOWN    /* the change was proposed, and may take effect */
};

struct audit_entry {
    const char *event;
    enum audit_outcome outcome;
    const char *reason, *client; /* may be NULL */
    struct kv_bytes caller, user, role;
    struct auth_permission permission;
};

/* ---- all ports ---- */

struct etcd_ports {
    struct task_clock clock;
    void *context;
    /* Returns the time since 1970, which may jump. Only tokens depend on it. */
    uint64_t (*wall_ms)(void *context);
    /* Fills the buffer with unpredictable bytes. Returns false if none are available. */
    bool (*random)(void *context, void *bytes, size_t size);
    /* Runs a job on a worker thread. Jobs that are still running after etcd_has_stopped() must end
     * before etcd_free(). */
    void (*add_job)(void *context, enum auth_job_kind kind, struct auth_job *job);
    void (*audit)(void *context, const struct audit_entry *entry);
    const struct etcd_crypto *crypto;
    /* If the system's policy leaves `crypto` without SHA-256, this tells clients so. Otherwise it is NULL. */
    const char *crypto_fault;
    struct etcd_jwt jwt;
};

static inline uint64_t etcd_now_ns(const struct etcd_ports *ports)
{
    return ports->clock.now_ns(ports->clock.context);
}

static inline uint64_t etcd_wall_ms(const struct etcd_ports *ports)
{
    return ports->wall_ms(ports->context);
}

/* Returns a random number, for the id of a lease or as the seed of a hash table whose keys
 * clients choose. A client that knew the seed could choose keys that collide, and so keep the
 * member busy. */
static inline uint64_t etcd_random(const struct etcd_ports *ports)
{
    uint64_t number;

    return ports->random(ports->context, &number, sizeof(number)) ? little_endian(number)
                                                                  : etcd_now_ns(ports);
}

#endif
