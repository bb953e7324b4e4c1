/* SPDX-License-Identifier: MIT */
/* bed_links.c -- fixtures for the transports tcp, http and grpc, which differ only in how they
 * are opened. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "bed.h"
#include "grpc_transport.h"
#include "http_transport.h"
#include "sentence.h"
#include "tcp.h"
#include "tls_fixture.h"

#define PATIENCE_MS 60000u /* under an emulator, the handshakes of all nodes outlast the defaults */

static void set_up(struct bed *bed)
{
    assert_null(bed->hub);
}

static void tear_down(struct bed *bed)
{
    assert_null(bed->hub);
}

static void set_up_tls(struct bed *bed)
{
    struct tls_fixture *fixture = tls_fixture_new();
    const struct tls_identity *ca = tls_fixture_ca(fixture, "ca");
    struct tls_settings settings = tls_fixture_settings(tls_fixture_leaf(fixture, ca, "n"), ca);
    char error_text[SENTENCE_BYTES];

    for (uint32_t id = 1; id <= bed->count; id++)
        assert_int_equal(tls_context_open(&bed->nodes[id].tls, &settings, error_text), 0);
    tls_fixture_free(fixture);
}

static void tear_down_tls(struct bed *bed)
{
    for (uint32_t id = 1; id <= bed->count; id++) {
        assert_non_null(bed->nodes[id].tls);
        tls_context_free(bed->nodes[id].tls);
    }
}

static void open_node(struct bed_node *node, peer_links_open *open)
{
    struct peer_links_config config = {.self = node->id,
                                       .cluster_id = 77,
                                       .listen_host = "127.0.0.1",
                                       .listen_port = node->port,
                                       .queue_bytes_max = node->bed->queue_bytes_max,
                                       .connect_timeout_ms = PATIENCE_MS,
                                       .delivery_timeout_ms = PATIENCE_MS,
                                       .hello_timeout_ms = PATIENCE_MS,
                                       .tls.context = node->tls,
                                       .seed = node->id};
    struct transport_sink sink = bed_sink(node);
    char error_text[PEER_LINKS_ERROR_BYTES];

    if (open(&node->transport, &node->loop, &config, &sink, error_text) != 0)
        fail_msg("%s", error_text);
    node->port = peer_links_port(node->transport);
}

static void open_tcp(struct bed_node *node)
{
    open_node(node, tcp_open);
}

static void open_http(struct bed_node *node)
{
    open_node(node, http_transport_open);
}

static void open_grpc(struct bed_node *node)
{
    open_node(node, grpc_transport_open);
}

static void meet(struct bed_node *node, struct bed_node *peer)
{
    assert_int_equal(peer_links_connect(node->transport, peer->id, "127.0.0.1", peer->port), 0);
}

static bool poll_nothing(struct bed_node *node)
{
    assert_non_null(node->transport);
    return false;
}

static uint64_t dropped(struct bed_node *node, struct bed_node *peer)
{
    struct peer_links_counters counters;

    assert_ptr_not_equal(node, peer);
    peer_links_counters(node->transport, &counters);
    return counters.messages_dropped;
}

static uint64_t writes(struct bed_node *node)
{
    struct peer_links_counters counters;

    peer_links_counters(node->transport, &counters);
    return counters.writes;
}

const struct bed_kind bed_tcp = {"tcp", set_up,       tear_down, open_tcp,
                                 meet,  poll_nothing, dropped,   writes};
const struct bed_kind bed_http = {"http", set_up,       tear_down, open_http,
                                  meet,   poll_nothing, dropped,   writes};

/* grpc has no function that counts writes, because each message is a call of its own. */
const struct bed_kind bed_grpc = {"grpc", set_up,       tear_down, open_grpc,
                                  meet,   poll_nothing, dropped,   NULL};

const struct bed_kind bed_tcp_tls = {"tcp, TLS", set_up_tls,   tear_down_tls, open_tcp,
                                     meet,       poll_nothing, dropped,       writes};
const struct bed_kind bed_http_tls = {"http, TLS", set_up_tls,   tear_down_tls, open_http,
                                      meet,        poll_nothing, dropped,       writes};
const struct bed_kind bed_grpc_tls = {"grpc, TLS", set_up_tls,   tear_down_tls, open_grpc,
                                      meet,        poll_nothing, dropped,       NULL};
