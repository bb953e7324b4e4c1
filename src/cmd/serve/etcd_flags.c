/* SPDX-License-Identifier: MIT */
/* etcd_flags.c -- see etcd_flags.h. */
#include "etcd_flags.h"

#include <assert.h>
#include <ctype.h>
#include <fnmatch.h>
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

const struct etcd_flag_row etcd_flag_rows[ETCD_FLAG_COUNT] = {
#define ETCD_FLAG_ROW(id, name, kind, use, word, help) \
    [ETCD_FLAG_##id] = {name, ETCD_FLAG_##kind, ETCD_FLAG_##use, word, help},
    ETCD_FLAG_TABLE(ETCD_FLAG_ROW)
#undef ETCD_FLAG_ROW
};

/* ---- names ---- */

enum etcd_flag etcd_flags_find(const char *name, size_t size)
{
    enum etcd_flag flag = 0;

    while (flag < ETCD_FLAG_COUNT && (strncmp(etcd_flag_rows[flag].name, name, size) != 0 ||
                                      etcd_flag_rows[flag].name[size] != '\0'))
        flag++;
    return flag;
}

static void print_variable(char *variable, enum etcd_flag flag)
{
    int size = snprintf(variable, ETCD_FLAG_LABEL_BYTES, VARIABLE_PREFIX "%s",
                        etcd_flag_rows[flag].name);

    assert(size > 0 && (size_t)size < ETCD_FLAG_LABEL_BYTES);
    for (char *at = variable; *at != '\0'; at++)
        *at = *at == '-' ? '_' : (char)toupper((unsigned char)*at);
}

const char *etcd_flags_label(const struct etcd_flags *flags, enum etcd_flag flag, char *label)
{
    assert(flag < ETCD_FLAG_COUNT);
    if (flags->from_variable[flag])
        print_variable(label, flag);
    else
        snprintf(label, ETCD_FLAG_LABEL_BYTES, "--%s", etcd_flag_rows[flag].name);
    return label;
}

/* ---- values ---- */

static bool etcd_flags_parse_number(const char *value, int64_t *ret_number)
{
    return go_number_parse(value, ret_number) || text_number_parse(value, ret_number);
}

static bool etcd_flags_parse_time(const struct etcd_flags *flags, const char *value,
                                  int64_t *ret_ns)
{
    return go_duration_parse(value, ret_ns) ||
           (flags->from_file && etcd_flags_parse_number(value, ret_ns));
}

static int check_kind(const struct etcd_flags *flags, const char *label, enum etcd_flag_kind kind,
                      const char *value, char *sentence)
{
    int64_t number;
    bool is_on;

    switch (kind) {
    case ETCD_FLAG_TEXT:
    case ETCD_FLAG_OBSOLETE:
        return 0;
    case ETCD_FLAG_NUMBER:
        return etcd_flags_parse_number(value, &number)
                   ? 0
                   : sentence_fail(sentence, DECREE_INVALID, "%s must be a number, not '%.100s'",
                                   label, value);
    case ETCD_FLAG_TIME:
        return etcd_flags_parse_time(flags, value, &number)
                   ? 0
                   : sentence_fail(sentence, DECREE_INVALID,
                                   "%s must be a time such as 30s or 1h30m, not '%.100s'", label,
                                   value);
    case ETCD_FLAG_SWITCH:
        return go_bool_parse(value, &is_on)
                   ? 0
                   : sentence_fail(sentence, DECREE_INVALID,
                                   "%s must be true or false, not '%.100s'", label, value);
    }
    assert(false);
    return 0;
}

static bool asks_for_nothing(enum etcd_flag_kind kind, const char *value)
{
    bool is_on = true;

    if (value[0] == '\0' || strcmp(value, "off") == 0 || strcmp(value, "*") == 0)
        return true;
    return kind == ETCD_FLAG_SWITCH && go_bool_parse(value, &is_on) && !is_on;
}

/* Returns advice if an editor has damaged the value. A path that exists is meant as it is. */
static const char *etcd_flags_value_advice(enum etcd_flag flag, const char *value)
{
    const struct text_lookalike *lookalike = text_lookalike_in_line(value);
    const char *advice = text_value_advice(value);

    if (advice == NULL && lookalike != NULL &&
        (etcd_flag_rows[flag].kind != ETCD_FLAG_TEXT || strstr(value, "://") != NULL))
        advice = lookalike->advice;
    return advice != NULL && access(value, F_OK) != 0 ? advice : NULL;
}

int etcd_flags_set(struct etcd_flags *flags, enum etcd_flag flag, const char *value, char *sentence)
{
    const struct etcd_flag_row *row = &etcd_flag_rows[flag];
    const char *advice;
    char label[ETCD_FLAG_LABEL_BYTES];
    int error;

    assert(flag < ETCD_FLAG_COUNT);
    etcd_flags_label(flags, flag, label);
    if (value == NULL)
        value = "true";
    advice = etcd_flags_value_advice(flag, value);
    /* Any text is a token, and the data of a cluster depend on it. */
    if (advice != NULL && flag != ETCD_FLAG_INITIAL_CLUSTER_TOKEN)
        return sentence_fail(sentence, DECREE_INVALID, "%s has %s", label, advice);
    error = check_kind(flags, label, row->kind, value, sentence);
    if (error == 0 && row->use == ETCD_FLAG_REFUSED && !asks_for_nothing(row->kind, value))
        error = sentence_fail(sentence, DECREE_INVALID, "%s is not supported: %s", label,
                              row->help);
    if (error == 0)
        flags->values[flag] = value;
    return error;
}

int etcd_flags_set_from_environment(struct etcd_flags *flags, char *sentence)
{
    char variable[ETCD_FLAG_LABEL_BYTES];

    for (enum etcd_flag flag = 0; flag < ETCD_FLAG_COUNT; flag++) {
        const char *value;
        int error;

        if (flags->values[flag] != NULL)
            continue;
        print_variable(variable, flag);
        value = environment_setting(variable);
        if (value == NULL)
            continue;
        flags->from_variable[flag] = true;
        error = etcd_flags_set(flags, flag, value, sentence);
        if (error != 0)
            return error;
    }
    return 0;
}

bool etcd_flags_given(const struct etcd_flags *flags, enum etcd_flag flag)
{
    assert(flag < ETCD_FLAG_COUNT);
    return flags->values[flag] != NULL && flags->values[flag][0] != '\0';
}

int64_t etcd_flags_number(const struct etcd_flags *flags, enum etcd_flag flag)
{
    int64_t number = 0;
    bool is_number = etcd_flags_parse_number(flags->values[flag], &number);

    assert(is_number);
    return number;
}

int64_t etcd_flags_time_ns(const struct etcd_flags *flags, enum etcd_flag flag)
{
    int64_t ns = 0;
    bool is_time = etcd_flags_parse_time(flags, flags->values[flag], &ns);

    assert(is_time);
    return ns;
}

const char *etcd_flags_text(const struct etcd_flags *flags, enum etcd_flag flag)
{
    return etcd_flags_given(flags, flag) ? flags->values[flag] : NULL;
}

bool etcd_flags_is_on(const struct etcd_flags *flags, enum etcd_flag flag, bool otherwise)
{
    bool is_on = otherwise;
    bool is_switch = !etcd_flags_given(flags, flag) || go_bool_parse(flags->values[flag], &is_on);

    assert(is_switch);
    return is_on;
}

int etcd_flags_number_within(const struct etcd_flags *flags, enum etcd_flag flag, int64_t least,
                             int64_t most, int64_t *ret_number, char *sentence)
{
    char label[ETCD_FLAG_LABEL_BYTES];
    int64_t number;

    if (!etcd_flags_given(flags, flag))
        return 0;
    number = etcd_flags_number(flags, flag);
    if (number < least || number > most)
        return sentence_fail(sentence, DECREE_INVALID,
                             "%s must be a number from %lld to %lld, not '%.100s'",
                             etcd_flags_label(flags, flag, label), (long long)least,
                             (long long)most, flags->values[flag]);
    *ret_number = number;
    return 0;
}

void etcd_flags_release(struct etcd_flags *flags)
{
    free(flags->file_text);
    flags->file_text = NULL;
}

/* ---- what the log says of them ---- */

static enum etcd_flag find_variable(const char *variable, size_t size)
{
    char name[ETCD_FLAG_LABEL_BYTES];

    for (enum etcd_flag flag = 0; flag < ETCD_FLAG_COUNT; flag++) {
        print_variable(name, flag);
        if (strlen(name) == size && memcmp(name, variable, size) == 0)
            return flag;
    }
    return ETCD_FLAG_COUNT;
}

/* Kubernetes sets these in every pod, for each service whose name begins with etcd. */
static bool variable_is_of_service(const char *entry)
{
    static const char *const patterns[] = {"*_SERVICE_HOST=*", "*_SERVICE_PORT*=*",
                                           "*_PORT=tcp://*", "*_PORT_[0-9]*_TCP*=*"};

    for (size_t i = 0; i < sizeof(patterns) / sizeof(patterns[0]); i++)
        if (fnmatch(patterns[i], entry, 0) == 0)
            return true;
    return false;
}

static void tell_variable(const struct etcd_flags *flags, const char *entry,
                          const struct logger *logger)
{
    size_t size;
    const char *name = environment_entry_name(entry, &size);
    enum etcd_flag flag = find_variable(name, size);
    char variable[ETCD_FLAG_LABEL_BYTES];

    if (flag == ETCD_FLAG_COUNT) {
        if (!variable_is_of_service(name))
            log_warn(logger, "variable_unknown", "variable=%.*s", (int)size, name);
        return;
    }
    print_variable(variable, flag);
    if (environment_setting(variable) == NULL)
        return;
    if (flags->from_file && flag != ETCD_FLAG_CONFIG_FILE)
        log_warn(logger, "variable_ignored", "variable=%s " FILE_REASON, variable);
    else if (!flags->from_variable[flag] && flags->values[flag] != NULL)
        log_warn(logger, "variable_overridden", "variable=%s flag=--%s", variable,
                 etcd_flag_rows[flag].name);
    else if (strstr(name, "# ") != NULL || strstr(name, " #") != NULL)
        log_warn(logger, "variable_has_comment",
                 "variable=%s reason=\"the text from # on is %s; give a comment its own line\"",
                 variable,
                 strchr(environment_setting(variable), '#') != NULL ? "part of the value"
                                                                    : "ignored");
}

static bool value_has_placeholder(const char *value)
{
    static const char *const marks[] = {"${", "$(", "{{", "<no value>", "<nil>"};

    for (size_t i = 0; i < sizeof(marks) / sizeof(marks[0]); i++)
        if (strstr(value, marks[i]) != NULL)
            return true;
    return value[0] == '$' || strncmp(value, "~/", 2) == 0;
}

static void warn_of_value(const struct etcd_flags *flags, enum etcd_flag flag,
                          const struct logger *logger)
{
    const char *advice = flags->values[flag] != NULL
                             ? etcd_flags_value_advice(flag, flags->values[flag])
                             : NULL;
    char label[ETCD_FLAG_LABEL_BYTES];

    if (advice != NULL)
        log_warn(logger, "value_doubtful",
                 "flag=%s reason=\"the value has %.*s, and is used literally\"",
                 etcd_flags_label(flags, flag, label), (int)strcspn(advice, ";"), advice);
    if (flags->repeated_lines[flag] != 0)
        log_warn(logger, "config_key_repeated", "key=%s line=%zu reason=\"the last value counts\"",
                 etcd_flag_rows[flag].name, flags->repeated_lines[flag]);
    if (flags->values[flag] != NULL && value_has_placeholder(flags->values[flag]))
        log_warn(
            logger, "value_not_expanded",
            "flag=%s reason=\"the value has a placeholder of a shell or template, and is used literally\"",
            etcd_flags_label(flags, flag, label));
}

static bool has_any_value(const struct etcd_flags *flags)
{
    for (enum etcd_flag flag = 0; flag < ETCD_FLAG_COUNT; flag++)
        if (flags->values[flag] != NULL)
            return true;
    return false;
}

static void warn_of_file(const struct etcd_flags *flags, const struct logger *logger)
{
    if (flags->from_file && !has_any_value(flags))
        log_warn(logger, "config_empty", "reason=\"the file sets nothing, so the defaults apply\"");
    if (flags->unread_line != 0)
        log_warn(
            logger, "config_document_ignored",
            "line=%zu reason=\"only the first document counts; remove the '---' before this line\"",
            flags->unread_line);
    for (enum etcd_flag flag = 0; flag < ETCD_FLAG_COUNT; flag++)
        if (flags->is_ignored[flag])
            log_warn(logger, "flag_without_effect", "flag=--%s " FILE_REASON,
                     etcd_flag_rows[flag].name);
    for (size_t i = 0; i < flags->unknown_count && i < ETCD_UNKNOWN_KEYS_MAX; i++)
        log_warn(logger, "config_key_unknown", "key=\"%s\" line=%zu", flags->unknown[i].key,
                 flags->unknown[i].line);
    if (flags->unknown_count > ETCD_UNKNOWN_KEYS_MAX)
        log_warn(logger, "config_key_unknown", "more=%zu",
                 flags->unknown_count - ETCD_UNKNOWN_KEYS_MAX);
}

void etcd_flags_tell(const struct etcd_flags *flags, const struct logger *logger)
{
    char label[ETCD_FLAG_LABEL_BYTES];

    for (enum etcd_flag flag = 0; flag < ETCD_FLAG_COUNT; flag++)
        if (flags->values[flag] != NULL && etcd_flag_rows[flag].use == ETCD_FLAG_NEEDLESS)
            log_info(logger, "flag_without_effect", "flag=%s reason=\"%s\"",
                     etcd_flags_label(flags, flag, label), etcd_flag_rows[flag].help);
    for (enum etcd_flag flag = 0; flag < ETCD_FLAG_COUNT; flag++)
        warn_of_value(flags, flag, logger);
    warn_of_file(flags, logger);
    for (char **entry = environ; *entry != NULL; entry++)
        if (strncasecmp(text_skip_blanks(*entry), VARIABLE_PREFIX, PREFIX_BYTES) == 0)
            tell_variable(flags, *entry, logger);
}
