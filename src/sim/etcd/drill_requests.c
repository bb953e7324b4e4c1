/* SPDX-License-Identifier: MIT */
/* drill_requests.c -- a client explores the API, and sends invalid requests (the checker
 * "requests"); see drill.h.
 *
 * It finds the methods by reflection, and sends malformed and senseless requests. Each must get its
 * error. None may reach the log, where the checker "txns" would find it.
 */
#include "drill.h"

#include "etcd_wal.h"
#include "health.pb-c.h"
#include "method_table.h"
#include "reflection.pb-c.h"

enum { ASK_FILE = 3, ASK_SYMBOL = 4, ASK_EXTENSIONS = 6, ASK_SERVICES = 7 };

#define ETCD(method) "/etcdserverpb." method
#define DECREE(method) "/decree.v1." method

#define PATH_OF(path, ...) path,
#define PATHS_OF(ROWS) ROWS(METHOD_SKIP, PATH_OF, PATH_OF)

static const char *const method_paths[] = {PATHS_OF(ETCD_METHODS) PATHS_OF(MEMBERS_METHODS)
                                               PATHS_OF(REGISTER_METHODS) PATHS_OF(ABOUT_METHODS)};

/* Each row describes an invalid request and the error that it must get. The request has a text, a
 * number, or both. A field number of 0 leaves that part out. */
static const struct mistake {
    const char *path, *error, *text;
    unsigned text_field, number_field;
    int64_t number;
} mistakes[] = {{ETCD("KV/Put"), "key is not provided", "v", 2, 0, 0},
                {ETCD("KV/Range"), "key is not provided", "z", 2, 0, 0},
                {ETCD("KV/Range"), "invalid sort option", "k", 1, 5, 7},
                {ETCD("KV/RangeStream"), "future revision", "k", 1, 4, INT32_MAX},
                {ETCD("KV/DeleteRange"), "key is not provided", "z", 2, 0, 0},
                {ETCD("Lease/LeaseGrant"), "too large lease TTL", "", 0, 1, INT64_MAX},
                {ETCD("Cluster/MemberAdd"), "URLs are invalid", "", 0, 0, 0},
                {ETCD("Cluster/MemberAdd"), "URLs are invalid", "sim:1", 1, 0, 0},
                {ETCD("Cluster/MemberAdd"), "URLs are invalid", "http://sim:65536", 1, 0, 0},
                {ETCD("Cluster/MemberAdd"), "unix sockets", "unix://sim:1", 1, 0, 0},
                {ETCD("Cluster/MemberUpdate"), "member not found", "http://sim:1", 2, 1, 77},
                {ETCD("Maintenance/Alarm"), "unknown alarm", "", 0, 1, 9},
                {ETCD("Maintenance/HashKV"), "future revision", "", 0, 1, INT32_MAX},
                {ETCD("Maintenance/Downgrade"), "invalid downgrade target", "3.5.2", 2, 1, 1},
                {ETCD("Maintenance/Downgrade"), "version format", "3.x", 2, 0, 0},
                {ETCD("Maintenance/Downgrade"), "no inflight downgrade", "", 0, 1, 2},
                {ETCD("Auth/Authenticate"), "not enabled", "root", 1, 0, 0},
                {ETCD("Auth/UserGet"), "user name not found", "nobody", 1, 0, 0},
                {ETCD("Auth/RoleGrantPermission"), "permission not given", "r1", 1, 0, 0},
                {DECREE("Members/Add"), "not a list", "a=sim:1,b=sim:2", 1, 0, 0},
                {DECREE("Members/Set"), "twice", "a=sim:1,a=sim:2", 1, 0, 0},
                {DECREE("Members/Settle"), "no change", "", 0, 0, 0},
                {DECREE("Register/Set"), "key", "v", 2, 0, 0},
                {"/v3lockpb.Lock/Unlock", "key is not provided", "", 0, 0, 0},
                {"/v3electionpb.Election/Resign", "must be provided", "", 0, 0, 0},
                {"/v3electionpb.Election/Proclaim", "must be provided", "v", 2, 0, 0},
                {"/grpc.health.v1.Health/Check", "unknown service", "other", 1, 0, 0}};

/* Sends an invalid request, and expects its error. Half of the requests also have unknown fields,
 * as from a later release, which the member must skip. */
static void requests_make_mistake(struct drill *drill, const struct mistake *mistake)
{
    static const uint8_t unknown[] = {0xf5, 7, 1, 2, 3, 4, 0xf9, 7, 1, 2, 3, 4, 5, 6, 7, 8};

    if (drill_one_in(drill, 2))
        byte_buffer_append(&drill->out, unknown, sizeof(unknown));
    pb_string(&drill->out, mistake->text_field, mistake->text);
    pb_number(&drill->out, mistake->number_field, mistake->number);
    drill_expect_error(drill_call(drill, drill_node(drill, 0), mistake->path), mistake->error);
}

static void requests_write_twice(struct drill *drill)
{
    struct model_op ops[3], txn = {.kind = COMMAND_TXN, .ops = ops, .success_count = 2};

    ops[0] = *drill_put(drill, "c", 1);
    ops[1] = ops[2] = drill_one_in(drill, 2) ? ops[0]
                                             : *drill_op(drill, COMMAND_DELETE_RANGE, "b", "d");
    if (drill_one_in(drill, 2))
        ops[1] = (struct model_op){.kind = COMMAND_TXN, .ops = &ops[2], .failure_count = 1};
    drill_expect_error(
        drill_call(drill, drill_node(drill, 0), pb_request(&drill->out, &txn, false)),
        "duplicate key");
}

static void requests_cut_short(struct drill *drill, const char *path)
{
    const struct drill_call *call;

    pb_string(&drill->out, 1, "truncated");
    drill->out.size -= (size_t)random_between(&drill->prng, 1, drill->out.size - 1);
    call = drill_call(drill, drill_node(drill, 0), path);
    drill_expect(drill, call->status == GRPC_INTERNAL,
                 "%s answers a malformed request with \"%s\"; expected the status INTERNAL", path,
                 call->text);
}

/* ---- reflection ---- */

/* Sends a request of gRPC reflection, with `name` in the field number `question`. Returns the bytes
 * of the field number `field` in the response. */
static struct kv_bytes requests_reflect(struct drill *drill, unsigned question, const char *name,
                                        uint32_t field)
{
    const struct drill_call *call;

    pb_string(&drill->out, question, name);
    call = drill_call(drill, drill_node(drill, 0),
                      "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo");
    return etcd_field_bytes((struct kv_bytes){call->answer, call->size}, field);
}

static bool bytes_contain(struct kv_bytes bytes, const char *text)
{
    for (size_t at = 0, size = strlen(text); bytes.data != NULL && at + size <= bytes.size; at++)
        if (memcmp(bytes.data + at, text, size) == 0)
            return true;
    return false;
}

/* Asks gRPC reflection for the descriptor of a .proto file, and returns it. The response may have
 * several descriptors, of which the first is the one that was asked for. */
static struct kv_bytes requests_get_file(struct drill *drill, unsigned question, const char *name)
{
    struct kv_bytes part = requests_reflect(drill, question, name, 4);
    const Grpc__Reflection__V1__FileDescriptorResponse *files = pb_read(
        &drill->heap, &grpc__reflection__v1__file_descriptor_response__descriptor, part.data,
        part.size);

    if (files == NULL || files->n_file_descriptor_proto == 0)
        return (struct kv_bytes){NULL, 0};
    return (struct kv_bytes){files->file_descriptor_proto[0].data,
                             files->file_descriptor_proto[0].len};
}

static void requests_explore(struct drill *drill, const ProtobufCServiceDescriptor *service)
{
    const ProtobufCMethodDescriptor *method =
        &service->methods[prng_below(&drill->prng, service->n_methods)];
    const char *symbol = drill_text(drill, "%s.%s", service->name, method->name);
    struct kv_bytes file = requests_get_file(drill, ASK_SYMBOL, symbol);
    struct kv_bytes name = etcd_field_bytes(file, 1);

    drill_expect(drill, bytes_contain(requests_reflect(drill, ASK_SERVICES, "*", 6), service->name),
                 "reflection does not list %s; expected all services", service->name);
    drill_expect(
        drill,
        bytes_contain(file, method->input->name) &&
            requests_get_file(drill, ASK_FILE, model_string(&drill->heap, name.data, name.size))
                    .size == file.size &&
            bytes_contain(requests_reflect(drill, ASK_EXTENSIONS, method->input->name, 5),
                          method->input->name),
        "reflection does not describe %s; expected its file and its request", symbol);
    drill_expect(drill,
                 requests_get_file(drill, ASK_SYMBOL, drill_text(drill, "%sx", symbol)).size == 0,
                 "reflection finds %sx; expected only methods that exist", symbol);
}

static void requests_probe(struct drill *drill)
{
    const int serving = GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__SERVING_STATUS__SERVING;
    unsigned node = drill_node(drill, 0);
    struct drill_call *watch = drill_begin(drill, node, "/grpc.health.v1.Health/Watch");
    const Grpc__Health__V1__HealthListResponse *list = drill_read(
        drill_call(drill, node, "/grpc.health.v1.Health/List"),
        &grpc__health__v1__health_list_response__descriptor);

    drill_cancel(watch);
    drill_expect(
        drill,
        list != NULL && list->n_statuses == 1 && (int)list->statuses[0]->value->status == serving &&
            (int)etcd_field_number((struct kv_bytes){watch->answer, watch->size}, 1) == serving,
        "node %u reports that it does not serve; expected that it does", node);
}

void drill_requests(struct drill *drill)
{
    requests_probe(drill);
    for (size_t i = 0; method_services[i] != NULL; i++)
        if (drill_one_in(drill, 4))
            requests_explore(drill, method_services[i]);
    for (size_t i = 0; i < sizeof(method_paths) / sizeof(method_paths[0]); i++)
        if (drill_one_in(drill, 2))
            requests_cut_short(drill, method_paths[i]);
    for (size_t i = 0; i < sizeof(mistakes) / sizeof(mistakes[0]); i++)
        if (drill_one_in(drill, 2))
            requests_make_mistake(drill, &mistakes[i]);
    requests_write_twice(drill);
}
