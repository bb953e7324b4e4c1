/* SPDX-License-Identifier: MIT */
/* etcd_history.c -- encodes the store's changes as etcd does; see etcd_history.h. Keys and values
 * are not copied: an entry's parts point into the store. */
#include "etcd_history.h"

#include "protobuf_wire.h"

void etcd_revision_write(uint8_t data[ETCD_REVISION_BYTES], int64_t main, int64_t sub)
{
    big_endian_write(data, (uint64_t)main);
    data[8] = '_';
    big_endian_write(data + 9, (uint64_t)sub);
}

/* Sets entry->parts[part] to the bytes that were written to `writer` since the last call. */
static void end_part(struct etcd_entry *entry, size_t part, const struct writer *writer)
{
    const uint8_t *begin = part == 0 ? entry->own
                                     : entry->parts[part - 2].data + entry->parts[part - 2].size;

    entry->parts[part] = (struct kv_bytes){begin, (size_t)(writer->at - begin)};
}

static void encode_entry(struct etcd_entry *entry)
{
    const struct kv_pair *pair = &entry->change.pair;
    bool is_put = !entry->change.deleted && pair->key.size > 0;
    struct writer writer;

    writer_init(&writer, entry->own, sizeof(entry->own));
    etcd_revision_write(write_space(&writer, ETCD_REVISION_BYTES), pair->mod_revision,
                        entry->change.sub);
    if (entry->change.deleted)
        write_u8(&writer, 't');
    entry->key_bytes = (size_t)(writer.at - entry->own);
    if (pair->key.size > 0)
        wire_write_message_head(&writer, 1, pair->key.size);
    end_part(entry, 0, &writer);
    entry->parts[1] = pair->key;
    if (is_put) {
        wire_write_int(&writer, 2, (uint64_t)pair->create_revision);
        wire_write_int(&writer, 3, (uint64_t)pair->mod_revision);
        wire_write_int(&writer, 4, (uint64_t)pair->version);
    }
    if (pair->value.size > 0)
        wire_write_message_head(&writer, 5, pair->value.size);
    end_part(entry, 2, &writer);
    entry->parts[3] = pair->value;
    wire_write_int(&writer, 6, (uint64_t)pair->lease);
    end_part(entry, 4, &writer);
    assert(!writer.failed);
    entry->bytes = (size_t)(writer.at - entry->own) + pair->key.size + pair->value.size;
}

void etcd_entry_init(struct etcd_entry *entry, const struct kv_change *change)
{
    entry->change = *change;
    encode_entry(entry);
}

void etcd_history_again(const struct etcd_history *history, struct etcd_entry *ret_entry)
{
    if (history->is_at_keyless)
        ret_entry->change = (struct kv_change){.pair.mod_revision = history->walk.keyless};
    else
        kv_walk_again(&history->walk, &ret_entry->change);
    encode_entry(ret_entry);
}

bool etcd_history_next(struct etcd_history *history, struct etcd_entry *ret_entry)
{
    struct kv_walk before = history->walk;
    bool has_change = kv_walk_next_head(&history->walk, &ret_entry->change);

    history->is_at_keyless = false;
    if (before.keyless != 0 && !history->has_passed_keyless &&
        (!has_change || ret_entry->change.pair.mod_revision >= before.keyless)) {
        history->has_passed_keyless = true;
        history->is_at_keyless = !has_change ||
                                 ret_entry->change.pair.mod_revision > before.keyless;
    }
    if (history->is_at_keyless) {
        history->walk = before;
        etcd_history_again(history, ret_entry);
    } else if (has_change) {
        encode_entry(ret_entry);
    }
    return has_change || history->is_at_keyless;
}

void etcd_history_add_value(const struct etcd_history *history, struct etcd_entry *entry)
{
    kv_walk_add_value(&history->walk, &entry->change);
    entry->parts[3] = entry->change.pair.value;
}

struct kv_bytes etcd_entry_part(const struct etcd_entry *entry, size_t at, size_t size_max)
{
    const struct kv_bytes *part = entry->parts;

    assert(at < entry->bytes);
    for (; at >= part->size; part++)
        at -= part->size;
    return (struct kv_bytes){part->data + at,
                             part->size - at < size_max ? part->size - at : size_max};
}
