/* SPDX-License-Identifier: MIT */
/* open_shorter.c -- the open functions for programs that were compiled with a shorter struct of
 * node options; see open_released.c. The structs here never change.
 *
 * The options of an ordered log or a broadcast begin with the node options, so their own fields move:
 *
 *     the program's struct    | old node options | own fields |
 *     the present struct      | old node options | zeros | own fields |
 */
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

struct v3_node_options {
    struct v2_node_options v2;
    bool join;
    decree_node_id join_as;
    void *changed, *ended, *context;
};

/* These sizes leave out any padding at the end of a struct. */
#define V2_BYTES sizeof(struct v2_node_options)
#define V3_BYTES (offsetof(struct v3_node_options, context) + sizeof(void *))
#define LOG_REST_BYTES (2 * sizeof(uint64_t))
#define BROADCAST_REST_BYTES (8 * sizeof(void *))

static_assert(V2_BYTES == offsetof(struct decree_node_options, members) &&
                  V3_BYTES == offsetof(struct decree_node_options, tls),
              "the present options must begin with the earlier ones");

static void options_widen(void *present, const char *given, size_t node_bytes, size_t rest_offset,
                          size_t rest_bytes)
{
    assert(given != NULL);
    memcpy(present, given, node_bytes);
    memcpy((char *)present + sizeof(struct decree_node_options), given + rest_offset, rest_bytes);
}

/* Defines an open function for programs with an older struct of options, under the symbol
 * decree_KIND_open_VERSION. It copies their options into the present struct, and calls the present
 * function. */
#define OPEN_SHORTER(kind, version, node_bytes, rest_bytes)                               \
    int version##_##kind##_open(struct decree_##kind **ret_opened, const void *given,     \
                                char **ret_error_text)                                    \
        DECREE_SYMBOL("decree_" #kind "_open_" #version);                                 \
    int version##_##kind##_open(struct decree_##kind **ret_opened, const void *given,     \
                                char **ret_error_text)                                    \
    {                                                                                     \
        struct decree_##kind##_options options = {0};                                     \
                                                                                          \
        options_widen(&options, given, node_bytes, sizeof(struct version##_node_options), \
                      rest_bytes);                                                        \
        return decree_##kind##_open(ret_opened, &options, ret_error_text);                \
    }

OPEN_SHORTER(node, v2, V2_BYTES, 0)
OPEN_SHORTER(node, v3, V3_BYTES, 0)
OPEN_SHORTER(log, v2, V2_BYTES, LOG_REST_BYTES)
OPEN_SHORTER(log, v3, V3_BYTES, LOG_REST_BYTES)
OPEN_SHORTER(broadcast, v2, V2_BYTES, BROADCAST_REST_BYTES)
OPEN_SHORTER(broadcast, v3, V3_BYTES, BROADCAST_REST_BYTES)
