/* SPDX-License-Identifier: MIT */
/* cmd_hash.c -- decree hash and decree endpoint hashkv: shows whether the members hold the same
 * data.
 */
#include <argp.h>
#include <inttypes.h>
#include <stdio.h>

#include "command_line.h"
#include "commands.h"
#include "each_endpoint.h"
#include "endpoint_commands.h"
#include "message_fields.h"
#include "message_json.h"

struct hash_arguments {
    /* This field must be first; see command_line_default(). */
    struct each_endpoint_settings settings;
    int64_t revision;
};

static const struct argp_option hash_options[] = {
    {"rev", FIELD_KEY(hash_arguments, revision), "REV", 0,
     "Hash the store as it was at this revision (default 0: the newest)", 1},
    {0},
};

static const char hash_doc[] =
    "Prints a hash of each endpoint's store. Members with the same data have the same hash if it is for the same "
    "revision and their last compaction was at the same revision. Endpoints that do not answer are named on "
    "standard error.\v"
    "Examples:\n"
    "  decree hash --cluster --rev 1000\n"
    "  decree hash --json\n"
    "\n"
    "Each line has the endpoint, the hash, its revision, and the revision of the last compaction (-1: none). "
    "`decree endpoint hashkv` prints the first two, as etcdctl does.\n"
    "\n"
    "The hash is the one that etcd has for the same history.\n"
    "\n"
    "Exit status: 0 all servers answered; 1 a server refused; 64 wrong command line; 69 a server did not answer.";

static error_t hash_parse_option(int key, char *argument, struct argp_state *state)
{
    return command_line_default(hash_options, key, argument, state);
}

static enum grpc_status hash_ask(void *context, struct client *client,
                                 ProtobufCMessage **ret_message)
{
    const struct hash_arguments *arguments = context;
    Etcdserverpb__HashKVRequest request = ETCDSERVERPB__HASH_KVREQUEST__INIT;
    Etcdserverpb__HashKVResponse *response;
    enum grpc_status code;

    request.revision = arguments->revision;
    code = client_hash_kv(client, &request, &response);
    if (code != GRPC_OK)
        return code;
    if (response->hash_revision == 0 && response->header != NULL) /* etcd before 3.6 leaves it 0 */
        response->hash_revision = request.revision > 0 ? request.revision
                                                       : response->header->revision;
    *ret_message = &response->base;
    return GRPC_OK;
}

static void hash_add_row(struct table *table, const char *endpoint, const ProtobufCMessage *message)
{
    const Etcdserverpb__HashKVResponse *response = (const void *)message;

    table_add(table, "%s", endpoint);
    table_add(table, "%" PRIu32, response->hash);
}

static void hash_add_native_row(struct table *table, const char *endpoint,
                                const ProtobufCMessage *message)
{
    const Etcdserverpb__HashKVResponse *response = (const void *)message;

    hash_add_row(table, endpoint, message);
    table_add(table, "%" PRId64, response->hash_revision);
    table_add(table, "%" PRId64, response->compact_revision);
}

static void hash_begin_fields(const char *endpoint, const Etcdserverpb__HashKVResponse *response)
{
    if (response->header != NULL)
        message_fields_print(stdout, &response->header->base);
    printf("\"Endpoint\" : \"%s\"\n\"Hash\" : %" PRIu32 "\n", endpoint, response->hash);
}

static void hash_print_fields(const char *endpoint, const ProtobufCMessage *message)
{
    hash_begin_fields(endpoint, (const void *)message);
    putchar('\n');
}

static void hash_print_native_fields(const char *endpoint, const ProtobufCMessage *message)
{
    const Etcdserverpb__HashKVResponse *response = (const void *)message;

    hash_begin_fields(endpoint, response);
    printf("\"HashRevision\" : %" PRId64 "\n\"CompactRevision\" : %" PRId64 "\n\n",
           response->hash_revision, response->compact_revision);
}

static void hash_put_json(struct json_writer *json, const char *name,
                          const ProtobufCMessage *message)
{
    Etcdserverpb__HashKVResponse known = *(
        const Etcdserverpb__HashKVResponse *)(const void *)message;

    known.hash_revision = 0;
    message_json_put(json, name, &known.base);
}

static const char *const hash_heads[] = {"ENDPOINT", "HASH", "REVISION", "COMPACT REVISION"};
static const struct each_endpoint_view hash_native_view = {
    .without_format = OUTPUT_SIMPLE,
    .heads = hash_heads,
    .columns = 4,
    .name = "HashKV",
    .ask = hash_ask,
    .add_row = hash_add_native_row,
    .print_fields = hash_print_native_fields,
    .put_json = message_json_put,
};
static const struct each_endpoint_view hash_etcdctl_view = {
    .without_format = OUTPUT_SIMPLE,
    .heads = hash_heads,
    .columns = 2,
    .name = "HashKV",
    .subject = "hash",
    .ask = hash_ask,
    .add_row = hash_add_row,
    .print_fields = hash_print_fields,
    .put_json = hash_put_json,
};

static int hash_run(const char *command, bool native, int argc, char **argv)
{
    static const struct argp argp = {
        hash_options, hash_parse_option, NULL, hash_doc, each_endpoint_options, NULL, NULL};
    struct hash_arguments arguments = {.settings.client.native = native};

    command_line_parse(&argp, command, argc, argv, &arguments);
    return each_endpoint_show(
        &arguments.settings,
        arguments.settings.client.native ? &hash_native_view : &hash_etcdctl_view, &arguments);
}

int cmd_hash(int argc, char **argv)
{
    return hash_run("decree hash", true, argc, argv);
}

int endpoint_hashkv(int argc, char **argv)
{
    return hash_run("decree endpoint hashkv", false, argc, argv);
}
