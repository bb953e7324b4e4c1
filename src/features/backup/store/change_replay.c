/* SPDX-License-Identifier: MIT */
/* change_replay.c -- parses the entries of change_feed.h, and replays them on a store. Keys are
 * attached to their leases only at the end. */
#include "change_bytes.h"
#include "change_feed.h"
#include "kv_build.h"
#include "kv_inside.h"
#include "snapshot_format.h"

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
