/* SPDX-License-Identifier: MIT */
/* new_password.h -- the password that `decree user add` or `decree user passwd` sets, and the options for it. */
#ifndef DECREE_CMD_NEW_PASSWORD_H
#define DECREE_CMD_NEW_PASSWORD_H

#include <argp.h>

#include "password_input.h"

#define BCRYPT_TEXT_SIZE 60u

/* This starts as all zero. The owner wipes it after use. */
struct new_password {
    char text[PASSWORD_INPUT_BYTES];
    /* The hash is in base64, as the API takes it. */
    char hash[BCRYPT_TEXT_SIZE / 3 * 4 + 1];
    bool has_text, is_none, from_input;
};

/* Both parsers take a struct new_password as their input. The second also has --no-password. */
extern const struct argp new_password_argp, new_user_password_argp;

/* Cuts the password off NAME:PASSWORD. If an option has already set the password or ruled it out,
 * the whole word is the name. */
void new_password_split(struct new_password *password, char *word, struct argp_state *state);

/* Reads the password from the terminal or from standard input, unless the command line has set it
 * or ruled it out. Returns NULL, or a static error text. */
const char *new_password_read(struct new_password *password, const char *user);

#endif
