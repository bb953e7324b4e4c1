/* SPDX-License-Identifier: MIT */
/* kube_traffic.c -- makes the calls and watches of bench/kube_load; see kube_traffic.h. */
#include "kube_traffic.h"

#include <stdlib.h>
#include <string.h>

#define BULK_PUTS_MAX 128u /* etcd's default limit of a txn */
#define BULK_BYTES 400000u
#define TXN_RANGES 100u
#define LEASE_SECONDS 3600u /* No lease ends during a case. */
#define PAGE_KEYS 500u
#define PAGE_KEYS_WITHOUT_VALUES 10000u
#define REPEAT_NS UINT64_C(50000000)
#define GIVE_UP_NS UINT64_C(120000000000)

static const char RANGE[] = "/etcdserverpb.KV/Range", PUT[] = "/etcdserverpb.KV/Put",
                  TXN[] = "/etcdserverpb.KV/Txn", COMPACT[] = "/etcdserverpb.KV/Compact",
                  WATCH[] = "/etcdserverpb.Watch/Watch", GRANT[] = "/etcdserverpb.Lease/LeaseGrant",
                  SNAPSHOT[] = "/etcdserverpb.Maintenance/Snapshot";

struct kube_call {
    enum kube_purpose purpose;
    uint32_t server;
    struct kube_kind *kind;
    uint64_t due_ns, failed_ns;
    struct kube_call *next_failed;
    /* For a list or a compaction, this is the revision that it asks for. For a watch, it is the
     * revision of the last event. */
    uint64_t revision;
    /* For a list, this counts the keys that are still to come. For a watch, it counts the events
     * received. */
    uint64_t count;
    /* The stream of a watch; NULL while it has none. */
    struct raw_stream *stream;
    bool is_created, is_lost;  /* only for a watch */
    bool has_values, has_more; /* only for a list */
    /* The places of the objects that the call reads or writes. A list uses `places` as a buffer
     * for the first key of its next page instead, and place_count is the size of that key. */
    uint32_t place_count, places[];
};

struct kube_server {
    struct raw_connection *connection;
    uint32_t endpoint;
};

struct kube_traffic traffic;
static struct kube_server servers[KUBE_SERVERS_MAX];
static struct kube_call *watches[KUBE_SERVERS_MAX * KUBE_KINDS_MAX];
static uint32_t watch_count;
static struct kube_call *failed, **failed_end = &failed;
/* A call was sent again, so a write may have happened whose answer was lost. */
static bool has_repeated;
static uint64_t compacted, compacts_next;
static struct prng prng;
static uint8_t request[BULK_BYTES + KUBE_VALUE_BYTES_MAX + 4096 + BULK_PUTS_MAX * 32];

/* ---- requests ---- */

static struct kube_call *new_call(enum kube_purpose purpose, struct kube_kind *kind,
                                  uint32_t server, size_t places)
{
    struct kube_call *call = malloc(sizeof(*call) + places * sizeof(uint32_t));

    if (call == NULL)
        raw_die("out of memory");
    *call = (struct kube_call){.purpose = purpose, .kind = kind, .server = server};
    return call;
}

static uint8_t *put_watch(uint8_t *at, const struct kube_call *call)
{
    uint8_t create[2 * KUBE_KEY_BYTES_MAX + 32], *end;

    end = raw_put_bytes(create, 1, call->kind->prefix, call->kind->prefix_size);
    end = raw_put_number(kube_put_range_end(end, call->kind), 3, call->revision + 1);
    end = raw_put_number(raw_put_number(end, 4, 1), 6, 1); /* progress_notify, prev_kv */
    return raw_put_bytes(at, 1, create, (size_t)(end - create));
}

static uint8_t *put_page(uint8_t *at, const struct kube_call *call)
{
    at = kube_put_range_end(raw_put_bytes(at, 1, call->places, call->place_count), call->kind);
    at = raw_put_number(at, 3, call->has_values ? PAGE_KEYS : PAGE_KEYS_WITHOUT_VALUES);
    return raw_put_number(raw_put_number(at, 4, call->revision), 8, !call->has_values);
}

static uint8_t *put_ranges(uint8_t *at, const struct kube_kind *kind)
{
    uint8_t range[2 * KUBE_KEY_BYTES_MAX + 32];
    uint8_t *end = kube_put_range_end(raw_put_bytes(range, 1, kind->prefix, kind->prefix_size),
                                      kind);
    size_t size = (size_t)(end - range);

    for (uint32_t i = 0; i < TXN_RANGES; i++)
        at = raw_put_bytes(raw_put_head(at, 2, raw_field_bytes(size)), 1, range, size);
    return at;
}

static void send_call(struct kube_call *call)
{
    const char *path = TXN;
    uint8_t *end = request;

    switch (call->purpose) {
    case KUBE_GET:
        path = RANGE, end = kube_put_key(end, call->kind, call->places[0]);
        break;
    case KUBE_LIST:
        end = raw_put_bytes(end, 1, call->kind->prefix, call->kind->prefix_size);
        path = RANGE, end = kube_put_range_end(end, call->kind);
        break;
    case KUBE_PUT:
        path = PUT, end = kube_put_pair(end, call->kind, call->places[0], call->due_ns);
        break;
    case KUBE_UPDATE:
    case KUBE_DELETE:
        end = kube_put_guarded(end, call->kind, call->places[0], call->purpose == KUBE_DELETE,
                               call->due_ns);
        break;
    case KUBE_BULK:
        for (uint32_t i = 0; i < call->place_count; i++)
            end = kube_put_operation(end, call->kind, call->places[i], call->due_ns);
        break;
    case KUBE_RANGES:
        end = kube_put_operation(put_ranges(end, call->kind), call->kind, call->places[0],
                                 call->due_ns);
        break;
    case KUBE_GRANT:
        path = GRANT, end = raw_put_number(end, 1, LEASE_SECONDS);
        break;
    case KUBE_WATCH:
        path = WATCH, end = put_watch(end, call);
        break;
    case KUBE_PAGE:
        path = RANGE, end = put_page(end, call);
        break;
    /* with physical = true, so the answer comes when the compaction has finished */
    case KUBE_COMPACT:
        path = COMPACT, end = raw_put_number(raw_put_number(end, 1, call->revision), 2, 1);
        break;
    case KUBE_BACKUP:
        path = SNAPSHOT;
        break;
    }
    call->stream = raw_stream_open(servers[call->server].connection, path, call);
    raw_stream_send(call->stream, request, (size_t)(end - request), call->purpose != KUBE_WATCH);
}

struct kube_kind *kube_any_kind(void)
{
    double sum = 0, drawn;
    uint32_t i = 0;

    if (traffic.kind_count == 1)
        return &traffic.kinds[0];
    for (uint32_t j = 0; j < traffic.kind_count; j++)
        sum += traffic.kinds[j].per_second;
    drawn = sum * (double)prng_below(&prng, 1000000) / 1e6;
    for (; i + 1 < traffic.kind_count && drawn >= traffic.kinds[i].per_second; i++)
        drawn -= traffic.kinds[i].per_second;
    return &traffic.kinds[i];
}

bool kube_begin(enum kube_purpose purpose, struct kube_kind *kind, uint32_t server, uint64_t due_ns)
{
    bool is_guarded = purpose == KUBE_UPDATE;
    bool creates = is_guarded && kind->writes % 20 == 0 && kind->vacant_count > 0;
    uint32_t place = creates ? kind->vacant[--kind->vacant_count] : kube_kind_pick(kind, &prng);
    struct kube_call *call;

    if (place == KUBE_NO_PLACE)
        return false;
    if (is_guarded && kind->writes++ % 20 == 10 && kind->objects[place].revision != 0)
        purpose = KUBE_DELETE;
    kind->objects[place].generation += creates;
    kind->objects[place].is_taken = is_guarded;
    call = new_call(purpose, kind, server, 1);
    call->places[call->place_count++] = place;
    call->due_ns = due_ns;
    traffic.open++;
    send_call(call);
    return true;
}

static size_t pair_bytes(const struct kube_kind *kind, uint32_t place)
{
    return kube_key_bytes(kind) + kube_value_bytes(kind, place);
}

static uint32_t next_missing(const struct kube_kind *kind, uint32_t *cursor)
{
    while (*cursor < kind->places &&
           (kind->objects[*cursor].revision != 0 || kind->objects[*cursor].is_taken))
        ++*cursor;
    return *cursor < kind->places ? *cursor : KUBE_NO_PLACE;
}

size_t kube_begin_bulk(struct kube_kind *kind, uint32_t *cursor)
{
    struct kube_call *call = new_call(
        KUBE_BULK, kind, (uint32_t)prng_below(&prng, traffic.server_count), BULK_PUTS_MAX);
    size_t bytes = 0;

    while (call->place_count < BULK_PUTS_MAX && bytes < BULK_BYTES) {
        uint32_t place = cursor != NULL ? next_missing(kind, cursor) : kube_kind_pick(kind, &prng);

        if (place == KUBE_NO_PLACE)
            break;
        kind->objects[place].is_taken = true;
        call->places[call->place_count++] = place;
        bytes += pair_bytes(kind, place);
    }
    if (bytes == 0) {
        free(call);
        return 0;
    }
    call->due_ns = raw_now_ns();
    traffic.open++;
    send_call(call);
    return bytes;
}

void kube_begin_lists(bool has_values)
{
    for (uint32_t i = 0; i < traffic.kind_count; i++) {
        struct kube_call *call = new_call(KUBE_PAGE, &traffic.kinds[i], 0, KUBE_KEY_BYTES_MAX);

        call->has_values = has_values;
        call->due_ns = raw_now_ns();
        call->place_count = (uint32_t)call->kind->prefix_size;
        memcpy(call->places, call->kind->prefix, call->place_count);
        traffic.chores++;
        send_call(call);
    }
}

void kube_begin_backup(void)
{
    traffic.chores++;
    send_call(new_call(KUBE_BACKUP, NULL, 0, 0));
}

void kube_begin_compaction(void)
{
    if (compacts_next > compacted) {
        struct kube_call *call = new_call(KUBE_COMPACT, NULL, 0, 0);

        call->revision = compacted = compacts_next;
        traffic.is_compacting = true;
        send_call(call);
    }
    compacts_next = traffic.revision;
}

/* ---- watches ---- */

void kube_open_watches(void)
{
    for (uint32_t i = 0; i < traffic.watcher_count * traffic.kind_count; i++) {
        struct kube_kind *kind = &traffic.kinds[i % traffic.kind_count];

        kind->changes = kind->last_change = 0;
        watches[watch_count] = new_call(KUBE_WATCH, kind, i / traffic.kind_count, 0);
        watches[watch_count]->revision = traffic.revision;
        send_call(watches[watch_count++]);
    }
}

void kube_ask_progress(void)
{
    static const uint8_t PROGRESS_REQUEST[] = {0x1a, 0};

    for (uint32_t i = 0; i < watch_count; i++)
        if (watches[i]->stream != NULL && watches[i]->is_created)
            raw_stream_send(watches[i]->stream, PROGRESS_REQUEST, sizeof(PROGRESS_REQUEST), false);
}

bool kube_watches_are_current(void)
{
    for (uint32_t i = 0; i < watch_count; i++)
        if (!watches[i]->is_lost &&
            (!watches[i]->is_created || watches[i]->revision < watches[i]->kind->last_change))
            return false;
    return true;
}

void kube_close_watches(void)
{
    bool can_count = kube_watches_are_current() && !has_repeated;

    while (watch_count > 0) {
        struct kube_call *watch = watches[--watch_count];

        if (can_count && !watch->is_lost && watch->count != watch->kind->changes)
            raw_die("a watch did not get each change once");
        if (watch->stream != NULL) { /* kube_turn() frees a watch without a stream */
            raw_stream_cancel(watch->stream);
            free(watch);
        }
    }
}

static void on_event(struct kube_call *watch, struct raw_field event)
{
    struct raw_field pair = raw_find_field(event, 2), value = raw_find_field(pair, 5);
    uint64_t revision = raw_find_field(pair, 3).value, due_ns;

    if (revision <= watch->revision)
        raw_die("a watch got an event twice, or out of order");
    if (raw_find_field(pair, 2).value != revision && revision > compacted &&
        raw_find_field(event, 3).bytes == NULL)
        raw_die("an event lacks its prev_kv");
    watch->revision = revision;
    watch->count++;
    if (value.bytes == NULL || value.value < sizeof(due_ns))
        return;
    memcpy(&due_ns, value.bytes, sizeof(due_ns));
    latencies_add(&traffic.figures.lags, traffic.heard_ns - due_ns);
}

static void on_watch(struct kube_call *watch, struct raw_field answer)
{
    const uint8_t *at = answer.bytes;
    struct raw_field field;

    while (raw_next_field(&at, answer.bytes + answer.value, &field)) {
        if (field.number == 3)
            watch->is_created = true;
        else if (field.number == 4) /* canceled, because its revision was compacted */
            watch->is_lost = true, traffic.figures.watches_lost++;
        else if (field.number == 11)
            on_event(watch, field);
    }
}

/* ---- answers ---- */

static void on_page(struct kube_call *call, struct raw_field answer, uint64_t revision)
{
    const uint8_t *at = answer.bytes;
    struct raw_field field, key = {0};
    uint64_t keys = 0, count = 0;

    call->has_more = false;
    while (raw_next_field(&at, answer.bytes + answer.value, &field)) {
        if (field.number == 2) {
            key = raw_find_field(field, 1);
            keys++;
            if (!call->has_values)
                kube_kind_learn(call->kind, field);
        } else if (field.number == 3)
            call->has_more = field.value != 0;
        else if (field.number == 4)
            count = field.value;
    }
    if ((call->revision != 0 && count != call->count) || call->has_more != (keys < count) ||
        key.value >= KUBE_KEY_BYTES_MAX)
        raw_die("a page of a list disagrees with its count, or has a foreign key");
    call->revision = call->revision != 0 ? call->revision : revision;
    call->count = count - keys;
    traffic.figures.listed += keys;
    if (key.bytes == NULL)
        return;
    memcpy(call->places, key.bytes, key.value);
    ((uint8_t *)call->places)[key.value] = 0;
    call->place_count = (uint32_t)key.value + 1;
}

static void on_guarded(struct kube_call *call, struct raw_field answer, uint64_t revision)
{
    struct kube_kind *kind = call->kind;
    struct kube_object *object = &kind->objects[call->places[0]];

    if (raw_find_field(answer, 2).value != 0) {
        object->revision = call->purpose == KUBE_DELETE ? 0 : revision;
        kind->changes++;
        kind->last_change = revision > kind->last_change ? revision : kind->last_change;
        if (call->purpose == KUBE_UPDATE)
            traffic.figures.put_bytes += pair_bytes(kind, call->places[0]);
    } else if (has_repeated) {
        struct raw_field range = raw_find_field(raw_find_field(answer, 3), 1);

        object->revision = raw_find_field(raw_find_field(range, 2), 3).value;
    } else
        raw_die("a guard has failed, so the answer is wrong or another program writes these keys");
    object->is_taken = object->revision == 0;
    if (object->is_taken)
        kind->vacant[kind->vacant_count++] = call->places[0];
}

static void on_puts(struct kube_call *call, uint64_t revision)
{
    for (uint32_t i = 0; i < call->place_count; i++) {
        struct kube_object *object = &call->kind->objects[call->places[i]];

        object->revision = revision > object->revision ? revision : object->revision;
        object->is_taken = false;
        traffic.figures.put_bytes += pair_bytes(call->kind, call->places[i]);
    }
}

static void on_message(struct raw_stream *stream, const uint8_t *message, size_t size)
{
    struct kube_call *call = stream->owner;
    struct raw_field answer = {.bytes = message, .value = size};
    uint64_t revision = raw_find_field(raw_find_field(answer, 1), 3).value;

    if (call == NULL)
        return;
    traffic.heard_ns = raw_now_ns();
    traffic.revision = revision > traffic.revision ? revision : traffic.revision;
    traffic.figures.read_bytes += size;
    switch (call->purpose) {
    case KUBE_GET:
        if (call->kind->objects[call->places[0]].revision != 0 &&
            raw_find_field(raw_find_field(answer, 2), 5).value !=
                kube_value_bytes(call->kind, call->places[0]))
            raw_die("a get has not returned its value");
        break;
    case KUBE_LIST:
        if (size < raw_find_field(answer, 4).value * kube_key_bytes(call->kind))
            raw_die("a list is too short for its count");
        break;
    case KUBE_GRANT:
        if (raw_find_field(answer, 3).value != LEASE_SECONDS)
            raw_die("a lease has not got its time");
        break;
    case KUBE_PUT:
    case KUBE_RANGES:
    case KUBE_BULK:
        on_puts(call, revision);
        break;
    case KUBE_UPDATE:
    case KUBE_DELETE:
        on_guarded(call, answer, revision);
        break;
    case KUBE_WATCH:
        on_watch(call, answer);
        break;
    case KUBE_PAGE:
        on_page(call, answer, revision);
        break;
    case KUBE_COMPACT:
        traffic.figures.compactions++;
        break;
    case KUBE_BACKUP:
        call->count = raw_find_field(answer, 2).value; /* the bytes that remain */
        break;
    }
}

static void repeat_later(struct kube_call *call)
{
    call->stream = NULL;
    call->failed_ns = raw_now_ns();
    if (call->purpose != KUBE_WATCH && call->failed_ns - call->due_ns > GIVE_UP_NS)
        raw_die("a call has failed for two minutes; the store may be beyond its quota");
    if (call->purpose == KUBE_PAGE && call->revision != 0 &&
        call->failed_ns - call->due_ns > GIVE_UP_NS / 12)
        raw_die("a list has failed for ten seconds; a compaction may have overtaken it");
    call->next_failed = NULL;
    *failed_end = call;
    failed_end = &call->next_failed;
    has_repeated |= call->purpose != KUBE_WATCH && call->purpose != KUBE_PAGE;
    traffic.figures.repeated++;
}

static void end_call(const struct kube_call *call)
{
    uint64_t waited_ns = traffic.heard_ns - call->due_ns;

    traffic.open--;
    latencies_add(&traffic.figures.calls, waited_ns);
    traffic.figures.late += waited_ns > KUBE_LATE_NS;
    if (traffic.follower != 0 &&
        !kube_begin(traffic.follower, kube_any_kind(), call->server, traffic.heard_ns))
        raw_die("there are more clients than keys");
}

static void on_ended(struct raw_stream *stream)
{
    struct kube_call *call = stream->owner;

    if (call == NULL)
        raw_die("an unread watch has ended");
    if (call->purpose == KUBE_COMPACT) {
        traffic.is_compacting = false;
    } else if (call->purpose == KUBE_BACKUP) {
        if (stream->messages == 0 || call->count > 0)
            raw_die("the backup has failed");
        traffic.chores--;
    } else if (call->purpose == KUBE_WATCH || stream->messages == 0) {
        repeat_later(call);
        return;
    } else if (call->purpose != KUBE_PAGE) {
        end_call(call);
    } else if (call->has_more) {
        call->due_ns = traffic.heard_ns;
        send_call(call);
        return;
    } else
        traffic.chores--;
    free(call);
}

/* ---- connections ---- */

static void connect_server(struct kube_server *server)
{
    for (uint32_t tried = 0; tried < traffic.endpoint_count; tried++) {
        server->connection = raw_try_connect(&traffic.client, &traffic.endpoints[server->endpoint]);
        if (server->connection != NULL)
            return;
        server->endpoint = (server->endpoint + 1) % traffic.endpoint_count;
    }
    raw_die("no endpoint accepts a connection");
}

static void on_lost(struct raw_connection *connection)
{
    for (uint32_t i = 0; i < traffic.server_count; i++) {
        if (servers[i].connection == connection) {
            servers[i].endpoint = (servers[i].endpoint + 1) % traffic.endpoint_count;
            connect_server(&servers[i]);
            return;
        }
    }
}

void kube_connect(bool has_tls)
{
    static const uint8_t WATCH_ALL[] = {0x0a, 6, 0x0a, 1, 0, 0x12, 1, 0};

    prng_init(&prng, raw_now_ns());
    raw_client_init(&traffic.client);
    traffic.client.has_tls = has_tls;
    traffic.client.has_unread_streams = traffic.unread_count > 0;
    traffic.client.message = on_message;
    traffic.client.ended = on_ended;
    traffic.client.lost = on_lost;
    for (uint32_t i = 0; i < traffic.server_count; i++) {
        servers[i].endpoint = i % traffic.endpoint_count;
        connect_server(&servers[i]);
    }
    for (uint32_t i = 0; i < traffic.unread_count; i++)
        raw_stream_send(raw_stream_open(servers[0].connection, WATCH, NULL), WATCH_ALL,
                        sizeof(WATCH_ALL), false);
}

static bool is_watched(const struct kube_call *watch)
{
    for (uint32_t i = 0; i < watch_count; i++)
        if (watches[i] == watch)
            return true;
    return false;
}

void kube_turn(uint64_t until_ns)
{
    while (failed != NULL && failed->failed_ns + REPEAT_NS <= raw_now_ns()) {
        struct kube_call *call = failed;

        failed = call->next_failed;
        failed_end = failed != NULL ? failed_end : &failed;
        if (call->purpose == KUBE_WATCH && !is_watched(call))
            free(call);
        else
            send_call(call);
    }
    if (failed != NULL && failed->failed_ns + REPEAT_NS < until_ns)
        until_ns = failed->failed_ns + REPEAT_NS;
    raw_client_turn_until(&traffic.client, until_ns);
}
