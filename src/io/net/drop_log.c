/* SPDX-License-Identifier: MIT */
/* drop_log.c -- see drop_log.h. */
#include "drop_log.h"

#include <assert.h>
#include <inttypes.h>
#include <uv.h>

#define LINE_EVERY_NS UINT64_C(10000000000)

static const char *const drop_texts[DROP_REASONS] = {
    [DROP_GARBAGE] = "the bytes are not a whole frame; deliver each frame in one call, from a "
                     "buffer with room for the largest frame_bytes_max of any member",
    [DROP_OTHER_CLUSTER] = "the sender is of another cluster, or its cluster, cluster_token, "
                           "prepare_quorum or vote_quorum differs; these must be the same on all",
    [DROP_STRANGER] = "the peer is not a founder; call decree_transport_allow_any_id() at all "
                      "members",
    [DROP_PIECES] = "frames of a long message were lost, doubled or out of order; if that is "
                    "frequent, raise frame_bytes_max or lower value_bytes_max",
    [DROP_INBOX_FULL] = "this node takes its messages too slowly; the peers repeat them",
    [DROP_QUEUE_FULL] = "the peer takes its messages too slowly; it gets them again later",
    [DROP_TOO_LARGE] = "the message is too large to send",
    [DROP_NO_MEMORY] = "the node is out of memory"};

bool drop_log_note(struct drop_log *log, enum drop_reason reason, decree_node_id peer,
                   uint64_t frames)
{
    struct drop_count *count = &log->waiting.counts[reason];

    assert(reason > 0 && reason < DROP_REASONS);
    if (frames == 0)
        return false;
    count->frames += frames;
    count->peer = peer;
    log->waiting.any = true;
    return count->frames == frames;
}

bool drop_log_take(struct drop_log *log, struct drop_lines *ret_lines)
{
    uint64_t now_ns;

    if (!log->waiting.any)
        return false;
    now_ns = uv_hrtime();
    *ret_lines = (struct drop_lines){.any = false};
    log->waiting.any = false;
    for (size_t reason = 1; reason < DROP_REASONS; reason++) {
        struct drop_count *count = &log->waiting.counts[reason];

        if (count->frames == 0)
            continue;
        if (now_ns < log->next_ns[reason]) {
            log->waiting.any = true;
            continue;
        }
        log->next_ns[reason] = now_ns + LINE_EVERY_NS;
        ret_lines->counts[reason] = *count;
        ret_lines->any = true;
        count->frames = 0;
    }
    return ret_lines->any;
}

void drop_lines_write(const struct drop_lines *lines, const struct logger *logger)
{
    for (size_t reason = 1; reason < DROP_REASONS; reason++)
        if (lines->counts[reason].frames > 0)
            log_warn(logger, "frames_dropped", "peer=%u frames=%" PRIu64 " reason=\"%s\"",
                     lines->counts[reason].peer, lines->counts[reason].frames, drop_texts[reason]);
}
