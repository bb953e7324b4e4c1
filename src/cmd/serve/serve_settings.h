/* SPDX-License-Identifier: MIT */
/* serve_settings.h -- turns the flags of `decree serve` into the options of serve.h. That includes
 * what follows from several flags together, and from the data folder. */
#ifndef DECREE_CMD_SERVE_SETTINGS_H
#define DECREE_CMD_SERVE_SETTINGS_H

#include "folder_layout.h"
#include "log_file.h"
#include "logger_stderr.h"
#include "serve.h"
#include "serve_flags.h"
#include "serve_listen.h"
#include "serve_security.h"
#include "snapshot_file.h"

struct serve_settings {
    /* These options are complete except for their logger. They point into the other fields. */
    struct serve_options options;
    struct serve_security security;
    enum decree_log_level level;
    enum log_format format;
    struct log_rotation rotation;
    /* --initial-advertise-peer-urls differs from this member's entry in --initial-cluster. */
    bool advertised_otherwise;
    /* For each setting, a text that explains why the server does not do exactly what the flag
     * asks for. It is NULL if the flag is followed as given. */
    const char *adjustments[SETTING_COUNT];
    char failpoints_host[CLUSTER_HOST_BYTES], log_host[CLUSTER_HOST_BYTES];
    /* This is the cluster token of a restored folder. If it is empty, the flags decide. */
    char restored_token[SNAPSHOT_TOKEN_BYTES];
    /* This holds the data folder's name if that is derived from the member's name: NAME.etcd. */
    char data_dir[CLUSTER_NAME_BYTES + 8];
    struct folder_layout layout;
    char client_urls[SERVE_URLS_BYTES];
};

/* Computes the settings from the flags and the data folder. The settings borrow from `flags`.
 * Returns 0 or a decree_error. An error's text goes to `sentence`, a buffer of SENTENCE_BYTES. */
[[nodiscard]] int serve_settings_read(struct serve_settings *ret_settings,
                                      const struct serve_flags *flags, char *sentence);

/* Reads the settings again for a member that has taken over etcd's data. Call it when all
 * members have agreed on the new cluster. Before this call, the settings list only this member. */
[[nodiscard]] int serve_settings_read_inherited(struct serve_settings *ret_settings,
                                                const struct serve_flags *flags, char *sentence);

/* Falls back to localhost as the listening address for peers. This happens if the member is
 * alone in its cluster and its machine lacks the advertised address, as in a container. Such
 * flags work with etcd, which listens on localhost by default. The call may resolve a host name. */
void serve_settings_fall_back(struct serve_settings *settings);

#endif
