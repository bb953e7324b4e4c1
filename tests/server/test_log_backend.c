/* SPDX-License-Identifier: MIT */
/* test_log_backend.c -- an item is judged when it is applied, whatever its member knew when it proposed it. */
#include "auth_help.h"
#include "log_backend.h"

static struct kv *users;

static const struct kv *get_users(struct backend *store)
{
    (void)store;
    return users;
}

/* Applies the first bytes of the command; returns the error. */
static int decide(struct machines *machines, const struct decree_value *command, uint32_t size)
{
    struct decree_machine all = machines_all(machines);
    const struct ordered_log_result *result = all.apply(all.context, 1, command->data, size);

    return result->error;
}

static void rights_count_as_of_the_decision(void **state)
{
    static const struct backend_ops ops = {.kv = get_users};
    static const struct cluster_spec cluster = {.count = 1};
    static const struct decree_log_value value = {(const uint8_t *)"v", 1};
    struct backend store = {.ops = &ops};
    struct command_caller nobody = {0}, alice;
    struct decree_value *anonymous, *named;
    struct log_backend backend;
    struct machines machines;

    (void)state;
    users = locked_store();
    alice = caller_of(users, "alice");
    machines_init(&machines);
    OK(log_backend_init(&backend, &cluster, 1, &machines));
    backend.store = &store;
    OK(log_backend_make(&backend, &nobody, 0, &value, 1, &anonymous));
    OK(log_backend_make(&backend, &alice, 0, &value, 1, &named));

    OK(grant(users, "staff", AUTH_WRITE, LOG_RIGHTS_KEY, ""));
    assert_int_equal(decide(&machines, anonymous, anonymous->size), DECREE_REFUSED);
    OK(decide(&machines, named, named->size));
    for (uint32_t size = 1; size < named->size; size++)
        assert_int_not_equal(decide(&machines, named, size), 0);
    OK(grant(users, "staff", AUTH_READ, LOG_RIGHTS_KEY, ""));
    assert_int_equal(decide(&machines, named, named->size), DECREE_REFUSED);
    OK(change(users, AUTH_DISABLE, "", ""));
    OK(decide(&machines, named, named->size));
    assert_int_equal(ordered_log_last(backend.items), 2);

    decree_value_unref(anonymous);
    decree_value_unref(named);
    log_backend_release(&backend);
    kv_free(users);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(rights_count_as_of_the_decision)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
