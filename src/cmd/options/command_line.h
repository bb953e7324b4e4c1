/* SPDX-License-Identifier: MIT */
/* command_line.h -- parses a command's options and arguments with its argp parser. */
#ifndef DECREE_CMD_COMMAND_LINE_H
#define DECREE_CMD_COMMAND_LINE_H

#include <argp.h>
#include <stddef.h>
#include <stdint.h>

#include "etcdctl_name.h"
#include "go_flags.h"

/* Parses a command's line. The process ends after an error or --help, as with argp_parse().
 * `command`, such as "decree put", begins the usage line, and replaces argv[0]. */
void command_line_parse(const struct argp *argp, const char *command, int argc, char **argv,
                        void *input);

/* Works like command_line_parse(), and passes `flags` to argp. A client command also accepts
 * etcdctl's forms of options (go_flags.h). If `flags` has ARGP_IN_ORDER, such a command takes no
 * options from its second argument on, because these words belong to another program. */
void command_line_parse_as(const struct argp *argp, unsigned flags, const char *command, int argc,
                           char **argv, void *input);

struct command_line_place {
    const char *command; /* the command that reads the script */
    unsigned line;
    int bad_flag_status; /* etcdctl's exit status for a wrong flag here */
};

/* Parses a line of a script, as for `decree txn`. Error texts name the line, and --help is an
 * error. */
void command_line_parse_at(const struct argp *argp, const struct command_line_place *at,
                           const char *command, int argc, char **argv, void *input);

/* Makes the argp key for an option that only sets `field` in its parser's input, which is a `struct tag`.
 * Such an option needs no case in the parser, because command_line_default() handles it:
 *
 *     {"keys", FIELD_KEY(lease_arguments, keys), 0, 0, "Also print the keys", 1},
 *
 * The key encodes the field's offset and its type. The type decides how the option's value is parsed.
 * A field of type int is treated as a bool, because protobuf-c stores bools as int.
 */
/* clang-format off */
#define FIELD_KEY(tag, field)                    \
    (_Generic(((struct tag *)NULL)->field,       \
              bool: FIELD_BOOL,                  \
              int: FIELD_PROTOBUF_BOOL,          \
              const char *: FIELD_TEXT,          \
              int64_t: FIELD_GO_NUMBER) * FIELD_OFFSETS + (int)offsetof(struct tag, field))
/* clang-format on */
#define FIELD_OFFSETS 0x100000 /* argp leaves 23 bits of a key to the parser */
enum field_type { FIELD_BOOL = 1, FIELD_PROTOBUF_BOOL, FIELD_TEXT, FIELD_GO_NUMBER };

/* A parser calls this in its default case. If the key is a FIELD_KEY in `options`, which may be
 * NULL, it sets that field.
 *
 * At ARGP_KEY_INIT it passes the parser's input on to the first child parser. So the child's struct
 * must be the first field of that input, unless the parser handles ARGP_KEY_INIT itself.
 */
error_t command_line_default(const struct argp_option *options, int key, const char *text,
                             struct argp_state *state);

/* Pass this to command_line_fail() as `as_etcdctl` for a flag that cannot be parsed. It selects
 * etcdctl's exit status for that case, which differs between the command line and a line of a
 * script. */
#define COMMAND_LINE_BAD_FLAG (-1)

/*
 * Works like argp_error(), but also names the line of a script. Under the name etcdctl, the process
 * exits with as_etcdctl.
 */
__attribute__((format(printf, 3, 4))) _Noreturn void command_line_fail(
    const struct argp_state *state, int as_etcdctl, const char *format, ...);

/* Refuses a surplus argument. */
_Noreturn void command_line_surplus(const char *argument, const struct argp_state *state);

/* Under the name etcdctl, makes the texts of argp_error() and argp_failure() begin with the
 * prefix of command_error(). A parser calls this at ARGP_KEY_INIT. The texts are printed only
 * when the process exits, so every call of these two functions must end the process. */
void command_line_catch_errors(struct argp_state *state);

/* Parses an option's number in Go's syntax, such as -1, 0x10 or 1_000. A leading zero, as in
 * 010, means octal only under the name etcdctl. */
int64_t command_line_go_number(const char *text, const char *what, struct argp_state *state);

int64_t command_line_lease(const char *text, struct argp_state *state);

/* Parses an argument or an option's value as a number from `least` to `most`. `what` names it in
 * the error text. */
uint64_t command_line_number(const char *text, const char *what, uint64_t least, uint64_t most,
                             struct argp_state *state);

/* Parses an option's value as milliseconds; see duration_parse(). */
uint64_t command_line_duration(const char *text, struct argp_state *state);

/* Returns the value of an option as in --name=false. A NULL text is true. */
bool command_line_bool(const char *text, const char *what, struct argp_state *state);

#endif
