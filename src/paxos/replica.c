/* SPDX-License-Identifier: MIT */
/* replica.c -- proposes this node's commands, and delivers decisions in order; see replica.h. */
#include "replica.h"

#include <assert.h>
#include <string.h>

#include "ballot.h"
#include "value.h"

static struct decree_pvalue *replica_proposal_at(const struct replica *replica, uint64_t sequence)
{
    return &replica->proposals[sequence & (replica->performed.width - 1)];
}

/* The wait before open proposals are sent again doubles at most this many times. */
#define PROPOSAL_DOUBLINGS_MAX 4u

/* Sets the time at which open proposals are sent again. */
static void replica_set_retry(const struct replica *replica, struct outbox *outbox)
{
    uint64_t interval_ns = 3 * outbox->config->heartbeat_every_ns << replica->doublings;

    outbox_timer(outbox, TIMER_PROPOSE,
                 replica->first < replica->next ? outbox->now_ns + interval_ns : UINT64_MAX);
}

int replica_propose(struct replica *replica, struct decree_value *value, uint64_t flag,
                    struct outbox *outbox)
{
    const struct decree_config *config = outbox->config;
    struct decree_pvalue *proposal = replica_proposal_at(replica, replica->next);

    assert((flag & ~(DECREE_CONFIGURES | DECREE_WRAPPED)) == 0);
    if (flag != DECREE_CONFIGURES && value->size > config->value_bytes_max)
        return DECREE_TOO_LARGE;
    assert(replica->boot_lsn != 0);
    if (replica->boot_lsn > outbox->persisted)
        return DECREE_FULL;
    if (replica->next - replica->first >= config->proposals_max ||
        (replica->bytes > 0 && replica->bytes + value->size > config->proposal_bytes_max))
        return DECREE_FULL;
    assert(proposal->command.value == NULL);
    proposal->command = (struct decree_command){.origin = config->self,
                                                .incarnation = replica->incarnation | flag,
                                                .sequence = replica->next++,
                                                .value = value_ref(value)};
    replica->bytes += value->size;
    if (outbox->timers_ns[TIMER_PROPOSE] == UINT64_MAX)
        replica_set_retry(replica, outbox);
    return 0;
}

const struct decree_pvalue *replica_next_proposal(struct replica *replica)
{
    if (replica->sent < replica->first - 1)
        replica->sent = replica->first - 1;
    while (replica->sent + 1 < replica->next) {
        const struct decree_pvalue *proposal = replica_proposal_at(replica, replica->sent + 1);

        if (proposal->command.value != NULL)
            return proposal;
        replica->sent++;
    }
    return NULL;
}

/* Returns the number of proposals, from `first` on, that are open, adjacent in memory and fit into
 * a message. */
static uint32_t replica_run(const struct replica *replica, const struct decree_pvalue *first,
                            uint64_t bytes_max)
{
    const struct decree_pvalue *wrap = replica->proposals + replica->performed.width;
    uint64_t left = replica->next - first->command.sequence;
    uint64_t bytes = 0;
    uint32_t count = 0;

    assert(first->command.sequence == replica->sent + 1);
    for (const struct decree_pvalue *p = first;
         p < wrap && count < left && p->command.value != NULL; p++) {
        bytes += p->command.value->size;
        if (bytes > bytes_max && count > 0)
            break;
        count++;
    }
    return count;
}

bool replica_forward(struct replica *replica, decree_node_id to, struct outbox *outbox)
{
    const struct decree_pvalue *first;

    while ((first = replica_next_proposal(replica)) != NULL) {
        struct decree_message *message;

        if (!outbox_has_messages(outbox, 1))
            return false;
        message = outbox_message(outbox, DECREE_PROPOSE, to);
        message->pvalues = first;
        message->pvalue_count = replica_run(replica, first, outbox->config->message_bytes_max);
        message->decided = replica->log->decided;
        assert(message->pvalue_count > 0);
        replica->sent += message->pvalue_count;
        assert(replica->sent < replica->next);
        message->again = replica->sent <= replica->given;
    }
    return true;
}

void replica_anew(struct replica *replica, struct outbox *outbox)
{
    assert(replica->next - replica->first <= outbox->config->proposals_max);
    assert(replica->first < replica->next || replica->bytes == 0);
    replica->given = replica->sent = replica->first - 1;
    replica->doublings = 0;
    replica_set_retry(replica, outbox);
}

void replica_again(struct replica *replica, struct outbox *outbox)
{
    assert(replica->sent < replica->next);
    assert(replica->doublings <= PROPOSAL_DOUBLINGS_MAX);
    if (replica->given < replica->sent)
        replica->given = replica->sent;
    replica->sent = replica->first - 1;
    if (replica->doublings < PROPOSAL_DOUBLINGS_MAX)
        replica->doublings++;
    replica_set_retry(replica, outbox);
}

void replica_hint(struct replica *replica, struct decree_ballot ballot, decree_slot slot)
{
    int order = ballot_compare(ballot, replica->hint);

    assert(!ballot_is_bottom(ballot));
    if (order < 0 || (order == 0 && slot <= replica->hint_last))
        return;
    replica->hint = ballot;
    replica->hint_last = slot;
}

bool replica_decide(struct replica *replica, const struct outbox *outbox)
{
    struct log *log = replica->log;
    decree_slot before = log->decided;

    while (log->decided < replica->hint_last && log_may_decide(log) &&
           ballot_equal(log_at(log, log->decided + 1)->ballot, replica->hint))
        log_decide(log, outbox->epoch);
    return log->decided > before;
}

/* Drops the proposal for a command of this node that has just been delivered, or that a loaded
 * checkpoint contains. */
static void replica_complete(struct replica *replica, const struct decree_command *command,
                             struct outbox *outbox)
{
    struct decree_pvalue *proposal;

    if (requests_incarnation(command) != replica->incarnation ||
        command->sequence < replica->first || command->sequence >= replica->next)
        return;
    proposal = replica_proposal_at(replica, command->sequence);
    if (proposal->command.value == NULL)
        return;
    assert(proposal->command.sequence == command->sequence);
    assert(replica->bytes >= proposal->command.value->size);
    replica->bytes -= proposal->command.value->size;
    value_unref(proposal->command.value);
    proposal->command.value = NULL;
    while (replica->first < replica->next &&
           replica_proposal_at(replica, replica->first)->command.value == NULL)
        replica->first++;
    if (replica->doublings > 0)
        replica->doublings--;
    replica_set_retry(replica, outbox);
}

void replica_look_for_twin(struct replica *replica, uint64_t incarnation, uint64_t low,
                           uint64_t high)
{
    bool is_own = incarnation == replica->incarnation && low < replica->next &&
                  high > replica->skipped && replica->next > replica->skipped + 1;

    if (replica->boot_lsn != 0 && incarnation >= replica->incarnation && !is_own &&
        incarnation > replica->twin)
        replica->twin = incarnation;
}

/* Appends a decision to the outbox, like "perform" in the paper. A command that was performed in an
 * earlier slot becomes a no-op. */
static void replica_perform(struct replica *replica, const struct decree_pvalue *decided,
                            struct outbox *outbox)
{
    struct decree_pvalue *decision = &outbox->decisions[outbox->decision_count++];
    uint32_t origin = membership_index(&outbox->members, decided->command.origin);

    if (decided->slot == replica->log->end)
        replica->configured = value_ref(decided->command.value);
    *decision = *decided;
    if (decided->command.origin == outbox->config->self)
        replica_look_for_twin(replica, requests_incarnation(&decided->command),
                              decided->command.sequence, decided->command.sequence);
    if (origin == DECREE_MEMBERS_MAX ||
        requests_seen(&replica->performed, origin, &decided->command)) {
        /* A repeated command becomes a no-op. The exception is a change of the configuration
         * that is valid for the present epoch: the epoch proves that the change has not been
         * made yet. */
        if (decided->slot != replica->log->end)
            decision->command = (struct decree_command){0};
        return;
    }
    requests_mark(&replica->performed, origin, &decided->command);
    if (origin == outbox->members.self)
        replica_complete(replica, &decided->command, outbox);
}

/* Delivers only decided slots, in order and without gaps (R2 and R3 in invariants.h). */
bool replica_deliver(struct replica *replica, struct outbox *outbox)
{
    struct log *log = replica->log;

    assert(log->delivered <= log->decided);
    assert(replica->configured == NULL);
    while (log->delivered < log->decided) {
        if (outbox->decision_count == OUTBOX_DECISIONS_MAX)
            return false;
        replica_perform(replica, log_deliver(log), outbox);
    }
    return true;
}

bool replica_is_open(const struct replica *replica, uint64_t sequence)
{
    return sequence >= replica->first && sequence < replica->next &&
           replica_proposal_at(replica, sequence)->command.value != NULL;
}

void replica_drop_performed(struct replica *replica, struct outbox *outbox)
{
    if (outbox->members.self == DECREE_MEMBERS_MAX)
        return;
    for (uint64_t sequence = replica->first; sequence < replica->next; sequence++) {
        struct decree_command command = replica_proposal_at(replica, sequence)->command;

        if (command.value != NULL &&
            requests_seen(&replica->performed, outbox->members.self, &command))
            replica_complete(replica, &command, outbox);
    }
}

void replica_release(struct replica *replica, uint32_t proposals_max)
{
    value_unref(replica->configured);
    for (uint32_t i = 0; i < proposals_max; i++)
        value_unref(replica->proposals[i].command.value);
}
