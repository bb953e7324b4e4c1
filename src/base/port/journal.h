/* SPDX-License-Identifier: MIT */
/* journal.h -- the interface through which a node reaches stable storage.
 *
 *     node  -- append(records, sync_lsn), fetch() -->  journal
 *     node  <-- persisted(lsn), fetched(), trouble() --
 *
 *     node  -- write_checkpoint(piece) ..., finish_checkpoint(first_lsn) -->  journal
 *     node  <-- checkpointed() after each --
 *
 * A checkpoint is a file with the state of the node. It replaces the records before first_lsn, so the
 * journal deletes them.
 *
 * An implementation embeds struct journal as its first member. Calls and callbacks happen on the loop
 * thread. append() never blocks and never fails. Records that cannot be written stay queued and are not
 * reported as persisted, and trouble() gives the reason. When writing works again, the journal
 * continues by itself and calls trouble(0).
 */
#ifndef DECREE_PORT_JOURNAL_H
#define DECREE_PORT_JOURNAL_H

#include <errno.h>

#include <decree/paxos.h>

/* trouble() gets this errno if a file that a restart needs is lost. The journal then writes nothing
 * until the file is back. No operation on files has this errno. */
#define JOURNAL_FILE_LOST EIDRM

struct journal {
    const struct journal_ops *ops;
};

/* A piece of a checkpoint. */
struct journal_piece {
    uint64_t digest, bytes; /* the checksum and the size of the whole checkpoint */
    uint64_t offset;
    struct decree_value *value;
};

/* What the node knows about its cluster's members. The journal stores this beside its records. */
struct journal_members {
    struct decree_value *contents;
    /* If set, the journal also marks the data directory, so that releases which would ignore these
     * contents refuse to open it. */
    bool binding;
    bool repaired; /* The files that were set aside after damage can be deleted. */
    /* Keep the files that were set aside after damage, under other names. After a recovery, they
     * may be the only copy of some data. */
    bool recovered;
    bool goes_first; /* If possible, the journal writes these contents before any later records. */
};

struct journal_ops {
    /* Queues records for the next batch, in order. The journal takes its own references on the
     * values, and drops them when the records are durable.
     *
     * The journal gives each record the next number of its own sequence. It ignores the record's
     * field lsn, because the records come from several writers that count separately. sync_lsn
     * is a number of the journal's sequence: unless it is 0, the journal makes all records up to
     * it durable as soon as possible.
     */
    void (*append)(struct journal *journal, const struct decree_record *records, uint32_t count,
                   decree_lsn sync_lsn);

    /* The node calls this after the appends, when it has sent the messages that belong to them. A
     * journal may delay its sync until then. May be NULL. */
    void (*flush)(struct journal *journal);

    /* Reads back the decided slots [first, last], as many as fit into about 1 MiB. The answer is a
     * call of fetched(), which may come later or never. The node asks only for slots that a DECIDE
     * record has covered. */
    void (*fetch)(struct journal *journal, const struct decree_fetch *fetch);

    /* Writes and syncs the queued records if it can. Then it stops its thread, releases its lock,
     * and frees the journal. */
    void (*close)(struct journal *journal);

    /* The functions below are NULL in a journal without checkpoints, which keeps all records or
     * none. */

    /* Reports that all members support checkpoints, so the journal may ask for them. May be called
     * again. */
    void (*permit_checkpoints)(struct journal *journal);

    /* Tells the journal roughly how large a checkpoint would be now; 0 means unknown. The size
     * includes the records that would be appended again; see finish_checkpoint. May be NULL,
     * even in a journal with checkpoints. */
    void (*note_state_size)(struct journal *journal, uint64_t bytes);

    /* Returns true if a checkpoint is due, because the journal has grown enough or the latest
     * checkpoint is damaged. The caller sets is_smaller to ask for an earlier checkpoint,
     * usually because the state is now much smaller than the latest one. */
    bool (*wants_checkpoint)(struct journal *journal, bool is_smaller);

    /* Writes the next piece of a checkpoint. If first is set, the piece begins a new checkpoint,
     * and an unfinished one is abandoned. The journal takes its own reference on piece. The caller
     * must wait for checkpointed() before the next call. */
    void (*write_checkpoint)(struct journal *journal, struct decree_value *piece, bool first);

    /* Completes the checkpoint, and then deletes the records before first_lsn. Some of these
     * records may still be needed. The caller must have appended those again, at first_lsn or
     * later, and they must be durable.
     *
     * If first_lsn is 0, the first_lsn of the previous checkpoint stays. That is for a state
     * received from a peer, which replaces none of this node's records.
     *
     * again_bytes is the approximate size of the records that were appended again. They do not
     * count as growth of the journal, because another checkpoint would not free them.
     */
    void (*finish_checkpoint)(struct journal *journal, decree_lsn first_lsn, uint64_t again_bytes);

    /* Reads a piece of the latest checkpoint for a peer. The answer is a call of checkpoint_read(),
     * which may come later or never. digest names the checkpoint that the peer has begun to
     * receive, or is 0. If that checkpoint has been replaced, the answer is the first piece of the
     * new checkpoint. */
    void (*read_checkpoint)(struct journal *journal, decree_node_id to, uint64_t digest,
                            uint64_t offset);

    /* Asks the journal to keep at least this many bytes of the records that a checkpoint has
     * replaced. A peer that is receiving a state needs them afterwards, to catch up. May be
     * NULL, even in a journal with checkpoints. */
    void (*keep_tail)(struct journal *journal, uint64_t bytes);

    /* Stores the members soon, at the latest in close(). A later call replaces an earlier one. The
     * journal takes its own reference on the contents. */
    void (*keep_members)(struct journal *journal, const struct journal_members *members);

    /* Returns true if the contents of the last keep_members() are durable. May be NULL, even in
     * a journal with checkpoints. */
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
    /* Answers fetch(). A count of 0 means that the journal has deleted these slots. */
    void (*fetched)(void *context, decree_node_id to, const struct decree_pvalue *pvalues,
                    uint32_t count);
    /* Reports that writing fails or, with system_errno 0, works again. `what` is a sentence for the
     * operator. */
    void (*trouble)(void *context, int system_errno, const char *what);
    /* Reports that the last write_checkpoint() or finish_checkpoint() is complete. bytes is the
     * size of a finished checkpoint, and otherwise 0. If error is not 0, the checkpoint was
     * abandoned, and `what` says why. May be NULL if the node writes no checkpoints. */
    void (*checkpointed)(void *context, uint64_t bytes, int error, const char *what);
    /* Answers read_checkpoint(). The piece is borrowed for the call. May be NULL if the node never
     * calls read_checkpoint(). */
    void (*checkpoint_read)(void *context, decree_node_id to, const struct journal_piece *piece);
};

#endif
