/* SPDX-License-Identifier: MIT */
/* cert_print.c -- prints the reports and suggested commands of `decree cert`; see cert_print.h. */
#include "cert_print.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

static bool shell_needs_quotes(const char *word)
{
    for (const char *at = word; *at != '\0'; at++)
        if (!isalnum((unsigned char)*at) && strchr("-_./:,=@+", *at) == NULL)
            return true;
    return false;
}

static void shell_print_word(const char *word)
{
    if (!shell_needs_quotes(word)) {
        fputs(word, stdout);
        return;
    }
    putchar('\'');
    for (const char *at = word; *at != '\0'; at++) {
        if (*at == '\'')
            fputs("'\\'", stdout);
        putchar(*at);
    }
    putchar('\'');
}

void cert_print_command(const char *words)
{
    fputs("  ", stdout);
    shell_print_word(program_invocation_name);
    printf(" %s", words);
}

void cert_print_option(const char *option, const char *value)
{
    printf(" %s ", option);
    shell_print_word(value);
}

void cert_print_next(const struct cert_store *store, const char *words)
{
    cert_print_command(words);
    if (strcmp(store->folder, CERT_FOLDER_DEFAULT) != 0)
        cert_print_option("--dir", store->folder);
    putchar('\n');
}

void cert_print_holder(const struct cert_store *store, const struct cert_holder *holder)
{
    int64_t ca_end = tls_certificate_end(store->cas[CERT_CLIENT_CA].certificate);

    printf("Wrote %s/ for the %s %s%s%s, valid until %.10s",
           cert_store_path(store, holder->name, NULL).text, holder->is_member ? "member" : "client",
           holder->name, holder->is_member ? " at " : "", tls_words_of(holder->hosts).text,
           tls_words_time(holder->end).text);
    if (ca_end < holder->end)
        printf(" if `decree cert rotate` replaces the CAs before %.10s",
               tls_words_time(ca_end).text);
    puts(".");
}

void cert_print_client_use(const struct cert_store *store, const char *name, const char *endpoints)
{
    cert_print_command("put greeting hello");
    cert_print_option("--certs", cert_store_path(store, name, NULL).text);
    if (endpoints != NULL)
        cert_print_option("--endpoints", endpoints);
    fputs("\n  etcdctl get greeting", stdout);
    cert_print_option("--cacert", cert_store_path(store, name, "ca.pem").text);
    cert_print_option("--cert", cert_store_path(store, name, "client.pem").text);
    cert_print_option("--key", cert_store_path(store, name, "client-key.pem").text);
    if (endpoints != NULL)
        cert_print_option("--endpoints", endpoints);
    putchar('\n');
}
