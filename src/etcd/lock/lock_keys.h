/* SPDX-License-Identifier: MIT */
/* lock_keys.h -- reads the keys of a lock or an election, and builds the commands that change them.
 *
 *     name/         the prefix under which each contender for the lock has a key
 *     name/7e3f     a contender's key: the id of its lease in hex, with a minus sign if it is negative
 *
 * The contender whose key was made first holds the lock. Once a key exists, older keys can only
 * disappear. So a contender sees all that are ahead of it if it reads the store at any revision
 * since its own key was created.
 */
#ifndef DECREE_ETCD_LOCK_KEYS_H
#define DECREE_ETCD_LOCK_KEYS_H

#include "backend.h"
#include "caller.h"

/* The range of a lock's keys. `begin` is "name/". `end` is "name0", the first key after all keys
 * with that prefix. `size` is the size of the name plus one. */
struct lock_prefix {
    const uint8_t *begin, *end;
    size_t size;
};

/* The most characters of a lease id in a key: a minus sign and 16 hex digits. */
#define LOCK_LEASE_DIGITS 17u

/* Writes the two bounds of the lock's key range to `bytes`. That buffer must have room for
 * 2 * (name.size + 1) bytes. */
struct lock_prefix lock_prefix_write(uint8_t *bytes, struct kv_bytes name);

/* Checks that the caller may read all keys under the prefix. */
enum etcd_error lock_prefix_judge(const struct lock_prefix *prefix, const struct kv *kv,
                                  const struct caller *caller);

/* Writes a lease id as it appears in a key. Returns the number of characters, at most
 * LOCK_LEASE_DIGITS. */
size_t lock_lease_write(char *digits, int64_t lease);

/* Returns false if the key does not exist. The pair is borrowed until the store changes. */
bool lock_key_get(const struct kv *kv, struct kv_bytes key, bool with_value,
                  struct kv_pair *ret_pair);

/* Returns true if exactly one key is under the prefix. It is quick, however many keys exist. */
bool lock_is_alone(const struct kv *kv, const struct lock_prefix *prefix);

/* Returns true if the key exists, and was made at this revision. */
bool lock_is_there(const struct kv *kv, struct kv_bytes key, int64_t revision);

/* The memory for a command on a lock. The functions below build
 * their command in it, and return a pointer to that command. They do not set the command's
 * `caller`. */

struct lock_command {
    struct command txn, change, otherwise[2];
    struct command_compare made, is_held[2];
};

struct lock_entry {
    struct kv_bytes key, value;
    int64_t lease;
    bool sets_value; /* An existing key gets the value too. */
};

/* Builds the command that creates a contender's key, unless it exists already. lock_entered() reads
 * its outcome. */
struct command *lock_enter(struct lock_command *parts, const struct lock_entry *entry);

/* Reads the outcome of the command from lock_enter(). Returns the revision at which the key was
 * created, and sets *ret_made if this command has created it. */
int64_t lock_entered(const struct kv_result *outcome, bool *ret_made);

/* Builds a command that deletes the key if it was created at this revision. */
struct command *lock_release(struct lock_command *parts, struct kv_bytes key, int64_t revision);

/* Works like lock_release(), for a call that gives up. Calls with the same lease share a key, also
 * at different members, and one of them may have won. So the key stays if it is the oldest, and has
 * been written since its creation. */
struct command *lock_withdraw(struct lock_command *parts, const struct lock_prefix *prefix,
                              struct kv_bytes key, int64_t revision);

/* Builds a command that sets the key's value if the key was created at this revision;
 * outcome->succeeded shows that. With lease 0, the key keeps its lease. */
struct command *lock_proclaim(struct lock_command *parts, const struct lock_entry *entry,
                              int64_t revision);

#endif
