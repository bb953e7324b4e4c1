/* SPDX-License-Identifier: MIT */
/* host_callers.c -- listens at the port of a sole founder before it begins, and notes who greets it.
 *
 * The callers may know the member under any id, and their cluster may have any wire id: the member may
 * have been replaced, or its cluster recovered from a larger one. So the port takes all greetings, and
 * nothing is sent. A greeting only gives an address at which to ask; start_hear_caller() judges the answer.
 */
#include "first_contact.h"
#include "host_inside.h"
#include "messages.h"
#include "peer_network.h"

/* A peer that has lost its connection calls again within PEER_REDIAL_MS_MAX. */
#define CALL_MS (PEER_REDIAL_MS_MAX + 100u)
/* A peer that has called greets once in an election timeout. */
#define GREETING_ELECTIONS 2u
#define LOOK_MS 20u

struct hearing {
    struct host_start *start;
    struct transport *transport;
    uint64_t began_ms;
};

static void hearing_on_message(void *context, const struct peer_message *message)
{
    struct host_start *start = ((struct hearing *)context)->start;
    const struct decree_value *note = message->protocol == PEER_MEMBER
                                          ? message->u.member->value
                                          : first_contact_value(message);
    struct greeting greeting;

    if (note == nullptr || start->caller_count == DECREE_MEMBERS_MAX ||
        !greeting_decode(note, &greeting, &start->answer) || greeting.contact.port == 0)
        return;
    start->callers[start->caller_count++] = greeting.contact;
}

static void hearing_on_unreachable(void *, decree_node_id) {}

static void hearing_on_closed(void *) {}

static struct decree_value *hearing_give_no_roster(void *)
{
    return nullptr;
}

static void hearing_look(uv_timer_t *timer)
{
    struct hearing *hearing = timer->data;
    uint64_t passed_ms = uv_now(timer->loop) - hearing->began_ms, limit_ms = CALL_MS;
    struct peer_links_counters counters;

    peer_links_counters(hearing->transport, &counters);
    if (counters.accepted + counters.rejected > 0 && hearing->start->caller_count == 0)
        limit_ms += (uint64_t)GREETING_ELECTIONS * hearing->start->options.election_ms;
    if (passed_ms < limit_ms)
        return;
    hearing->transport->ops->close(hearing->transport, hearing_on_closed, nullptr);
    uv_close((uv_handle_t *)timer, nullptr);
}

/* If the port cannot be opened, the start reports that later, or waits for its name. */
void host_hear_callers(struct host_start *start)
{
    const struct host_options *options = &start->options;
    const struct cluster_member *own = &options->cluster.members[0];
    const struct value_source no_roster = {.value = hearing_give_no_roster};
    const struct peer_network_config config = {
        .network = options->network,
        .self = ROSTER_SEATS, /* No member has this id. */
        .hears_all = true,
        .listen_host = options->listen_host != nullptr ? options->listen_host : own->host,
        .listen_port = options->listen_host != nullptr ? options->listen_port : own->port,
        .more_listen = options->more_listen,
        .more_listen_count = options->more_listen_count,
        .roster = &no_roster,
        .tls = options->tls};
    struct hearing hearing = {.start = start};
    const struct transport_sink sink = {&hearing, hearing_on_message, hearing_on_unreachable};
    char ignored[SENTENCE_BYTES];
    uv_timer_t timer;
    uv_loop_t loop;

    /* Nobody can know a port that the system has yet to pick. */
    if (config.listen_port == 0 || uv_loop_init(&loop) != 0)
        return;
    if (peer_network_open(&hearing.transport, &loop, &config, &sink, ignored) == 0) {
        uv_update_time(&loop);
        hearing.began_ms = uv_now(&loop);
        (void)uv_timer_init(&loop, &timer);
        timer.data = &hearing;
        (void)uv_timer_start(&timer, hearing_look, LOOK_MS, LOOK_MS);
    }
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    (void)uv_loop_close(&loop);
}
