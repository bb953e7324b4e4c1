/* SPDX-License-Identifier: MIT */
/* register_backup.h -- writes a backup of one member's registers, and loads it into the members of a new cluster.
 *
 * Registers have no common order, so a backup is of no single moment. Each key is copied at some moment after the backup began.
 * Before that, the member asks its peers to confirm that it has all their versions (register/catch_up.h). With the confirmations
 * of a prepare quorum, the backup has each version that was chosen before it began, unless that is compacted.
 *
 * A vote whose outcome this member does not know is in the backup too, as if it were chosen. It may be the only copy of an
 * acknowledged set that the backup can reach. Promises, ballots and blanks are left out, because the new cluster has no
 * proposers in common with the old one.
 *
 * Version 1 is a stream of elements (state_stream.h). Their heads:
 *
 *    4       "DREG"
 *    1       1: the version
 *    1       1 if a quorum has confirmed the versions, else 0
 *
 *    for each key, in any order:
 *      1       1
 *      varint  the versions below this one are compacted; at least 1, and not above the key's last version
 *      varint  size of the key; the body is the key
 *      for each version, rising; there is at least one:
 *        1       2 a value, 3 a value of a named version, 4 a deletion, 5 a loss (register/mark.h)
 *        varint  the version, from 1
 *        varint  size of the value, at most 1 MiB, and 0 for a deletion or a loss; the body is the value
 *
 *    1       0
 *    8       the sum
 *
 * A member without registers gives no bytes at all.
 *
 * Commit 86f3e2fc is the first that writes this form.
 */
#ifndef DECREE_MEMBER_REGISTER_BACKUP_H
#define DECREE_MEMBER_REGISTER_BACKUP_H

#include <decree/register.h>

/* This is the name of the file in a data directory that was restored from a backup. */
#define REGISTER_BACKUP_NAME "base.registers"

/* ---- writing ---- */

struct register_backup;

/* Begins a backup. It first asks the peers to confirm that this member has all their versions, so
 * step the core with a wake event afterwards. Returns NULL without memory. */
struct register_backup *register_backup_new(struct decree_registers *core);
void register_backup_free(struct register_backup *backup); /* NULL is fine */

bool register_backup_is_confirmed(const struct register_backup *backup,
                                  const struct decree_registers *core);

/* Adds the next few register versions to the backup, with references to their values. Returns 1 if
 * there are more, else 0. Errors: NOMEM. */
[[nodiscard]] int register_backup_copy(struct register_backup *backup,
                                       const struct decree_registers *core);

/* Returns the next bytes of the backup, as save_next of struct decree_machine does. Call it once
 * register_backup_copy() has returned 0. After the last bytes it begins again. */
[[nodiscard]] int register_backup_read(struct register_backup *backup, uint8_t *data, size_t size,
                                       size_t *ret_size);

/* ---- reading ---- */

struct register_totals {
    uint64_t keys; /* deleted keys are not counted */
    bool is_confirmed;
};

struct register_seeding;

/* Begins to load a backup into a core that has no records yet. All its versions count as chosen. If
 * core is NULL, the bytes are only checked. Returns NULL without memory. */
struct register_seeding *register_seeding_new(struct decree_registers *core);
void register_seeding_free(struct register_seeding *seeding); /* NULL is fine */

/* Loads the next bytes of a backup. They are untrusted, and may come in portions of any size.
 * Errors: CORRUPT, VERSION, NOMEM. */
[[nodiscard]] int register_seeding_add(struct register_seeding *seeding, const uint8_t *data,
                                       size_t size);

/* Ends the load of a backup, and returns its totals. Returns false if the backup was incomplete. */
bool register_seeding_end(const struct register_seeding *seeding,
                          struct register_totals *ret_totals);

#endif
