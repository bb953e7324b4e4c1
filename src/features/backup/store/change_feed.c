/* SPDX-License-Identifier: MIT */
/* change_feed.c -- encodes a store's changes as the entries of change_feed.h, and replays them. */
#include "change_feed.h"

#include "change_bytes.h"
#include "kv_build.h"
#include "kv_inside.h"
#include "snapshot_format.h"

#define PORTION_BYTES ((size_t)64 << 10)
/* This limits the bytes of the lease and auth commands that wait in a feed. The initial copy of all
 * users and leases does not count. */
#define NOTES_BYTES_MAX ((size_t)16 << 20)
#define NOTE_HEAD_BYTES 12u
#define LEASE_ENTRY_BYTES_MAX (9 + 2 * VARINT_BYTES_MAX)

/* ---- entries ---- */

static void feed_add_change(struct byte_buffer *out, const struct kv_change *change)
{
    size_t size = 1 + kv_change_bytes_max(change);
    uint8_t *dest = byte_buffer_reserve(out, size);
    struct writer writer;

    if (dest == NULL)
        return;
    writer_init(&writer, dest, size);
    write_u8(&writer, FEED_KEY);
    kv_change_write(&writer, change);
    byte_buffer_grew(out, (size_t)(writer.at - dest));
}

/* Encodes the lease's present state, or its end, as an entry. Returns the entry's size. */
static size_t feed_write_lease(const struct kv *kv, int64_t id, uint8_t *entry)
{
    struct kv_lease lease;
    bool exists = kv_lease(kv, id, &lease);
    struct writer writer;

    writer_init(&writer, entry, LEASE_ENTRY_BYTES_MAX);
    write_u8(&writer, exists ? FEED_LEASE : FEED_ENDED);
    write_u64(&writer, (uint64_t)id);
    if (exists) {
        write_varint(&writer, (uint64_t)lease.granted);
        write_varint(&writer, (uint64_t)lease.remaining);
    }
    return (size_t)(writer.at - entry);
}

/* ---- notes ---- */

/* Makes room in feed->notes for an entry about a lease or user, or returns false. The caller then
 * writes exactly `size` bytes. */
static bool feed_begin_note(struct change_feed *feed, size_t size, struct writer *ret_writer)
{
    uint8_t *dest;

    if (feed->notes.size > feed->notes_max)
        feed->notes.failed = true;
    dest = byte_buffer_reserve(&feed->notes, NOTE_HEAD_BYTES + size);
    if (dest == NULL)
        return false;
    byte_buffer_grew(&feed->notes, NOTE_HEAD_BYTES + size);
    writer_init(ret_writer, dest, NOTE_HEAD_BYTES + size);
    write_u64(ret_writer, (uint64_t)kv_revision(feed->kv));
    write_u32(ret_writer, (uint32_t)size);
    return true;
}

static void feed_note_lease(struct change_feed *feed, int64_t id)
{
    uint8_t entry[LEASE_ENTRY_BYTES_MAX];
    size_t size = feed_write_lease(feed->kv, id, entry);
    struct writer writer;

    if (id != 0 && feed_begin_note(feed, size, &writer))
        write_bytes(&writer, entry, size);
}

static void feed_note_auth(struct change_feed *feed, const struct command_auth *change)
{
    const struct command command = {.op = COMMAND_AUTH, .u.auth = *change};
    size_t size = command_size(&command);
    struct writer writer;

    if (!feed_begin_note(feed, 1 + varint_bytes(size) + size, &writer))
        return;
    write_u8(&writer, FEED_AUTH);
    write_varint(&writer, size);
    command_encode(&command, write_space(&writer, size), size);
}

void change_feed_note(struct change_feed *feed, const struct command *command)
{
    struct reader reader;

    if (command->op == COMMAND_AUTH) {
        feed_note_auth(feed, &command->u.auth);
    } else if (command->op == COMMAND_LEASE_GRANT) {
        feed_note_lease(feed, command->u.lease_grant.id);
    } else if (command->op == COMMAND_LEASE_RENEW) {
        feed_note_lease(feed, command->u.lease_renew);
    } else if (command->op == COMMAND_LEASE_REVOKE) {
        feed_note_lease(feed, command->u.lease_revoke);
    } else if (command->op == COMMAND_LEASE_EXPIRE) {
        feed_note_lease(feed, command->u.lease_expire.id);
    } else if (command->op == COMMAND_LEASE_RENEWALS) {
        reader_init(&reader, command->u.lease_ids.items.data, command->u.lease_ids.items.size);
        for (size_t i = 0; i < command->u.lease_ids.id_count; i++)
            feed_note_lease(feed, command_read_id(&reader));
    } else if (command->op == COMMAND_LEASE_CHECKPOINT) {
        reader_init(&reader, command->u.checkpoint.items.data, command->u.checkpoint.items.size);
        for (size_t i = 0; i < command->u.checkpoint.lease_count; i++)
            feed_note_lease(feed, command_read_lease(&reader).id);
    }
}

static bool feed_copy_users_and_leases(struct change_feed *feed)
{
    uint64_t auth_revision = kv_auth_revision(feed->kv);
    struct snapshot_auth auth;
    struct kv_lease lease;
    struct writer writer;

    feed->notes_max = SIZE_MAX;
    if (!feed_begin_note(feed, 1 + varint_bytes(auth_revision), &writer))
        return false;
    write_u8(&writer, FEED_RESET);
    write_varint(&writer, auth_revision);
    if (!snapshot_auth_copy(feed->kv, &auth))
        return false;
    for (size_t at = 0, size; at < auth.size; at += size) {
        size = snapshot_auth_entry_size(auth.data + at);
        if (!feed_begin_note(feed, 1 + size, &writer))
            break;
        write_u8(&writer, FEED_USER);
        write_bytes(&writer, auth.data + at, size);
    }
    free(auth.data);
    for (size_t at = 0; kv_next_lease(feed->kv, &at, &lease);)
        feed_note_lease(feed, lease.id);
    feed->copy_left = feed->notes.size;
    feed->notes_max = feed->notes.size + NOTES_BYTES_MAX;
    return !feed->notes.failed;
}

/* Moves the next waiting entry about a lease or user to `out`. Returns false if none is due before
 * the next revision. */
static bool feed_give_note(struct change_feed *feed, struct byte_buffer *out)
{
    struct byte_buffer *notes = &feed->notes;
    struct reader reader;
    size_t size;

    if (feed->notes_given == notes->size)
        return false;
    reader_init(&reader, notes->data + feed->notes_given, notes->size - feed->notes_given);
    if ((int64_t)read_u64(&reader) > feed->at.revision)
        return false;
    size = read_u32(&reader);
    byte_buffer_append(out, reader.at, size);
    feed->notes_given += NOTE_HEAD_BYTES + size;
    if (feed->copy_left > 0)
        feed->copy_left -= NOTE_HEAD_BYTES + size;
    if (feed->notes_given == notes->size) {
        byte_buffer_reset(notes, PORTION_BYTES);
        feed->notes_given = 0;
    } else if (feed->notes_given > notes->size / 2) {
        notes->size -= feed->notes_given;
        memmove(notes->data, notes->data + feed->notes_given, notes->size);
        feed->notes_given = 0;
    }
    return true;
}

/* ---- opening ---- */

/* Continues to compute the store's running total of record checksums (history_digest.h) at the
 * revision where the feed begins. Returns FEED_IDLE when that is done. */
static enum feed_result feed_search(struct change_feed *feed, const struct kv *kv, int64_t revision)
{
    if (feed->search == NULL)
        feed->at.revision = revision != 0 ? revision : kv_revision(kv);
    if (feed->at.revision < 1 || feed->at.revision > kv_revision(kv))
        return FEED_FOREIGN;
    if (feed->at.revision < kv_compacted(kv))
        return FEED_COMPACTED;
    if (feed->search == NULL)
        feed->search = history_search_new(kv, feed->at.revision);
    if (feed->search == NULL)
        return FEED_NO_ROOM;
    if (history_search_step(feed->search, &feed->total))
        return FEED_MORE;
    history_search_free(feed->search);
    feed->search = NULL;
    return FEED_IDLE;
}

enum feed_result change_feed_open(struct change_feed *feed, const struct kv *kv,
                                  const struct feed_position *from)
{
    enum feed_result result = feed_search(feed, kv, from->revision);
    enum history_verdict verdict = HISTORY_UNKNOWN;
    struct feed_position *at = &feed->at;

    if (result != FEED_IDLE)
        return result;
    if (from->digest != 0)
        verdict = history_compare(kv, feed->total, from->compacted, from->digest);
    if (verdict == HISTORY_OTHER)
        return FEED_FOREIGN;
    at->compacted = feed->next_compacted = kv_compacted(kv);
    at->is_late = at->revision < kv_revision(kv);
    feed->kv = kv;
    feed->is_proven = verdict == HISTORY_SAME;
    feed->next_total = feed->total;
    feed->opened_at = kv_revision(kv);
    feed->portion_bytes = PORTION_BYTES;
    return feed_copy_users_and_leases(feed) ? FEED_IDLE : FEED_NO_ROOM;
}

static void feed_end_walk(struct change_feed *feed)
{
    if (feed->is_walking)
        kv_unpin(feed->kv);
    feed->is_walking = feed->is_ready = false;
}

void change_feed_close(struct change_feed *feed)
{
    feed_end_walk(feed);
    history_search_free(feed->search);
    byte_buffer_release(&feed->notes);
    *feed = (struct change_feed){0};
}

/* ---- filling ---- */

/* Appends the next change of a key. A change from before the feed was opened may name a lease that
 * the receiver does not know, so an entry for that lease follows it. */
static bool feed_give_change(struct change_feed *feed, struct byte_buffer *out)
{
    uint8_t entry[LEASE_ENTRY_BYTES_MAX];
    struct kv_change change, next;
    struct kv_lease lease;
    struct kv_walk ahead;
    bool has_next;

    if (!kv_walk_next(&feed->walk, &change))
        return false;
    feed->next_total += history_change_sum(&feed->walk);
    feed_add_change(out, &change);
    if (feed->at.is_late && change.pair.lease != 0 && kv_lease(feed->kv, change.pair.lease, &lease))
        byte_buffer_append(out, entry, feed_write_lease(feed->kv, lease.id, entry));
    ahead = feed->walk;
    has_next = kv_walk_next_head(&ahead, &next);
    feed->is_inside = has_next && next.pair.mod_revision == change.pair.mod_revision;
    if (!feed->is_inside) {
        feed->at.revision = change.pair.mod_revision;
        feed->total = feed->next_total;
    }
    if (!has_next)
        feed_end_walk(feed);
    return true;
}

static enum feed_result feed_begin_walk(struct change_feed *feed)
{
    if (!feed->is_walking && feed->at.revision < kv_revision(feed->kv)) {
        if (feed->at.revision < kv_compacted(feed->kv))
            return FEED_COMPACTED;
        (void)kv_walk_init(&feed->walk, feed->kv, 0);
        kv_pin(feed->kv);
        feed->is_walking = true;
    }
    if (feed->is_walking && !feed->is_ready) {
        if (!kv_walk_is_ready(&feed->walk))
            return FEED_MORE;
        kv_walk_seek(&feed->walk, feed->at.revision + 1);
        feed->is_ready = true;
    }
    return FEED_IDLE;
}

/* Advances the compacted revision in the feed's position. A feed that lags reports a compaction
 * only once it has sent all changes that came before that compaction. Otherwise a restore to one of
 * these changes would lack history that the store still had then.
 *
 * While one compaction waits to be reported, later ones do not replace it. Otherwise a feed that
 * always lags would never report any. */
static void feed_follow_compaction(struct change_feed *feed)
{
    struct feed_position *at = &feed->at;

    if (feed->next_compacted == at->compacted || at->revision == kv_revision(feed->kv)) {
        feed->next_compacted = kv_compacted(feed->kv);
        feed->next_compacted_at = kv_revision(feed->kv);
    }
    if (at->revision >= feed->next_compacted_at)
        at->compacted = feed->next_compacted;
}

/* Each call yields one portion of entries. A portion ends between two revisions, unless a revision
 * is too large for that. A portion never mixes changes from before the feed was opened with later
 * changes. */
enum feed_result change_feed_fill(struct change_feed *feed, struct byte_buffer *out)
{
    enum feed_result result = feed->notes.failed ? FEED_NO_ROOM : feed_begin_walk(feed);

    if (result != FEED_IDLE)
        return result;
    feed->at.is_late = feed->at.revision < feed->opened_at;
    while (out->size < 2 * feed->portion_bytes && !out->failed) {
        if (!feed->is_inside) {
            if (out->size >= feed->portion_bytes ||
                (feed->at.is_late && feed->at.revision == feed->opened_at))
                break;
            if (feed_give_note(feed, out))
                continue;
            if (!feed->is_walking)
                break;
        }
        if (!feed_give_change(feed, out))
            return FEED_COMPACTED;
    }
    feed->at.is_whole = !feed->is_inside && (feed->at.is_late || feed->copy_left == 0);
    feed_follow_compaction(feed);
    feed->at.digest = history_digest(feed->kv, feed->total, feed->at.compacted);
    if (out->failed)
        return FEED_NO_ROOM;
    return feed->at.revision < kv_revision(feed->kv) || feed->notes.size > 0 ? FEED_MORE
                                                                             : FEED_IDLE;
}

/* ---- replaying ---- */

/* This section parses the entries of change_feed.h, and replays them on a store. Keys are
 * attached to their leases only at the end. */

static bool entry_read_lease(struct reader *reader, struct feed_entry *entry)
{
    uint64_t granted = 0, remaining = 0;

    entry->lease.id = (int64_t)read_u64(reader);
    if (entry->kind == FEED_LEASE) {
        granted = read_varint(reader);
        remaining = read_varint(reader);
    }
    entry->lease.granted = (int64_t)granted;
    entry->lease.remaining = (int64_t)remaining;
    return !reader->failed && entry->lease.id != 0 && granted <= (uint64_t)KV_LEASE_SECONDS_MAX &&
           remaining <= (uint64_t)KV_LEASE_SECONDS_MAX;
}

static bool entry_read_auth(struct reader *reader, struct feed_entry *entry)
{
    struct kv_bytes bytes = read_sized_bytes(reader);
    struct command command;

    if (reader->failed || !command_decode(bytes.data, bytes.size, &command) ||
        command.op != COMMAND_AUTH)
        return false;
    entry->auth = command.u.auth;
    return true;
}

bool feed_entry_read(struct reader *reader, struct feed_entry *ret_entry)
{
    unsigned kind = read_u8(reader);

    if (kind < FEED_KEY || kind > FEED_AUTH)
        return false;
    ret_entry->kind = (enum feed_kind)kind;
    if (kind == FEED_KEY)
        return kv_change_read(reader, &ret_entry->change);
    if (kind == FEED_LEASE || kind == FEED_ENDED)
        return entry_read_lease(reader, ret_entry);
    if (kind == FEED_USER)
        return snapshot_auth_read(reader, SNAPSHOT_NUMBER_MAX, &ret_entry->auth,
                                  &ret_entry->number);
    if (kind == FEED_AUTH)
        return entry_read_auth(reader, ret_entry);
    ret_entry->number = read_varint(reader);
    return !reader->failed && ret_entry->number >= 1 && ret_entry->number < SNAPSHOT_NUMBER_MAX / 2;
}

void change_replay_begin(struct change_replay *replay, struct kv *kv, int64_t until)
{
    *replay = (struct change_replay){
        .kv = kv, .base = kv->revision, .until = until, .compacted = -1};
    leases_release(&kv->leases);
    kv->alarm_count = 0;
}

static const char *replay_change(struct change_replay *replay, struct kv_change change)
{
    int64_t revision = change.pair.mod_revision;
    struct kv *kv = replay->kv;

    replay->is_done = revision > replay->until;
    if (replay->is_done || (revision <= replay->base && kv->revision == replay->base))
        return NULL;
    if (change.sub == 0 ? revision != kv->revision + 1
                        : revision != kv->revision || change.sub != replay->next_sub)
        return "a change is missing, or comes twice";
    kv->revision = revision;
    replay->next_sub = change.sub + 1;
    if (replay->drops_values)
        change.pair.value.size = 0;
    return kv_build_change(kv, &change);
}

static const char *replay_entry(struct change_replay *replay, const struct feed_entry *entry)
{
    static const char CONTRADICTION[] = "the users and roles contradict each other";
    struct kv *kv = replay->kv;
    struct lease *lease;

    switch (entry->kind) {
    case FEED_KEY:
        return replay_change(replay, entry->change);
    case FEED_LEASE:
    case FEED_ENDED:
        lease = leases_find(&kv->leases, entry->lease.id);
        if (lease != NULL)
            leases_remove(&kv->leases, lease);
        if (entry->kind == FEED_LEASE && kv_build_lease(kv, entry->lease.id, entry->lease.granted))
            kv_build_remaining(kv, entry->lease.id, entry->lease.remaining);
        return NULL;
    case FEED_RESET:
        leases_release(&kv->leases);
        accounts_release(&kv->accounts);
        accounts_init(&kv->accounts, &kv->allocator);
        kv->accounts.revision = entry->number;
        replay->has_reset = true;
        return NULL;
    case FEED_USER:
        return entry->number <= kv->accounts.revision && kv->accounts.revision > 1 &&
                       kv_build_auth(kv, &entry->auth, entry->number) == KV_OK
                   ? NULL
                   : CONTRADICTION;
    case FEED_AUTH:
        break;
    }
    return accounts_change(&kv->accounts, &entry->auth) == KV_OK ? NULL : CONTRADICTION;
}

const char *change_replay_add(struct change_replay *replay, struct kv_bytes entries,
                              int64_t compacted, bool is_late)
{
    const char *fault = NULL;
    struct feed_entry entry;
    struct reader reader;

    if (entries.size > 0) {
        reader_init(&reader, entries.data, entries.size);
        while (fault == NULL && !replay->is_done && reader_left(&reader) > 0)
            fault = feed_entry_read(&reader, &entry) ? replay_entry(replay, &entry)
                                                     : "an entry cannot be read";
    }
    /* Ignore `compacted` if the changes are from before the feed was opened (is_late). It is then
     * the store's compacted revision at the opening, which the feed reports because the digest of
     * the history (history_digest.h) depends on it. But that compaction may have happened after
     * these changes. */
    if (!replay->is_done && !is_late && compacted > replay->compacted &&
        compacted <= replay->kv->revision)
        replay->compacted = compacted;
    return fault;
}

const char *change_replay_end(struct change_replay *replay, uint64_t *ret_stand_ins)
{
    struct kv *kv = replay->kv;

    if (kv->revision != replay->until || !replay->has_reset)
        return "the changes do not lead to this revision";
    *ret_stand_ins = kv_build_attach_leases(kv, REPLAY_STAND_IN_SECONDS);
    change_replay_compact(kv, replay->compacted);
    return NULL;
}

void change_replay_compact(struct kv *kv, int64_t revision)
{
    (void)kv_compact(kv, revision);
}
