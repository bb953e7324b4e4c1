/* SPDX-License-Identifier: MIT */
/* flag_rows.h -- the flags of `decree serve`: a row for each setting of setting_table.h, and then one for each
 * flag of etcd 3.4 to 3.7 that has no effect or is refused.
 *
 * A row has up to three names. Each name is a flag with a value of its own, and the first one that is given
 * counts:
 *
 *     own     --heartbeat-ms               only on the command line, and it is checked at once
 *     etcd    --max-learners               also ETCD_MAX_LEARNERS, and max-learners in the configuration file;
 *                                          Go's rules apply to it, and an empty value is none
 *     older   --experimental-max-learners  likewise, but --help does not list it
 */
#ifndef DECREE_CMD_FLAG_ROWS_H
#define DECREE_CMD_FLAG_ROWS_H

#include "setting_table.h"

/* The number of a row, by the name of its field. */
#define SETTING(field) SETTING_OF_##field
#define SETTING_NUMBER(field, ...) SETTING(field),
enum setting { SETTING_TABLE(SETTING_NUMBER) SETTING_COUNT };

enum flag_name { FLAG_OWN, FLAG_ETCD, FLAG_OLDER, FLAG_NAMES };

/* Flags have numbers below FLAG_COUNT, of which not all have a name. */
#define FLAG_ROWS (SETTING_COUNT + 100u)
#define FLAG_COUNT (FLAG_ROWS * FLAG_NAMES)
#define FLAG(setting, name) ((unsigned)(setting)*FLAG_NAMES + (name))

enum flag_kind {
    KIND_TEXT = 1,
    KIND_PATH,
    KIND_SWITCH,
    KIND_NUMBER,
    KIND_LONG,
    KIND_TIME,
    KIND_OBSOLETE /* takes any value, or none */
};

enum flag_group { /* of --help; 0 is etcd's */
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

enum flag_sharing { /* 0: each member has its own value */
                    /* The founders must agree on it, because it is part of the cluster's identity. Later members learn it. */
                    SHARED_BY_FOUNDERS = 1,
                    /* Clients would fare differently at a member with another value, so `decree member add` prints it. */
                    SHARED_AS_USED,
                    SHARED_AS_GIVEN /* likewise, with the user's name and text */
};

struct flag_row {
    const char *own, *etcd, *older;
    const char *variable; /* of the own name, which has none otherwise */
    /* Its key in client-transport-security or peer-transport-security of the file, and a second key there. */
    const char *client_key, *peer_key, *older_key;
    bool wins_over_file; /* the file replaces all other flags with etcd's names */
    char letter;         /* a short option */

    enum flag_kind kind;
    size_t offset;       /* in struct settings */
    const char *as_etcd; /* the default of a text when decree runs in place of etcd */
    const char *choices; /* of a text: "a, b or c" */
    int64_t least, most; /* other numbers are errors */
    bool is_lenient;     /* ... unless this is set: the default then applies */
    int64_t floor, cap;  /* replace a number or time beyond them; 0: there is none */
    bool zero_is_default;
    const char *cap_note, *zero_note; /* warnings for the log */
    enum flag_sharing sharing;

    enum flag_group group;
    const char *word; /* stands for the value in --help */
    const char *help; /* NULL: not listed. The default is appended unless the text names one */
    const char *etcd_word, *etcd_help; /* if it has both names, and they differ in more */

    const char *why_not; /* the flag has no effect, for this reason */
    bool is_refused;     /* ... and is an error unless its value is empty, off or * */
};

extern const struct flag_row flag_rows[FLAG_ROWS];
extern const struct settings flag_defaults;

static inline const struct flag_row *flag_row(unsigned flag)
{
    return &flag_rows[flag / FLAG_NAMES];
}

/* Without dashes. NULL: no flag has this number. */
const char *flag_name(unsigned flag);

static inline bool flag_is_own(unsigned flag)
{
    return flag % FLAG_NAMES == FLAG_OWN;
}

/* Searches etcd's names, whatever follows the name. FLAG_COUNT: there is none. */
unsigned flag_find(const char *name, size_t size);

/* The value of a row's field: a text, or a switch, number or time. */
const char *flag_field_text(const struct flag_row *row, const struct settings *settings);
int64_t flag_field_number(const struct flag_row *row, const struct settings *settings);

#endif
