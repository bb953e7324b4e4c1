/* SPDX-License-Identifier: MIT */
/* use_part PART -- opens a node on the folder "data", asks for that part, and prints any error. */
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <decree/disk.h>
#include <decree/storage.h>

static void *apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    (void)slot, (void)data, (void)size;
    return context;
}

static void on_set(void *answered, const struct decree_register_answer *answer)
{
    printf("version %u\n", answer->error == 0 ? (unsigned)answer->versions[0].version : 0);
    sem_post(answered);
}

static int set_register(struct decree_node *node)
{
    struct decree_register_request request = {.operation = DECREE_REGISTER_SET,
                                              .key = {.data = (const uint8_t *)"k", .size = 1},
                                              .value = decree_value_copy("v", 1)};
    static sem_t answered;
    int error;

    sem_init(&answered, 0, 0);
    error = decree_node_register(node, &request, on_set, &answered);
    if (error == 0)
        sem_wait(&answered);
    decree_value_unref(request.value);
    return error;
}

int main(int argc, char **argv)
{
    const char *part = argv[argc - 1];
    struct decree_storage storage = {0};
    struct decree_disk_machine disk = {0};
    struct decree_node_options options = {.data_dir = "data",
                                          .machine = {.apply = apply, .without_digest = true}};
    struct decree_node *node;
    char *why;
    int error;

    options.without_registers = strcmp(part, "without_registers") == 0;
    options.storage = strcmp(part, "storage") == 0 ? &storage : NULL;
    options.machine.disk = strcmp(part, "disk") == 0 ? &disk : NULL;
    if (decree_node_open(&node, &options, &why) != 0) {
        puts(why);
        free(why);
        return 1;
    }
    error = decree_node_propose_wait(node, "", 0, DECREE_FOREVER, NULL, NULL);
    if (error == 0 && strcmp(part, "registers") == 0)
        error = set_register(node);
    if (error != 0)
        puts(decree_error_name(error));
    decree_node_close(node);
    return error != 0;
}
