/* SPDX-License-Identifier: MIT */
/* open_released.c -- the open functions for programs that were compiled for release 0.1.0.
 *
 *     compiled with the headers of      calls the symbol       which takes
 *     release 0.1.0                     decree_node_open       the structs of this file
 *     versions with fixed members       decree_node_open_v2    struct v2_node_options
 *     versions without TLS              decree_node_open_v3    struct v3_node_options
 *     this version                      decree_node_open_v4    those of node.h, by DECREE_SYMBOL
 *
 * The same holds for decree_log_open and decree_broadcast_open, whose options contain those of a node.
 *
 * Symbol versioning (.symver) would not be enough, because it helps only programs that are already linked. Old code
 * that is linked again, or that uses dlsym(), would get the newest version of the symbol.
 *
 * A hand-written binding may wrongly pass the present structs to the plain name. entry_check() tries to detect that.
 *
 * The structs here never change. tests/compat/ runs programs against the headers of the release.
 */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include <decree/broadcast.h>
#include <decree/log.h>

#include "logger_stderr.h"
#include "sentence.h"

struct released_machine {
    void *context;
    void *(*apply)(void *context, decree_slot slot, const uint8_t *data, uint32_t size);
};

struct released_node_options {
    const char *name;
    const char *cluster;
    const char *cluster_token;
    const char *data_dir;
    const char *network;
    struct decree_hub *hub;
    struct decree_transport *transport;
    struct released_machine machine;
    uint32_t prepare_quorum, vote_quorum;
    uint32_t heartbeat_ms;
    uint32_t election_ms;
    uint32_t value_bytes_max;
    bool without_registers;
    uint64_t register_versions;
    enum decree_log_level log_level;
    void (*log)(void *context, enum decree_log_level level, const char *line);
    void *log_context;
};

struct released_log_options {
    struct released_node_options node;
};

struct released_broadcast_options {
    struct released_node_options node;
    decree_deliver *deliver;
    void *context;
};

int released_node_open(struct decree_node **ret_node, const struct released_node_options *options,
                       char **ret_error_text) DECREE_SYMBOL("decree_node_open");
int released_log_open(struct decree_log **ret_log, const struct released_log_options *options,
                      char **ret_error_text) DECREE_SYMBOL("decree_log_open");
int released_broadcast_open(struct decree_broadcast **ret_broadcast,
                            const struct released_broadcast_options *options, char **ret_error_text)
    DECREE_SYMBOL("decree_broadcast_open");

static struct decree_node_options convert_node_options(const struct released_node_options *released)
{
    return (struct decree_node_options){
        .name = released->name,
        .cluster = released->cluster,
        .cluster_token = released->cluster_token,
        .data_dir = released->data_dir,
        .network = released->network,
        .hub = released->hub,
        .transport = released->transport,
        .machine = {.context = released->machine.context, .apply = released->machine.apply},
        .prepare_quorum = released->prepare_quorum,
        .vote_quorum = released->vote_quorum,
        .heartbeat_ms = released->heartbeat_ms,
        .election_ms = released->election_ms,
        .value_bytes_max = released->value_bytes_max,
        .without_registers = released->without_registers,
        .register_versions = released->register_versions,
        .log_level = released->log_level,
        .log = released->log,
        .log_context = released->log_context,
    };
}

/* Detects a caller that passes the options of a later release to the function of release 0.1.0.
 *
 * The old struct has numeric options at the offsets where the later one has the machine's seven
 * save and load functions. If these numbers look like addresses, the call is refused. If they
 * are all zero, the caller may be a later program without such functions, or a genuine old
 * program. Only the bytes beyond the old struct would tell, and they must not be read. So that
 * case only gets a warning.
 */
static int entry_check(const struct released_node_options *given, const char *kind,
                       char **ret_error_text)
{
    uint32_t quorums = given->prepare_quorum | given->vote_quorum;
    bool has_numbers = (quorums | given->heartbeat_ms | given->election_ms |
                        given->value_bytes_max) != 0 ||
                       given->register_versions != 0 || given->log_level != 0;
    bool has_addresses = given->hub == NULL && given->transport == NULL && given->cluster != NULL &&
                         strchr(given->cluster, ':') != NULL;
    char sentence[SENTENCE_BYTES];
    struct logger_stderr warnings;

    snprintf(
        sentence, sizeof(sentence),
        "the symbol decree_%s_open takes the options of release 0.1.0, which have no TLS and no saved states; "
        "a binding with later options must call decree_%s_open_with",
        kind, kind);
    if (quorums > UINT16_MAX && given->register_versions != 0 && given->log != NULL) {
        if (ret_error_text != NULL)
            *ret_error_text = strdup(sentence);
        return DECREE_INVALID;
    }
    if (has_addresses && !has_numbers && given->log == NULL) {
        logger_stderr_init(&warnings, DECREE_LOG_WARN, LOG_FORMAT_TEXT);
        log_warn(&warnings.logger, "old_entry_used", "advice=\"%s\"", sentence);
    }
    return 0;
}

int released_node_open(struct decree_node **ret_node, const struct released_node_options *options,
                       char **ret_error_text)
{
    struct decree_node_options node;

    assert(options != NULL);
    if (entry_check(options, "node", ret_error_text) != 0)
        return DECREE_INVALID;
    node = convert_node_options(options);
    return decree_node_open(ret_node, &node, ret_error_text);
}

int released_log_open(struct decree_log **ret_log, const struct released_log_options *options,
                      char **ret_error_text)
{
    struct decree_log_options log = {0};

    assert(options != NULL);
    if (entry_check(&options->node, "log", ret_error_text) != 0)
        return DECREE_INVALID;
    log.node = convert_node_options(&options->node);
    return decree_log_open(ret_log, &log, ret_error_text);
}

int released_broadcast_open(struct decree_broadcast **ret_broadcast,
                            const struct released_broadcast_options *options, char **ret_error_text)
{
    struct decree_broadcast_options broadcast = {0};

    assert(options != NULL);
    if (entry_check(&options->node, "broadcast", ret_error_text) != 0)
        return DECREE_INVALID;
    broadcast.node = convert_node_options(&options->node);
    broadcast.deliver = options->deliver;
    broadcast.context = options->context;
    return decree_broadcast_open(ret_broadcast, &broadcast, ret_error_text);
}

/* ---- shorter structs of node options ---- */

/* The options of an ordered log or a broadcast begin with the node options, so their own fields move:
 *
 *     the program's struct    | old node options | own fields |
 *     the present struct      | old node options | zeros | own fields |
 */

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
