/* SPDX-License-Identifier: MIT */
/* growth.c -- see growth.h. */
#include "growth.h"

#include <stdio.h>

#include "arithmetic.h"
#include "request_keys.h"

/* In each second, this many changes of keys are counted exactly before sampling begins. So under a
 * light load, no finding depends on chance. */
#define EXACT_CHANGES_PER_SECOND 256u
#define GAP_BYTES_MIN 4096u
#define GAP_BYTES_MAX 262144u
#define CHANGES_PER_SAMPLE_MAX 256u
#define SCAN_DEPTH 4u
#define SCAN_FOLDERS 32u

/* ---- samples ---- */

static void growth_follow_size(struct growth *growth)
{
    const struct kv *kv = growth->backend->ops->kv(growth->backend);
    struct kv_stats stats;

    kv_stats(kv, &stats);
    growth->is_calm = growth->quota_bytes == 0 || stats.record_bytes < growth->quota_bytes / 4 * 3;
    if (!growth->is_calm)
        return;
    growth->calm_revision = kv_revision(kv);
    growth->filling.count = 0;
}

static void note_value_size(const struct top_k *keys, struct top_k_row *row, uint64_t size)
{
    struct amounts *amounts = &row->periods[keys->period];
    uint64_t before = row->user_data != 0 ? growth_value_size(row) : size,
             rises = growth_rises(row);

    if (size > before) {
        amounts->of[GROWTH_RISEN] += size - before;
        rises += rises < UINT32_MAX;
    } else {
        amounts->of[GROWTH_FALLEN] += before - size;
        rises = before - size > before / 64 ? 0 : rises;
    }
    row->user_data = rises << 32 | (size + 1);
}

static bool growth_on_change(void *context, const struct kv_change *change)
{
    struct growth *growth = context;
    struct kv_bytes key = change->pair.key, prefix = key_prefix(key);
    uint64_t bytes = (key.size + change->pair.value.size) * growth->sample_bytes /
                     growth->command_bytes;
    struct amounts amounts = {
        {(growth->sample_bytes + growth->command_bytes / 2) / growth->command_bytes, bytes}};

    if (change->deleted)
        return --growth->changes_left > 0;
    if (!growth->is_behind) {
        note_value_size(&growth->keys,
                        top_k_add(&growth->keys, key.data, key.size, bytes, &amounts),
                        change->pair.value.size);
        (void)top_k_add(&growth->prefixes, prefix.data, prefix.size, bytes, &amounts);
    }
    if (!growth->is_calm)
        (void)top_k_add(&growth->filling, prefix.data, prefix.size, bytes, &amounts);
    return --growth->changes_left > 0;
}

/* Counts the changes of the command that was just applied, as a sample. `size` is the command's
 * size.
 *
 * A sample normally stands for all bytes since the previous sample. A large command, of at least
 * the mean gap between samples, stands only for itself. The bytes before it stay pending for the
 * next sample.
 *
 * The gaps widen with the bytes sampled in this second, to which a large command adds only one
 * mean gap. Otherwise one large value would hide all other keys for the rest of the second.
 */
__attribute__((noinline)) static void growth_sample(struct growth *growth, size_t size)
{
    const struct kv *kv = growth->backend->ops->kv(growth->backend);
    uint64_t mean = growth->second_bytes / 8, changes;
    bool is_large;

    mean = mean < GAP_BYTES_MIN ? GAP_BYTES_MIN : mean < GAP_BYTES_MAX ? mean : GAP_BYTES_MAX;
    is_large = size >= mean;
    growth->command_bytes = size;
    growth->sample_bytes = is_large ? size : growth->pending_bytes;
    growth->pending_bytes -= growth->sample_bytes;
    growth->second_bytes += is_large ? mean : growth->sample_bytes;
    growth->changes_left = CHANGES_PER_SAMPLE_MAX;
    growth_follow_size(growth);
    if (growth->revision <= kv_settled(kv))
        kv_changes(kv, growth->revision, growth->revision, growth_on_change, growth);
    changes = CHANGES_PER_SAMPLE_MAX - growth->changes_left;
    growth->second_samples += changes > 0 ? changes : 1;
    if (growth->second_samples >= EXACT_CHANGES_PER_SECOND)
        growth->gap_bytes = growth->pending_bytes + 1 + prng_below(&growth->prng, mean);
}

static void growth_on_command(void *context, size_t size, const struct kv_result *result)
{
    struct growth *growth = context;

    if (result->revision == growth->revision)
        return;
    growth->revision = result->revision;
    growth->pending_bytes += size;
    if (growth->pending_bytes >= growth->gap_bytes && size > 0)
        growth_sample(growth, size);
}

/* ---- the prefix that has filled the store ---- */

/* Returns the folder (a prefix of keys) that has filled the store. That is the deepest folder with
 * more than half of the recent bytes, or else the largest folder. Returns NULL if the keys outside
 * of all folders have more than twice its bytes. */
static const struct usage_entry *culprit_folder(const struct usage_scan *scan)
{
    const struct usage_entry *best = NULL;
    uint64_t outside = scan->total.recent_bytes;

    for (uint32_t i = 0; i < scan->folders.count; i++) {
        const struct usage_entry *folder = &scan->folders.entries[i];

        outside -= folder->depth == 1 ? folder->usage.recent_bytes : 0;
        if (best == NULL || folder->usage.recent_bytes > scan->total.recent_bytes / 2 ||
            folder->usage.recent_bytes > best->usage.recent_bytes)
            best = folder;
    }
    return best != NULL && best->usage.recent_bytes >= outside / 2 ? best : NULL;
}

static const struct usage_entry *culprit_key(const struct usage_scan *scan)
{
    for (size_t order = 0; order < USAGE_ORDERS; order++)
        for (uint32_t i = 0; i < scan->keys[order].count; i++)
            if (scan->keys[order].entries[i].usage.recent_bytes > scan->total.recent_bytes / 2)
                return &scan->keys[order].entries[i];
    return NULL;
}

static void growth_take_scan(struct growth *growth)
{
    const struct usage_scan *scan = growth->scan;
    const struct usage_entry *key = culprit_key(scan);
    const struct usage_entry *entry = key != NULL ? key : culprit_folder(scan);

    if (entry == NULL || scan->reader.key.failed)
        return;
    (void)snprintf(
        growth->culprit, sizeof(growth->culprit),
        "The %s \"%s\" has %s most: it holds %.16s, and %.16s of history.",
        key != NULL ? "key" : "prefix",
        shown_bytes(entry->name, entry->size < USAGE_NAME_BYTES ? entry->size : USAGE_NAME_BYTES)
            .text,
        scan->options.revision > 0 ? "grown" : "filled the store",
        shown_size(entry->usage.live_bytes).text, shown_size(entry->usage.history_bytes).text);
}

static void growth_end_scan(struct growth *growth)
{
    task_cancel(&growth->task);
    usage_scan_free(growth->scan);
    growth->scan = NULL;
}

static void growth_continue_scan(struct task *task)
{
    struct growth *growth = list_owner(task, struct growth, task);

    while (usage_scan_step(growth->scan, growth->backend->ops->kv(growth->backend))) {
        if (!tasks_spend(growth->tasks)) {
            tasks_add(growth->tasks, task);
            return;
        }
    }
    growth_take_scan(growth);
    growth_end_scan(growth);
    growth->has_scanned = true;
}

/* Starts the scan for the prefix that has filled the store. It normally counts only what was
 * written after calm_revision. But registers or a lack of memory can make a store full while its
 * keys take less than three quarters of the quota. In that case the scan counts all keys. */
static void growth_begin_scan(struct growth *growth)
{
    const struct usage_options options = {.separator = '/',
                                          .depth = SCAN_DEPTH,
                                          .limit = SCAN_FOLDERS,
                                          .revision = growth->is_calm ? 0 : growth->calm_revision};

    growth->scan = usage_scan_new(&options);
    growth->has_scanned = growth->scan == NULL;
    if (growth->scan != NULL)
        tasks_add(growth->tasks, &growth->task);
}

bool growth_name_culprit(const struct growth *growth, char ret_text[GROWTH_TEXT_BYTES])
{
    const struct top_k *table = growth->filling.count > 0 ? &growth->filling : &growth->prefixes;
    const struct top_k_row *best = NULL;
    uint64_t most = 0;

    memcpy(ret_text, growth->culprit, GROWTH_TEXT_BYTES);
    if (growth->has_shrunk)
        (void)snprintf(
            ret_text, GROWTH_TEXT_BYTES,
            "The store has shrunk since the alarm began, but writes fail until `decree alarm disarm`.");
    for (uint32_t i = 0; ret_text[0] == '\0' && i < table->count; i++) {
        uint64_t bytes = top_k_sum(table, &table->rows[i], PERIODS - 1).of[GROWTH_BYTES];

        best = bytes > most ? &table->rows[i] : best;
        most = bytes > most ? bytes : most;
    }
    if (best != NULL)
        (void)snprintf(ret_text, GROWTH_TEXT_BYTES, "The prefix \"%s\" has grown most of late.",
                       shown_bytes(best->label, best->label_size).text);
    return ret_text[0] != '\0';
}

/* ---- time ---- */

static void growth_follow_compactions(struct growth *growth, uint64_t now_ms)
{
    int64_t compacted = kv_compacted(growth->backend->ops->kv(growth->backend));

    if (growth->has_ticked && compacted != growth->compacted) {
        growth->compactions_ms = growth->compacted_ms != 0 ? now_ms - growth->compacted_ms : 0;
        growth->compacted_ms = now_ms;
    }
    growth->compacted = compacted;
}

/* The estimate is twice the interval between compactions. A compaction usually keeps the history
 * since the previous one, so only the second compaction from now frees what is written now. */
uint64_t growth_horizon_ms(const struct growth *growth)
{
    uint64_t since_ms = tasks_now_ms(growth->tasks) - growth->compacted_ms;
    uint64_t ms = 2 * (since_ms > growth->compactions_ms ? since_ms : growth->compactions_ms);

    return growth->compacted_ms != 0 && ms < GROWTH_HORIZON_MS_MAX ? ms : GROWTH_HORIZON_MS_MAX;
}

/* A member that keeps up reaches, within a period, the slot that the cluster had when that period began. One that has just
 * found its cluster is behind until it has done so once. */
void growth_follow_cluster(struct growth *growth, uint64_t applied_slot, uint64_t cluster_slot)
{
    uint64_t now_ms = tasks_now_ms(growth->tasks);
    bool is_late = now_ms - growth->goal_ms > PERIOD_MS;

    if (cluster_slot == GROWTH_SLOT_UNKNOWN || growth->goal_slot == GROWTH_SLOT_UNKNOWN) {
        growth->is_behind = applied_slot < cluster_slot;
    } else if (applied_slot >= growth->goal_slot) {
        growth->is_behind = is_late && applied_slot < cluster_slot;
    } else {
        growth->is_behind |= is_late;
        return;
    }
    growth->goal_slot = cluster_slot;
    growth->goal_ms = now_ms;
}

void growth_tick(struct growth *growth, bool is_full)
{
    uint64_t now_ms = tasks_now_ms(growth->tasks);
    uint64_t periods = (now_ms - growth->period_ms) / PERIOD_MS;
    struct kv_stats stats;

    growth_follow_compactions(growth, now_ms);
    /* Discard the writes before the first tick, because they were replayed from the journal. */
    if (!growth->has_ticked)
        growth->keys.count = growth->prefixes.count = 0;
    growth->has_ticked = true;
    growth->period_ms += periods * PERIOD_MS;
    for (uint64_t i = 0; i < periods && i < PERIODS; i++) {
        top_k_advance(&growth->keys);
        top_k_advance(&growth->prefixes);
    }
    if (now_ms - growth->second_ms >= 1000) {
        growth->second_ms = now_ms;
        growth->second_bytes = growth->second_samples = 0;
        growth->pending_bytes = growth->gap_bytes = 0;
    }
    growth_follow_size(growth);
    kv_stats(growth->backend->ops->kv(growth->backend), &stats);
    growth->peak_bytes = is_full ? max_u64(growth->peak_bytes, stats.record_bytes) : 0;
    growth->has_shrunk = stats.record_bytes < growth->peak_bytes / 4 * 3;
    if (is_full && !growth->has_scanned && growth->scan == NULL)
        growth_begin_scan(growth);
    if (is_full)
        return;
    growth_end_scan(growth);
    growth->has_scanned = false;
    growth->culprit[0] = '\0';
}

void growth_init(struct growth *growth, struct backend *backend, struct tasks *tasks,
                 int64_t quota_bytes)
{
    growth->backend = backend;
    growth->tasks = tasks;
    growth->quota_bytes = quota_bytes > 0 ? (uint64_t)quota_bytes : 0;
    growth->revision = kv_revision(backend->ops->kv(backend));
    growth->goal_slot = GROWTH_SLOT_UNKNOWN;
    growth->period_ms = growth->second_ms = tasks_now_ms(tasks);
    prng_init(&growth->prng, growth->period_ms);
    task_init(&growth->task, growth_continue_scan, NULL);
    backend->on_command = growth_on_command;
    backend->command_context = growth;
}

void growth_release(struct growth *growth)
{
    growth->backend->on_command = NULL;
    growth_end_scan(growth);
}
