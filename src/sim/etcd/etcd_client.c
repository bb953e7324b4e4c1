/* SPDX-License-Identifier: MIT */
/* etcd_client.c -- implements the calls, streams and logins that all simulated clients share; see
 * etcd_client.h. */
#include "etcd_client.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "arithmetic.h"
#include "checksum.h"

#define ANSWER_NS SIM_SECOND
#define SLOW_ELECTIONS 40u
/* A value takes at most 1/VALUE_SHARE of the largest command, because a txn has several values. */
#define VALUE_SHARE 16u

void client_trace(const struct etcd_client *client, unsigned node, const char *format, ...)
{
    struct sim_trace *trace = client->clients->members->cluster->trace;
    char text[SIM_TRACE_CELL_MAX];
    va_list arguments;

    if (!sim_trace_wants(trace))
        return;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    sim_trace_put(trace, client_now(client), node, "c%u %s", client->id, text);
}

/* ---- parts of requests ---- */

struct model_op *client_new_op(struct etcd_client *client, enum command_op kind)
{
    struct model_op *op = model_new(&client_model(client)->heap, sizeof(*op));

    *op = (struct model_op){.kind = kind, .key = "", .end = ""};
    return op;
}

/* Returns the key with this number. The key is padded so that all keys share a long prefix, and
 * each group of ten keys shares a longer one. */
const char *client_key(struct etcd_client *client, uint64_t number)
{
    size_t padding = (size_t)client->clients->options->key_bytes, size = padding + 3;
    char *key = model_new(&client_model(client)->heap, size + 1);

    memset(key, '/', size);
    key[0] = 'k';
    key[1 + padding / 2] = (char)('0' + number / 10);
    key[size - 1] = (char)('0' + number % 10);
    return key;
}

void client_draw_range(struct etcd_client *client, const char **ret_key, const char **ret_end)
{
    uint64_t keys = client->clients->options->keys, first = prng_below(&client->prng, keys);
    uint64_t end = random_between(&client->prng, first + 1, keys);

    *ret_key = client_key(client, client_one_in(client, 4) ? 0 : first);
    *ret_end = client_one_in(client, 3) ? "" : end == keys ? MODEL_NO_END : client_key(client, end);
}

/* Returns a new value, which differs from all earlier ones. */
struct kv_bytes client_make_value(struct etcd_client *client, size_t padding)
{
    struct etcd_clients *clients = client->clients;
    size_t size;

    text_add_number(&clients->text, "v", (int64_t)++clients->values);
    memset(byte_buffer_reserve(&clients->text, padding), '.', padding);
    byte_buffer_grew(&clients->text, padding);
    size = clients->text.size;
    return (struct kv_bytes){
        (uint8_t *)model_string(&client_model(client)->heap, text_take(&clients->text), size),
        size};
}

/* Returns a new value of random size. With the option odd_values, every third one is long. That
 * tests how the store frees the space of compacted values, by punching holes in its slab files. It
 * does so only for values of more than 128 bytes. */
struct kv_bytes client_draw_value(struct etcd_client *client)
{
    const struct sim_options *options = client->clients->options;
    uint64_t most = options->value_bytes / VALUE_SHARE;
    uint64_t least = options->odd_values != 0 && client_one_in(client, 3) ? most / 2 : 0;

    return client_make_value(client, (size_t)random_magnitude(&client->prng, least, most));
}

/* Returns a revision, often one at an edge of the history or just beyond it. */
int64_t client_draw_revision(struct etcd_client *client)
{
    const struct model_step *now = model_now(client_model(client));
    int64_t oldest = now->compacted > 1 ? now->compacted : 2;
    int64_t revision = client_one_in(client, 2) ? oldest : now->revision;

    if (client_one_in(client, 2) && oldest < now->revision)
        return (int64_t)random_between(&client->prng, (uint64_t)oldest, (uint64_t)now->revision);
    revision += client_one_in(client, 2) ? (int64_t)prng_below(&client->prng, 3) - 1 : 0;
    return revision > 0 ? revision : 1;
}

/* Returns one of the latest leases, which may have ended. */
int64_t client_draw_lease(struct etcd_client *client)
{
    const struct model *model = client_model(client);
    uint64_t age = random_magnitude(&client->prng, 1, 7);

    return age <= model->lease_count ? model->leases[model->lease_count - age].id : 1;
}

/* ---- turns ---- */

static void client_act(void *context, uint64_t turn, void *memory);

uint64_t client_pause(struct etcd_client *client, uint64_t mean_ns)
{
    uint64_t beat_ns = 2 * client->clients->options->heartbeat, now_ns = client_now(client);
    uint64_t pause_ns = random_between(&client->prng, 1, 3 * mean_ns + 1);

    if (client_one_in(client, 3))
        return random_magnitude(&client->prng, 1, SIM_MILLISECOND);
    if (mean_ns < beat_ns / 4 || client_one_in(client, 3))
        return pause_ns;
    return pause_ns + beat_ns - (now_ns + pause_ns) % beat_ns;
}

void client_rest(struct etcd_client *client, uint64_t pause_ns)
{
    world_at(client->clients->checks->world, client_now(client) + pause_ns, client_act, client,
             ++client->turn, NULL);
}

static void client_think(struct etcd_client *client)
{
    const struct sim_options *options = client->clients->options;
    uint64_t share_ns = options->seconds * client->clients->user_count / (options->operations + 1);

    client_rest(client,
                client_pause(client, options->think > share_ns ? options->think : share_ns));
}

static struct etcd_member *member_of(const struct etcd_client *client, unsigned node)
{
    return &client->clients->members->all[node];
}

void client_move(struct etcd_client *client)
{
    struct etcd_clients *clients = client->clients;
    struct sim_cluster *cluster = clients->members->cluster;

    client->node = client_one_in(client, 3) ? sim_cluster_top_leader(cluster) : 0;
    while ((clients->nodes >> client->node & 1) == 0)
        client->node = (unsigned)random_between(&client->prng, 1, cluster->node_count);
}

struct etcd_member *client_member(struct etcd_client *client)
{
    if (client->stream != NULL)
        client->node = client->stream_call.node;
    else if (client_one_in(client, 8) || !etcd_member_serves(member_of(client, client->node)))
        client_move(client);
    return etcd_member_serves(member_of(client, client->node)) ? member_of(client, client->node)
                                                               : NULL;
}

/* ---- answers ---- */

void *client_read(struct etcd_client *client, const ProtobufCMessageDescriptor *descriptor,
                  const uint8_t *message, size_t size)
{
    void *response = pb_read(&client->clients->scratch, descriptor, message, size);

    world_note(client->clients->checks->world, checksum(message, size, client->id));
    if (response == NULL)
        etcd_checks_fail(client->clients->checks, "txns", "a response is malformed; expected a %s",
                         descriptor->short_name);
    return response;
}

/* Returns the least term of an answer to a call that begins now. decree's own services send none. */
static uint64_t least_term(const struct etcd_member *member, const char *path)
{
    return member->members->options->terms != 0 && strstr(path, "pb.") != NULL ? member->term : 0;
}

/* The checker "headers". Each response begins like a CompactionResponse. */
static void client_check_header(struct etcd_client *client, const struct check_call *call,
                                const uint8_t *message, size_t size)
{
    struct etcd_clients *clients = client->clients;
    uint64_t most = max_u64(clients->members->cluster->ballots.top_round, 1), term;
    const Etcdserverpb__CompactionResponse *response =
        call->term == 0 ? NULL
                        : pb_read(&clients->scratch, &etcdserverpb__compaction_response__descriptor,
                                  message, size);

    if (response == NULL || response->header == NULL)
        return;
    term = response->header->raft_term;
    if (term < call->term || term > most)
        etcd_checks_fail(clients->checks, "headers",
                         "node %u answers with the term %" PRIu64 "; expected %" PRIu64
                         " to %" PRIu64,
                         call->node, term, call->term, most);
}

static bool says(const char *text, enum kv_error error)
{
    return strstr(text, kv_error_text(error)) != NULL;
}

bool client_is_refused(struct etcd_client *client, const char *text)
{
    if (says(text, KV_PERMISSION_DENIED)) {
        client->answers++;
        return true;
    }
    if (!says(text, KV_USER_EMPTY) && !says(text, KV_OLD_AUTH_REVISION) &&
        strstr(text, "invalid auth token") == NULL)
        return false;
    client->needs_login = true;
    return true;
}

static void client_judge(struct etcd_client *client, const char *result)
{
    struct etcd_checks *checks = client->clients->checks;

    client_trace(client, client->call.node, "= %s", result);
    world_note(checks->world, checksum(result, strlen(result), client->id));
    check_answered(checks, &client->call, result);
}

/* Checks the error of a call. There are three kinds:
 *
 *     - The member has refused the call, for example for lack of a right or of a leader.
 *       check_refused() then checks that the call has no effect.
 *     - The error leaves the outcome unknown. That is accepted.
 *     - Any other error must be the result that the model has for the call.
 */
static void client_judge_error(struct etcd_client *client, enum grpc_status status,
                               const char *text)
{
    struct etcd_clients *clients = client->clients;
    const char *words = strstr(text, ": ");

    if (client_is_refused(client, text) || strstr(text, "not supported for learner") != NULL ||
        strstr(text, "no leader") != NULL || strstr(text, "without users") != NULL ||
        strstr(text, "authentication stays off") != NULL) {
        client_trace(client, client->call.node, "REFUSED: %s", words != NULL ? words + 2 : text);
        if (client->is_modelled)
            check_refused(clients->checks, &client->call, says(text, KV_PERMISSION_DENIED));
        if (!client_is_refused(client, text))
            client_move(client);
    } else if (status == GRPC_UNAVAILABLE || status == GRPC_DEADLINE_EXCEEDED ||
               strstr(text, "too large") != NULL ||
               strstr(text, "authentication is on now") != NULL ||
               (client->is_chunked && says(text, KV_COMPACTED)) ||
               (clients->options->slab_rot != 0 &&
                strstr(text, "is damaged; " GRPC_OUTCOME_UNKNOWN_TEXT) != NULL)) {
        client_trace(client, client->call.node, "? %s", text);
        client_move(client);
    } else if (client->is_modelled) {
        client->answers++;
        text_add(&clients->text, "error");
        text_add(&clients->text, words != NULL ? words : text);
        client_judge(client, text_take(&clients->text));
    } else {
        client->answers++;
        client_trace(client, client->call.node, "%s", text);
    }
}

static void client_on_done(void *context, enum grpc_status status, const char *text,
                           const uint8_t *message, size_t size)
{
    struct etcd_client *client = context;
    struct etcd_clients *clients = client->clients;

    client->local = NULL;
    client_think(client);
    if (status != GRPC_OK) {
        client_judge_error(client, status, text);
        return;
    }
    client->answers++;
    clients->answers++;
    if (client->is_chunked || client->reads_late) {
        byte_buffer_append(&client->pieces, message, size);
        if (client->is_chunked)
            pb_join_chunks(&client->pieces);
        message = client->pieces.data;
        size = client->pieces.size;
    }
    client_check_header(client, &client->call, message, size);
    if (client->is_modelled) {
        pb_add_result(&clients->text, &clients->scratch, client->call.op, message, size);
        client_judge(client, text_take(&clients->text));
    }
    if (client->answered != NULL)
        client->answered(client, message, size);
    model_heap_release(&clients->scratch);
}

/* ---- calls ---- */

struct check_call client_describe(const struct etcd_client *client, unsigned node,
                                  const struct model_op *op, bool is_serializable)
{
    return (struct check_call){op,
                               client->caller,
                               is_serializable ? member_of(client, node)->step
                                               : client_model(client)->step,
                               client_now(client),
                               node,
                               member_of(client, node)->step,
                               client->clients->checks->lessors[node].awake_ms,
                               0};
}

static struct grpc_local_request client_request(struct etcd_client *client, const char *path)
{
    client->clients->calls++;
    return (struct grpc_local_request){.path = path,
                                       .message = client->clients->out.data,
                                       .size = client->clients->out.size,
                                       .token = client->token[0] != '\0' ? client->token : NULL,
                                       .peer = &client->peer,
                                       .requires_leader = client_one_in(client, 8),
                                       .context = client};
}

static void client_end_pause(void *context, uint64_t, void *)
{
    struct etcd_client *client = context;

    if (client->local == NULL || client->paused_call == NULL)
        return;
    grpc_local_piece_writable(client->paused_call);
    client->paused_call = NULL;
    etcd_member_wake(member_of(client, client->call.node));
}

static int client_on_chunk(void *context, struct grpc_call *call, const struct grpc_piece *piece)
{
    struct etcd_client *client = context;

    if (client->reads_late && !client->has_paused && client_one_in(client, 2)) {
        uint64_t pause_ns = random_between(&client->prng, 1, client->clients->options->election);

        client_trace(client, client->call.node, "pauses within its answer");
        client->has_paused = true;
        client->paused_call = call;
        world_at(client->clients->checks->world, client_now(client) + pause_ns, client_end_pause,
                 client, 0, NULL);
        return DECREE_FULL;
    }
    byte_buffer_append(&client->pieces, piece->data, piece->size);
    return 0;
}

/* Sends the request, and schedules the client's next action as a timeout. If that action comes
 * before the answer, client_give_up() decides whether to cancel the call. */
static void client_begin(struct etcd_client *client, const char *path)
{
    struct etcd_member *member = member_of(client, client->node);
    struct grpc_local_request request = client_request(client, path);
    uint64_t timeout_ns = client->clients->options->timeout;
    int error;

    request.done = client_on_done;
    client->call.term = least_term(member, path);
    /* In one run of four, writes and compactions overtake answers that are read late. */
    client->reads_late = client->is_modelled && client->stream == NULL &&
                         world_seed(client->clients->checks->world, "late", 0) % 4 == 0;
    client->has_paused = false;
    client->paused_call = NULL;
    if (client->is_chunked || client->reads_late) {
        request.piece = client_on_chunk;
        client->pieces.size = 0;
    }
    if (client->clients->checks->steady_ns == UINT64_MAX && client_one_in(client, 4))
        request.timeout_ms = timeout_ns / 2 / SIM_MILLISECOND;
    error = grpc_local_begin(&client->local, etcd_calls(member->etcd), &request);
    assert(error == 0);
    etcd_member_wake(member);
    client_rest(client, timeout_ns * (client_one_in(client, 4) ? 4 : 1));
}

void client_perform(struct etcd_client *client, const struct model_op *op, bool is_serializable)
{
    struct etcd_clients *clients = client->clients;
    const char *path = pb_request(&clients->out, op, is_serializable);

    client->call = client_describe(client, client->node, op, is_serializable);
    client->is_modelled = true;
    client->is_chunked = clients->options->inspect != 0 && op->kind == COMMAND_RANGE &&
                         op->order == MODEL_BY_KEY && op->min_mod == 0 && client_one_in(client, 3);
    client->answered = client->role->answered;
    if (model_op_writes(op) && !check_write_offered(clients->checks, &client->call))
        return;
    if (sim_trace_wants(clients->members->cluster->trace)) {
        text_add_op(&clients->text, op);
        client_trace(client, client->node, "%s%s", is_serializable ? "local " : "",
                     text_take(&clients->text));
    }
    client_begin(client, client->is_chunked ? "/etcdserverpb.KV/RangeStream" : path);
}

void client_invoke(struct etcd_client *client, const char *path, const char *what)
{
    client->call = client_describe(client, client->node, NULL, false);
    client->is_modelled = client->is_chunked = false;
    client->answered = client->role->answered;
    client_trace(client, client->node, "%s", what);
    client_begin(client, path);
}

static void client_on_login(struct etcd_client *client, const uint8_t *message, size_t size)
{
    const Etcdserverpb__AuthenticateResponse *response = client_read(
        client, &etcdserverpb__authenticate_response__descriptor, message, size);

    if (client->lies)
        etcd_checks_fail(client->clients->checks, "rights",
                         "node %u gives a token for a wrong password; expected a refusal",
                         client->call.node);
    if (response == NULL)
        return;
    (void)snprintf(client->token, sizeof(client->token), "%s", response->token);
    client->caller.revision = model_now(client_model(client))->rights->revision;
    client_rest(client, SIM_MICROSECOND);
}

/* Sends a login, sometimes with a wrong password. After a failed login, the client tries again
 * only when its next call is refused. It closes its stream first, because a stream would keep
 * the old token. */
static void client_log_in(struct etcd_client *client)
{
    client_close(client);
    client->needs_login = false;
    client->lies = client_one_in(client, 16);
    pb_string(&client->clients->out, 1, model_user_name(client->caller.user));
    pb_string(&client->clients->out, 2, client->lies ? "wrong" : PB_PASSWORD);
    client_invoke(client, "/etcdserverpb.Auth/Authenticate", "login");
    client->answered = client_on_login;
}

/* ---- streams ---- */

static int client_on_message(void *context, const uint8_t *message, size_t size)
{
    struct etcd_client *client = context;
    bool is_taken;

    client_check_header(client, &client->stream_call, message, size);
    is_taken = client->role->receive(client, message, size);
    model_heap_release(&client->clients->scratch);
    client->answers += is_taken;
    return is_taken ? 0 : DECREE_FULL;
}

/* Gathers the pieces of a large message. A client that does not read refuses the last piece. */
static int client_on_stream_piece(void *context, struct grpc_call *, const struct grpc_piece *piece)
{
    struct etcd_client *client = context;

    client->pieces.size = piece->at;
    byte_buffer_append(&client->pieces, piece->data, piece->size);
    if (client->pieces.size < piece->message_bytes)
        return 0;
    return client_on_message(client, client->pieces.data, client->pieces.size);
}

static void client_forget_stream(struct etcd_client *client)
{
    client->stream = NULL;
    client->has_said_all = false;
    if (client->role->closed != NULL)
        client->role->closed(client);
    if (client->stream_call.op != NULL)
        client_think(client);
}

/* Fails the run if a member has ended a stream without a reason. A member that stops is exempt,
 * because it drops the answers that it has not sent. */
static void client_judge_end(struct etcd_client *client, enum grpc_status status, const char *text)
{
    const struct etcd_member *member = client_stream_member(client);

    if (client->role->may_end == NULL || member->is_stopping || member->is_halted ||
        status == GRPC_UNAVAILABLE || strstr(text, "not supported for learner") != NULL ||
        (status == GRPC_OK && client->role->may_end(client)))
        return;
    etcd_checks_fail(client->clients->checks, client->role == &etcd_watcher ? "watches" : "leases",
                     "node %u ends a stream with \"%s\"; expected that it stays",
                     client->stream_call.node, text);
}

static void client_on_ended(void *context, enum grpc_status status, const char *text)
{
    struct etcd_client *client = context;

    client_trace(client, client->stream_call.node, "stream ends: %s", text);
    if (client->role->ended != NULL)
        client->role->ended(client, status, text);
    if (!client_is_refused(client, text)) {
        client_judge_end(client, status, text);
        if (status != GRPC_OK)
            client_move(client);
    }
    client->answers += client->stream_call.op != NULL && status == GRPC_UNKNOWN;
    client_forget_stream(client);
}

void client_open(struct etcd_client *client, const char *path, const struct model_op *waits_for)
{
    static const struct grpc_local_events events = {client_on_message, client_on_ended};
    struct etcd_member *member = member_of(client, client->node);
    struct grpc_local_request request = client_request(client, path);
    int error;

    assert(client->stream == NULL);
    request.piece = client_on_stream_piece;
    request.stays_open = waits_for == NULL;
    client->stream_call = client_describe(client, client->node, waits_for, false);
    client->stream_call.term = least_term(member, path);
    error = grpc_local_stream(&client->stream, etcd_calls(member->etcd), &request, &events);
    assert(error == 0);
    etcd_member_wake(member);
    if (waits_for != NULL)
        client_rest(client,
                    random_between(&client->prng, 0, 6 * client->clients->options->timeout));
}

void client_send(struct etcd_client *client)
{
    struct byte_buffer *out = &client->clients->out;
    int error = grpc_local_send(client->stream, out->data, out->size);

    assert(error == 0);
    out->size = 0;
    client->clients->calls++;
    etcd_member_wake(member_of(client, client->stream_call.node));
}

void client_half_close(struct etcd_client *client)
{
    client_trace(client, client->stream_call.node, "sends no more");
    client->has_said_all = true;
    grpc_local_half_close(client->stream);
    etcd_member_wake(client_stream_member(client));
}

void client_read_on(struct etcd_client *client)
{
    grpc_local_writable(client->stream);
    etcd_member_wake(client_stream_member(client));
}

void client_close(struct etcd_client *client)
{
    if (client->stream == NULL)
        return;
    client_trace(client, client->stream_call.node, "leaves its stream");
    grpc_local_cancel(client->stream);
    etcd_member_wake(member_of(client, client->stream_call.node));
    client_forget_stream(client);
}

/* The time limit for an answer is longer in two cases. First, the members may have room for only a
 * few reads. Reads then crowd each other out, and each is repeated only after a timeout. Second,
 * the called member may not have caught up since the faults. It may still be waiting for a
 * checkpoint, or for its last slow sync. */
uint64_t client_patience_ns(const struct etcd_client *client)
{
    const struct etcd_clients *clients = client->clients;
    const struct etcd_member *member = member_of(
        client, client->local != NULL ? client->call.node : client->stream_call.node);
    bool may_be_slow = clients->options->reads_max < clients->count ||
                       client_model(client)->steps[member->step].at_ns < clients->checks->steady_ns;

    return ANSWER_NS + 4 * clients->checks->slack_ns +
           (clients->options->stall != 0 ? 2 * clients->options->stall_time : 0) +
           (may_be_slow ? SLOW_ELECTIONS * clients->options->election : 0);
}

/* Cancels a call after its timeout, and returns true. But if the cluster has been steady since
 * the call began, it must answer. The client then keeps waiting, and this returns false. */
static bool client_give_up(struct etcd_client *client)
{
    struct etcd_checks *checks = client->clients->checks;

    if (checks->steady_ns <= client->call.sent_ns) {
        if (client_now(client) > client->call.sent_ns + client_patience_ns(client))
            etcd_checks_fail(
                checks, "liveness",
                "node %u leaves a call of client %u open; expected that a steady cluster answers",
                client->call.node, client->id);
        client_rest(client, client->clients->options->election);
        return false;
    }
    client_trace(client, client->call.node, "gives up");
    grpc_local_cancel(client->local);
    client->local = NULL;
    etcd_member_wake(member_of(client, client->call.node));
    client_move(client);
    return true;
}

/* Runs a client's next action. A client that is still waiting for a lock gives that up, but only
 * during ETCD_PHASE_WORK. In later phases it waits without a limit. */
static void client_act(void *context, uint64_t turn, void *)
{
    struct etcd_client *client = context;
    struct etcd_clients *clients = client->clients;
    uint64_t pause_ns = clients->options->heartbeat;

    if (turn != client->turn)
        return;
    if (client->stream != NULL && client->stream_call.op != NULL) {
        if (clients->phase == ETCD_PHASE_WORK)
            client_close(client);
        return;
    }
    if (client->local != NULL && !client_give_up(client))
        return;
    if (clients->phase != ETCD_PHASE_WORK && client->role->waits == NULL)
        return;
    clients->out.size = 0;
    if (!client->needs_login)
        pause_ns = client->role->act(client);
    else if (client_member(client) != NULL)
        client_log_in(client);
    client->is_stirred = false;
    if (turn == client->turn)
        client_rest(client, pause_ns);
}

/* ---- all clients ---- */

static void clients_on_rest(void *context, unsigned node, int64_t revision)
{
    struct etcd_clients *clients = context;

    for (unsigned i = 0; i < clients->count; i++) {
        struct etcd_client *client = clients->all[i];

        if (client->stream != NULL && client->stream_call.node == node &&
            client->role->rests != NULL)
            client->role->rests(client, revision);
    }
}

static void clients_on_steps(void *context, unsigned node)
{
    struct etcd_clients *clients = context;

    for (unsigned i = 0; i < clients->count && clients->phase == ETCD_PHASE_WORK; i++) {
        struct etcd_client *client = clients->all[i];

        if (client->stream != NULL && client->stream_call.node == node &&
            client->role->sees != NULL)
            client->role->sees(client);
    }
}

static void clients_on_chance(void *context, unsigned node, int64_t lease)
{
    struct etcd_clients *clients = context;

    for (unsigned i = 0; i < clients->count && clients->phase == ETCD_PHASE_WORK; i++)
        if (clients->all[i]->role->tempt != NULL && clients->all[i]->local == NULL)
            clients->all[i]->role->tempt(clients->all[i], node, lease);
}

void etcd_clients_stir(struct etcd_clients *clients, uint64_t within_ns)
{
    for (unsigned i = 0; i < clients->count; i++) {
        struct etcd_client *client = clients->all[i];

        client->is_stirred = client_one_in(client, 2);
        if (client->is_stirred && client->local == NULL &&
            (client->stream == NULL || client->stream_call.op == NULL))
            client_rest(client, random_between(&client->prng, 0, within_ns));
    }
}

/* Makes clients act right after a change of leader. At that time the old leader may not know that
 * it is deposed, and the new leader has not caught up. */
static void clients_on_trace(void *context, struct sim_node *node, const struct decree_trace *trace)
{
    if (trace->type == DECREE_TRACE_ADOPTED)
        etcd_clients_stir(context, node->cluster->options->heartbeat);
}

void etcd_clients_init(struct etcd_clients *clients, struct etcd_members *members)
{
    *clients = (struct etcd_clients){.members = members,
                                     .checks = members->checks,
                                     .options = members->options,
                                     .phase = ETCD_PHASE_WORK,
                                     .nodes = sim_cluster_everyone(members->cluster)};
    members->on_rest = clients_on_rest;
    members->on_steps = clients_on_steps;
    members->on_chance = clients_on_chance;
    members->context = clients;
    members->cluster->observer = (struct sim_observer){.context = clients,
                                                       .on_trace = clients_on_trace};
}

void etcd_clients_release(struct etcd_clients *clients)
{
    for (unsigned i = 0; i < clients->count; i++) {
        if (clients->all[i]->role->release != NULL)
            clients->all[i]->role->release(clients->all[i]);
        byte_buffer_release(&clients->all[i]->pieces);
    }
    byte_buffer_release(&clients->out);
    byte_buffer_release(&clients->text);
    model_heap_release(&clients->scratch);
}

void etcd_clients_add(struct etcd_clients *clients, const struct etcd_role *role)
{
    struct etcd_client *client = model_new(&clients->checks->model.heap, role->size);

    assert(clients->count < ETCD_CLIENTS_MAX);
    clients->all[clients->count++] = client;
    clients->user_count += !role->is_operator;
    *client = (struct etcd_client){.clients = clients, .role = role, .id = clients->count};
    prng_init(&client->prng, world_seed(clients->checks->world, "etcd client", client->id));
    (void)snprintf(client->peer.address, sizeof(client->peer.address), "host%u:%u", client->id % 3,
                   client->id);
    if (role == &etcd_keeper)
        client->caller = clients->all[client->id - 2]->caller;
    else if (role != &etcd_administrator && !role->is_operator)
        client->caller.user = (unsigned)prng_below(&client->prng, MODEL_NAMES);
    client_move(client);
    client_rest(client, random_between(&client->prng, 0, clients->options->election));
}

void etcd_clients_use(struct etcd_clients *clients, unsigned nodes)
{
    clients->nodes = nodes;
    for (unsigned i = 0; i < clients->count; i++) {
        struct etcd_client *client = clients->all[i];

        if ((nodes >> client->stream_call.node & 1) == 0)
            client_close(client);
        if ((nodes >> client->node & 1) == 0)
            client_move(client);
    }
}
