/* SPDX-License-Identifier: MIT */
/* change_feed.h -- all that happens to a store after a revision, as bytes, and the replay of these bytes on a snapshot.
 *
 * The changes of keys come from the store's history. Leases and users have no history. So a feed copies them when it opens, and
 * then notes each command about them. Both take their places among the changes:
 *
 *     changes that are older than the feed ("late") | RESET, all users, all leases | changes and notes, as they have happened
 *
 * An entry is a byte for its kind, and then the following. Numbers are as in snapshot.h, and BYTES as in command.h.
 *
 *     1 KEY      a CHANGE of change_bytes.h
 *     2 LEASE    8 bytes id, varint granted seconds, varint remaining seconds or 0
 *     3 ENDED    8 bytes id of a lease
 *     4 RESET    varint auth revision. No lease, user or role is left
 *     5 USER     an auth entry of snapshot.h; only after a RESET
 *     6 AUTH     BYTES an auth command that was applied
 */
#ifndef DECREE_KV_CHANGE_FEED_H
#define DECREE_KV_CHANGE_FEED_H

#include "byte_buffer.h"
#include "history_digest.h"

enum feed_kind { FEED_KEY = 1, FEED_LEASE, FEED_ENDED, FEED_RESET, FEED_USER, FEED_AUTH };

/* ---- the feed ---- */

enum feed_result {
    FEED_IDLE = 0,  /* all is given */
    FEED_MORE,      /* call again soon */
    FEED_COMPACTED, /* this and the next two end the feed */
    FEED_FOREIGN,   /* the store has another history than the reader */
    FEED_NO_ROOM    /* memory has run out, or too many notes wait */
};

struct feed_position {
    int64_t revision;  /* the last one that is complete */
    int64_t compacted; /* at most that revision; -1: not known */
    uint64_t digest;   /* of that revision and compaction (history_digest.h); 0: not known */
    uint64_t
        proof; /* for readers of release 0.3.0: the checksum of the revision's first entry; 0: not known */
    /* The entries end neither inside a revision nor inside the copy of users and leases. */
    bool is_whole;
    /* They are older than the feed, so users and ended leases are missing among them. */
    bool is_late;
};

struct change_feed { /* all zero: it is not open */
    const struct kv *kv;
    struct feed_position at;
    struct history_search *search; /* while it opens */
    bool is_proven;                /* the store has the history of the reader's digest */
    uint64_t total,
        next_total; /* see history_digest.h: at the position, and after the last entry */
    int64_t opened_at;
    struct kv_walk walk;
    bool is_walking, is_ready, is_inside; /* it pins the store while it walks */
    uint64_t next_proof;
    struct byte_buffer notes; /* for each: 8 bytes revision, 4 bytes size, an entry */
    size_t notes_given, notes_max, copy_left;
    size_t portion_bytes; /* of a fill, about; the owner may set it after the opening */
};

/* `from` is the last whole position that the reader has; all zero is the current revision. The store is complete, and borrowed. After
 * FEED_MORE, call again with the same arguments. The feed is open after FEED_IDLE, and needs a close after any result. */
enum feed_result change_feed_open(struct change_feed *feed, const struct kv *kv,
                                  const struct feed_position *from);
void change_feed_close(struct change_feed *feed);

/* Right after the store has applied a command without an error. Commands about keys need no call. */
void change_feed_note(struct change_feed *feed, const struct command *command);

/* Appends a portion of entries to an empty buffer, maybe none, and moves feed->at behind them. */
enum feed_result change_feed_fill(struct change_feed *feed, struct byte_buffer *out);

/* ---- reading; the bytes may be anything ---- */

struct feed_entry {
    enum feed_kind kind;
    struct kv_change change;
    struct kv_lease lease;
    struct command_auth auth;
    uint64_t number; /* RESET: the auth revision; USER: `since` */
};

/* The entry borrows from the reader's bytes. Returns false if they are no entry. */
bool feed_entry_read(struct reader *reader, struct feed_entry *ret_entry);

/* A lease that has begun and ended while nobody followed is known only by its keys. It gets this time. */
#define REPLAY_STAND_IN_SECONDS 60

struct change_replay {
    struct kv *kv;
    int64_t base, until, compacted, next_sub;
    bool has_reset;
    bool drops_values; /* the owner may set it, if it only wants to know whether the replay works */
    bool is_done;      /* a change after `until` has come, so all further entries are ignored */
};

/* The store is a snapshot that was taken after the feed had opened. Only its keys count. */
void change_replay_begin(struct change_replay *replay, struct kv *kv, int64_t until);

/* Both return NULL, or what is wrong; the store can then only be freed. compacted is that of the position after the entries. */
const char *change_replay_add(struct change_replay *replay, struct kv_bytes entries,
                              int64_t compacted);
const char *change_replay_end(struct change_replay *replay, uint64_t *ret_stand_ins);

/* Compacts a replayed store. A revision that is compacted already, or that the store has not reached, changes nothing. */
void change_replay_compact(struct kv *kv, int64_t revision);

#endif
