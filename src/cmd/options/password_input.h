/* SPDX-License-Identifier: MIT */
/* password_input.h -- passwords from the terminal, from standard input and from the command line.
 *
 * Each function returns NULL, or a static text that explains its failure. The caller wipes the password.
 */
#ifndef DECREE_CMD_PASSWORD_INPUT_H
#define DECREE_CMD_PASSWORD_INPUT_H

#define PASSWORD_INPUT_BYTES 1024u

/* Asks on the controlling terminal, without echo, and leaves standard input alone. A signal that ends or stops the
 * process restores the terminal first. Call this before other threads exist. */
const char *password_input_prompt(const char *prompt, char password[static PASSWORD_INPUT_BYTES]);

/* Reads exactly one line, and drops its LF or CRLF and a UTF-8 byte order mark. */
const char *password_input_line(int descriptor, char password[static PASSWORD_INPUT_BYTES]);

/* Copies a word of the command line, and blanks it there, so that `ps` does not show it. */
const char *password_input_argument(char *argument, char password[static PASSWORD_INPUT_BYTES]);

#endif
