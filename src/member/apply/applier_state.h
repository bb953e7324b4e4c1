/* SPDX-License-Identifier: MIT */
/* applier_state.h -- writes checkpoints of a machine on disk, and transfers its state. It implements
 * machine_exchange.h with the applier's queue.
 *
 *     head     0  4  "DPOS"
 *              4  8  the slot of the last command
 *             12  8  its history (applier.h). Numbers are little-endian
 *
 * The machine's part of a checkpoint is the head alone. A stream for a peer is the head, and then all that save_next
 * writes. Commit 41dc3896 is the first that writes them.
 *
 * The switch to a peer's state is only queued, so it never blocks the loop. Later commands, reads, and the sync of the
 * next checkpoint wait behind it.
 *
 * A crash can leave a member's files ahead of its log. It can give no state until its log has caught up, and the only peer
 * with a later log may have lost its files. So a member that lacks its state offers its checkpoint. A peer takes that if its
 * own files have reached the position, then gets the later slots, and then gives its state.
 */
#ifndef DECREE_MEMBER_APPLIER_STATE_H
#define DECREE_MEMBER_APPLIER_STATE_H

#include "applier.h"
#include "machine_exchange.h"

/* Writes the head, which has APPLIER_HEAD_BYTES. */
void applier_write_head(struct decree_position position, uint8_t *head);

/* These return the callbacks through which the engine saves and transfers the state of a machine on
 * disk. In the struct decree_machine, apply and save_begin are NULL. */
struct decree_machine applier_machine(struct applier *applier);
struct machine_exchange applier_exchange(struct applier *applier);

/* Returns true if the machine's files durably have the position with which a peer's checkpoint ends.
 * `data` is its first piece. An annex may fill that piece, so the head then names the position's slot.
 * If only a sync is missing, this queues it, so that the peer's next offer can be taken. */
bool applier_prepare_checkpoint(struct applier *applier, const uint8_t *data, size_t size);

#endif
