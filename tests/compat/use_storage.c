/* SPDX-License-Identifier: MIT */
/* use_storage.c -- a storage in memory, and every function of storage.h, as a program has them that was compiled for
 * release 0.3.0. */
#include "released.h"

#include "notes.h"

#include <decree/storage.h>

#define FILES_MAX 64

struct file {
    char name[64]; /* empty: the place is free */
    uint8_t *bytes;
    size_t size;
};

static struct file files[FILES_MAX];

static struct file *find(const char *name)
{
    for (struct file *file = files; file < files + FILES_MAX; file++)
        if (strcmp(file->name, name) == 0)
            return file;
    return NULL;
}

static int create_file(void *context, const char *name)
{
    struct file *file = find("");

    assert_ptr_equal(context, files);
    if (file == NULL)
        return -ENOSPC;
    (void)snprintf(file->name, sizeof(file->name), "%s", name);
    return 0;
}

static int measure_file(void *context, const char *name, uint64_t *ret_bytes)
{
    const struct file *file = find(name);

    (void)context;
    if (file == NULL)
        return -ENOENT;
    *ret_bytes = file->size;
    return 0;
}

static int read_file(void *context, const char *name, uint64_t offset, void *data, size_t size)
{
    const struct file *file = find(name);

    (void)context;
    if (file == NULL || offset + size > file->size)
        return -EINVAL;
    if (size > 0)
        memcpy(data, file->bytes + offset, size);
    return 0;
}

static int write_file(void *context, const char *name, uint64_t offset, const void *data,
                      size_t size)
{
    struct file *file = find(name);
    size_t end = (size_t)offset + size;

    (void)context;
    if (file == NULL || offset > file->size)
        return -EINVAL;
    if (end > file->size) {
        uint8_t *bytes = realloc(file->bytes, end);

        if (bytes == NULL)
            return -ENOSPC;
        file->bytes = bytes;
        file->size = end;
    }
    if (size > 0)
        memcpy(file->bytes + offset, data, size);
    return 0;
}

static int sync_file(void *context, const char *name)
{
    (void)context, (void)name;
    return 0;
}

static int remove_file(void *context, const char *name)
{
    struct file *file = find(name);

    (void)context;
    if (file == NULL)
        return -ENOENT;
    free(file->bytes);
    *file = (struct file){.size = 0};
    return 0;
}

static int rename_file(void *context, const char *from, const char *to)
{
    struct file *file = find(from);

    if (file == NULL)
        return -ENOENT;
    (void)remove_file(context, to);
    (void)snprintf(file->name, sizeof(file->name), "%s", to);
    return 0;
}

static int list_files(void *context, void (*each)(void *argument, const char *name), void *argument)
{
    (void)context;
    for (const struct file *file = files; file < files + FILES_MAX; file++)
        if (file->name[0] != '\0')
            each(argument, file->name);
    return 0;
}

static const struct decree_storage in_memory = {.struct_size = sizeof(in_memory),
                                                .context = files,
                                                .create = create_file,
                                                .size = measure_file,
                                                .read = read_file,
                                                .write = write_file,
                                                .sync = sync_file,
                                                .rename = rename_file,
                                                .remove = remove_file,
                                                .list = list_files};

static int remove_all(void **state)
{
    (void)state;
    for (const struct file *file = files; file < files + FILES_MAX; file++)
        (void)remove_file(files, file->name);
    return 0;
}

static void visit(const struct decree_storage *storage, const char *expected)
{
    struct notes notes = {0};
    struct decree_node_options options = {.machine = {.context = &notes, .apply = notes_apply},
                                          .log_level = DECREE_LOG_ERROR};
    struct decree_node_extras extras = {.struct_size = sizeof(extras), .storage = storage};
    struct decree_node *node;
    char text[NOTES_BYTES];

    assert_int_equal(decree_node_open_with(&node, &options, &extras, NULL), 0);
    assert_int_equal(decree_node_propose_wait(node, "word", 4, DECREE_FOREVER, notes_take, text),
                     0);
    decree_node_close(node);
    assert_string_equal(text, expected);
}

static void test_a_node_is_recovered_on_it(void **state)
{
    FENCED(struct decree_storage) storage;
    FENCED(struct decree_recovery) recovery;

    (void)state;
    fence(storage);
    fence(recovery);
    storage.it = in_memory;
    visit(&storage.it, "word ");
    assert_int_equal(decree_storage_recover(&storage.it, &recovery.it, NULL), 0);
    assert_true(recovery.it.decided + (decree_slot)recovery.it.kept > 0 && !recovery.it.damaged);
    visit(&storage.it, "word word ");
    assert_fence(storage);
    assert_fence(recovery);
}

static int open_storage(void *context, const struct decree_storage *disk,
                        struct decree_storage *ret_storage)
{
    (void)context, (void)disk;
    assert_true(ret_storage->struct_size >= sizeof(in_memory));
    *ret_storage = in_memory;
    return 0;
}

static void close_storage(void *context, struct decree_storage *storage)
{
    (void)context;
    assert_ptr_equal(storage->context, files);
}

/* Loses all files if the context says so. */
static void cut_power(void *context, uint64_t number)
{
    (void)number;
    if (*(bool *)context)
        remove_all(NULL);
}

static void test_the_check_passes_it_unless_it_forgets(void **state)
{
    FENCED(struct decree_storage_trial) trial;
    bool forgets = false;
    char *why = NULL;

    (void)state;
    fence(trial);
    trial.it = (struct decree_storage_trial){.struct_size = sizeof(trial.it),
                                             .seed = 1,
                                             .rounds = 10,
                                             .context = &forgets,
                                             .open = open_storage,
                                             .close = close_storage,
                                             .cut_power = cut_power};
    if (decree_storage_check(&trial.it, &why) != 0)
        fail_msg("%s", why);
    forgets = true;
    assert_int_equal(decree_storage_check(&trial.it, &why), DECREE_CONFLICT);
    assert_non_null(why);
    free(why);
    assert_fence(trial);
}

int use_storage(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_a_node_is_recovered_on_it, remove_all),
        cmocka_unit_test_teardown(test_the_check_passes_it_unless_it_forgets, remove_all),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
