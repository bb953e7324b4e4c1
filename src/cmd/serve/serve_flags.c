/* SPDX-License-Identifier: MIT */
/* serve_flags.c -- checks the flags of `decree serve`, and converts them to settings. */
#include "serve_flags.h"

#include <assert.h>
#include <ctype.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "environment.h"
#include "go_values.h"
#include "text_lookalike.h"
#include "text_number.h"

#define VARIABLE_PREFIX "ETCD_"
#define FILE_REASON "reason=\"only the configuration file counts\""
#define PREFIX_BYTES (sizeof(VARIABLE_PREFIX) - 1)
#define NS_PER_MS INT64_C(1000000)

/* ---- names ---- */

/* Returns the name of the flag's environment variable, which is empty if it has none. */
static struct flag_label flag_variable(unsigned flag)
{
    const char *name = flag_is_own(flag) ? flag_row(flag)->variable : flag_name(flag);
    struct flag_label label = {""};

    if (name != NULL)
        (void)snprintf(label.text, sizeof(label.text), "%s%s",
                       flag_is_own(flag) ? "" : VARIABLE_PREFIX, name);
    for (char *at = label.text; *at != '\0'; at++)
        *at = *at == '-' ? '_' : (char)toupper((unsigned char)*at);
    return label;
}

struct flag_label flag_label(const struct serve_flags *flags, unsigned flag)
{
    const char *name = flag_name(flag);
    struct flag_label label;

    assert(name != NULL);
    if (flags->from_variable[flag])
        return flag_variable(flag);
    (void)snprintf(label.text, sizeof(label.text), "--%s", name);
    return label;
}

bool flag_is_given(const struct serve_flags *flags, unsigned flag)
{
    assert(flag < FLAG_COUNT);
    return flags->values[flag] != NULL && (flag_is_own(flag) || flags->values[flag][0] != '\0');
}

unsigned setting_flag(const struct serve_flags *flags, enum setting setting)
{
    for (unsigned name = 0; name < FLAG_NAMES; name++)
        if (flag_is_given(flags, FLAG(setting, name)))
            return FLAG(setting, name);
    return FLAG(setting, flag_rows[setting].own != NULL ? FLAG_OWN : FLAG_ETCD);
}

struct flag_label setting_label(const struct serve_flags *flags, enum setting setting)
{
    return flag_label(flags, setting_flag(flags, setting));
}

const char *setting_text(const struct serve_flags *flags, enum setting setting)
{
    unsigned flag = setting_flag(flags, setting);

    return flag_is_given(flags, flag) ? flags->values[flag] : NULL;
}

bool setting_has_own(const struct serve_flags *flags, enum setting setting)
{
    return flag_is_given(flags, FLAG(setting, FLAG_OWN));
}

/* ---- values ---- */

/* Parses the number of a flag. decree's own numbers are decimal, and have a sign only if they may
 * be negative. */
static bool flag_parse_number(unsigned flag, const char *text, int64_t *ret_number)
{
    if (flag_is_own(flag))
        return (isdigit((unsigned char)text[0]) || flag_row(flag)->least < 0) &&
               go_digits_parse(text, 10, ret_number);
    return go_number_parse(text, ret_number) || text_number_parse(text, ret_number);
}

/* Parses a flag's text. Returns false if it is not of the flag's kind. A time that is not zero is
 * never rounded to zero. */
static bool flag_parse(const struct serve_flags *flags, unsigned flag, const char *text,
                       int64_t *ret_number)
{
    int64_t ns;
    bool is_on;

    switch (flag_row(flag)->kind) {
    case KIND_NUMBER:
    case KIND_LONG:
        return flag_parse_number(flag, text, ret_number);
    case KIND_TIME:
        if (!go_duration_parse(text, &ns) &&
            !(flags->file != NULL && flag_parse_number(flag, text, &ns)))
            return false;
        *ret_number = ns / NS_PER_MS + (ns % NS_PER_MS > 0) - (ns % NS_PER_MS < 0);
        return true;
    case KIND_SWITCH:
        if (!go_bool_parse(text, &is_on))
            return false;
        *ret_number = is_on;
        return true;
    case KIND_TEXT:
    case KIND_PATH:
    case KIND_OBSOLETE:
        break;
    }
    return true;
}

int64_t setting_number(const struct serve_flags *flags, enum setting setting, int64_t otherwise)
{
    const char *text = setting_text(flags, setting);
    bool is_of_kind = text == NULL ||
                      flag_parse(flags, setting_flag(flags, setting), text, &otherwise);

    assert(is_of_kind);
    return otherwise;
}

/* Returns true if the text is among the choices, which have the form "a, b or c". */
static bool flag_is_choice(const char *choices, const char *text)
{
    for (const char *at = choices; *at != '\0'; at += strspn(at, ", ")) {
        size_t size = strcspn(at, ", ");

        if (strncmp(at, text, size) == 0 && text[size] == '\0' && strcmp(text, "or") != 0)
            return true;
        at += size;
    }
    return false;
}

static int flag_refuse(const struct serve_flags *flags, unsigned flag, const char *expected,
                       const char *text, char *error_text)
{
    return sentence_fail(error_text, DECREE_INVALID, "%s must be %s, not '%.100s'",
                         flag_label(flags, flag).text, expected, text);
}

static int flag_check_kind(const struct serve_flags *flags, unsigned flag, const char *text,
                           char *error_text)
{
    enum flag_kind kind = flag_row(flag)->kind;
    int64_t number;

    /* Refuse an empty path instead of treating the flag as absent. It usually comes from an unset
     * shell variable, which must not switch a feature off. */
    if (kind == KIND_PATH && text[0] == '\0')
        return sentence_fail(error_text, DECREE_INVALID, "%s needs a path, but its value is empty",
                             flag_label(flags, flag).text);
    if (flag_parse(flags, flag, text, &number))
        return 0;
    if (kind == KIND_TIME)
        return flag_refuse(flags, flag, "a time such as 30s or 1h30m", text, error_text);
    return flag_refuse(flags, flag, kind == KIND_SWITCH ? "true or false" : "a number", text,
                       error_text);
}

static int flag_check_bounds(const struct serve_flags *flags, unsigned flag, const char *text,
                             char *error_text)
{
    const struct flag_row *row = flag_row(flag);
    char expected[80];
    int64_t number;

    if (row->choices != NULL && !flag_is_choice(row->choices, text))
        return flag_refuse(flags, flag, row->choices, text, error_text);
    if ((row->kind != KIND_NUMBER && row->kind != KIND_LONG) ||
        (flag_parse_number(flag, text, &number) && number >= row->least && number <= row->most))
        return 0;
    (void)snprintf(expected, sizeof(expected), "a number from %" PRId64 " to %" PRId64, row->least,
                   row->most);
    return flag_refuse(flags, flag, expected, text, error_text);
}

int setting_check(const struct serve_flags *flags, enum setting setting, char *error_text)
{
    const char *text = setting_text(flags, setting);

    return text == NULL ? 0
                        : flag_check_bounds(flags, setting_flag(flags, setting), text, error_text);
}

/* ---- taking values ---- */

/* Returns advice if an editor seems to have damaged the value, as with typographic quotes, and
 * otherwise NULL. A value that is the path of an existing file never counts as damaged. */
static const char *flag_value_advice(unsigned flag, const char *value)
{
    const struct text_lookalike *lookalike = text_lookalike_in_line(value);
    const char *advice = text_value_advice(value);

    if (advice == NULL && lookalike != NULL &&
        (flag_row(flag)->kind != KIND_TEXT || strstr(value, "://") != NULL))
        advice = lookalike->advice;
    return advice != NULL && access(value, F_OK) != 0 ? advice : NULL;
}

/* Checks the value of a flag with etcd's name. The bounds are checked later, in serve_flags_read(),
 * because another flag may override this one. */
static int flag_check_etcds(const struct serve_flags *flags, unsigned flag, const char *value,
                            char *error_text)
{
    const struct flag_row *row = flag_row(flag);
    const char *advice = flag_value_advice(flag, value);

    /* The cluster token is not checked for damage by an editor, because any text is a valid token,
     * and existing data depend on it. */
    if (advice != NULL && row != &flag_rows[SETTING(token)])
        return sentence_fail(error_text, DECREE_INVALID, "%s has %s", flag_label(flags, flag).text,
                             advice);
    if (row->is_refused && value[0] != '\0' && strcmp(value, "off") != 0 && strcmp(value, "*") != 0)
        return sentence_fail(error_text, DECREE_INVALID, "%s is not supported: %s",
                             flag_label(flags, flag).text, row->why_not);
    return 0;
}

int serve_flags_set(struct serve_flags *flags, unsigned flag, const char *value, char *error_text)
{
    int error;

    assert(flag_name(flag) != NULL);
    if (flag_row(flag)->left_out != NULL && (value == NULL || value[0] != '\0'))
        return sentence_fail(error_text, DECREE_INVALID, "%s: %s", flag_label(flags, flag).text,
                             flag_row(flag)->left_out);
    if (value == NULL)
        value = "true";
    error = flag_is_own(flag) ? flag_check_bounds(flags, flag, value, error_text)
                              : flag_check_etcds(flags, flag, value, error_text);
    if (error == 0)
        error = flag_check_kind(flags, flag, value, error_text);
    if (error == 0)
        flags->values[flag] = value;
    return error;
}

int serve_flags_set_from_environment(struct serve_flags *flags, bool with_etcds, char *error_text)
{
    int error = 0;

    for (unsigned flag = 0; flag < FLAG_COUNT && error == 0; flag++) {
        struct flag_label variable = flag_variable(flag);
        const char *value;

        if (flags->values[flag] != NULL || variable.text[0] == '\0' ||
            !(with_etcds || flag_is_own(flag)))
            continue;
        value = environment_setting(variable.text);
        flags->from_variable[flag] = value != NULL;
        if (value != NULL)
            error = serve_flags_set(flags, flag, value, error_text);
    }
    return error;
}

void serve_flags_release(struct serve_flags *flags)
{
    free(flags->file_text);
    flags->file_text = NULL;
}

/* ---- the settings ---- */

/* Applies the row's limits and defaults to a given number, and returns the value that takes
 * effect. If it replaces the number by the default or by `cap`, it sets *ret_note to the
 * warning.
 *
 * A negative time gives the default, as in earlier releases of decree. etcd accepts such a time
 * too, but there is no behaviour to copy, because its versions treat it differently.
 */
static int64_t setting_adjust(const struct flag_row *row, int64_t number, const char **ret_note)
{
    if (row->kind == KIND_TIME && number < 0) {
        *ret_note = "a time cannot be negative, so the default applies";
        return flag_field_number(row, &flag_defaults);
    }
    if (number == 0 && row->zero_is_default) {
        *ret_note = row->zero_note;
        return flag_field_number(row, &flag_defaults);
    }
    if (row->cap != 0 && number > row->cap) {
        *ret_note = row->cap_note;
        return row->cap;
    }
    return row->floor != 0 && number < row->floor ? row->floor : number;
}

static int setting_read(const struct serve_flags *flags, enum setting setting,
                        struct settings *settings, const char **ret_note, char *error_text)
{
    const struct flag_row *row = &flag_rows[setting];
    const char *text = setting_text(flags, setting);
    void *field = (char *)settings + row->offset;
    unsigned etcds = FLAG(setting, FLAG_ETCD);

    if (setting_has_own(flags, setting) && flag_is_given(flags, etcds) &&
        !flags->from_variable[etcds])
        return sentence_fail(error_text, DECREE_INVALID,
                             "--%s and --%s have the same meaning; give only one of them", row->own,
                             row->etcd);
    if (setting_check(flags, setting, error_text) != 0)
        return row->is_lenient || (flags->is_offline && row->group == GROUP_SECURITY)
                   ? 0
                   : DECREE_INVALID;
    if (text == NULL && flags->as_etcd)
        text = row->as_etcd;
    if (text == NULL)
        return 0;
    if (row->kind == KIND_TEXT || row->kind == KIND_PATH)
        *(const char **)field = text;
    else if (row->kind == KIND_SWITCH)
        *(bool *)field = setting_number(flags, setting, 0) != 0;
    else if (row->kind == KIND_NUMBER)
        *(uint32_t *)field = (uint32_t)setting_adjust(row, setting_number(flags, setting, 0),
                                                      ret_note);
    else
        *(int64_t *)field = setting_adjust(row, setting_number(flags, setting, 0), ret_note);
    return 0;
}

int serve_flags_read(const struct serve_flags *flags, struct settings *settings,
                     const char *notes[SETTING_COUNT], char *error_text)
{
    int error = 0;

    *settings = flag_defaults;
    for (enum setting setting = 0; setting < SETTING_COUNT && error == 0; setting++)
        error = setting_read(flags, setting, settings, &notes[setting], error_text);
    return error;
}

/* ---- log lines about flags and variables ---- */

unsigned serve_flags_find_variable(const char *variable, size_t size)
{
    for (unsigned flag = 0; flag < FLAG_COUNT; flag++) {
        struct flag_label name = flag_variable(flag);

        if (!flag_is_own(flag) && strlen(name.text) == size &&
            memcmp(name.text, variable, size) == 0)
            return flag;
    }
    return FLAG_COUNT;
}

/* Returns true for a variable that only looks like one of etcd's. Kubernetes sets variables in
 * every pod for each service, and these begin with ETCD_ if the service's name begins with etcd. */
static bool variable_is_of_service(const char *entry)
{
    static const char *const patterns[] = {"*_SERVICE_HOST=*", "*_SERVICE_PORT*=*",
                                           "*_PORT=tcp://*", "*_PORT_[0-9]*_TCP*=*"};

    for (size_t i = 0; i < sizeof(patterns) / sizeof(patterns[0]); i++)
        if (fnmatch(patterns[i], entry, 0) == 0)
            return true;
    return false;
}

static void tell_variable(const struct serve_flags *flags, const char *entry,
                          const struct logger *logger)
{
    size_t size = strcspn(entry, "=");
    unsigned flag = serve_flags_find_variable(entry, size);
    struct flag_label label;
    const char *variable, *value;

    if (flag == FLAG_COUNT) {
        if (!variable_is_of_service(entry))
            log_warn(logger, "variable_unknown", "variable=%.*s", (int)size, entry);
        return;
    }
    label = flag_variable(flag);
    variable = label.text;
    value = getenv(variable);
    if (value == NULL || value[0] == '\0')
        return;
    if (flags->file != NULL && flag != FLAG(SETTING(config_file), FLAG_ETCD))
        log_warn(logger, "variable_ignored", "variable=%s " FILE_REASON, variable);
    else if (!flags->from_variable[flag] && flags->values[flag] != NULL)
        log_warn(logger, "variable_overridden", "variable=%s flag=--%s", variable, flag_name(flag));
    else if (strstr(value, "# ") != NULL || strstr(value, " #") != NULL)
        log_warn(
            logger, "variable_has_comment",
            "variable=%s reason=\"the text from # on is part of the value; give a comment its own line\"",
            variable);
}

bool serve_flags_has_placeholder(const char *value)
{
    static const char *const placeholders[] = {"${", "$(", "{{", "<no value>", "<nil>"};

    for (size_t i = 0; i < sizeof(placeholders) / sizeof(placeholders[0]); i++)
        if (strstr(value, placeholders[i]) != NULL)
            return true;
    return value[0] == '$' || strncmp(value, "~/", 2) == 0;
}

static void warn_of_value(const struct serve_flags *flags, unsigned flag,
                          const struct logger *logger)
{
    const char *advice = flags->values[flag] != NULL ? flag_value_advice(flag, flags->values[flag])
                                                     : NULL;

    if (advice != NULL)
        log_warn(logger, "value_doubtful",
                 "flag=%s reason=\"the value has %.*s, and is used literally\"",
                 flag_label(flags, flag).text, (int)strcspn(advice, ";"), advice);
    if (flags->repeated_lines[flag] != 0)
        log_warn(logger, "config_key_repeated", "key=%s line=%zu reason=\"the last value counts\"",
                 flag_name(flag), flags->repeated_lines[flag]);
    if (flags->values[flag] != NULL && serve_flags_has_placeholder(flags->values[flag]))
        log_warn(
            logger, "value_not_expanded",
            "flag=%s reason=\"the value has a placeholder of a shell or template, and is used literally\"",
            flag_label(flags, flag).text);
}

static bool has_any_value(const struct serve_flags *flags)
{
    for (unsigned flag = 0; flag < FLAG_COUNT; flag++)
        if (flags->values[flag] != NULL && !flag_is_own(flag))
            return true;
    return false;
}

static void warn_of_file(const struct serve_flags *flags, const struct logger *logger)
{
    if (flags->file != NULL && !has_any_value(flags))
        log_warn(logger, "config_empty", "reason=\"the file sets nothing, so the defaults apply\"");
    if (flags->unread_line != 0)
        log_warn(
            logger, "config_document_ignored",
            "line=%zu reason=\"only the first document counts; remove the '---' before this line\"",
            flags->unread_line);
    for (unsigned flag = 0; flag < FLAG_COUNT; flag++)
        if (flags->is_ignored[flag])
            log_warn(logger, "flag_without_effect", "flag=--%s " FILE_REASON, flag_name(flag));
    for (size_t i = 0; i < flags->unknown_count && i < FLAG_UNKNOWN_KEYS_MAX; i++)
        log_warn(logger, "config_key_unknown", "key=\"%s\" line=%zu", flags->unknown[i].key,
                 flags->unknown[i].line);
    if (flags->unknown_count > FLAG_UNKNOWN_KEYS_MAX)
        log_warn(logger, "config_key_unknown", "more=%zu",
                 flags->unknown_count - FLAG_UNKNOWN_KEYS_MAX);
}

void serve_flags_tell(const struct serve_flags *flags, const struct logger *logger)
{
    for (unsigned flag = 0; flag < FLAG_COUNT; flag++)
        if (flags->values[flag] != NULL && flag_row(flag)->why_not != NULL &&
            !flag_row(flag)->is_refused)
            log_info(logger, "flag_without_effect", "flag=%s reason=\"%s\"",
                     flag_label(flags, flag).text, flag_row(flag)->why_not);
    for (unsigned flag = 0; flag < FLAG_COUNT; flag++)
        if (!flag_is_own(flag))
            warn_of_value(flags, flag, logger);
    warn_of_file(flags, logger);
    for (char **entry = environ; *entry != NULL; entry++)
        if (strncasecmp(*entry, VARIABLE_PREFIX, PREFIX_BYTES) == 0)
            tell_variable(flags, *entry, logger);
}

bool settings_ask_to_join(const struct settings *settings)
{
    return settings->join ||
           (settings->cluster_state != NULL && strcmp(settings->cluster_state, "existing") == 0);
}
