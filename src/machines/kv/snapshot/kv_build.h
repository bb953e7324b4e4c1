/* SPDX-License-Identifier: MIT */
/* kv_build.h -- fills a new store with the contents of a file: a snapshot of decree, or a database of etcd.
 *
 *     kv_new -> kv_build_begin -> users, alarms, leases, changes in bulk, single changes -> kv_build_attach_leases
 *
 * Changes come in the order of their revisions. Each is compared with the one before it of the same key, because a store
 * that contradicts itself would fail an assert later. After an error the store can only be freed.
 */
#ifndef DECREE_KV_KV_BUILD_H
#define DECREE_KV_KV_BUILD_H

#include "key_states.h"
#include "kv.h"

/* Sets the revisions of the new store. compacted is -1 if there was no compaction. */
void kv_build_begin(struct kv *kv, int64_t revision, int64_t compacted);

/* Sets the revisions late, for a file whose revisions are known only at its end. */
void kv_build_set_revisions(struct kv *kv, int64_t revision, uint64_t auth_revision);

/* Applies a change of users or roles, without raising the auth revision. For a new user, `since` is
 * the auth revision at which its password was set (kv_user.since). */
enum kv_error kv_build_auth(struct kv *kv, const struct command_auth *change, uint64_t since);

/* These add an alarm or a lease. They return false if the store has it already, or if the lease's
 * id is 0. */
bool kv_build_alarm(struct kv *kv, const struct kv_alarm *alarm);
bool kv_build_lease(struct kv *kv, int64_t id, int64_t seconds);

/* Sets the time that a lease has left. Does nothing if the lease is missing, or if `seconds`
 * exceeds its granted TTL. */
void kv_build_remaining(struct kv *kv, int64_t id, int64_t seconds);

/* Adds a change. Returns NULL, or the reason why it cannot follow the earlier ones. */
const char *kv_build_change(struct kv *kv, const struct kv_change *change);

/* Works like kv_build_change(), for a file that may still contain changes which its last compaction
 * should have removed. */
const char *kv_build_loose_change(struct kv *kv, const struct kv_change *change);

/* Adds a change in bulk, which is possible only for the first changes of a store. It works like
 * kv_build_loose_change(), but leaves the index and the checks to kv_build_end_bulk(). That
 * sorts all keys at once, which is several times faster than a search for each.
 *
 * Returns false, and adds nothing, if this change needs the index. The caller must then call
 * kv_build_end_bulk(), and add this change and all later ones singly.
 */
bool kv_build_bulk_change(struct kv *kv, const struct kv_change *change);

/* Builds the index for the changes that were added in bulk, and checks them. Returns NULL, or the
 * reason why one cannot follow the earlier ones. *ret_revision is then that change's revision. */
const char *kv_build_end_bulk(struct kv *kv, int64_t *ret_revision);

/* A store that will only be written to a snapshot, or to a list of slab files, needs no index. To
 * skip building it:
 *
 *   1. Add the leases before any change.
 *   2. Get a table from kv_build_new_states(). It may be NULL, and the caller frees it.
 *   3. Call kv_build_note_change() for each change that kv_build_bulk_change() has accepted.
 *   4. Call kv_build_skip_index().
 */
struct key_states *kv_build_new_states(const struct kv *kv, struct key_states_memory memory);
void kv_build_note_change(const struct kv *kv, struct key_states *states,
                          const struct kv_change *change);

/* Ends the bulk without building the index. Call it instead of kv_build_end_bulk() and
 * kv_build_attach_leases(). It succeeds only if the table confirms that all changes are valid,
 * that none is obsolete, and that no lease is missing. Otherwise it does nothing, and returns
 * false.
 *
 * After a success, nobody may look up keys or compact the store until kv_build_skipped_index()
 * is called.
 */
bool kv_build_skip_index(struct kv *kv, struct key_states *states);

/* Builds the index if it was skipped. Returns false if a slab file has become damaged. */
bool kv_build_skipped_index(struct kv *kv);

/* Sets the revision that kv_keyless() returns. The call is ignored if an earlier call has set a
 * higher revision, or if this one is above the compacted revision. */
void kv_build_keyless(struct kv *kv, int64_t revision);

/* Gives each lease the keys whose last change names it. A lease that is missing is granted for
 * stand_in_seconds. Returns the number of such leases. */
uint64_t kv_build_attach_leases(struct kv *kv, int64_t stand_in_seconds);

/* Works like kv_build_attach_leases(), if no change before this revision names a lease. Those
 * changes are not read. */
uint64_t kv_build_attach_leases_from(struct kv *kv, int64_t revision, int64_t stand_in_seconds);

#endif
