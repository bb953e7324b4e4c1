/* SPDX-License-Identifier: MIT */
/* test_journal_checkpoints.c -- tests checkpoints with the journal's real thread: writing them,
 * cutting the journal, a full disk, closing, and reading pieces for peers.
 *
 * The tests wait only for reports of the journal, and without a time limit. If a report never
 * comes, the suite's timeout ends the test.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "checkpoint.h"
#include "gated_fs.h"
#include "journal_driver.h"
#include "journal_fixture.h"
#include "members_file.h"

#define VALUE_MAX 400u
#define BATCH 16u
#define PIECE CHECKPOINT_PIECE_BYTES
#define SEGMENT_1 FIXTURE_DIRECTORY "/0000000001.journal"
#define SEGMENT_3 FIXTURE_DIRECTORY "/0000000003.journal"
#define UNFINISHED FIXTURE_DIRECTORY "/checkpoint.new"

struct owner {
    struct gated_fs gated;
    struct fake_disk *disk;
    struct journal_thread *thread;
    struct journal *port;
    uint64_t checkpoint_bytes;
    decree_lsn appended, persisted, first_restored;

    uint64_t loaded_bytes;
    uint8_t loaded_first; /* the first byte of the loaded checkpoint */

    uint32_t reports; /* how many orders for checkpoints have been answered */
    int report_error;
    uint64_t report_bytes;
    int trouble_errno;
    uint32_t empty_fetches;
    uint32_t answers; /* how many pieces were read for a peer */
    uint64_t answer_digest, answer_offset;
    uint8_t answer_first;

    pthread_mutex_t mutex; /* protects `woken` */
    pthread_cond_t told;
    bool woken;
};

static void owner_wake(void *context)
{
    struct owner *owner = context;

    pthread_mutex_lock(&owner->mutex);
    owner->woken = true;
    pthread_cond_signal(&owner->told);
    pthread_mutex_unlock(&owner->mutex);
}

static void owner_persisted(void *context, decree_lsn lsn)
{
    ((struct owner *)context)->persisted = lsn;
}

static void owner_fetched(void *context, decree_node_id, const struct decree_pvalue *,
                          uint32_t count)
{
    ((struct owner *)context)->empty_fetches += count == 0;
}

static void owner_trouble(void *context, int system_errno, const char *what)
{
    assert_true(strlen(what) > 0);
    ((struct owner *)context)->trouble_errno = system_errno;
}

static void owner_checkpointed(void *context, uint64_t bytes, int error, const char *what)
{
    struct owner *owner = context;

    assert_true(error == 0 || strlen(what) > 0);
    owner->reports++;
    owner->report_error = error;
    owner->report_bytes = bytes;
}

static void owner_checkpoint_read(void *context, decree_node_id to,
                                  const struct journal_piece *piece)
{
    struct owner *owner = context;

    assert_int_equal(to, 3);
    assert_int_equal(piece->bytes, 2 * PIECE);
    assert_int_equal(piece->value->size, PIECE);
    owner->answers++;
    owner->answer_digest = piece->digest;
    owner->answer_offset = piece->offset;
    owner->answer_first = piece->value->data[0];
}

static int owner_restore(void *context, const struct decree_record *record)
{
    struct owner *owner = context;

    if (owner->first_restored == 0)
        owner->first_restored = record->lsn;
    return 0;
}

static int owner_load(void *context, const uint8_t *data, size_t size, uint64_t bytes)
{
    struct owner *owner = context;

    assert_true(size <= bytes);
    if (owner->loaded_bytes == 0)
        owner->loaded_first = data[0];
    owner->loaded_bytes += size;
    return 0;
}

static void owner_start(struct owner *owner)
{
    struct disk_journal_options disk_options = {.fs = &owner->gated.fs,
                                                .directory = FIXTURE_DIRECTORY,
                                                .member_name = "n1",
                                                .member_id = 1,
                                                .segment_bytes = FIXTURE_SEGMENT_BYTES,
                                                .value_bytes_max = FIXTURE_VALUE_MAX};
    struct journal_thread_options options = {.sink = {owner, owner_persisted, owner_fetched,
                                                      owner_trouble, owner_checkpointed,
                                                      owner_checkpoint_read},
                                             .wake = owner_wake,
                                             .wake_context = owner,
                                             .checkpoint_bytes = owner->checkpoint_bytes};
    struct disk_journal *journal;
    struct store_error error;
    uint64_t bytes;

    owner->first_restored = owner->loaded_bytes = 0;
    assert_int_equal(disk_journal_open(&journal, &disk_options, &error), 0);
    assert_int_equal(disk_journal_load_checkpoint(journal, owner_load, owner, &bytes, &error), 0);
    assert_int_equal(bytes, owner->loaded_bytes);
    assert_int_equal(disk_journal_recover(journal, owner_restore, owner, &error), 0);
    owner->appended = owner->persisted = disk_journal_written_lsn(journal);
    assert_int_equal(journal_thread_start(&owner->thread, journal, &options), 0);
    owner->port = journal_thread_port(owner->thread);
}

static void owner_stop(struct owner *owner)
{
    owner->port->ops->close(owner->port);
}

static void owner_release(struct owner *owner)
{
    owner_stop(owner);
    gated_fs_release(&owner->gated);
    fake_disk_free(owner->disk);
    pthread_cond_destroy(&owner->told);
    pthread_mutex_destroy(&owner->mutex);
}

/* Sleeps until the journal wakes its owner, and then polls it. */
static void owner_poll(struct owner *owner)
{
    pthread_mutex_lock(&owner->mutex);
    while (!owner->woken)
        pthread_cond_wait(&owner->told, &owner->mutex);
    owner->woken = false;
    pthread_mutex_unlock(&owner->mutex);
    journal_thread_poll(owner->thread);
}

static void append(struct owner *owner, uint32_t batches)
{
    struct decree_record records[BATCH];

    for (uint32_t i = 0; i < batches; i++) {
        fixture_records(records, BATCH, owner->appended + 1, VALUE_MAX);
        owner->appended += BATCH;
        owner->port->ops->append(owner->port, records, BATCH, owner->appended);
        fixture_drop(records, BATCH);
        while (owner->persisted < owner->appended)
            owner_poll(owner);
    }
}

/* Starts a journal, and permits checkpoints. To be sure that the journal's thread has seen the
 * permission, it then appends two batches. The second one can become durable only after that. */
static void owner_init(struct owner *owner)
{
    *owner = (struct owner){.disk = fake_disk_new(1), .checkpoint_bytes = FIXTURE_SEGMENT_BYTES};
    gated_fs_init(&owner->gated, owner->disk);
    pthread_mutex_init(&owner->mutex, NULL);
    pthread_cond_init(&owner->told, NULL);
    owner_start(owner);
    append(owner, 8);
    assert_false(owner->port->ops->wants_checkpoint(owner->port, false));
    owner->port->ops->permit_checkpoints(owner->port);
    append(owner, 2);
    assert_true(owner->port->ops->wants_checkpoint(owner->port, false));
}

/* Waits until the journal answers an order for a checkpoint, and returns the error. */
static int wait_report(struct owner *owner, uint32_t reports)
{
    while (owner->reports == reports)
        owner_poll(owner);
    assert_int_equal(owner->reports, reports + 1);
    return owner->report_error;
}

static int write_piece(struct owner *owner, uint8_t byte, bool first)
{
    static uint8_t bytes[PIECE];
    uint32_t reports = owner->reports;
    struct decree_value *value;
    int error;

    memset(bytes, byte, PIECE);
    value = decree_value_copy(bytes, PIECE);
    owner->port->ops->write_checkpoint(owner->port, value, first);
    error = wait_report(owner, reports);
    assert_int_equal(value->refs, 1);
    decree_value_unref(value);
    return error;
}

/* Writes a checkpoint of two pieces, and appends records in between, which the journal must
 * keep. Returns the number of the first such record. */
static decree_lsn checkpoint(struct owner *owner, uint8_t byte)
{
    decree_lsn first_lsn = owner->appended + 1;
    uint32_t reports;

    assert_int_equal(write_piece(owner, byte, true), 0);
    append(owner, 1);
    assert_int_equal(write_piece(owner, (uint8_t)(byte + 1), false), 0);
    reports = owner->reports;
    owner->port->ops->finish_checkpoint(owner->port, first_lsn, 0);
    assert_int_equal(wait_report(owner, reports), 0);
    assert_int_equal(owner->report_bytes, 2 * PIECE);
    return first_lsn;
}

static bool has_file(struct owner *owner, const char *name)
{
    bool found;

    pthread_mutex_lock(&owner->gated.mutex);
    found = fake_disk_file(owner->disk, name) != NULL;
    pthread_mutex_unlock(&owner->gated.mutex);
    return found;
}

static void wait_for_file(struct owner *owner, const char *name, bool exists)
{
    pthread_mutex_lock(&owner->gated.mutex);
    while ((fake_disk_file(owner->disk, name) != NULL) != exists)
        pthread_cond_wait(&owner->gated.changed, &owner->gated.mutex);
    pthread_mutex_unlock(&owner->gated.mutex);
}

static void test_a_restart_reads_the_checkpoint_and_what_follows(void **)
{
    struct owner owner;
    decree_lsn first_lsn, last;

    owner_init(&owner);
    checkpoint(&owner, 10);
    append(&owner, 3);
    first_lsn = checkpoint(&owner, 20);
    append(&owner, 3);
    last = owner.appended;
    owner_stop(&owner);
    assert_false(has_file(&owner, FIXTURE_DIRECTORY "/0000000001.checkpoint"));
    owner_start(&owner);
    assert_int_equal(owner.loaded_bytes, 2 * PIECE);
    assert_int_equal(owner.loaded_first, 20);
    assert_int_equal(owner.first_restored, first_lsn);
    assert_int_equal(owner.appended, last);
    owner_release(&owner);
}

/* Writes a checkpoint. Meanwhile the journal grows by `batches` batches, which the cut must
 * keep. */
static void cut_after(struct owner *owner, uint32_t batches, uint64_t again_bytes)
{
    decree_lsn first_lsn = owner->appended + 1;
    uint32_t reports;

    assert_int_equal(write_piece(owner, 1, true), 0);
    append(owner, batches);
    reports = owner->reports;
    owner->port->ops->finish_checkpoint(owner->port, first_lsn, again_bytes);
    assert_int_equal(wait_report(owner, reports), 0);
    append(owner, 2); /* the cut is carried out before the last batch */
}

/* The cut keeps many records, such as those of registers. Another checkpoint would not make the
 * journal any smaller. */
static void test_what_outlives_a_cut_makes_no_checkpoint_due(void **)
{
    struct owner owner;

    owner_init(&owner);
    cut_after(&owner, 20, 20 * BATCH * VALUE_MAX / 2);
    assert_false(owner.port->ops->wants_checkpoint(owner.port, false));
    append(&owner, 20);
    assert_true(owner.port->ops->wants_checkpoint(owner.port, false));
    owner_release(&owner);
}

/* Records that are written during a checkpoint count towards the next one. Otherwise the journal
 * would stay too large if no more writes came after a burst. */
static void test_what_is_written_meanwhile_makes_the_next_one_due(void **)
{
    struct owner owner;

    owner_init(&owner);
    cut_after(&owner, 40, 0);
    assert_true(owner.port->ops->wants_checkpoint(owner.port, false));
    owner_release(&owner);
}

/* Returns true if a checkpoint would be due during a burst of writes, given the journal's
 * growth, the state's size, and the owner's last checkpoint. */
static bool is_due_in_burst(struct owner *owner, uint64_t grown_mib, uint64_t state_mib)
{
    const struct checkpoint_policy *own = &((struct journal_driver *)owner->port)->schedule.policy;
    struct checkpoint_policy policy = {.weight = 1, .rewritten_bytes = own->rewritten_bytes};

    owner->port->ops->note_state_size(owner->port, state_mib << 20);
    policy.state_bytes = own->state_bytes;
    policy.state.sizes.grown_bytes = policy.state.sizes.replay_bytes = grown_mib << 20;
    return checkpoint_policy_is_ripe(&policy, false) && checkpoint_policy_is_due(&policy, false, 1);
}

static void test_a_burst_delays_only_a_checkpoint_that_frees_nothing(void **)
{
    struct owner owner;

    owner_init(&owner);
    assert_false(is_due_in_burst(&owner, 100, 100));
    assert_true(is_due_in_burst(&owner, 100, 10));
    /* These are bytes of registers, which count as a part of the state. */
    cut_after(&owner, 1, UINT64_C(1000) << 20);
    assert_false(is_due_in_burst(&owner, 100, 1000));
    assert_true(is_due_in_burst(&owner, 200, 1000));
    assert_false(is_due_in_burst(&owner, 200, 1200));
    owner_release(&owner);
}

/* Lets the disk grow by so many bytes. */
static void limit_disk(struct owner *owner, uint64_t more)
{
    uint64_t bytes = more;

    pthread_mutex_lock(&owner->gated.mutex);
    for (int i = 0; i < FAKE_FILES_MAX; i++)
        if (owner->disk->seen[i].name[0] != '\0')
            bytes += owner->disk->files[owner->disk->seen[i].file].seen_size;
    owner->disk->bytes_max = bytes;
    pthread_mutex_unlock(&owner->gated.mutex);
}

static void test_the_tail_gives_way_on_a_full_disk(void **)
{
    struct owner owner;

    owner_init(&owner);
    owner_stop(&owner);
    /* a cut keeps this many bytes of the journal's end */
    owner.checkpoint_bytes = 10 * FIXTURE_SEGMENT_BYTES;
    owner_start(&owner);
    append(&owner, 10);
    checkpoint(&owner, 1);
    append(&owner, 2);
    assert_true(has_file(&owner, SEGMENT_1));
    assert_true(has_file(&owner, SEGMENT_3));
    limit_disk(&owner, 2000);
    append(&owner, 20);
    assert_false(has_file(&owner, SEGMENT_1));
    assert_int_equal(owner.trouble_errno, 0);
    owner_release(&owner);
}

static void test_an_unfinished_checkpoint_gives_way_on_a_full_disk(void **)
{
    struct owner owner;

    owner_init(&owner);
    assert_int_equal(write_piece(&owner, 1, true), 0);
    assert_true(has_file(&owner, UNFINISHED));
    limit_disk(&owner, 2000);
    append(&owner, 12);
    assert_false(has_file(&owner, UNFINISHED));
    assert_int_equal(write_piece(&owner, 2, false), DECREE_CLOSED);
    limit_disk(&owner, 100 * PIECE);
    checkpoint(&owner, 3);
    owner_release(&owner);
}

static void test_close_gives_up_an_unfinished_checkpoint(void **)
{
    struct owner owner;

    owner_init(&owner);
    assert_int_equal(write_piece(&owner, 1, true), 0);
    owner_stop(&owner);
    assert_false(has_file(&owner, UNFINISHED));
    owner_start(&owner);
    assert_int_equal(owner.loaded_bytes, 0);
    assert_int_equal(owner.first_restored, 1);
    owner_release(&owner);
}

/* The journal closes during the checkpoint's last sync. Whether the file still gets its name
 * depends on timing, but a start must find the old state or the new one. */
static void test_close_while_a_checkpoint_is_completed(void **)
{
    struct owner owner;
    decree_lsn last;

    owner_init(&owner);
    append(&owner, 1);
    last = owner.appended;
    assert_int_equal(write_piece(&owner, 1, true), 0);
    gated_fs_shut(&owner.gated);
    owner.port->ops->finish_checkpoint(owner.port, last, 0);
    gated_fs_wait(&owner.gated);
    gated_fs_open(&owner.gated);
    owner_stop(&owner);
    assert_false(has_file(&owner, UNFINISHED));
    owner_start(&owner);
    assert_int_equal(owner.appended, last);
    assert_int_equal(owner.first_restored, owner.loaded_bytes == 0 ? 1 : last);
    owner_release(&owner);
}

static void ask_piece(struct owner *owner, uint64_t digest, uint64_t offset)
{
    uint32_t answers = owner->answers;

    owner->port->ops->read_checkpoint(owner->port, 3, digest, offset);
    while (owner->answers == answers)
        owner_poll(owner);
}

/* A peer gets all pieces of the checkpoint that it has begun to fetch, even if a later one
 * exists by then. */
static void test_peers_read_one_checkpoint_to_its_end(void **)
{
    struct owner owner;
    uint64_t digest;

    owner_init(&owner);
    checkpoint(&owner, 10);
    ask_piece(&owner, 0, 0);
    digest = owner.answer_digest;
    assert_int_equal(owner.answer_offset, 0);
    assert_int_equal(owner.answer_first, 10);
    checkpoint(&owner, 20);
    append(&owner, 2);
    ask_piece(&owner, digest, PIECE);
    assert_int_equal(owner.answer_digest, digest);
    assert_int_equal(owner.answer_offset, PIECE);
    assert_int_equal(owner.answer_first, 11);
    ask_piece(&owner, digest + 1, PIECE); /* this checkpoint is gone, so the peer must begin anew */
    assert_int_equal(owner.answer_offset, 0);
    assert_int_equal(owner.answer_digest, digest);
    ask_piece(&owner, 0, 0); /* the peer has loaded the first checkpoint, and needs a later one */
    assert_int_equal(owner.answer_first, 20);
    owner_release(&owner);
}

/* A peer asks for the checkpoint, and the read finds it damaged. The next start would fail, so
 * the node writes another one. */
static void test_a_damaged_checkpoint_is_replaced(void **)
{
    struct fake_file *file;
    struct owner owner;

    owner_init(&owner);
    checkpoint(&owner, 10);
    append(&owner, 2); /* the cut is carried out before the last batch */
    assert_false(owner.port->ops->wants_checkpoint(owner.port, false));
    pthread_mutex_lock(&owner.gated.mutex);
    file = fake_disk_file(owner.disk, FIXTURE_DIRECTORY "/0000000001.checkpoint");
    file->seen[CHECKPOINT_PIECES_AT + 7] ^= 1;
    pthread_mutex_unlock(&owner.gated.mutex);
    owner.port->ops->read_checkpoint(owner.port, 3, 0, 0);
    append(&owner, 2);
    assert_true(owner.port->ops->wants_checkpoint(owner.port, false));
    checkpoint(&owner, 20);
    append(&owner, 2);
    assert_false(owner.port->ops->wants_checkpoint(owner.port, false));
    ask_piece(&owner, 0, 0);
    assert_int_equal(owner.answer_first, 20);
    owner_release(&owner);
}

static void test_a_checkpoint_replaces_a_segment_with_rot(void **)
{
    struct decree_record record = {.type = DECREE_RECORD_ACCEPT, .pvalue.slot = 1000};
    struct decree_fetch fetch = {.to = 3, .first = 1000, .last = 1000};
    struct owner owner;

    owner_init(&owner);
    owner_stop(&owner);
    owner.checkpoint_bytes = UINT32_MAX;
    owner_start(&owner);
    assert_false(owner.port->ops->wants_checkpoint(owner.port, false));
    assert_true(owner.port->ops->wants_checkpoint(owner.port, true));
    owner.port->ops->append(owner.port, &record, 1, ++owner.appended);
    while (owner.persisted < owner.appended)
        owner_poll(&owner);
    pthread_mutex_lock(&owner.gated.mutex);
    memset(fake_disk_file(owner.disk, SEGMENT_3)->seen, 0, FIXTURE_SEGMENT_BYTES);
    pthread_mutex_unlock(&owner.gated.mutex);
    owner.port->ops->fetch(owner.port, &fetch);
    while (owner.empty_fetches == 0)
        owner_poll(&owner);
    assert_true(owner.port->ops->wants_checkpoint(owner.port, false));
    checkpoint(&owner, 1);
    wait_for_file(&owner, SEGMENT_3, false);
    assert_false(owner.port->ops->wants_checkpoint(owner.port, false));
    owner_stop(&owner);
    owner_start(&owner);
    owner_release(&owner);
}

static void keep_byte(struct owner *owner, uint8_t byte)
{
    struct journal_members members = {.contents = decree_value_copy(&byte, 1)};

    owner->port->ops->keep_members(owner->port, &members);
    decree_value_unref(members.contents);
}

static void test_members_are_stored_after_a_full_disk_and_at_close(void **)
{
    struct decree_value *contents;
    struct store_error error;
    struct owner owner;

    owner_init(&owner);
    wait_for_file(&owner, FIXTURE_DIRECTORY "/0000000004.journal", true);
    limit_disk(&owner, 100);
    keep_byte(&owner, 1);
    append(&owner, 2);
    assert_false(has_file(&owner, FIXTURE_DIRECTORY "/members"));
    limit_disk(&owner, PIECE);
    wait_for_file(&owner, FIXTURE_DIRECTORY "/members", true);
    keep_byte(&owner, 2);
    keep_byte(&owner, 3);
    owner_stop(&owner);
    assert_int_equal(members_file_read(&owner.gated.fs, FIXTURE_DIRECTORY, &contents, &error), 0);
    assert_int_equal(contents->data[0], 3);
    decree_value_unref(contents);
    owner_start(&owner);
    owner_release(&owner);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_restart_reads_the_checkpoint_and_what_follows),
        cmocka_unit_test(test_what_outlives_a_cut_makes_no_checkpoint_due),
        cmocka_unit_test(test_what_is_written_meanwhile_makes_the_next_one_due),
        cmocka_unit_test(test_a_burst_delays_only_a_checkpoint_that_frees_nothing),
        cmocka_unit_test(test_the_tail_gives_way_on_a_full_disk),
        cmocka_unit_test(test_an_unfinished_checkpoint_gives_way_on_a_full_disk),
        cmocka_unit_test(test_close_gives_up_an_unfinished_checkpoint),
        cmocka_unit_test(test_close_while_a_checkpoint_is_completed),
        cmocka_unit_test(test_peers_read_one_checkpoint_to_its_end),
        cmocka_unit_test(test_a_damaged_checkpoint_is_replaced),
        cmocka_unit_test(test_a_checkpoint_replaces_a_segment_with_rot),
        cmocka_unit_test(test_members_are_stored_after_a_full_disk_and_at_close),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
