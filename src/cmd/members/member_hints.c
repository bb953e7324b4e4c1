/* SPDX-License-Identifier: MIT */
/* member_hints.c -- prints what to do for members that come or go; see member_hints.h. */
#include "member_hints.h"

#include <string.h>

#include "cert_subject.h"
#include "listen_address.h"

/* Returns the name to show in a suggested `decree cert` command. That is the member's name, or
 * the placeholder NAME if it is not valid for a certificate. Certificates have stricter rules
 * for names, and need not be named after their members. */
static const char *member_hint_cert_name(const char *name)
{
    return cert_name_fault(name, true) == NULL ? name : "NAME";
}

void member_hint_certificates(FILE *stream, const char *name, const char *address)
{
    char error_text[SENTENCE_BYTES];
    struct cluster_member entry;

    fprintf(
        stream,
        "The member needs certificates for its host. If it has none yet, make its folder for --certs "
        "(with --renew if that exists), and copy it there:\n  decree cert member %s %s\n",
        member_hint_cert_name(name),
        cluster_member_parse_address(&entry, address, error_text) == 0 ? entry.host : "HOST");
}

/* Prints a part of a command for use between double quotes. systemd removes escapes twice: when it
 * reads the variable, and when it splits it into words. */
static void member_hint_quote(FILE *stream, const char *text, size_t size)
{
    for (size_t i = 0; i < size; i++)
        fprintf(stream, "%s%c", strchr("\"\\$`", text[i]) != NULL ? "\\" : "", text[i]);
}

/* Prints the options for decree.service, if the member has a machine of its own. They lack --data,
 * because the service has its own folder. */
static void member_hint_service(FILE *stream, const Decree__V1__MemberReport *member)
{
    const char *options = strstr(member->start_command, "--join ");
    const char *data = options != NULL ? strstr(options, " --data ") : NULL, *rest;
    char error_text[SENTENCE_BYTES];
    struct cluster_member entry;

    if (data == NULL || cluster_member_parse_address(&entry, member->address, error_text) != 0 ||
        listen_address_is_loopback(entry.host))
        return;
    rest = strchr(data + strlen(" --data "), ' ');
    fputs("Or, for systemd, in /etc/default/decree:\n  DAEMON_ARGS=\"", stream);
    member_hint_quote(stream, options, (size_t)(data - options));
    if (rest != NULL)
        member_hint_quote(stream, rest, strlen(rest));
    fputs("\"\n", stream);
}

bool member_is_embedded(const Decree__V1__MemberReport *member)
{
    return strncmp(member->start_command, "members.join=", strlen("members.join=")) == 0;
}

void member_hint_start(FILE *stream, const Decree__V1__MemberReport *member)
{
    if (member_is_embedded(member)) {
        fprintf(
            stream,
            "Start your program on its machine, with an empty folder and these options of its node:\n  %s\n",
            member->start_command);
        return;
    }
    if (strstr(member->start_command, " --certs ") != NULL)
        member_hint_certificates(stream, member->name, member->address);
    fprintf(stream,
            "Start it on its machine, and add its own options, such as --audit-log, --log-listen "
            "or --listen-metrics-urls:\n  %s\n",
            member->start_command);
    member_hint_service(stream, member);
}

void member_hint_revoke(const Decree__V1__MembersReport *report, uint64_t id)
{
    const Decree__V1__MemberReport *member = report_find_id(report, id);

    if (member == NULL || !cluster_name_is_valid(member->name) || !report_has_tls(report))
        return;
    /* Suggest no revocation if the member's replacement has the same name, because that would
     * lock it out too. */
    for (size_t i = 0; i < report->n_members; i++)
        if (report->members[i] != member && strcmp(report->members[i]->name, member->name) == 0)
            return;
    fflush(stdout);
    fprintf(stderr,
            "When %s has left, revoke its certificates. For --certs:\n  decree cert revoke %s\n",
            member->name, member_hint_cert_name(member->name));
}

void member_hint_revoke_leaving(const Decree__V1__MembersReport *plan)
{
    for (size_t i = 0; i < plan->n_members; i++)
        if (member_will_leave(plan->members[i]))
            member_hint_revoke(plan, plan->members[i]->id);
}
