/* SPDX-License-Identifier: MIT */
/* auth_snapshot_test.c -- users and roles in snapshots and images, and wrong entries behind right
 * checksums. */
#include <string.h>

#include "auth_help.h"
#include "image.h"
#include "snapshot_format.h"

#define PORTION 1000u
/* This many permissions fill several chunks. */
#define PERMISSIONS 3000u

static uint8_t bytes[1 << 18];

static size_t finish_snapshot(struct snapshot_writer *writer)
{
    size_t size = 0, got;

    while (snapshot_writer_measure(writer)) {}
    assert_true(snapshot_writer_left(writer) < sizeof(bytes));
    for (; snapshot_writer_left(writer) > 0; size += got)
        assert_true(snapshot_writer_read(writer, bytes + size, PORTION, &got));
    snapshot_writer_free(writer);
    return size;
}

/* Returns NULL if the bytes are refused. */
static struct kv *load_snapshot(size_t size)
{
    struct snapshot_loader *loader = snapshot_loader_new(NULL);
    struct kv *kv = NULL;

    (void)snapshot_loader_add(loader, bytes, size);
    (void)snapshot_loader_finish(loader, &kv);
    snapshot_loader_free(loader);
    return kv;
}

static struct kv *load_image(struct image_writer *writer)
{
    struct image_loader *loader = image_loader_new(NULL);
    struct kv *kv = NULL;
    size_t got;

    while (!image_writer_is_done(writer)) {
        assert_true(image_writer_read(writer, bytes, PORTION, &got));
        assert_int_equal(image_loader_add(loader, bytes, got), SNAPSHOT_OK);
    }
    assert_int_equal(image_loader_finish(loader, &kv), SNAPSHOT_OK);
    image_loader_free(loader);
    image_writer_free(writer);
    return kv;
}

static void check_and_free(struct kv *kv)
{
    struct command_caller alice = caller_of(kv, "alice");
    struct kv_user user;

    kv_begin_cluster(kv, 10);
    assert_int_equal(kv_auth_revision(kv), 7 + PERMISSIONS);
    assert_true(kv_user(kv, text("robot"), &user) && user.no_password);
    assert_true(kv_user(kv, text("alice"), &user) && !user.no_password);
    assert_int_equal(user.since, 4);
    assert_int_equal(user.password_hash.size, 4);
    assert_memory_equal(user.password_hash.data, "hash", 4);
    for (unsigned i = 0; i < PERMISSIONS; i++)
        assert_int_equal(kv_permits_keys(kv, &alice, AUTH_WRITE, text(numbered(i)), text("")),
                         i % 3 == 0 ? KV_PERMISSION_DENIED : KV_OK);
    kv_free(kv);
}

static void both_hold_the_users_of_their_beginning(void **)
{
    struct kv *kv = locked_store();
    struct snapshot_writer *snapshot;
    struct image_writer *image;

    OK(as_server(
        kv, (struct command){
                .op = COMMAND_AUTH,
                .u.auth = {.action = AUTH_USER_ADD, .user = text("robot"), .no_password = true}}));
    for (unsigned i = 0; i < PERMISSIONS; i++)
        OK(grant(kv, "staff", 1 + i % 3, numbered(i), ""));
    snapshot = snapshot_writer_new(kv);
    image = image_writer_new(kv);
    OK(change(kv, AUTH_ROLE_DELETE, "", "staff"));
    assert_true(snapshot_writer_measure(snapshot));
    OK(change(kv, AUTH_USER_DELETE, "alice", ""));
    OK(change(kv, AUTH_DISABLE, "", ""));
    check_and_free(load_snapshot(finish_snapshot(snapshot)));
    check_and_free(load_image(image));
    kv_free(kv);
}

static void the_version_rises_with_the_first_change(void **)
{
    static const uint8_t zeros[32];
    struct kv *kv = kv_new(NULL), *copy;

    OK(change(kv, AUTH_DISABLE, "", ""));
    (void)finish_snapshot(snapshot_writer_new(kv));
    assert_int_equal(bytes[8], 1);
    assert_memory_equal(bytes + 88, zeros, sizeof(zeros));
    OK(change(kv, AUTH_USER_ADD, "alice", ""));
    OK(change(kv, AUTH_USER_DELETE, "alice", ""));
    copy = load_snapshot(finish_snapshot(snapshot_writer_new(kv)));
    assert_int_equal(bytes[8], 2);
    assert_int_equal(kv_auth_revision(copy), 3);
    assert_false(kv_auth_is_enabled(copy));
    kv_free(copy);
    kv_free(kv);
}

static void fix_checksums(size_t size)
{
    uint64_t sum = snapshot_header_checksum(bytes);
    struct chunk_head head;

    for (size_t at = SNAPSHOT_HEADER_BYTES; at < size;
         at += SNAPSHOT_CHUNK_HEAD_BYTES + head.bytes) {
        assert_true(snapshot_chunk_read(bytes + at, &head));
        snapshot_chunk_write(bytes + at, head.bytes, head.count, head.kind, sum);
        sum = snapshot_chunk_checksum(bytes + at, sum);
    }
}

static void damage_behind_right_checksums_leaves_no_store_without_root(void **)
{
    uint8_t *entries = bytes + SNAPSHOT_HEADER_BYTES + SNAPSHOT_CHUNK_HEAD_BYTES;
    struct kv *kv = locked_store();
    struct command_caller root;
    struct chunk_head head;
    size_t size, loaded = 0;

    OK(grant(kv, "staff", AUTH_READ, "a", "b"));
    root = caller_of(kv, "root");
    size = finish_snapshot(snapshot_writer_new(kv));
    kv_free(kv);
    assert_true(snapshot_chunk_read(bytes + SNAPSHOT_HEADER_BYTES, &head));
    for (uint32_t i = 0; i < 8 * head.bytes; i++) {
        entries[i / 8] ^= (uint8_t)(1u << i % 8);
        fix_checksums(size);
        kv = load_snapshot(size);
        assert_true(kv == NULL || (kv_auth_is_enabled(kv) && kv_permits_root(kv, &root) == KV_OK));
        loaded += kv != NULL;
        kv_free(kv);
        entries[i / 8] ^= (uint8_t)(1u << i % 8);
    }
    assert_true(loaded > 0); /* a flip in a password's hash cannot be noticed */
}

/* The bits of all entries are flipped in turn, and the checksums are made to fit. The store has no
 * users or roles, because their entries have unused fields, which a store does not keep. */
static void an_entry_is_refused_or_kept_but_never_dropped(void **)
{
    struct kv *kv = kv_new(NULL);
    uint8_t whole[SNAPSHOT_UNIT], flipped[SNAPSHOT_UNIT];
    struct chunk_head head;

    OK(put(kv, "a", "1").error);
    OK(as_server(
        kv, (struct command){.op = COMMAND_MEMBER, .u.member = {.id = 7, .name = text("n1")}}));
    OK(as_server(kv, (struct command){.op = COMMAND_LEASE_GRANT, .u.lease_grant = {1, 60}}));
    OK(as_server(kv, (struct command){.op = COMMAND_ALARM, .u.alarm = {7, ALARM_CORRUPT, true}}));
    assert_int_equal(finish_snapshot(snapshot_writer_new(kv)), sizeof(whole));
    memcpy(whole, bytes, sizeof(whole));
    kv_free(kv);
    for (size_t at = SNAPSHOT_HEADER_BYTES; at < sizeof(whole); at += head.bytes) {
        assert_true(snapshot_chunk_read(whole + at, &head));
        at += SNAPSHOT_CHUNK_HEAD_BYTES;
        for (uint32_t i = 0; i < 8 * head.bytes; i++) {
            memcpy(bytes, whole, sizeof(whole));
            bytes[at + i / 8] ^= (uint8_t)(1u << i % 8);
            fix_checksums(sizeof(whole));
            memcpy(flipped, bytes, sizeof(flipped));
            kv = load_snapshot(sizeof(flipped));
            if (kv == NULL)
                continue;
            assert_int_equal(finish_snapshot(snapshot_writer_new(kv)), sizeof(flipped));
            assert_memory_equal(bytes, flipped, sizeof(flipped));
            kv_free(kv);
        }
    }
}

static bool is_auth_entry(struct command command, uint64_t since, uint64_t revision)
{
    size_t size = command_size(&command);
    struct writer writer;
    struct reader reader;

    writer_init(&writer, bytes, sizeof(bytes));
    write_u32(&writer, (uint32_t)size);
    command_encode(&command, write_space(&writer, size), size);
    write_u64(&writer, since);
    reader_init(&reader, bytes, (size_t)(writer.at - bytes));
    return snapshot_auth_read(&reader, revision, &command.u.auth, &since);
}

static void only_commands_that_build_users_and_roles_are_entries(void **)
{
    for (enum auth_action action = AUTH_ENABLE; action < AUTH_LOGIN; action++) {
        struct command auth = {.op = COMMAND_AUTH,
                               .u.auth = {.action = action, .permission.access = AUTH_READ}};
        struct command other = {.op = COMMAND_COMPACT, .u.compact = action};
        bool builds = action == AUTH_ENABLE || action == AUTH_ROLE_ADD ||
                      action == AUTH_ROLE_GRANT || action == AUTH_USER_GRANT_ROLE;

        for (uint64_t since = 0; since <= 4; since++) {
            assert_int_equal(is_auth_entry(auth, since, 3), action == AUTH_USER_ADD
                                                                ? since == 2 || since == 3
                                                                : builds && since == 0);
            assert_false(is_auth_entry(other, since, 3));
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_hold_the_users_of_their_beginning),
        cmocka_unit_test(the_version_rises_with_the_first_change),
        cmocka_unit_test(damage_behind_right_checksums_leaves_no_store_without_root),
        cmocka_unit_test(an_entry_is_refused_or_kept_but_never_dropped),
        cmocka_unit_test(only_commands_that_build_users_and_roles_are_entries),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
