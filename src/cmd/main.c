/* SPDX-License-Identifier: MIT */
/* main.c -- the decree program: finds the command, and runs it. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client_options.h"
#include "cmd_serve.h"
#include "command_feature.h"
#include "command_hints.h"
#include "command_words.h"
#include "commands.h"
#include "environment.h"
#include "etcdctl_name.h"
#include "etcdutl.h"
#include "output_finish.h"
#include "standard_files.h"
#include "tls_file.h"
#include "version.h"

static void main_print_help(FILE *stream)
{
    static const char *const groups[] = {[COMMANDS_DAILY] = "Every day",
                                         [COMMANDS_TROUBLE] = "When something is wrong or slow",
                                         [COMMANDS_KEYS] = "More about keys",
                                         [COMMANDS_CLUSTER] = "Members, backups and moves",
                                         [COMMANDS_SECURITY] = "Users and TLS",
                                         [COMMANDS_LEARNING] = "Learning and testing Paxos",
                                         [COMMANDS_OTHER] = "This program"};

    fprintf(stream, "decree is a replicated key-value store with the etcd v3 API, based on Paxos.\n"
                    "\n"
                    "usage: decree COMMAND [ARGUMENT...]\n");
    for (const struct subcommand *command = subcommands(); command->word != NULL; command++) {
        if (command == subcommands() || command->group != command[-1].group)
            fprintf(stream, "\n%s:\n", groups[command->group]);
        fprintf(stream, "  %-11s %s\n", command->word, command->help);
    }
    fprintf(stream, "  %-11s %s\n", "help",
            "print this text; `decree help COMMAND` lists a command's options");
    fprintf(stream,
            "\n"
            "To begin:\n"
            "  decree demo                   a demonstration, in half a minute\n"
            "  decree serve                  start a store with one node on 127.0.0.1:2379\n"
            "  decree put city Paris         write a key\n"
            "  decree get city               read it\n");
}

static int reject_word(const char *word)
{
    const char *left_out = command_left_out(word);

    if (left_out != NULL)
        command_error("decree %s: %s\n", word, left_out);
    else
        command_hint_print(word);
    return etcdctl_status(EXIT_USAGE, EXIT_FAILED);
}

static int print_version(bool with_help)
{
    if (with_help)
        printf("Usage: decree version\nPrints the version, as decree --version does.\n");
    else if (etcdctl_is_name())
        printf("etcdctl version: " ETCDCTL_VERSIONS);
    else
        printf("decree %s\n", DECREE_VERSION);
    return output_finish();
}

/* Runs `decree help`. argv has the words after `help`: a command, and perhaps its subcommand. */
static int run_help(int argc, char **argv)
{
    const char *word = argc > 0 ? subcommand_expand(argv[0]) : "help";
    const struct subcommand *command = subcommand_find(word);
    char *words[] = {argv[0], "--help", argc > 1 && argv[1][0] != '-' ? argv[1] : NULL, NULL};

    if (strcmp(word, "help") == 0 || word[0] == '-') {
        main_print_help(stdout);
        return output_finish();
    }
    if (strcmp(word, "version") == 0)
        return print_version(true);
    if (strcmp(word, "connection") == 0) {
        client_options_print_help(stdout);
        return output_finish();
    }
    return command == NULL ? reject_word(word) : command->run(words[2] != NULL ? 3 : 2, words);
}

/* Makes the process fail if stdout could not be written. This is an atexit() handler, so that it
 * also covers --help, after which argp exits by itself. */
static void finish_output(void)
{
    if (output_finish() != EXIT_OK)
        _exit(EXIT_FAILED);
}

static int run_command(int argc, char **argv)
{
    const char *word = subcommand_expand(argv[0]);
    const struct subcommand *command = subcommand_find(word);

    if (strcmp(word, "version") == 0)
        return print_version(argc > 1 && command_asks_for_help(argv[1]));
    if (strcmp(word, "help") == 0)
        return run_help(argc - 1, argv + 1);
    if (command == NULL)
        return reject_word(word);
    if (command->run != cmd_serve) /* a server need not fail if nobody reads its output */
        atexit(finish_output);
    return command->run(argc, argv);
}

static void exit_by_signal(int number)
{
    _exit(128 + number);
}

/* Installs handlers for SIGINT and SIGTERM if this is process 1, as in a container. The kernel
 * delivers these signals to process 1 only if it has a handler. */
static void take_signals_as_init(void)
{
    if (getpid() != 1)
        return;
    signal(SIGINT, exit_by_signal);
    signal(SIGTERM, exit_by_signal);
}

/* Returns true if the command line is meant for an etcd server. etcd and etcdctl share flags,
 * such as --debug, so a command after the flags marks a client. That test needs the first flag
 * to have two dashes: etcd's -data-dir would be misread as the client's -d, and its value as a
 * command. */
static bool main_is_server(int argc, char **argv)
{
    int next = 1 + client_options_count(argc - 1, argv + 1);
    bool has_command = next < argc &&
                       (subcommand_find(subcommand_expand(argv[next])) != NULL ||
                        command_left_out(argv[next]) != NULL || strcmp(argv[next], "version") == 0);

    if (etcdctl_is_name() || (has_command && strncmp(argv[1], "--", 2) == 0))
        return false;
    return serve_is_etcd(argc, argv);
}

/* Returns false if ETCDCTL_API asks for another API than v3. A script for v2 would read other keys
 * than it intends. */
static bool main_check_api(void)
{
    const char *version = etcdctl_is_name() ? environment_setting("ETCDCTL_API") : NULL;

    if (version == NULL || strcmp(version, "3") == 0)
        return true;
    command_error("decree: only the v3 API is supported; unset ETCDCTL_API, or set it to 3\n");
    return false;
}

static int main_run_words(int argc, char **argv)
{
    int first = client_options_count(argc, argv);

    if (first == argc) {
        main_print_help(etcdctl_is_name() ? stdout : stderr);
        return etcdctl_status(EXIT_USAGE, EXIT_OK);
    }
    if (strcmp(argv[first], "--version") == 0)
        return print_version(false);
    if (command_asks_for_help(argv[first]))
        return run_help(argc - first - 1, argv + first + 1);
    return subcommand_move_forward(argc, argv) ? run_command(argc, argv) : reject_word(argv[first]);
}

static void skip_signal(int) {}

/* Catches SIGXFSZ, so that a write beyond `ulimit -f` fails with EFBIG instead of ending the
 * process. It uses a handler, because SIG_IGN would be inherited by the programs that decree
 * starts for the user. */
static void survive_file_size_limit(void)
{
    if (signal(SIGXFSZ, skip_signal) == SIG_IGN)
        signal(SIGXFSZ, SIG_IGN);
}

int main(int argc, char **argv)
{
    standard_files_fill();
    take_signals_as_init();
    survive_file_size_limit();
    tls_file_keep_pipes();
    if (etcdctl_is_name()) /* scripts look for "Error: " */
        command_set_error_prefix("Error: ");
    if (etcdutl_is_name())
        return etcdutl_run(argc - 1, argv + 1);
    if (main_is_server(argc, argv))
        return serve_as_etcd(argc, argv);
    return main_check_api() ? etcdctl_usual_status(main_run_words(argc - 1, argv + 1))
                            : EXIT_FAILED;
}
