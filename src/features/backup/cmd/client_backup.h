/* SPDX-License-Identifier: MIT */
/* client_backup.h -- the client's calls for a backup: the stream of decree.v1.Backup, and the hash of the history. */
#ifndef DECREE_CLIENT_CLIENT_BACKUP_H
#define DECREE_CLIENT_CLIENT_BACKUP_H

#include "backup.pb-c.h"
#include "client.h"

/* Receives one message of the stream, which is borrowed. Returns false to end the stream. */
typedef bool client_backup_take(void *context, const Decree__V1__BackupChanges *changes);

/* Receives the changes of one server. CANCELLED: take has ended the stream. After any other end, the next call goes to the next
 * server. */
enum grpc_status client_backup_follow(struct client *client,
                                      const Decree__V1__BackupRequest *request, uint64_t silence_ms,
                                      client_backup_take *take, void *context);

/* Asks the same server for the native hash of its history up to a revision. After an error, the next call goes to the next server. */
enum grpc_status client_backup_hash(struct client *client, int64_t revision, uint64_t timeout_ms,
                                    uint32_t *ret_hash, int64_t *ret_compacted);

/* Calls that see the same number have used the same connection, and so have reached the same process. It is not 0 after a call. */
uint64_t client_connection_number(const struct client *client);

#endif
