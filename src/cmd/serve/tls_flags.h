/* SPDX-License-Identifier: MIT */
/* tls_flags.h -- turns etcd's TLS flags and --certs into the settings for clients or for members. It refuses
 * a flag that asks for a check which would not take place. */
#ifndef DECREE_CMD_TLS_FLAGS_H
#define DECREE_CMD_TLS_FLAGS_H

#include <limits.h>

#include "serve_flags.h"
#include "tls_folder.h"

enum tls_side { TLS_SIDE_CLIENTS = 1, TLS_SIDE_PEERS };

struct tls_paths {
    struct tls_folder folder;
    char auto_folder[PATH_MAX];
};

struct tls_flags {
    const struct serve_flags *given;
    const struct settings *settings; /* These were read from `given`. */
    const char *data_dir;
};

/* Fills the TLS settings for clients or for peers, except for auto_hosts and logger. They borrow
 * from `flags` and `paths`. Errors: INVALID. */
[[nodiscard]] int tls_flags_read(const struct tls_flags *flags, enum tls_side side,
                                 struct tls_paths *paths, struct tls_settings *settings,
                                 char *error_text);

/* Explains that `what` needs a certificate, and which flags give one. Returns INVALID. */
[[nodiscard]] int tls_flags_fail_without_certificate(enum tls_side side, const char *what,
                                                     char *error_text);

#endif
