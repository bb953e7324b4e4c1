/* SPDX-License-Identifier: MIT */
/* serve_slips.c -- finds misspelt names and unexpanded paths; see serve_slips.h. */
#include "serve_slips.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include <decree/error.h>

#include "sentence.h"

static const enum setting SLIPS_VITAL[] = {SETTING(data),
                                           SETTING(config_file),
                                           SETTING(cluster),
                                           SETTING(cert_file),
                                           SETTING(ca_file),
                                           SETTING(cert_auth),
                                           SETTING(crl_file),
                                           SETTING(hostnames),
                                           SETTING(peer_cert_file),
                                           SETTING(peer_ca_file),
                                           SETTING(peer_cert_auth),
                                           SETTING(peer_crl_file),
                                           SETTING(peer_common_names),
                                           SETTING(peer_hostnames)};

/* Returns the letters and digits of a name, in lower case. */
static struct flag_label slips_letters(const char *name, size_t size)
{
    struct flag_label letters = {""};
    size_t count = 0;

    for (size_t i = 0; i < size && count + 1 < sizeof(letters.text); i++)
        if (isalnum((unsigned char)name[i]))
            letters.text[count++] = (char)tolower((unsigned char)name[i]);
    return letters;
}

/* Returns true if at most one letter is missing, added, replaced, or swapped with the next. */
static bool slips_are_alike(const char *a, const char *b)
{
    for (; *a != '\0' && *a == *b; a++)
        b++;
    if (*a == '\0' || *b == '\0')
        return strlen(a) + strlen(b) <= 1;
    return strcmp(a + 1, b) == 0 || strcmp(a, b + 1) == 0 || strcmp(a + 1, b + 1) == 0 ||
           (a[0] == b[1] && a[1] == b[0] && strcmp(a + 2, b + 2) == 0);
}

/* Checks an unknown name. Scripts have variables of their own, which they pass on as flags, so a
 * name counts as misspelt only if the setting is missing. */
static int slips_check_name(const struct serve_flags *flags, const char *prefix, const char *name,
                            size_t size, char *error_text)
{
    for (size_t i = 0; i < sizeof(SLIPS_VITAL) / sizeof(SLIPS_VITAL[0]); i++) {
        const char *meant = flag_rows[SLIPS_VITAL[i]].etcd;

        if (SLIPS_VITAL[i] == SETTING(config_file) && flags->file != NULL)
            continue;
        if (setting_text(flags, SLIPS_VITAL[i]) == NULL &&
            slips_are_alike(slips_letters(name, size).text,
                            slips_letters(meant, strlen(meant)).text))
            return sentence_fail(
                error_text, DECREE_INVALID,
                "%s%.*s is unknown, and the member would run without --%s; correct or remove it",
                prefix, (int)size, name, meant);
    }
    return 0;
}

/* A configuration file replaces all variables. */
static int slips_check_replaced(const struct serve_flags *flags, unsigned flag, const char *name,
                                size_t size, char *error_text)
{
    static const enum setting files[] = {SETTING(cert_file), SETTING(ca_file),
                                         SETTING(peer_cert_file), SETTING(peer_ca_file)};

    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++)
        if (flag == FLAG(files[i], FLAG_ETCD) && setting_text(flags, files[i]) == NULL &&
            setting_text(flags, SETTING(certs)) == NULL)
            return sentence_fail(
                error_text, DECREE_INVALID,
                "%.*s has no effect beside a configuration file, so a port would lack its protection; "
                "move the setting into that file, or unset the variable",
                (int)size, name);
    return 0;
}

static int slips_check_variable(const struct serve_flags *flags, const char *entry,
                                char *error_text)
{
    static const char prefix[] = "ETCD_";
    size_t size = strcspn(entry, "=");
    unsigned flag;

    if (strncmp(entry, prefix, strlen(prefix)) != 0 || strlen(entry) <= size + 1)
        return 0;
    flag = serve_flags_find_variable(entry, size);
    if (flags->file != NULL)
        return slips_check_replaced(flags, flag, entry, size, error_text);
    if (flag != FLAG_COUNT)
        return 0;
    return slips_check_name(flags, prefix, entry + strlen(prefix), size - strlen(prefix),
                            error_text);
}

static int slips_check_folder(const struct serve_flags *flags, char *error_text)
{
    const char *folder = setting_text(flags, SETTING(data));

    if (folder == NULL || !serve_flags_has_placeholder(folder) || access(folder, F_OK) == 0 ||
        errno != ENOENT)
        return 0;
    return sentence_fail(
        error_text, DECREE_INVALID,
        "%s: '%.200s' has a placeholder that nothing has expanded, so the member would begin an empty "
        "store; write the path out, or make that folder first",
        setting_label(flags, SETTING(data)).text, folder);
}

int serve_slips_check(const struct serve_flags *flags, char *error_text)
{
    int error = slips_check_folder(flags, error_text);

    for (char **entry = environ; *entry != NULL && error == 0; entry++)
        error = slips_check_variable(flags, *entry, error_text);
    for (size_t i = 0; i < flags->unknown_count && i < FLAG_UNKNOWN_KEYS_MAX && error == 0; i++)
        error = slips_check_name(flags, "the key ", flags->unknown[i].key,
                                 strlen(flags->unknown[i].key), error_text);
    return error;
}
