/* SPDX-License-Identifier: MIT */
/* cluster_records.c -- follows promises, votes and decisions from a node to its disk.
 *
 * A synced vote counts towards a chosen value. A node that is down shows its synced records.
 */
#include <string.h>

#include "array.h"
#include "ballot.h"
#include "lab_cluster.h"
#include "mark.h"
#include "register_record.h"

struct cluster_record {
    decree_lsn lsn;
    enum decree_record_type type; /* PROMISE, ACCEPT or DECIDE, for a register too */
    struct lab_vote vote;
    /* The number of the tally in which an ACCEPT counts; 0 for other records. */
    size_t tally;
    bool is_shown, is_restored;
};

/* ---- the disk of a node that is down ---- */

static void records_forget(struct cluster_node *shown)
{
    memset(&shown->on_disk, 0, sizeof(shown->on_disk));
}

/* Keeps the votes of the highest slots, in their order. */
static void records_keep_vote(struct lab_node_state *disk, const struct lab_vote *vote)
{
    struct lab_vote merged[LAB_VOTES_MAX + 1], *votes = disk->acceptor.votes;
    unsigned count = 0, dropped;

    for (unsigned i = 0; i < disk->acceptor.vote_count; i++)
        if (votes[i].slot < vote->slot)
            merged[count++] = votes[i];
    merged[count++] = *vote;
    for (unsigned i = 0; i < disk->acceptor.vote_count; i++)
        if (votes[i].slot > vote->slot)
            merged[count++] = votes[i];
    dropped = count > LAB_VOTES_MAX ? 1 : 0;
    disk->acceptor.vote_count = count - dropped;
    memcpy(votes, merged + dropped, disk->acceptor.vote_count * sizeof(*votes));
}

static void records_keep(struct cluster_node *shown, const struct cluster_record *record)
{
    struct lab_node_state *disk = &shown->on_disk;
    const struct lab_vote *vote = &record->vote;

    if (strcmp(vote->key, shown->key) != 0) {
        memcpy(shown->key, vote->key, sizeof(shown->key));
        shown->noted_version = UINT64_MAX;
        records_forget(shown);
    }
    if (record->type != DECREE_RECORD_DECIDE &&
        ballot_compare(vote->ballot.exact, disk->acceptor.promised.exact) > 0)
        disk->acceptor.promised = vote->ballot;
    if (record->type == DECREE_RECORD_ACCEPT || vote->decided)
        records_keep_vote(disk, vote);
    for (unsigned i = 0; record->type == DECREE_RECORD_DECIDE && i < disk->acceptor.vote_count;
         i++) {
        struct lab_vote *kept = &disk->acceptor.votes[i];

        if (kept->slot == vote->slot || (vote->key[0] == '\0' && kept->slot < vote->slot))
            kept->decided = true;
    }
}

/* ---- records ---- */

/* Returns the lab's data about a node. If the node has crashed or started since the last call,
 * it resets these data first. That is right because a crash drops the unsynced records, and a
 * start reports all other records again. */
static struct cluster_node *records_of(struct lab_cluster *cluster, const struct sim_node *node)
{
    struct cluster_node *shown = &cluster->nodes[node->id];

    if (shown->life == node->journal.life)
        return shown;
    shown->life = node->journal.life;
    shown->record_count = 0;
    shown->noted_version = UINT64_MAX;
    shown->checked = shown->campaign_until_ns = 0;
    if (node->engine != NULL) {
        shown->member = node->member.id;
        records_forget(shown);
    }
    return shown;
}

static void records_push(struct cluster_node *shown, const struct cluster_record *record)
{
    ARRAY_EXTEND(shown->records, shown->record_capacity, shown->record_count + 1);
    shown->records[shown->record_count++] = *record;
}

static void records_read_log(struct lab_cluster *cluster, const struct sim_node *node,
                             const struct decree_pvalue *pvalue, struct cluster_record *record)
{
    record->vote = cluster_log_vote(cluster, pvalue);
    record->is_shown = !cluster->shows_registers;
    if (record->type == DECREE_RECORD_ACCEPT && (record->is_shown || cluster->is_seeded))
        record->tally = cluster_chosen_on_write(cluster, node, &record->vote, &pvalue->command);
}

static void records_read_register(struct lab_cluster *cluster, const struct sim_node *node,
                                  const struct register_record *read, struct cluster_record *record)
{
    struct decree_value value = {.data = read->value, .size = read->value_size};
    struct lab_note note = {.node = node->id, .slot = read->version};

    record->vote = cluster_register_vote(cluster, read->key, read->version, read->ballot, &value);
    record->is_shown = cluster->shows_registers;
    if (read->kind == REGISTER_PROMISE) {
        record->type = DECREE_RECORD_PROMISE;
        note.step = "promised";
    } else if (read->kind == REGISTER_VOTE || read->kind == REGISTER_LATE_VOTE) {
        record->type = DECREE_RECORD_ACCEPT;
        if (!mark_is_blank(read->mark)) /* a vote for no value is never chosen */
            record->tally = cluster_chosen_on_write(cluster, node, &record->vote, NULL);
        note.step = "accepted";
    } else {
        record->type = DECREE_RECORD_DECIDE;
        record->vote.decided = read->kind == REGISTER_LEARNED;
    }
    note.ballot = record->vote.ballot;
    if (cluster->shows_registers && !record->is_restored && note.step != NULL)
        lab_report_note(cluster->lab, &note);
}

void cluster_on_record(void *context, struct sim_node *node, const struct decree_record *record)
{
    struct lab_cluster *cluster = context;
    struct cluster_record followed = {
        .lsn = record->lsn, .type = record->type, .is_restored = node->state == SIM_NODE_DOWN};
    struct register_record read;

    if (record->type == DECREE_RECORD_BOOT)
        return;
    if (record->type != DECREE_RECORD_FOREIGN)
        records_read_log(cluster, node, &record->pvalue, &followed);
    else if (register_record_decode(record->pvalue.command.value, &read) &&
             register_record_has_key(read.kind) && read.kind != REGISTER_COMPACT)
        records_read_register(cluster, node, &read, &followed);
    if (followed.is_shown || followed.tally != 0)
        records_push(records_of(cluster, node), &followed);
}

bool cluster_is_syncing(const struct lab_cluster *cluster, const struct sim_node *node)
{
    const struct cluster_node *shown = &cluster->nodes[node->id];

    return sim_journal_is_syncing(&node->journal) && shown->record_count > 0 &&
           shown->records[shown->record_count - 1].lsn >
               disk_journal_synced_lsn(node->journal.journal);
}

void cluster_records_observe(struct lab_cluster *cluster, const struct sim_node *node)
{
    struct cluster_node *shown = records_of(cluster, node);
    bool is_noted = false;
    size_t done = 0;

    for (; done < shown->record_count; done++) {
        const struct cluster_record *record = &shown->records[done];

        if (record->lsn > disk_journal_synced_lsn(node->journal.journal))
            break;
        if (!is_noted && !record->is_restored && record->type != DECREE_RECORD_DECIDE) {
            lab_report_note(cluster->lab, &(struct lab_note){.node = node->id, .step = "synced"});
            is_noted = true;
        }
        if (record->is_shown)
            records_keep(shown, record);
        if (record->tally != 0)
            cluster_chosen_on_sync(cluster, node, record->tally);
    }
    shown->record_count -= done;
    if (done > 0)
        memmove(shown->records, shown->records + done,
                shown->record_count * sizeof(*shown->records));
}
