/* SPDX-License-Identifier: MIT */
/* snapshot_hash.c -- computes etcd's HashKV from a snapshot of etcd; see mover_inside.h and
 * etcd_hash.h.
 *
 * A snapshot is used because a member of etcd takes no writes while it computes the hash itself.
 * While it sends a snapshot, it does take them.
 *
 * Below the compacted revision, the hash includes a change only if it is the last one of its
 * key. So the snapshot is read twice: first to find these changes, and then to hash.
 */
#include <decree/error.h>

#include "array.h"
#include "checksum.h"
#include "crc32c.h"
#include "etcd_database.h"
#include "etcd_history.h"
#include "kv_walk.h"
#include "mover_inside.h"

/* Each time the mover has read this many bytes of the snapshot, it checks that its attempt is still
 * current, and publishes its progress. */
#define NOTE_BYTES ((uint64_t)1 << 20)

struct sighting {
    uint64_t key_sum;
    /* This is twice the change's index in the snapshot, plus 1 if it is a deletion. */
    uint64_t place;
};

struct snapshot_hashing {
    struct mover *mover;
    struct bolt_file file;
    struct etcd_database database;
    struct sighting *sightings;
    size_t count, capacity;
    uint8_t *is_current; /* a bitmap with one bit for each change */
    uint64_t place, noted_bytes;
    /* `keyless` is the revision of the change without a key that `etcdutl snapshot restore
     * --bump-revision` leaves in etcd's history, or 0. It becomes 0 once the hash has passed that
     * revision. */
    int64_t compacted, keyless;
    struct crc32c crc;
};

static int read_noting(void *context, uint64_t at, uint8_t *data, size_t size)
{
    struct snapshot_hashing *hashing = context;
    struct mover *mover = hashing->mover;

    mover->progress.done_bytes += mover->progress.done_bytes + size <= mover->progress.total_bytes
                                      ? size
                                      : 0;
    hashing->noted_bytes += size;
    if (hashing->noted_bytes >= NOTE_BYTES) {
        hashing->noted_bytes = 0;
        if (!mover_is_current(mover) || !mover_note(mover, mover->progress.activity))
            return DECREE_CLOSED;
    }
    return hashing->file.read(hashing->file.context, at, data, size);
}

static bool walk_snapshot(struct snapshot_hashing *hashing,
                          int (*take)(void *context, const struct kv_change *change))
{
    const struct etcd_database_options options = {
        .skips_users = true, .take = take, .take_context = hashing};
    struct kv *rest = kv_new(NULL);
    int error = DECREE_NOMEM;

    hashing->mover->progress.done_bytes = 0;
    if (rest != NULL)
        error = etcd_database_read((struct bolt_file){hashing, hashing->file.size, read_noting},
                                   &options, &hashing->database, rest);
    if (error == 0 && hashing->is_current == NULL) {
        hashing->compacted = hashing->database.compacted;
        hashing->keyless = kv_keyless(rest);
    }
    kv_free(rest);
    if (error == 0 || error == DECREE_CLOSED)
        return error == 0;
    return mover_fail(hashing->mover, MOVER_TRIES_AGAIN,
                      "decree cannot hash etcd's snapshot: %s %s", decree_error_text(error),
                      hashing->database.reason);
}

static int note_change(void *context, const struct kv_change *change)
{
    struct snapshot_hashing *hashing = context;

    if (!ARRAY_RESERVE(hashing->sightings, hashing->capacity, hashing->count + 1, 1024))
        return DECREE_NOMEM;
    hashing->sightings[hashing->count] = (struct sighting){
        checksum(change->pair.key.data, change->pair.key.size, 0),
        2 * (uint64_t)hashing->count + change->deleted};
    hashing->count++;
    return 0;
}

static int sighting_order(const void *one, const void *other)
{
    const struct sighting *first = one, *second = other;

    if (first->key_sum != second->key_sum)
        return first->key_sum < second->key_sum ? -1 : 1;
    return (first->place > second->place) - (first->place < second->place);
}

/* Marks the last change of each key that exists, and returns the number of these keys. Keys are
 * told apart by their checksums. A collision could only make equal stores look different. */
static size_t mark_current(struct snapshot_hashing *hashing)
{
    size_t keys = 0;

    if (hashing->count > 1)
        qsort(hashing->sightings, hashing->count, sizeof(hashing->sightings[0]), sighting_order);
    for (size_t i = 0; i < hashing->count; i++) {
        uint64_t place = hashing->sightings[i].place;

        if (place % 2 != 0 || (i + 1 < hashing->count &&
                               hashing->sightings[i + 1].key_sum == hashing->sightings[i].key_sum))
            continue;
        hashing->is_current[place / 2 / 8] |= (uint8_t)(1u << place / 2 % 8);
        keys++;
    }
    return keys;
}

static void hash_entry(struct snapshot_hashing *hashing, const struct kv_change *change)
{
    struct etcd_entry entry;

    etcd_entry_init(&entry, change);
    for (size_t i = 0; i < ETCD_ENTRY_PARTS; i++)
        if (entry.parts[i].size > 0)
            crc32c_add(&hashing->crc, entry.parts[i].data, entry.parts[i].size);
}

static void hash_keyless_before(struct snapshot_hashing *hashing, int64_t revision)
{
    if (hashing->keyless == 0 || hashing->keyless > revision)
        return;
    if (hashing->keyless < revision)
        hash_entry(hashing, &(struct kv_change){.pair.mod_revision = hashing->keyless});
    hashing->keyless = 0;
}

static int hash_change(void *context, const struct kv_change *change)
{
    struct snapshot_hashing *hashing = context;
    uint64_t place = hashing->place++;

    if (place >= hashing->count)
        return DECREE_CORRUPT;
    hash_keyless_before(hashing, change->pair.mod_revision);
    if (change->pair.mod_revision > hashing->compacted ||
        (hashing->is_current[place / 8] >> place % 8 & 1) != 0)
        hash_entry(hashing, change);
    return 0;
}

/* Computes the hash from the snapshot's file. If the snapshot is compacted and has no keys, etcd is
 * asked for the hash instead. In that case HashKV follows another rule (etcd_hash.h), which this
 * file does not implement. */
static bool hash_file(struct snapshot_hashing *hashing, struct store_hash *ret_hash)
{
    if (!walk_snapshot(hashing, note_change))
        return false;
    hashing->is_current = calloc(hashing->count / 8 + 1, 1);
    if (hashing->is_current == NULL)
        return mover_fail_memory(hashing->mover);
    if (mark_current(hashing) == 0 && hashing->keyless == 0 && hashing->compacted > 0)
        return mover_hash_etcd(hashing->mover, ret_hash);
    crc32c_init(&hashing->crc);
    crc32c_add(&hashing->crc, (const uint8_t *)"key", 3);
    if (!walk_snapshot(hashing, hash_change))
        return false;
    hash_keyless_before(hashing, INT64_MAX);
    *ret_hash = (struct store_hash){hashing->database.revision, hashing->compacted,
                                    hashing->crc.sum};
    return true;
}

bool snapshot_hash_file(struct mover *mover, struct bolt_file file, struct store_hash *ret_hash)
{
    struct snapshot_hashing hashing = {.mover = mover, .file = file};
    bool is_done = hash_file(&hashing, ret_hash);

    free(hashing.sightings);
    free(hashing.is_current);
    return is_done;
}
