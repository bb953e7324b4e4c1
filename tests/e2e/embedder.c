/* SPDX-License-Identifier: MIT */
/* embedder.c -- a program that embeds a replicated sum, for test_embedded.py.
 *
 *     embedder NAME CLUSTER FOLDER [from=FILE] [metrics=HOST:PORT] [join] [disk] [group] [newest=N] [other] [picky]
 *              [without_admin]
 *
 * It answers each line of its input with one line: add N, session, once SESSION, get, set VALUE, register,
 * export FILE MS, save, switch.
 */
#include <inttypes.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <decree/disk.h>
#include <decree/groups.h>
#include <decree/machine.h>

#define TIMEOUT_MS 30000u
#define BALLAST_BYTES 700000u /* The state fills several chunks of an export. */

struct state {
    uint64_t sum, slot, version;
    uint8_t ballast[BALLAST_BYTES];
};

static struct state state, copy;
static struct decree_position position;
static size_t copied;
static char path[4096], answer[2048];
static uint64_t salt;
static bool is_picky;
static sem_t answered;

/* ---- the machine, in memory ---- */

static void *apply(void *, decree_slot slot, const uint8_t *data, uint32_t size)
{
    state.sum += size > 0 ? data[0] : 0;
    state.slot = slot;
    state.ballast[BALLAST_BYTES - 1 - state.sum]++;
    return &state.sum;
}

static size_t result_size(void *, const void *)
{
    return sizeof(state.sum);
}

static int save(void *, void **ret_data, size_t *ret_size)
{
    *ret_size = sizeof(state);
    *ret_data = memcpy(malloc(sizeof(state)), &state, sizeof(state));
    return 0;
}

static int load(void *, const void *data, size_t size)
{
    if (size != sizeof(state) || is_picky)
        return DECREE_CORRUPT;
    memcpy(&state, data, size);
    return 0;
}

static uint64_t digest(void *)
{
    return 1 + salt + state.sum + state.ballast[BALLAST_BYTES - 1 - state.sum];
}

static void enter(void *, uint32_t version)
{
    state.version = version;
}

/* ---- the same on disk ---- */

static int disk_open(void *, struct decree_position *ret_position)
{
    FILE *file = fopen(path, "r");
    bool is_whole = file == nullptr || (fread(ret_position, sizeof(position), 1, file) == 1 &&
                                        fread(&state, sizeof(state), 1, file) == 1);

    if (file != nullptr)
        (void)fclose(file);
    position = *ret_position;
    return is_whole ? 0 : DECREE_CORRUPT;
}

static int disk_sync(void *)
{
    char next[sizeof(path) + 4];
    FILE *file;

    (void)snprintf(next, sizeof(next), "%s.new", path);
    file = fopen(next, "w");
    if (file == nullptr)
        return DECREE_IO;
    (void)fwrite(&position, sizeof(position), 1, file);
    (void)fwrite(&state, sizeof(state), 1, file);
    return fclose(file) == 0 && rename(next, path) == 0 ? 0 : DECREE_IO;
}

static int disk_apply(void *, struct decree_entry *entries, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        (void)apply(nullptr, entries[i].position.slot, entries[i].data, entries[i].size);
    position = entries[count - 1].position;
    return 0;
}

static int disk_convert(void *, uint32_t, uint32_t, const struct decree_position *at)
{
    position = at != nullptr ? *at : position;
    return 0;
}

static int disk_save_begin(void *, uint64_t *ret_bytes)
{
    copy = state;
    copied = 0;
    *ret_bytes = sizeof(copy);
    return 0;
}

static int disk_save_next(void *, uint8_t *data, size_t size, size_t *ret_size)
{
    *ret_size = size < sizeof(copy) - copied ? size : sizeof(copy) - copied;
    memcpy(data, (uint8_t *)&copy + copied, *ret_size);
    copied += *ret_size;
    return copied < sizeof(copy);
}

static void disk_save_end(void *) {}

static int disk_load_begin(void *)
{
    copied = 0;
    return 0;
}

static int disk_load_next(void *, const uint8_t *data, size_t size)
{
    if (size > sizeof(copy) - copied)
        return DECREE_CORRUPT;
    memcpy((uint8_t *)&copy + copied, data, size);
    copied += size;
    return 0;
}

static int disk_load_end(void *, const struct decree_position *at)
{
    if (at == nullptr)
        return 0;
    position = *at;
    return load(nullptr, &copy, copied);
}

/* ---- the lines ---- */

static void describe(void *, void *)
{
    (void)snprintf(answer, sizeof(answer), "%" PRIu64 " %" PRIu64 " %" PRIu64, state.sum,
                   state.slot, state.version);
}

static void print_number(void *, void *number)
{
    (void)snprintf(answer, sizeof(answer), "%" PRIu64, *(const uint64_t *)number);
}

static int open_session(struct decree_node *node, char **why)
{
    uint64_t session = 0;
    int error = decree_node_open_session_wait(node, TIMEOUT_MS, &session, why);

    print_number(nullptr, &session);
    return error;
}

static void on_register(void *, const struct decree_register_answer *result)
{
    const struct decree_value *value = result->error == 0 ? result->versions[0].value : nullptr;

    if (value != nullptr)
        (void)snprintf(answer, sizeof(answer), "%" PRIu64 " %.*s", result->versions[0].version,
                       (int)value->size, (const char *)value->data);
    else
        (void)snprintf(answer, sizeof(answer), "error %d", result->error);
    (void)sem_post(&answered);
}

static int ask_register(struct decree_node *node, const char *text)
{
    struct decree_register_request request = {
        .operation = text != nullptr ? DECREE_REGISTER_SET : DECREE_REGISTER_GET,
        .key = {(const uint8_t *)"key", 3},
        .value = text != nullptr ? decree_value_copy(text, (uint32_t)strlen(text)) : nullptr};
    int error = decree_node_register(node, &request, on_register, nullptr);

    decree_value_unref(request.value);
    return error != 0 ? error : sem_wait(&answered);
}

static int perform(struct decree_node *node, char *line, char **why)
{
    char *rest = strsep(&line, "\n");
    const char *verb = strsep(&rest, " "), *word = strsep(&rest, " "), *last = rest;

    (void)snprintf(answer, sizeof(answer), "done");
    if (strcmp(verb, "add") == 0)
        return decree_node_propose_wait(node, &(uint8_t){(uint8_t)strtoul(word, nullptr, 10)}, 1,
                                        TIMEOUT_MS, describe, nullptr);
    if (strcmp(verb, "get") == 0)
        return decree_node_read_wait(
            node, word != nullptr ? strtoul(word, nullptr, 10) : TIMEOUT_MS, describe, nullptr);
    if (strcmp(verb, "session") == 0)
        return open_session(node, why);
    if (strcmp(verb, "once") == 0)
        return decree_node_propose_once_wait(
            node, (struct decree_request_id){strtoull(word, nullptr, 10), 1}, "\1", 1, TIMEOUT_MS,
            print_number, nullptr);
    if (strcmp(verb, "export") == 0)
        return decree_node_export_wait(node, word, strtoul(last, nullptr, 10), why);
    if (strcmp(verb, "save") == 0)
        return decree_node_save_wait(node, TIMEOUT_MS, why);
    if (strcmp(verb, "switch") == 0)
        return decree_node_switch_wait(node, 0, TIMEOUT_MS, why);
    return ask_register(node, word);
}

static const char *option(char **words, const char *name)
{
    for (; *words != nullptr; words++)
        if (strncmp(*words, name, strlen(name)) == 0)
            return *words + strlen(name);
    return nullptr;
}

static struct decree_machine make_machine(char **words)
{
    static const struct decree_disk_machine disk = {.open = disk_open,
                                                    .apply = disk_apply,
                                                    .sync = disk_sync,
                                                    .save_begin = disk_save_begin,
                                                    .save_next = disk_save_next,
                                                    .save_end = disk_save_end,
                                                    .load_begin = disk_load_begin,
                                                    .load_next = disk_load_next,
                                                    .load_end = disk_load_end};
    struct decree_machine machine = {
        .apply = apply, .save = save, .load = load, .result_size = result_size};

    if (option(words, "disk") != nullptr)
        machine = (struct decree_machine){.disk = &disk};
    machine.digest = digest;
    machine.versions.enter = enter;
    machine.versions.convert = disk_convert;
    if (option(words, "newest=") != nullptr)
        machine.versions.newest = (uint32_t)strtoul(option(words, "newest="), nullptr, 10);
    salt = option(words, "other") != nullptr;
    is_picky = option(words, "picky") != nullptr;
    return machine;
}

static int open_node(char **argv, struct decree_groups **ret_groups, struct decree_node **ret_node,
                     char **why)
{
    const struct decree_groups_options process = {.name = argv[1],
                                                  .cluster = argv[2],
                                                  .data_dir = argv[3],
                                                  .heartbeat_ms = 50,
                                                  .election_ms = 800};
    struct decree_node_options options = {.machine = make_machine(argv + 4),
                                          .found_from = option(argv + 4, "from="),
                                          .metrics_listen = option(argv + 4, "metrics="),
                                          .without_admin = option(argv + 4, "without_admin") !=
                                                           nullptr,
                                          .members.join = option(argv + 4, "join") != nullptr};
    int error;

    if (option(argv + 4, "group") != nullptr) {
        error = decree_groups_open(ret_groups, &process, why);
        return error != 0 ? error : decree_group_open(ret_node, *ret_groups, "sum", &options, why);
    }
    options.name = process.name;
    options.cluster = process.cluster;
    options.data_dir = process.data_dir;
    options.heartbeat_ms = process.heartbeat_ms;
    options.election_ms = process.election_ms;
    return decree_node_open(ret_node, &options, why);
}

int main(int argc, char **argv)
{
    struct decree_groups *groups = nullptr;
    struct decree_node *node = nullptr;
    char line[4200], *why = nullptr;
    int error;

    if (argc < 4 || sem_init(&answered, 0, 0) != 0 || setvbuf(stdout, nullptr, _IOLBF, 0) != 0)
        return 2;
    (void)snprintf(path, sizeof(path), "%s.state", argv[3]);
    error = open_node(argv, &groups, &node, &why);
    (void)snprintf(answer, sizeof(answer), "open");
    for (;;) {
        if (error != 0)
            printf("error %s\n", why != nullptr ? why : decree_error_text(error));
        else
            puts(answer);
        free(why);
        why = nullptr;
        if (node == nullptr || fgets(line, sizeof(line), stdin) == nullptr)
            break;
        error = perform(node, line, &why);
    }
    decree_node_close(node);
    decree_groups_close(groups);
    return 0;
}
