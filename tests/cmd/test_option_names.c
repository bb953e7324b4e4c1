/* SPDX-License-Identifier: MIT */
/* test_option_names.c -- tests that no two options of a command have the same name. argp would silently take the first.
 *
 * Each command runs with --help in a child. This file's argp_parse() replaces that of the C library, and records the options. */
#include <argp.h>
#include <ctype.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "commands.h"
#include "completion_words.h"
#include "etcdutl.h"

struct names {
    size_t count;
    char all[512][64];
};

static struct names *recorded; /* shared with the child */
static int output_file;        /* the child's standard output */

static void record(const struct argp *argp)
{
    for (const struct argp_option *option = argp->options;
         option != nullptr &&
         (option->name != nullptr || option->key != 0 || option->doc != nullptr);
         option++) {
        if (option->name != nullptr && (option->flags & OPTION_DOC) == 0)
            snprintf(recorded->all[recorded->count++], sizeof(recorded->all[0]), "--%s",
                     option->name);
        if (option->key > 0 && option->key < 128 && isprint(option->key))
            snprintf(recorded->all[recorded->count++], sizeof(recorded->all[0]), "-%c",
                     option->key);
    }
    for (const struct argp_child *child = argp->children;
         child != nullptr && child->argp != nullptr; child++)
        record(child->argp);
}

error_t argp_parse(const struct argp *argp, int, char **, unsigned, int *, void *)
{
    record(argp);
    _exit(0);
}

/* Adds the options of a command to `recorded`. `part` and `last` may be nullptr. */
static void add_options(int (*run)(int, char **), const char *word, const char *part,
                        const char *last)
{
    pid_t child;

    assert_int_equal(ftruncate(output_file, 0), 0);
    assert_int_equal(lseek(output_file, 0, SEEK_SET), 0);
    fflush(nullptr);
    child = fork();
    if (child == 0) {
        const char *words[] = {word, part, last};
        char *argv[4] = {};
        int argc = 0;

        for (size_t i = 0; i < 3; i++)
            if (words[i] != nullptr)
                argv[argc++] = strdup(words[i]);
        exit(dup2(output_file, STDOUT_FILENO) < 0 ? 1 : run(argc, argv));
    }
    assert_int_equal(waitpid(child, nullptr, 0), child);
}

/* Returns the recorded names that occur twice, and empties the record. */
static const char *take_doubles(void)
{
    static char doubles[1024];

    doubles[0] = '\0';
    for (size_t i = 0; i < recorded->count; i++)
        for (size_t j = 0; j < i; j++)
            if (strcmp(recorded->all[i], recorded->all[j]) == 0)
                snprintf(doubles + strlen(doubles), sizeof(doubles) - strlen(doubles), " %s",
                         recorded->all[i]);
    recorded->count = 0;
    return doubles;
}

/* Returns true if the command has options. */
static bool check(int (*run)(int, char **), const char *word, const char *part)
{
    const char *doubles;
    bool has_options;

    add_options(run, word, part, "--help");
    has_options = recorded->count > 0;
    doubles = take_doubles();
    if (doubles[0] != '\0')
        fail_msg("%s %s has twice:%s", word, part != nullptr ? part : "", doubles);
    return has_options;
}

/* A command that prints its help without argp names its parts there, and each of them has its own options. */
static void no_command_has_a_name_twice(void **)
{
    static struct completion_words parts;
    static char help[1 << 16];
    unsigned checked = check(etcdutl_run, "hashkv", nullptr);

    for (const struct subcommand *command = subcommands(); command->word != nullptr; command++) {
        if (check(command->run, command->word, nullptr)) {
            checked++;
            continue;
        }
        memset(help, 0, sizeof(help));
        assert_true(pread(output_file, help, sizeof(help) - 1, 0) > 0);
        parts.count = 0;
        completion_words_read(help, &parts);
        for (size_t i = 0; i < parts.count; i++)
            if (parts.items[i].text[0] != '-')
                checked += check(command->run, command->word, parts.items[i].text);
    }
    assert_in_range(checked, 60, 1000);
}

/* A restore takes the options of clients and of servers. restore_option_words() decides who gets each of these. */
static void a_restore_knows_the_names_that_its_two_parsers_share(void **)
{
    add_options(cmd_snapshot, "snapshot", "restore", nullptr);
    add_options(cmd_serve, "serve", nullptr, "--help");
    assert_string_equal(
        take_doubles(),
        " --data -d --discovery-srv --discovery-srv-name --max-request-bytes --debug --certs");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_command_has_a_name_twice),
        cmocka_unit_test(a_restore_knows_the_names_that_its_two_parsers_share),
    };

    recorded = mmap(nullptr, sizeof(*recorded), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS,
                    -1, 0);
    output_file = memfd_create("output", 0);
    return recorded == MAP_FAILED ? 1 : cmocka_run_group_tests(tests, nullptr, nullptr);
}
