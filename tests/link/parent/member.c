/* SPDX-License-Identifier: MIT */
/* member NAME CLUSTER [join | tls | NETWORK] -- a node that answers each line of its input with one line.
 *
 * "NAME=ADDRESS" adds a member, and "only NAME=ADDRESS" makes it the only voter. "settle MS" waits for the end of that
 * change. "register" sets a register, and answers with its version.
 * Any other line is proposed, and the answer is the number of commands so far. */
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <decree/node.h>

/* named like an internal function of the library, with which it must not clash */
unsigned checksum;

static void *member_apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    (void)slot, (void)data, (void)size;
    checksum++;
    return context;
}

static void member_on_applied(void *answered, int error, decree_slot slot, void *result)
{
    (void)slot, (void)result;
    printf("%u\n", error == 0 ? checksum : 0);
    sem_post(answered);
}

static void member_on_changed(void *answered, int error, decree_node_id added, const char *text)
{
    (void)added;
    puts(error == 0 ? "added" : text);
    sem_post(answered);
}

static void member_on_set(void *answered, const struct decree_register_answer *answer)
{
    printf("version %u\n", answer->error == 0 ? (unsigned)answer->versions[0].version : 0);
    sem_post(answered);
}

static int member_set_register(struct decree_node *node, sem_t *answered)
{
    struct decree_register_request request = {.operation = DECREE_REGISTER_SET,
                                              .key = {.data = (const uint8_t *)"k", .size = 1},
                                              .value = decree_value_copy("v", 1)};
    int error = decree_node_register(node, &request, member_on_set, answered);

    decree_value_unref(request.value);
    return error;
}

static int member_answer(struct decree_node *node, char *line, sem_t *answered)
{
    struct decree_change change = {.kind = DECREE_CHANGE_ADD_LEARNER, .to = line};

    line[strcspn(line, "\n")] = '\0';
    if (strcmp(line, "register") == 0)
        return member_set_register(node, answered);
    if (strncmp(line, "settle ", 7) == 0) {
        puts(decree_node_settle_wait(node, strtoul(line + 7, NULL, 10)) == 0 ? "settled"
                                                                             : "changing");
        return sem_post(answered);
    }
    if (strncmp(line, "only ", 5) == 0)
        change = (struct decree_change){.kind = DECREE_CHANGE_SET, .to = line + 5};
    if (strchr(line, '=') != NULL)
        return decree_node_change(node, &change, member_on_changed, answered);
    return decree_node_propose(node, line, strlen(line), member_on_applied, answered);
}

int main(int argc, char **argv)
{
    struct decree_node_options options = {
        .name = argv[1],
        .cluster = argv[2],
        .data_dir = argv[1],
        .machine = {.apply = member_apply, .without_digest = true}};
    struct decree_node *node;
    char line[128], *why = NULL;
    sem_t answered;

    if (argc > 3 && strcmp(argv[3], "join") == 0)
        options.members.join = true;
    else if (argc > 3 && strcmp(argv[3], "tls") == 0)
        options.tls.certs_dir = "certs";
    else
        options.network = argv[3];
    if (decree_node_open(&node, &options, &why) != 0) {
        puts(why);
        free(why);
        return 1;
    }
    sem_init(&answered, 0, 0);
    while (fflush(stdout) == 0 && fgets(line, sizeof(line), stdin) != NULL &&
           member_answer(node, line, &answered) == 0)
        sem_wait(&answered);
    decree_node_close(node);
    return 0;
}
