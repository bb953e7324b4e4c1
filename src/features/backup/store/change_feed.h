/* SPDX-License-Identifier: MIT */
/* change_feed.h -- encodes all changes of a store after a revision, and replays them on a snapshot.
 *
 * A "feed" is the stream of entries that describe these changes. The changes of keys come from the
 * store's history. Leases and users have no history. So a feed copies all of them when it is opened,
 * and from then on records each command about them as a "note". The entries come in this order:
 *
 *     1. the changes of keys from before the feed was opened, which are called "late"
 *     2. the copy: RESET, all users, all leases
 *     3. changes of keys and notes, in the order in which they happen
 *
 * An entry begins with a byte for its kind. Numbers are as in snapshot.h, and BYTES as in command.h.
 *
 *     1 KEY      a CHANGE of change_bytes.h
 *     2 LEASE    8 bytes id, varint granted seconds, varint remaining seconds or 0
 *     3 ENDED    8 bytes id of a lease
 *     4 RESET    varint auth revision. No lease, user or role is left
 *     5 USER     an auth entry of snapshot.h; only after a RESET
 *     6 AUTH     BYTES an auth command that was applied
 */
#ifndef DECREE_BACKUP_CHANGE_FEED_H
#define DECREE_BACKUP_CHANGE_FEED_H

#include "byte_buffer.h"
#include "history_digest.h"

enum feed_kind { FEED_KEY = 1, FEED_LEASE, FEED_ENDED, FEED_RESET, FEED_USER, FEED_AUTH };

/* ---- the feed ---- */

enum feed_result {
    FEED_IDLE = 0,  /* The feed has no more entries now. */
    FEED_MORE,      /* call again soon */
    FEED_COMPACTED, /* This result and the next two end the feed. */
    FEED_FOREIGN,   /* The store's history differs from the one that the feed's receiver has. */
    /* Memory has run out, or too many commands about leases and users wait to be sent. */
    FEED_NO_ROOM
};

struct feed_position {
    int64_t revision; /* the last revision that is complete */
    /* The store is compacted at this revision, which is at most `revision`. -1 means unknown.
     * Normally the store did that compaction before it applied any change after `revision`. If
     * is_late is set, it may have done it later. */
    int64_t compacted;
    /* This is the digest of the history (history_digest.h) for `revision` and `compacted`, or 0 if
     * unknown. */
    uint64_t digest;
    /* A receiver can stop here, and continue later. The feed's output so far ends neither inside a
     * revision nor inside the copy of all users and leases that each feed sends once. */
    bool is_whole;
    /* The feed's latest output describes changes from before the feed was opened. They come from
     * the store's history, which has only keys. So changes of users and ends of leases are missing
     * among them. */
    bool is_late;
};

/* The state of a feed, which encodes a store's changes for a backup. It is all zero while the feed
 * is closed. */
struct change_feed {
    const struct kv *kv;
    struct feed_position at;
    /* This computes what is needed for the digest of the store's history (history_digest.h) at the
     * revision after which the feed begins. It exists only while the feed opens. */
    struct history_search *search;
    /* The feed was opened at a position with a digest, and the store's history has the same digest
     * there. So the feed's reader is known to have the same history. */
    bool is_proven;
    /* Running totals of the checksums of the store's records, from which history_digest.h makes
     * digests. `total` covers the records up to at.revision. next_total also covers those of the
     * next revision that the feed has already encoded. */
    uint64_t total, next_total;
    int64_t opened_at;
    /* A compaction that waits to be reported: the store was compacted at next_compacted when its
     * revision was next_compacted_at. at.compacted becomes next_compacted once the feed has reached
     * that revision. */
    int64_t next_compacted, next_compacted_at;
    struct kv_walk walk;
    /* is_walking says that `walk` is open, which pins the store. is_ready says that it can deliver
     * changes. is_inside says that the feed has stopped in the middle of a revision. */
    bool is_walking, is_ready, is_inside;
    /* Commands about leases and users wait here as notes. Each note has a revision in 8 bytes, a size in 4 bytes, and an entry. */
    struct byte_buffer notes;
    size_t notes_given, notes_max, copy_left;
    /* One call of change_feed_fill() yields about this many bytes. The owner may change it after
     * the opening. */
    size_t portion_bytes;
};

/* Opens the feed so that it continues after the position `from`. The caller must pass the last
 * position that the receiver has got with is_whole set, because no feed can continue elsewhere. If
 * `from` is all zero, the feed begins at the current revision. The store is borrowed, and must have
 * all its keys (kv_is_complete()).
 *
 * After FEED_MORE, call this again with the same arguments. After FEED_IDLE, the feed is open. It
 * must be closed after any result. */
enum feed_result change_feed_open(struct change_feed *feed, const struct kv *kv,
                                  const struct feed_position *from);
void change_feed_close(struct change_feed *feed);

/* Call this right after the store has applied a command about leases, users or roles without an
 * error. Other commands are ignored, because the feed reads the changes of keys from the store's
 * history. */
void change_feed_note(struct change_feed *feed, const struct command *command);

/* Appends the next entries, if there are any, to an empty buffer, and advances feed->at past
 * them. */
enum feed_result change_feed_fill(struct change_feed *feed, struct byte_buffer *out);

/* ---- reading; the bytes may be anything ---- */

struct feed_entry {
    enum feed_kind kind;
    struct kv_change change;
    struct kv_lease lease;
    struct command_auth auth;
    /* For RESET, this is the auth revision. For USER, it is the auth revision at which the user's
     * password was last set. */
    uint64_t number;
};

/* Reads one entry, which borrows from the reader's bytes. Returns false if the bytes are not a
 * valid entry. */
bool feed_entry_read(struct reader *reader, struct feed_entry *ret_entry);

/*
 * A lease that has begun and ended while no follower ran is known only from its keys. The replay
 * grants it for this many seconds.
 */
#define REPLAY_STAND_IN_SECONDS 60

struct change_replay {
    struct kv *kv;
    int64_t base, until, compacted, next_sub;
    bool has_reset;
    /* If this is set, the keys are replayed with empty values. That is enough to test whether the
     * replay works. */
    bool drops_values;
    /* A change after the revision `until` was seen, so all further entries are ignored. */
    bool is_done;
};

/* Begins a replay up to the revision `until`. `kv` must come from a snapshot that was taken
 * after the feed was opened. Only the snapshot's keys are used: the leases and users come from
 * the feed. */
void change_replay_begin(struct change_replay *replay, struct kv *kv, int64_t until);

/* Applies the entries from one call of change_feed_fill(). For `compacted` and is_late, pass the
 * fields of feed->at after that call: the store's compacted revision, and whether these changes
 * happened before the feed was opened. Returns NULL, or the text of an error. After an error the
 * store can only be freed. */
const char *change_replay_add(struct change_replay *replay, struct kv_bytes entries,
                              int64_t compacted, bool is_late);

/* Finishes the replay. It reports errors as change_replay_add() does. */
const char *change_replay_end(struct change_replay *replay, uint64_t *ret_stand_ins);

/* Compacts a replayed store. A revision that is compacted already, or that the store has not reached, changes nothing. */
void change_replay_compact(struct kv *kv, int64_t revision);

#endif
