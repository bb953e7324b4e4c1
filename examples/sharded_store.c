/* SPDX-License-Identifier: MIT */
/* sharded_store.c -- a store of words in eight shards, each a group with its own leader: sharded_store [NAME CLUSTER]
 *
 * A line "KEY VALUE" on standard input sets a key, and a line "KEY" prints its value.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <decree/groups.h>

#define SHARDS 8
#define PAIRS_MAX 100 /* the most pairs in one shard */

struct pair {
    char key[32], value[32];
};

struct shard { /* the state machine of one group */
    struct pair pairs[PAIRS_MAX];
};

/* Returns the pair with this key, or else a free one; NULL if the shard is full. */
static struct pair *shard_find(struct shard *shard, const char *key)
{
    for (struct pair *pair = shard->pairs; pair < shard->pairs + PAIRS_MAX; pair++)
        if (pair->key[0] == '\0' || strncmp(pair->key, key, sizeof(pair->key)) == 0)
            return pair;
    return NULL;
}

static void *shard_apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct pair *pair = size == sizeof(*pair) ? shard_find(context, (const char *)data) : NULL;

    (void)slot;
    if (pair != NULL)
        memcpy(pair, data, sizeof(*pair));
    return pair;
}

static int shard_save(void *context, void **ret_data, size_t *ret_size)
{
    if ((*ret_data = malloc(sizeof(struct shard))) == NULL)
        return DECREE_NOMEM;
    memcpy(*ret_data, context, sizeof(struct shard));
    *ret_size = sizeof(struct shard);
    return 0;
}

static int shard_load(void *context, const void *data, size_t size)
{
    if (size != sizeof(struct shard))
        return DECREE_CORRUPT;
    memcpy(context, data, size);
    return 0;
}

static struct shard shards[SHARDS];
static struct decree_node *nodes[SHARDS];

static unsigned shard_of(const char *key)
{
    unsigned hash = 0;

    while (*key != '\0')
        hash = hash * 31 + (unsigned char)*key++;
    return hash % SHARDS;
}

/* print_outcome() and print_value() are called while the shard's state cannot change, so they need
 * no lock. */
static void print_outcome(void *argument, void *result)
{
    (void)argument;
    puts(result != NULL ? "ok" : "the shard is full");
}

static void print_value(void *key, void *result)
{
    const struct pair *pair = shard_find(&shards[shard_of(key)], key);

    (void)result;
    puts(pair != NULL && pair->key[0] != '\0' ? pair->value : "(none)");
}

static int serve(char *line)
{
    char *rest, *key = strtok_r(line, " \n", &rest), *value = strtok_r(NULL, " \n", &rest);
    struct pair pair = {"", ""};
    struct decree_node *node;

    if (key == NULL)
        return 0;
    if (strlen(key) >= sizeof(pair.key) ||
        (value != NULL &&
         (strlen(value) >= sizeof(pair.value) || strtok_r(NULL, " \n", &rest) != NULL))) {
        printf("write: KEY [VALUE], each a word of at most %zu bytes\n", sizeof(pair.key) - 1);
        return 0;
    }
    (void)snprintf(pair.key, sizeof(pair.key), "%s", key);
    (void)snprintf(pair.value, sizeof(pair.value), "%s", value != NULL ? value : "");
    node = nodes[shard_of(pair.key)];
    if (value != NULL)
        return decree_node_propose_wait(node, &pair, sizeof(pair), DECREE_FOREVER, print_outcome,
                                        NULL);
    return decree_node_read_wait(node, DECREE_FOREVER, print_value, pair.key);
}

int main(int argc, char **argv)
{
    struct decree_groups_options process = {.name = argc == 3 ? argv[1] : "n1",
                                            .cluster = argc == 3 ? argv[2] : NULL,
                                            .data_dir = argc == 3 ? argv[1] : "n1"};
    struct decree_groups *groups = NULL;
    char *why = NULL, *line = NULL, name[32];
    size_t room = 0;
    int error = decree_groups_open(&groups, &process, &why);

    for (unsigned i = 0; i < SHARDS && error == 0; i++) {
        struct decree_node_options options = {.machine = {.context = &shards[i],
                                                          .apply = shard_apply,
                                                          .save = shard_save,
                                                          .load = shard_load,
                                                          .digest_saved_bytes = true}};

        (void)snprintf(name, sizeof(name), "shard-%u", i);
        error = decree_group_open(&nodes[i], groups, name, &options, &why);
    }
    while (error == 0 && getline(&line, &room, stdin) >= 0) {
        error = serve(line);
        (void)fflush(stdout);
    }
    if (error != 0)
        fprintf(stderr, "sharded_store: %s\n", why != NULL ? why : decree_error_text(error));
    free(line);
    free(why);
    decree_groups_close(groups);
    return error != 0;
}
