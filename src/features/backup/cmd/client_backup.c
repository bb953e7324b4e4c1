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
