/* SPDX-License-Identifier: MIT */
/* flag_rows.h -- the table of the flags of `decree serve`. It has a row for each setting of setting_table.h,
 * and then one for each flag of etcd 3.4 to 3.7 that has no effect or is refused.
 *
 * A row has up to three names. Each name is a separate flag, with its own value. If several are given, the
 * first in this order counts:
 *
 *     own     --heartbeat-ms               decree's name. It is used on the command line, and checked at once.
 *     etcd    --max-learners               etcd's name. It also works as ETCD_MAX_LEARNERS, and as max-learners in the
 *                                          configuration file. Its value has Go's syntax; an empty one counts as not given.
 *     older   --experimental-max-learners  An earlier name in etcd. It works the same way, but --help does not list it.
 */
#ifndef DECREE_CMD_FLAG_ROWS_H
#define DECREE_CMD_FLAG_ROWS_H

#include "setting_table.h"

/* This gives the number of a setting's row in flag_rows, from its field's name in struct
 * settings. */
#define SETTING(field) SETTING_OF_##field
#define SETTING_NUMBER(field, ...) SETTING(field),
enum setting { SETTING_TABLE(SETTING_NUMBER) SETTING_COUNT };

enum flag_name { FLAG_OWN, FLAG_ETCD, FLAG_OLDER, FLAG_NAMES };

/* Each name of each row is a flag, with a number below FLAG_COUNT. Some of these numbers are
 * unused. */
#define FLAG_ROWS (SETTING_COUNT + 100u)
#define FLAG_COUNT (FLAG_ROWS * FLAG_NAMES)
#define FLAG(setting, name) ((unsigned)(setting) * FLAG_NAMES + (name))

enum flag_kind {
    KIND_TEXT = 1,
    KIND_PATH,
    KIND_SWITCH,
    KIND_NUMBER,
    KIND_LONG,
    KIND_TIME,
    KIND_OBSOLETE /* The flag accepts any value, or none. */
};

enum flag_group { /* These are the sections of --help. The group 0 means GROUP_ETCD. */
                  GROUP_DAILY = 1,
                  GROUP_MEMBER,
                  GROUP_CLUSTER,
                  GROUP_LOG,
                  GROUP_LATENCY,
                  GROUP_FAULTS,
                  GROUP_SECURITY,
                  GROUP_LIMITS,
                  GROUP_ETCD
};

/* Says whether the members must share a setting. 0 means that each member may have its own
 * value. */
enum flag_sharing {
    /* The founders must agree on the setting, because it is part of the cluster's
                     * identity. Later members learn it. */
    SHARED_BY_FOUNDERS = 1,
    /* All members should have the same value, because clients would notice a
                     * difference. So `decree member add` prints the value in use among the new
                     * member's flags. */
    SHARED_AS_USED,
    /* Like SHARED_AS_USED, but `decree member add` prints the flag exactly as
                     * the user gave it. */
    SHARED_AS_GIVEN
};

struct flag_row {
    const char *own, *etcd, *older;
    /* This is the environment variable for decree's own name of the flag (`own`). It may be
     * NULL. */
    const char *variable;
    /* These are the flag's keys in the configuration file, in the sections
     * client-transport-security and peer-transport-security. older_key is a second name for the
     * key. */
    const char *client_key, *peer_key, *older_key;
    /* Normally --config-file overrides every flag that has one of etcd's names. If this is set,
     * the flag still counts. */
    bool wins_over_file;
    char letter; /* a short option */

    enum flag_kind kind;
    size_t offset; /* the offset of its field in struct settings */
    /* For a flag whose value is a text, this is the default when decree runs in place of etcd. */
    const char *as_etcd;
    const char *choices; /* the allowed texts, as "a, b or c" */
    int64_t least, most; /* Numbers outside these bounds are errors. */
    bool is_lenient; /* A number outside the bounds is no error, and the default applies instead. */
    /* A number or time below `floor` or above `cap` is replaced by that limit. 0 means no limit. */
    int64_t floor, cap;
    bool zero_is_default;
    /* These are the warnings for a value that `cap` or zero_is_default has replaced. */
    const char *cap_note, *zero_note;
    enum flag_sharing sharing;

    enum flag_group group;
    const char *word; /* stands for the value in --help */
    /* This is the flag's text in --help, or NULL to leave it out. The default value is appended
     * unless the text names one. */
    const char *help;
    /* These replace `word` and `help` for etcd's name of the flag, if that is more than a synonym
     * of decree's name. */
    const char *etcd_word, *etcd_help;

    const char *why_not; /* the flag has no effect, for this reason */
    /* Giving the flag is an error, unless its value is empty, "off" or "*". */
    bool is_refused;
    /* If the build lacks the part that reads this setting, its flags fail with this text. */
    const char *left_out;
};

extern const struct flag_row flag_rows[FLAG_ROWS];
extern const struct settings flag_defaults;

static inline const struct flag_row *flag_row(unsigned flag)
{
    return &flag_rows[flag / FLAG_NAMES];
}

/* Returns the name without dashes, or NULL if no flag has this number. */
const char *flag_name(unsigned flag);

static inline bool flag_is_own(unsigned flag)
{
    return flag % FLAG_NAMES == FLAG_OWN;
}

/*
 * Finds the flag whose etcd name is the first `size` bytes of `name`. Returns FLAG_COUNT if there
 * is none.
 */
unsigned flag_find(const char *name, size_t size);

/* These return the value of a row's setting. flag_field_number() is for switches, numbers and
 * times. */
const char *flag_field_text(const struct flag_row *row, const struct settings *settings);
int64_t flag_field_number(const struct flag_row *row, const struct settings *settings);

#endif
