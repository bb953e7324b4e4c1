/* SPDX-License-Identifier: MIT */
/* shared_flags.c -- writes the flags that a new member should share; see shared_flags.h. */
#include "shared_flags.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "go_values.h"

#define SHELL_SAFE "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.,/:=+@"
#define CUT_MARKER " ..."

__attribute__((format(printf, 2, 3))) static void shared_append(char *text, const char *format, ...)
{
    size_t size = strlen(text);
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text + size, SHARED_FLAGS_BYTES - size, format, arguments);
    va_end(arguments);
}

static void shared_append_word(char *text, const char *word, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        bool is_safe = (unsigned char)word[i] >= 0x80 || strchr(SHELL_SAFE, word[i]) != NULL;

        /* A shell drops a line's end that follows a backslash. */
        shared_append(text, is_safe ? "%c" : word[i] == '\n' ? "'%c'" : "\\%c", word[i]);
    }
}

/* Appends the setting's flag, with the value that is in use. Appends nothing if the flag only
 * selects the default. */
static void shared_append_used(char *text, const struct serve_flags *flags,
                               const struct settings *settings, enum setting setting)
{
    const struct flag_row *row = &flag_rows[setting];
    const char *name = row->own != NULL ? row->own : row->etcd;
    int64_t given;

    if (row->kind == KIND_TEXT || row->kind == KIND_PATH) {
        const char *value = flag_field_text(row, settings),
                   *usual = flag_field_text(row, &flag_defaults);

        if (usual != NULL && strcmp(value, usual) == 0)
            return;
        shared_append(text, " --%s ", name);
        shared_append_word(text, value, strlen(value));
        return;
    }
    given = setting_number(flags, setting, 0);
    if (row->kind == KIND_SWITCH) {
        if (given != flag_field_number(row, &flag_defaults))
            shared_append(text, " --%s%s", name, given != 0 ? "" : "=false");
    } else if (!(given == 0 && row->zero_is_default) && !(given < 0 && row->kind == KIND_TIME)) {
        shared_append(text, " --%s %" PRId64 "%s", name, flag_field_number(row, settings),
                      row->kind == KIND_TIME ? "ms" : "");
    }
}

static void shared_append_all_used(char *text, const struct serve_flags *flags,
                                   const struct settings *settings, bool switches)
{
    for (enum setting setting = 0; setting < SETTING_COUNT; setting++)
        if (flag_rows[setting].sharing == SHARED_AS_USED && setting_text(flags, setting) != NULL &&
            (flag_rows[setting].kind == KIND_SWITCH) == switches)
            shared_append_used(text, flags, settings, setting);
}

/* Appends a flag with its given value. A bare number of nanoseconds gets a unit, because only the
 * configuration file may have such a time. */
static void shared_append_given(char *text, const struct serve_flags *flags, unsigned flag)
{
    const char *value = flags->values[flag];
    int64_t ns;

    shared_append(text, " --%s=", flag_name(flag));
    if (flag_row(flag)->kind == KIND_TIME && !go_duration_parse(value, &ns))
        shared_append(text, "%" PRId64 "ms", setting_number(flags, flag / FLAG_NAMES, 0));
    else
        shared_append_word(text, value, strlen(value));
}

/* Appends --certs with the new member's folder, which lies beside this member's. */
static void shared_append_certs(char *text, const char *folder)
{
    size_t size = strlen(folder);

    while (size > 0 && folder[size - 1] == '/')
        size--;
    while (size > 0 && folder[size - 1] != '/')
        size--;
    shared_append(text, " --certs %s", size == 0 ? "./" : "");
    shared_append_word(text, folder, size);
}

void shared_flags_write(const struct serve_options *options, const struct serve_flags *flags,
                        char *text)
{
    text[0] = '\0';
    shared_append_all_used(text, flags, &options->settings, false);
    for (unsigned flag = 0; flag < FLAG_COUNT; flag++)
        if (flag_row(flag)->sharing == SHARED_AS_GIVEN && flag_is_given(flags, flag))
            shared_append_given(text, flags, flag);
    if (options->tls.clients_allow_plain)
        shared_append(text, " --client-allow-plaintext");
    if (options->tls.peers_allow_plain || options->settings.peers_allow_plain)
        shared_append(text, " --peer-allow-plaintext");
    shared_append_all_used(text, flags, &options->settings, true);
    if (options->settings.certs != NULL)
        shared_append_certs(text, options->settings.certs);
    /* If the flags do not fit, the text ends with "...". The suggested command then fails, instead
     * of starting a member with some flags missing. */
    if (strlen(text) == SHARED_FLAGS_BYTES - 1)
        memcpy(text + SHARED_FLAGS_BYTES - sizeof(CUT_MARKER), CUT_MARKER, sizeof(CUT_MARKER));
}
