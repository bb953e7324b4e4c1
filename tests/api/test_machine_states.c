/* SPDX-License-Identifier: MIT */
/* test_machine_states.c -- the ordered log and the broadcast save and load their states. They
 * run on a fake node, which is only a list of commands. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <decree/broadcast.h>
#include <decree/log.h>
#include <semaphore.h>
#include <stdlib.h>
#include <string.h>

#include "node_inside.h"

#define COMMANDS_MAX 1000u
#define STATE_BYTES_MAX 100000u

/* ---- the node ---- */

struct command {
    uint8_t bytes[64];
    size_t size;
    decree_done *done;
    void *argument;
};

struct decree_node {
    struct decree_machine machine;
    struct command commands[COMMANDS_MAX];
    uint32_t proposed, applied;
};

static struct decree_node *newest;

void node_refuse_exports(struct decree_node *) {}

int node_open_for(struct decree_node **ret_node, const struct decree_node_options *options,
                  enum program_kind, void *, char **ret_error_text)
{
    struct decree_node *node = calloc(1, sizeof(*node));

    assert_true(ret_error_text == NULL || *ret_error_text == NULL);
    node->machine = options->machine;
    *ret_node = newest = node;
    return 0;
}

int decree_node_propose(struct decree_node *node, const void *data, size_t size, decree_done *done,
                        void *argument)
{
    struct command *command = &node->commands[node->proposed++];

    assert_true(node->proposed < COMMANDS_MAX);
    assert_true(size <= sizeof(command->bytes));
    *command = (struct command){.size = size, .done = done, .argument = argument};
    memcpy(command->bytes, data, size);
    return 0;
}

int decree_node_read(struct decree_node *node, decree_done *done, void *argument)
{
    assert_non_null(node);
    done(argument, 0, 1, NULL);
    return 0;
}

void node_fail_for_memory(void)
{
    fail();
}

decree_node_id decree_node_self(const struct decree_node *node)
{
    assert_non_null(node);
    return 1;
}

void decree_node_status(struct decree_node *node, struct decree_status *ret_status)
{
    assert_non_null(node);
    *ret_status = (struct decree_status){.incarnation = 1};
}

void decree_node_close(struct decree_node *node)
{
    while (node->applied < node->proposed) {
        struct command *command = &node->commands[node->applied++];

        command->done(command->argument, DECREE_LOST, 0, NULL);
    }
    free(node);
}

void node_close_with(struct decree_node *node, void (*on_closing)(void *context), void *context)
{
    on_closing(context);
    decree_node_close(node);
}

/* Applies up to count commands. */
static void turn(struct decree_node *node, uint32_t count)
{
    for (; count > 0 && node->applied < node->proposed; count--) {
        struct command *command = &node->commands[node->applied++];
        void *result = node->machine.apply(node->machine.context, node->applied, command->bytes,
                                           (uint32_t)command->size);

        command->done(command->argument, 0, node->applied, result);
    }
}

/* ---- states ---- */

static size_t save(struct decree_node *node, uint8_t *data)
{
    const struct decree_machine *machine = &node->machine;
    void *saving = machine->save_begin(machine->context);
    size_t size = 0, count;
    int more = 1;

    assert_non_null(saving);
    while (more == 1) {
        more = machine->save_next(machine->context, saving, data + size, 7, &count);
        size += count;
        assert_true(size < STATE_BYTES_MAX);
        turn(node, 1);
    }
    assert_int_equal(more, 0);
    machine->save_end(machine->context, saving);
    return size;
}

static int load(struct decree_node *node, const uint8_t *data, size_t size)
{
    const struct decree_machine *machine = &node->machine;
    void *loading = machine->load_begin(machine->context);
    int error = 0, end_error;

    for (size_t at = 0; at < size && error == 0; at += 5)
        error = machine->load_next(machine->context, loading, data + at,
                                   size - at < 5 ? size - at : 5);
    end_error = machine->load_end(machine->context, loading, error == 0);
    return error != 0 ? error : end_error;
}

/* ---- broadcast ---- */

struct program { /* its state is the text of all messages */
    char text[COMMANDS_MAX];
    size_t size;
    uint32_t completed;
};

struct program_save {
    struct program program;
    size_t at;
};

static void deliver(void *context, decree_node_id origin, const uint8_t *message, uint32_t size)
{
    struct program *program = context;

    assert_int_equal(origin, 1);
    memcpy(program->text + program->size, message, size);
    program->size += size;
}

static void *program_save_begin(void *context)
{
    struct program_save *saving = calloc(1, sizeof(*saving));

    saving->program = *(struct program *)context;
    return saving;
}

static int program_save_next(void *context, void *argument, uint8_t *data, size_t size,
                             size_t *ret_size)
{
    struct program_save *saving = argument;
    size_t left = saving->program.size - saving->at;

    assert_non_null(context);
    *ret_size = size < left ? size : left;
    memcpy(data, saving->program.text + saving->at, *ret_size);
    saving->at += *ret_size;
    return saving->at < saving->program.size ? 1 : 0;
}

static void program_save_end(void *context, void *saving)
{
    assert_non_null(context);
    free(saving);
}

static void *program_load_begin(void *context)
{
    assert_non_null(context);
    return calloc(1, sizeof(struct program));
}

static int program_load_next(void *context, void *loading, const uint8_t *data, size_t size)
{
    assert_non_null(context);
    deliver(loading, 1, data, (uint32_t)size);
    return 0;
}

static int program_load_end(void *context, void *loading, bool accept)
{
    struct program *program = context, *loaded = loading;

    if (accept) {
        memcpy(program->text, loaded->text, loaded->size);
        program->size = loaded->size;
    }
    free(loading);
    return 0;
}

static void completed(void *argument, int error)
{
    struct program *program = argument;

    assert_int_equal(error, 0);
    program->completed++;
}

static struct decree_broadcast *open_broadcast(struct program *program, bool can_save)
{
    struct decree_broadcast_options options = {.deliver = deliver, .context = program};
    struct decree_broadcast *broadcast;

    if (can_save) {
        options.save_begin = program_save_begin;
        options.save_next = program_save_next;
        options.save_end = program_save_end;
        options.load_begin = program_load_begin;
        options.load_next = program_load_next;
        options.load_end = program_load_end;
    }
    assert_int_equal(decree_broadcast_open(&broadcast, &options, NULL), 0);
    return broadcast;
}

static void send_letters(struct decree_broadcast *broadcast, struct program *program, char from,
                         char to)
{
    for (char letter = from; letter <= to; letter++)
        assert_int_equal(decree_broadcast_send(broadcast, &letter, 1, completed, program), 0);
}

static void test_broadcast_goes_on_from_a_state(void **)
{
    static uint8_t data[STATE_BYTES_MAX];
    struct program program = {0}, other = {0};
    struct decree_broadcast *broadcast = open_broadcast(&program, true), *second;
    struct decree_node *node = newest;
    size_t size;

    send_letters(broadcast, &program, 'a', 'z');
    turn(node, 10);
    size = save(node, data);
    turn(node, 26);
    assert_memory_equal(program.text, "abcdefghijklmnopqrstuvwxyz", 26);
    second = open_broadcast(&other, true);
    send_letters(second, &other, 'a', 'l'); /* the saved state already has ten of these messages */
    data[size / 2] ^= 1;
    assert_true(load(newest, data, size) != 0);
    data[size / 2] ^= 1;
    assert_int_equal(other.size, 0);
    assert_int_equal(load(newest, data, size), 0);
    assert_int_equal(other.size, 10);
    assert_int_equal(other.completed, 10);
    turn(newest, 12); /* the first ten are not delivered again */
    assert_int_equal(other.completed, 12);
    assert_int_equal(other.size, 12);
    assert_memory_equal(other.text, "abcdefghijkl", 12);
    decree_broadcast_close(second);
    decree_broadcast_close(broadcast);
}

static void test_without_the_programs_state_nothing_is_saved(void **)
{
    struct program program = {0};
    struct decree_broadcast *broadcast = open_broadcast(&program, false);

    assert_null(newest->machine.save_begin);
    assert_null(newest->machine.load_begin);
    decree_broadcast_close(broadcast);
}

/* ---- the ordered log ---- */

static void enter(struct decree_log *log, uint64_t from, uint64_t to)
{
    for (uint64_t id = from; id <= to; id++)
        assert_int_equal(decree_log_propose(log, id, &id, sizeof(id), NULL, NULL), 0);
}

struct follower {
    uint64_t next, last;
    sem_t reached;
};

static int follow(void *argument, const struct decree_log_item *item)
{
    struct follower *follower = argument;

    assert_int_equal(item->index, follower->next);
    assert_memory_equal(item->values[0].data, &follower->next, sizeof(uint64_t));
    follower->next++;
    if (item->index == follower->last)
        sem_post(&follower->reached);
    return 0;
}

static void test_the_log_goes_on_from_a_state(void **)
{
    static uint8_t data[STATE_BYTES_MAX];
    struct decree_log_options options = {.keep_items = 100};
    struct follower follower = {.next = 1, .last = 400};
    struct decree_log_subscription *subscription;
    struct decree_log_batch *batch;
    struct decree_log *log, *second;
    struct decree_node *node;
    size_t size;

    assert_int_equal(sem_init(&follower.reached, 0, 0), 0);
    assert_int_equal(decree_log_open(&log, &options, NULL), 0);
    node = newest;
    enter(log, 1, 400);
    turn(node, 51);
    assert_int_equal(decree_log_subscribe(log, 1, follow, &follower, &subscription), 0);
    turn(node, 150);
    size = save(node, data);
    turn(node, COMMANDS_MAX);
    sem_wait(&follower.reached);
    options.keep_items = 0;
    assert_int_equal(decree_log_open(&second, &options, NULL), 0);
    enter(second, 1, 1);
    turn(newest, 1);
    assert_int_equal(decree_log_get(second, 1, 1, &batch), 0);
    assert_int_equal(load(newest, data, size), 0);
    assert_int_equal(decree_log_first(second), 101);
    assert_int_equal(decree_log_last(second), 200);
    assert_int_equal(batch->items[0].request_id, 1);
    decree_log_batch_free(batch);
    enter(second, 50, 201); /* only request 201 is new */
    turn(newest, COMMANDS_MAX);
    assert_int_equal(decree_log_first(second), 102);
    assert_int_equal(decree_log_last(second), 201);
    assert_int_equal(decree_log_get(second, 102, 1, &batch), 0);
    assert_int_equal(batch->items[0].request_id, 102);
    decree_log_batch_free(batch);
    decree_log_close(second);
    decree_log_close(log);
    sem_destroy(&follower.reached);
}

struct slow_follower {
    bool has_item[401];
    sem_t gate, reached;
};

static int follow_slowly(void *argument, const struct decree_log_item *item)
{
    struct slow_follower *follower = argument;

    if (item->index == 1)
        sem_wait(&follower->gate);
    follower->has_item[item->index] = item->request_id == item->index;
    if (item->index == 400)
        sem_post(&follower->reached);
    return 0;
}

/* The member has the items up to 200, and loads a state with those from 301 to 400. */
static void test_a_loaded_state_takes_no_item_from_a_subscription(void **)
{
    static uint8_t data[STATE_BYTES_MAX];
    struct decree_log_options options = {.keep_items = 100};
    struct slow_follower follower = {.has_item = {false}};
    struct decree_log_subscription *subscription;
    struct decree_log *log;
    size_t size;

    assert_int_equal(sem_init(&follower.gate, 0, 0), 0);
    assert_int_equal(sem_init(&follower.reached, 0, 0), 0);
    assert_int_equal(decree_log_open(&log, &options, NULL), 0);
    enter(log, 1, 400);
    turn(newest, COMMANDS_MAX);
    size = save(newest, data);
    decree_log_close(log);

    assert_int_equal(decree_log_open(&log, &options, NULL), 0);
    assert_int_equal(decree_log_subscribe(log, 1, follow_slowly, &follower, &subscription), 0);
    enter(log, 1, 200);
    turn(newest, COMMANDS_MAX);
    assert_int_equal(load(newest, data, size), 0);
    sem_post(&follower.gate);
    sem_wait(&follower.reached);
    decree_log_close(log);
    for (size_t index = 1; index <= 400; index++)
        assert_int_equal(follower.has_item[index], index <= 200 || index > 300);
    sem_destroy(&follower.gate);
    sem_destroy(&follower.reached);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_broadcast_goes_on_from_a_state),
        cmocka_unit_test(test_without_the_programs_state_nothing_is_saved),
        cmocka_unit_test(test_the_log_goes_on_from_a_state),
        cmocka_unit_test(test_a_loaded_state_takes_no_item_from_a_subscription),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
