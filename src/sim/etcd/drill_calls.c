/* SPDX-License-Identifier: MIT */
/* drill_calls.c -- sends gRPC calls to the members, and checks their answers, for the scripted
 * scenarios ("drills") that end a run; see drill.h. */
#include "drill.h"

#include "method_table.h"

/* ---- calls ---- */

static int call_on_message(void *context, const uint8_t *message, size_t size)
{
    struct drill_call *call = context;

    call->answer = (uint8_t *)model_string(&call->drill->heap, message, size);
    call->size = size;
    return 0;
}

/* Receives a piece of an answer. It refuses one piece in three, to simulate a slow reader. */
static int call_on_piece(void *context, struct grpc_call *sender, const struct grpc_piece *piece)
{
    struct drill_call *call = context;

    call->blocked = drill_one_in(call->drill, 3) ? sender : NULL;
    if (call->blocked != NULL)
        return DECREE_FULL;
    if (piece->at == 0)
        call->answer = model_new(&call->drill->heap, piece->message_bytes);
    call->size = piece->at + piece->size;
    assert(call->size <= piece->message_bytes);
    memcpy(call->answer + piece->at, piece->data, piece->size);
    return 0;
}

static void call_on_end(void *context, enum grpc_status status, const char *text)
{
    struct drill_call *call = context;

    call->local = NULL;
    call->status = status;
    call->text = status == GRPC_OK ? "OK" : drill_text(call->drill, "%s", text);
    sim_trace_put(call->drill->cluster->trace, drill_now(call->drill), call->check.node, "= %s",
                  call->text);
}

static void call_on_done(void *context, enum grpc_status status, const char *text,
                         const uint8_t *message, size_t size)
{
    if (size > 0)
        (void)call_on_message(context, message, size);
    call_on_end(context, status, text);
}

static bool path_is_stream(const char *path)
{
    for (const struct method *row = method_table; row->path != NULL; row++)
        if (strcmp(row->path, path) == 0)
            return row->stream != NULL;
    return false;
}

struct drill_call *drill_begin(struct drill *drill, unsigned node, const char *path)
{
    static const struct grpc_local_events events = {call_on_message, call_on_end};
    struct drill_call *call = model_new(&drill->heap, sizeof(*call));
    struct etcd_member *member = drill_member(drill, node);
    struct grpc_local_request request = {.path = path,
                                         .message = drill->out.data,
                                         .size = drill->out.size,
                                         .token = drill->token,
                                         .context = call};
    int error;

    *call = (struct drill_call){
        .drill = drill,
        .check = {.caller = {MODEL_ROOT, model_now(drill->model)->rights->revision},
                  .floor = drill->model->step,
                  .node = node},
        .status = GRPC_UNAVAILABLE,
        .text = "no answer"};
    drill->out.size = 0;
    if (!drill_goes_on(drill) || !etcd_member_serves(member))
        return call;
    sim_trace_put(drill->cluster->trace, drill_now(drill), node, "%s", strrchr(path, '.') + 1);
    if (path_is_stream(path)) {
        error = grpc_local_stream(&call->local, etcd_calls(member->etcd), &request, &events);
    } else {
        request.done = call_on_done;
        request.piece = call_on_piece;
        error = grpc_local_begin(&call->local, etcd_calls(member->etcd), &request);
    }
    assert(error == 0);
    etcd_member_wake(member);
    return call;
}

void drill_cancel(struct drill_call *call)
{
    if (call->local == NULL)
        return;
    grpc_local_cancel(call->local);
    call->local = NULL;
    etcd_member_wake(drill_member(call->drill, call->check.node));
}

void drill_await(struct drill_call *call)
{
    uint64_t since_ns = drill_now(call->drill);

    while (drill_waits(call->drill, since_ns, "an answer") && call->local != NULL) {
        if (call->blocked == NULL)
            continue;
        grpc_local_piece_writable(call->blocked);
        call->blocked = NULL;
        etcd_member_wake(drill_member(call->drill, call->check.node));
    }
    drill_cancel(call);
}

/* Returns true if the call has ended without showing whether it took effect. The status is not
 * enough to tell, because locks and elections report all errors with the status UNKNOWN. So this
 * also looks for such errors in the text. */
bool drill_is_unknown(const struct drill_call *call)
{
    return call->status == GRPC_UNAVAILABLE || call->status == GRPC_DEADLINE_EXCEEDED ||
           strstr(call->text, "timed out") != NULL ||
           strstr(call->text, "leader changed") != NULL ||
           strstr(call->text, GRPC_OUTCOME_UNKNOWN_TEXT) != NULL;
}

struct drill_call *drill_call(struct drill *drill, unsigned node, const char *path)
{
    uint64_t since_ns = drill_now(drill);
    size_t size = drill->out.size;
    struct drill_call *call;

    do {
        drill->out.size = size;
        call = drill_begin(drill, node, path);
        drill_await(call);
    } while (drill_is_unknown(call) && drill_waits(drill, since_ns, "that a call gets through"));
    return call;
}

void *drill_read(const struct drill_call *call, const ProtobufCMessageDescriptor *descriptor)
{
    void *answer = call->status == GRPC_OK
                       ? pb_read(&call->drill->heap, descriptor, call->answer, call->size)
                       : NULL;

    drill_expect(call->drill, answer != NULL, "node %u answers \"%s\"; expected a %s",
                 call->check.node, call->text, descriptor->short_name);
    return answer;
}

void drill_expect_error(const struct drill_call *call, const char *words)
{
    drill_expect(call->drill, call->status != GRPC_OK && strstr(call->text, words) != NULL,
                 "node %u answers \"%s\"; expected the error \"%s\"", call->check.node, call->text,
                 words);
}

/* ---- calls that the model knows ---- */

struct model_op *drill_op(struct drill *drill, enum command_op kind, const char *key,
                          const char *end)
{
    struct model_op *op = model_new(&drill->heap, sizeof(*op));

    *op = (struct model_op){.kind = kind, .key = key, .end = end};
    return op;
}

struct model_op *drill_put(struct drill *drill, const char *key, size_t value_bytes)
{
    struct model_op *op = drill_op(drill, COMMAND_PUT, key, "");
    uint8_t *value = memset(model_new(&drill->heap, value_bytes + 1), '.', value_bytes);

    /* Use only two letters, so that many values have the same prefix. */
    for (size_t i = 0; i < value_bytes && i < 16; i++)
        value[i] = drill_one_in(drill, 2) ? 'x' : 'y';
    op->value = (struct kv_bytes){value, value_bytes};
    return op;
}

struct drill_call *drill_offer(struct drill *drill, unsigned node, const struct model_op *op)
{
    struct drill_call *call = drill_begin(drill, node, pb_request(&drill->out, op, false));

    call->check.op = op;
    if (model_op_writes(op))
        (void)check_write_offered(&drill->etcd->checks, &call->check);
    return call;
}

static bool call_lacks_room(const struct drill_call *call)
{
    return strstr(call->text, kv_error_text(KV_NO_SPACE)) != NULL;
}

void drill_judge(struct drill_call *call)
{
    struct drill *drill = call->drill;
    struct byte_buffer text = {0};

    drill_await(call);
    if (drill_is_unknown(call) || !drill_goes_on(drill))
        return;
    if (call_lacks_room(call)) {
        check_refused(&drill->etcd->checks, &call->check, false);
        return;
    }
    if (call->status == GRPC_OK) {
        pb_add_result(&text, &drill->heap, call->check.op, call->answer, call->size);
    } else {
        text_add(&text, "error");
        text_add(&text, call->text + strcspn(call->text, ":"));
    }
    check_answered(&drill->etcd->checks, &call->check, text_take(&text));
    byte_buffer_release(&text);
}

bool drill_try(struct drill *drill, unsigned node, const struct model_op *op)
{
    uint64_t since_ns = drill_now(drill);
    struct drill_call *call;

    do {
        call = drill_offer(drill, node, op);
        drill_judge(call);
    } while (drill_is_unknown(call) && drill_waits(drill, since_ns, "that a call gets through"));
    return !call_lacks_room(call);
}

void drill_perform(struct drill *drill, unsigned node, const struct model_op *op)
{
    drill_expect(drill, drill_try(drill, node, op),
                 "node %u has no room for a write of \"%s\"; expected that it takes it", node,
                 op->key);
}

void drill_clear(struct drill *drill, unsigned node, const char *key)
{
    struct model_op *compaction = drill_op(drill, COMMAND_COMPACT, "", "");

    drill_perform(drill, node, drill_op(drill, COMMAND_DELETE_RANGE, key, MODEL_NO_END));
    compaction->number = model_now(drill->model)->revision;
    drill_perform(drill, node, compaction);
}
