/* SPDX-License-Identifier: MIT */
/* test_log_backend.c -- tests that the right to append an item is checked when the item is
 * applied. What the proposing member knew of the rights must not matter. */
#include "auth_help.h"
#include "log_backend.h"

static struct kv *users;

static const struct kv *get_users(struct backend *)
{
    return users;
}

/* Applies the first `size` bytes of the command, and returns the error. */
static int decide(struct machines *machines, const struct decree_value *command, uint32_t size)
{
    struct decree_machine all = machines_all(machines);
    const struct ordered_log_result *result = all.apply(all.context, 1, command->data, size);

    return result->error;
}

static void rights_count_as_of_the_decision(void **)
{
    static const struct backend_ops ops = {.kv = get_users};
    static const struct cluster_spec cluster = {.count = 1};
    static const struct decree_log_value value = {(const uint8_t *)"v", 1};
    struct backend store = {.ops = &ops};
    struct command_caller nobody = {0}, alice;
    struct decree_value *anonymous, *named;
    struct log_backend backend;
    struct machines machines;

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

static void saves_may_overlap_and_each_has_its_own_moment(void **)
{
    static const struct cluster_spec cluster = {.count = 1};
    static const struct decree_log_value value = {(const uint8_t *)"v", 1};
    const struct decree_machine *machine;
    struct decree_value *command;
    struct log_backend backend;
    struct machines machines;
    size_t sizes[3] = {0};
    void *saves[3];

    machines_init(&machines);
    OK(log_backend_init(&backend, &cluster, 1, &machines));
    machine = &machines.by_byte[LOG_MACHINE];
    OK(log_backend_make(&backend, &(struct command_caller){0}, 0, &value, 1, &command));
    for (int i = 0; i < 3; i++) {
        OK(decide(&machines, command, command->size));
        assert_non_null(saves[i] = machine->save_begin(machine->context));
    }
    for (int i = 0; i < 3; i++) {
        for (int more = 1; more != 0;) {
            uint8_t data[4096];
            size_t size = 0;

            more = machine->save_next(machine->context, saves[i], data, sizeof(data), &size);
            assert_true(more >= 0);
            sizes[i] += size;
        }
        machine->save_end(machine->context, saves[i]);
    }
    assert_true(sizes[0] < sizes[1] && sizes[1] < sizes[2]);
    decree_value_unref(command);
    log_backend_release(&backend);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rights_count_as_of_the_decision),
        cmocka_unit_test(saves_may_overlap_and_each_has_its_own_moment)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
