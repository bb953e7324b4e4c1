/* SPDX-License-Identifier: MIT */
/* system_ports.h -- implements the interfaces ("ports", etcd_ports.h) through which etcd's services
 * use the system: time, randomness, OpenSSL, libcrypt, threads and the audit file. */
#ifndef DECREE_SERVER_SYSTEM_PORTS_H
#define DECREE_SERVER_SYSTEM_PORTS_H

#include "audit_log.h"
#include "auth_workers.h"
#include "etcd.h"
#include "jwt_keys.h"
#include "sentence.h"

struct system_ports {
    /* Hashing and signing have separate threads, so that wrong passwords delay no signature. */
    struct auth_workers hashers, signers;
    struct auth_workers summers; /* for the SHA-256 of snapshots */
    struct audit_log audit;
    struct jwt_keys jwt; /* all zero for simple tokens */
    char root_hash[PASSWORD_HASH_BYTES + 1];
    char crypto_fault[SENTENCE_BYTES];
};

extern const struct etcd_crypto system_crypto;

/* Checks --auth-token, its keys and the file with root's password, and changes nothing. Errors:
 * INVALID, IO, NOMEM. error_text explains the error. */
[[nodiscard]] int system_ports_check(const struct settings *settings, bool is_founding,
                                     char *error_text);

/* Reads the files that the settings name, and fills in options->root_hash and all functions of
 * struct etcd_ports but the clock. `system` must be all zero, and must be released after an error
 * too. Errors: as system_ports_check(). */
[[nodiscard]] int system_ports_init(struct system_ports *system, uv_loop_t *loop,
                                    struct etcd_options *options, char *error_text);

/* Starts the workers that hash passwords, sign tokens and sum snapshots. They keep `owner` open
 * until they are closed. */
void system_ports_start(struct system_ports *system, uv_loop_t *loop, struct loop_part *owner);

/* Ends all jobs of the workers. Call it after the services have stopped. */
void system_ports_close(struct system_ports *system);

/* Frees everything. Call this after the loop has ended. */
void system_ports_release(struct system_ports *system);

#endif
