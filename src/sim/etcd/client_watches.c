/* SPDX-License-Identifier: MIT */
/* client_watches.c -- simulated clients that watch keys; see etcd_client.h.
 *
 * A watcher has several watches on one stream. It creates and cancels them, asks for progress,
 * stops reading for a while, and moves to other members. After a move it creates each watch
 * again, from the first revision that the watch lacks.
 *
 * Two watches are reserved for cases that random choices would seldom hit. One case is a watch
 * that starts right at the compacted revision. The other is a request that arrives while the
 * member is still sending a large revision.
 */
#include "etcd_client.h"

#include <inttypes.h>

#include "watch_hub.h"

#define WATCHES_FEW 4u
/* Some watchers have this many watches, so that the server's first table of ids must grow. */
#define WATCHES_MANY 10u
/* Two watches are reserved for rare moments (see the head of this file). This is the index of the
 * first. */
#define SPARE 0u
#define WATCHES_MAX (WATCHES_MANY + 2)
/* A progress response for a whole stream has this id. */
#define STREAM_ID (-1)

enum watch_state { WATCH_FREE = 0, WATCH_WANTED, WATCH_ASKED, WATCH_OPEN, WATCH_CANCELLED };

struct client_watch {
    struct check_watch check;
    enum watch_state state;
    int64_t id; /* Until the watch is created, this is the id that the client has chosen, or 0. */
    bool is_wrong; /* The request is invalid, so no such watch can exist. */
    /* This is the number of the request that creates the watch. The answers come in that order. */
    uint64_t number;
};

struct watching {
    struct etcd_client client;
    struct client_watch watches[WATCHES_MAX];
    unsigned usual_count; /* the number of watches, without the two reserved ones */
    /* If this is set, the watcher's next action is watcher_meet_large(). That action is timed so
     * that its request arrives while the member is sending the events of one revision in slices. */
    bool meets_large;
    /* The number of commands that the watcher's member had applied when the stream began. */
    size_t first_step;
    uint64_t requests;
    /* The watcher reads this many more messages, and then stops reading. */
    uint64_t reads_left;
    /* The watcher has refused to read a message. */
    bool is_blocked;
    int64_t rested; /* the revision up to which the watches were last checked for missing events */
};

static bool is_open(const struct client_watch *watch)
{
    return watch->state >= WATCH_OPEN;
}

static bool has_open_watch(const struct watching *watching)
{
    for (unsigned i = 0; i < WATCHES_MAX; i++)
        if (is_open(&watching->watches[i]))
            return true;
    return false;
}

static struct client_watch *find_open(struct watching *watching, int64_t id)
{
    for (unsigned i = 0; i < WATCHES_MAX; i++)
        if (is_open(&watching->watches[i]) && watching->watches[i].id == id)
            return &watching->watches[i];
    return NULL;
}

/* ---- requests ---- */

static void watch_draw(struct etcd_client *client, struct client_watch *watch)
{
    struct check_watch *check = &watch->check;
    uint64_t start = prng_below(&client->prng, 8);

    *watch = (struct client_watch){.state = WATCH_WANTED};
    client_draw_range(client, &check->key, &check->end);
    if (check->end[0] != '\0' && client_one_in(client, 4))
        check->key = "a";
    check->no_put = client_one_in(client, 8);
    check->no_delete = client_one_in(client, 8);
    check->prev_kv = client_one_in(client, 2);
    check->progress_notify = client_one_in(client, 2);
    check->fragment = client_one_in(client, 3);
    if (start == 0)
        check->next = model_now(client_model(client))->revision +
                      (int64_t)random_magnitude(&client->prng, 1, 20);
    else if (start < 6)
        check->next = client_draw_revision(client);
}

static void watch_spoil(struct etcd_client *client, struct client_watch *watch)
{
    watch->is_wrong = true;
    if (client_one_in(client, 3))
        watch->check.next = -1;
    else
        watch->check.end = client_one_in(client, 2) ? watch->check.key : "a";
}

static void watch_create(struct watching *watching, struct client_watch *watch)
{
    struct etcd_client *client = &watching->client;
    struct byte_buffer *out = &client->clients->out;
    struct check_watch *check = &watch->check;

    watch->state = WATCH_ASKED;
    watch->number = ++watching->requests;
    watch->id = client_one_in(client, 4) ? (int64_t)random_between(&client->prng, 1, WATCHES_FEW)
                                         : 0;
    check->call = client_describe(client, client->node, NULL, true);
    pb_range(out, 1, check->key, check->end);
    pb_number(out, 3, check->next);
    pb_number(out, 4, check->progress_notify);
    if (check->no_put)
        byte_buffer_append(out, (const uint8_t[]){5 * 8, 0}, 2);
    pb_number(out, 5, check->no_delete);
    pb_number(out, 6, check->prev_kv);
    pb_number(out, 7, watch->id);
    pb_number(out, 8, check->fragment);
    pb_wrap(out, 1, 0);
    client_trace(client, client->node, "watch %s..%s from %" PRId64, check->key, check->end,
                 check->next);
    client_send(client);
}

/* Cancels a watch, but not while another watch is being created. A compaction could end the old
 * watch meanwhile, and the new watch could get the same id. The request would then cancel the
 * new watch. */
static void watch_cancel(struct etcd_client *client, struct client_watch *watch)
{
    for (unsigned i = 0; i < WATCHES_MAX; i++)
        if (((struct watching *)client)->watches[i].state == WATCH_ASKED)
            return;
    watch->state = WATCH_CANCELLED;
    pb_number(&client->clients->out, 1, watch->id);
    pb_wrap(&client->clients->out, 2, 0);
    client_trace(client, client->node, "cancel w%" PRId64, watch->id);
    client_send(client);
}

static void ask_for_progress(struct etcd_client *client)
{
    pb_wrap(&client->clients->out, 3, 0);
    client_trace(client, client->node, "progress?");
    client_send(client);
}

static void watcher_read(struct watching *watching, uint64_t count)
{
    struct etcd_client *client = &watching->client;

    watching->reads_left = count;
    if (!watching->is_blocked || count == 0)
        return;
    watching->is_blocked = false;
    client_read_on(client);
}

/* Prepares two watches: one starts just before the compacted revision, and one starts at it. The
 * member reads the history for both together. It must cancel the first, but not the second. */
static void watcher_straddle(struct watching *watching)
{
    struct etcd_client *client = &watching->client;
    struct client_watch *spare = &watching->watches[SPARE];
    int64_t compacted = client_model(client)->steps[client_stream_member(client)->step].compacted;

    if (compacted < 3 || spare[0].state != WATCH_FREE || spare[1].state != WATCH_FREE)
        return;
    for (int i = 0; i < 2; i++) {
        watch_draw(client, &spare[i]);
        spare[i].check.next = compacted - 1 + i;
    }
}

static void watcher_meet_large(struct watching *watching)
{
    struct etcd_client *client = &watching->client;
    struct client_watch *spare =
        &watching->watches[SPARE + (watching->watches[SPARE].state != WATCH_FREE)];

    if (spare->state == WATCH_FREE) {
        watch_draw(client, spare);
        spare->check.next = client_one_in(client, 4)
                                ? kv_revision(client_stream_member(client)->backend.stores.kv)
                                : 0;
    } else if (spare->state == WATCH_OPEN && client_one_in(client, 2)) {
        watch_cancel(client, spare);
    } else {
        ask_for_progress(client);
    }
}

static void watcher_sees(struct etcd_client *client)
{
    struct watching *watching = (struct watching *)client;
    const struct etcd_member *member = client_stream_member(client);
    const struct kv *kv = member->backend.stores.kv;
    int64_t revision = kv_revision(kv);

    if (client_model(client)->steps[member->turn_step].revision == revision ||
        client->has_said_all ||
        (kv_settled(kv) == revision && kv_next_large(kv, revision, revision) == 0) ||
        client_one_in(client, 2))
        return;
    watching->meets_large = true;
    client_rest(client, random_magnitude(&client->prng, 1, member->turn_ns));
}

static void watcher_change(struct watching *watching)
{
    struct etcd_client *client = &watching->client;
    struct client_watch *watch =
        &watching->watches[2 + prng_below(&client->prng, watching->usual_count)];
    struct client_watch *spare = &watching->watches[SPARE + prng_below(&client->prng, 2)];
    uint64_t choice = prng_below(&client->prng, 16);

    if (watching->reads_left == 0 && choice < 5)
        watcher_read(watching, choice < 3 ? UINT64_MAX : random_magnitude(&client->prng, 1, 8));
    else if (choice == 5)
        watcher_read(watching, prng_below(&client->prng, 3));
    if (client->has_said_all)
        return;
    if (client_one_in(client, 4))
        ask_for_progress(client);
    if (spare->state == WATCH_OPEN)
        watch_cancel(client, spare);
    else if (client_one_in(client, 12))
        watcher_straddle(watching);
    if (watch->state == WATCH_FREE) {
        watch_draw(client, watch);
        if (client_one_in(client, 16))
            watch_spoil(client, watch);
    } else if (watch->state == WATCH_OPEN && client_one_in(client, 6)) {
        watch_cancel(client, watch);
    }
}

/* Reads all waiting messages, once the run's work has ended. It also cancels watches of future
 * revisions, because they hold back the progress of the stream. */
static void watcher_finish(struct watching *watching)
{
    struct etcd_client *client = &watching->client;

    watcher_read(watching, UINT64_MAX);
    if (client->clients->phase != ETCD_PHASE_PROGRESS)
        return;
    for (unsigned i = 0; i < WATCHES_MAX; i++)
        if (watching->watches[i].state == WATCH_OPEN &&
            watching->watches[i].check.next > model_now(client_model(client))->revision + 1)
            watch_cancel(client, &watching->watches[i]);
    ask_for_progress(client);
}

static uint64_t watcher_act(struct etcd_client *client)
{
    struct watching *watching = (struct watching *)client;
    const struct sim_options *options = client->clients->options;
    bool works = client->clients->phase == ETCD_PHASE_WORK;
    bool meets_large = works && watching->meets_large;

    watching->meets_large = false;
    if (watching->usual_count == 0)
        watching->usual_count = client_one_in(client, 8) ? WATCHES_MANY : WATCHES_FEW;
    if (client->has_said_all ? !works || client_one_in(client, 4)
                             : works && !meets_large && client_one_in(client, 32)) {
        client_close(client);
        client_move(client);
    }
    if (client_member(client) == NULL)
        return 2 * options->heartbeat;
    if (client->stream == NULL) {
        client_open(client, "/etcdserverpb.Watch/Watch", NULL);
        watching->reads_left = UINT64_MAX;
        watching->first_step = client->stream_call.own_step;
    }
    if (meets_large && !client->has_said_all)
        watcher_meet_large(watching);
    else if (works)
        watcher_change(watching);
    else
        watcher_finish(watching);
    for (unsigned i = 0; i < WATCHES_MAX && !client->has_said_all; i++)
        if (watching->watches[i].state == WATCH_WANTED)
            watch_create(watching, &watching->watches[i]);
    if (works && !client->has_said_all && client_one_in(client, 96))
        client_half_close(client);
    return works ? client_pause(client, 2 * options->heartbeat) : options->election;
}

/* ---- responses ---- */

static void watcher_fail(const struct etcd_client *client,
                         const Etcdserverpb__WatchResponse *response, const char *expected)
{
    etcd_checks_fail(client->clients->checks, "watches",
                     "node %u sends a response for watch %" PRId64 "%s%s %s; expected %s",
                     client->stream_call.node, response->watch_id,
                     response->created ? ", created" : "", response->canceled ? ", cancelled" : "",
                     response->cancel_reason, expected);
}

static void on_created(struct watching *watching, const Etcdserverpb__WatchResponse *response)
{
    struct etcd_client *client = &watching->client;
    struct client_watch *watch = NULL;

    for (unsigned i = 0; i < WATCHES_MAX; i++)
        if (watching->watches[i].state == WATCH_ASKED &&
            (watch == NULL || watching->watches[i].number < watch->number))
            watch = &watching->watches[i];
    if (watch == NULL) {
        watcher_fail(client, response, "a request for it");
    } else if (response->canceled && client_is_refused(client, response->cancel_reason)) {
        if (!watch->is_wrong &&
            strstr(response->cancel_reason, kv_error_text(KV_PERMISSION_DENIED)) != NULL)
            check_watch_denied(client->clients->checks, &watch->check, watching->first_step);
        watch->state = client->needs_login && client_one_in(client, 2) ? WATCH_WANTED : WATCH_FREE;
    } else if (watch->is_wrong) {
        if (!response->canceled || response->watch_id != STREAM_ID)
            watcher_fail(client, response, "a refusal of an empty range or a negative revision");
        watch->state = WATCH_FREE;
    } else if (response->canceled && strcmp(response->cancel_reason, WATCH_NO_ROOM_TEXT) == 0) {
        if (!has_open_watch(watching))
            watcher_fail(client, response, "that a stream has room for one watch");
        watch->state = WATCH_FREE;
    } else if (watch->id != 0 && find_open(watching, watch->id) != NULL && response->canceled) {
        watch->state = WATCH_WANTED;
    } else if (response->canceled || find_open(watching, response->watch_id) != NULL ||
               (watch->id != 0 && watch->id != response->watch_id)) {
        watcher_fail(client, response, "a watch with a free id, which the client may choose");
    } else {
        watch->state = WATCH_OPEN;
        watch->id = response->watch_id;
        watching->rested = 0;
        check_watch_created(client->clients->checks, &watch->check, response->header->revision);
    }
}

static void on_events(struct etcd_client *client, struct client_watch *watch,
                      const Etcdserverpb__WatchResponse *response)
{
    struct model_heap *heap = &client->clients->scratch;
    struct check_event *events = model_new(heap, response->n_events * sizeof(*events));
    size_t limit = client_stream_member(client)->fragment_bytes, bytes = 0;

    for (size_t i = 0; i < response->n_events; i++) {
        const Mvccpb__Event *event = response->events[i];

        events[i] = (struct check_event){pb_pair(heap, event->kv), pb_pair(heap, event->prev_kv)};
        if (event->kv == NULL ||
            (event->type == MVCCPB__EVENT__EVENT_TYPE__DELETE) != (event->kv->version == 0)) {
            watcher_fail(client, response, "events whose type fits their pair");
            return;
        }
        if (watch->check.fragment && limit != 0 && bytes >= limit)
            watcher_fail(client, response, "that it is split into fragments");
        bytes += event->kv->key.len + event->kv->value.len;
    }
    check_watch_events(client->clients->checks, &watch->check, response->header->revision, events,
                       response->n_events, response->fragment);
    /* The simulator reports a busy loop if a node runs too many turns without a pause. A member may
     * need that many to send its events, because it does very little work in each. New events show
     * that it makes progress, so the count begins again. */
    if (response->n_events > 0)
        client_stream_member(client)->node->restless_turns = 0;
}

static void on_response(struct watching *watching, const Etcdserverpb__WatchResponse *response)
{
    struct etcd_client *client = &watching->client;
    struct etcd_checks *checks = client->clients->checks;
    struct client_watch *watch = find_open(watching, response->watch_id);

    if (response->created) {
        on_created(watching, response);
    } else if (response->watch_id == STREAM_ID) {
        for (unsigned i = 0; i < WATCHES_MAX; i++)
            if (is_open(&watching->watches[i]))
                check_watch_progress(checks, &watching->watches[i].check,
                                     response->header->revision);
    } else if (watch == NULL) {
        watcher_fail(client, response, "a watch with this id");
    } else if (response->compact_revision != 0 && response->canceled) {
        check_watch_compacted(checks, &watch->check, response->compact_revision);
        watch->state = WATCH_FREE;
    } else if (response->n_events > 0) {
        on_events(client, watch, response);
    } else if (response->canceled ? watch->state != WATCH_CANCELLED
                                  : !watch->check.progress_notify) {
        watcher_fail(client, response, "that the client has asked for it");
    } else if (response->canceled) {
        watch->state = WATCH_FREE;
    } else {
        check_watch_progress(checks, &watch->check, response->header->revision);
    }
}

static bool watcher_receive(struct etcd_client *client, const uint8_t *message, size_t size)
{
    struct watching *watching = (struct watching *)client;
    const Etcdserverpb__WatchResponse *response;

    watching->is_blocked = watching->reads_left == 0;
    if (watching->is_blocked)
        return false;
    watching->reads_left--;
    response = client_read(client, &etcdserverpb__watch_response__descriptor, message, size);
    if (response != NULL && response->header == NULL)
        watcher_fail(client, response, "a header");
    if (response == NULL || response->header == NULL)
        return true;
    client_trace(client, client->stream_call.node, "w%" PRId64 "%s%s %zu events @%" PRId64,
                 response->watch_id, response->created ? " created" : "",
                 response->canceled ? " cancelled" : "", response->n_events,
                 response->header->revision);
    on_response(watching, response);
    return true;
}

static void watcher_closed(struct etcd_client *client)
{
    struct watching *watching = (struct watching *)client;

    watching->is_blocked = false;
    for (unsigned i = 0; i < WATCHES_MAX; i++) {
        enum watch_state *state = &watching->watches[i].state;

        *state = *state == WATCH_FREE || *state == WATCH_CANCELLED ? WATCH_FREE : WATCH_WANTED;
    }
}

static void watcher_rests(struct etcd_client *client, int64_t revision)
{
    struct watching *watching = (struct watching *)client;

    if (watching->is_blocked || watching->rested == revision)
        return;
    watching->rested = revision;
    for (unsigned i = 0; i < WATCHES_MAX; i++) {
        if (!is_open(&watching->watches[i]))
            continue;
        check_watch_complete(client->clients->checks, &watching->watches[i].check, revision);
        watching->watches[i].check.offered = revision;
    }
}

/* Returns false. A watcher still gets events after it has closed its side, so its stream must not
 * end. */
static bool watcher_may_end(const struct etcd_client *)
{
    return false;
}

/* Returns true while a watch is being created or cancelled, or is still expected to report the
 * store's last revision. A watch with progress_notify is always expected to report it. The other
 * watches must report it only in ETCD_PHASE_PROGRESS, when the client asks for progress. */
static bool watcher_waits(const struct etcd_client *client)
{
    const struct watching *watching = (const struct watching *)client;

    for (unsigned i = 0; i < WATCHES_MAX; i++) {
        const struct client_watch *watch = &watching->watches[i];

        if (watch->state != WATCH_FREE &&
            (watch->state != WATCH_OPEN ||
             (watch->check.next <= model_now(client_model(client))->revision &&
              (watch->check.progress_notify || client->clients->phase == ETCD_PHASE_PROGRESS))))
            return true;
    }
    return watching->is_blocked;
}

const struct etcd_role etcd_watcher = {.size = sizeof(struct watching),
                                       .act = watcher_act,
                                       .receive = watcher_receive,
                                       .closed = watcher_closed,
                                       .rests = watcher_rests,
                                       .sees = watcher_sees,
                                       .may_end = watcher_may_end,
                                       .waits = watcher_waits};
