/* SPDX-License-Identifier: MIT */
/* cmd_serve.c -- decree serve: runs a member, also under the name of etcd. */
#include "cmd_serve.h"

#include <assert.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "busy_port.h"
#include "commands.h"
#include "data_folder.h"
#include "etcd_version.h"
#include "exit_status.h"
#include "failpoint_port.h"
#include "member_memory.h"
#include "peer_listener.h"
#include "serve_settings.h"
#include "shared_flags.h"
#include "system_ports.h"
#include "version.h"

static int serve_complain(const char *command, int error, const char *sentence)
{
    assert(sentence[0] != '\0');
    fprintf(stderr, "%s: %s\n", command, sentence);
    return exit_status(error);
}

static void log_settings(const struct serve_settings *settings,
                         const struct serve_arguments *arguments, const struct logger *logger)
{
    const struct serve_options *options = &settings->options;
    const struct cluster_member *self = &options->cluster.members[options->self - 1];
    char label[ETCD_FLAG_LABEL_BYTES];

    if (arguments->config_file != NULL)
        log_info(
            logger, "config_file",
            "path=\"%s\" reason=\"with a configuration file, other flags and variables of etcd have no "
            "effect\"",
            arguments->config_file);
    etcd_flags_tell(&arguments->etcd, logger);
    for (enum etcd_flag flag = 0; flag < ETCD_FLAG_COUNT; flag++)
        if (settings->adjustments[flag] != NULL)
            log_warn(logger, "flag_adjusted", "flag=%s reason=\"%s\"",
                     etcd_flags_label(&arguments->etcd, flag, label), settings->adjustments[flag]);
    if (settings->advertised_otherwise)
        log_warn(logger, "advertised_otherwise", "advertised=%s used=%s://%s:%u",
                 arguments->etcd.values[ETCD_FLAG_INITIAL_ADVERTISE_PEER_URLS],
                 serve_tls_is_on(&options->tls.peers) ? "https" : "http", self->host,
                 (unsigned)self->port);
    if (settings->skips_peer_urls)
        log_info(logger, "peer_url_unused",
                 "used=%s:%u reason=\"decree listens for members on one address\"",
                 options->peers.list[0].host, (unsigned)options->peers.list[0].port);
    serve_security_warn(options, &arguments->etcd);
    data_folder_log_other(options);
}

/* One address is enough: the next start meets the next one. */
static void explain_busy_port(const struct serve_arguments *arguments,
                              const struct serve_options *options)
{
    const struct cluster_member *self = &options->cluster.members[options->self - 1];
    bool is_etcd = arguments->as_etcd;

    for (size_t i = 0; i < options->clients.count; i++)
        if (busy_port_explain(options->clients.list[i].host, options->clients.list[i].port,
                              is_etcd ? "--listen-client-urls" : "--listen"))
            return;
    for (size_t i = 0; i < options->metrics.count; i++)
        if (busy_port_explain(options->metrics.list[i].host, options->metrics.list[i].port,
                              "--listen-metrics-urls"))
            return;
    if (options->failpoints_host != NULL &&
        busy_port_explain(options->failpoints_host, options->failpoints_port, "--failpoints"))
        return;
    if (options->log_host != NULL &&
        busy_port_explain(options->log_host, options->log_port, "--log-listen"))
        return;
    if (options->peers.count > 0)
        (void)busy_port_explain(options->peers.list[0].host, options->peers.list[0].port,
                                "--listen-peer-urls");
    else
        (void)busy_port_explain(self->host, self->port,
                                is_etcd ? "--initial-cluster" : "--cluster");
}

static int serve_with(const struct serve_arguments *arguments, const char *command)
{
    struct serve_settings settings;
    struct logger_stderr logger;
    char sentence[SENTENCE_BYTES], shared_flags[SHARED_FLAGS_BYTES];
    int error = serve_settings_read(&settings, arguments, sentence), status;

    if (error == 0 && settings.options.failpoints_host != NULL &&
        !failpoint_host_is_safe(settings.options.failpoints_host, sentence))
        error = DECREE_INVALID;
    if (error == 0)
        error = data_folder_check(settings.options.data_dir, sentence);
    if (error == 0)
        error = auth_options_check(&settings.options.auth, sentence);
    if (error != 0)
        return serve_complain(command, error, sentence);
    if (arguments->cluster == NULL)
        peer_listener_fall_back(&settings);
    logger_stderr_init(&logger, settings.level, settings.format);
    settings.options.logger = &logger.logger;
    shared_flags_write(&settings.options, arguments, shared_flags);
    settings.options.shared_flags = shared_flags;
    log_settings(&settings, arguments, &logger.logger);
    member_memory_prepare_process(&settings.options.memory_limit);
    error = serve_run(&settings.options, sentence);
    if (error == 0)
        return EXIT_OK;
    status = serve_complain(command, error, sentence);
    if (error == DECREE_IO && strstr(sentence, "cannot listen") != NULL)
        explain_busy_port(arguments, &settings.options);
    return status;
}

static int serve(struct serve_arguments *arguments, const char *command, int argc, char **argv)
{
    int status;

    signal(SIGHUP, SIG_IGN); /* until the member handles it */
    serve_arguments_parse(arguments, command, argc, argv);
    status = serve_with(arguments, command);
    etcd_flags_release(&arguments->etcd);
    return status;
}

int cmd_serve(int argc, char **argv)
{
    struct serve_arguments arguments = {0};

    return serve(&arguments, "decree serve", argc, argv);
}

/* ---- as etcd ---- */

static bool is_named_etcd(const char *path)
{
    const char *slash = strrchr(path, '/');

    return strcmp(slash == NULL ? path : slash + 1, "etcd") == 0;
}

static bool is_etcd_flag(const char *word)
{
    const char *name = word + (word[0] == '-') + (word[0] == '-' && word[1] == '-');
    enum etcd_flag flag = etcd_flags_find(name, strcspn(name, "="));

    return word[0] == '-' && flag != ETCD_FLAG_COUNT &&
           etcd_flag_rows[flag].kind != ETCD_FLAG_OBSOLETE;
}

bool serve_is_etcd(int argc, char **argv)
{
    return argc >= 1 && (is_named_etcd(argv[0]) || (argc >= 2 && is_etcd_flag(argv[1])));
}

int serve_as_etcd(int argc, char **argv)
{
    struct serve_arguments arguments = {.as_etcd = true};
    const char *command = is_named_etcd(argv[0]) ? "etcd" : "decree";

    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--version") != 0 && strcmp(argv[i], "-version") != 0)
            continue;
        printf("etcd Version: %s\ndecree Version: %s\n", ETCD_VERSION, DECREE_VERSION);
        return EXIT_OK;
    }
    if (argc >= 2 && (strcmp(argv[1], "gateway") == 0 || strcmp(argv[1], "grpc-proxy") == 0)) {
        fprintf(stderr,
                "%s: %s is not supported: clients of decree connect to the members directly\n",
                command, argv[1]);
        return EXIT_USAGE;
    }
    return serve(&arguments, command, argc, argv);
}
