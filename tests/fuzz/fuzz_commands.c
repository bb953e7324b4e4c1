/* SPDX-License-Identifier: MIT */
/* fuzz_commands.c -- fuzzes the commands of the three state machines, and the requests that
 * decree decodes without protobuf-c.
 *
 * Each part is a command or a request. One store applies the commands as they are. A second
 * store applies them after they were decoded and encoded again, and does long work in the
 * smallest slices. The two stores must stay equal. For a request, decree's decoder must agree
 * with protobuf-c.
 */
#include "fuzz.h"
#include "holdback.h"
#include "ordered_log.h"
#include "protobuf_json.h"
#include "rpc.pb-c.h"
#include "sample_store.h"
#include "txn_request.h"
#include "watch_messages.h"

enum part { STORE, TIDY, LOG, BROADCAST, RANGE, PUT, DELETE, COMPACT, TXN, WATCH, PARTS };

#define ARENA_BYTES (64u << 20)
#define OPS_MAX 128u
#define SAME(own, theirs) fuzz_equal((own).data, (own).size, (theirs).data, (theirs).len)

struct bed {
    struct kv *plain, *again; /* NULL before the first command */
    struct ordered_log *log;
    struct holdback holdback;
    struct arena arena;
};

/* ---- commands ---- */

static void *allocate(struct bed *bed, size_t count, size_t size)
{
    void *memory = arena_alloc(&bed->arena, count * size + 1);

    assert(memory != NULL);
    return memory;
}

static struct command unfold(struct bed *bed, struct command command);

static struct command_txn unfold_txn(struct bed *bed, struct command_txn_body body)
{
    size_t op_count = body.success_count + body.failure_count;
    struct command_compare *compares = allocate(bed, body.compare_count, sizeof(*compares));
    struct command *ops = allocate(bed, op_count, sizeof(*ops));
    struct reader items;

    reader_init(&items, body.items.data, body.items.size);
    for (size_t i = 0; i < body.compare_count; i++)
        compares[i] = command_read_compare(&items);
    for (size_t i = 0; i < op_count; i++)
        ops[i] = unfold(bed, command_read_op(&items));
    assert(reader_done(&items));
    return (struct command_txn){
        compares,          ops, ops + body.success_count, body.compare_count, body.success_count,
        body.failure_count};
}

/* Converts a decoded command for the encoder: the decoder leaves lists as bytes, and the encoder
 * takes arrays. */
static struct command unfold(struct bed *bed, struct command command)
{
    struct reader items;

    if (command.op == COMMAND_TXN) {
        command.u.txn = unfold_txn(bed, command.u.txn_body);
    } else if (command.op == COMMAND_LEASE_CHECKPOINT) {
        struct command_checkpoint *checkpoint = &command.u.checkpoint;
        struct command_lease_grant *all = allocate(bed, checkpoint->lease_count, sizeof(*all));

        reader_init(&items, checkpoint->items.data, checkpoint->items.size);
        for (size_t i = 0; i < checkpoint->lease_count; i++)
            all[i] = command_read_lease(&items);
        checkpoint->leases = all;
    } else if (command.op == COMMAND_MEMBER) {
        struct kv_bytes *all = allocate(bed, command.u.member.url_count, sizeof(*all));

        reader_init(&items, command.u.member.items.data, command.u.member.items.size);
        for (size_t i = 0; i < command.u.member.url_count; i++)
            all[i] = command_read_url(&items);
        command.u.member.urls = all;
    } else if (command.op == COMMAND_LEASE_RENEWALS || command.op == COMMAND_LEASE_QUESTION) {
        int64_t *all = allocate(bed, command.u.lease_ids.id_count, sizeof(*all));

        reader_init(&items, command.u.lease_ids.items.data, command.u.lease_ids.items.size);
        for (size_t i = 0; i < command.u.lease_ids.id_count; i++)
            all[i] = command_read_id(&items);
        command.u.lease_ids.ids = all;
    }
    return command;
}

static bool take_command(struct bed *bed, const uint8_t *data, size_t size)
{
    struct kv_result first, second;
    struct byte_buffer bytes = {0};
    struct command command;

    if (bed->plain == NULL) {
        bed->plain = kv_new(NULL);
        bed->again = kv_new(&(struct kv_options){.keys_per_step = 1});
    }
    kv_query(bed->plain, data, size, &first);
    kv_prefetch(bed->plain, &(struct kv_bytes){data, size}, 1);
    kv_apply(bed->plain, data, size, &first);
    if (!command_decode(data, size, &command)) {
        assert(first.error == KV_MALFORMED);
        return false;
    }
    command = unfold(bed, command);
    store_encode(&command, &bytes);
    assert(bytes.size <= size);
    kv_apply(bed->again, bytes.data, bytes.size, &second);
    assert(first.error == second.error && first.revision == second.revision);
    assert(first.deleted == second.deleted && first.succeeded == second.succeeded);
    byte_buffer_release(&bytes);
    return true;
}

static bool take_item(struct bed *bed, const uint8_t *data, size_t size)
{
    struct log_user user;
    size_t head = log_user_decode(data, size, &user);
    struct ordered_log_result result;
    struct log_command sent, kept;

    if (bed->log == NULL)
        bed->log = ordered_log_new();
    result = ordered_log_apply(bed->log, data + head, size - head);
    if (result.entered && result.index >= ordered_log_readable(bed->log)) {
        assert(log_command_decode(data + head, size - head, &sent));
        kept = ordered_log_item(bed->log, result.index, NULL);
        assert(kept.request_id == sent.request_id && kept.value_count == sent.value_count);
        for (uint32_t i = 0; i < sent.value_count; i++) {
            struct decree_log_value a = log_command_next(&sent), b = log_command_next(&kept);

            assert(fuzz_equal(a.data, a.size, b.data, b.size));
        }
    }
    ordered_log_sweep(bed->log, UINT64_MAX);
    assert(ordered_log_scrub(bed->log, UINT32_MAX).rot == NULL);
    return result.error == 0;
}

static bool take_broadcast(struct bed *bed, const uint8_t *data, size_t size)
{
    struct envelope envelope, again;
    uint8_t head[ENVELOPE_BYTES_MAX];

    assert(holdback_take_in(&bed->holdback, data, (uint32_t)size));
    while (holdback_next(&bed->holdback, &envelope))
        assert(envelope_member(&envelope) != 0);
    if (!envelope_read(&envelope, data, (uint32_t)size))
        return false;
    assert(envelope_read(&again, head, envelope_write(&envelope, head)));
    assert(again.origin == envelope.origin && again.incarnation == envelope.incarnation &&
           again.sequence == envelope.sequence);
    return true;
}

/* ---- requests ----
 *
 * Each judge returns whether decree's decoder accepts the bytes. `theirs` is protobuf-c's
 * result, and may be NULL. */

static bool judge_range(const uint8_t *data, size_t size, const Etcdserverpb__RangeRequest *theirs)
{
    struct range_request own;

    if (!range_request_read(data, size, &own))
        return false;
    (void)check_range(&own);
    if (theirs == NULL)
        return true;
    assert(SAME(own.key, theirs->key) && SAME(own.range_end, theirs->range_end));
    assert(own.limit == theirs->limit && own.revision == theirs->revision);
    assert(own.sort_order == (int32_t)theirs->sort_order &&
           own.sort_target == (int32_t)theirs->sort_target);
    assert(own.serializable == theirs->serializable && own.keys_only == theirs->keys_only &&
           own.count_only == theirs->count_only);
    assert(own.min_mod_revision == theirs->min_mod_revision &&
           own.max_mod_revision == theirs->max_mod_revision);
    assert(own.min_create_revision == theirs->min_create_revision &&
           own.max_create_revision == theirs->max_create_revision);
    return true;
}

static bool judge_put(const uint8_t *data, size_t size, const Etcdserverpb__PutRequest *theirs)
{
    struct put_request own;

    if (!put_request_read(data, size, &own))
        return false;
    (void)check_put(&own);
    assert(theirs == NULL ||
           (SAME(own.key, theirs->key) && SAME(own.value, theirs->value) &&
            own.lease == theirs->lease && own.prev_kv == theirs->prev_kv &&
            own.ignore_value == theirs->ignore_value && own.ignore_lease == theirs->ignore_lease));
    return true;
}

static bool judge_delete(const uint8_t *data, size_t size,
                         const Etcdserverpb__DeleteRangeRequest *theirs)
{
    struct delete_range_request own;

    if (!delete_range_request_read(data, size, &own))
        return false;
    assert(theirs == NULL || (SAME(own.key, theirs->key) && own.prev_kv == theirs->prev_kv &&
                              SAME(own.range_end, theirs->range_end)));
    return true;
}

static bool judge_compaction(const uint8_t *data, size_t size,
                             const Etcdserverpb__CompactionRequest *theirs)
{
    struct compaction_request own;

    if (!compaction_request_read(data, size, &own))
        return false;
    assert(theirs == NULL ||
           (own.revision == theirs->revision && own.physical == theirs->physical));
    return true;
}

static void assert_same_txn(const struct command_txn *own, const Etcdserverpb__TxnRequest *theirs);

static void assert_same_op(const struct command *own, const Etcdserverpb__RequestOp *theirs)
{
    if (theirs->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN) {
        assert(own->op == COMMAND_TXN);
        assert_same_txn(&own->u.txn, theirs->request_txn);
    } else if (theirs->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT) {
        assert(own->op == COMMAND_PUT && SAME(own->u.put.key, theirs->request_put->key) &&
               SAME(own->u.put.value, theirs->request_put->value));
    } else if (theirs->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE) {
        assert(own->op == COMMAND_RANGE && SAME(own->u.range.key, theirs->request_range->key));
    } else {
        assert(own->op == COMMAND_DELETE_RANGE &&
               SAME(own->u.delete_range.range_end, theirs->request_delete_range->range_end));
    }
}

static void assert_same_txn(const struct command_txn *own, const Etcdserverpb__TxnRequest *theirs)
{
    assert(own->compare_count == theirs->n_compare && own->success_count == theirs->n_success &&
           own->failure_count == theirs->n_failure);
    for (size_t i = 0; i < own->compare_count; i++)
        assert(SAME(own->compares[i].key, theirs->compare[i]->key) &&
               SAME(own->compares[i].range_end, theirs->compare[i]->range_end));
    for (size_t i = 0; i < own->success_count; i++)
        assert_same_op(&own->success[i], theirs->success[i]);
    for (size_t i = 0; i < own->failure_count; i++)
        assert_same_op(&own->failure[i], theirs->failure[i]);
}

/* A txn that passes the checks goes on to the stores, which must understand its command. */
static bool judge_txn(struct bed *bed, const uint8_t *data, size_t size,
                      const Etcdserverpb__TxnRequest *theirs)
{
    struct byte_buffer command = {0};
    struct txn_request *own;
    enum etcd_error error = txn_request_read(&bed->arena, OPS_MAX, data, size, &own);

    if (own == NULL)
        return error != ETCD_OK;
    if (theirs != NULL) {
        assert_same_txn(&own->command.u.txn, theirs);
        return true;
    }
    store_encode(&own->command, &command);
    assert(take_command(bed, command.data, command.size));
    byte_buffer_release(&command);
    return true;
}

static bool judge_watch(const uint8_t *data, size_t size, const Etcdserverpb__WatchRequest *theirs)
{
    const Etcdserverpb__WatchCreateRequest *create;
    struct watch_request own;

    if (!watch_request_read(data, size, &own))
        return false;
    if (theirs == NULL)
        return true;
    assert((int)own.kind == (int)theirs->request_union_case);
    assert(own.kind != WATCH_CANCEL || own.id == theirs->cancel_request->watch_id);
    if (own.kind != WATCH_CREATE)
        return true;
    create = theirs->create_request;
    assert(SAME(own.key, create->key) && SAME(own.range_end, create->range_end));
    assert(own.start_revision == create->start_revision && own.id == create->watch_id);
    assert(own.prev_kv == create->prev_kv && own.fragment == create->fragment &&
           own.progress_notify == create->progress_notify);
    return true;
}

static const ProtobufCMessageDescriptor *const descriptors[PARTS] = {
    [RANGE] = &etcdserverpb__range_request__descriptor,
    [PUT] = &etcdserverpb__put_request__descriptor,
    [DELETE] = &etcdserverpb__delete_range_request__descriptor,
    [COMPACT] = &etcdserverpb__compaction_request__descriptor,
    [TXN] = &etcdserverpb__txn_request__descriptor,
    [WATCH] = &etcdserverpb__watch_request__descriptor};

static bool judge(struct bed *bed, enum part kind, const uint8_t *data, size_t size,
                  const void *theirs)
{
    return kind == RANGE     ? judge_range(data, size, theirs)
           : kind == PUT     ? judge_put(data, size, theirs)
           : kind == DELETE  ? judge_delete(data, size, theirs)
           : kind == COMPACT ? judge_compaction(data, size, theirs)
           : kind == TXN     ? judge_txn(bed, data, size, theirs)
                             : judge_watch(data, size, theirs);
}

/* Compares decree's decoder with protobuf-c. The raw input is not suitable for that: protobuf-c
 * accepts odd bytes, such as numbers that overflow, and keeps unknown fields. So the message is
 * first normalised by converting it to JSON and back. The two decoders are compared on the bytes
 * of the result. */
static bool take_request(struct bed *bed, enum part kind, const uint8_t *data, size_t size)
{
    ProtobufCMessage *message = protobuf_c_message_unpack(descriptors[kind], &bed->arena.allocator,
                                                          size, data);
    bool is_accepted = judge(bed, kind, data, size, NULL);
    char error_text[PROTOBUF_JSON_SENTENCE_BYTES];
    struct byte_buffer json = {0};

    if (message != NULL)
        protobuf_json_write(&json, message);
    if (message != NULL && protobuf_json_read(&message, (const char *)json.data, json.size, NULL,
                                              descriptors[kind], &bed->arena, error_text) == 0) {
        uint8_t *packed = allocate(bed, protobuf_c_message_get_packed_size(message), 1);

        assert(judge(bed, kind, packed, protobuf_c_message_pack(message, packed), message));
    }
    byte_buffer_release(&json);
    return is_accepted;
}

static bool take_part(void *context, unsigned kind, const uint8_t *data, size_t size)
{
    struct bed *bed = context;

    arena_reset(&bed->arena);
    kind %= PARTS;
    if (kind == TIDY && bed->again != NULL)
        (void)kv_tidy(bed->again);
    return kind == STORE       ? take_command(bed, data, size)
           : kind == LOG       ? take_item(bed, data, size)
           : kind == BROADCAST ? take_broadcast(bed, data, size)
                               : kind == TIDY || take_request(bed, kind, data, size);
}

bool fuzz_take(const uint8_t *data, size_t size)
{
    struct bed bed = {0};
    bool is_accepted;

    holdback_init(&bed.holdback);
    arena_init_small(&bed.arena, ARENA_BYTES);
    is_accepted = fuzz_each_part(data, size, take_part, &bed);
    if (bed.plain != NULL) {
        store_assert_equal(bed.plain, bed.again);
        store_assert_round_trips(bed.again);
    }
    kv_free(bed.plain);
    kv_free(bed.again);
    ordered_log_free(bed.log);
    holdback_release(&bed.holdback);
    arena_release(&bed.arena);
    return is_accepted;
}

/* ---- seeds ---- */

static void add_command(void *input, const uint8_t *data, size_t size)
{
    fuzz_add_part(input, STORE, data, size);
}

static void seed_requests(void)
{
    static const struct {
        enum part kind;
        const char *json;
    } requests[] = {
        {RANGE, "{\"key\":\"YQ==\",\"range_end\":\"eg==\",\"limit\":3,\"revision\":2,"
                "\"sort_order\":2,\"sort_target\":1,\"serializable\":true,\"keys_only\":true,"
                "\"min_mod_revision\":1,\"max_create_revision\":9}"},
        {PUT, "{\"key\":\"YQ==\",\"value\":\"MQ==\",\"lease\":7,\"prev_kv\":true}"},
        {DELETE, "{\"key\":\"YQ==\",\"range_end\":\"AA==\",\"prev_kv\":true}"},
        {COMPACT, "{\"revision\":2,\"physical\":true}"},
        {TXN, "{\"compare\":[{\"key\":\"YQ==\",\"target\":2,\"result\":2,\"mod_revision\":5},"
              "{\"key\":\"YQ==\",\"range_end\":\"eg==\",\"target\":3,\"value\":\"MQ==\"}],"
              "\"success\":[{\"request_put\":{\"key\":\"Yg==\",\"value\":\"Mg==\"}},"
              "{\"request_txn\":{\"failure\":[{\"request_put\":{\"key\":\"Yw==\"}}]}}],"
              "\"failure\":[{\"request_range\":{\"key\":\"YQ==\",\"limit\":1}},"
              "{\"request_delete_range\":{\"key\":\"YQ==\",\"range_end\":\"Yg==\"}},"
              "{\"request_put\":{\"key\":\"ZA==\"}}]}"},
        {WATCH, "{\"create_request\":{\"key\":\"YQ==\",\"range_end\":\"Yg==\",\"start_revision\":3,"
                "\"filters\":[0,1],\"prev_kv\":true,\"watch_id\":4,\"fragment\":true}}"},
        {WATCH, "{\"cancel_request\":{\"watch_id\":4}}"},
        {WATCH, "{\"progress_request\":{}}"}};
    char error_text[PROTOBUF_JSON_SENTENCE_BYTES];
    uint8_t packed[256];
    struct arena arena;

    arena_init(&arena, ARENA_BYTES);
    for (size_t i = 0; i < FUZZ_COUNT(requests); i++) {
        ProtobufCMessage *message;

        assert(protobuf_json_read(&message, requests[i].json, strlen(requests[i].json), NULL,
                                  descriptors[requests[i].kind], &arena, error_text) == 0);
        fuzz_seed_part(requests[i].kind, packed, protobuf_c_message_pack(message, packed));
    }
    arena_release(&arena);
}

static void seed_other_machines(void)
{
    static const struct decree_log_value values[] = {{(const uint8_t *)"ab", 2},
                                                     {(const uint8_t *)"", 0}};
    struct byte_buffer items = {0}, messages = {0};
    uint8_t bytes[64] = {0};

    fuzz_add_part(&items, LOG, bytes, log_limits_encode(&(struct log_limits){2, 100}, bytes));
    for (uint32_t i = 0; i < 4; i++) {
        struct log_command item = {.origin = 1, .request_id = i, .value_count = 1 + i % 2};
        size_t head = i == 3 ? LOG_USER_HEAD_BYTES + 1 : 0, size = log_command_size(&item, values);
        struct envelope envelope = {.origin = 2, .incarnation = 1, .sequence = 4 - i};

        log_user_encode(&(struct log_user){2, (const uint8_t *)"u", 1}, bytes);
        log_command_encode(&item, values, bytes + head, size);
        fuzz_add_part(&items, LOG, bytes, head + size);
        fuzz_add_part(&messages, BROADCAST, bytes, envelope_write(&envelope, bytes) + 2);
    }
    fuzz_seed(&items);
    fuzz_seed(&messages);
    byte_buffer_release(&items);
    byte_buffer_release(&messages);
}

void fuzz_make_seeds(void)
{
    static const unsigned sets[] = {SAMPLE_KEYS, SAMPLE_LEASES, SAMPLE_CLUSTER, SAMPLE_USERS,
                                    SAMPLE_MANY_KEYS | SAMPLE_KEYS};

    for (size_t i = 0; i < FUZZ_COUNT(sets); i++) {
        struct byte_buffer input = {0};

        sample_commands(sets[i], add_command, &input);
        fuzz_add_part(&input, TIDY, NULL, 0);
        fuzz_seed(&input);
        byte_buffer_release(&input);
    }
    seed_requests();
    seed_other_machines();
}
