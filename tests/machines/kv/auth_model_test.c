/* SPDX-License-Identifier: MIT */
/* auth_model_test.c -- changes roles at random, and after each change compares all checks of
 * rights with a naive model.
 *
 * All ranges begin and end at a few chosen keys. KEYS lists each of these keys, and also its
 * immediate successor. The successor represents all keys up to the next chosen key. So the model
 * can permit a range exactly if it permits each entry of KEYS within that range.
 */
#include "auth_help.h"
#include "kv_inside.h"
#include "prng.h"

#define ROLES 3u
#define KEY_COUNT 10u
/* As the end of a range, this means a single key. */
#define SINGLE KEY_COUNT
/* As the end of a range, this means that it has no end. */
#define OPEN 0u
#define KEY(string) {(const uint8_t *)(string), sizeof(string) - 1}

static const struct kv_bytes KEYS[KEY_COUNT + 1] = {
    KEY("\0"), KEY("\0\0"), KEY("a"),    KEY("a\0"),    KEY("ab"), KEY("ab\0"),
    KEY("b"),  KEY("b\0"),  KEY("\xff"), KEY("\xff\0"), KEY("")};

struct model {
    unsigned granted[ROLES][KEY_COUNT][KEY_COUNT + 1]; /* the access, by role, first key and end */
    bool has_role[ROLES], is_leased[KEY_COUNT];
};

static bool range_has(unsigned key, unsigned end, unsigned point)
{
    return point == key || (point > key && end != SINGLE && (end == OPEN || point < end));
}

static unsigned model_access(const struct model *model, unsigned point)
{
    unsigned access = 0;

    for (unsigned role = 0; role < ROLES; role++)
        for (unsigned key = 0; key < KEY_COUNT && model->has_role[role]; key++)
            for (unsigned end = 0; end <= KEY_COUNT; end++)
                access |= range_has(key, end, point) ? model->granted[role][key][end] : 0;
    return access;
}

static void change_permission(struct kv *kv, struct model *model, unsigned role, struct prng *prng)
{
    unsigned key = (unsigned)prng_below(prng, KEY_COUNT),
             end = (unsigned)prng_below(prng, KEY_COUNT + 1);
    unsigned access = (unsigned)prng_below(prng, 4);
    enum kv_error error = KV_OK;

    if (end == SINGLE)
        key -= key % 2;
    if (access == 0 && model->granted[role][key][end] == 0)
        error = KV_PERMISSION_NOT_GRANTED;
    else if (end != OPEN && end <= key)
        error = KV_AUTH_MANAGEMENT;
    else
        model->granted[role][key][end] = access;
    assert_int_equal(grant_bytes(kv, numbered(role), access, KEYS[key], KEYS[end]), error);
}

static void lessen_permissions(struct kv *kv, struct model *model, unsigned role, struct prng *prng)
{
    for (unsigned key = 0; key < KEY_COUNT; key++) {
        for (unsigned end = 0; end <= KEY_COUNT; end++) {
            unsigned *access = &model->granted[role][key][end];

            if (*access == 0 || prng_below(prng, 2) == 0)
                continue;
            *access &= (unsigned)prng_below(prng, 3);
            OK(grant_bytes(kv, numbered(role), *access, KEYS[key], KEYS[end]));
        }
    }
}

static void change_something(struct kv *kv, struct model *model, struct prng *prng)
{
    unsigned role = (unsigned)prng_below(prng, ROLES), key = (unsigned)prng_below(prng, KEY_COUNT);
    uint64_t choice = prng_below(prng, 40);

    if (choice == 0) {
        OK(change(kv, AUTH_ROLE_DELETE, "", numbered(role)));
        OK(change(kv, AUTH_ROLE_ADD, "", numbered(role)));
        memset(model->granted[role], 0, sizeof(model->granted[role]));
        model->has_role[role] = false;
    } else if (choice < 5) {
        model->has_role[role] = !model->has_role[role] || choice > 1;
        OK(change(kv, model->has_role[role] ? AUTH_USER_GRANT_ROLE : AUTH_USER_REVOKE_ROLE, "alice",
                  numbered(role)));
    } else if (choice < 13) {
        model->is_leased[key] = choice < 8;
        OK(as_server(
            kv, (struct command){.op = COMMAND_PUT,
                                 .u.put = {.key = KEYS[key], .lease = model->is_leased[key]}}));
    } else if (choice < 18) {
        lessen_permissions(kv, model, role, prng);
    } else {
        change_permission(kv, model, role, prng);
    }
}

static void ask_everything(const struct kv *kv, const struct model *model, enum auth_access access)
{
    struct command_caller alice = caller_of(kv, "alice");
    bool permitted[KEY_COUNT], expected = true;

    for (unsigned point = 0; point < KEY_COUNT; point++) {
        permitted[point] = (model_access(model, point) & access) == access;
        expected = expected && (permitted[point] || !model->is_leased[point]);
    }
    assert_int_equal(kv_permits_lease(kv, &alice, access, 1) == KV_OK, expected);
    for (unsigned key = 0; key < KEY_COUNT; key++) {
        for (unsigned end = 0; end <= KEY_COUNT; end++) {
            expected = true;
            for (unsigned point = key; point < KEY_COUNT; point++)
                expected = expected && (permitted[point] || !range_has(key, end, point));
            assert_int_equal(kv_permits_keys(kv, &alice, access, KEYS[key], KEYS[end]) == KV_OK,
                             expected);
        }
    }
}

static void the_store_answers_as_the_model_does(void **)
{
    struct kv *kv = locked_store();
    struct model model = {0};
    struct prng prng;

    prng_init(&prng, 1);
    for (unsigned role = 0; role < ROLES; role++)
        OK(change(kv, AUTH_ROLE_ADD, "", numbered(role)));
    for (unsigned step = 0; step < 6000; step++) {
        change_something(kv, &model, &prng);
        ask_everything(kv, &model, (enum auth_access)(1 + step % 3));
    }
    kv_free(kv);
}

/* A permission is altered behind the store's back. The intervals show that only if they are built again. */
static void a_change_of_a_role_reads_no_distant_permission(void **)
{
    struct kv *kv = locked_store();
    struct account_role *role = name_table_get(&kv->accounts.roles, text("staff"));

    for (unsigned i = 0; i < 100; i += 2)
        OK(grant(kv, "staff", AUTH_READ, numbered(i), ""));
    role->permissions.all[0].access = role->permissions.all[49].access = AUTH_READ_WRITE;
    OK(grant(kv, "staff", AUTH_READ_WRITE, numbered(51), ""));
    OK(grant(kv, "staff", AUTH_READ, numbered(51), ""));
    OK(grant(kv, "staff", 0, numbered(50), ""));
    assert_int_equal(role->permissions.readable.count, 50);
    assert_int_equal(role->permissions.writable.count, 0);
    kv_free(kv);
}

static void the_deletion_of_a_role_visits_only_its_users(void **)
{
    struct kv *kv = locked_store();
    void *others[100], **users;
    struct kv_user alice;

    for (unsigned i = 0; i < 100; i++)
        OK(change(kv, AUTH_USER_ADD, numbered(i), ""));
    OK(change(kv, AUTH_USER_GRANT_ROLE, numbered(7), "staff"));
    OK(change(kv, AUTH_USER_DELETE, numbered(7), ""));
    users = kv->accounts.users.values + 1; /* after alice */
    memcpy(others, users, 99 * sizeof(*users));
    memset(users, 0, 99 * sizeof(*users));
    OK(change(kv, AUTH_ROLE_DELETE, "", "staff"));
    memcpy(users, others, 99 * sizeof(*users));
    assert_true(kv_user(kv, text("alice"), &alice));
    assert_int_equal(alice.role_count, 0);
    kv_free(kv);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_store_answers_as_the_model_does),
        cmocka_unit_test(a_change_of_a_role_reads_no_distant_permission),
        cmocka_unit_test(the_deletion_of_a_role_visits_only_its_users),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
