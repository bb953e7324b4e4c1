/* SPDX-License-Identifier: MIT */
/* new_password.c -- gets the password for `decree user add` and `passwd`; see new_password.h. */
#include "new_password.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "auth_print.h"
#include "base64.h"
#include "command_line.h"
#include "etcdctl_name.h"

#define PROMPT_BYTES 256u

enum { OPTION_INTERACTIVE = 0x400, OPTION_TEXT, OPTION_HASH };

static const struct argp_option new_password_options[] = {
    /* --no-password must be first, because only the parser for new users includes it. */
    {"no-password", FIELD_KEY(new_password, is_none), "BOOL", OPTION_ARG_OPTIONAL,
     "The user has no password, and is known by the common name of a client certificate", 1},
    {"interactive", OPTION_INTERACTIVE, "BOOL", OPTION_ARG_OPTIONAL,
     "With =false, read one line of standard input even if that is a terminal", 1},
    {"new-user-password", OPTION_TEXT, "PASSWORD", 0, "The new password", 1},
    {"password-hash", OPTION_HASH, "HASH", 0, "Its bcrypt hash instead, as etcd stores it", 1},
    {0},
};

static int new_password_count_sources(const struct new_password *password)
{
    return password->has_text + password->is_none + (password->hash[0] != '\0');
}

static void new_password_take_text(struct new_password *password, char *text,
                                   struct argp_state *state)
{
    const char *reason = password_input_argument(text, password->text);

    if (reason != NULL)
        argp_error(state, "%s", reason);
    password->has_text = true;
}

static void new_password_take_hash(struct new_password *password, char *hash,
                                   struct argp_state *state)
{
    if (strlen(hash) != BCRYPT_TEXT_SIZE || strncmp(hash, "$2", 2) != 0) {
        argp_error(
            state,
            "--password-hash must be a bcrypt hash of 60 characters; write it in single quotes, as in '$2a$10$...'");
        return;
    }
    base64_encode(password->hash, (const uint8_t *)hash, BCRYPT_TEXT_SIZE);
    explicit_bzero(hash, BCRYPT_TEXT_SIZE);
}

static error_t new_password_parse_option(int key, char *argument, struct argp_state *state)
{
    struct new_password *password = state->input;

    switch (key) {
    case OPTION_INTERACTIVE:
        password->from_input = !command_line_bool(argument, "--interactive", state);
        return 0;
    case OPTION_TEXT:
        if (argument[0] != '\0') /* as in etcdctl, an empty value counts as none */
            new_password_take_text(password, argument, state);
        return 0;
    case OPTION_HASH:
        new_password_take_hash(password, argument, state);
        return 0;
    case ARGP_KEY_END:
        if (new_password_count_sources(password) > 1)
            argp_error(state,
                       "--new-user-password, --password-hash and --no-password cannot be combined");
        return 0;
    default:
        return command_line_default(new_password_options, key, argument, state);
    }
}

const struct argp new_password_argp = {.options = &new_password_options[1],
                                       .parser = new_password_parse_option};
const struct argp new_user_password_argp = {.options = new_password_options,
                                            .parser = new_password_parse_option};

void new_password_split(struct new_password *password, char *word, struct argp_state *state)
{
    char *colon = strchr(word, ':');

    if (colon == NULL || new_password_count_sources(password) > 0)
        return;
    *colon = '\0';
    new_password_take_text(password, colon + 1, state);
}

static const char *new_password_ask(const char *pattern, const char *user,
                                    char text[static PASSWORD_INPUT_BYTES])
{
    char prompt[PROMPT_BYTES] = "";
    FILE *stream = fmemopen(prompt, sizeof(prompt) - 1, "w");

    if (stream == NULL)
        return "out of memory";
    auth_print_to(stream, pattern, user, NULL);
    fclose(stream);
    if (isatty(STDIN_FILENO))
        return password_input_prompt(prompt, text);
    puts(prompt); /* etcdctl prints its prompt for a pipe too */
    fflush(stdout);
    return password_input_line(STDIN_FILENO, text);
}

static const char *new_password_ask_twice(struct new_password *password, const char *user)
{
    char again[PASSWORD_INPUT_BYTES];
    const char *reason = new_password_ask("Password of %: ", user, password->text);

    if (reason != NULL || password->text[0] == '\0')
        return reason;
    reason = new_password_ask("Type password of % again for confirmation: ", user, again);
    if (reason == NULL && strcmp(again, password->text) != 0)
        reason = "the two passwords differ";
    explicit_bzero(again, sizeof(again));
    return reason;
}

const char *new_password_read(struct new_password *password, const char *user)
{
    const char *reason = NULL;

    if (password->is_none || password->hash[0] != '\0')
        return NULL;
    if (!password->has_text && !password->from_input && strchr(user, ':') != NULL)
        return "expected NAME, not NAME:PASSWORD; the password comes from the terminal, standard input or "
               "--new-user-password. If the colon is part of the name, add --interactive=false";
    if (!password->has_text)
        reason = password->from_input || (!isatty(STDIN_FILENO) && !etcdctl_is_name())
                     ? password_input_line(STDIN_FILENO, password->text)
                     : new_password_ask_twice(password, user);
    return reason == NULL && password->text[0] == '\0' ? "the password is empty" : reason;
}
