/* SPDX-License-Identifier: MIT */
/* test_method_table.c -- each method of the .proto files has a row in the method table, and each
 * row is complete. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <protobuf-c/protobuf-c.h>

#include "method_table.h"

static void test_each_method_has_its_row_in_order(void **)
{
    const struct method *row = method_table;
    char path[200];

    for (size_t i = 0; method_services[i] != NULL; i++) {
        const ProtobufCServiceDescriptor *service = method_services[i];

        for (unsigned j = 0; j < service->n_methods; j++, row++) {
            (void)snprintf(path, sizeof(path), "/%s/%s", service->name, service->methods[j].name);
            if (row->path == NULL || strcmp(row->path, path) != 0)
                fail_msg("method_table.h: %s needs a row before %s", path,
                         row->path != NULL ? row->path : "the end");
        }
    }
    if (row->path != NULL)
        fail_msg("method_table.h: no service in method_services has %s", row->path);
}

static void test_each_row_has_a_right(void **)
{
    for (const struct method *row = method_table; row->path != NULL; row++)
        if (row->need == 0)
            fail_msg("method_table.h: %s has no .need", row->path);
}

static size_t count_json_path(const char *path)
{
    size_t count = 0;

    for (const struct method *row = method_table; row->path != NULL; row++)
        for (size_t i = 0; i < METHOD_JSON_PATHS_MAX; i++)
            count += row->json[i] != NULL && strcmp(row->json[i], path) == 0;
    return count;
}

static void test_a_path_of_the_gateway_has_one_method(void **)
{
    for (const struct method *row = method_table; row->path != NULL; row++)
        for (size_t i = 0; i < METHOD_JSON_PATHS_MAX; i++)
            if (row->json[i] != NULL && count_json_path(row->json[i]) != 1)
                fail_msg("method_table.h: two rows have the path %s", row->json[i]);
}

/* Operators and probes need these methods most when the member is damaged. */
static void test_what_answers_without_a_quorum_answers_without_a_slab_file(void **)
{
    for (const struct method *row = method_table; row->path != NULL; row++)
        if ((row->alone == ALONE_ALWAYS || row->is_probe || row->need == RIGHTS_NOBODY) &&
            row->shows != SHOWS_NO_KEYS)
            fail_msg("method_table.h: %s needs .shows = SHOWS_NO_KEYS", row->path);
}

/* A migration must relay either all methods of a service or none. Otherwise that service would
 * answer from two different stores. */
static void test_the_methods_of_a_service_move_together(void **)
{
    const struct method *row = method_table;

    for (size_t i = 0; method_services[i] != NULL; row += method_services[i++]->n_methods)
        for (unsigned j = 1; j < method_services[i]->n_methods; j++)
            if (row[j].moves != row->moves)
                fail_msg("method_table.h: %s needs the .moves of %s", row[j].path, row->path);
    assert_true(method_path_has_data("/v3lockpb.Lock/"));
    assert_true(method_path_has_data("/etcdserverpb.KV/Put"));
    assert_false(method_path_has_data("/etcdserverpb.Auth/UserAdd"));
    assert_false(method_path_has_data("//"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_method_has_its_row_in_order),
        cmocka_unit_test(test_each_row_has_a_right),
        cmocka_unit_test(test_a_path_of_the_gateway_has_one_method),
        cmocka_unit_test(test_what_answers_without_a_quorum_answers_without_a_slab_file),
        cmocka_unit_test(test_the_methods_of_a_service_move_together),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
