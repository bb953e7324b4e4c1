/* SPDX-License-Identifier: MIT */
/* client_archivist.h -- the simulated client that saves snapshots, and restores
 * each one with the shipped reader. A feature's client can build on its snapshots. */
#ifndef DECREE_SIM_CLIENT_ARCHIVIST_H
#define DECREE_SIM_CLIENT_ARCHIVIST_H

#include "etcd_client.h"

struct saved_snapshot {
    struct kv_bytes bytes;
    int64_t revision; /* This is 0 if there is no snapshot. */
};

/* Returns the last snapshot of `client`, which must be the archivist. */
struct saved_snapshot archivist_last(const struct etcd_client *client);

/* Restores a saved snapshot, and returns the store. After an error it fails the run and returns
 * NULL. */
struct kv *archivist_restore(struct etcd_client *client, struct saved_snapshot saved);

/* Makes the client stop or resume reading, at random. While it does not read, the member must keep
 * the state that it has yet to send, although writes and compactions go on. */
void operator_listen(struct etcd_client *client, bool *is_deaf);

/* Returns true while the run is in ETCD_PHASE_WORK. In later phases it closes the client's stream,
 * and returns false. */
bool operator_works(struct etcd_client *client);

/* Returns true while the client has a stream. */
bool operator_waits(const struct etcd_client *client);

#endif
