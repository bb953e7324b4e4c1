/* SPDX-License-Identifier: MIT */
/* metrics_node.c -- writes the metrics of the node: its Paxos roles, its disk, its peers and its
 * loop. A table has the plain numbers.
 *
 * A metric has etcd's name where the meaning is the same. etcd's WAL is the journal here. A commit
 * of etcd's backend corresponds to one batch of the journal, written and synced.
 */
#include "metrics_node.h"

#include <inttypes.h>
#include <locale.h>
#include <stdio.h>
#include <stdlib.h>

#include <decree/version.h>

#include "host.h"

/* A turn of the loop counts as slow from 164 ms on, which is a bucket bound of the histogram of
 * turns. */
#define SLOW_TURN_NS (UINT64_C(10000) << 14)
#define NS_PER_SECOND 1e9

#define TRACED(what) node->traces[DECREE_TRACE_##what]

/* X(name, type, expression of node, help) */
#define NODE_TABLE(X)                                                                                 \
    X(etcd_server_leader_changes_seen_total, counter, node->leader_changes,                           \
      "Total number of leader changes seen by this member.")                                          \
    X(etcd_server_proposals_pending, gauge, node->status.proposals,                                   \
      "Current number of pending proposals of this member.")                                          \
    X(etcd_server_slow_apply_total, counter, histogram_above(&node->turn_ns, SLOW_TURN_NS),           \
      "Total number of slow applies: turns of the event loop that took longer than 0.16 s.")          \
    X(decree_resigned_total, counter, TRACED(RESIGNED),                                               \
      "Total number of times that this member stopped leading because its disk was stuck.")           \
    X(decree_ballots_total, counter, TRACED(SCOUTING),                                                \
      "Total number of ballots opened by this member.")                                               \
    X(decree_ballots_adopted_total, counter, TRACED(ADOPTED),                                         \
      "Total number of this member's ballots that a quorum adopted.")                                 \
    X(decree_preempted_total, counter, TRACED(PREEMPTED),                                             \
      "Total number of this member's ballots that another ballot preempted.")                         \
    X(decree_leader_lost_total, counter, TRACED(LEADERLESS),                                          \
      "Total number of times that the leader was silent for too long.")                               \
    X(decree_promises_total, counter, TRACED(PROMISED),                                               \
      "Total number of ballots promised by this acceptor.")                                           \
    X(decree_votes_total, counter, node->votes,                                                       \
      "Total number of votes by this acceptor, one for each slot.")                                   \
    X(decree_slots_decided_total, counter, node->engine.decisions,                                    \
      "Total number of slots decided and applied.")                                                   \
    X(decree_slot_decided, gauge, node->status.decided, "Last slot known to be decided.")             \
    X(decree_window_slots, gauge,                                                                     \
      node->status.accepted > node->status.decided ? node->status.accepted - node->status.decided     \
                                                   : 0,                                               \
      "Current number of slots that are accepted but not decided: the window.")                       \
    X(decree_log_slots, gauge,                                                                        \
      node->status.log_first == 0 || node->status.accepted < node->status.log_first                   \
          ? 0                                                                                         \
          : node->status.accepted - node->status.log_first + 1,                                       \
      "Current number of slots in memory.")                                                           \
    X(decree_catch_ups_total, counter, TRACED(CATCHING_UP),                                           \
      "Total number of requests to peers for missed slots.")                                          \
    X(decree_slot_agreed, gauge, node->comparison.agreed,                                             \
      "Last slot at which a majority had this member's commands and state.")                          \
    X(decree_differences_total, counter, node->comparison.differences,                                \
      "Total number of differences between members that this member has reported.")                   \
    X(decree_disputed, gauge, node->comparison.is_disputed,                                           \
      "1 if this member differs from a voter and no majority decides, otherwise 0.")                  \
    X(decree_scrubs_total, counter, node->comparison.scrubs,                                          \
      "Total number of times that this member has read its whole store for damage.")                  \
    X(decree_checkpoints_total, counter, node->engine.checkpoints,                                    \
      "Total number of checkpoints written by this member.")                                          \
    X(decree_checkpoints_received_total, counter, node->engine.transfers,                             \
      "Total number of checkpoints received from peers and loaded.")                                  \
    X(etcd_server_snapshot_apply_in_progress_total, gauge, node->receiving,                           \
      "1 if this member is receiving a checkpoint, otherwise 0.")                                     \
    X(decree_records_total, counter, node->engine.records,                                            \
      "Total number of records passed to the journal.")                                               \
    X(decree_records_held, gauge, node->status.appended - node->status.persisted,                     \
      "Current number of records that are not durable yet.")                                          \
    X(decree_replies_held, gauge, node->status.held,                                                  \
      "Current number of promises and votes that wait until their records are durable.")              \
    X(decree_proposals_total, counter, node->engine.proposals,                                        \
      "Total number of commands proposed by this member.")                                            \
    X(decree_reads_total, counter, node->engine.reads,                                                \
      "Total number of linearizable reads requested at this member.")                                 \
    X(decree_register_requests_total, counter, node->engine.side_requests,                            \
      "Total number of requests to registers.")                                                       \
    X(decree_register_versions_behind, gauge, node->registers_behind,                                 \
      "Current number of versions of registers that this member has yet to compare with a peer.")     \
    X(decree_register_versions_lost_total, counter, node->registers_lost,                             \
      "Total number of versions of registers that were found damaged at all members.")                \
    X(decree_messages_dropped_total, counter,                                                         \
      node->status.dropped_messages + node->engine.messages_refused,                                  \
      "Total number of messages from peers dropped because they were useless or the queue was full.") \
    X(decree_turns_total, counter, node->engine.turns, "Total number of turns of the engine.")        \
    X(decree_takes_total, counter, node->engine.takes,                                                \
      "Total number of times that the engine drained the core.")

static void put_plain(const struct host_metrics *node, struct byte_buffer *out)
{
#define NODE_PUT(name, type, number, help) \
    metrics_single(out, #name, #type, help, (uint64_t)(number));
    NODE_TABLE(NODE_PUT)
#undef NODE_PUT
}

static void put_messages(const struct host_metrics *node, struct byte_buffer *out)
{
    static const char SENT[] = "decree_messages_sent_total";
    static const char RECEIVED[] = "decree_messages_received_total";
    char label[METRICS_LABELS_BYTES];

    metrics_family(out, SENT, "counter", "Total number of messages sent to peers, by type.");
    for (int type = 1; type < DECREE_MESSAGE_TYPES; type++) {
        (void)snprintf(label, sizeof(label), "type=\"%s\"",
                       decree_message_name((enum decree_message_type)type));
        metrics_number(out, SENT, label, node->engine.sent[type]);
    }
    metrics_family(out, RECEIVED, "counter",
                   "Total number of messages received from peers, by type.");
    for (int type = 1; type < DECREE_MESSAGE_TYPES; type++) {
        (void)snprintf(label, sizeof(label), "type=\"%s\"",
                       decree_message_name((enum decree_message_type)type));
        metrics_number(out, RECEIVED, label, node->engine.received[type]);
    }
}

static void put_write_reasons(const struct host_metrics *node, struct byte_buffer *out)
{
    static const char HELD[] = "decree_writes_held_total";
    static const char WAITING[] = "decree_writes_waiting";
    char labels[WRITE_REASONS][METRICS_LABELS_BYTES];

    metrics_family(out, HELD, "counter",
                   "Total number of times that a write had to wait or was refused, by reason.");
    for (enum write_reason reason = WRITE_ADMITTED + 1; reason < WRITE_REASONS; reason++) {
        (void)snprintf(labels[reason], sizeof(labels[reason]), "reason=\"%s\"",
                       write_reason_row(reason)->name);
        metrics_number(out, HELD, labels[reason], node->engine.writes.counts[reason]);
    }
    metrics_family(out, WAITING, "gauge", "1 for the reason why writes are stalled, otherwise 0.");
    for (enum write_reason reason = WRITE_ADMITTED + 1; reason < WRITE_REASONS; reason++)
        if (write_reason_row(reason)->verdict == WRITE_WAIT)
            metrics_number(out, WAITING, labels[reason], reason == node->write_reason);
}

static void put_disk(const struct journal_metrics *journal, struct byte_buffer *out)
{
    metrics_family(out, "etcd_disk_wal_fsync_duration_seconds", "histogram",
                   "Durations of the journal's syncs.");
    metrics_histogram(out, "etcd_disk_wal_fsync_duration_seconds", NULL, &journal->sync_ns,
                      NS_PER_SECOND);
    metrics_family(out, "etcd_disk_backend_commit_duration_seconds", "histogram",
                   "Durations of the journal's commits: a batch is written and synced.");
    metrics_histogram(out, "etcd_disk_backend_commit_duration_seconds", NULL, &journal->batch_ns,
                      NS_PER_SECOND);
    metrics_single(out, "etcd_disk_wal_write_bytes_total", "gauge",
                   "Total number of bytes of records written to the journal.",
                   journal->written_bytes);
    metrics_family(out, "decree_journal_batch_records", "histogram",
                   "Number of records that each sync of the journal made durable.");
    metrics_histogram(out, "decree_journal_batch_records", NULL, &journal->batch_records, 1);
    metrics_single(out, "decree_journal_direct_batches_total", "counter",
                   "Number of batches that became durable without the journal's thread.",
                   journal->direct_batches);
    metrics_single(out, "decree_journal_bytes", "gauge", "Current size of the journal.",
                   journal->journal_bytes);
    metrics_single(out, "decree_journal_replay_bytes", "gauge",
                   "Current size of the part of the journal that a restart would read.",
                   journal->replay_bytes);
    metrics_single(out, "decree_checkpoint_bytes", "gauge", "Size of the latest checkpoint.",
                   journal->checkpoint_bytes);
}

/* ---- peers ---- */

/* The metrics of another member. The labels name that member by the id that clients see. */
struct peer {
    char to[METRICS_LABELS_BYTES], from[METRICS_LABELS_BYTES], both[METRICS_LABELS_BYTES];
    const struct peer_traffic *traffic;
    const struct histogram *round_trips;
    uint64_t breaks;
};

static size_t list_peers(const struct host_metrics *node, uint64_t member_id,
                         const uint64_t *breaks, struct peer *ret_peers)
{
    size_t count = 0;

    for (size_t i = 0; i < node->member_count; i++) {
        uint64_t id = node->public_ids[i];
        struct peer *peer = &ret_peers[count];

        if (id == member_id)
            continue;
        (void)snprintf(peer->to, sizeof(peer->to), "To=\"%" PRIx64 "\"", id);
        (void)snprintf(peer->from, sizeof(peer->from), "From=\"%" PRIx64 "\"", id);
        (void)snprintf(peer->both, sizeof(peer->both),
                       "Local=\"%" PRIx64 "\",Remote=\"%" PRIx64 "\"", member_id, id);
        peer->traffic = &node->traffic[i];
        peer->round_trips = &node->round_trips[i];
        peer->breaks = breaks != NULL ? breaks[i] : 0;
        count++;
    }
    return count;
}

static void put_peers(const struct peer *peers, size_t count, bool has_breaks,
                      struct byte_buffer *out)
{
    metrics_family(out, "etcd_network_active_peers", "gauge",
                   "1 if this member is connected to the peer, otherwise 0.");
    for (size_t i = 0; i < count; i++)
        metrics_number(out, "etcd_network_active_peers", peers[i].both,
                       peers[i].traffic->connected);
    metrics_family(out, "etcd_network_disconnected_peers_total", "counter",
                   "Total number of times that the link to the peer ended or fell silent.");
    for (size_t i = 0; i < count && has_breaks; i++)
        metrics_number(out, "etcd_network_disconnected_peers_total", peers[i].both,
                       peers[i].breaks);
    metrics_family(out, "decree_peer_plaintext", "gauge",
                   "1 if this member has a connection without TLS to the peer, otherwise 0.");
    for (size_t i = 0; i < count; i++)
        metrics_number(out, "decree_peer_plaintext", peers[i].to, peers[i].traffic->is_plain);
    metrics_family(out, "etcd_network_peer_sent_bytes_total", "counter",
                   "Total number of bytes sent to the peer.");
    for (size_t i = 0; i < count; i++)
        metrics_number(out, "etcd_network_peer_sent_bytes_total", peers[i].to,
                       peers[i].traffic->bytes_sent);
    metrics_family(out, "etcd_network_peer_received_bytes_total", "counter",
                   "Total number of bytes received from the peer.");
    for (size_t i = 0; i < count; i++)
        metrics_number(out, "etcd_network_peer_received_bytes_total", peers[i].from,
                       peers[i].traffic->bytes_received);
    metrics_family(
        out, "etcd_network_peer_sent_failures_total", "counter",
        "Total number of messages, or packets of messages, that could not be sent to the peer.");
    for (size_t i = 0; i < count; i++)
        metrics_number(out, "etcd_network_peer_sent_failures_total", peers[i].to,
                       peers[i].traffic->dropped);
    metrics_family(out, "etcd_network_peer_round_trip_time_seconds", "histogram",
                   "Round-trip times of heartbeats to the peer.");
    for (size_t i = 0; i < count; i++)
        metrics_histogram(out, "etcd_network_peer_round_trip_time_seconds", peers[i].to,
                          peers[i].round_trips, NS_PER_SECOND);
}

void metrics_node_put(const struct host_metrics *node, uint64_t member_id, const uint64_t *breaks,
                      struct byte_buffer *out)
{
    struct peer *peers = calloc(DECREE_MEMBERS_MAX, sizeof(*peers));

    out->failed |= peers == NULL;
    if (peers == NULL)
        return;
    put_plain(node, out);
    put_messages(node, out);
    put_write_reasons(node, out);
    metrics_family(out, "decree_turn_seconds", "histogram",
                   "Durations of the event loop's turns, without idle ones.");
    metrics_histogram(out, "decree_turn_seconds", NULL, &node->turn_ns, NS_PER_SECOND);
    if (node->has_journal)
        put_disk(&node->journal, out);
    put_peers(peers, list_peers(node, member_id, breaks, peers), breaks != NULL, out);
    free(peers);
}

/* ---- the members of the cluster, as this one sees them ---- */

static void put_known_peers(const struct roster *roster, uint64_t member_id,
                            struct byte_buffer *out)
{
    char labels[METRICS_LABELS_BYTES];

    metrics_family(out, "etcd_network_known_peers", "gauge",
                   "1 for each member of the cluster, this one included.");
    for (uint32_t i = 0; i < roster->count; i++) {
        if ((roster->members[i].flags & ROSTER_REMOVED) != 0)
            continue;
        (void)snprintf(labels, sizeof(labels), "Local=\"%" PRIx64 "\",Remote=\"%" PRIx64 "\"",
                       member_id, roster->members[i].public_id);
        metrics_number(out, "etcd_network_known_peers", labels, 1);
    }
}

/* Writes the cluster's id and its random identity. The id alone is not enough, because it is
 * derived from the founders' flags, so two clusters can share it. */
static void put_cluster_info(const struct roster *roster, struct byte_buffer *out)
{
    char labels[METRICS_LABELS_BYTES];

    metrics_family(out, "decree_cluster_info", "gauge",
                   "Id and random identity of the cluster in hexadecimal; identity 0 is unknown.");
    (void)snprintf(labels, sizeof(labels), "cluster_id=\"%" PRIx64 "\",identity=\"%" PRIx64 "\"",
                   roster->public_id, roster->identity);
    metrics_number(out, "decree_cluster_info", labels, 1);
}

void metrics_roster_put(const struct roster *roster, uint64_t member_id, uint32_t emptied,
                        struct byte_buffer *out)
{
    put_cluster_info(roster, out);
    put_known_peers(roster, member_id, out);
    metrics_single(out, "decree_voters", "gauge",
                   "Current number of members that count in quorums.",
                   membership_size(roster_set(roster, ROSTER_VOTER)));
    metrics_single(out, "decree_members_changing", "gauge",
                   "1 while a change of members is not complete, otherwise 0.",
                   !roster_is_at_rest(roster));
    metrics_single(
        out, "decree_members_emptied", "gauge",
        "Current number of members that have lost their data folder and must be replaced.",
        emptied);
}

void metrics_condition_put(struct metrics_condition condition, struct byte_buffer *out)
{
    metrics_family(out, "decree_version", "gauge",
                   "Release of decree that this member runs: the label version.");
    metrics_number(out, "decree_version", "version=\"" DECREE_VERSION_STRING "\"", 1);
    metrics_single(out, "etcd_server_has_leader", "gauge",
                   "1 if this member knows a leader, otherwise 0.", condition.has_leader);
    metrics_single(out, "etcd_server_is_leader", "gauge",
                   "1 if this member is the leader, otherwise 0.", condition.leads);
    metrics_single(
        out, "decree_trouble", "gauge",
        "1 if this member has a problem, otherwise 0. `decree status` shows the problem.",
        condition.has_trouble);
}

/* ---- the page of a node of the library ---- */

static void put_host(const struct host *host, struct host_metrics *node, struct byte_buffer *out)
{
    const struct roster *roster = host_roster(host);
    const struct roster_member *self = roster_find(roster, host_self(host));
    uint64_t member_id = self != nullptr ? self->public_id : 0;
    const struct decree_status *status = &node->status;
    uint32_t emptied = 0;

    host_metrics(host, node);
    for (uint32_t i = 0; i < roster->count; i++)
        emptied += host_progress(host, roster->members[i].id).emptied;
    metrics_condition_put((struct metrics_condition){.has_leader = status->leader == host_self(host)
                                                                       ? status->leading
                                                                       : status->leader != 0,
                                                     .leads = status->leading,
                                                     .has_trouble = host_trouble(host) != nullptr},
                          out);
    metrics_family(
        out, "decree_clock_error_seconds", "gauge",
        "Only in the library: how far this member's clock is ahead of the cluster's time; 0 if that is unknown or unused.");
    metrics_real(out, "decree_clock_error_seconds", nullptr, (double)node->clock_error_ms / 1000);
    metrics_roster_put(roster, member_id, emptied, out);
    metrics_node_put(node, member_id, nullptr, out);
}

/* The program's locale may write numbers with a comma. */
void metrics_host_put(const struct host *host, struct byte_buffer *out)
{
    struct host_metrics *node = malloc(sizeof(*node));
    locale_t plain = newlocale(LC_ALL_MASK, "C", (locale_t)0);

    out->failed |= node == nullptr || plain == (locale_t)0;
    if (!out->failed) {
        locale_t own = uselocale(plain);

        put_host(host, node, out);
        (void)uselocale(own);
    }
    if (plain != (locale_t)0)
        freelocale(plain);
    free(node);
}
