/* SPDX-License-Identifier: MIT */
/* test_machines.c -- a command reaches the state machine that its first byte names, or no
 * machine. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>
#include <string.h>

#include "machines.h"

struct seen {
    uint32_t count, size;
    decree_slot slot;
};

static void *see(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct seen *seen = context;

    assert_non_null(data);
    seen->count++;
    seen->slot = slot;
    seen->size = size;
    return seen;
}

static void test_the_first_byte_names_the_machine(void **)
{
    static struct machines machines;
    struct seen store = {0}, log = {0};
    struct decree_machine all;

    machines_init(&machines);
    machines_add(&machines, 0x4b, &(struct decree_machine){.context = &store, .apply = see});
    machines_add(&machines, 0x4c, &(struct decree_machine){.context = &log, .apply = see});
    all = machines_all(&machines);
    assert_ptr_equal(all.apply(all.context, 5, (const uint8_t *)"Kab", 3), &store);
    assert_ptr_equal(all.apply(all.context, 6, (const uint8_t *)"L", 1), &log);
    assert_int_equal(store.count, 1);
    assert_int_equal(store.size, 3);
    assert_int_equal(store.slot, 5);
    assert_int_equal(log.size, 1);
    assert_int_equal(machines.unknown, 0);
}

static void test_what_names_no_machine_is_counted(void **)
{
    static struct machines machines;
    struct seen store = {0};
    struct decree_machine all;

    machines_init(&machines);
    machines_add(&machines, 0x4b, &(struct decree_machine){.context = &store, .apply = see});
    all = machines_all(&machines);
    assert_null(all.apply(all.context, 1, (const uint8_t *)"Bx", 2));
    assert_null(all.apply(all.context, 2, (const uint8_t *)"", 0));
    assert_int_equal(store.count, 0);
    assert_int_equal(machines.unknown, 2);
}

/* ---- states ---- */

/* A machine whose state is the bytes of its commands. */
struct text {
    char bytes[64];
    uint32_t size;
    bool refuses;
};

struct text_save {
    struct text text;
    uint32_t at;
};

static void *text_apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct text *text = context;

    assert_true(slot > 0);
    memcpy(text->bytes + text->size, data, size);
    text->size += size;
    return NULL;
}

static void *text_save_begin(void *context)
{
    struct text_save *save = calloc(1, sizeof(*save));

    save->text = *(struct text *)context;
    return save;
}

/* Saves one byte at a time, and now and then nothing. */
static int text_save_next(void *context, void *argument, uint8_t *data, size_t size,
                          size_t *ret_size)
{
    struct text_save *save = argument;

    assert_non_null(context);
    *ret_size = 0;
    if (size > 0 && save->at < save->text.size) {
        data[0] = (uint8_t)save->text.bytes[save->at++];
        *ret_size = 1;
    }
    return save->at < save->text.size ? 1 : 0;
}

static void text_save_end(void *context, void *save)
{
    assert_non_null(context);
    free(save);
}

static void *text_load_begin(void *context)
{
    assert_non_null(context);
    return calloc(1, sizeof(struct text));
}

static int text_load_next(void *context, void *load, const uint8_t *data, size_t size)
{
    assert_non_null(context);
    text_apply(load, 1, data, (uint32_t)size);
    return 0;
}

static int text_load_end(void *context, void *load, bool accept)
{
    struct text *text = context;
    int error = accept && text->refuses ? DECREE_CORRUPT : 0;

    if (accept && error == 0)
        *text = *(struct text *)load;
    free(load);
    return error;
}

static struct decree_machine text_machine(struct text *text)
{
    return (struct decree_machine){.context = text,
                                   .apply = text_apply,
                                   .save_begin = text_save_begin,
                                   .save_next = text_save_next,
                                   .save_end = text_save_end,
                                   .load_begin = text_load_begin,
                                   .load_next = text_load_next,
                                   .load_end = text_load_end};
}

static void init_two(struct machines *machines, struct text *first, struct text *second)
{
    struct decree_machine a = text_machine(first), b = text_machine(second);

    machines_init(machines);
    machines_add(machines, 'A', &a);
    machines_add(machines, 'B', &b);
}

static size_t save_all(const struct decree_machine *all, uint8_t *data, size_t slice)
{
    void *save = all->save_begin(all->context);
    size_t size = 0, count;
    int more = 1;

    assert_non_null(save);
    all->apply(all->context, 9, (const uint8_t *)"B later",
               7); /* the saved state must not have this */
    while (more == 1) {
        more = all->save_next(all->context, save, data + size, slice, &count);
        size += count;
    }
    assert_int_equal(more, 0);
    all->save_end(all->context, save);
    return size;
}

static int load_all(const struct decree_machine *all, const uint8_t *data, size_t size,
                    size_t portion)
{
    void *load = all->load_begin(all->context);
    int error = 0, end_error;

    for (size_t at = 0; at < size && error == 0; at += portion)
        error = all->load_next(all->context, load, data + at,
                               size - at < portion ? size - at : portion);
    end_error = all->load_end(all->context, load, error == 0);
    return error != 0 ? error : end_error;
}

static void test_states_are_saved_as_one(void **)
{
    static struct machines machines, others;

    for (size_t slice = 1; slice < 100; slice += 7) {
        struct text a = {0}, b = {0}, c = {0}, d = {.size = 3};
        struct decree_machine all, other;
        uint8_t data[1000];
        size_t size;

        init_two(&machines, &a, &b);
        init_two(&others, &c, &d);
        all = machines_all(&machines);
        other = machines_all(&others);
        all.apply(all.context, 1, (const uint8_t *)"Aa", 2);
        all.apply(all.context, 2, (const uint8_t *)"Bb", 2);
        all.apply(all.context, 3, (const uint8_t *)"Ac", 2);
        size = save_all(&all, data, slice);
        for (size_t i = 0; i < size;
             i++) { /* damage the state at each byte, and cut it short there */
            data[i] ^= 8;
            assert_true(load_all(&other, data, size, slice) != 0);
            data[i] ^= 8;
            assert_true(load_all(&other, data, i, slice) != 0);
        }
        c.refuses = true;
        assert_int_equal(load_all(&other, data, size, slice), DECREE_CORRUPT);
        assert_int_equal(d.size, 3);
        c.refuses = false;
        assert_int_equal(load_all(&other, data, size, slice), 0);
        assert_int_equal(c.size, 4);
        assert_memory_equal(c.bytes, "AaAc", 4);
        assert_int_equal(d.size, 2);
        assert_memory_equal(d.bytes, "Bb", 2);
    }
}

static void test_when_no_state_can_be_saved(void **)
{
    static struct machines machines;
    struct text a = {0}, b = {0};
    struct decree_machine all, c = text_machine(&a);

    init_two(&machines, &a, &b);
    all = machines_all(&machines);
    all.apply(all.context, 1, (const uint8_t *)"C", 1); /* no machine has the letter C yet */
    assert_null(all.save_begin(all.context));
    c.save_begin = NULL;
    machines_add(&machines, 'C', &c);
    assert_null(machines_all(&machines).save_begin);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_first_byte_names_the_machine),
        cmocka_unit_test(test_what_names_no_machine_is_counted),
        cmocka_unit_test(test_states_are_saved_as_one),
        cmocka_unit_test(test_when_no_state_can_be_saved),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
