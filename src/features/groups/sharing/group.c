/* SPDX-License-Identifier: MIT */
/* group.c -- see group.h. */
#include "group.h"

#include <inttypes.h>

#include "arithmetic.h"
#include "ballot.h"
#include "engine_clock.h"
#include "engine_founding.h"
#include "engine_members.h"
#include "engine_rest.h"
#include "give_way.h"
#include "group_journal.h"
#include "solo_transport.h"

#define MAIL_KEPT_BYTES (64u << 10)
/* A group that cannot wake for lack of memory tries again after this time. */
#define RISE_AGAIN_NS UINT64_C(10000000)
#define FRAME_TYPE_AT 3u
/* Only a few groups may be waking at a time (waking_line.h). A group that has not settled after this
 * many election timeouts no longer counts as waking, so that another group can wake. */
#define PLACE_ELECTIONS 3u

/* A founder may have to wait for its peers' permission to take part (founding.h). It logs a warning
 * once it has asked them this many times in vain. The number cannot be higher, because the group
 * falls asleep after its next inquiry. */
#define QUIET_INQUIRIES 2u

static const struct shared_links_limits *group_limits(const struct group *group)
{
    return &group->sharing->limits.links;
}

static void group_unlock_to_send(struct group *group)
{
    group->sharing->executor->wake_centre(group->sharing);
    sharing_unlock(group->sharing);
}

/* ---- sending ---- */

static bool message_is_pulse(const struct peer_message *message)
{
    if (message->protocol == PEER_MEMBER)
        return member_message_is_note(message->u.member) || peer_message_is(message, MEMBER_CLOCK);
    return message->protocol == PEER_PAXOS && (message->u.paxos->type == DECREE_HEARTBEAT ||
                                               message->u.paxos->type == DECREE_HEARTBEAT_ACK);
}

/* Returns true if the message is the same p2a (accept request) as `last`. A leader sends the
 * same p2a to each member, so one encoded frame serves them all. Comparing the pointers to the
 * pvalues is enough, because the pvalues cannot change before the flush. */
static bool message_repeats_p2a(const struct peer_message *message,
                                const struct decree_message *last, struct stamp last_stamp)
{
    const struct decree_message *next = message->protocol == PEER_PAXOS ? message->u.paxos : NULL;

    return next != NULL && next->type == DECREE_P2A && last->type == DECREE_P2A &&
           next->pvalues == last->pvalues && next->pvalue_count == last->pvalue_count &&
           ballot_equal(next->ballot, last->ballot) && next->slot == last->slot &&
           next->last == last->last && next->decided == last->decided &&
           next->round == last->round && next->age_ns == last->age_ns &&
           next->count == last->count && message->extra.stamp.lsn == last_stamp.lsn &&
           message->extra.stamp.run == last_stamp.run;
}

static void group_drop_frame(struct group *group)
{
    frame_free(group->frame);
    group->frame = NULL;
}

/* Encodes the message as a frame, and cuts the frame's header down to one byte: its type. The
 * rest of the header is not needed in a bundle, which has a checksum of its own. */
static const struct frame *group_encode(struct group *group, const struct peer_message *message)
{
    struct frame *frame;
    uint8_t *header;

    if (group->frame != NULL && message_repeats_p2a(message, &group->framed, group->framed_stamp))
        return group->frame;
    group_drop_frame(group);
    group->encoder.omits_checksum = true;
    if (encoder_encode(&group->encoder, message, &frame) != 0)
        return NULL;
    header = frame->pieces[0].iov_base;
    header[FRAME_HEADER_BYTES - 1] = header[FRAME_TYPE_AT];
    frame->pieces[0].iov_base = header + FRAME_HEADER_BYTES - 1;
    frame->pieces[0].iov_len -= FRAME_HEADER_BYTES - 1;
    group->framed = message->protocol == PEER_PAXOS ? *message->u.paxos
                                                    : (struct decree_message){0};
    group->framed_stamp = message->extra.stamp;
    return group->frame = frame;
}

static bool group_admits(const struct group *group, const struct route *route,
                         const struct peer_message *message)
{
    return founding_admits(group->founding, route) || peer_message_is_greeting(message);
}

static void group_send(struct transport *transport, const struct peer_message *message)
{
    struct group *group = (struct group *)transport;
    struct route *route = local_group_route(&group->local, peer_message_to(message));
    const struct frame *frame;

    if (route == NULL || !group_admits(group, route, message) ||
        (frame = group_encode(group, message)) == NULL)
        return;
    group_lead_on_send(&group->lead, group->sharing, group->engine, message);
    sharing_lock(group->sharing);
    shared_links_post(
        &group->sharing->links, route,
        &(struct posting){.kind = message_is_pulse(message) ? SECTION_PULSE : SECTION_MESSAGE,
                          .is_urgent = peer_message_is_urgent(message),
                          .is_again = peer_message_is_again(message),
                          .pieces = frame->pieces,
                          .piece_count = frame->piece_count,
                          .size = frame->size - (FRAME_HEADER_BYTES - 1)});
    group_unlock_to_send(group);
}

/* Implements the transport's flush, but only frees the last frame. The links are flushed by
 * sharing_flush_links(), for all groups at once. */
static void group_flush(struct transport *transport)
{
    group_drop_frame((struct group *)transport);
}

static void group_tell_all(struct group *group, enum section_kind kind, struct iovec body)
{
    struct posting posting = {
        .kind = kind, .is_urgent = true, .pieces = &body, .piece_count = 1, .size = body.iov_len};

    sharing_lock(group->sharing);
    for (struct route *route = group->local.routes; route != NULL; route = route->next)
        shared_links_post(&group->sharing->links, route, &posting);
    group_unlock_to_send(group);
}

static void group_tell_sleep(struct group *group, const struct sleep_notice *notice)
{
    uint8_t body[3 * VARINT_BYTES_MAX];
    struct writer writer;

    writer_init(&writer, body, sizeof(body));
    write_varint(&writer, notice->ballot.round);
    write_varint(&writer, notice->ballot.node);
    write_varint(&writer, notice->applied);
    group_tell_all(group, SECTION_SLEEP, (struct iovec){body, (size_t)(writer.at - body)});
}

/* ---- the mail ---- */

void group_on_mail(struct local_group *local)
{
    struct group *group = list_owner(local, struct group, local);

    group->sharing->executor->wake_group(group->sharing, group);
}

static struct reader group_mail(const struct group *group)
{
    struct reader mail = {.failed = true};

    if (group->mail.size > 0)
        reader_init(&mail, group->mail.data, group->mail.size);
    return mail;
}

/* Returns true if the route's peer was reported as gone, and is not back yet. `news` selects
 * which kinds of reports count: ROUTE_SILENT, ROUTE_REFUSED or ROUTE_ABSENT. */
static bool route_has_gone(const struct route *route, unsigned news)
{
    return (route->taken_news & news & (route->is_up ? 0u : ROUTE_SILENT | ROUTE_REFUSED)) != 0 ||
           ((route->taken_news & news & ROUTE_ABSENT) != 0 && route->is_absent);
}

static void group_take_news(struct group *group)
{
    const struct transport_sink *sink = engine_transport_sink(group->engine);

    if (!group->has_news)
        return;
    group->has_news = false;
    group->sleep.check_ns = 0;
    group->inquiry_ns = 0;
    for (struct route *route = group->local.routes; route != NULL; route = route->next) {
        if (route_has_gone(route, ROUTE_REFUSED | ROUTE_ABSENT))
            sink->on_unreachable(sink->context, route->member);
        route->taken_news = 0;
    }
}

/* Wakes the group if it sleeps, and tells its engine what has changed about its peers. */
static void group_wake(struct group *group, uint64_t now_ns)
{
    bool after_silence = false;

    if (group->sleep.is_asleep) {
        for (const struct route *route = group->local.routes; route != NULL; route = route->next)
            after_silence = after_silence || route_has_gone(route, ROUTE_SILENT);
        sleep_end(&group->sleep, group->engine, group_limits(group), now_ns, after_silence);
        group_tell_all(group, SECTION_WAKE, (struct iovec){NULL, 0});
        sharing_lock(group->sharing);
        waking_line_step_out(&group->ticket);
        if (group->ticket.has_place)
            group->place_ends_ns = engine_own_ns(group->engine) +
                                   PLACE_ELECTIONS * group_limits(group)->election_ns;
        sharing_unlock(group->sharing);
    }
    group_take_news(group);
}

/* Asks for permission to wake (waking_line.h), and returns true if the group has it. A group that
 * has lost its leader comes before the others. */
static bool group_ask_for_place(struct group *group)
{
    struct decree_status status;
    const struct route *leader;
    bool has_place;

    engine_status(group->engine, &status);
    leader = local_group_route(&group->local, status.leader);
    sharing_lock(group->sharing);
    has_place = waking_line_ask(&group->sharing->line, &group->ticket,
                                leader != NULL && (!leader->is_up || leader->is_absent));
    sharing_unlock(group->sharing);
    return has_place;
}

static void group_leave_line(struct group *group)
{
    struct waking_ticket *next;

    sharing_lock(group->sharing);
    next = waking_line_leave(&group->sharing->line, &group->ticket);
    if (next != NULL)
        group->sharing->executor->wake_group(group->sharing,
                                             list_owner(next, struct group, ticket));
    sharing_unlock(group->sharing);
    group->place_ends_ns = 0;
}

static void group_judge_founding(struct group *group)
{
    for (struct route *route = group->local.routes; route != NULL; route = route->next)
        route->has_cleared = route->has_cleared ||
                             engine_progress(group->engine, route->member).heard;
    group->founding = founding_judge(&group->local, engine_roster(group->engine));
}

static const char *group_name_of(const struct group *group, decree_node_id id)
{
    const struct roster_member *member = roster_find(engine_roster(group->engine), id);

    return member != NULL ? member->contact.name : "?";
}

static void group_check_rival(struct group *group, decree_node_id peer)
{
    if (group->knows_rival || !engine_is_rival(group->engine, peer))
        return;
    group->knows_rival = true;
    log_error(
        group->logger, "group_founded_twice",
        "peer=%s reason=\"a founder has lost its data, and has founded the group again; this "
        "member and the peer have different histories, and each may have acknowledged "
        "commands\" hint=\"the two never merge. Copy the data directories, choose one history, "
        "and remove the group at the members of the other. If a quorum remains, replace those "
        "members; otherwise call decree_group_recover() at one that remains, and add them\"",
        group_name_of(group, peer));
}

static void group_take_message(struct group *group, const struct section *section)
{
    const struct transport_sink *sink = engine_transport_sink(group->engine);
    struct frame_header header = {.payload_size = (uint32_t)section->size - 1};
    struct peer_message message;
    struct peer_letter decoded;

    if (section->size == 0 || section->from == 0 || section->from == section->to)
        return;
    header.type = section->body[0];
    if (decoder_decode(&group->decoder, &header, section->body + 1, NULL, section->from,
                       section->to, &decoded) != 0)
        return;
    message = peer_letter_message(&decoded);
    if (group_admits(group, local_group_route(&group->local, section->from), &message))
        sink->message(sink->context, &message);
    if (peer_message_is_greeting(&message))
        group_check_rival(group, section->from);
    decoder_drop(&group->decoder, &decoded);
    if (group->founding.is_unproved)
        group_judge_founding(group);
}

/* Handles a peer that has another life (generation) of this group; see group_folders.h. If this
 * member has not taken part in any life yet, it may switch to the peer's. Otherwise it logs a
 * warning. */
static void group_meet_life(struct group *group, uint64_t life, uint64_t now_ns)
{
    if ((life > group->local.life || group->takes_any_life) && engine_is_untouched(group->engine) &&
        group->keep_life(group, life)) {
        sharing_lock(group->sharing);
        group->local.life = life;
        sharing_unlock(group->sharing);
        group->sleep.has_announced = false;
        group_wake(group, now_ns);
    } else if (!group->knows_other_life) {
        group->knows_other_life = true;
        log_warn(
            group->logger, "group_life_differs",
            "life=%" PRIu64 " peer_life=%" PRIu64 " reason=\"the group was removed and made again "
            "%s, so the two ignore each other\" hint=\"%s\"",
            group->local.life, life, life > group->local.life ? "at a peer" : "here",
            life > group->local.life
                ? "to keep its data, replace that peer; to give them up, remove the group here too"
                : "to keep its data, replace this member; to give them up, remove the group at the peers too");
    }
}

static void group_take_absent(struct group *group, struct route *route,
                              const struct section *section, uint64_t now_ns)
{
    struct reader body;
    uint64_t life;

    if (route == NULL)
        return;
    if (!route->is_absent) {
        route->is_absent = true;
        route->taken_news |= ROUTE_ABSENT;
        group->has_news = true;
    }
    reader_init(&body, section->body, section->size);
    life = read_varint(&body);
    if (life != 0 && life <= INT64_MAX && life - 1 != group->local.life)
        group_meet_life(group, life - 1, now_ns);
}

static void group_take_sleep(struct group *group, const struct section *section)
{
    struct sleep_notice *told = &group->sleep.told;
    struct reader body;

    reader_init(&body, section->body, section->size);
    told->ballot.round = read_varint(&body);
    told->ballot.node = (decree_node_id)read_varint(&body);
    told->applied = read_varint(&body);
    group->sleep.is_told = !body.failed;
}

static void group_answer(struct group *group, decree_node_id sender)
{
    struct decree_value *roster = roster_encode(engine_roster(group->engine));
    struct iovec body;

    if (roster == NULL)
        return;
    body = (struct iovec){(void *)(uintptr_t)roster->data, roster->size};
    sharing_lock(group->sharing);
    shared_links_answer(&group->sharing->links, &group->local, sender,
                        &(struct posting){SECTION_ROSTER, true, false, &body, 1, roster->size});
    group_unlock_to_send(group);
    decree_value_unref(roster);
}

/* ---- inquiries; see housekeeping.h ---- */

static void group_inquire(struct group *group)
{
    struct shared_links *links = &group->sharing->links;
    struct inquiry inquiry = {links->run, engine_roster(group->engine)->epoch, links->address, ""};
    uint8_t body[INQUIRY_BYTES_MAX];
    struct iovec piece = {body, 0};

    assert(strlen(group->name) < sizeof(inquiry.name));
    memcpy(inquiry.name, group->name, strlen(group->name) + 1);
    piece.iov_len = inquiry_encode(&inquiry, body);
    sharing_lock(group->sharing);
    for (struct route *route = group->local.routes; route != NULL; route = route->next)
        if (!engine_progress(group->engine, route->member).heard)
            shared_links_post(
                links, route,
                &(struct posting){SECTION_INQUIRY, true, false, &piece, 1, piece.iov_len});
    group_unlock_to_send(group);
}

static void group_inquire_if_due(struct group *group, uint64_t now_ns)
{
    struct decree_status status;

    if (now_ns < group->inquiry_ns)
        return;
    group->inquiry_ns = now_ns + group_limits(group)->election_ns / 3;
    engine_status(group->engine, &status);
    if (status.leader == 0)
        group_inquire(group);
    if (group->founding.waits_for != 0 && group->inquiries++ == QUIET_INQUIRIES)
        log_warn(
            group->logger, "group_waits",
            "peer=%s reason=\"%s\" hint=\"start the peer, and open the group there\"",
            group_name_of(group, group->founding.waits_for),
            group->local.may_have_lost_disk
                ? "this process may have had the group on an earlier disk, and only the peer can know"
                : "this process has never met that founder, which may have the group already");
}

static void group_take_roster(struct group *group, const struct reply *reply, uint64_t now_ns)
{
    struct roster *roster = malloc(sizeof(*roster));

    if (roster != NULL && roster_decode(reply->roster, reply->roster_size, roster)) {
        group_wake(group, now_ns);
        engine_learn_roster(group->engine, roster);
    }
    free(roster);
}

/* Handles a peer's reply to an inquiry, which says what the peer's disk has of this group
 * (housekeeping.h).
 *
 * A founder that may have lost its disk must not found the group anew while a peer has votes from
 * before the loss (founding.h). A peer that lacks this generation (`life`) of the group has no such
 * votes, so the founder need not wait for it. The exception is a reply with a later list of
 * members, which says where the group has moved.
 *
 * A new list of members or a new generation is handled last, because it changes the routes. */
static void group_take_reply(struct group *group, struct route *route,
                             const struct section *section, uint64_t now_ns)
{
    uint64_t life = group->local.life;
    struct reply reply;

    if (route == NULL || !reply_decode(section, &reply) || reply.run != group->sharing->links.run)
        return;
    if ((reply.holding != HOLDING_GROUP || reply.life < life) && reply.roster_size == 0) {
        route->has_cleared = true;
        if (group->founding.waits_for != 0)
            group_wake(group, now_ns);
    }
    if (reply.roster_size > 0 && reply.life == life) {
        group_take_roster(group, &reply, now_ns);
    } else if (reply.holding == HOLDING_GROUP && reply.life > life) {
        group_meet_life(group, reply.life, now_ns);
    } else if (reply.holding == HOLDING_REMOVED && reply.life >= life && !group->knows_removal) {
        group->knows_removal = true;
        log_warn(
            group->logger, "group_removed_at_peer",
            "peer=%s hint=\"if the group has ended, remove it here too; otherwise replace that "
            "member\"",
            group_name_of(group, section->from));
    }
    group_judge_founding(group);
}

/* ---- sections ---- */

/* Handles one section of a bundle. The group's generation (`life`) is checked again, because it may
 * have changed since the section arrived. */
static void group_take_section(struct group *group, decree_node_id sender,
                               const struct section *section, uint64_t now_ns)
{
    struct route *route = local_group_route(&group->local, section->from);
    bool is_expected = route != NULL && !route->is_absent;

    if (section->kind == SECTION_ASK)
        group_answer(group, sender);
    if (section->kind == SECTION_REPLY && section->life == group->local.life)
        group_take_reply(group, route, section, now_ns);
    if (section->kind > SECTION_ABSENT || section->life != group->local.life)
        return;
    if (section->kind == SECTION_ABSENT) {
        group_take_absent(group, route, section, now_ns);
        return;
    }
    if (section->kind == SECTION_PULSE && is_expected &&
        sleep_drops_pulse(&group->sleep, group_limits(group), now_ns))
        return;
    if (route != NULL)
        route->is_absent = false;
    group_wake(group, now_ns);
    if (section->kind == SECTION_SLEEP)
        group_take_sleep(group, section);
    else if (section->kind != SECTION_PULSE)
        group->sleep.is_told = false;
    if (section->kind == SECTION_MESSAGE || section->kind == SECTION_PULSE)
        group_take_message(group, section);
}

/* ---- turns ---- */

/* Reports failed links to the Paxos core. A failure matters only if the core was already waiting
 * for a decision. A sleeping group waits for none, so it is not told. */
static void group_report_link_failures(struct group *group)
{
    for (const struct route *route = group->local.routes; route != NULL; route = route->next)
        if (route->has_taken_link_failure && !group->sleep.is_asleep)
            paxos_on_link_failure(engine_log_core(group->engine), route->member);
}

bool group_begin_turn(struct group *group, uint64_t now_ns)
{
    struct section section;
    decree_node_id sender;
    bool is_stirred, has_namesake;
    decree_lsn durable;

    assert(group->has_entered && group->local.self != 0);
    if (group->sleep.is_asleep && !engine_rise(group->engine))
        return false;
    sharing_lock(group->sharing);
    group->has_news = local_group_take(&group->sharing->links, &group->local, &group->mail) ||
                      group->has_news;
    if (group->local.successor != 0)
        group->lead.successor = group->local.successor;
    group->local.successor = 0;
    is_stirred = group->is_stirred;
    group->is_stirred = false;
    has_namesake = group->local.has_namesake;
    durable = group->journal->share.durable;
    sharing_unlock(group->sharing);
    if (has_namesake && !group->knows_namesake)
        log_warn(group->logger, "group_settings_differ",
                 "reason=\"a peer has this group with other first members, or in another order, or "
                 "with another token or other quorums; the two ignore each other\" hint=\"remove "
                 "the group where it is wrong, and open it with the right cluster; a member that "
                 "was added needs members.join\"");
    group->knows_namesake = has_namesake;
    if (group->founding.is_unproved)
        group_judge_founding(group);
    group_report_link_failures(group);
    if (!group->sleep.is_asleep)
        sleep_set_clock(group->engine, group_limits(group), now_ns);
    group_journal_poll(group->journal, durable);
    if (!group->sleep.is_asleep || is_stirred || now_ns >= engine_alarm_at(group->engine) ||
        (group->sleep.since_ns != 0 && engine_due_at(group->engine) == 0))
        group_wake(group, now_ns);
    for (struct reader mail = group_mail(group); inbox_next(&mail, &sender, &section);)
        group_take_section(group, sender, &section, now_ns);
    byte_buffer_reset(&group->mail, MAIL_KEPT_BYTES);
    if (group->has_news && (!group->sleep.is_asleep || group_ask_for_place(group)))
        group_wake(group, now_ns);
    if (group->sleep.is_asleep)
        return false;
    group_lead_begin_turn(&group->lead, group->engine, &group->local);
    return true;
}

static void group_free_buffers(struct group *group)
{
    group_drop_frame(group);
    encoder_release(&group->encoder);
    encoder_init(&group->encoder, FRAME_BYTES_MAX_DEFAULT);
    decoder_release(&group->decoder);
    byte_buffer_release(&group->mail);
}

/* Ends the turn of a sleeping group, and returns the time of its next turn. The group normally has
 * no work left before its machine's next wake-up. If work is left, its engine has failed to wake, and the next turn comes soon to try
 * again. */
static uint64_t group_stay_asleep(struct group *group, uint64_t now_ns)
{
    bool has_work;

    engine_rest(group->engine);
    group_free_buffers(group);
    sharing_lock(group->sharing);
    has_work = group->is_stirred || group->local.has_news || group->local.inbox.size > 0 ||
               group->ticket.has_place;
    if (!has_work)
        byte_buffer_release(&group->local.inbox);
    sharing_unlock(group->sharing);
    return has_work ? now_ns + RISE_AGAIN_NS
                    : max_u64(engine_alarm_at(group->engine), now_ns + RISE_AGAIN_NS);
}

/* Asks the journal that all groups share to sync the group's records that are not durable yet. No
 * request waits for them, so they would otherwise stay unsynced, and keep the group awake, until
 * the group's own journal writes them. */
static void group_sync_the_rest(struct group *group)
{
    struct log_share *share = &group->journal->share;

    sharing_lock(group->sharing);
    if (share->durable < share->appended) {
        shared_log_append(&group->sharing->log, share, NULL, 0, true);
        group->sharing->executor->wake_centre(group->sharing);
    }
    sharing_unlock(group->sharing);
}

uint64_t group_end_turn(struct group *group, uint64_t now_ns, bool is_busy)
{
    struct sleep_notice notice;
    enum sleep_step step;

    if (group->sleep.is_asleep)
        return group_stay_asleep(group, now_ns);
    if (now_ns >= group->sleep.check_ns)
        group_sync_the_rest(group);
    group_inquire_if_due(group, now_ns);
    step = sleep_decide(&group->sleep, group->engine, &group->local, group_limits(group), now_ns,
                        is_busy, &notice);
    if (step == SLEEP_REFUSE || !group->sleep.has_announced)
        group_tell_all(group, SECTION_WAKE, (struct iovec){NULL, 0});
    group->sleep.has_announced = true;
    group_lead_end_turn(&group->lead, group->sharing, group->engine, &group->local,
                        step == SLEEP_LEAD || step == SLEEP_BEGIN, now_ns);
    if (step == SLEEP_LEAD)
        group_tell_sleep(group, &notice);
    if (group->place_ends_ns != 0 && (step == SLEEP_LEAD || step == SLEEP_BEGIN ||
                                      engine_own_ns(group->engine) >= group->place_ends_ns ||
                                      sleep_has_settled(group->engine, &group->local)))
        group_leave_line(group);
    if (step != SLEEP_LEAD && step != SLEEP_BEGIN)
        return engine_due_at(group->engine);
    sleep_begin(&group->sleep, group->engine, now_ns);
    return group_stay_asleep(group, now_ns);
}

/* ---- entering and leaving ---- */

static int group_enter_as(struct group *group, decree_node_id self, uint64_t wire_id, uint64_t life)
{
    static const struct transport_ops ops = {
        .send = group_send, .flush = group_flush, .close = solo_close};
    int error;

    assert(!group->has_entered);
    assert(group->local.key.hash == shared_links_key(group->name));
    group->transport.ops = &ops;
    encoder_init(&group->encoder, FRAME_BYTES_MAX_DEFAULT);
    sharing_lock(group->sharing);
    group->local = (struct local_group){
        .key = group->local.key, .wire_id = wire_id, .life = life, .self = self};
    waking_ticket_init(&group->ticket);
    error = shared_links_enter(&group->sharing->links, &group->local);
    group->has_entered = error == 0;
    sharing_unlock(group->sharing);
    return error;
}

int group_enter(struct group *group, struct engine *engine, struct group_journal *journal,
                decree_node_id self, uint64_t life)
{
    assert(self != 0);
    engine_found_first(engine);
    group->engine = engine;
    group->journal = journal;
    group->sleep = (struct group_sleep){.is_asleep = true};
    group->has_news = true;
    group->founding = (struct founding){.is_unproved = true};
    return group_enter_as(group, self, engine_roster(engine)->wire_id, life);
}

int group_enter_asking(struct group *group)
{
    return group_enter_as(group, 0, 0, 0);
}

void group_ask(struct group *group)
{
    group_tell_all(group, SECTION_ASK, (struct iovec){NULL, 0});
}

void group_take_answers(struct group *group,
                        void (*take)(void *context, const struct section *answer), void *context)
{
    struct section section;
    decree_node_id sender;

    sharing_lock(group->sharing);
    (void)local_group_take(&group->sharing->links, &group->local, &group->mail);
    sharing_unlock(group->sharing);
    for (struct reader mail = group_mail(group); inbox_next(&mail, &sender, &section);)
        take(context, &section);
    byte_buffer_release(&group->mail);
}

int group_route(struct group *group, const struct route_wish *wishes, uint32_t count)
{
    int error;

    sharing_lock(group->sharing);
    error = shared_links_route(&group->sharing->links, &group->local, wishes, count);
    group_unlock_to_send(group);
    return error;
}

/* Besides detaching the group from the links, this checks why its engine has ended. If the member
 * has lost its data, the process assumes that it may have lost its whole disk (disk_notes.h). The
 * disk's number does not show every loss, because an old copy of the disk has the same number. */
void group_leave(struct group *group)
{
    if (!group->has_entered)
        return;
    group_leave_line(group);
    sharing_lock(group->sharing);
    if (group->local.self != 0 && engine_fate(group->engine) == ENGINE_FATE_EMPTIED)
        shared_links_on_lost_disk(&group->sharing->links);
    shared_links_leave(&group->sharing->links, &group->local);
    group->has_entered = false;
    group_unlock_to_send(group);
    group_free_buffers(group);
}
