/* SPDX-License-Identifier: MIT */
/* client_backup.h -- the client's calls for a backup: the stream of decree.v1.Backup, and the hash of the history. */
#ifndef DECREE_CLIENT_CLIENT_BACKUP_H
#define DECREE_CLIENT_CLIENT_BACKUP_H

#include "backup.pb-c.h"
#include "client.h"

/* Receives one message of the stream, which is borrowed. Returns false to end the stream. */
typedef bool client_backup_take(void *context, const Decree__V1__BackupChanges *changes);

/* Streams the changes of one server to `take`. Returns CANCELLED if `take` has ended the stream.
 * After any other end, the next call goes to the next server. */
enum grpc_status client_backup_follow(struct client *client,
                                      const Decree__V1__BackupRequest *request, uint64_t silence_ms,
                                      client_backup_take *take, void *context);

/* Asks the client's current server for decree's own hash of the history up to a revision. After an
 * error, the next call goes to the next server. */
enum grpc_status client_backup_hash(struct client *client, int64_t revision, uint64_t timeout_ms,
                                    uint32_t *ret_hash, int64_t *ret_compacted);

/* Returns a number that identifies the client's connection, and is not 0 after a call. Calls with
 * the same number have reached the same process, unless a proxy of HTTP/2 is in between. So this only
 * serves for members whose release offers nothing better. */
uint64_t client_connection_number(const struct client *client);

#endif
