/* SPDX-License-Identifier: MIT */
/* login_cache.h -- remembers correct passwords for a while, because etcd's Go client logs in for
 * each stream.
 *
 * An entry is for one user at one client host. It holds one MAC, which covers both the password
 * and the user's stored hash. The MAC's key is random, and only this process has it.
 *
 * A wrong password removes the entry. Otherwise a client could test guesses without waiting for
 * bcrypt, because only the right password would be answered quickly.
 */
#ifndef DECREE_ETCD_LOGIN_CACHE_H
#define DECREE_ETCD_LOGIN_CACHE_H

#include "password_hash.h"

#define LOGIN_CACHE_ENTRIES 2048u
#define LOGIN_CACHE_LIFE_MS 300000u

struct login_print {
    uint64_t owner; /* a hash of user and host */
    uint8_t mac[SHA256_BYTES];
};

struct login_cache { /* an all-zero struct is an empty cache */
    bool has_key;
    uint8_t key[SHA256_BYTES];
    struct login_cache_entry {
        struct login_print print;
        uint64_t expires_ms;
    } entries[LOGIN_CACHE_ENTRIES];
};

/* Computes the fingerprint under which a login is cached. `host` is a seeded hash of the client's
 * address. Errors: NOMEM. */
[[nodiscard]] int login_cache_print(struct login_cache *cache, const struct etcd_ports *ports,
                                    struct kv_bytes user, uint64_t host,
                                    const struct password_work *work,
                                    struct login_print *ret_print);

void login_cache_add(struct login_cache *cache, const struct login_print *print, uint64_t now_ms);

/* Returns true if the password is known to be correct. */
bool login_cache_try(struct login_cache *cache, const struct login_print *print, uint64_t now_ms);

/* Wipes expired entries. */
void login_cache_sweep(struct login_cache *cache, uint64_t now_ms);

#endif
