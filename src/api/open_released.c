/* SPDX-License-Identifier: MIT */
/* open_released.c -- the open functions for programs that were compiled for release 0.1.0.
 *
 *     compiled with the headers of      calls the symbol       which takes
 *     release 0.1.0                     decree_node_open       the structs of this file
 *     versions with fixed members       decree_node_open_v2    see open_shorter.c
 *     versions without TLS              decree_node_open_v3    see open_shorter.c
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
