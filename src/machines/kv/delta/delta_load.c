/* SPDX-License-Identifier: MIT */
/* delta_load.c -- receives a delta (delta.h). It assembles the bytes into chunks, and appends their
 * records to the store. */
#include "byte_buffer.h"

#include "delta_inside.h"
#include "kv_extension.h"
#include "snapshot_format.h"

/* ---- the switch ----
 *
 * Puts the checked records of a delta into the index, and then makes the new
 * state visible.
 *
 * Readers must see the keys of the old leases until the switch ends. So each new lease at first
 * shares its set of keys with the old lease of the same id. The set is copied when a record of
 * the delta changes it.
 */

struct delta_switch {
    /* The store that the delta leads to, without its records. After the switch to that state, this
     * holds what is left of the old state. */
    struct kv *rest;
    struct delta_walk walk;
    bool has_begun;
};

#define SWAP(type, a, b)  \
    do {                  \
        type other = (a); \
        (a) = (b);        \
        (b) = other;      \
    } while (0)

/* ---- leases ---- */

static bool leases_share_keys(const struct lease *lease, const struct lease *other)
{
    return other != NULL && lease->keys.blocks != NULL && lease->keys.blocks == other->keys.blocks;
}

/* Begins the switch from `kv` to the new state `rest`. Both stores share one heap, so `kv` can
 * count the memory of the new leases, users and members as its own. */
static void switch_begin(struct kv *kv, struct kv *rest)
{
    size_t empty_bytes = sizeof(*rest) + kv_extension_state_bytes();
    struct lease *lease, *old;

    kv->allocator.bytes += rest->allocator.bytes - empty_bytes;
    rest->allocator.bytes = empty_bytes;
    rest->leases.allocator = rest->accounts.allocator = rest->members.allocator = &kv->allocator;
    for (size_t at = 0; (lease = leases_next(&rest->leases, &at)) != NULL;)
        if ((old = leases_find(&kv->leases, lease->by_id.id)) != NULL)
            lease->keys = old->keys;
    kv->shown.is_switching = true;
}

/* Returns the lease's own keys in the new state, and copies them first if they are still shared.
 * Returns NULL if the new state does not have the lease. */
static struct lease_keys *switch_keys_of(struct kv *kv, struct kv *rest, int64_t id)
{
    struct lease *lease = id == 0 ? NULL : leases_find(&rest->leases, id);
    const struct lease *old = lease == NULL ? NULL : leases_find(&kv->leases, id);
    struct lease_keys_place place = {0};
    struct kv_bytes key;

    if (lease == NULL)
        return NULL;
    if (!leases_share_keys(lease, old))
        return &lease->keys;
    lease->keys = (struct lease_keys){0};
    while (lease_keys_next(&old->keys, &place, &key))
        (void)lease_keys_append(&lease->keys, &kv->allocator, key);
    return &lease->keys;
}

/* ---- records ---- */

static void switch_index_record(struct kv *kv, struct kv *rest, const struct delta_walk *walk)
{
    const struct record *record = &walk->record;
    struct record before = {.lease = 0};
    struct index_cursor cursor;
    struct lease_keys *keys;
    bool was_alive = true;

    if (index_seek(&kv->index, record->key, &cursor)) {
        struct key_index *key_index = index_at(&kv->index, &cursor);

        was_alive = key_index_alive(*key_index);
        if (was_alive)
            store_read_head(&kv->store, key_index_last(*key_index), &before);
        key_index_append(key_index, &kv->allocator, walk->place, record->tombstone);
    } else {
        index_insert(&kv->index, &cursor, record->key, key_index_make(walk->place));
        if (record->tombstone) {
            index_find(&kv->index, record->key, &cursor);
            key_index_bury(index_at(&kv->index, &cursor));
        }
    }
    if (was_alive && record->tombstone)
        index_died(&kv->index, &cursor);
    if (!was_alive && !record->tombstone)
        index_revived(&kv->index, &cursor);
    if (before.lease == record->lease)
        return;
    if ((keys = switch_keys_of(kv, rest, before.lease)) != NULL)
        (void)lease_keys_remove(keys, &kv->allocator, record->key);
    if ((keys = switch_keys_of(kv, rest, record->lease)) != NULL)
        lease_keys_add(keys, &kv->allocator, record->key);
}

/* ---- the end ---- */

static void switch_end(struct kv *kv, struct kv *rest)
{
    struct lease *old;

    for (size_t at = 0; (old = leases_next(&kv->leases, &at)) != NULL;)
        if (leases_share_keys(old, leases_find(&rest->leases, old->by_id.id)))
            old->keys = (struct lease_keys){0};
    leases_finish_walks(&kv->leases);
    SWAP(struct leases, kv->leases, rest->leases);
    SWAP(struct accounts, kv->accounts, rest->accounts);
    SWAP(struct members, kv->members, rest->members);
    allocator_free(&kv->allocator, kv->alarms, kv->alarm_capacity * sizeof(kv->alarms[0]));
    kv->alarms = rest->alarms;
    kv->alarm_count = rest->alarm_count;
    kv->alarm_capacity = rest->alarm_capacity;
    rest->alarms = NULL;
    kv->lease_stamp = rest->lease_stamp;
    kv->leases_begun = rest->leases_begun;
    kv->keyless = rest->keyless;
    kv->leapt_from = rest->leapt_from;
    kv->revision = rest->revision;
    kv->compacted = kv->loose_until = rest->compacted;
    /* Drop the compaction notes (struct compaction_note). They rely on the sum of all records
     * that the store has ever had, and that sum lacks the records that the delta has left out. */
    kv->note_count = 0;
    kv_forget(kv);
    kv->shown = (struct kv_shown){.end = 0};
}

/* Does a slice of the switch to the new state. Returns true if there is more to do. */
static bool delta_switch_some(struct delta_switch *state, struct kv *kv)
{
    if (!state->has_begun)
        switch_begin(kv, state->rest);
    state->has_begun = true;
    for (uint32_t i = 0; i < kv->keys_per_step; i++) {
        if (!delta_walk_next(&state->walk, kv, INT64_MAX)) {
            switch_end(kv, state->rest);
            return false;
        }
        switch_index_record(kv, state->rest, &state->walk);
    }
    return true;
}

/* ---- the loader ---- */

#define CONTENTS_MAX (2ull * COMMAND_BYTES_MAX)
#define NO_MEMORY "out of memory"
#define NO_SENSE "a chunk makes no sense"

enum loader_phase {
    LOADER_READS_REST = 1,
    LOADER_SUMS, /* adds up the checksums of the store's own records */
    LOADER_READS_KEPT,
    LOADER_READS_RECORDS,
    LOADER_HAS_END,
    LOADER_HAS_SWITCHED
};

struct delta_loader {
    struct kv *kv;
    enum loader_phase phase;
    const char *fault;
    struct snapshot_loader *rest_loader;
    struct delta_switch next;

    struct byte_buffer chunk; /* the chunk that is being received, with its head */
    struct reader contents;   /* the part of a complete chunk that is not taken yet */
    enum delta_kind kind;     /* that chunk's kind; 0 while it is incomplete */

    struct delta_sum sum; /* the checksum of the store's own records that survive the delta */
    struct delta_walk walk;
    /* The current run from the sender's list of kept records. If its count is 0, the next run must
     * be read. */
    struct delta_run run;
    /* The last revision of the previous run in the sender's list of kept records. Once the delta's
     * records arrive, it is the revision of the previous record. */
    struct revision last;
    uint32_t first_slab; /* the first slab of the new records */
    uint64_t tombstones_sum;
};

struct delta_loader *delta_loader_new(struct kv *kv)
{
    struct delta_loader *loader = calloc(1, sizeof(*loader));
    const struct kv_options options = {.context = kv->allocator.context,
                                       .resize = kv->allocator.resize,
                                       .out_of_memory = kv->allocator.out_of_memory,
                                       .seed = kv->leases.table.seed};

    if (loader == NULL || (loader->rest_loader = snapshot_loader_new(&options)) == NULL) {
        free(loader);
        return NULL;
    }
    loader->kv = kv;
    loader->phase = LOADER_READS_REST;
    kv_pin(kv);
    return loader;
}

void delta_loader_free(struct delta_loader *loader)
{
    if (loader == NULL)
        return;
    while (loader->next.has_begun && delta_loader_switch(loader)) {}
    if (loader->kv->shown.end != 0)
        store_truncate(&loader->kv->store, loader->first_slab);
    loader->kv->shown = (struct kv_shown){.end = 0};
    kv_unpin(loader->kv);
    snapshot_loader_free(loader->rest_loader);
    kv_free(loader->next.rest);
    byte_buffer_release(&loader->chunk);
    free(loader);
}

const char *delta_loader_fault(const struct delta_loader *loader)
{
    return loader->fault;
}

static bool loader_has_list(const struct delta_loader *loader)
{
    return loader->next.rest->compacted > loader->kv->revision;
}

/* Returns the sum of the checksums of all records that the delta has appended to the store. */
static uint64_t loader_added_sum(const struct delta_loader *loader)
{
    const struct store *store = &loader->kv->store;
    uint64_t sum = 0;

    for (uint32_t i = loader->first_slab; i < store->slab_count; i++)
        sum += store->slabs[i].sum;
    return sum;
}

/* ---- the rest ---- */

static void loader_add_rest(struct delta_loader *loader)
{
    size_t size = reader_left(&loader->contents);
    uint64_t offset;

    if (snapshot_loader_add(loader->rest_loader, read_bytes(&loader->contents, size), size) !=
        SNAPSHOT_OK)
        loader->fault = snapshot_loader_reason(loader->rest_loader, &offset);
}

static void loader_end_rest(struct delta_loader *loader)
{
    const struct kv *kv = loader->kv, *rest;
    uint64_t offset;

    if (snapshot_loader_finish(loader->rest_loader, &loader->next.rest) != SNAPSHOT_OK) {
        loader->fault = snapshot_loader_reason(loader->rest_loader, &offset);
        return;
    }
    rest = loader->next.rest;
    if (rest->store.slab_count > 0 || rest->revision < kv->revision ||
        rest->compacted < kv->compacted) {
        loader->fault = "it is no later state of this store";
        return;
    }
    delta_sum_init(&loader->sum, kv, loader_has_list(loader) ? kv->compacted : rest->compacted);
    loader->phase = LOADER_SUMS;
}

/* Seals the store's last slab, and hides all later records from readers. From now on only the
 * loader adds records. The store itself has none left to add, because it wrote the pending
 * tombstones of large deletions before its records were summed. */
static void loader_begin_adding(struct delta_loader *loader)
{
    struct kv *kv = loader->kv;

    store_seal(&kv->store);
    loader->first_slab = kv->store.slab_count;
    loader->next.walk.next = (uint64_t)loader->first_slab << 32;
    kv->shown = (struct kv_shown){.end = loader->next.walk.next,
                                  .keys = kv->index.alive,
                                  .changes = kv->store.record_count,
                                  .record_bytes = kv->store.record_bytes};
    assert(kv->shown.end != 0);
    loader->phase = LOADER_READS_KEPT;
}

/* ---- the records that remain ---- */

static void loader_read_run(struct delta_loader *loader)
{
    uint64_t step = read_varint(&loader->contents), sub = 0, count = 2;
    uint64_t room = (uint64_t)(loader->kv->revision - loader->last.main);

    if ((step & 1) != 0) {
        sub = read_varint(&loader->contents);
        count = read_varint(&loader->contents);
    }
    if (loader->contents.failed || step >> 1 > room || count < 2 ||
        (sub | count) >= (uint64_t)SNAPSHOT_NUMBER_MAX || !loader_has_list(loader)) {
        loader->fault = NO_SENSE;
        return;
    }
    loader->run = (struct delta_run){
        {loader->last.main + (int64_t)(step >> 1), (int64_t)sub}, count >> 1, (count & 1) != 0};
    loader->last = delta_run_last(&loader->run);
    if (loader->last.main > loader->kv->revision)
        loader->fault = NO_SENSE;
}

/* Drops one of the store's records that the sender has removed by compaction. If the record is a
 * key's current put, the key must have been deleted, so it gets a tombstone.
 *
 * No tombstone is added if the sender has compacted only up to this store's next revision. The
 * delta itself then still contains all tombstones.
 */
static void loader_drop_record(struct delta_loader *loader)
{
    struct kv *kv = loader->kv;
    const struct delta_walk *walk = &loader->walk;
    struct record tombstone = {
        .revision = {kv->revision + 1, 0}, .key = walk->record.key, .tombstone = true};
    struct index_cursor cursor;

    if (!kv_is_needed(kv, tombstone.key, walk->place, kv->compacted))
        return;
    index_find(&kv->index, tombstone.key, &cursor);
    if (!walk->record.tombstone && key_index_last(*index_at(&kv->index, &cursor)) == walk->place &&
        loader->next.rest->compacted > tombstone.revision.main)
        (void)store_append(&kv->store, &tombstone);
    loader->sum.sum -= store_record_sum(&kv->store, walk->place);
}

static bool run_has(const struct delta_run *run, struct revision revision)
{
    return revision_compare(revision, run->first) >= 0 &&
           (run->rises_in_sub ? revision.main == run->first.main : revision.sub == run->first.sub);
}

/* Compares the store's records with the sender's list of kept records, and drops those that are
 * not in it. Once the list has ended, all remaining records are dropped. Returns false if it
 * needs the next chunk, or has reached the last record. */
static bool loader_walk_some(struct delta_loader *loader, bool has_list_ended)
{
    struct delta_walk *walk = &loader->walk;

    for (uint32_t i = 0; i < loader->kv->keys_per_step && loader->fault == NULL; i++) {
        bool has_record;
        int order = -1;

        if (loader->run.count == 0 && !has_list_ended && reader_left(&loader->contents) == 0)
            return false;
        if (loader->run.count == 0 && !has_list_ended)
            loader_read_run(loader);
        has_record = loader->fault == NULL &&
                     delta_walk_next(walk, loader->kv, loader->kv->revision);
        if (!has_record && has_list_ended)
            return false;
        if (!has_list_ended)
            order = has_record ? revision_compare(walk->record.revision, loader->last) : 1;
        if (order > 0 && loader->fault == NULL)
            loader->fault = "this store lacks a record that it should have";
        else if (order <= 0 && (has_list_ended || walk->record.tombstone ||
                                !run_has(&loader->run, walk->record.revision)))
            loader_drop_record(loader);
        else if (order == 0)
            loader->run.count = 0;
    }
    return true;
}

/* ---- the new records ---- */

static void loader_add_records(struct delta_loader *loader)
{
    struct reader *contents = &loader->contents;
    struct record record;

    for (uint32_t i = 0; i < loader->kv->keys_per_step && reader_left(contents) > 0; i++) {
        const uint8_t *next = kv_record_check(contents->at, contents->end, &record);

        if (next == NULL || revision_compare(record.revision, loader->last) <= 0 ||
            record.revision.main > loader->next.rest->revision) {
            loader->fault = "a record makes no sense";
            return;
        }
        loader->last = record.revision;
        (void)store_append(&loader->kv->store, &record);
        contents->at = next;
    }
}

static void loader_take_end(struct delta_loader *loader)
{
    uint64_t sum = read_u64(&loader->contents);

    loader->phase = LOADER_HAS_END;
    if (!reader_done(&loader->contents))
        loader->fault = NO_SENSE;
    else if (sum != loader->sum.sum + loader_added_sum(loader) - loader->tombstones_sum)
        loader->fault = "the records would differ from the sender's";
}

/* ---- chunks ---- */

static void loader_work_on_list(struct delta_loader *loader)
{
    if (loader->kind == DELTA_KEPT) {
        if (!loader_walk_some(loader, false))
            loader->kind = 0;
    } else if (!loader_has_list(loader) || !loader_walk_some(loader, true)) {
        /* The tombstones get slabs of their own, which can be freed as a whole. */
        store_seal(&loader->kv->store);
        loader->tombstones_sum = loader_added_sum(loader);
        loader->last = (struct revision){loader->kv->revision, INT64_MAX};
        loader->phase = LOADER_READS_RECORDS;
    }
}

/* Does a slice of work for a complete chunk. If the chunk begins a new phase, the earlier phases
 * are finished first. */
static void loader_work(struct delta_loader *loader)
{
    enum delta_kind kind = loader->kind;

    if (loader->phase == LOADER_READS_REST && kind != DELTA_REST) {
        loader_end_rest(loader);
    } else if (loader->phase == LOADER_SUMS) {
        if (!delta_sum_some(&loader->sum, loader->kv))
            loader_begin_adding(loader);
    } else if (loader->phase == LOADER_READS_KEPT && kind != DELTA_REST) {
        loader_work_on_list(loader);
    } else {
        if (loader->phase == LOADER_READS_REST)
            loader_add_rest(loader);
        else if (loader->phase == LOADER_READS_RECORDS && kind == DELTA_RECORDS)
            loader_add_records(loader);
        else if (loader->phase == LOADER_READS_RECORDS && kind == DELTA_END)
            loader_take_end(loader);
        else
            loader->fault = NO_SENSE;
        loader->kind = reader_left(&loader->contents) > 0 ? kind : 0;
    }
    if (loader->kind == 0)
        byte_buffer_reset(&loader->chunk, 4 * DELTA_CHUNK_BYTES);
    kv_move_slab(loader->kv);
}

/* Adds bytes to the current chunk, and returns how many it took. The buffer grows only as bytes
 * arrive. */
static size_t loader_gather(struct delta_loader *loader, const uint8_t *data, size_t size)
{
    struct byte_buffer *chunk = &loader->chunk;
    size_t wanted = DELTA_HEAD_BYTES;
    uint8_t kind = 0;

    if (chunk->size >= DELTA_HEAD_BYTES) {
        struct reader head;
        uint32_t bytes;

        reader_init(&head, chunk->data, DELTA_HEAD_BYTES);
        kind = read_u8(&head);
        bytes = read_u32(&head);
        if (kind < DELTA_REST || kind > DELTA_END || bytes == 0 || bytes > CONTENTS_MAX) {
            loader->fault = NO_SENSE;
            return 0;
        }
        wanted += bytes;
    }
    size = size < wanted - chunk->size ? size : wanted - chunk->size;
    byte_buffer_append(chunk, data, size);
    if (chunk->failed) {
        loader->fault = NO_MEMORY;
    } else if (chunk->size == wanted && kind != 0) {
        loader->kind = (enum delta_kind)kind;
        reader_init(&loader->contents, chunk->data + DELTA_HEAD_BYTES, wanted - DELTA_HEAD_BYTES);
    }
    return size;
}

size_t delta_loader_add(struct delta_loader *loader, const uint8_t *data, size_t size)
{
    size_t taken = 0;

    while (loader->fault == NULL && taken < size) {
        if (loader->kind == 0) {
            taken += loader_gather(loader, data + taken, size - taken);
            continue;
        }
        loader_work(loader);
        if (loader->kind != 0)
            break;
    }
    return taken;
}

bool delta_loader_check(struct delta_loader *loader)
{
    if (loader->fault == NULL && loader->kind != 0)
        loader_work(loader);
    else if (loader->fault == NULL && (loader->phase != LOADER_HAS_END || loader->chunk.size > 0))
        loader->fault = "it does not end with its end";
    else
        return false;
    return loader->fault == NULL;
}

bool delta_loader_switch(struct delta_loader *loader)
{
    assert(loader->fault == NULL && loader->phase >= LOADER_HAS_END);
    if (loader->phase == LOADER_HAS_END && !delta_switch_some(&loader->next, loader->kv))
        loader->phase = LOADER_HAS_SWITCHED;
    return loader->phase == LOADER_HAS_END;
}
