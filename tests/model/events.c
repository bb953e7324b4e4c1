/* SPDX-License-Identifier: MIT */
/* events.c -- see events.h. */
#include "events.h"

#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>

#include "checksum.h"

static FILE *events; /* NULL after events_cut() */

void events_open(FILE *out)
{
    events = out;
    setvbuf(out, NULL, _IOLBF, 0); /* a broken core may abort, so write each line at once */
}

static uint64_t events_digest(const struct decree_message *p1b)
{
    uint64_t head[] = {p1b->from, p1b->ballot.round, p1b->ballot.node, p1b->round,
                       p1b->slot, p1b->decided,      p1b->last};
    uint64_t digest = checksum(head, sizeof(head), 0);

    for (uint32_t i = 0; i < p1b->pvalue_count; i++) {
        const struct decree_pvalue *pvalue = &p1b->pvalues[i];
        uint64_t vote[] = {
            pvalue->slot,           pvalue->ballot.round,        pvalue->ballot.node,
            pvalue->command.origin, pvalue->command.incarnation, pvalue->command.sequence};

        digest = checksum(vote, sizeof(vote), digest);
    }
    return digest;
}

static void events_put_ballot(struct decree_ballot ballot)
{
    fprintf(events, " b%" PRIu64 ".%u", ballot.round, ballot.node);
}

static void events_put_command(const struct decree_command *command)
{
    fprintf(events, " c%u.%" PRIu64 ".%" PRIu64, command->origin,
            command->incarnation & ~DECREE_CONFIGURES, command->sequence);
}

static void events_put_voters(const struct membership *members)
{
    const char *before = " v";

    for (uint32_t i = 0; i < members->count; i++) {
        if ((members->voters >> i & 1) == 0)
            continue;
        fprintf(events, "%s%u", before, members->ids[i]);
        before = ",";
    }
    fprintf(events, " %u %u", members->prepare_quorum, members->vote_quorum);
}

void events_put(const char *name, const char *kinds, ...)
{
    va_list arguments;

    if (events == NULL)
        return;
    fputs(name, events);
    va_start(arguments, kinds);
    for (const char *kind = kinds; *kind != '\0'; kind++) {
        if (*kind == 'n')
            fprintf(events, " n%u", va_arg(arguments, decree_node_id));
        else if (*kind == 'b')
            events_put_ballot(va_arg(arguments, struct decree_ballot));
        else if (*kind == 'c')
            events_put_command(va_arg(arguments, const struct decree_command *));
        else if (*kind == 'v')
            events_put_voters(va_arg(arguments, const struct membership *));
        else if (*kind == 'm')
            fprintf(events, " m%016" PRIx64,
                    events_digest(va_arg(arguments, const struct decree_message *)));
        else
            fprintf(events, " %" PRIu64, va_arg(arguments, uint64_t));
    }
    va_end(arguments);
    fputc('\n', events);
}

void events_cut(decree_node_id member, const char *reason)
{
    assert(reason != NULL);
    if (events != NULL)
        fprintf(events, "cut member %u %s\n", member, reason);
    events = NULL;
}
