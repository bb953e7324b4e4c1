/* SPDX-License-Identifier: MIT */
/* synod_text.c -- see synod_text.h. */
#include "synod_text.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define TEXT_BYTES 96u
#define BALLOT_BYTES (SYNOD_NAME_BYTES + 32u)

static const char *node_name(const struct synod_arguments *arguments, decree_node_id id)
{
    return synod_spec_name(&arguments->spec, id);
}

const char *synod_value_text(char *target, size_t size, const struct decree_value *value)
{
    static const char tail[] = "...\"";
    size_t used = 0;

    assert(size > 16);
    target[used++] = '"';
    for (uint32_t i = 0; i < value->size; i++) {
        unsigned char byte = value->data[i];
        bool plain = byte >= 0x20 && byte != 0x7f && byte != '"' && byte != '\\';

        if (used + 4 + sizeof(tail) > size) {
            /* Do not cut a UTF-8 character in half. */
            while (used > 1 && (byte & 0xc0) == 0x80)
                byte = (unsigned char)target[--used];
            memcpy(target + used, tail, sizeof(tail));
            return target;
        }
        if (plain)
            target[used++] = (char)byte;
        else if (byte == '"' || byte == '\\')
            used += (size_t)snprintf(target + used, size - used, "\\%c", byte);
        else
            used += (size_t)snprintf(target + used, size - used, "\\x%02x", byte);
    }
    target[used++] = '"';
    target[used] = '\0';
    return target;
}

static const char *synod_ballot_text(const struct synod_arguments *arguments, char *target,
                                     struct decree_ballot ballot)
{
    snprintf(target, BALLOT_BYTES, "ballot %" PRIu64 " of %s", ballot.round,
             node_name(arguments, ballot.node));
    return target;
}

/* Prints ", which voted for "x" in ballot 1 of :5001", or that it has not voted. */
static void print_last_vote(const struct synod_arguments *arguments,
                            const struct synod_happening *happening, const char *who)
{
    char ballot[BALLOT_BYTES], text[TEXT_BYTES];

    if (happening->value == NULL)
        printf(", %s has not voted yet", who);
    else
        printf(", %s voted for %s in %s", who,
               synod_value_text(text, sizeof(text), happening->value),
               synod_ballot_text(arguments, ballot, happening->voted));
}

static void print_restored(const struct synod_arguments *arguments,
                           const struct synod_happening *happening)
{
    char ballot[BALLOT_BYTES], text[TEXT_BYTES];

    assert(!happening->decided || happening->value != NULL);
    printf("from %s: ", arguments->path);
    if (happening->decided)
        printf("the value %s", synod_value_text(text, sizeof(text), happening->value));
    else
        printf("promised %s", synod_ballot_text(arguments, ballot, happening->ballot));
    if (!happening->decided)
        print_last_vote(arguments, happening, "and");
}

void synod_text_print(const struct synod_arguments *arguments,
                      const struct synod_happening *happening)
{
    char ballot[BALLOT_BYTES], text[TEXT_BYTES] = "its value";
    const char *peer = node_name(arguments, happening->peer);

    synod_ballot_text(arguments, ballot, happening->ballot);
    if (happening->value != NULL)
        synod_value_text(text, sizeof(text), happening->value);
    switch (happening->type) {
    case SYNOD_RESTORED:
        print_restored(arguments, happening);
        break;
    case SYNOD_PROPOSING:
        printf("%s", text);
        break;
    case SYNOD_PREPARING:
        printf("%s: promised here, asks the others for promises", ballot);
        break;
    case SYNOD_PROMISE_HEARD:
        printf("%s: from %s", ballot, peer);
        print_last_vote(arguments, happening, "which");
        break;
    case SYNOD_PROMISE_GIVEN:
        printf("%s: to %s", ballot, peer);
        print_last_vote(arguments, happening, "this node");
        break;
    case SYNOD_ACCEPTING:
        printf("%s: asks for votes for %s", ballot, text);
        break;
    case SYNOD_VOTE_HEARD:
        printf("%s: from %s", ballot, peer);
        break;
    case SYNOD_VOTE_GIVEN:
        printf("%s: to %s, for %s", ballot, peer, text);
        break;
    case SYNOD_REFUSAL_HEARD:
        printf("from %s, which promised %s", peer, ballot);
        break;
    case SYNOD_REFUSAL_GIVEN:
        printf("to %s: this node promised %s", peer, ballot);
        break;
    case SYNOD_CHOSEN:
        printf("%s%s%s", text, happening->peer == 0 ? ": enough votes" : ": learned from ",
               happening->peer == 0 ? "" : peer);
        break;
    case SYNOD_TOLD:
        printf("every node has the value on its disk");
        break;
    case SYNOD_HAPPENING_NONE:
        assert(false);
    }
}

void synod_text_print_start(const struct synod_arguments *arguments)
{
    const struct synod_spec *spec = &arguments->spec;

    printf("%s, one of", node_name(arguments, spec->self));
    for (decree_node_id id = 1; id <= spec->count; id++)
        printf(" %s", node_name(arguments, id));
    printf("; prepareNum %u, voteNum %u; over %s; state in %s", spec->prepare_quorum,
           spec->vote_quorum, synod_kind_name(arguments->kind), arguments->path);
}
