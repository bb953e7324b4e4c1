/* SPDX-License-Identifier: MIT */
/* fuzz_backup.c -- fuzzes a file of changes of `decree backup`, whose snapshot is an empty
 * store. If its latest moment can be restored, that store must work like any other. */
#include "backup_moments.h"
#include "fuzz.h"
#include "sample_store.h"

static size_t read_input(void *context, uint8_t *data, size_t size)
{
    struct reader *input = context;

    size = size < reader_left(input) ? size : reader_left(input);
    if (size > 0)
        memcpy(data, read_bytes(input, size), size);
    return size;
}

static bool is_empty_store(void *, uint64_t, const struct backup_full *full)
{
    return full->revision == 1;
}

bool fuzz_take(const uint8_t *data, size_t size)
{
    struct backup_moments moments = {.has_snapshot = is_empty_store};
    struct reader input;
    struct backup_reader reader = {.context = &input, .read = read_input};
    struct backup_moment moment;
    bool is_taken;

    reader_init(&input, data, size);
    is_taken = backup_moments_add(&moments, &reader, 1) == BACKUP_END && moments.chain_count > 0 &&
               backup_moments_find(&moments, 0, &moment);
    if (is_taken) {
        struct kv *kv = kv_new(NULL);
        struct change_replay replay;
        uint64_t sum = 0, stand_ins;

        reader_init(&input, data, size);
        change_replay_begin(&replay, kv, moment.revision);
        is_taken = backup_moment_replay(&moment, &reader, 1, &replay, NULL, &sum) == NULL &&
                   change_replay_end(&replay, &stand_ins) == NULL;
        if (is_taken) {
            store_assert_round_trips(kv);
            store_use(kv);
        }
        kv_free(kv);
    }
    backup_moments_release(&moments);
    byte_buffer_release(&reader.buffer);
    return is_taken;
}

struct seeding {
    struct kv *kv;
    struct change_feed feed;
};

static void apply_and_note(void *context, const uint8_t *data, size_t size)
{
    struct seeding *seeding = context;
    struct kv_result result;
    struct command command;

    kv_apply(seeding->kv, data, size, &result);
    if (command_decode(data, size, &command))
        change_feed_note(&seeding->feed, &command);
}

static void add_frames(struct byte_buffer *file, struct change_feed *feed)
{
    for (enum feed_result result = FEED_MORE; result == FEED_MORE;) {
        struct byte_buffer entries = {0};
        struct backup_frame frame = {.flags = BACKUP_WHOLE | BACKUP_CHECKED};

        result = change_feed_fill(feed, &entries);
        frame.revision = feed->at.revision;
        frame.compacted = feed->at.compacted;
        frame.body = (struct kv_bytes){entries.data, entries.size};
        (void)backup_frame_write(file, &frame, 0);
        byte_buffer_release(&entries);
    }
    change_feed_close(feed);
}

/* Makes a seed from these sets of sample commands. At the end it opens the feed of changes a
 * second time, so that the seed also has the copy of all users and leases that a new feed sends. */
static void make_seed(unsigned sets)
{
    struct seeding seeding = {.kv = kv_new(NULL)};
    struct byte_buffer file = {0};
    uint8_t body[BACKUP_FULL_BYTES];

    (void)backup_header_write(&file, &(struct backup_header){.number = 1});
    backup_full_write(body, &(struct backup_full){.revision = 1});
    (void)backup_frame_write(&file,
                             &(struct backup_frame){BACKUP_WHOLE | BACKUP_FULL, .revision = 1,
                                                    .body = {body, sizeof(body)}},
                             0);
    (void)change_feed_open(&seeding.feed, seeding.kv, &(struct feed_position){0});
    sample_commands(sets, apply_and_note, &seeding);
    add_frames(&file, &seeding.feed);
    (void)change_feed_open(&seeding.feed, seeding.kv, &(struct feed_position){0});
    add_frames(&file, &seeding.feed);
    fuzz_seed(&file);
    byte_buffer_release(&file);
    kv_free(seeding.kv);
}

void fuzz_make_seeds(void)
{
    make_seed(SAMPLE_LEASES);
    make_seed(SAMPLE_LEASES | SAMPLE_USERS);
}
