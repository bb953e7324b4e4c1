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

struct relay_hearing { /* the owner sets the first three, and zeros the rest */
    struct relay *relay;
    struct grpc_call *call;
    struct task *task;       /* is woken when the hearing can go on */
    enum etcd_error verdict; /* ETCD_NOT_MASTER: etcd could not be asked */
    uint64_t ticket;         /* the question for the users; 0: there was none yet */
    bool is_judged, has_renewed;
    struct relay_leases leases;  /* that are left */
    struct relay_call *question; /* for the last of them */
    bool is_answered;
};

/* Returns true, also in later calls, when the verdict is final. The message may be written anew. */
bool relay_hearing_step(struct relay_hearing *hearing, struct byte_buffer *message);

/* Ends a hearing in any state. It can then begin again, for another message of the call. */
void relay_hearing_end(struct relay_hearing *hearing);

#endif
