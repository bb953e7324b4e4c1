/* SPDX-License-Identifier: MIT */
/* takeover_peers.c -- see takeover_peers.h. */
#include "takeover_peers.h"

#include <stdio.h>
#include <stdlib.h>

#include "arithmetic.h"
#include "base_store.h"
#include "host_port.h"
#include "http1.h"
#include "http1_call.h"
#include "snapshot_file.h"
#include "start_plan.h"
#include "thread_util.h"

/* A member calls the others at this interval. */
#define TICK_MS 200u
/* Each call has this timeout. */
#define CALL_MS 5000u
/* Another member's claim, which describes its etcd folder, is forgotten if it is not repeated
 * within this time. */
#define CLAIM_MS 10000u
/* takeover_peers_close() waits at most this long for the others to receive this member's last claim
 * (takeover_plan.h), which says whether it is ready to start. */
#define FAREWELL_MS 2000u
/* The download of another member's store is given up after this time without progress. */
#define STALL_MS 60000u
#define PIECE_BYTES ((size_t)1 << 20)
#define PIECES_UNDER_WAY 4u
#define REASON_BYTES 200u
#define BINARY "application/octet-stream"

/* ---- the pieces of the base ---- */

/* This section sends this member's base to other members during a takeover, as pieces of a
 * snapshot. The BASE is the store, converted from etcd's database, with which the new cluster
 * begins.
 *
 * On disk the base consists of slab files, so the snapshot is made on demand. The first request
 * loads the store, and each member that reads gets its own snapshot_writer. A store always
 * yields the same bytes. So if a member resumes a download, a new snapshot_writer can skip ahead
 * to that offset.
 */

struct base_cursor {
    struct snapshot_writer *writer; /* NULL if this cursor is unused */
    uint64_t at;
};

/* The caller sets `folder` and memory_limit, which are borrowed, and zeroes the rest. */
struct base_pieces {
    const char *folder;
    const struct memory_limit *memory_limit;
    struct base_store store;
    struct kv *kv; /* NULL: no base is loaded */
    uint8_t sum[SHA256_BYTES];
    struct base_cursor cursors[DECREE_MEMBERS_MAX];
    size_t next_cursor; /* the index of the cursor that the next new reader gets */
};

/* Frees the store. The next read loads it again. */
static void base_pieces_forget(struct base_pieces *pieces)
{
    if (pieces->kv == NULL)
        return;
    for (size_t i = 0; i < DECREE_MEMBERS_MAX; i++)
        snapshot_writer_free(pieces->cursors[i].writer);
    memset(pieces->cursors, 0, sizeof(pieces->cursors));
    kv_free(pieces->kv);
    pieces->kv = NULL;
    base_store_release(&pieces->store);
}

static bool base_pieces_load(struct base_pieces *pieces, const uint8_t *sum, char *reason)
{
    int error;

    if (pieces->kv != NULL)
        return memcmp(pieces->sum, sum, SHA256_BYTES) == 0;
    if (!snapshot_base_has_sum(pieces->folder, sum))
        return false;
    memcpy(pieces->sum, sum, SHA256_BYTES);
    error = base_store_init(&pieces->store, pieces->memory_limit, pieces->folder,
                            HOST_STORE_IS_SCRATCH);
    error = error != 0 ? sentence_explain(reason, error)
                       : snapshot_base_load(pieces->folder, &pieces->store.options, NULL,
                                            &pieces->kv, reason);
    if (error != 0)
        base_store_release(&pieces->store);
    return error == 0;
}

/* A cursor generates the snapshot from front to back, and any downloading member may use it.
 * Returns the cursor that is nearest at or before the offset `at`, or else a new one at the start.
 * Returns NULL when out of memory. */
static struct base_cursor *base_pieces_find_cursor(struct base_pieces *pieces, uint64_t at)
{
    struct base_cursor *best = NULL;

    for (struct base_cursor *cursor = pieces->cursors;
         cursor < pieces->cursors + DECREE_MEMBERS_MAX; cursor++)
        if (cursor->writer != NULL && cursor->at <= at && (best == NULL || cursor->at > best->at))
            best = cursor;
    if (best != NULL)
        return best;
    best = &pieces->cursors[pieces->next_cursor++ % DECREE_MEMBERS_MAX];
    snapshot_writer_free(best->writer);
    *best = (struct base_cursor){snapshot_writer_new(pieces->kv), 0};
    while (best->writer != NULL && snapshot_writer_measure(best->writer)) {}
    return best->writer != NULL ? best : NULL;
}

static bool base_pieces_read_whole(struct base_cursor *cursor, uint8_t *data, size_t size)
{
    for (size_t done = 0, part; done < size; done += part) {
        if (!snapshot_writer_read(cursor->writer, data + done, size - done, &part))
            return false;
        cursor->at += part;
    }
    return true;
}

/* Reads *size bytes at the offset `at` of the base's snapshot, or fewer at its end, and sets *size
 * to their number. `sum` is the SHA-256 that the base must have. Returns false if it can read none.
 * It then writes `reason`, a buffer of SENTENCE_BYTES, unless the folder simply has no such base or
 * offset. */
static bool base_pieces_read(struct base_pieces *pieces, const uint8_t *sum, uint64_t at,
                             uint8_t *data, size_t *size, char *reason)
{
    struct base_cursor *cursor;
    bool is_sound;

    if (!base_pieces_load(pieces, sum, reason))
        return false;
    cursor = base_pieces_find_cursor(pieces, at);
    is_sound = cursor != NULL;
    if (is_sound && at - cursor->at >= snapshot_writer_left(cursor->writer))
        return false;
    while (is_sound && cursor->at < at)
        is_sound = base_pieces_read_whole(cursor, data, (size_t)min_u64(*size, at - cursor->at));
    if (is_sound) {
        *size = (size_t)min_u64(*size, snapshot_writer_left(cursor->writer));
        is_sound = base_pieces_read_whole(cursor, data, *size);
    }
    if (is_sound)
        return true;
    base_pieces_forget(pieces);
    (void)sentence_fail(reason, DECREE_IO, "it lacks memory, or cannot read a slab file");
    return false;
}

/* ---- the peers ---- */

struct takeover_peer {
    struct takeover_peers *peers;
    uint64_t id;
    struct roster_contact contact; /* The port is 0 if the peer is known only from its calls. */
    struct http1_call *call;       /* NULL: none is under way */
    http1_client_done *on_answer;  /* receives the answer to that call */
    uint64_t heard_ms;             /* when the peer's claim last arrived; 0: no claim is known */
    unsigned url;                  /* the index of the peer's URL that is being called */
    /* These are values of own_edition(). `telling` is being sent to the peer, and
     * `told` is the last one that the peer has received. */
    uint64_t telling, told;
    char reason[REASON_BYTES];
    struct takeover_claim claim;
};

struct takeover_peers {
    struct takeover_peers_options options;
    uv_loop_t loop;
    uv_timer_t timer;
    struct http1_server *server;
    uint64_t announced; /* the value of own_edition() when this member last called its peers */
    struct roster successor, roster;
    uint64_t successor_ms;  /* when a running cluster last sent `successor`; 0: never */
    uint64_t converting_ms; /* when another member last answered that it is converting */
    /* After takeover_peers_leave(), is_away is set and `thread` runs the loop, until has_returned
     * is set. */
    bool is_away, has_returned;
    uint64_t returns; /* counts the calls of takeover_peers_return() */
    pthread_t thread;
    uv_async_t returning;
    uint32_t count;
    struct takeover_peer *all[TAKEOVER_PEERS_MAX];
    struct takeover_claim incoming;
    struct base_pieces pieces;
    uint8_t bytes[PIECE_BYTES];
};

_Static_assert(PIECE_BYTES >= TAKEOVER_CLAIM_BYTES_MAX, "a claim fits");

static struct takeover_peer *peer_find(const struct takeover_peers *peers, uint64_t id)
{
    for (uint32_t i = 0; i < peers->count; i++)
        if (peers->all[i]->id == id)
            return peers->all[i];
    return NULL;
}

/* Finds or adds a peer. Returns NULL for this member's own id, or if there is no room. */
static struct takeover_peer *peer_meet(struct takeover_peers *peers, uint64_t id)
{
    struct takeover_peer *peer = peer_find(peers, id);

    if (peer != NULL || id == peers->options.own->member_id || peers->count == TAKEOVER_PEERS_MAX)
        return peer;
    peer = calloc(1, sizeof(*peer));
    if (peer != NULL) {
        peer->peers = peers;
        peer->id = id;
        peers->all[peers->count++] = peer;
    }
    return peer;
}

static bool is_fresh(const struct takeover_peers *peers, uint64_t heard_ms)
{
    return heard_ms != 0 && uv_now(&peers->loop) - heard_ms < CLAIM_MS;
}

/* ---- claims ---- */

static bool has_claim(const struct takeover_peers *peers)
{
    return !peers->is_away && peers->options.own->base_bytes != 0;
}

/* Returns a number that changes whenever this member's claim does. */
static uint64_t own_edition(const struct takeover_peers *peers)
{
    return peers->options.own->ready + peers->returns;
}

static size_t encode_own(struct takeover_peers *peers)
{
    struct writer writer;

    writer_init(&writer, peers->bytes, sizeof(peers->bytes));
    takeover_claim_write(peers->options.own, &writer);
    takeover_key_sums_write(peers->options.own, &writer);
    return (size_t)(writer.at - peers->bytes);
}

/* Decodes and stores another member's claim, which describes its etcd folder. Returns the sender,
 * or NULL with a reason. */
static struct takeover_peer *take_claim(struct takeover_peers *peers, const uint8_t *data,
                                        size_t size, const char **ret_reason)
{
    struct takeover_claim *claim = &peers->incoming;
    struct takeover_peer *peer;
    struct reader reader;

    reader_init(&reader, data, size);
    *ret_reason = "it runs a release of decree that takes over in another way";
    if (!takeover_claim_read(&reader, claim) || !takeover_key_sums_read(&reader, claim))
        return NULL;
    *ret_reason = "its folder is of another cluster of etcd";
    if (claim->cluster_id != peers->options.own->cluster_id)
        return NULL;
    *ret_reason = "it has the folder of another member";
    peer = peer_meet(peers, claim->member_id);
    if (peer != NULL) {
        peer->claim = *claim;
        peer->heard_ms = uv_now(&peers->loop);
    }
    return peer;
}

/* ---- answering ---- */

static void answer_roster(struct http_call *call)
{
    http_call_answer(call, 503, "text/plain", START_TAKEOVER_TEXT, strlen(START_TAKEOVER_TEXT));
}

static void answer_claim(struct http_call *call)
{
    struct takeover_peers *peers = http_call_context(call);
    const struct http_request *request = http_call_request(call);
    const char *ignored;
    struct takeover_peer *peer;

    /* Until this member has a claim of its own to answer with, it does not accept the caller's
     * claim. Otherwise the caller's claim might make it refuse the takeover and exit. The caller
     * would never get this member's claim, and so never learn the reason. */
    if (!has_claim(peers)) {
        answer_roster(call);
        return;
    }
    peer = take_claim(peers, request->body, request->body_size, &ignored);
    if (peer != NULL)
        peer->told = own_edition(peers);
    http_call_answer(call, 200, BINARY, peers->bytes, encode_own(peers));
}

/* Answers a request for a piece of this member's store. None is sent after takeover_peers_leave(),
 * because the store is being replaced then. */
static void answer_base(struct http_call *call)
{
    struct takeover_peers *peers = http_call_context(call);
    const struct http_request *request = http_call_request(call);
    char reason[SENTENCE_BYTES] = "it does not have this base";
    struct reader reader;
    const uint8_t *sum;
    size_t size = PIECE_BYTES;
    uint64_t at;

    reader_init(&reader, request->body, request->body_size);
    sum = read_bytes(&reader, SHA256_BYTES);
    at = read_u64(&reader);
    if (reader_done(&reader) && !peers->is_away &&
        base_pieces_read(&peers->pieces, sum, at, peers->bytes, &size, reason))
        http_call_answer(call, 200, BINARY, peers->bytes, size);
    else
        http_call_fail(call, 404, reason);
}

void takeover_peers_forget_base(struct takeover_peers *peers)
{
    if (peers != NULL)
        base_pieces_forget(&peers->pieces);
}

/* ---- calling ---- */

/* Chooses the address for the next call. The peer's URLs are tried in turn until one answers. */
static void choose_address(struct takeover_peer *peer, struct cluster_member *ret_address)
{
    const struct roster_contact *contact = &peer->contact;
    char urls[ROSTER_URLS_BYTES], ignored[SENTENCE_BYTES], *rest = urls, *url = NULL;

    memcpy(urls, contact->urls, sizeof(urls));
    for (unsigned i = 0; i <= peer->url; i++)
        url = strsep(&rest, ",");
    if (peer->url > 0 && url != NULL &&
        cluster_member_parse_address(ret_address, url, ignored) == 0)
        return;
    peer->url = 0;
    memcpy(ret_address->host, contact->host, sizeof(ret_address->host));
    ret_address->port = contact->port;
    ret_address->is_https = roster_contact_is_https(contact);
}

static struct endpoint endpoint_of(struct takeover_peer *peer)
{
    const struct tls_policy *tls = &peer->peers->options.tls;
    struct endpoint endpoint = {.tls = NULL};
    struct cluster_member address;

    choose_address(peer, &address);
    if (address.is_https || !tls->allows_plain)
        endpoint.tls = tls->context;
    (void)snprintf(endpoint.host, sizeof(endpoint.host), "%s", address.host);
    (void)snprintf(endpoint.port, sizeof(endpoint.port), "%u", (unsigned)address.port);
    (void)host_port_write(endpoint.name, sizeof(endpoint.name), "", address.host, address.port);
    return endpoint;
}

/* Records the result of a call to the peer. A `reason` that is not empty means a failure. The
 * peer's description of its etcd folder (its claim) is then dropped. */
static void end_call(struct takeover_peer *peer, const char *reason)
{
    (void)snprintf(peer->reason, sizeof(peer->reason), "%s", reason);
    if (reason[0] != '\0')
        peer->heard_ms = 0;
}

static void on_call_done(void *context, const struct http1_outcome *outcome)
{
    struct takeover_peer *peer = context;

    peer->call = NULL;
    if (outcome->status != 0) {
        peer->on_answer(peer, outcome->status, outcome->body, outcome->size);
        return;
    }
    peer->url++;
    (void)snprintf(peer->reason, sizeof(peer->reason), "it does not answer: %s", outcome->reason);
}

static void ask(struct takeover_peer *peer, const char *path, size_t body_size,
                http1_client_done *on_answer)
{
    const struct http1_call_options options = {path,    peer->peers->bytes,   body_size,
                                               CALL_MS, .done = on_call_done, .context = peer};
    const struct endpoint endpoint = endpoint_of(peer);

    peer->on_answer = on_answer;
    peer->call = http1_call_begin(&peer->peers->loop, &endpoint, &options);
}

static void on_claim(void *context, unsigned status, const uint8_t *body, size_t size)
{
    struct takeover_peer *peer = context;
    const char *reason;

    if (status == 503) {
        peer->peers->converting_ms = uv_now(&peer->peers->loop);
        end_call(peer, "it is reading the folder of its etcd");
    } else if (status == 200) {
        peer->told = peer->telling;
        end_call(peer, take_claim(peer->peers, body, size, &reason) == peer ? "" : reason);
    } else {
        (void)snprintf(peer->reason, sizeof(peer->reason),
                       "it answers the claim with the status %u", status);
    }
}

static void on_version(void *context, unsigned, const uint8_t *body, size_t size)
{
    end_call(context, size > 0 && memmem(body, size, "etcdserver", strlen("etcdserver")) != NULL
                          ? "etcd still runs there; stop it, and start decree on its folder"
                          : "another program answers there");
}

static void take_roster(struct takeover_peer *peer, const uint8_t *body, size_t size)
{
    struct takeover_peers *peers = peer->peers;

    if (!roster_decode(body, size, &peers->roster) ||
        peers->roster.public_id != takeover_cluster_id(peers->options.own->cluster_id)) {
        end_call(peer, "decree runs there without the folder of etcd, in another cluster");
        return;
    }
    if (!is_fresh(peers, peers->successor_ms) || peers->roster.epoch >= peers->successor.epoch) {
        roster_copy(&peers->successor, &peers->roster);
        peers->successor_ms = uv_now(&peers->loop);
    }
    end_call(peer, "it has started");
}

static void on_roster(void *context, unsigned status, const uint8_t *body, size_t size)
{
    struct takeover_peer *peer = context;

    if (!has_claim(peer->peers)) {
        end_call(peer, "");
    } else if (status == 503 && size == strlen(START_TAKEOVER_TEXT) &&
               memcmp(body, START_TAKEOVER_TEXT, size) == 0) {
        peer->telling = own_edition(peer->peers);
        ask(peer, "/takeover/claim", encode_own(peer->peers), on_claim);
    } else if (status == 200) {
        take_roster(peer, body, size);
    } else if (status == 503) {
        end_call(peer, "it is starting");
    } else {
        ask(peer, "/version", 0, on_version);
    }
}

static void call_all(struct takeover_peers *peers)
{
    peers->announced = own_edition(peers);
    for (uint32_t i = 0; i < peers->count; i++)
        if (peers->all[i]->call == NULL && peers->all[i]->contact.port != 0)
            ask(peers->all[i], "/roster", 0, on_roster);
}

static void on_tick(uv_timer_t *timer)
{
    struct takeover_peers *peers = timer->data;

    if (has_claim(peers))
        call_all(peers);
    uv_stop(timer->loop);
}

/* ---- fetching a base ---- */

struct fetching {
    struct http1_client *client;
    struct base_file *file;
    uint8_t sum[SHA256_BYTES];
    uint64_t size, asked, received, moved_ms;
    const uv_loop_t *loop;
    int error;
    char *error_text;
};

static void on_piece(void *context, unsigned status, const uint8_t *body, size_t size);

static void ask_for_pieces(struct fetching *fetching)
{
    uint8_t body[SHA256_BYTES + 8];
    const struct http1_client_request request = {"POST",       "/takeover/base", BINARY,  body,
                                                 sizeof(body), on_piece,         fetching};

    while (fetching->asked < fetching->size &&
           fetching->asked - fetching->received < PIECES_UNDER_WAY * PIECE_BYTES) {
        struct writer writer;

        writer_init(&writer, body, sizeof(body));
        write_bytes(&writer, fetching->sum, SHA256_BYTES);
        write_u64(&writer, fetching->asked);
        if (http1_client_send(fetching->client, &request) != 0)
            return;
        fetching->asked += PIECE_BYTES;
    }
}

static void on_piece(void *context, unsigned status, const uint8_t *body, size_t size)
{
    struct fetching *fetching = context;

    if (status == 0 || fetching->error != 0)
        return;
    fetching->moved_ms = uv_now(fetching->loop);
    fetching->error = status == 200 &&
                              size == min_u64(fetching->size - fetching->received, PIECE_BYTES)
                          ? base_file_add(fetching->file, body, size)
                          : sentence_fail(fetching->error_text, DECREE_LOST,
                                          "it answers with the status %u", status);
    fetching->received += fetching->error == 0 ? size : 0;
    if (fetching->error != 0 || fetching->received == fetching->size)
        http1_client_close(fetching->client, "answered");
    else
        ask_for_pieces(fetching);
}

static void on_fetch_closed(void *context, const char *reason)
{
    struct fetching *fetching = context;

    fetching->client = NULL;
    if (fetching->error == 0 && fetching->received < fetching->size)
        fetching->error = sentence_fail(fetching->error_text, DECREE_LOST, "%s", reason);
}

int takeover_peers_fetch(struct takeover_peers *peers, const struct takeover_claim *source,
                         struct base_file *file, uint64_t *received, char *error_text)
{
    struct takeover_peer *peer = peer_find(peers, source->member_id);
    struct fetching fetching = {
        .file = file, .size = source->base_bytes - SHA256_BYTES, .loop = &peers->loop};
    struct endpoint endpoint;

    fetching.error_text = error_text;
    fetching.asked = fetching.received = *received;
    memcpy(fetching.sum, source->sum, SHA256_BYTES);
    uv_update_time(&peers->loop);
    fetching.moved_ms = uv_now(&peers->loop);
    if (peer == NULL || peer->contact.port == 0)
        return sentence_fail(error_text, DECREE_LOST, "it has no address");
    endpoint = endpoint_of(peer);
    fetching.client = http1_client_open(
        &peers->loop, &endpoint, NULL,
        &(struct http1_client_sink){&fetching, .closed = on_fetch_closed});
    if (fetching.client == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    base_file_expect(file, "receiving the latest store", fetching.size - *received);
    ask_for_pieces(&fetching);
    while (fetching.client != NULL) {
        if (uv_now(&peers->loop) - fetching.moved_ms > STALL_MS)
            http1_client_close(fetching.client, "nothing has come for a minute");
        (void)uv_run(&peers->loop, UV_RUN_ONCE);
    }
    *received = fetching.received;
    return fetching.error;
}

/* ---- the owner ---- */

/* Returns 0 or libuv's error. */
static int listen_at(struct takeover_peers *peers, const char *host, uint16_t port,
                     struct tls_policy tls)
{
    return http1_listen(peers->server, host, port, &tls, &port);
}

/* Listens on the further peer addresses (options->more). The other members call the addresses that
 * are stored in etcd's folder, and those may lead to any of them. As in a running member, a further
 * address that cannot be used only causes a warning. */
static void listen_at_more(struct takeover_peers *peers)
{
    const struct takeover_peers_options *options = &peers->options;

    for (size_t i = 0; i < options->more->count; i++) {
        const struct serve_address *more = &options->more->list[i];
        const struct tls_policy tls = {options->tls.context,
                                       options->tls.allows_plain && more->has_plain};
        int error = listen_at(peers, more->host, more->port, tls);

        if (error != 0)
            log_warn(options->logger, "peer_url_unused",
                     "host=%s port=%u reason=\"cannot listen there: %s\"", more->host,
                     (unsigned)more->port, uv_strerror(error));
    }
}

static int listen_for_peers(struct takeover_peers *peers, char *error_text)
{
    static const struct http_route routes[] = {{"GET", "/roster", answer_roster},
                                               {"POST", "/takeover/claim", answer_claim},
                                               {"POST", "/takeover/base", answer_base},
                                               {0}};
    static const struct http1_limits limits = {.connections_max = 512,
                                               .body_bytes_max = TAKEOVER_CLAIM_BYTES_MAX,
                                               .request_bytes_max = (size_t)16 << 20};
    const struct takeover_peers_options *options = &peers->options;
    const struct http1_options site = {
        .context = peers, .routes = routes, .limits = &limits, .logger = options->logger};
    int error = http1_open(&peers->server, &peers->loop, &site);

    if (error != 0)
        return sentence_explain(error_text, error);
    error = listen_at(peers, options->host, options->port, options->tls);
    if (error == 0)
        listen_at_more(peers);
    return error == 0 ? 0
                      : sentence_fail(error_text, DECREE_IO, "cannot listen on %s, port %u: %s",
                                      options->host, (unsigned)options->port, uv_strerror(error));
}

static void on_return(uv_async_t *returning)
{
    ((struct takeover_peers *)returning->data)->has_returned = true;
}

int takeover_peers_open(struct takeover_peers **ret_peers,
                        const struct takeover_peers_options *options, char *error_text)
{
    struct takeover_peers *peers = calloc(1, sizeof(*peers));

    *ret_peers = NULL;
    if (peers == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    if (uv_loop_init(&peers->loop) != 0) {
        free(peers);
        return sentence_fail(error_text, DECREE_IO, "cannot set up an event loop");
    }
    if (uv_async_init(&peers->loop, &peers->returning, on_return) != 0) {
        (void)uv_loop_close(&peers->loop);
        free(peers);
        return sentence_fail(error_text, DECREE_IO, "cannot set up an event loop");
    }
    *ret_peers = peers->returning.data = peers;
    peers->options = *options;
    peers->pieces.folder = options->folder;
    peers->pieces.memory_limit = options->memory_limit;
    (void)uv_timer_init(&peers->loop, &peers->timer);
    peers->timer.data = peers;
    (void)uv_timer_start(&peers->timer, on_tick, 0, TICK_MS);
    return listen_for_peers(peers, error_text);
}

static void *answer_for_owner(void *argument)
{
    struct takeover_peers *peers = argument;

    while (!peers->has_returned)
        (void)uv_run(&peers->loop, UV_RUN_ONCE);
    return NULL;
}

int takeover_peers_leave(struct takeover_peers *peers, char *error_text)
{
    if (peers == NULL)
        return 0;
    peers->is_away = true;
    peers->has_returned = false;
    if (thread_start(&peers->thread, "takeover", answer_for_owner, peers) == 0)
        return 0;
    peers->is_away = false;
    return sentence_explain(error_text, DECREE_NOMEM);
}

/* Ends the thread that has answered the other members. It then restarts the timer, so that they
 * get this member's new claim at once. */
void takeover_peers_return(struct takeover_peers *peers)
{
    if (peers == NULL || !peers->is_away)
        return;
    (void)uv_async_send(&peers->returning);
    (void)pthread_join(peers->thread, NULL);
    peers->returns++;
    peers->is_away = false;
    (void)uv_timer_start(&peers->timer, on_tick, 0, TICK_MS);
}

bool takeover_peers_are_converting(const struct takeover_peers *peers)
{
    return is_fresh(peers, peers->converting_ms);
}

void takeover_peers_meet(struct takeover_peers *peers, const struct takeover_view *view)
{
    for (uint32_t i = 0; i < view->count; i++) {
        struct takeover_peer *peer = peer_meet(peers, view->members[i].id);

        if (peer != NULL)
            peer->contact = view->members[i].contact;
    }
}

void takeover_peers_turn(struct takeover_peers *peers)
{
    uv_update_time(&peers->loop);
    if (peers->announced != own_edition(peers))
        call_all(peers);
    (void)uv_run(&peers->loop, UV_RUN_ONCE);
}

uint32_t takeover_peers_claims(const struct takeover_peers *peers,
                               const struct takeover_claim **ret_claims)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < peers->count; i++)
        if (is_fresh(peers, peers->all[i]->heard_ms))
            ret_claims[count++] = &peers->all[i]->claim;
    return count;
}

const struct roster *takeover_peers_successor(const struct takeover_peers *peers)
{
    return is_fresh(peers, peers->successor_ms) ? &peers->successor : NULL;
}

const char *takeover_peers_reason(const struct takeover_peers *peers, uint64_t id)
{
    const struct takeover_peer *peer = peer_find(peers, id);

    if (peer != NULL && peer->contact.port == 0)
        return "decree cannot call its URL";
    return peer != NULL ? peer->reason : "";
}

static bool all_are_told(const struct takeover_peers *peers)
{
    for (uint32_t i = 0; i < peers->count; i++)
        if (is_fresh(peers, peers->all[i]->heard_ms) && peers->all[i]->told != own_edition(peers))
            return false;
    return true;
}

static void on_port_closed(void *context)
{
    (void)context; /* The loop ends by itself once all handles are closed. */
}

void takeover_peers_close(struct takeover_peers *peers)
{
    uint64_t began_ms;

    if (peers == NULL)
        return;
    uv_update_time(&peers->loop);
    began_ms = uv_now(&peers->loop);
    while (has_claim(peers) && !all_are_told(peers) &&
           uv_now(&peers->loop) - began_ms < FAREWELL_MS)
        takeover_peers_turn(peers);
    uv_close((uv_handle_t *)&peers->timer, NULL);
    uv_close((uv_handle_t *)&peers->returning, NULL);
    for (uint32_t i = 0; i < peers->count; i++)
        http1_call_cancel(peers->all[i]->call);
    if (peers->server != NULL)
        http1_close(peers->server, TICK_MS, on_port_closed, NULL);
    while (uv_run(&peers->loop, UV_RUN_DEFAULT) != 0) {}
    if (peers->server != NULL)
        http1_free(peers->server);
    (void)uv_loop_close(&peers->loop);
    base_pieces_forget(&peers->pieces);
    for (uint32_t i = 0; i < peers->count; i++)
        free(peers->all[i]);
    free(peers);
}
