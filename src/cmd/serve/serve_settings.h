/* SPDX-License-Identifier: MIT */
/* serve_settings.h -- from the flags to what serve.h wants to know: the settings, and what follows from several of
 * them and from the data folder. */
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
    struct serve_options options; /* all but its logger; borrows from the rest */
    struct serve_security security;
    enum decree_log_level level;
    enum log_format format;
    struct log_rotation rotation;
    bool advertised_otherwise; /* --initial-advertise-peer-urls is not what --initial-cluster has */
    const char
        *adjustments[SETTING_COUNT]; /* why a flag has another effect than it says, or NULL */
    char failpoints_host[CLUSTER_HOST_BYTES], log_host[CLUSTER_HOST_BYTES];
    char restored_token[SNAPSHOT_TOKEN_BYTES]; /* empty: the flags decide */
    char data_dir[CLUSTER_NAME_BYTES + 8];     /* if it follows from the name */
    struct folder_layout layout;
    bool restored_serves_alone; /* although its flags list other members */
    char client_urls[SERVE_URLS_BYTES];
};

/* Borrows from flags. A decree_error: sentence, of SENTENCE_BYTES, says what is wrong. */
int serve_settings_read(struct serve_settings *ret_settings, const struct serve_flags *flags,
                        char *sentence);

/* For a folder that awaits its inheritance, the settings have this member alone. This reads them again when the heirs have agreed. */
int serve_settings_read_inherited(struct serve_settings *ret_settings,
                                  const struct serve_flags *flags, char *sentence);

/* etcd listens on localhost by default, so a single member may advertise an address that its machine lacks, as
 * in a container. This gives such a member the same default. It may resolve a name. */
void serve_settings_fall_back(struct serve_settings *settings);

#endif
