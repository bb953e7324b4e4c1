/* SPDX-License-Identifier: MIT */
/* client_backup.c -- see client_backup.h. */
#include "client_backup.h"

#include "client_inside.h"

struct changes_receiver {
    client_backup_take *take;
    void *context;
};

static bool take_changes(void *context, const uint8_t *message, size_t size)
{
    const struct changes_receiver *receiver = context;
    Decree__V1__BackupChanges *changes = decree__v1__backup_changes__unpack(NULL, size, message);
    bool more = changes != NULL && receiver->take(receiver->context, changes);

    if (changes != NULL)
        decree__v1__backup_changes__free_unpacked(changes, NULL);
    return more;
}

enum grpc_status client_backup_follow(struct client *client,
                                      const Decree__V1__BackupRequest *request, uint64_t silence_ms,
                                      client_backup_take *take, void *context)
{
    struct changes_receiver receiver = {take, context};
    enum grpc_status code = client_stream(client, "/decree.v1.Backup/Follow", &request->base,
                                          silence_ms, take_changes, &receiver);

    if (code != GRPC_CANCELLED)
        client_next(client);
    return code;
}

static bool take_hash(void *context, const uint8_t *message, size_t size)
{
    Etcdserverpb__HashKVResponse **response = context;

    if (*response == NULL)
        *response = etcdserverpb__hash_kvresponse__unpack(NULL, size, message);
    return true;
}

/* HashKV is a unary call, but is made with client_stream(). That function stays with one server,
 * and takes a timeout of its own. */
enum grpc_status client_backup_hash(struct client *client, int64_t revision, uint64_t timeout_ms,
                                    uint32_t *ret_hash, int64_t *ret_compacted)
{
    Etcdserverpb__HashKVRequest request = ETCDSERVERPB__HASH_KVREQUEST__INIT;
    Etcdserverpb__HashKVResponse *response = NULL;
    enum grpc_status code;

    request.revision = revision;
    request.native = true;
    code = client_stream(client, "/etcdserverpb.Maintenance/HashKV", &request.base, timeout_ms,
                         take_hash, &response);
    if (code == GRPC_OK && response == NULL) {
        client_set_error(client, "the server's answer is malformed");
        code = GRPC_INTERNAL;
    } else if (code == GRPC_OK) {
        *ret_hash = response->hash;
        *ret_compacted = response->compact_revision;
    }
    if (response != NULL)
        etcdserverpb__hash_kvresponse__free_unpacked(response, NULL);
    if (code != GRPC_OK)
        client_next(client);
    return code;
}

uint64_t client_connection_number(const struct client *client)
{
    return client->connection_count;
}
