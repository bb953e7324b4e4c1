/* SPDX-License-Identifier: MIT */
/* etcd_lock.h -- fences etcd by taking its users' rights away. In a locked etcd, authentication is
 * on, and only the migration's own user has a role.
 *
 * The user root is the exception, because etcd does not let it lose its role. So the lock changes
 * root's password instead, if the operator has given that password.
 *
 * Before it takes any rights, the lock stores a record of them in etcd. So etcd can be unlocked
 * without decree, with the credentials that the migration had. The record is stored as the key of a
 * permission, in a role that no user has. The role's name is "decree-migration-" and 7 hexadecimal
 * digits of the identity of the decree cluster that locks etcd (fence_owner.h). Of several records,
 * the one with the highest serial counts.
 *
 * Commit 2bde2604 is the first that writes the record.
 *
 *     RECORD   a byte with the format's version (1), varint serial, byte flags,
 *              and for each role of each user: BYTES user, BYTES role
 *     flags    1 authentication is to be on, 2 the user root is to exist,
 *              4 the lock changes root's password
 *
 * All changes are sent with remote_act(), and each function can be repeated. One that returns false
 * leaves the reason in remote->text.
 */
#ifndef DECREE_ETCD_ETCD_LOCK_H
#define DECREE_ETCD_ETCD_LOCK_H

#include <string.h>

#include "fence_owner.h"
#include "remote.h"

#define TEXT(text) ((struct kv_bytes){(const uint8_t *)(text), strlen(text)})
#define ROOT TEXT("root")
#define OWN_USER TEXT(REMOTE_OWN_USER)

/* etcd 3.4 and 3.5 check no rights while any alarm is raised, and obey only one kind of alarm at a
 * time (alarm_fence.h). This is the first minor version without these faults. */
#define MINOR_WITH_RIGHTS 6u

struct etcd_lock {
    struct remote *remote;
    char role[32];
    /* Locking first records the users' roles in etcd, as the key of a permission in a role of its
     * own. `exists` says that etcd has that role for this cluster of decree. */
    bool exists;
    /* etcd has a role in which another cluster of decree records the users' roles. */
    bool is_foreign;
    /* This numbers the newest record of the users' roles. It is 0 if etcd has no record, and then
     * no role has been revoked. */
    uint64_t serial;
    uint8_t flags;
    struct byte_buffer grants;
};

/* Locking takes the roles from etcd's users, and keeps a record of them in etcd. This function
 * reads that record. Call etcd_lock_release() afterwards, also after a failure. */
bool etcd_lock_find(struct remote *remote, const struct fence_owner *owner,
                    struct etcd_lock *ret_lock);
void etcd_lock_release(struct etcd_lock *lock);

/* Records in etcd which roles `users` have, so that unlocking can grant them again. Does nothing if
 * the record is up to date. */
bool etcd_lock_record(struct etcd_lock *lock, const struct kv *users);

/* Adds REMOTE_OWN_USER to etcd with the role root, and logs in as that user. `present` has etcd's
 * users. */
bool etcd_lock_add_own_user(struct etcd_lock *lock, const struct kv *present);

bool etcd_lock_changes_root(const struct etcd_lock *lock);

/* If is_shut is set, gives the user root a password that no client has. Otherwise it restores the
 * operator's password. Does nothing unless etcd_lock_changes_root() is true. */
bool etcd_lock_set_root(struct etcd_lock *lock, bool is_shut);

/* Locks etcd: records the users' roles in etcd, adds the migration's own user, revokes the roles of
 * the other users, and changes root's password. If lock->remote, the client of etcd, has a
 * deadline, that is moved earlier by the time needed to grant the roles again. */
bool etcd_lock_close(struct etcd_lock *lock, const struct kv *present);
bool etcd_lock_is_closed(const struct etcd_lock *lock, const struct kv *present);

/* Unlocks etcd: gives back the rights that the lock's record lists. The record and the migration's own user stay. */
bool etcd_lock_open(struct etcd_lock *lock, const struct kv *present);

bool etcd_lock_remove_record(struct etcd_lock *lock);
bool etcd_lock_remove_own_user(struct remote *remote);
bool etcd_lock_has_own_user(struct remote *remote, bool *ret_has);

#endif
