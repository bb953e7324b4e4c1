/* SPDX-License-Identifier: MIT */
/* backup_moments.c -- see backup_moments.h. */
#include "backup_moments.h"

#include <assert.h>

#include "array.h"

/* A stream of changes is confirmed as up to date by a quorum (BACKUP_CHECKED) at most once in this
 * time. */
#define CONFIRMATION_GAP_MS 1000
/* A span is a period in which the backup saw each change as it happened. It ends if no frame is
 * confirmed as up to date (BACKUP_CHECKED) for longer than this. */
#define CHECKS_APART_MS_MAX 5000
/* A span is a period in which the backup saw each change as it happened. It continues from one
 * stream to the next if the gap between the streams is at most this long. Such gaps are normal,
 * because the follower opens a new stream for each file. */
#define STREAMS_APART_MS_MAX 250

void backup_moments_release(struct backup_moments *moments)
{
    free(moments->chains);
    free(moments->spans);
    free(moments->bases);
    *moments = (struct backup_moments){
        .wish = moments->wish, .context = moments->context, .has_snapshot = moments->has_snapshot};
}

/* ---- reading ---- */

static bool moments_add_base(struct backup_moments *moments, const struct backup_frame *frame,
                             uint64_t file)
{
    struct backup_base base = {.full = backup_full_read(frame),
                               .chain = moments->chain_count - 1,
                               .file = file,
                               .time_ms = frame->time_ms,
                               .followed_ms = moments->followed_ms,
                               .before_file = moments->before_file};
    struct backup_chain *chain = &moments->chains[base.chain];

    if (!moments->has_snapshot(moments->context, file, &base.full)) {
        moments->lost_base = file;
        return true;
    }
    /* Releases before 0.5.0 replace a lost snapshot by one with the same number. Forget that loss,
     * but keep the losses of earlier files. */
    moments->lost_base = moments->lost_before_file;
    if (!ARRAY_RESERVE(moments->bases, moments->base_capacity, moments->base_count + 1, 8))
        return false;
    moments->bases[moments->base_count++] = base;
    if (chain->first_revision == 0)
        chain->first_revision = base.full.revision;
    return true;
}

/* Handles a frame at which a quorum has confirmed that the backup is up to date (BACKUP_CHECKED).
 * The frame extends the current span (backup_moments.h), or begins a new one. This also notes
 * whether the span contains the requested time, wish.time_ms. Two spans may contain that time, if
 * the follower's clock was set back. */
static bool moments_add_check(struct backup_moments *moments, const struct backup_place *place)
{
    size_t chain = moments->chain_count - 1;
    int64_t first_revision = moments->chains[chain].first_revision, wish_ms = moments->wish.time_ms;
    int64_t apart_ms_max = moments->has_new_stream ? STREAMS_APART_MS_MAX : CHECKS_APART_MS_MAX;
    struct backup_span *span = moments->is_in_span ? &moments->spans[moments->span_count - 1]
                                                   : NULL;

    moments->has_new_stream = false;
    if (first_revision == 0 || place->revision < first_revision)
        return true;
    if (span == NULL || place->time_ms < span->last.time_ms ||
        place->time_ms - span->last.time_ms > apart_ms_max) {
        if (!ARRAY_RESERVE(moments->spans, moments->span_capacity, moments->span_count + 1, 8))
            return false;
        assert(moments->spans != NULL);
        span = &moments->spans[moments->span_count++];
        *span = (struct backup_span){chain, *place, *place};
        moments->is_in_span = true;
    }
    if (span->last.time_ms <= wish_ms && wish_ms <= place->time_ms) {
        if (moments->at_wish.file != 0 && moments->span_at_wish != moments->span_count - 1 &&
            (moments->at_wish.revision != moments->before_wish.revision ||
             moments->chain_at_wish != chain))
            moments->rival_revision = moments->at_wish.revision;
        moments->span_at_wish = moments->span_count - 1;
        moments->at_wish = moments->before_wish;
        moments->chain_at_wish = chain;
    }
    span->last = *place;
    return true;
}

static void moments_count_time(struct backup_moments *moments, int64_t time_ms)
{
    int64_t passed_ms = time_ms - moments->checked_ms;

    if (!moments->has_new_stream && passed_ms > 0)
        moments->followed_ms += passed_ms < CONFIRMATION_GAP_MS ? passed_ms : CONFIRMATION_GAP_MS;
    moments->checked_ms = time_ms;
}

/* Returns true if the requested revision was the store's current revision at some time from
 * `before` to `place`. These are the ends of two successive frames with BACKUP_WHOLE. */
static bool moments_is_wished(const struct backup_wish *wish, const struct backup_place *before,
                              const struct backup_place *place)
{
    if (wish->kind == WISH_LATEST)
        return true;
    if (wish->kind == WISH_TIME ||
        (wish->kind == WISH_EXACT && (wish->file != place->file || wish->end != place->end)))
        return false;
    return (before->file != 0 ? before : place)->revision <= wish->revision &&
           wish->revision <= place->revision;
}

static bool moments_add_frame(struct backup_moments *moments, const struct backup_frame *frame,
                              const struct backup_place *place)
{
    struct backup_chain *chain = &moments->chains[moments->chain_count - 1];
    const struct backup_wish *wish = &moments->wish;

    moments->has_new_stream = moments->has_new_stream || (frame->flags & BACKUP_FIRST) != 0;
    if ((frame->flags & BACKUP_FIRST) != 0)
        moments->follows_extras = (frame->flags & BACKUP_STORE) != 0;
    if ((frame->flags & BACKUP_STORE) != 0)
        chain->owner.identity = backup_identity_read(frame, &chain->leapt_from);
    if ((frame->flags & BACKUP_WHOLE) == 0)
        return true;
    if (chain->first.file == 0)
        chain->first = *place;
    if (moments_is_wished(wish, &chain->last, place))
        chain->found = (struct backup_moment){
            .place = *place,
            .revision = wish->kind == WISH_LATEST ? place->revision : wish->revision,
            .is_late = (frame->flags & BACKUP_LATE) != 0};
    if (place->time_ms <= wish->time_ms)
        moments->before_wish = *place;
    chain->last = *place;
    if ((frame->flags & BACKUP_CHECKED) != 0)
        moments_count_time(moments, place->time_ms);
    if ((frame->flags & BACKUP_FULL) != 0 && !moments_add_base(moments, frame, place->file))
        return false;
    return (frame->flags & BACKUP_CHECKED) == 0 || moments_add_check(moments, place);
}

static bool moments_add_header(struct backup_moments *moments, const struct backup_header *header)
{
    size_t count = moments->chain_count;
    const struct backup_chain *chain = count > 0 ? &moments->chains[count - 1] : NULL;

    if (chain != NULL && header->previous != 0) {
        if (chain->last.file + 1 == header->number && chain->last.sum == header->previous &&
            chain->owner.cluster_id == header->cluster_id)
            return true;
        moments->is_torn = true;
    }
    if (!ARRAY_RESERVE(moments->chains, moments->chain_capacity, count + 1, 8))
        return false;
    assert(moments->chains != NULL);
    moments->chains[moments->chain_count++] = (struct backup_chain){
        .owner.cluster_id = header->cluster_id};
    moments->is_in_span = false;
    return true;
}

enum backup_read backup_moments_add(struct backup_moments *moments, struct backup_reader *reader,
                                    uint64_t number)
{
    struct backup_header header;
    struct backup_frame frame;
    enum backup_read result = backup_read_header(reader, &header);

    moments->is_torn = false;
    if (result != BACKUP_READ)
        return result;
    if (header.number != number)
        return BACKUP_DAMAGED;
    if (!moments_add_header(moments, &header))
        return BACKUP_NO_MEMORY;
    moments->version = header.version;
    moments->before_file = moments->chains[moments->chain_count - 1].last;
    moments->lost_before_file = moments->lost_base;
    while ((result = backup_read_frame(reader, &frame)) == BACKUP_READ) {
        struct backup_place place = {.file = number,
                                     .end = reader->end,
                                     .sum = reader->sum,
                                     .proof = frame.proof,
                                     .revision = frame.revision,
                                     .compacted = frame.compacted,
                                     .time_ms = frame.time_ms};

        if (!moments_add_frame(moments, &frame, &place))
            return BACKUP_NO_MEMORY;
    }
    return result;
}

/* ---- one moment ---- */

bool backup_moments_find(const struct backup_moments *moments, size_t chain,
                         struct backup_moment *ret_moment)
{
    const struct backup_wish *wish = &moments->wish;
    const struct backup_place *last = &moments->chains[chain].last;
    struct backup_moment moment = moments->chains[chain].found;
    bool has_later_base = false;

    if (wish->kind == WISH_TIME && chain == moments->chain_at_wish)
        moment = (struct backup_moment){.place = moments->at_wish,
                                        .revision = moments->at_wish.revision};
    if (wish->kind == WISH_LATEST &&
        (moments->span_count == 0 || moments->spans[moments->span_count - 1].chain != chain))
        return false;
    for (size_t i = 0; i < moments->base_count; i++) {
        const struct backup_base *base = &moments->bases[i];

        if (base->chain != chain)
            continue;
        has_later_base = has_later_base || base->file >= moment.place.file;
        /* Prefer an earlier snapshot to one that was taken after the requested time. Although the
         * revision is the same, the later snapshot may include a later compaction. */
        if (wish->kind == WISH_TIME && moment.base.file != 0 &&
            base->full.revision == moment.revision && base->time_ms > wish->time_ms)
            continue;
        if (base->file <= moment.place.file && base->full.revision <= moment.revision &&
            (wish->kind != WISH_EXACT || wish->base == base->file))
            moment.base = *base;
    }
    moment.is_settled = wish->kind == WISH_REVISION && moment.revision < last->revision &&
                        has_later_base;
    *ret_moment = moment;
    return moment.base.file != 0;
}

struct backup_moment backup_moments_last_of(const struct backup_moments *moments, size_t index)
{
    const struct backup_base *base = &moments->bases[index];
    struct backup_place place = moments->chains[base->chain].last;

    assert(index < moments->base_count);
    if (index + 1 < moments->base_count && base[1].chain == base->chain &&
        base[1].file > base->file)
        place = base[1].before_file;
    return (struct backup_moment){
        .base = *base,
        .place = place,
        .revision = place.revision > base->full.revision ? place.revision : base->full.revision};
}

struct backup_place backup_moments_end(const struct backup_moments *moments)
{
    for (size_t i = moments->chain_count; i-- > 0;)
        if (moments->chains[i].last.file != 0)
            return moments->chains[i].last;
    return (struct backup_place){0};
}

static const char *moment_replay_frame(const struct backup_frame *frame,
                                       struct change_replay *replay, struct extras_replay *extras)
{
    if (extras != NULL && (frame->flags & BACKUP_FIRST) != 0)
        extras_replay_restart(extras);
    if (extras != NULL && (frame->flags & BACKUP_EXTRAS) != 0)
        return extras_replay_add(extras, frame->body, frame->time_ms);
    if ((frame->flags & BACKUP_NO_CHANGES) != 0)
        return NULL;
    return change_replay_add(replay, frame->body, frame->compacted,
                             (frame->flags & BACKUP_LATE) != 0);
}

/* The files may have changed since they were first read to find `moment`. Each checksum is seeded
 * with the one before it, so comparing the last ones detects that. The result is then the text
 * CHANGED. */
const char *backup_moment_replay(const struct backup_moment *moment, struct backup_reader *reader,
                                 uint64_t number, struct change_replay *replay,
                                 struct extras_replay *extras, uint64_t *last_sum)
{
    static const char CHANGED[] = "it has changed since it was first read";
    bool is_last = number == moment->place.file;
    enum backup_read result = BACKUP_READ;
    struct backup_header header;
    struct backup_frame frame;
    const char *fault = NULL;

    if (backup_read_header(reader, &header) != BACKUP_READ ||
        (number != moment->base.file && header.previous != *last_sum))
        return CHANGED;
    while (fault == NULL && !(is_last && reader->end >= moment->place.end) &&
           (result = backup_read_frame(reader, &frame)) == BACKUP_READ)
        fault = moment_replay_frame(&frame, replay, extras);
    *last_sum = reader->sum;
    if (result == BACKUP_NO_MEMORY)
        return "there is no memory to read it";
    return fault == NULL && is_last && reader->sum != moment->place.sum ? CHANGED : fault;
}
