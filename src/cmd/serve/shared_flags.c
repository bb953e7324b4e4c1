/* SPDX-License-Identifier: MIT */
/* shared_flags.c -- see shared_flags.h. */
#include "shared_flags.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define SHELL_SAFE "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.,/:=+@"
#define CUT_MARK " ..."

__attribute__((format(printf, 2, 3))) static void shared_append(char *text, const char *format, ...)
{
    size_t size = strlen(text);
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text + size, SHARED_FLAGS_BYTES - size, format, arguments);
    va_end(arguments);
}

static void shared_append_word(char *text, const char *word, size_t size)
{
    for (size_t i = 0; i < size; i++)
        shared_append(text, "%s%c",
                      (unsigned char)word[i] < 0x80 && strchr(SHELL_SAFE, word[i]) == NULL ? "\\"
                                                                                           : "",
                      word[i]);
}

/* The limits, and the settings that must be the same on all members and are not in the roster. */
static void shared_append_protocol(char *text, const struct serve_options *options)
{
    const struct {
        const char *name;
        int64_t value;
    } flags[] = {{"heartbeat-ms", options->heartbeat_ms},
                 {"election-ms", options->election_ms},
                 {"register-versions", (int64_t)options->register_versions},
                 {"quota-backend-bytes", options->quota_bytes},
                 {"max-request-bytes", (int64_t)options->request_bytes_max},
                 {"max-txn-ops", (int64_t)options->txn_ops_max},
                 {"max-concurrent-streams", options->connection_streams_max},
                 {"max-user-requests", options->auth.user_requests_max},
                 {"max-header-bytes", options->header_bytes_max},
                 {"max-headers", options->header_count_max},
                 {"request-read-ms", options->request_ms},
                 {"max-learners", options->learners_max}};

    if (options->network == PEER_NETWORK_HTTP || options->network == PEER_NETWORK_GRPC)
        shared_append(text, " --transport %s",
                      options->network == PEER_NETWORK_HTTP ? "http" : "grpc");
    for (size_t i = 0; i < sizeof(flags) / sizeof(flags[0]); i++)
        if (flags[i].value != 0)
            shared_append(text, " --%s %" PRId64, flags[i].name, flags[i].value);
    if (options->watch_progress_ms != 0)
        shared_append(text, " --watch-progress-notify-interval %ums", options->watch_progress_ms);
}

/* The folder of a new member lies beside this member's. */
static void shared_append_certs(char *text, const char *folder)
{
    size_t size = strlen(folder);

    while (size > 0 && folder[size - 1] == '/')
        size--;
    while (size > 0 && folder[size - 1] != '/')
        size--;
    shared_append(text, " --certs %s", size == 0 ? "./" : "");
    shared_append_word(text, folder, size);
}

/* Without these, clients or the store would fare differently at the new member, or while it leads. */
static bool shared_is_rule(enum etcd_flag flag)
{
    static const enum etcd_flag rules[] = {
        ETCD_FLAG_CORS, ETCD_FLAG_HOST_WHITELIST, ETCD_FLAG_AUTO_COMPACTION_MODE,
        ETCD_FLAG_AUTO_COMPACTION_RETENTION, ETCD_FLAG_STRICT_RECONFIG_CHECK};

    for (size_t i = 0; i < sizeof(rules) / sizeof(rules[0]); i++)
        if (flag == rules[i])
            return true;
    return etcd_flag_rows[flag].use == ETCD_FLAG_GUARDS;
}

void shared_flags_write(const struct serve_options *options,
                        const struct serve_arguments *arguments, char *text)
{
    text[0] = '\0';
    shared_append_protocol(text, options);
    for (enum etcd_flag flag = 0; flag < ETCD_FLAG_COUNT; flag++) {
        const char *value = etcd_flags_text(&arguments->etcd, flag);

        if (value == NULL || !shared_is_rule(flag))
            continue;
        shared_append(text, " --%s=", etcd_flag_rows[flag].name);
        shared_append_word(text, value, strlen(value));
    }
    if (options->tls.clients_allow_plain)
        shared_append(text, " --client-allow-plaintext");
    if (options->tls.peers_allow_plain)
        shared_append(text, " --peer-allow-plaintext");
    if (options->auth.public_member_list)
        shared_append(text, " --public-member-list");
    if (options->console == NULL)
        shared_append(text, " --console=false");
    if (arguments->security.certs != NULL)
        shared_append_certs(text, arguments->security.certs);
    /* A command that has lost a rule must not start. */
    if (strlen(text) == SHARED_FLAGS_BYTES - 1)
        memcpy(text + SHARED_FLAGS_BYTES - sizeof(CUT_MARK), CUT_MARK, sizeof(CUT_MARK));
}
