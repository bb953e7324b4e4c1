/* SPDX-License-Identifier: MIT */
/* relay_hearing.h -- decides whether a request may reach etcd under decree's certificate, which may be root's.
 *
 * A token goes along with its call, and etcd checks it. A client's certificate cannot. So decree judges such a request, and lends it
 * its own certificate. All that the verdict rests on comes from etcd, and is newer than the request:
 *
 *     etcd's users (struct relay_users) -> relay_rights.h -> the keys of each lease that the request names
 *
 * Renewals are the exception, because a lock must not depend on the answer about users. After its first one, a stream uses the last
 * users that are known, and asks again each second.
 */
#ifndef DECREE_ETCD_RELAY_HEARING_H
#define DECREE_ETCD_RELAY_HEARING_H

#include "relay.h"
#include "relay_rights.h"

/* The check of one request's rights. The owner sets the first three fields, and zeros the rest. */
struct relay_hearing {
    struct relay *relay;
    struct grpc_call *call;
    struct task *task;       /* This task is woken when the check can go on. */
    enum etcd_error verdict; /* ETCD_NOT_MASTER: etcd could not be asked */
    /* This is the number of its request for etcd's users (relay_users.asked), or 0 before that. */
    uint64_t ticket;
    bool is_judged, has_renewed;
    struct relay_leases leases; /* the leases whose keys are still to be checked */
    /* This call asks etcd for the keys of the last of those leases. */
    struct relay_call *question;
    bool is_answered;
};

/* Continues the check of the request's rights. Returns true, also in later calls, when the verdict is final. The message
 * may be encoded anew. */
bool relay_hearing_step(struct relay_hearing *hearing, struct byte_buffer *message);

/* Ends a hearing in any state. It can then begin again, for another message of the call. */
void relay_hearing_end(struct relay_hearing *hearing);

#endif
