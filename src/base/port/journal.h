/* SPDX-License-Identifier: MIT */
/* journal.h -- the port to stable storage.
 *
 *     node  -- append(records, sync_lsn), fetch() -->  journal
 *     node  <-- persisted(lsn), fetched(), trouble() --
 *
 *     node  -- write_checkpoint(piece) ..., finish_checkpoint(first_lsn) -->  journal
 *     node  <-- checkpointed() after each --
 *
 * A checkpoint is a file with the state of the node. The records before first_lsn are not needed with
 * it, and the journal deletes them.
 *
 * An adapter embeds struct journal as its first member. Calls and callbacks happen on the owner's
 * thread (the loop's; in the simulator, the only one). append() never blocks and never fails: what
 * cannot be written stays queued, nothing of it is reported persisted, and trouble() says why; when
 * writing works again the adapter goes on by itself and trouble(0) says so.
 */
#ifndef DECREE_PORT_JOURNAL_H
#define DECREE_PORT_JOURNAL_H

#include <decree/paxos.h>

struct journal {
    const struct journal_ops *ops;
};

struct journal_piece {      /* of a checkpoint */
    uint64_t digest, bytes; /* of all of it */
    uint64_t offset;
    struct decree_value *value;
};

struct journal_members { /* what the node knows of its cluster, kept beside the journal */
    struct decree_value *contents;
    bool binding;   /* programs that do not read it must refuse the directory from now on */
    bool repaired;  /* what was set aside after damage can be deleted */
    bool recovered; /* ... but it may be the last copy, so it is kept under other names */
};

struct journal_ops {
    /* Queues records for the next batch, in order; takes its own references on the values and drops
     * them when they are durable. The journal numbers what it gets, on from its last record: the
     * lsn in a record is that of its writer, of which there may be several, and is not looked at.
     * sync_lsn, by the journal's numbers, is not 0: make everything up to it durable as soon as
     * possible. */
    void (*append)(struct journal *journal, const struct decree_record *records, uint32_t count,
                   decree_lsn sync_lsn);

    /* Follows the appends, after the messages that go with them: a journal may delay a sync until then.
     * May be NULL. */
    void (*flush)(struct journal *journal);

    /* Reads back decided slots [first, last], as many as fit into about 1 MiB; answered by
     * fetched(), perhaps later, or never. Only slots that a DECIDE record has covered are asked
     * for. */
    void (*fetch)(struct journal *journal, const struct decree_fetch *fetch);

    /* Writes and syncs what is queued if it can, stops its thread, drops the lock, frees. */
    void (*close)(struct journal *journal);

    /* The functions below are NULL in a journal that keeps all records or none. */

    /* All members know checkpoints, so the journal may ask for them. May be called again. */
    void (*permit_checkpoints)(struct journal *journal);

    /* A checkpoint would have about so many bytes now, with the records that are appended again for it; 0:
     * unknown. May be NULL in any journal. */
    void (*note_state_size)(struct journal *journal, uint64_t bytes);

    /* Returns true if a checkpoint is due: the journal has grown so much, or the latest checkpoint is
     * damaged, or is_smaller: the state is now much smaller than that. */
    bool (*wants_checkpoint)(struct journal *journal, bool is_smaller);

    /* Writes the next piece of a checkpoint; first begins a new one, and gives up the one before. Takes
     * its own reference on piece. One call at a time: wait for checkpointed(). */
    void (*write_checkpoint)(struct journal *journal, struct decree_value *piece, bool first);

    /* Completes the checkpoint, and then deletes the records before first_lsn. All that must outlive
     * them was appended from first_lsn on, and is durable. 0: as for the checkpoint before; of a peer's
     * state, which replaces no records of this node. again_bytes: about the size of the records that were
     * appended again for that. Another checkpoint would not save them, so it is not due for them. */
    void (*finish_checkpoint)(struct journal *journal, decree_lsn first_lsn, uint64_t again_bytes);

    /* Reads a piece of the latest checkpoint for a peer; answered by checkpoint_read(), later or never.
     * digest is that of the checkpoint that the peer has begun; 0: it has not. If there is another one by
     * now, the answer is its first piece. */
    void (*read_checkpoint)(struct journal *journal, decree_node_id to, uint64_t digest,
                            uint64_t offset);

    /* Later cuts leave at least so many bytes of the replaced records, for peers that get a stream. May be NULL in any
     * journal. */
    void (*keep_tail)(struct journal *journal, uint64_t bytes);

    /* Stores it soon, at the latest in close(); a later call replaces an earlier one. Takes its own
     * reference on the contents. */
    void (*keep_members)(struct journal *journal, const struct journal_members *members);

    /* Returns true if the contents of the last such call are durable. May be NULL in any journal. */
    bool (*has_kept_members)(struct journal *journal);
};

static inline void journal_port_flush(struct journal *journal)
{
    if (journal->ops->flush != NULL)
        journal->ops->flush(journal);
}

struct journal_sink {
    void *context;
    /* Everything up to lsn is on stable storage. */
    void (*persisted)(void *context, decree_lsn lsn);
    /* count 0: the journal no longer has these slots. */
    void (*fetched)(void *context, decree_node_id to, const struct decree_pvalue *pvalues,
                    uint32_t count);
    /* Writing fails, or, with 0, is possible again; what: a sentence. */
    void (*trouble)(void *context, int system_errno, const char *what);
    /* The last order for a checkpoint is carried out; bytes: the size of a finished one, else 0. error is
     * not 0: the checkpoint was given up, and what says why. May be NULL if none is written. */
    void (*checkpointed)(void *context, uint64_t bytes, int error, const char *what);
    /* The piece is borrowed for the call. May be NULL if none is read. */
    void (*checkpoint_read)(void *context, decree_node_id to, const struct journal_piece *piece);
};

#endif
