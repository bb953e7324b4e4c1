/* SPDX-License-Identifier: MIT */
/* open_released.c -- the open functions as programs call them that were compiled for release 0.1.0.
 *
 *     compiled with the headers of      calls the symbol       which takes
 *     release 0.1.0                     decree_node_open       the structs of this file
 *     versions with fixed members       decree_node_open_v2    see open_shorter.c
 *     versions without TLS              decree_node_open_v3    see open_shorter.c
 *     this version                      decree_node_open_v4    those of node.h, by DECREE_SYMBOL
 *
 * The same holds for decree_log_open and decree_broadcast_open, whose options contain those of a
 * node. Versions of one symbol (.symver) would serve only finished programs: the linker gives the
 * newest version to an old source that is linked again, and so does dlsym().
 *
 * The structs here never change. tests/compat/ runs programs against the headers of the release.
 */
#include <assert.h>

#include <decree/broadcast.h>
#include <decree/log.h>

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

int released_node_open(struct decree_node **ret_node, const struct released_node_options *options,
                       char **ret_error_text)
{
    struct decree_node_options node;

    assert(options != NULL);
    node = convert_node_options(options);
    return decree_node_open(ret_node, &node, ret_error_text);
}

int released_log_open(struct decree_log **ret_log, const struct released_log_options *options,
                      char **ret_error_text)
{
    struct decree_log_options log = {0};

    assert(options != NULL);
    log.node = convert_node_options(&options->node);
    return decree_log_open(ret_log, &log, ret_error_text);
}

int released_broadcast_open(struct decree_broadcast **ret_broadcast,
                            const struct released_broadcast_options *options, char **ret_error_text)
{
    struct decree_broadcast_options broadcast = {0};

    assert(options != NULL);
    broadcast.node = convert_node_options(&options->node);
    broadcast.deliver = options->deliver;
    broadcast.context = options->context;
    return decree_broadcast_open(ret_broadcast, &broadcast, ret_error_text);
}
