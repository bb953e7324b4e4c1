/* SPDX-License-Identifier: MIT */
/* tcp.c -- opens the tcp transport; see tcp.h. */
#include "tcp.h"

#include <stdio.h>
#include <stdlib.h>

#include "tcp_parts.h"

int tcp_open(struct transport **ret_transport, uv_loop_t *loop,
             const struct peer_links_config *config, const struct transport_sink *sink,
             char *error_text)
{
    struct tcp *tcp = calloc(1, sizeof(*tcp));
    int error = tcp == NULL ? DECREE_NOMEM
                            : peer_links_init(&tcp->links, &tcp_wire, loop, &tcp_listener_calls,
                                              config, sink);

    if (error != 0) {
        free(tcp);
        (void)snprintf(error_text, PEER_LINKS_ERROR_BYTES, "out of memory");
        return error;
    }
    encoder_init(&tcp->encoder, tcp->links.config.message_bytes_max);
    decoder_init(&tcp->decoder);
    error = tcp_listener_open(tcp, error_text);
    if (error != 0) {
        peer_links_abandon(&tcp->links);
        return error;
    }
    *ret_transport = &tcp->links.transport;
    return 0;
}
