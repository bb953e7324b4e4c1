/* SPDX-License-Identifier: MIT */
/* open_v2.c -- the open functions for programs whose options of a node end before the field members;
 * see open_released.c. The structs here never change. */
#include <assert.h>
#include <string.h>

#include <decree/broadcast.h>
#include <decree/log.h>

struct v2_node_options {
    const char *name, *cluster, *cluster_token, *data_dir, *network;
    void *hub, *transport;
    void *machine[9];
    uint32_t prepare_quorum, vote_quorum, heartbeat_ms, election_ms, value_bytes_max;
    bool without_registers;
    uint64_t register_versions;
    enum decree_log_level log_level;
    void *log, *log_context;
    uint64_t journal_bytes;
};

static_assert(sizeof(struct v2_node_options) == offsetof(struct decree_node_options, members),
              "the present options must begin with these");

struct v2_log_options {
    struct v2_node_options node;
    uint64_t keep_items, keep_bytes;
};

struct v2_broadcast_options {
    struct v2_node_options node;
    decree_deliver *deliver;
    void *context;
    void *(*save_begin)(void *context);
    int (*save_next)(void *context, void *save, uint8_t *data, size_t size, size_t *ret_size);
    void (*save_end)(void *context, void *save);
    void *(*load_begin)(void *context);
    int (*load_next)(void *context, void *load, const uint8_t *data, size_t size);
    int (*load_end)(void *context, void *load, bool accept);
};

int v2_node_open(struct decree_node **ret_node, const struct v2_node_options *options,
                 char **ret_error_text) DECREE_SYMBOL("decree_node_open_v2");
int v2_log_open(struct decree_log **ret_log, const struct v2_log_options *options,
                char **ret_error_text) DECREE_SYMBOL("decree_log_open_v2");
int v2_broadcast_open(struct decree_broadcast **ret_broadcast,
                      const struct v2_broadcast_options *options, char **ret_error_text)
    DECREE_SYMBOL("decree_broadcast_open_v2");

static struct decree_node_options v2_convert(const struct v2_node_options *options)
{
    struct decree_node_options node = {0};

    assert(options != NULL);
    memcpy(&node, options, sizeof(*options));
    return node;
}

int v2_node_open(struct decree_node **ret_node, const struct v2_node_options *options,
                 char **ret_error_text)
{
    struct decree_node_options node = v2_convert(options);

    return decree_node_open(ret_node, &node, ret_error_text);
}

int v2_log_open(struct decree_log **ret_log, const struct v2_log_options *options,
                char **ret_error_text)
{
    struct decree_log_options log = {.node = v2_convert(&options->node),
                                     .keep_items = options->keep_items,
                                     .keep_bytes = options->keep_bytes};

    return decree_log_open(ret_log, &log, ret_error_text);
}

int v2_broadcast_open(struct decree_broadcast **ret_broadcast,
                      const struct v2_broadcast_options *options, char **ret_error_text)
{
    struct decree_broadcast_options broadcast = {.node = v2_convert(&options->node),
                                                 .deliver = options->deliver,
                                                 .context = options->context,
                                                 .save_begin = options->save_begin,
                                                 .save_next = options->save_next,
                                                 .save_end = options->save_end,
                                                 .load_begin = options->load_begin,
                                                 .load_next = options->load_next,
                                                 .load_end = options->load_end};

    return decree_broadcast_open(ret_broadcast, &broadcast, ret_error_text);
}
