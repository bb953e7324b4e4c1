/* SPDX-License-Identifier: MIT */
/* usage_scan.c -- see usage_scan.h. */
#include "usage_scan.h"

#include "index_leaf.h"

static void usage_add(struct kv_usage *sum, const struct kv_usage *more)
{
    sum->keys += more->keys;
    sum->live_bytes += more->live_bytes;
    sum->history_bytes += more->history_bytes;
    sum->revisions += more->revisions;
    sum->recent_bytes += more->recent_bytes;
}

static struct kv_bytes entry_name(const struct usage_entry *entry)
{
    return (struct kv_bytes){entry->name,
                             entry->size < USAGE_NAME_BYTES ? entry->size : USAGE_NAME_BYTES};
}

static void entry_set(struct usage_entry *entry, struct kv_bytes name, uint32_t depth,
                      const struct kv_usage *usage)
{
    entry->usage = *usage;
    entry->depth = depth;
    entry->size = name.size;
    memcpy(entry->name, name.data, entry_name(entry).size);
}

/* ---- lists ---- */

static void list_offer(struct usage_list *list, uint64_t rank, struct kv_bytes name, uint32_t depth,
                       const struct kv_usage *usage)
{
    bool is_full = list->count == list->limit;
    struct usage_entry *entry = &list->entries[is_full ? list->least : list->count];

    if (rank == 0 || (is_full && rank <= entry->rank))
        return;
    entry_set(entry, name, depth, usage);
    entry->rank = rank;
    list->count += !is_full;
    for (uint32_t i = 0; list->count == list->limit && i < list->count; i++)
        if (list->entries[i].rank < list->entries[list->least].rank)
            list->least = i;
}

static int compare_names(const void *a, const void *b)
{
    return key_compare(entry_name(a), entry_name(b));
}

static int compare_ranks(const void *a, const void *b)
{
    uint64_t first = ((const struct usage_entry *)a)->rank;
    uint64_t second = ((const struct usage_entry *)b)->rank;

    return first != second ? (first < second) - (first > second) : compare_names(a, b);
}

/* ---- folders ---- */

static void scan_close_folder(struct usage_scan *scan)
{
    const struct usage_entry *folder = &scan->open[--scan->open_count];

    list_offer(&scan->folders, (folder->usage.recent_bytes + 1) * 32 - folder->depth,
               entry_name(folder), folder->depth, &folder->usage);
}

static bool folder_has_key(const struct usage_entry *folder, struct kv_bytes key)
{
    return key.size >= folder->size && memcmp(key.data, folder->name, folder->size) == 0;
}

/* A folder is a prefix that keys share. Returns the length of the key's next folder below those
 * that the scan has open, or 0 if it has none. */
static size_t scan_next_folder(const struct usage_scan *scan, struct kv_bytes key)
{
    size_t from = scan->open_count > 0 ? scan->open[scan->open_count - 1].size
                                       : scan->options.prefix.size + 1;
    size_t size = key.size < USAGE_NAME_BYTES ? key.size : USAGE_NAME_BYTES;
    const uint8_t *end = from < size && scan->open_count < scan->options.depth
                             ? memchr(key.data + from, scan->options.separator, size - from)
                             : NULL;

    return end != NULL ? (size_t)(end - key.data) + 1 : 0;
}

static bool scan_visit(void *context, struct kv_bytes key, const struct kv_usage *usage)
{
    struct usage_scan *scan = context;
    size_t size;

    while (scan->open_count > 0 && !folder_has_key(&scan->open[scan->open_count - 1], key))
        scan_close_folder(scan);
    if (scan->options.lists && scan->open_count == 0 && scan->folders.count == scan->folders.limit)
        return false;
    while ((size = scan_next_folder(scan, key)) != 0) {
        entry_set(&scan->open[scan->open_count], (struct kv_bytes){key.data, size},
                  scan->open_count + 1, &(struct kv_usage){0});
        scan->open_count++;
    }
    if (scan->options.lists && scan->open_count == 0)
        list_offer(&scan->folders, 1, key, 0, usage);
    for (uint32_t i = 0; i < scan->open_count; i++)
        usage_add(&scan->open[i].usage, usage);
    usage_add(&scan->total, usage);
    list_offer(&scan->keys[USAGE_LARGEST], usage->live_bytes, key, 0, usage);
    if (usage->history_bytes > 0) {
        list_offer(&scan->keys[USAGE_MOST_REWRITTEN], usage->revisions, key, 0, usage);
        list_offer(&scan->keys[USAGE_MOST_HISTORY], usage->history_bytes, key, 0, usage);
    }
    return true;
}

bool usage_scan_step(struct usage_scan *scan, const struct kv *kv)
{
    if (kv_usage_step(&scan->reader, kv, scan_visit, scan))
        return true;
    while (scan->open_count > 0)
        scan_close_folder(scan);
    qsort(scan->folders.entries, scan->folders.count, sizeof(struct usage_entry), compare_names);
    for (size_t i = 0; i < USAGE_ORDERS; i++)
        qsort(scan->keys[i].entries, scan->keys[i].count, sizeof(struct usage_entry),
              compare_ranks);
    return false;
}

/* ---- opening ---- */

/* Returns the range end that selects all keys with the prefix. The result may point into the buffer
 * `dest`, which needs one byte more than the prefix. */
static struct kv_bytes prefix_end(struct kv_bytes prefix, uint8_t *dest)
{
    size_t size = prefix.size;

    while (size > 0 && prefix.data[size - 1] == 0xff)
        size--;
    if (size == 0)
        return (struct kv_bytes){(const uint8_t *)"", 1};
    memcpy(dest, prefix.data, size);
    dest[size - 1]++;
    return (struct kv_bytes){dest, size};
}

struct usage_scan *usage_scan_new(const struct usage_options *options)
{
    size_t count = options->limit + USAGE_ORDERS * USAGE_KEYS_LISTED, size = options->prefix.size;
    struct usage_scan *scan = calloc(1, sizeof(*scan) + count * sizeof(scan->entries[0]) +
                                            2 * size + 1);
    struct kv_bytes first;
    uint8_t *prefix;

    assert(options->depth > 0 && options->depth <= USAGE_DEPTH_MAX);
    assert(options->limit > 0 && options->limit <= USAGE_LIMIT_MAX);
    if (scan == NULL)
        return NULL;
    prefix = (uint8_t *)&scan->entries[count];
    if (size > 0)
        memcpy(prefix, options->prefix.data, size);
    scan->options = *options;
    scan->options.prefix.data = prefix;
    scan->options.start = (struct kv_bytes){NULL, 0};
    scan->options.depth = options->lists ? 1 : options->depth;
    scan->folders = (struct usage_list){.entries = scan->entries, .limit = options->limit};
    for (size_t i = 0; i < USAGE_ORDERS; i++)
        scan->keys[i] = (struct usage_list){
            .entries = &scan->entries[options->limit + i * USAGE_KEYS_LISTED],
            .limit = USAGE_KEYS_LISTED};
    scan->reader.range_end = prefix_end(scan->options.prefix, prefix + size);
    scan->reader.revision = options->revision;
    first = options->start.size > 0 && key_compare(options->start, scan->options.prefix) > 0
                ? options->start
                : scan->options.prefix;
    byte_buffer_append(&scan->reader.key, first.data, first.size);
    if (!scan->reader.key.failed)
        return scan;
    usage_scan_free(scan);
    return NULL;
}

void usage_scan_free(struct usage_scan *scan)
{
    if (scan != NULL)
        byte_buffer_release(&scan->reader.key);
    free(scan);
}
