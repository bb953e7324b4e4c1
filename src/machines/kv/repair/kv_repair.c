/* SPDX-License-Identifier: MIT */
/* kv_repair.c -- see kv_repair.h.
 *
 * A repair builds a new slab in memory, which later moves to a file like any other. The records that
 * other stores have sent are called offers. The source of each record of the new slab depends on the
 * state of its item in the old table (slab_file.h):
 *
 *     item and value are intact    the slab's own record
 *     only the value is damaged    the offer with the item's revision and sum
 *     the item is damaged          all offers whose revisions lie between the intact items on both sides
 *
 * The last case may give too many records, if the other store has compacted less than this one. If only
 * one item is damaged, the right offer is the one that makes the slab's sum come out right.
 */
#include "kv_repair.h"

#include "array.h"
#include "kv_inside.h"
#include "store_files.h"

/* A repairer collects at most this many bytes from other stores. */
#define OFFERED_BYTES_MAX ((size_t)1 << 30)

uint64_t kv_damaged_reads(const struct kv *kv)
{
    return slab_folder_damaged_reads(kv->store.folder);
}

/* The count of damaged reads also rises when the disk fails to read a mapped page.
 * folder->last_damaged describes only the last failed check. So if the count has risen since that
 * check, the latest cause is a read error. */
bool kv_is_unreadable(const struct kv *kv)
{
    const struct slab_folder *folder = kv->store.folder;
    struct kv_damage damage;

    if (kv->is_incomplete && kv_damage_next(kv, 0, &damage))
        return damage.read_error != 0;
    return folder != NULL && (folder->last_damaged.number != kv_damaged_reads(kv) ||
                              folder->last_damaged.read_error != 0);
}

bool kv_is_complete(const struct kv *kv)
{
    return !kv->is_incomplete;
}

bool kv_damage_next(const struct kv *kv, uint32_t from, struct kv_damage *ret_damage)
{
    for (uint32_t i = from; kv->store.damaged_slabs > 0 && i < kv->store.slab_count; i++) {
        const struct filed_slab *filed = kv->store.slabs[i].filed;

        if (filed != NULL && filed->damage != SLAB_UNDAMAGED) {
            *ret_damage = (struct kv_damage){i,
                                             filed->file->number,
                                             {filed->first, filed->last},
                                             filed->read_error,
                                             filed->file->size};
            return true;
        }
    }
    return false;
}

/* ---- giving ---- */

/* Reads the next record that is not known to be dead or damaged, without its value. *at is the
 * progress, and must be 0 for the first call. */
static bool next_whole(const struct slab *slab, uint32_t *at, struct slab_item *ret_item)
{
    const uint8_t *next;

    for (; slab->filed != NULL && *at < slab->record_count; ++*at) {
        if (!slab_bit(slab->filed->dead, *at) &&
            slab_table_read(&slab->filed->table, *at, ret_item)) {
            ++*at;
            return true;
        }
    }
    if (slab->bytes == NULL)
        return false;
    next = kv_record_check(slab->bytes + *at, slab->bytes + slab->used, &ret_item->record);
    if (next == NULL)
        return false;
    ret_item->head = (struct kv_bytes){slab->bytes + *at, (size_t)(next - slab->bytes) - *at};
    *at = (uint32_t)(next - slab->bytes);
    return true;
}

static void give_item(const struct store *store, const struct slab *slab,
                      const struct slab_item *item, struct byte_buffer *out)
{
    int result = slab->filed == NULL || slab_item_is_whole(item) ? 0
                 : slab->filed->read_error != 0
                     ? slab->filed->read_error
                     : slab_check_value(slab_folder_origin(store->folder, slab->filed), item);

    if (result != 0) {
        store_note_fault(store, slab, SLAB_BAD_VALUE, slab_errno(result));
        return;
    }
    byte_buffer_append(out, item->head.data, item->head.size);
    if (slab->filed != NULL && slab_item_is_apart(item))
        byte_buffer_append(out, item->record.value.data, item->record.value.size);
}

bool kv_repair_give(const struct kv *kv, struct revision_range *range, size_t bytes_max,
                    struct byte_buffer *out)
{
    const struct store *store = &kv->store;
    struct slab_item item;

    for (uint32_t number = store_slab_before(store, range->first.main);
         number < store->slab_count && store->slabs[number].first_revision <= range->last.main;
         number++) {
        for (uint32_t at = 0; next_whole(&store->slabs[number], &at, &item);) {
            struct revision revision = item.record.revision;

            if (revision_compare(revision, range->last) > 0)
                return false;
            if (revision_compare(revision, range->first) < 0)
                continue;
            give_item(store, &store->slabs[number], &item, out);
            range->first = (struct revision){revision.main, revision.sub + 1};
            if (out->size >= bytes_max)
                return true;
        }
    }
    return false;
}

/* ---- collecting ---- */

struct choice {                  /* a record for the new slab */
    struct kv_bytes head, value; /* the record's bytes; `head` may have all of them */
    struct revision revision;
    uint64_t sum;
    uint32_t name; /* its offset in the old slab, unless is_guess is set */
    /* This record came from another member's store, to replace a damaged entry of the slab's
     * table. */
    bool is_guess;
};

struct choices {
    struct choice *all;
    size_t count, capacity;
    bool failed;
};

struct kv_repairer {
    struct kv_damage damage;
    struct byte_buffer offered;
};

struct kv_repairer *kv_repairer_new(const struct kv_damage *damage)
{
    struct kv_repairer *repairer = calloc(1, sizeof(*repairer));

    if (repairer != NULL)
        repairer->damage = *damage;
    return repairer;
}

void kv_repairer_free(struct kv_repairer *repairer)
{
    if (repairer != NULL)
        byte_buffer_release(&repairer->offered);
    free(repairer);
}

bool kv_repairer_add(struct kv_repairer *repairer, const uint8_t *data, size_t size)
{
    if (size > OFFERED_BYTES_MAX - repairer->offered.size)
        return false;
    byte_buffer_append(&repairer->offered, data, size);
    return !repairer->offered.failed;
}

static void choices_add(struct choices *choices, const struct choice *choice)
{
    choices->failed |= !ARRAY_RESERVE(choices->all, choices->capacity, choices->count + 1, 64);
    if (!choices->failed)
        choices->all[choices->count++] = *choice;
}

/* Parses the bytes that other stores have sent, and adds their records to `offers` unless that
 * is NULL. Returns the number of bytes up to the end of the last complete record. */
static size_t repairer_read(const struct kv_repairer *repairer, struct choices *offers)
{
    const struct byte_buffer *bytes = &repairer->offered;
    struct record record;
    size_t at = 0;

    while (at < bytes->size) {
        const uint8_t *next = kv_record_check(bytes->data + at, bytes->data + bytes->size, &record);
        struct choice offer = {.head = {bytes->data + at, 0}, .is_guess = true};

        if (next == NULL)
            break;
        offer.head.size = (size_t)(next - offer.head.data);
        at += offer.head.size;
        if (offers == NULL)
            continue;
        offer.revision = record.revision;
        offer.sum = slab_record_sum(offer.head.data, offer.head.size, &record);
        choices_add(offers, &offer);
    }
    return at;
}

void kv_repairer_next_sender(struct kv_repairer *repairer)
{
    repairer->offered.size = repairer_read(repairer, NULL);
}

/* ---- choosing ---- */

struct chooser {
    struct choices offers, chosen;
    size_t next; /* the index of the next record in `offers` */
};

static int compare_offers(const void *a, const void *b)
{
    const struct choice *one = a, *other = b;
    int order = revision_compare(one->revision, other->revision);

    /* If several stores have sent the same revision, the last store's record comes first. */
    return order != 0 ? order : (one->head.data > other->head.data) ? -1 : 1;
}

/* Advances over the offers (the records from other stores) whose revisions are before `end`.
 * With `takes`, it also adds them to the chosen records, one for each revision. */
static void choose_before(struct chooser *chooser, struct revision end, bool takes)
{
    const struct choice *offers = chooser->offers.all;

    for (; chooser->next < chooser->offers.count &&
           revision_compare(offers[chooser->next].revision, end) < 0;
         chooser->next++)
        if (takes && (chooser->next == 0 || revision_compare(offers[chooser->next - 1].revision,
                                                             offers[chooser->next].revision) != 0))
            choices_add(&chooser->chosen, &offers[chooser->next]);
}

static void choose_item(struct chooser *chooser, const struct slab_item *item)
{
    struct choice choice = {item->head, {NULL, 0},  item->record.revision,
                            item->sum,  item->name, false};
    bool is_found = slab_item_is_whole(item);

    if (is_found && slab_item_is_apart(item))
        choice.value = item->record.value;
    for (size_t i = chooser->next;
         !is_found && i < chooser->offers.count &&
         revision_compare(chooser->offers.all[i].revision, choice.revision) == 0;
         i++) {
        choice.head = chooser->offers.all[i].head;
        is_found = chooser->offers.all[i].sum == item->sum;
    }
    chooser->chosen.failed |= !is_found;
    choices_add(&chooser->chosen, &choice);
}

static void choose_all(struct chooser *chooser, const struct filed_slab *filed)
{
    bool has_gap = false;
    struct slab_item item;

    choose_before(chooser, filed->first, false);
    for (uint32_t at = 0; at < filed->table.count; at++) {
        if (!slab_table_read(&filed->table, at, &item)) {
            has_gap |= !slab_bit(filed->dead, at);
            continue;
        }
        choose_before(chooser, item.record.revision, has_gap);
        if (!slab_bit(filed->dead, at))
            choose_item(chooser, &item);
        choose_before(chooser,
                      (struct revision){item.record.revision.main, item.record.revision.sub + 1},
                      false);
        has_gap = false;
    }
    choose_before(chooser, (struct revision){filed->last.main, filed->last.sub + 1}, has_gap);
}

/* Returns true if the chosen records match the slab's count and checksum. If the slab lacks
 * exactly one record and there are several guesses (is_guess) for it, this keeps only the guess
 * that makes the checksum match. */
static bool choices_settle(struct choices *chosen, const struct slab *slab)
{
    size_t live = slab->record_count - slab->wasted_count, known = 0, kept = 0;
    uint64_t sum = 0, lacking = slab->sum;

    for (size_t i = 0; i < chosen->count; i++) {
        sum += chosen->all[i].sum;
        lacking -= chosen->all[i].is_guess ? 0 : chosen->all[i].sum;
        known += !chosen->all[i].is_guess;
    }
    if (chosen->count == live || known + 1 != live)
        return chosen->count == live && sum == slab->sum;
    for (size_t i = 0; i < chosen->count; i++)
        if (!chosen->all[i].is_guess || chosen->all[i].sum == lacking)
            chosen->all[kept++] = chosen->all[i];
    chosen->count = kept;
    return kept == live;
}

/* ---- installing ---- */

/* Finds the index's entry for each chosen record, and stores its address in `marks`. The old
 * slab must still be in place, because the search reads keys from it. */
static void find_marks(struct kv *kv, uint32_t number, const struct choices *chosen,
                       uint64_t **marks)
{
    for (size_t i = 0; i < chosen->count; i++) {
        uint64_t position = (uint64_t)number << 32 | chosen->all[i].name;
        struct index_cursor cursor;

        index_find(&kv->index, kv_record_read_key(chosen->all[i].head.data), &cursor);
        marks[i] = key_index_find(index_at(&kv->index, &cursor), position);
        assert(marks[i] != NULL);
    }
}

/* Replaces the slab by a new one with the chosen records. The new slab keeps the old checksum,
 * so corruption during this copy is still detected later. */
static void install(struct kv *kv, uint32_t number, const struct choices *chosen, uint64_t **marks)
{
    struct store *store = &kv->store;
    const struct slab *old = &store->slabs[number];
    struct rewrite rewrite = {number, {.first_revision = old->first_revision, .sum = old->sum}};
    struct slab *slab = &rewrite.slab;

    for (size_t i = 0; i < chosen->count; i++)
        slab->size += (uint32_t)(chosen->all[i].head.size + chosen->all[i].value.size);
    slab->bytes = allocator_new(&kv->allocator, slab->size);
    for (size_t i = 0; i < chosen->count; i++) {
        const struct choice *choice = &chosen->all[i];

        if (marks != NULL)
            key_index_move(marks[i], (uint64_t)number << 32 | slab->used);
        memcpy(slab->bytes + slab->used, choice->head.data, choice->head.size);
        slab->used += (uint32_t)choice->head.size;
        if (choice->value.size > 0)
            memcpy(slab->bytes + slab->used, choice->value.data, choice->value.size);
        slab->used += (uint32_t)choice->value.size;
        slab->record_count++;
    }
    store->memory_bytes += slab->size;
    store->record_bytes += (uint64_t)slab->size - (old->used - old->waste);
    store_rewrite_end(store, &rewrite);
    store->folder->wants_list = true;
    kv->trim_begun = false;
    if (kv->scrub.slab == number)
        kv->scrub.walk = (struct slab_walk){.offset = 0};
}

static enum kv_repair_result repair_with(struct kv *kv, uint32_t number, struct choices *chosen)
{
    bool is_indexed = !kv->is_incomplete;
    uint64_t **marks = NULL;

    if (chosen->failed || !choices_settle(chosen, &kv->store.slabs[number]))
        return KV_REPAIR_LACKS;
    for (size_t i = 0; i < chosen->count && is_indexed; i++)
        if (chosen->all[i].is_guess)
            kv->store.rot = STORE_ROT_IN_FILE;
    if (kv->store.rot != NULL)
        return KV_REPAIR_WAITS;
    if (is_indexed) {
        marks = allocator_new(&kv->allocator, chosen->count * sizeof(*marks));
        find_marks(kv, number, chosen, marks);
    }
    slab_folder_report(kv->store.folder, SLAB_REPAIRED, kv->store.slabs[number].filed);
    install(kv, number, chosen, marks);
    allocator_free(&kv->allocator, marks, chosen->count * sizeof(*marks));
    return KV_REPAIRED;
}

/* The repair gives the slab's records new positions. So it must wait until nothing that
 * remembers a position is under way. */
enum kv_repair_result kv_repairer_finish(struct kv_repairer *repairer, struct kv *kv)
{
    uint32_t number = repairer->damage.slab;
    struct chooser chooser = {.next = 0};
    enum kv_repair_result result;
    struct kv_damage now;

    assert(kv->sub == 0);
    if (!kv_damage_next(kv, number, &now) || now.slab != number ||
        now.file != repairer->damage.file)
        return KV_REPAIRED;
    if (kv->pins > 0 || kv->deletions != NULL || kv->reindex != NULL)
        return KV_REPAIR_WAITS;
    (void)repairer_read(repairer, &chooser.offers);
    if (chooser.offers.count > 1)
        qsort(chooser.offers.all, chooser.offers.count, sizeof(struct choice), compare_offers);
    choose_all(&chooser, kv->store.slabs[number].filed);
    result = repair_with(kv, number, &chooser.chosen);
    free(chooser.offers.all);
    free(chooser.chosen.all);
    return result;
}

/* ---- giving up ---- */

/* The state of a pass that separates a slab's intact records from its lost ones. */
struct sifting {
    const struct filed_slab *filed;
    struct choice *kept;
    size_t kept_count;
    uint64_t kept_sum;
    struct revision last; /* the revision of the last kept record */
    struct kv_loss run;   /* consecutive lost records whose keys are unknown; not reported yet */
    void (*report)(void *context, const struct kv_loss *loss);
    void *context;
};

/* Returns true if the record's revision can follow that of the last kept one. Tombstones may share
 * a revision, as in image_load.c. */
static bool sifting_expects(const struct sifting *sifting, const struct record *record)
{
    return revision_compare(sifting->last, record->revision) < (record->tombstone ? 1 : 0) &&
           revision_compare(record->revision, sifting->filed->last) <= 0;
}

static void sifting_end_run(struct sifting *sifting, int64_t next_revision)
{
    sifting->run.last = next_revision;
    if (sifting->run.count > 0)
        sifting->report(sifting->context, &sifting->run);
    sifting->run.count = 0;
}

static void sift_record(struct sifting *sifting, uint32_t at)
{
    const struct slab_table *table = &sifting->filed->table;
    struct slab_item item;

    if (slab_table_read(table, at, &item) && sifting_expects(sifting, &item.record) &&
        slab_item_is_whole(&item)) {
        sifting_end_run(sifting, item.record.revision.main);
        sifting->kept[sifting->kept_count++] = (struct choice){
            .head = item.head,
            .value = slab_item_is_apart(&item) ? item.record.value : (struct kv_bytes){NULL, 0}};
        sifting->kept_sum += item.sum;
        sifting->last = item.record.revision;
        sifting->run.first = sifting->last.main;
    } else if (slab_table_peek(table, at, &item.record) && sifting_expects(sifting, &item.record) &&
               !slab_table_shares_item(table, at)) {
        sifting->report(sifting->context,
                        &(struct kv_loss){sifting->run.file, 1, item.record.revision.main,
                                          item.record.revision.main, item.record.key});
    } else {
        sifting->run.count++;
    }
}

/* Drops the damaged records of a slab, and returns their number. If each record looks intact but
 * the slab's sum is wrong, they all come from some other file, and all are dropped. */
static size_t give_up_slab(struct kv *kv, uint32_t number, struct sifting *sifting)
{
    struct slab *slab = &kv->store.slabs[number];
    const struct filed_slab *filed = sifting->filed = slab->filed;
    size_t live = slab->record_count - slab->wasted_count;

    sifting->kept = allocator_new(&kv->allocator, live * sizeof(*sifting->kept));
    sifting->last = (struct revision){filed->first.main, filed->first.sub - 1};
    sifting->run = (struct kv_loss){.file = filed->file->number, .first = filed->first.main};
    for (uint32_t at = 0; at < filed->table.count; at++)
        if (!slab_bit(filed->dead, at))
            sift_record(sifting, at);
    if (sifting->kept_count == live && sifting->kept_sum != slab->sum) {
        sifting->kept_count = 0;
        sifting->run.count = (uint32_t)live;
        sifting->run.first = filed->first.main;
    }
    sifting_end_run(sifting, filed->last.main);
    slab->sum = sifting->kept_sum;
    if (sifting->kept_count > 0)
        install(kv, number, &(struct choices){.all = sifting->kept, .count = sifting->kept_count},
                NULL);
    else
        store_empty_slab(&kv->store, slab);
    allocator_free(&kv->allocator, sifting->kept, live * sizeof(*sifting->kept));
    kv->store.record_count -= live - sifting->kept_count;
    return live - sifting->kept_count;
}

/* Reads the whole slab. If the disk fails to read a part of it, this records the error and
 * returns true. The check at the member's start may have missed such an error, because it stops
 * at a table's first fault, and reads no value. */
static bool note_read_error(const struct store *store, const struct slab *slab)
{
    const struct filed_slab *filed = slab->filed;
    struct slab_origin origin = slab_folder_origin(store->folder, filed);
    int error = filed->read_error;
    struct slab_item item;

    for (uint32_t at = 0; error == 0 && at < filed->table.count; at++) {
        int result;

        if (slab_bit(filed->dead, at))
            continue;
        result = slab_read_item(origin, &filed->table, at, &item);
        error = slab_errno(result != 0 ? result : slab_check_value(origin, &item));
    }
    if (error != 0)
        store_note_fault(store, slab, SLAB_BAD_TABLE, error);
    return error != 0;
}

static bool has_bad_table(const struct slab *slab)
{
    return slab->filed != NULL && slab->filed->damage == SLAB_BAD_TABLE;
}

/* This loops, because another table may become damaged while the index is built. */
uint64_t kv_give_up_damage(struct kv *kv, void (*report)(void *context, const struct kv_loss *loss),
                           void *context)
{
    struct store *store = &kv->store;
    uint64_t lost = 0;

    while (kv->is_incomplete) {
        if (kv_reindex_some(kv))
            continue;
        for (uint32_t i = 0; i < store->slab_count; i++)
            if (has_bad_table(&store->slabs[i]) && note_read_error(store, &store->slabs[i]))
                return 0;
        for (uint32_t i = 0; i < store->slab_count; i++)
            if (has_bad_table(&store->slabs[i]))
                lost += give_up_slab(kv, i,
                                     &(struct sifting){.report = report, .context = context});
        store->folder->wants_list = true;
    }
    if (lost > 0) {
        (void)kv_compact(kv, kv->revision);
        kv->loose_until = kv->compacted;
    }
    return lost;
}
