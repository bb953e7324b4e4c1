/* SPDX-License-Identifier: MIT */
/* serve_flags.h -- collects the values of the flags of `decree serve`, and converts them to
 * settings.
 *
 *     command line, then variables or the configuration file  -->  serve_flags_set()  -->  serve_flags_read()
 *
 * A flag wins over its variable, and an empty variable is as good as none. Each error_text holds SENTENCE_BYTES.
 */
#ifndef DECREE_CMD_SERVE_FLAGS_H
#define DECREE_CMD_SERVE_FLAGS_H

#include "flag_rows.h"
#include "logger.h"
#include "sentence.h"

#define FLAG_LABEL_BYTES 96u
#define FLAG_UNKNOWN_KEYS_MAX 32u

struct serve_flags {
    bool as_etcd; /* The program was started in place of etcd, so etcd's defaults apply. */
    /* The flags belong to `decree snapshot restore`. That opens no port, so the flags for TLS and
     * users are not read. */
    bool is_offline;
    const char *snapshot;           /* the argument of a restore */
    const char *values[FLAG_COUNT]; /* borrowed; NULL: not given */
    bool from_variable[FLAG_COUNT];
    /* This is the path of --config-file, or NULL. With a file, all flags with etcd's names come
     * from it, and a time may be a bare number of nanoseconds. */
    const char *file;
    /* This holds the values from the configuration file. serve_flags_release() frees it. */
    char *file_text;
    /* These flags were on the command line, but the configuration file replaces them. */
    bool is_ignored[FLAG_COUNT];
    /* This has the line at which the configuration file sets a flag a second time, or 0. */
    size_t repeated_lines[FLAG_COUNT];
    size_t unread_line; /* the line where a second YAML document begins; 0: none */
    /* This counts the unknown keys in the configuration file. The first ones are kept in
     * `unknown`. */
    size_t unknown_count;
    struct {
        char key[FLAG_LABEL_BYTES];
        size_t line;
    } unknown[FLAG_UNKNOWN_KEYS_MAX];
};

/* This is a flag's name as the user gave it: "--data-dir" or "ETCD_DATA_DIR". */
struct flag_label {
    char text[FLAG_LABEL_BYTES];
};

/* Sets a flag. `value` is NULL for a switch without a value. Errors: INVALID. */
[[nodiscard]] int serve_flags_set(struct serve_flags *flags, unsigned flag, const char *value,
                                  char *error_text);

/*
 * Reads the environment variables of flags that were not given. If with_etcds is true, it also
 * reads etcd's variables, ETCD_*. Errors: INVALID.
 */
[[nodiscard]] int serve_flags_set_from_environment(struct serve_flags *flags, bool with_etcds,
                                                   char *error_text);

/* Converts the flags to `settings`, and fills all its fields. `notes` gets a warning for each
 * setting whose value differs from what its flag says. Errors: INVALID. */
[[nodiscard]] int serve_flags_read(const struct serve_flags *flags, struct settings *settings,
                                   const char *notes[SETTING_COUNT], char *error_text);

/* Logs each flag that has no effect, each variable that a flag overrides, and each variable that is unknown. */
void serve_flags_tell(const struct serve_flags *flags, const struct logger *logger);

void serve_flags_release(struct serve_flags *flags);

/* ---- one flag ---- */

/* Returns the flag of a variable such as ETCD_DATA_DIR, or FLAG_COUNT. */
unsigned serve_flags_find_variable(const char *variable, size_t size);

/* Returns true if a shell or a template should have replaced a part of this value. */
bool serve_flags_has_placeholder(const char *value);

bool flag_is_given(const struct serve_flags *flags, unsigned flag);
struct flag_label flag_label(const struct serve_flags *flags, unsigned flag);

/* ---- one setting; it may have several flags, and the first one that is given counts ---- */

/* Returns the text that was given for the setting, or NULL. Of several flags for it, the first
 * counts (flag_rows.h). */
const char *setting_text(const struct serve_flags *flags, enum setting setting);
bool setting_has_own(const struct serve_flags *flags, enum setting setting);

/* These return the flag through which the setting was given, and that flag's label. If it was not
 * given, they use the setting's first flag. */
unsigned setting_flag(const struct serve_flags *flags, enum setting setting);
struct flag_label setting_label(const struct serve_flags *flags, enum setting setting);

/* Returns the setting's value: a switch as 0 or 1, a number, or a time in milliseconds. The bounds
 * in its row of flag_rows are not applied yet. */
int64_t setting_number(const struct serve_flags *flags, enum setting setting, int64_t otherwise);

/* Returns the error INVALID if the given value is outside the setting's bounds or choices. */
[[nodiscard]] int setting_check(const struct serve_flags *flags, enum setting setting,
                                char *error_text);

/* Returns true for --join and for --initial-cluster-state existing. These flags do not matter to
 * a member that already has data. */
bool settings_ask_to_join(const struct settings *settings);

#endif
