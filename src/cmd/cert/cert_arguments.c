/* SPDX-License-Identifier: MIT */
/* cert_arguments.c -- parses what the subcommands of `decree cert` share; see cert_arguments.h. */
#include "cert_arguments.h"

#include <ctype.h>
#include <string.h>

#include "command_line.h"
#include "commands.h"
#include "output_finish.h"
#include "text_lookalike.h"

#define DAYS_MAX 36500u

static const char *arguments_folder(char *path, struct argp_state *state)
{
    size_t size = strlen(path);

    if (size == 0 || size > CERT_FOLDER_BYTES_MAX)
        argp_error(state, "--dir must be a path of 1 to %u bytes", CERT_FOLDER_BYTES_MAX);
    while (size > 1 && path[size - 1] == '/')
        path[--size] = '\0';
    return path;
}

error_t cert_arguments_option(int key, char *argument, struct argp_state *state)
{
    struct cert_arguments *arguments = state->input;

    switch (key) {
    case CERT_KEY_DIR:
        arguments->folder = arguments_folder(argument, state);
        return 0;
    case CERT_KEY_DAYS:
        arguments->days = (int64_t)command_line_number(argument, "--days", 1, DAYS_MAX, state);
        return 0;
    case CERT_KEY_NO_USER:
        arguments->holder.is_no_user = true;
        return 0;
    case CERT_KEY_RENEW:
        arguments->renews = true;
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

void cert_arguments_check_name(const char *name, bool is_member, struct argp_state *state)
{
    const char *fault = cert_name_fault(name, is_member);

    if (fault != NULL)
        argp_error(state, "'%s' is no valid name: %s", tls_words_of(name).text, fault);
}

static bool arguments_is_host_name(const char *host)
{
    for (const char *at = host; *at != '\0'; at++)
        if (!isalnum((unsigned char)*at) && strchr("-_.", *at) == NULL)
            return false;
    /* A host with only digits and dots is a mistyped address, not a name. */
    return host[0] != '.' && host[0] != '-' && strstr(host, "..") == NULL &&
           host[strspn(host, "0123456789.")] != '\0';
}

static void arguments_check_host(const char *host, bool allows_wildcard, struct argp_state *state)
{
    static const uint8_t any[16] = {0};
    uint8_t address[16];
    size_t size = strpbrk(host, "[],") == NULL ? tls_host_address(host, address) : 0;

    if (size > 0 && memcmp(address, any, size) == 0)
        argp_error(state,
                   "%s is only for listening: give the name or address that others connect to",
                   tls_words_of(host).text);
    if (size == 0 &&
        !arguments_is_host_name(allows_wildcard && strncmp(host, "*.", 2) == 0 ? host + 2 : host))
        argp_error(state, "'%s' is neither a host name nor an IP address", tls_words_of(host).text);
}

void cert_arguments_address(const char *text, bool allows_wildcard, struct argp_state *state,
                            struct cluster_member *member)
{
    const char *colon;
    size_t size;

    member->is_https = strncmp(text, "https://", 8) == 0;
    text += member->is_https ? 8 : strncmp(text, "http://", 7) == 0 ? 7 : 0;
    size = strlen(text);
    colon = strrchr(text, ':');
    member->port = 0;
    if (colon != NULL && (colon == strchr(text, ':') || colon[-1] == ']')) {
        member->port = (uint16_t)command_line_number(colon + 1, "a port", 1, UINT16_MAX, state);
        size = (size_t)(colon - text);
    }
    if (size > 2 && text[0] == '[' && text[size - 1] == ']') {
        text++;
        size -= 2;
    }
    if (size >= sizeof(member->host))
        argp_error(state, "a host has at most %zu characters", sizeof(member->host) - 1);
    (void)snprintf(member->host, sizeof(member->host), "%.*s", (int)size, text);
    arguments_check_host(member->host, allows_wildcard, state);
}

int cert_arguments_run(const struct argp *argp, const char *command, int argc, char **argv,
                       int (*run)(struct cert_store *store, struct cert_arguments *arguments))
{
    struct cert_arguments arguments = {.folder = CERT_FOLDER_DEFAULT};
    struct cert_store store = {0};
    int error;

    text_arguments_warn(command, argc, argv);
    command_line_parse(argp, command, argc, argv, &arguments);
    store.folder = arguments.folder;
    error = run(&store, &arguments);
    if (error != 0)
        fprintf(stderr, "%s: %s\n", command, store.error_text);
    cert_store_release(&store);
    return error != 0 ? EXIT_FAILED : output_finish();
}
