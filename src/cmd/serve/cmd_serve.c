/* SPDX-License-Identifier: MIT */
/* cmd_serve.c -- decree serve: runs a member, also under the name of etcd. */
#include "cmd_serve.h"

#include <assert.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "base_extras.h"
#include "base_image.h"
#include "busy_port.h"
#include "command_feature.h"
#include "commands.h"
#include "data_folder.h"
#include "etcd_file.h"
#include "etcd_front.h"
#include "etcd_lines.h"
#include "etcd_version.h"
#include "failpoint_port.h"
#include "folder_salvage.h"
#include "forced_start.h"
#include "member_memory.h"
#include "recovery_trial.h"
#include "register_backup.h"
#include "replica_start.h"
#include "serve_arguments.h"
#include "serve_settings.h"
#include "serve_slips.h"
#include "shared_flags.h"
#include "snapshot_file.h"
#include "sudden_end.h"
#include "system_ports.h"
#include "tls_system.h"
#include "version.h"

/* ---- the data folder ---- */

/* This section prepares the data folder for a start. It takes over the data of etcd, and opens
 * the journal's folder. */

/* If the folder has data of etcd from which no member has started, this takes them over and reads
 * the settings again. The options must have their logger. The errors are those of the hook
 * `inherit` in command_feature.h. An error's text goes to `sentence`, a buffer of
 * SENTENCE_BYTES. */
static int serve_folder_inherit(struct serve_settings *settings, const struct serve_flags *flags,
                                char *sentence)
{
    struct serve_options *options = &settings->options;
    const struct logger *logger = options->logger;
    int error;

    if (!settings->layout.awaits_inheritance)
        return 0;
    error = command_hooks().inherit(options, &settings->layout, sentence);
    if (error == 0)
        error = serve_settings_read_inherited(settings, flags, sentence);
    options->logger = logger;
    /* The hook `inherit` has already made the new cluster. */
    options->settings.force_new_cluster = false;
    return error;
}

/* Updates the file "journal-dir" in case --wal-dir has moved, because a salvage finds the journal
 * through that file. This runs only once the journal is open, so a wrong --wal-dir is never
 * recorded. */
static void record_journal_dir(const struct serve_options *options)
{
    char sentence[SENTENCE_BYTES];

    if (options->journal_dir != NULL &&
        folder_record_journal(options->data_dir, options->journal_dir, sentence) != 0)
        log_warn(options->logger, "wal_dir_not_recorded",
                 "reason=\"%s\" hint=\"the next start tries again\"", sentence);
}

static void record_in_folder(const struct serve_options *options)
{
    record_journal_dir(options);
    serve_security_record(options);
}

/*
 * Finishes preparing the folder, calls `run`, and cleans up afterwards. `run` is serve_run() or
 * works like it. is_forced says that the flags have --force-new-cluster, even if a takeover has used it up.
 */
static int serve_folder_run(struct serve_settings *settings, bool is_forced,
                            int (*run)(struct serve_options *options, char *sentence),
                            char *sentence)
{
    static const char *const needed[] = {
        SNAPSHOT_BASE_NAME, BASE_LOG_NAME,        REGISTER_BACKUP_NAME, FOUNDERS_NAME,
        JOURNAL_DIR_NAME,   TAKEOVER_RECORD_NAME, SNAPSHOT_SOURCE_NAME, NULL};
    struct serve_options *options = &settings->options;
    struct folder_layout *layout = &settings->layout;
    struct etcd_file lock = {.is_open = false};
    int error = command_hooks().guard_folder != NULL
                    ? command_hooks().guard_folder(layout, &lock, sentence)
                    : 0;

    if (error == 0 && options->failpoints_host != NULL && layout->wal_dir != NULL)
        error = sentence_fail(sentence, DECREE_INVALID, "--failpoints does not go with --wal-dir");
    if (error == 0)
        error = folder_layout_mark(layout, sentence);
    if (error == 0)
        error = folder_layout_open_journal(layout, &options->fs, sentence);
    options->journal_dir = options->fs != NULL ? layout->journal : NULL;
    options->needed_files = needed;
    options->on_journal_open = record_in_folder;
    options->on_root_reset = forced_start_record_reset;
    options->on_auth = serve_security_on_auth;
    options->is_newcomer = !data_folder_has_data(layout->given);
    if (error == 0 && layout->wal_dir != NULL && options->fs == NULL)
        log_info(
            options->logger, "flag_without_effect",
            "flag=--wal-dir reason=\"earlier releases can open this folder, so its journal stays in it\"");
    if (error == 0 && options->settings.force_new_cluster)
        error = recovery_trial_run(
            &(struct recovery_trial_options){options->data_dir, options->fs, &options->memory_limit,
                                             options->settings.accepts_damage, options->logger,
                                             NULL, KV_LEAP_TO_CLOCK},
            sentence);
    if (error == 0)
        error = forced_start_record(options->data_dir, is_forced, sentence);
    if (error == 0)
        error = run(options, sentence);
    folder_layout_unmark(layout);
    etcd_file_close(&lock);
    return error;
}

/* ---- running the member ---- */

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
    serve_security_warn(options, flags);
}

/* Prints which program holds an address of this member. Only the first busy address is explained;
 * the next start will report the next one. */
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

/* Prints why the member has ended to standard error. If the log is JSON, this is JSON too, because
 * collectors parse all of standard error as JSON. */
static void print_end(enum log_format format, const char *command, const char *sentence)
{
    struct logger_stderr plain;

    assert(sentence[0] != '\0');
    logger_stderr_init(&plain, DECREE_LOG_ERROR, format);
    plain.may_wait = true;
    if (format == LOG_FORMAT_TEXT)
        (void)command_fail(EXIT_FAILED, "%s: %s\n", command, sentence);
    else
        log_error(&plain.logger, "ended", "%s=\"%.900s\"",
                  format == LOG_FORMAT_ETCD ? "msg" : "reason", sentence);
}

static void print_busy_port(const struct serve_settings *settings, const struct serve_flags *flags)
{
    char hint[SENTENCE_BYTES] = "";
    FILE *stream = settings->format == LOG_FORMAT_TEXT ? NULL
                                                       : fmemopen(hint, sizeof(hint) - 1, "w");

    if (settings->format == LOG_FORMAT_TEXT)
        explain_busy_port(stderr, flags, &settings->options);
    if (stream == NULL)
        return;
    explain_busy_port(stream, flags, &settings->options);
    (void)fclose(stream);
    hint[strcspn(hint, "\n")] = '\0';
    if (hint[0] != '\0')
        print_end(settings->format, "decree", hint);
}

/* Logs why the member has ended to the log's outputs other than standard error, which gets it from
 * print_end(). */
static void log_end(const struct log_outputs *outputs, const char *sentence)
{
    if (outputs->has_others)
        log_error(&outputs->logger, "ended", "reason=\"%.900s\"", sentence);
}

static void on_sudden_end(void *context, const char *sentence)
{
    const struct log_outputs *outputs = context;

    log_end(outputs, sentence);
    print_end(outputs->format, "decree", sentence);
}

/* Returns true if this start founds a new cluster. It returns false with --auto-join, because
 * such a member finds out only later, from the other replicas, whether it founds one. */
static bool is_founding(const struct serve_options *options)
{
    return !options->join && options->replicas.count == 0 &&
           !data_folder_has_data(options->data_dir);
}

/* Warns if OpenSSL does not work. That is no error, because a member without TLS and JWTs can still
 * run. */
static void warn_of_openssl(const struct logger *logger)
{
    char sentence[SENTENCE_BYTES];

    if (tls_system_check(sentence) != 0)
        log_warn(logger, "openssl_unusable",
                 "reason=\"%.800s\" effect=\"logins and snapshots fail\"", sentence);
}

/* Appends the advice to salvage the folder, if the start was refused for damaged or missing
 * files. The advice is added here, because the refusal's own text is shared with the library,
 * which cannot salvage.
 *
 * Some IDENTITY errors count too, because a base.snapshot that is lost or has a wrong checksum
 * makes the folder look like that of another cluster.
 */
static int advise_salvage(const struct folder_layout *layout, int error, char *sentence)
{
    bool lacks_files = error == DECREE_IDENTITY &&
                       (strstr(sentence, "has remains of") != NULL ||
                        strstr(sentence, "lacks the " SNAPSHOT_BASE_NAME) != NULL ||
                        (strstr(sentence, SNAPSHOT_BASE_NAME " must be the same") != NULL &&
                         snapshot_base_is_shrunk(layout->home)));

    if ((error == DECREE_CORRUPT || lacks_files) && !layout->awaits_inheritance &&
        strstr(sentence, "--accept-damaged-values") == NULL)
        folder_salvage_advise(layout->given, sentence);
    return error;
}

/* Corrects the remedy that a refusal's text suggests, if a trial recovery shows that it would
 * fail. That can happen because a start stops at the first damage, and does not see further
 * damage. */
static void correct_remedy(const struct serve_options *options, char *sentence)
{
    char *recover = strstr(sentence, ", or run `decree recover --data ");
    char *flag = strstr(sentence, "start once with --accept-damaged-values");
    char *remedy = recover != NULL ? recover : flag;
    enum recovery_outlook outlook;
    bool is_log_damaged;
    size_t room;

    if (remedy == NULL)
        return;
    room = SENTENCE_BYTES - (size_t)(remedy - sentence);
    outlook = recovery_trial_foresee(
        &(struct recovery_trial_options){.data_dir = options->data_dir,
                                         .fs = options->fs,
                                         .memory_limit = &options->memory_limit},
        &is_log_damaged);
    if (recover != NULL && outlook == RECOVERY_FAILS)
        *remedy = '\0';
    else if (recover != NULL && outlook == RECOVERY_NEEDS_LOSSES)
        (void)snprintf(
            remedy, room,
            ". A slab file is damaged or missing too. To give up what is damaged, and get a "
            "list of it, start once with " RECOVERY_DESPITE_DAMAGE);
    else if (is_log_damaged && outlook == RECOVERY_NEEDS_LOSSES)
        (void)snprintf(remedy, room,
                       "start once with " RECOVERY_DESPITE_DAMAGE
                       ", because the journal is damaged too");
}

static int serve_from_folder(struct serve_settings *settings, const struct serve_flags *flags,
                             struct log_outputs *outputs, char *sentence)
{
    const struct logger *logger = &outputs->logger;
    struct serve_options *options = &settings->options;
    bool may_wait = options->replicas.count != 0 && settings->layout.kind != LAYOUT_INHERITED;
    char shared_flags[SHARED_FLAGS_BYTES];
    bool is_forced = options->settings.force_new_cluster;
    int error = serve_folder_inherit(settings, flags, sentence);

    if (error == 0 && options->settings.force_new_cluster)
        error = forced_start_check(options->data_dir, sentence);
    if (error == 0 && options->settings.root_password_file != NULL)
        error = forced_start_check_reset(options->data_dir, sentence);
    if (error != 0)
        return error;
    if (!setting_has_own(flags, SETTING(cluster)) && options->replicas.count == 0)
        serve_settings_fall_back(settings);
    options->print_ready = log_outputs_print_ready;
    options->print_context = outputs;
    options->is_ready_with_quorum = flags->as_etcd;
    shared_flags_write(options, flags, shared_flags);
    options->shared_flags = shared_flags;
    log_settings(settings, flags, logger);
    warn_of_openssl(logger);
    error = data_folder_check_mount(options->given_dir, sentence);
    if (error == 0)
        error = data_folder_check_other(options,
                                        setting_text(flags, SETTING(data)) == NULL ||
                                            setting_text(flags, SETTING(name)) != NULL,
                                        sentence);
    if (error == 0)
        error = serve_folder_run(settings, is_forced, may_wait ? replica_serve : serve_run,
                                 sentence);
    options->shared_flags = NULL;
    if (error == DECREE_CORRUPT)
        correct_remedy(options, sentence);
    return advise_salvage(&settings->layout, error, sentence);
}

/* Opens the outputs of the log, runs the member, and closes them. */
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

    (void)etcd_front_raise_descriptors(); /* The outputs start the first threads. */
    log_outputs_open(&outputs, &places);
    etcd_lines_init(&lines, &outputs, &settings->options);
    settings->options.logger = flags->as_etcd ? &lines.logger : &outputs.logger;
    sudden_end_redirect(on_sudden_end, &outputs);
    error = settings->options.settings.requests_founding
                ? replica_request_founding(&settings->options, sentence)
                : serve_from_folder(settings, flags, &outputs, sentence);
    sudden_end_redirect(NULL, NULL);
    if (error != 0)
        log_end(&outputs, sentence);
    if (flags->as_etcd)
        etcd_lines_tell_failure(&lines, error, sentence);
    log_outputs_close(&outputs);
    settings->options.logger = NULL;
    settings->options.print_context = NULL;
    return error;
}

static int serve_check(const struct serve_settings *settings, char *sentence)
{
    const struct serve_options *options = &settings->options;
    int error;

    if (options->failpoints_host != NULL &&
        !failpoint_host_is_safe(options->failpoints_host, sentence))
        return DECREE_INVALID;
    error = folder_layout_check(&settings->layout, sentence);
    return error != 0 ? advise_salvage(&settings->layout, error, sentence)
                      : system_ports_check(&options->settings, is_founding(options), sentence);
}

static int serve_with(const struct serve_flags *flags, const char *command)
{
    struct serve_settings settings;
    char sentence[SENTENCE_BYTES];
    int error = serve_settings_read(&settings, flags, sentence);

    if (error != 0) { /* as with etcd, a flag that cannot be parsed is reported as text */
        print_end(settings.format, command, sentence);
        return exit_status(error);
    }
    error = serve_slips_check(flags, sentence);
    if (error == 0)
        error = serve_check(&settings, sentence);
    if (error == 0) {
        member_memory_prepare_process(&settings.options.memory_limit);
        error = serve_logged(&settings, flags, sentence);
    }
    if (error == 0)
        return EXIT_OK;
    sudden_end_soon(exit_status(error));
    print_end(settings.format, command, sentence);
    if (error == DECREE_IO && strstr(sentence, "cannot listen") != NULL)
        print_busy_port(&settings, flags);
    return exit_status(error);
}

static int serve(struct serve_flags *flags, const char *command, int argc, char **argv)
{
    int status;

    signal(SIGHUP, SIG_IGN); /* until the member handles it */
    serve_arguments_parse(flags, command, argc, argv);
    command_ignore_stray_signals();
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

/* Returns the row of the etcd flag that the word names, or NULL. */
static const struct flag_row *find_etcd_flag(const char *word)
{
    const char *name = word + (word[0] == '-') + (word[0] == '-' && word[1] == '-');
    unsigned flag = flag_find(name, strcspn(name, "="));

    return word[0] == '-' && flag != FLAG_COUNT && flag_row(flag)->kind != KIND_OBSOLETE
               ? flag_row(flag)
               : NULL;
}

/* Returns true if a command follows the flags, as etcdctl allows it: --data-dir DIR snapshot
 * restore FILE. */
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
