/* SPDX-License-Identifier: MIT */
/* environment.c -- see environment.h. */
#include "environment.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "commands.h"
#include "text_lookalike.h"

[[noreturn]] static void environment_refuse(const char *name, const char *advice)
{
    exit(command_fail(EXIT_USAGE, "decree: the variable %s has %s\n", name, advice));
}

static const char *environment_skip_invisible(const char *text)
{
    while (*text != '\0' && (*text < '!' || *text > '~'))
        text++;
    return text;
}

const char *environment_literal(const char *name)
{
    const char *value = getenv(name);

    for (char **entry = environ; value == NULL && entry != NULL && *entry != NULL; entry++) {
        const char *other = environment_skip_invisible(*entry);

        if (strncmp(other, name, strlen(name)) == 0 &&
            *environment_skip_invisible(other + strlen(name)) == '=')
            environment_refuse(
                name, "a byte order mark or a blank beside its name; remove it from its file");
    }
    if (value == NULL || value[0] == '\0')
        return NULL;
    if (value[strlen(value) - 1] == '\r')
        environment_refuse(name, text_value_advice(value));
    return value;
}

static const char *environment_advice(const char *name, const char *value)
{
    bool has_blank = isspace((unsigned char)value[0]) ||
                     isspace((unsigned char)value[strlen(value) - 1]);

    if (strstr(value, " # ") != NULL || strstr(value, "\t# ") != NULL)
        return "a comment in its value; give the comment its own line";
    /* etcdctl reads its endpoints as CSV, which has double quotes. */
    if (((value[0] == '"' && strstr(name, "_ENDPOINTS") == NULL) || value[0] == '\'') &&
        strchr(value + 1, value[0]) != NULL)
        return "quotes in its value; remove them from its file, because the program that reads it keeps them";
    if (has_blank && strstr(value, "://") == NULL) /* as in etcd, a list of URLs may have blanks */
        return "a blank or a line end around its value; remove it";
    return text_value_advice(value);
}

const char *environment_setting(const char *name)
{
    const char *value = environment_literal(name);
    const char *advice = value != NULL ? environment_advice(name, value) : NULL;

    if (advice != NULL && access(value, F_OK) != 0)
        environment_refuse(name, advice);
    return value;
}
