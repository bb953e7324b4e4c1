/* SPDX-License-Identifier: MIT */
/* rights_check.h -- checks the rights of a client with a certificate, before its request is passed on to etcd.
 *
 * A token is passed on with its call, and etcd checks it. A client's certificate cannot be passed on. So decree checks the
 * request itself, and sends it under its own certificate, which may be root's. The check uses only data that were read from etcd
 * after the request arrived:
 *
 *     etcd's users (struct relay_users) -> relay_rights.h -> the keys of each lease that the request names
 *
 * Renewals of leases are the exception, because a client's lock must not depend on reading the users. After its first renewal, a
 * stream uses the last known users, which are read again each second.
 */
#ifndef DECREE_MIGRATION_RIGHTS_CHECK_H
#define DECREE_MIGRATION_RIGHTS_CHECK_H

#include "relay.h"
#include "relay_rights.h"

/* The check of one request's rights. The caller sets `relay`, `call` and `task`, and zeros the
 * rest. */
struct rights_check {
    struct relay *relay;
    struct grpc_call *call;
    struct task *task;       /* This task is woken when the check can go on. */
    enum etcd_error verdict; /* the result; ETCD_NOT_MASTER if etcd could not be asked */
    /* The check has asked for etcd's users, and waits until relay_users.answered reaches this
     * number. It is 0 before it has asked. */
    uint64_t ticket;
    bool is_judged, has_renewed;
    struct relay_leases leases; /* the leases whose keys are still to be checked */
    /* This call asks etcd for the keys of the last lease in `leases`. */
    struct upstream_call *question;
    bool is_answered;
};

/* Continues the check of the request's rights. Returns true, also in later calls, once
 * check->verdict is final. It may replace `message` with a new encoding; see relay_rights.h. */
bool rights_check_step(struct rights_check *check, struct byte_buffer *message);

/* Ends the check in any state. The struct can then be used for the call's next message. */
void rights_check_end(struct rights_check *check);

#endif
