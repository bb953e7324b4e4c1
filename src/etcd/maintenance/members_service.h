/* SPDX-License-Identifier: MIT */
/* members_service.h -- sends reports to the clients that observe a change of members.
 *
 * The server pushes these reports. Polling would not do: between two polls, a change may remove
 * all members that the client knows.
 */
#ifndef DECREE_ETCD_MEMBERS_SERVICE_H
#define DECREE_ETCD_MEMBERS_SERVICE_H

#include "services.h"

#define MEMBERS_OBSERVERS_MAX 64u

/* The clients that observe a change of members. An all-zero struct has none. */
struct members_observers {
    struct grpc_call *calls[MEMBERS_OBSERVERS_MAX];
    size_t count;
    uint64_t epoch, sent_ns; /* the roster's epoch in the last report, and when that was sent */
};

/* Sends the observing clients a report on the members, if one is due. Call it after each turn of
 * the node. */
void members_observers_turn(const struct services *services);

#endif
