/* SPDX-License-Identifier: MIT */
/* span.c -- represents the keys of a range as two positions in the index. */
#include "kv_inside.h"

bool span_find(const struct kv *kv, struct kv_bytes key, struct kv_bytes range_end,
               struct span *ret_span)
{
    bool found = index_seek(&kv->index, key, &ret_span->from);

    (void)index_at(&kv->index, &ret_span->from);
    if (range_end.size == 0) {
        ret_span->to = ret_span->from;
        if (found)
            index_next(&ret_span->to);
    } else if (range_end_is_open(range_end)) {
        index_end(&kv->index, &ret_span->to);
    } else {
        if (key_compare(key, range_end) >= 0)
            return false;
        (void)index_seek(&kv->index, range_end, &ret_span->to);
    }
    (void)index_at(&kv->index, &ret_span->to);
    return true;
}

struct key_index *span_at(const struct kv *kv, struct span *span)
{
    struct key_index *key_index = index_at(&kv->index, &span->from);

    return key_index == NULL || index_same(&span->from, &span->to) ? NULL : key_index;
}

uint64_t span_count(const struct kv *kv, const struct span *span)
{
    return index_alive_before(&kv->index, &span->to) - index_alive_before(&kv->index, &span->from);
}
