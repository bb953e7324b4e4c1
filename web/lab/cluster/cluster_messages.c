/* SPDX-License-Identifier: MIT */
/* cluster_messages.c -- decodes a packet, and describes the fields that its type uses. */
#include "lab_cluster.h"
#include "sim_transport.h"

enum { SLOT = 1, LAST = 2, COUNT = 4, DECIDED = 8, ROUND = 16, VOTES = 32 };

static const struct {
    const char *kind;
    unsigned fields;
} log_types[DECREE_MESSAGE_TYPES] = {
    [DECREE_P1A] = {"phase1", SLOT | DECIDED},
    [DECREE_P1B] = {"phase1", SLOT | LAST | DECIDED | VOTES},
    [DECREE_P2A] = {"phase2", SLOT | DECIDED | VOTES},
    [DECREE_P2B] = {"phase2", SLOT | COUNT | DECIDED},
    [DECREE_DECISION] = {"decision", DECIDED | VOTES},
    [DECREE_CATCH_UP] = {"other", SLOT | LAST | DECIDED},
    [DECREE_PROPOSE] = {"other", DECIDED | VOTES},
    [DECREE_HEARTBEAT] = {"routine", ROUND | DECIDED},
    [DECREE_HEARTBEAT_ACK] = {"routine", ROUND},
    [DECREE_READ] = {"other", ROUND | DECIDED},
    [DECREE_READ_OK] = {"other", ROUND | SLOT | DECIDED},
    [DECREE_HAND_OVER] = {"other", DECIDED},
    [DECREE_CHECKPOINT] = {"other", SLOT | LAST},
    [DECREE_CHECKPOINT_ASK] = {"other", LAST | COUNT},
    [DECREE_SURVEY_ASK] = {"other", SLOT},
    [DECREE_SURVEY] = {"other", SLOT | LAST | COUNT | VOTES},
};

static const char *const register_kinds[DECREE_REGISTER_MESSAGE_TYPES] = {
    [DECREE_REGISTER_PREPARE] = "phase1",  [DECREE_REGISTER_PROMISE] = "phase1",
    [DECREE_REGISTER_ACCEPT] = "phase2",   [DECREE_REGISTER_ACCEPTED] = "phase2",
    [DECREE_REGISTER_REFUSED] = "refusal", [DECREE_REGISTER_DECIDED] = "decision",
};

static void describe_log_fields(const struct decree_message *sent, struct lab_message *message)
{
    unsigned fields = log_types[sent->type].fields;

    if ((fields & SLOT) != 0)
        lab_message_number(message, "slot", sent->slot);
    if ((fields & LAST) != 0)
        lab_message_number(message, "last", sent->last);
    if ((fields & COUNT) != 0)
        lab_message_number(message, "count", sent->count);
    if ((fields & DECIDED) != 0)
        lab_message_number(message, "decided", sent->decided);
    /* The upper half of the round is the sender's incarnation. */
    if ((fields & ROUND) != 0)
        lab_message_number(message, "round", (uint32_t)sent->round);
    if (sent->type == DECREE_HEARTBEAT && sent->age_ns != 0)
        lab_message_number(message, "age_ns", sent->age_ns);
}

static void describe_log(struct lab_cluster *cluster, const struct decree_message *sent,
                         struct lab_message *message)
{
    bool refuses = (sent->type == DECREE_P1B && sent->slot == 0) ||
                   (sent->type == DECREE_P2B && sent->count == 0);

    message->protocol = "log";
    message->type = decree_message_name(sent->type);
    message->kind = refuses ? "refusal" : log_types[sent->type].kind;
    message->ballot = cluster_ballot(cluster, sent->ballot);
    describe_log_fields(sent, message);
    if ((log_types[sent->type].fields & VOTES) == 0)
        return;
    for (uint32_t i = 0; i < sent->pvalue_count && i < LAB_VOTES_MAX; i++) {
        struct decree_pvalue pvalue = sent->pvalues[i];

        if (sent->type == DECREE_P2A)
            pvalue.ballot = sent->ballot;
        message->votes[message->vote_count++] = cluster_log_vote(cluster, &pvalue);
    }
}

static void describe_register(struct lab_cluster *cluster,
                              const struct decree_register_message *sent,
                              struct lab_message *message)
{
    bool reports = sent->type != DECREE_REGISTER_ACCEPT && sent->type != DECREE_REGISTER_DECIDED;
    struct lab_vote vote;

    message->protocol = "register";
    message->type = decree_register_message_name(sent->type);
    message->kind = register_kinds[sent->type] != NULL ? register_kinds[sent->type] : "other";
    message->ballot = cluster_register_ballot(cluster, sent->ballot);
    lab_message_number(message, "version", sent->version);
    if (sent->type == DECREE_REGISTER_PULL || sent->type == DECREE_REGISTER_PAGE)
        return;
    vote = cluster_register_vote(cluster, sent->key, sent->version,
                                 reports ? sent->voted : sent->ballot, sent->value);
    lab_message_text(message, "key", vote.key);
    if (sent->voted.round != 0)
        lab_message_ballot(message, "voted", cluster_register_ballot(cluster, sent->voted));
    if (sent->value == NULL)
        return;
    if (reports)
        lab_message_number(message, "decided", sent->decided);
    message->votes[message->vote_count++] = vote;
}

void cluster_describe(void *context, unsigned from, unsigned to, const uint8_t *bytes, size_t size,
                      struct lab_message *message)
{
    struct lab_cluster *cluster = context;
    struct peer_message sent;
    struct peer_letter letter;

    if (cluster->run.options.roster != 0)
        size -= SIM_PACKET_IDS_BYTES;
    if (sim_wire_read(&cluster->wire, from, to, bytes, size, &letter) != 0) {
        /* The packet is malformed. The simulator reports that when it arrives. */
        *message = (struct lab_message){.protocol = "log", .type = "?", .kind = "other"};
        return;
    }
    sent = peer_letter_message(&letter);
    if (peer_message_is_greeting(&sent))
        *message = (struct lab_message){
            .protocol = "roster", .type = "greeting", .kind = "routine"};
    else if (sent.protocol == PEER_MEMBER) /* The lab does not tell a stream from a checkpoint. */
        *message = (struct lab_message){
            .protocol = "log",
            .type = member_message_name(sent.u.member->type == MEMBER_STREAM ? MEMBER_CHECKPOINT
                                                                             : sent.u.member->type),
            .kind = "other"};
    else if (sent.protocol == PEER_PAXOS)
        describe_log(cluster, sent.u.paxos, message);
    else
        describe_register(cluster, sent.u.reg, message);
    message->topic = cluster_topic(from, to, &sent);
    sim_wire_drop(&cluster->wire, &letter);
}
