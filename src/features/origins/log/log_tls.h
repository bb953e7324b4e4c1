/* SPDX-License-Identifier: MIT */
/* log_tls.h -- the TLS settings of `decree log`. They have the names and meanings of the flags of `decree
 * serve`, both as options and in the object "tls" of the configuration. An option wins. */
#ifndef DECREE_ORIGINS_LOG_TLS_H
#define DECREE_ORIGINS_LOG_TLS_H

#include <argp.h>

#include "serve_tls.h"
#include "tls_flags.h"

#define LOG_TLS_SETTINGS 19u

struct log_tls {
    /* An empty value means that the setting was not given. */
    char values[LOG_TLS_SETTINGS][PATH_MAX];
    struct tls_paths client_paths, peer_paths;
};

/* This parses the TLS options. Its input is a zeroed struct log_tls. */
extern const struct argp log_tls_argp;

/*
 * Copies the value, unless the setting already has one. Returns NULL, or an error text that is
 * printed after the setting's name.
 */
const char *log_tls_set(struct log_tls *tls, const char *name, const char *value);

/* Turns the settings into the server's TLS options, which borrow from tls. Errors: INVALID. */
[[nodiscard]] int log_tls_read(struct log_tls *tls, struct serve_tls_options *options,
                               char *error_text);

/* Refuses an open port beside one with TLS; see open_ports.h. Errors: INVALID. */
[[nodiscard]] int log_tls_check_ports(const struct serve_tls_options *options,
                                      const char *client_host, const char *peer_host,
                                      char *error_text);

#endif
