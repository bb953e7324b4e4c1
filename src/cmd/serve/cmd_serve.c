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
#include "etcd_lines.h"
#include "etcd_version.h"
#include "failpoint_port.h"
#include "member_memory.h"
#include "replica_start.h"
#include "serve_arguments.h"
#include "serve_folder.h"
#include "serve_settings.h"
#include "shared_flags.h"
#include "system_ports.h"
#include "tls_system.h"
#include "version.h"

static int serve_complain(const char *command, int error, const char *sentence)
{
    assert(sentence[0] != '\0');
    return command_fail(exit_status(error), "%s: %s\n", command, sentence);
}

static void log_settings(const struct serve_settings *settings, const struct serve_flags *flags,
                         const struct logger *logger)
{
    const struct serve_options *options = &settings->options;
    const struct cluster_member *self = &options->cluster.members[options->self - 1];

    if (flags->file != NULL)
        log_info(
            logger, "config_file",
            "path=\"%s\" reason=\"with a configuration file, other flags and variables of etcd have no "
            "effect\"",
            flags->file);
    serve_flags_tell(flags, logger);
    for (enum setting setting = 0; setting < SETTING_COUNT; setting++)
        if (settings->adjustments[setting] != NULL)
            log_warn(logger, "flag_adjusted", "flag=%s reason=\"%s\"",
                     setting_label(flags, setting).text, settings->adjustments[setting]);
    if (settings->advertised_otherwise)
        log_warn(logger, "advertised_otherwise", "advertised=%s used=%s://%s:%u",
                 options->settings.advertise_peer_urls,
                 serve_tls_is_on(&options->tls.peers) ? "https" : "http", self->host,
                 (unsigned)self->port);
    if (settings->restored_serves_alone)
        log_warn(
            logger, "flag_adjusted",
            "flag=%s reason=\"the folder was restored without a list of members, so this member serves alone, as in etcd\"",
            setting_label(flags, SETTING(cluster)).text);
    serve_security_warn(options, flags);
    data_folder_log_other(options);
}

/* One address is enough: the next start meets the next one. */
static void explain_busy_port(FILE *stream, const struct serve_flags *flags,
                              const struct serve_options *options)
{
    const struct cluster_member *self = &options->cluster.members[options->self - 1];
    bool is_etcd = flags->as_etcd;

    for (size_t i = 0; i < options->clients.count; i++)
        if (busy_port_explain_to(stream, options->clients.list[i].host,
                                 options->clients.list[i].port,
                                 is_etcd ? "--listen-client-urls" : "--listen"))
            return;
    for (size_t i = 0; i < options->metrics.count; i++)
        if (busy_port_explain_to(stream, options->metrics.list[i].host,
                                 options->metrics.list[i].port, "--listen-metrics-urls"))
            return;
    if (options->failpoints_host != NULL &&
        busy_port_explain_to(stream, options->failpoints_host, options->failpoints_port,
                             "--failpoints"))
        return;
    if (options->log_host != NULL &&
        busy_port_explain_to(stream, options->log_host, options->log_port, "--log-listen"))
        return;
    if (options->peers.count > 0)
        (void)busy_port_explain_to(stream, options->peers.list[0].host, options->peers.list[0].port,
                                   "--listen-peer-urls");
    else
        (void)busy_port_explain_to(stream, self->host, self->port,
                                   is_etcd ? "--initial-cluster" : "--cluster");
}

/* Collectors of etcd's log take standard error for JSON, so the cause of the end must be JSON too. */
static void log_end_as_etcd(const struct serve_flags *flags, const struct serve_options *options,
                            bool is_port_busy, const char *sentence)
{
    struct logger_stderr plain;
    char hint[SENTENCE_BYTES] = "";
    FILE *stream = is_port_busy ? fmemopen(hint, sizeof(hint) - 1, "w") : NULL;

    if (stream != NULL) {
        explain_busy_port(stream, flags, options);
        (void)fclose(stream);
        hint[strcspn(hint, "\n")] = '\0';
    }
    logger_stderr_init(&plain, DECREE_LOG_ERROR, LOG_FORMAT_ETCD);
    log_error(&plain.logger, "ended", "msg=\"%s\"", sentence);
    if (hint[0] != '\0')
        log_error(&plain.logger, "ended", "msg=\"%s\"", hint);
}

/* A replica learns only from the others whether it founds a cluster. */
static bool is_founding(const struct serve_options *options)
{
    return !options->join && options->replicas.count == 0 &&
           !data_folder_has_data(options->data_dir);
}

/* Without TLS and JWTs, a member can work although OpenSSL cannot. */
static void warn_of_openssl(const struct logger *logger)
{
    char sentence[SENTENCE_BYTES];

    if (tls_system_check(sentence) != 0)
        log_warn(logger, "openssl_unusable",
                 "reason=\"%.800s\" effect=\"logins and snapshots fail\"", sentence);
}

static int serve_from_folder(struct serve_settings *settings, const struct serve_flags *flags,
                             const struct logger *logger, char *sentence)
{
    struct serve_options *options = &settings->options;
    bool may_wait = options->replicas.count != 0 && settings->layout.kind != LAYOUT_TAKEN_OVER;
    char shared_flags[SHARED_FLAGS_BYTES];
    int error = serve_folder_take_over(settings, flags, sentence);

    if (error != 0)
        return error;
    if (!setting_has_own(flags, SETTING(cluster)) && options->replicas.count == 0)
        serve_settings_fall_back(settings);
    shared_flags_write(options, flags, shared_flags);
    options->shared_flags = shared_flags;
    log_settings(settings, flags, logger);
    warn_of_openssl(logger);
    error = serve_folder_run(settings, may_wait ? replica_serve : serve_run, sentence);
    options->shared_flags = NULL;
    return error;
}

/* Runs the member with its log. */
static int serve_logged(struct serve_settings *settings, const struct serve_flags *flags,
                        char *sentence)
{
    const struct log_outputs_options places = {.places = settings->options.settings.log_outputs,
                                               .program = flags->as_etcd ? "etcd" : "decree",
                                               .level = settings->level,
                                               .format = settings->format,
                                               .rotation = settings->rotation};
    struct log_outputs outputs;
    struct etcd_lines lines;
    int error;

    log_outputs_open(&outputs, &places);
    etcd_lines_init(&lines, &outputs, &settings->options);
    settings->options.logger = flags->as_etcd ? &lines.logger : &outputs.logger;
    if (settings->format == LOG_FORMAT_ETCD)
        settings->options.print_ready = log_outputs_print_ready;
    error = serve_from_folder(settings, flags, &outputs.logger, sentence);
    if (error != 0 && outputs.count > 0)
        log_error(&outputs.logger, "ended", "reason=\"%.900s\"", sentence);
    if (flags->as_etcd)
        etcd_lines_tell_failure(&lines, error, sentence);
    log_outputs_close(&outputs);
    settings->options.logger = NULL;
    return error;
}

static int serve_with(const struct serve_flags *flags, const char *command)
{
    struct serve_settings settings;
    char sentence[SENTENCE_BYTES];
    int error = serve_settings_read(&settings, flags, sentence), status;
    bool is_port_busy;

    if (error == 0 && settings.options.failpoints_host != NULL &&
        !failpoint_host_is_safe(settings.options.failpoints_host, sentence))
        error = DECREE_INVALID;
    if (error == 0)
        error = folder_layout_check(&settings.layout, sentence);
    if (error == 0)
        error = system_ports_check(&settings.options.settings, is_founding(&settings.options),
                                   sentence);
    if (error != 0)
        return serve_complain(command, error, sentence);
    member_memory_prepare_process(&settings.options.memory_limit);
    error = serve_logged(&settings, flags, sentence);
    if (error == 0)
        return EXIT_OK;
    is_port_busy = error == DECREE_IO && strstr(sentence, "cannot listen") != NULL;
    if (settings.format == LOG_FORMAT_ETCD) {
        log_end_as_etcd(flags, &settings.options, is_port_busy, sentence);
        return exit_status(error);
    }
    status = serve_complain(command, error, sentence);
    if (is_port_busy)
        explain_busy_port(stderr, flags, &settings.options);
    return status;
}

static int serve(struct serve_flags *flags, const char *command, int argc, char **argv)
{
    int status;

    signal(SIGHUP, SIG_IGN); /* until the member handles it */
    serve_arguments_parse(flags, command, argc, argv);
    status = serve_with(flags, command);
    serve_flags_release(flags);
    return status;
}

int cmd_serve(int argc, char **argv)
{
    struct serve_flags flags = {0};

    return serve(&flags, "decree serve", argc, argv);
}

/* ---- as etcd ---- */

static bool is_named_etcd(const char *path)
{
    const char *slash = strrchr(path, '/');

    return strcmp(slash == NULL ? path : slash + 1, "etcd") == 0;
}

/* Returns NULL unless the word is a flag of etcd. */
static const struct flag_row *find_etcd_flag(const char *word)
{
    const char *name = word + (word[0] == '-') + (word[0] == '-' && word[1] == '-');
    unsigned flag = flag_find(name, strcspn(name, "="));

    return word[0] == '-' && flag != FLAG_COUNT && flag_row(flag)->kind != KIND_OBSOLETE
               ? flag_row(flag)
               : NULL;
}

/* As with etcdctl, flags may come before their command: --data-dir DIR snapshot restore FILE. */
static bool flags_have_command(int argc, char **argv)
{
    int at = 1;

    while (at < argc && argv[at][0] == '-') {
        const struct flag_row *row = find_etcd_flag(argv[at]);
        bool has_value = row != NULL ? row->kind != KIND_SWITCH
                                     : at + 1 < argc && argv[at + 1][0] != '-';

        at += has_value && strchr(argv[at], '=') == NULL ? 2 : 1;
    }
    return at < argc && subcommand_find(argv[at]) != NULL;
}

bool serve_is_etcd(int argc, char **argv)
{
    return argc >= 1 && (is_named_etcd(argv[0]) || (argc >= 2 && find_etcd_flag(argv[1]) != NULL &&
                                                    !flags_have_command(argc, argv)));
}

int serve_as_etcd(int argc, char **argv)
{
    struct serve_flags flags = {.as_etcd = true};
    const char *command = is_named_etcd(argv[0]) ? "etcd" : "decree";

    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--version") != 0 && strcmp(argv[i], "-version") != 0)
            continue;
        printf("etcd Version: %s\ndecree Version: %s\n", ETCD_VERSION, DECREE_VERSION);
        return EXIT_OK;
    }
    if (argc >= 2 && (strcmp(argv[1], "gateway") == 0 || strcmp(argv[1], "grpc-proxy") == 0))
        return command_fail(
            EXIT_USAGE,
            "%s: %s is not supported: clients of decree connect to the members directly\n", command,
            argv[1]);
    return serve(&flags, command, argc, argv);
}
