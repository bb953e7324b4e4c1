/* SPDX-License-Identifier: MIT */
/* open_ports.h -- refuses a start that would leave a port open beside one that has TLS. Either port
 * gives all data, so such a member is as open as one without any certificate. Ports on loopback
 * and unix sockets are exempt. */
#ifndef DECREE_CMD_OPEN_PORTS_H
#define DECREE_CMD_OPEN_PORTS_H

#include "serve_tls.h"

/* The presence of this file in the data folder says that the member has run with TLS. */
#define HAD_TLS_NAME "had-tls"

/* What other machines can reach of a member's ports for clients, or of those for peers. */
struct open_side {
    const char *host;       /* a host that is not loopback, or NULL; borrowed */
    const char *plain_host; /* such a host that takes connections without TLS, or NULL */
    bool is_allowed;        /* The side's flag --...-allow-plaintext is given. */
};

void open_side_add(struct open_side *side, const char *host, bool takes_plain);

/* Returns true if other machines can reach the side, and no flag says that it may be open. */
static inline bool open_side_is_exposed(const struct open_side *side)
{
    return side->host != NULL && !side->is_allowed;
}

/* Returns true if other machines can act as members without a certificate, and no flag allows that. Users
 * would then protect nothing, so authentication does not begin. */
bool open_ports_admit_any_peer(const struct serve_tls_options *tls, const struct open_side *peers);

/* Says that such a port does not go with users, or with `shares_ca`, one that takes a client's certificate. Returns INVALID. */
[[nodiscard]] int open_ports_refuse_beside_users(bool shares_ca, char *error_text);

/* Errors: INVALID. */
[[nodiscard]] int open_ports_check(const struct serve_tls_options *tls,
                                   const struct open_side *clients, const struct open_side *peers,
                                   char *error_text);

/* Checks a member without any certificate, whose folder has the file HAD_TLS_NAME. Errors: INVALID. */
[[nodiscard]] int open_ports_check_after_tls(const struct open_side *clients,
                                             const struct open_side *peers, const char *folder,
                                             char *error_text);

#endif
