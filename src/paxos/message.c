/* SPDX-License-Identifier: MIT */
/* message.c -- names and checks of messages; see message.h. */
#include "message.h"

#include "ballot.h"
#include "configuration.h"

static const char *const message_names[] = {"?",
#define MESSAGE_NAME(name, text, fields) text,
                                            DECREE_MESSAGE_TABLE(MESSAGE_NAME)
#undef MESSAGE_NAME
};

static const char *const trace_names[] = {"?",
#define TRACE_NAME(name, text) text,
                                          DECREE_TRACE_TABLE(TRACE_NAME)
#undef TRACE_NAME
};

const char *decree_message_name(enum decree_message_type type)
{
    size_t index = (size_t)type;

    return message_names[index < sizeof(message_names) / sizeof(message_names[0]) ? index : 0];
}

const char *decree_trace_name(enum decree_trace_type type)
{
    size_t index = (size_t)type;

    return trace_names[index < sizeof(trace_names) / sizeof(trace_names[0]) ? index : 0];
}

/* The size of an ordinary command is not checked here. The node at which the command was proposed
 * has checked it against its own limit, and only that limit applies. */
static bool message_command_is_sane(const struct decree_command *command)
{
    if (command->origin == 0)
        return command->value == NULL && !configuration_is(command);
    return command->value != NULL &&
           (!configuration_is(command) || command->value->size <= CONFIGURATION_BYTES_MAX);
}

/* Returns true if the pvalues are for successive slots and have valid commands. If with_ballots is
 * set, their ballots must be valid too. */
static bool message_run_is_sane(const struct decree_message *message, uint32_t window,
                                bool with_ballots)
{
    decree_slot first = message->pvalue_count == 0 ? 0 : message->pvalues[0].slot;

    if (message->pvalue_count > window || first < message->slot)
        return message->pvalue_count == 0;
    for (uint32_t i = 0; i < message->pvalue_count; i++) {
        const struct decree_pvalue *pvalue = &message->pvalues[i];

        if (pvalue->slot != first + i || pvalue->slot == 0 || pvalue->slot > NUMBER_MAX ||
            !message_command_is_sane(&pvalue->command))
            return false;
        if (with_ballots && (ballot_is_bottom(pvalue->ballot) || pvalue->ballot.round > NUMBER_MAX))
            return false;
    }
    return true;
}

bool message_votes_are_sane(const struct decree_message *message, uint32_t window)
{
    return message_run_is_sane(message, window, true);
}

static bool message_proposals_are_sane(const struct decree_message *message,
                                       const struct outbox *outbox)
{
    if (message->pvalue_count > outbox->config->proposals_max)
        return false;
    for (uint32_t i = 0; i < message->pvalue_count; i++) {
        const struct decree_command *command = &message->pvalues[i].command;

        if (!membership_has(&outbox->members, command->origin) || command->sequence == 0 ||
            !message_command_is_sane(command))
            return false;
    }
    return message->pvalue_count > 0;
}

static bool message_numbers_are_sane(const struct decree_message *message)
{
    return message->ballot.round <= NUMBER_MAX && message->slot <= NUMBER_MAX &&
           message->last <= NUMBER_MAX && message->decided <= NUMBER_MAX &&
           message->round <= NUMBER_MAX;
}

bool message_is_sane(const struct decree_message *message, uint32_t window,
                     const struct outbox *outbox)
{
    bool from_leader = message->from == message->ballot.node;

    if (message->to != outbox->config->self || message->from == outbox->config->self ||
        !membership_has(&outbox->members, message->from) || !message_numbers_are_sane(message))
        return false;
    switch (message->type) {
    case DECREE_P1A:
        return from_leader && message->slot > 0;
    case DECREE_HAND_OVER:
        return from_leader;
    case DECREE_P1B:
        return message_run_is_sane(message, window, true);
    case DECREE_P2A:
        return from_leader && message->pvalue_count > 0 &&
               message->pvalues[0].slot == message->slot &&
               message_run_is_sane(message, window, false);
    case DECREE_P2B:
        return message->count <= window && message->slot > 0;
    case DECREE_DECISION:
        return message_run_is_sane(message, window, true);
    case DECREE_CATCH_UP:
        return message->slot > 0;
    case DECREE_PROPOSE:
        return message_proposals_are_sane(message, outbox);
    case DECREE_HEARTBEAT:
    case DECREE_HEARTBEAT_ACK:
    case DECREE_READ:
    case DECREE_READ_OK:
        return true;
    case DECREE_CHECKPOINT: /* The host handles these messages, not the core. */
    case DECREE_CHECKPOINT_ASK:
    case DECREE_SURVEY_ASK:
    case DECREE_SURVEY:
    case DECREE_MESSAGE_NONE:
    case DECREE_MESSAGE_TYPES:
        return false;
    }
    return false;
}
