/* SPDX-License-Identifier: MIT */
/* serve_arguments.c -- parses the command line of `decree serve`.
 *
 * argp reads the command line, with an option for each flag of flag_rows.h. Go's flags may have one
 * dash in place of two, which argp does not accept. So such words first get a second dash.
 */
#include "serve_arguments.h"

#include <argp.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "command_line.h"
#include "commands.h"
#include "environment.h"
#include "etcd_config_file.h"
#include "output_finish.h"
#include "text_lookalike.h"

#define KEY_HELP_ALL 0x100
#define KEY_FIRST 0x101 /* the key of the first flag, if it has no letter */

/* argp's array of options has the titles of the groups, the flags, --help-all, and an empty entry
 * at the end. */
#define OPTIONS_MAX (GROUP_ETCD + FLAG_COUNT + 2)

/* NOLINTBEGIN(bugprone-suspicious-missing-comma): two texts have several lines */
static const char *const GROUPS[] = {
    [GROUP_DAILY] = "Most members need only these:",
    [GROUP_MEMBER] = "More about this member and its cluster:",
    [GROUP_CLUSTER] = "Settings of the cluster; only the quorums must be the same on every member:",
    [GROUP_LOG] = "Log:",
    [GROUP_LATENCY] = "Latency:",
    [GROUP_FAULTS] = "Fault injection:",
    [GROUP_SECURITY] =
        "TLS and users. With a certificate, addresses without http:// have TLS. The member reads certificates, keys, CAs "
        "and CRLs again when they change, and on SIGHUP:",
    [GROUP_LIMITS] = "Limits for clients:",
    [GROUP_ETCD] =
        "etcd's flags, so that decree can start in place of etcd. Other flags of etcd are either accepted without "
        "effect, with the reason in the log, or refused. Each flag is also a variable, such as ETCD_NAME; the flag "
        "wins:",
};
/* NOLINTEND(bugprone-suspicious-missing-comma) */

static const char doc[] =
    "Runs a member of a replicated key-value store with the etcd v3 API. Without options, it runs a store with one "
    "node. It runs in the foreground and logs to standard error. When clients can connect, it prints a line "
    "that begins with 'ready' on standard output. On SIGTERM or Ctrl-C it finishes open requests and exits with "
    "0.\v"
    "A cluster of three on one machine, each member in its own terminal:\n"
    "  C=n1=127.0.0.1:7001,n2=127.0.0.1:7002,n3=127.0.0.1:7003\n"
    "  decree serve --name n1 --cluster $C --listen 127.0.0.1:2379 --data ./n1\n"
    "  decree serve --name n2 --cluster $C --listen 127.0.0.1:2381 --data ./n2\n"
    "  decree serve --name n3 --cluster $C --listen 127.0.0.1:2383 --data ./n3\n"
    "\n"
    "Under the name etcd, decree has etcd's defaults:\n"
    "  ln -s decree etcd\n"
    "  ./etcd --name n1 --auto-compaction-retention 1h\n"
    "\n"
    "Exit status: 0 stopped by a signal, or removed from the cluster; "
    "64 wrong command line; 71 neither memory nor the disk has room for the store; 74 a port or the disk failed; 75 another process "
    "uses the data directory, or memory is short; 78 the quorums are unsafe, or the data directory was emptied, cannot be repaired, or belongs to another "
    "cluster or member.";

/* ---- options and their help ---- */

static bool flag_is_second(unsigned flag)
{
    return !flag_is_own(flag) && flag_row(flag)->own != NULL;
}

static int flag_key(unsigned flag)
{
    char letter = flag_row(flag)->letter;

    return letter != 0 && !flag_is_second(flag) ? letter : KEY_FIRST + (int)flag;
}

/* Returns the flag that has this argp key, or FLAG_COUNT if the key is one of argp's own. */
static unsigned flag_of_key(int key)
{
    unsigned flag = 0;

    while (flag < FLAG_COUNT && (flag_name(flag) == NULL || flag_key(flag) != key))
        flag++;
    return flag;
}

static struct argp_option flag_option(unsigned flag)
{
    const struct flag_row *row = flag_row(flag);
    struct argp_option option = {.name = flag_name(flag), .key = flag_key(flag), .doc = row->help};
    bool is_switch = row->kind == KIND_SWITCH || row->kind == KIND_OBSOLETE;

    option.group = row->group == 0 || flag_is_second(flag) ? GROUP_ETCD : (int)row->group;
    if (row->help == NULL || flag % FLAG_NAMES == FLAG_OLDER)
        option.flags |= OPTION_HIDDEN;
    if (!is_switch) {
        option.arg = flag_is_second(flag) && row->etcd_word != NULL ? row->etcd_word
                     : row->word != NULL                            ? row->word
                                                                    : "VALUE";
    } else if (!flag_is_own(flag)) {
        option.arg = "BOOL";
        option.flags |= OPTION_ARG_OPTIONAL;
    }
    return option;
}

/* Allocates the flag's help text in *ret_help, with the default value appended, and returns its
 * size. Returns -1 if the text in the flag's row needs no addition. */
static int flag_print_help(unsigned flag, char **ret_help)
{
    const struct flag_row *row = flag_row(flag);
    bool is_text = row->kind == KIND_TEXT || row->kind == KIND_PATH;
    int64_t number = is_text ? 0 : flag_field_number(row, &flag_defaults);

    if (flag_is_second(flag))
        return row->etcd_help != NULL ? asprintf(ret_help, "%s", row->etcd_help)
                                      : asprintf(ret_help, "The same as --%s", row->own);
    if (strstr(row->help, "(default") != NULL ||
        (is_text ? flag_field_text(row, &flag_defaults) == NULL : number == 0))
        return -1;
    if (is_text || row->kind == KIND_SWITCH)
        return asprintf(ret_help, "%s (default %s)", row->help,
                        is_text ? flag_field_text(row, &flag_defaults) : "true");
    return asprintf(ret_help, "%s (default %" PRId64 "%s)", row->help, number,
                    row->kind == KIND_TIME ? "ms" : "");
}

/* This is argp's help filter, which completes the help text of a flag. argp frees the result if it
 * is not the text that it passed. */
static char *serve_filter_help(int key, const char *text, void *)
{
    unsigned flag = flag_of_key(key);
    char *help;

    if (flag == FLAG_COUNT || flag_row(flag)->help == NULL || flag_print_help(flag, &help) < 0)
        return (char *)(uintptr_t)text;
    return help;
}

/* Fills argp's options with all flags. The help lists only those of the groups up to
 * `last_listed`. */
static void serve_fill_options(struct argp_option options[OPTIONS_MAX], int last_listed)
{
    size_t count = 0;

    for (int group = GROUP_DAILY; group <= last_listed; group++)
        options[count++] = (struct argp_option){.doc = GROUPS[group], .group = group};
    for (unsigned flag = 0; flag < FLAG_COUNT; flag++) {
        if (flag_name(flag) == NULL)
            continue;
        options[count] = flag_option(flag);
        if (options[count].group > last_listed)
            options[count].flags |= OPTION_HIDDEN;
        count++;
    }
    options[count++] = (struct argp_option){
        .name = "help-all",
        .key = KEY_HELP_ALL,
        .doc =
            "List all flags, also those for TLS and users, the log, timers and limits, and the flags of etcd",
        .group = -1};
    options[count] = (struct argp_option){0};
}

static _Noreturn void serve_print_all_flags(const struct argp_state *state)
{
    struct argp_option options[OPTIONS_MAX];
    struct argp argp = {options, NULL, NULL, doc, NULL, serve_filter_help, NULL};

    serve_fill_options(options, GROUP_ETCD);
    argp_help(&argp, stdout, ARGP_HELP_STD_HELP, state->name);
    exit(output_finish());
}

/* ---- parsing ---- */

static void take_snapshot(struct argp_state *state, const char *argument)
{
    struct serve_flags *flags = state->input;

    if (!flags->is_offline)
        argp_error(state, "serve takes no arguments besides options: '%s'%s", argument,
                   subcommand_find(argument) != NULL
                       ? "; a command comes first, as in decree COMMAND OPTION..."
                       : "");
    if (flags->snapshot != NULL)
        argp_error(state, "too many arguments: '%s'", argument);
    flags->snapshot = argument;
}

static error_t serve_parse_option(int key, char *argument, struct argp_state *state)
{
    unsigned flag = flag_of_key(key);
    char sentence[SENTENCE_BYTES];

    if (key == ARGP_KEY_INIT)
        command_line_catch_errors(state);
    if (key == KEY_HELP_ALL)
        serve_print_all_flags(state);
    if (key == ARGP_KEY_ARG)
        take_snapshot(state, argument);
    else if (flag == FLAG_COUNT)
        return ARGP_ERR_UNKNOWN;
    else if (serve_flags_set(state->input, flag, argument, sentence) != 0)
        argp_error(state, "%s", sentence);
    return 0;
}

/*
 * Turns "-name=n1" into "--name=n1" if there is a flag of that name. Returns NULL when out of
 * memory.
 */
static char *with_two_dashes(char *word)
{
    char *longer;

    if (word[0] != '-' || word[1] == '-' ||
        flag_find(word + 1, strcspn(word + 1, "=")) == FLAG_COUNT)
        return word;
    longer = malloc(strlen(word) + 2);
    if (longer == NULL)
        return NULL;
    longer[0] = '-';
    memcpy(longer + 1, word, strlen(word) + 1);
    return longer; /* lives as long as the process, as argv does */
}

static int serve_read_beside_line(struct serve_flags *flags, char *sentence)
{
    const char *path = flags->values[FLAG(SETTING(config_file), FLAG_ETCD)];
    int error = 0;

    if (flags->is_offline && flags->as_etcd) /* etcdctl ignores the variables of etcd */
        return serve_flags_set_from_environment(flags, false, sentence);
    if (path == NULL)
        path = environment_setting("ETCD_CONFIG_FILE");
    if (path != NULL && path[0] != '\0')
        error = etcd_config_file_read(flags, path, sentence);
    return error != 0 ? error
                      : serve_flags_set_from_environment(flags, flags->file == NULL, sentence);
}

void serve_arguments_parse(struct serve_flags *flags, const char *command, int argc, char **argv)
{
    struct argp_option options[OPTIONS_MAX];
    struct argp argp = {options, serve_parse_option, NULL, doc, NULL, serve_filter_help, NULL};
    char sentence[SENTENCE_BYTES];
    int error;

    text_arguments_warn(command, argc, argv);
    /* Under the name etcd, --help lists all flags, because scripts search it for the flags that
     * etcd supports. */
    serve_fill_options(options, flags->as_etcd ? GROUP_ETCD : GROUP_DAILY);
    for (int i = 1; i < argc; i++) {
        argv[i] = with_two_dashes(argv[i]);
        if (argv[i] == NULL) {
            fprintf(stderr, "%s: out of memory\n", command);
            exit(EXIT_FAILED);
        }
    }
    command_line_parse(&argp, command, argc, argv, flags);
    error = serve_read_beside_line(flags, sentence);
    if (error != 0) {
        command_error("%s: %s\n", command, sentence);
        exit(exit_status(error));
    }
}
