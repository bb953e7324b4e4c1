/* SPDX-License-Identifier: MIT */
/* client_backup.h -- the client's call for a backup: the stream of decree.v1.Backup. */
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

#endif
