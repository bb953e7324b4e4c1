/* SPDX-License-Identifier: MIT */
/* kv_slab_faults_test.c -- slab files on a disk that fails to read them, or is nearly full. */
#include <errno.h>

#include "slab_member.h"
#include "slab_read.h"

static struct {
    /* These bytes of a mapping could not be read, and show zeros. It is NULL if all are
     * readable. */
    uint8_t *bytes;
    uint8_t lost[16];
    int error; /* a second read of these bytes fails with this errno */
    unsigned rereads;
    struct slab_event event; /* the last event that was reported */
} unread;

static void fail_to_read(const uint8_t *bytes, int error)
{
    unread.bytes = (uint8_t *)(uintptr_t)bytes;
    unread.error = error;
    memcpy(unread.lost, bytes, sizeof(unread.lost));
    memset(unread.bytes, 0, sizeof(unread.lost));
}

static int read_again(void *context, uint64_t number, const uint8_t *bytes, size_t size)
{
    (void)context, (void)number;
    if (unread.bytes == NULL || unread.bytes >= bytes + size ||
        unread.bytes + sizeof(unread.lost) <= bytes)
        return 0;
    unread.rereads++;
    if (unread.error != 0)
        return unread.error;
    memcpy(unread.bytes, unread.lost, sizeof(unread.lost));
    unread.bytes = NULL;
    return 0;
}

static void keep_event(void *, const struct slab_event *event)
{
    unread.event = *event;
}

static struct slab_file *use_failing_reads(struct member *member)
{
    memset(&unread, 0, sizeof(unread));
    member->bed.folder.disk.reread = member->bed.slabs.disk.reread = read_again;
    member->bed.folder.disk.report = keep_event;
    return slab_folder_next(&member->bed.folder, NULL);
}

static void a_read_that_fails_once_is_repeated_wherever_it_is(void **)
{
    struct member *member = member_with_a_file();
    const struct slab_file *file = use_failing_reads(member);

    for (uint64_t at = 0; at + sizeof(unread.lost) <= file->size; at += 3) {
        for (int is_scrubbed = 0; is_scrubbed <= 1; is_scrubbed++) {
            fail_to_read(file->mapped + at, 0);
            (is_scrubbed ? assert_same_at_rest : assert_same)(member);
            (void)read_again(NULL, 0, file->mapped, (size_t)file->size);
        }
        fail_to_read(file->mapped + at, 0);
        copy_by_image(member);
        (void)read_again(NULL, 0, file->mapped, (size_t)file->size);
    }
    assert_int_equal(unread.event.kind, 0);
    member_free(member);
}

static void a_read_error_keeps_its_errno_and_ends_with_its_cause(void **)
{
    for (int is_rotten = 0; is_rotten <= 1; is_rotten++) {
        struct member *member = member_with_a_file();
        const struct slab_file *file = use_failing_reads(member);
        struct kv_damage damage;

        fail_to_read(file->mapped + file->size - sizeof(unread.lost), ESTALE);
        for (unsigned round = 1; round <= 3; round++) {
            assert_true(hash_of(member->kv) != hash_of(member->plain));
            assert_true(kv_is_unreadable(member->kv));
            assert_int_equal(unread.rereads, round); /* only the background job reads them again */
            kv_retry_files(member->kv);
            rest(member);
        }
        assert_true(unread.event.kind == SLAB_VALUE_DAMAGED && unread.event.error == ESTALE);
        unread.error = 0;
        unread.lost[0] ^= (uint8_t)is_rotten;
        kv_retry_files(member->kv);
        rest(member);
        assert_int_equal(kv_damage_next(member->kv, 0, &damage), is_rotten);
        assert_int_equal(unread.event.error, is_rotten ? 0 : ESTALE);
        assert_int_equal(member->bed.folder.unread_slabs, 0);
        if (!is_rotten)
            assert_same_at_rest(member);
        member_free(member);
    }
}

/* Makes a read fail. The second read succeeds, fails or gives wrong bytes, as `outcome` says. */
static void fail_with_outcome(const uint8_t *bytes, int outcome)
{
    fail_to_read(bytes, slab_errno(outcome));
    if (outcome == SLAB_BAD_SOURCE)
        memset(unread.lost, 0, sizeof(unread.lost));
}

static void each_check_tells_a_read_error_from_damage(void **)
{
    static const int outcomes[] = {0, EIO, SLAB_BAD_SOURCE};

    for (size_t i = 0; i < sizeof(outcomes) / sizeof(outcomes[0]); i++) {
        struct member *member = member_with_a_file();
        const struct slab_file *file = use_failing_reads(member);
        const struct slab_table *table = &member->kv->store.slabs[0].filed->table;
        struct slab_origin origin = {&member->bed.folder.disk, file->number};
        struct slab_item item;

        assert_int_equal(slab_read_item(origin, table, 6, &item), 0);
        fail_with_outcome(item.record.value.data, outcomes[i]);
        assert_int_equal(slab_check_value(origin, &item), outcomes[i]);
        fail_with_outcome(item.head.data, outcomes[i]);
        assert_int_equal(slab_read_item(origin, table, 6, &item), outcomes[i]);
        fail_with_outcome(table->bytes, outcomes[i]);
        assert_int_equal(slab_check_order(origin, table), outcomes[i]);
        fail_with_outcome(file->mapped, outcomes[i]);
        assert_int_equal(slab_check_header(origin, file->mapped), outcomes[i]);
        member_free(member);
    }
}

static void fail_at_loss(void *context, const struct kv_loss *loss)
{
    (void)context, (void)loss;
    fail();
}

static void what_the_disk_cannot_read_is_not_given_up(void **)
{
    struct member *member = member_with_a_file();
    const struct slab_file *file;

    cut_power(member);
    only_file(member)->cache[SLAB_FILE_HEADER_BYTES + 3] ^= 1;
    start(member);
    file = use_failing_reads(member);
    fail_to_read(file->mapped + file->size - sizeof(unread.lost), EIO);
    assert_int_equal(kv_give_up_damage(member->kv, fail_at_loss, NULL), 0);
    assert_true(!kv_is_complete(member->kv) && kv_is_unreadable(member->kv));
    member_free(member);
}

static int (*create_plainly)(void *context, uint64_t number, uint64_t size, bool frees_space,
                             int *ret_file);
static uint8_t *byte_to_rot; /* create_and_rot() flips a bit of it, unless it is NULL */

/* Creates a slab file, and damages byte_to_rot. At this time a rewrite has checked its sources,
 * and is about to copy them. */
static int create_and_rot(void *context, uint64_t number, uint64_t size, bool frees_space,
                          int *ret_file)
{
    if (byte_to_rot != NULL)
        *byte_to_rot ^= 1;
    return create_plainly(context, number, size, frees_space, ret_file);
}

static void a_rewrite_checks_what_it_copies(void **)
{
    struct member *member = member_with_a_file();
    struct slab_file *file = use_failing_reads(member);
    uint8_t *last = (uint8_t *)(uintptr_t)file->mapped + file->size - 1;

    create_plainly = member->bed.slabs.disk.create;
    member->bed.slabs.disk.create = create_and_rot;
    byte_to_rot = last;
    file->is_flawed = true;
    kv_retry_files(member->kv);
    rest(member);
    assert_ptr_equal(file->store, &member->kv->store);
    assert_int_equal(unread.event.kind, SLAB_VALUE_DAMAGED);
    *last ^= 1;
    byte_to_rot = NULL;
    assert_same_at_rest(member);
    kv_retry_files(member->kv);
    assert_same_at_rest(member);
    assert_null(file->store);
    member_free(member);
}

/* A page that cannot be read turns into zeros. If that happens while an image is written, the
 * image must fail. Otherwise its checksums would be computed over the zeros, and the peer would
 * accept them. */
static void an_image_fails_if_a_page_has_turned_into_zeros_meanwhile(void **)
{
    struct member *member = member_with_a_file();
    struct image_writer *writer = image_writer_new(member->kv);
    uint8_t data[4096];
    size_t size;

    member->bed.folder.damaged_reads++;
    assert_true(kv_is_unreadable(member->kv));
    while (image_writer_read(writer, data, sizeof(data), &size))
        assert_false(image_writer_is_done(writer));
    image_writer_free(writer);
    copy_by_image(member);
    member_free(member);
}

/* ---- a disk that is nearly full ---- */

static void a_tight_disk_frees_small_values_with_the_room_that_it_has(void **)
{
    struct member *member = member_new(
        1, (struct slab_limits){.held = 1 << 20, .file = 1 << 20, .slack = 1 << 16, .block = 64});
    struct slab_folder *folder = &member->bed.folder;
    uint64_t before;

    for (unsigned i = 0; i < 800; i++) {
        put_number(member, i, 100, 0);
        if (i % 200 == 199)
            checkpoint(member);
    }
    for (unsigned i = 0; i < 800; i += 3)
        put_number(member, i, 0, 0);
    compact(member, kv_revision(member->plain));
    rest(member);
    checkpoint(member);
    before = folder_bytes(member);

    folder->is_tight = true;
    folder->rewrite_bytes_max = folder->largest_bytes / 2;
    kv_retry_files(member->kv);
    rest(member);
    assert_int_equal(folder_bytes(member), before);

    folder->rewrite_bytes_max = folder->largest_bytes;
    kv_retry_files(member->kv);
    (void)kv_tidy(member->kv);
    assert_true(sim_slabs_run(&member->bed.slabs, false));
    assert_in_range(folder_bytes(member) - before, 1, folder->rewrite_bytes_max + 128);
    rest(member);
    assert_true(slab_folder_wants_list(folder));
    checkpoint(member);
    assert_true(folder_bytes(member) < before * 3 / 4);
    assert_same(member);
    member_free(member);
}

static void a_list_is_wanted_until_one_that_began_later_is_durable(void **)
{
    struct member *member = member_with_a_file();
    struct slab_folder *folder = &member->bed.folder;

    assert_false(slab_folder_wants_list(folder));
    folder->wants_list = true;
    for (int attempt = 0; attempt < 2; attempt++) {
        for (member->is_saved = false; !member->is_saved; rest(member))
            save_some(member);
        assert_true(slab_folder_wants_list(folder));
    }
    folder->wants_list = true; /* This reason comes too late for the list that is written. */
    checkpoint(member);
    assert_true(slab_folder_wants_list(folder));
    checkpoint(member);
    assert_false(slab_folder_wants_list(folder));

    slab_folder_begin_checkpoint(
        folder); /* A small store writes a whole image instead of a list. */
    folder->wants_list = true;
    slab_folder_on_durable(folder);
    assert_true(slab_folder_wants_list(folder));
    slab_folder_begin_checkpoint(folder);
    slab_folder_on_durable(folder);
    assert_false(slab_folder_wants_list(folder));
    member_free(member);
}

/* The member writes nothing after its start, as on a disk that such files have filled. */
static void a_start_deletes_the_files_that_no_checkpoint_names(void **)
{
    struct member *member = member_with_a_file();
    uint64_t before = folder_bytes(member);

    put_number(member, 9, 200, 0);
    for (; !member->is_saved; rest(member))
        save_some(member);
    member->is_saved = false;
    cut_power(member);
    assert_true(folder_bytes(member) > before);
    start(member);
    rest(member);
    assert_int_equal(folder_bytes(member), before);
    assert_same(member);
    member_free(member);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_read_that_fails_once_is_repeated_wherever_it_is),
        cmocka_unit_test(a_read_error_keeps_its_errno_and_ends_with_its_cause),
        cmocka_unit_test(each_check_tells_a_read_error_from_damage),
        cmocka_unit_test(what_the_disk_cannot_read_is_not_given_up),
        cmocka_unit_test(a_rewrite_checks_what_it_copies),
        cmocka_unit_test(an_image_fails_if_a_page_has_turned_into_zeros_meanwhile),
        cmocka_unit_test(a_tight_disk_frees_small_values_with_the_room_that_it_has),
        cmocka_unit_test(a_list_is_wanted_until_one_that_began_later_is_durable),
        cmocka_unit_test(a_start_deletes_the_files_that_no_checkpoint_names),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
