/* SPDX-License-Identifier: MIT */
/* image_damage_test.c -- a store with damaged values can still send its image. In the copy,
 * these values stay marked as damaged until they are repaired. */
#include "slab_member.h"
#include "spare_values.h"

/* Restarts the member with one flipped bit in its slab file. Returns false if that bit is not in
 * a live value. */
static bool restart_with_flip(struct member *member, uint64_t at)
{
    cut_power(member);
    only_file(member)->cache[at] ^= 1;
    start(member);
    return kv_is_complete(member->kv) && hash_of(member->kv) != hash_of(member->plain);
}

static enum snapshot_error pass_state(struct member *sender, struct image_loader *loader,
                                      struct kv **ret_kv)
{
    struct image_writer *writer = image_writer_new_with_damage(sender->kv);
    enum snapshot_error error;
    uint8_t data[100];
    size_t size;

    while (!image_writer_is_done(writer)) {
        assert_true(image_writer_read(writer, data, sizeof(data), &size));
        (void)image_loader_add(loader, data, size);
        /* A client that reads the damaged value must not make the image fail. */
        (void)hash_of(sender->kv);
    }
    error = image_loader_finish(loader, ret_kv);
    image_writer_free(writer);
    image_loader_free(loader);
    return error;
}

static void replace_store(struct member *receiver, struct member *sender,
                          struct spare_values *spares)
{
    struct kv_options options = options_of(receiver);
    struct image_loader *loader = image_loader_new(&options);
    struct kv *kv;

    image_loader_replace(loader, &receiver->kv, spares);
    assert_int_equal(pass_state(sender, loader, &kv), SNAPSHOT_OK);
    kv_free(receiver->kv);
    receiver->kv = kv;
    checkpoint(receiver);
}

static uint64_t damaged_reads_of_all(struct member *member)
{
    uint64_t before = kv_damaged_reads(member->kv);

    (void)hash_of(member->kv);
    return kv_damaged_reads(member->kv) - before;
}

static uint64_t digest_of(struct kv *kv)
{
    while (kv_tidy(kv) || kv_digest_prepare(kv)) {}
    return kv_digest(kv);
}

static void repair_from(struct kv *kv, const struct kv *sender)
{
    struct byte_buffer bytes = {0};
    struct kv_damage damage;
    struct kv_repairer *repairer;

    assert_true(kv_damage_next(kv, 0, &damage));
    repairer = kv_repairer_new(&damage);
    assert_false(kv_repair_give(sender, &damage.range, SIZE_MAX, &bytes));
    assert_true(kv_repairer_add(repairer, bytes.data, bytes.size));
    assert_int_equal(kv_repairer_finish(repairer, kv), KV_REPAIRED);
    kv_repairer_free(repairer);
    byte_buffer_release(&bytes);
}

/* Runs the check for a flip in each of the three large values. */
static void for_each_damaged_sender(void (*check)(struct member *sender))
{
    unsigned count = 0;

    for (uint64_t back = 1; back < 4 * 130; back += 130) {
        struct member *sender = member_with_a_file();

        /* this value stays in memory, but the image puts it into one slab with filed values */
        put_number(sender, 9, 200, 0);
        if (restart_with_flip(sender, only_file(sender)->size - back)) {
            check(sender);
            count++;
        }
        member_free(sender);
    }
    assert_int_equal(count, 3);
}

static void check_empty_receiver(struct member *sender)
{
    struct member *receiver = member_new(2, LIMITS);
    struct kv_damage damage;

    replace_store(receiver, sender, NULL);
    assert_true(kv_damage_next(receiver->kv, 0, &damage));
    assert_true(digest_of(receiver->kv) == digest_of(sender->plain));
    assert_int_equal(damaged_reads_of_all(receiver), 1);
    cut_power(receiver);
    start(receiver);
    assert_int_equal(damaged_reads_of_all(receiver), 1);
    repair_from(receiver->kv, sender->plain);
    assert_true(hash_of(receiver->kv) == hash_of(sender->plain));
    assert_int_equal(damaged_reads_of_all(receiver), 0);
    member_free(receiver);
}

static void a_value_stays_damaged_at_the_receiver_until_it_is_repaired(void **)
{
    for_each_damaged_sender(check_empty_receiver);
}

static void check_receiver_with_a_copy(struct member *sender)
{
    struct member *receiver = member_with_a_file();
    struct kv_damage damage;

    replace_store(receiver, sender, NULL);
    assert_false(kv_damage_next(receiver->kv, 0, &damage));
    assert_true(hash_of(receiver->kv) == hash_of(sender->plain));
    member_free(receiver);
}

static void a_receiver_keeps_its_own_whole_copy(void **)
{
    for_each_damaged_sender(check_receiver_with_a_copy);
}

/* Expects that the receiver gets a state without damage, if it has the sender's commands from
 * first_command on. */
static void expect_whole_state(struct member *receiver, struct member *sender, size_t first_command)
{
    struct spare_values spares = {.all = NULL};
    struct kv_damage damage;

    assert_true(spare_values_add(&spares, (const uint8_t *)"malformed", 9));
    for (size_t i = first_command; i < sender->count; i++)
        assert_true(spare_values_add(&spares, sender->log[i].data, sender->log[i].size));
    replace_store(receiver, sender, &spares);
    assert_false(kv_damage_next(receiver->kv, 0, &damage));
    assert_true(hash_of(receiver->kv) == hash_of(sender->plain));
    spare_values_release(&spares);
    member_free(receiver);
}

static void check_receiver_with_commands(struct member *sender)
{
    expect_whole_state(member_new(2, LIMITS), sender, 0);
}

static void a_receiver_takes_the_value_from_a_command_that_it_has_not_applied(void **)
{
    for_each_damaged_sender(check_receiver_with_commands);
}

/* Both members have one put. Only the sender applies the command, and its value rots there. */
static void check_last_command(const struct command *command)
{
    struct member *sender = member_new(1, LIMITS), *receiver = member_new(2, LIMITS);

    put_number(sender, 1, 200, 0);
    put_number(receiver, 1, 200, 0);
    apply_both(sender, command);
    checkpoint(sender);
    assert_true(restart_with_flip(sender, only_file(sender)->size - 100));
    expect_whole_state(receiver, sender, 1);
    member_free(sender);
}

static void the_value_may_be_in_either_branch_of_a_nested_txn(void **)
{
    static const uint8_t value[200] = {7};
    struct command put = {.op = COMMAND_PUT,
                          .u.put = {.key = text("a"), .value = {value, sizeof(value)}}};
    struct command inner = {.op = COMMAND_TXN, .u.txn = {.success = &put, .success_count = 1}};
    struct command_compare fails = {.key = text("a"), .number = 5};

    check_last_command(&(struct command){
        .op = COMMAND_TXN,
        .u.txn = {.compares = &fails, .compare_count = 1, .failure = &inner, .failure_count = 1}});
}

static void a_value_that_a_put_has_kept_comes_from_the_old_store(void **)
{
    check_last_command(&(struct command){.op = COMMAND_PUT,
                                         .u.put = {.key = text("key0001"), .ignore_value = true}});
}

static void check_receiver_without_files(struct member *sender)
{
    struct kv *kv;

    assert_int_equal(pass_state(sender, image_loader_new(NULL), &kv), SNAPSHOT_DAMAGED);
}

static void a_receiver_that_cannot_mark_the_value_refuses_the_image(void **)
{
    for_each_damaged_sender(check_receiver_without_files);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_value_stays_damaged_at_the_receiver_until_it_is_repaired),
        cmocka_unit_test(a_receiver_keeps_its_own_whole_copy),
        cmocka_unit_test(a_receiver_takes_the_value_from_a_command_that_it_has_not_applied),
        cmocka_unit_test(the_value_may_be_in_either_branch_of_a_nested_txn),
        cmocka_unit_test(a_value_that_a_put_has_kept_comes_from_the_old_store),
        cmocka_unit_test(a_receiver_that_cannot_mark_the_value_refuses_the_image),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
