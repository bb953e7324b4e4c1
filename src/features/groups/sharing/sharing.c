/* SPDX-License-Identifier: MIT */
/* sharing.c -- moves data between the groups and the shared journal and transport. */
#include "sharing.h"

#include "group.h"
#include "group_journal.h"

void sharing_begin_log(struct sharing *sharing, decree_lsn lsn)
{
    static const struct shared_log_hooks hooks = {group_journal_sync, group_journal_on_news};

    assert(sharing->links.local_groups.count == 0 && sharing->log.appended == 0);
    shared_log_init(&sharing->log, &sharing->limits.log, &hooks, lsn);
}

void sharing_init(struct sharing *sharing, const char *name, uint64_t run)
{
    shared_links_init(&sharing->links, &sharing->limits.links, group_on_mail, name, run);
    waking_line_init(&sharing->line, sharing->limits.waking_places);
}

void sharing_release(struct sharing *sharing)
{
    shared_log_release(&sharing->log);
    shared_links_release(&sharing->links);
}

/* ---- the shared journal ---- */

static void sharing_on_persisted(void *context, decree_lsn lsn)
{
    struct sharing *sharing = context;

    sharing_lock(sharing);
    shared_log_on_persisted(&sharing->log, lsn);
    sharing_unlock(sharing);
}

static void sharing_on_trouble(void *context, int system_errno, const char *what)
{
    struct sharing *sharing = context;

    (void)what; /* The journal has already logged the error. */
    sharing_lock(sharing);
    sharing->is_stuck = system_errno != 0;
    sharing->executor->on_trouble(sharing);
    sharing_unlock(sharing);
}

static void sharing_on_checkpointed(void *context, uint64_t bytes, int error, const char *what)
{
    struct sharing *sharing = context;
    decree_lsn lsn = sharing->cut_lsn;

    (void)bytes, (void)what;
    sharing->cut_lsn = 0;
    sharing->is_cutting = lsn != 0 && error == 0;
    if (sharing->is_cutting)
        sharing->journal->ops->finish_checkpoint(sharing->journal, lsn, 0);
}

struct journal_sink sharing_journal_sink(struct sharing *sharing)
{
    return (struct journal_sink){.context = sharing,
                                 .persisted = sharing_on_persisted,
                                 .trouble = sharing_on_trouble,
                                 .checkpointed = sharing_on_checkpointed};
}

/* Cuts off the shared journal's records before lsn. A journal discards records only after a
 * checkpoint, so this writes one. There is no state to save, so the checkpoint holds a single
 * byte. It serves only to say where the next start begins to read. */
static void sharing_write_cut(struct sharing *sharing, decree_lsn lsn)
{
    struct decree_value *piece = decree_value_copy("", 1);

    sharing->is_cutting = piece != NULL;
    if (piece == NULL)
        return;
    sharing->cut_lsn = lsn;
    sharing->journal->ops->write_checkpoint(sharing->journal, piece, true);
    decree_value_unref(piece);
}

void sharing_flush_journal(struct sharing *sharing)
{
    struct decree_record record = {.type = DECREE_RECORD_FOREIGN};
    struct journal *journal = sharing->journal;
    decree_lsn sync_lsn = 0, cut_lsn = 0;
    bool begins_cut;

    journal->ops->permit_checkpoints(journal);
    begins_cut = !sharing->is_cutting && journal->ops->wants_checkpoint(journal, false);
    sharing->is_cutting = sharing->is_cutting || begins_cut;
    sharing_lock(sharing);
    if (sharing->failure.code == 0) {
        if (begins_cut)
            shared_log_begin_cut(&sharing->log);
        record.pvalue.command.value = shared_log_take(&sharing->log, &sync_lsn);
        cut_lsn = shared_log_take_cut(&sharing->log);
    }
    sharing_unlock(sharing);
    journal->ops->append(journal, &record, record.pvalue.command.value != NULL, sync_lsn);
    decree_value_unref(record.pvalue.command.value);
    journal_port_flush(journal);
    if (cut_lsn != 0)
        sharing_write_cut(sharing, cut_lsn);
}

/* ---- the transport ---- */

/* Schedules housekeeping_work() if it has something to do. The caller holds the lock. If that
 * function has failed to save the record of which disk each process has (disk_notes.h), a timer
 * starts the retry, so the retry is not scheduled here. */
static void sharing_wake_housekeeping_if_due(struct sharing *sharing)
{
    const struct shared_links *links = &sharing->links;
    bool is_due = links->inquiries.size > 0 ||
                  (links->notes.may_have_lost_disk && !sharing->has_logged_lost_disk) ||
                  (links->notes.changes > links->notes.kept_changes &&
                   sharing->notes_again_ns == 0);

    for (uint32_t i = 0; i < links->neighbour_count && !is_due; i++)
        is_due = links->neighbours[i]->is_owed_census;
    if (is_due)
        sharing->executor->wake_housekeeping(sharing);
}

void sharing_tick(struct sharing *sharing, uint64_t now_ns)
{
    bool is_well = !sharing->is_stuck && !sharing->is_closing && sharing->failure.code == 0;

    lead_spread_tick(&sharing->spread, &sharing->links, is_well, now_ns);
    shared_links_tick(&sharing->links, now_ns);
    sharing_wake_housekeeping_if_due(sharing);
}

void sharing_on_link_failure(void *context, decree_node_id peer)
{
    struct sharing *sharing = context;

    sharing_lock(sharing);
    shared_links_on_link_failure(&sharing->links, peer);
    sharing_unlock(sharing);
}

static void sharing_on_message(void *context, const struct peer_message *message)
{
    struct sharing *sharing = context;
    uint64_t now_ns = sharing->executor->now_ns(sharing);

    sharing_lock(sharing);
    shared_links_receive(&sharing->links, message, now_ns);
    sharing_wake_housekeeping_if_due(sharing);
    sharing_unlock(sharing);
}

static void sharing_on_unreachable(void *context, decree_node_id peer)
{
    struct sharing *sharing = context;

    sharing_lock(sharing);
    shared_links_on_refused(&sharing->links, peer);
    sharing_unlock(sharing);
}

struct transport_sink sharing_transport_sink(struct sharing *sharing)
{
    return (struct transport_sink){sharing, sharing_on_message, sharing_on_unreachable};
}

static void sharing_send(struct sharing *sharing, struct transport *transport, decree_node_id to,
                         struct bundle *bundle)
{
    struct member_message typed = bundle_seal(bundle, sharing->links.self, to);
    struct peer_message message = {.protocol = PEER_MEMBER, .u.member = &typed};

    transport->ops->send(transport, &message);
    decree_value_unref(&bundle->value);
}

/* This releases the lock while it sends. The entries of links->neighbours, the other processes,
 * cannot vanish meanwhile, because only the calling thread ever removes them. */
void sharing_flush_links(struct sharing *sharing, struct transport *transport)
{
    struct shared_links *links = &sharing->links;
    struct bundle *bundle;
    bool has_sent = false;

    sharing_lock(sharing);
    for (uint32_t i = 0; i < links->neighbour_count; i++) {
        struct neighbour *neighbour = links->neighbours[i];

        while (neighbour->is_linked && (bundle = neighbour_next(links, neighbour)) != NULL) {
            sharing_unlock(sharing);
            sharing_send(sharing, transport, neighbour->id, bundle);
            has_sent = true;
            sharing_lock(sharing);
        }
    }
    sharing_unlock(sharing);
    if (has_sent)
        transport->ops->flush(transport);
}
