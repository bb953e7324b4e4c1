/* SPDX-License-Identifier: MIT */
/* paxoskv_methods.h -- lists the methods of paxoskv.PaxosKV for the method table
 * (method_table.h). */
#ifndef DECREE_FEATURES_PAXOSKV_METHODS_H
#define DECREE_FEATURES_PAXOSKV_METHODS_H

/* clang-format off */
#define PAXOSKV_METHODS(SERVICE, UNARY, STREAM)                                                    \
    SERVICE(paxoskv__paxos_kv__descriptor)                                                         \
    /* A false vote can break the agreement on a register, so no permission on keys is enough. */  \
    UNARY("/paxoskv.PaxosKV/Prepare", paxoskv_prepare_call, .need = RIGHTS_ROOT,                   \
        .wait = RIGHTS_WAIT_VOTE)                                                                  \
    UNARY("/paxoskv.PaxosKV/Accept", paxoskv_accept_call, .need = RIGHTS_ROOT,                     \
        .wait = RIGHTS_WAIT_VOTE)
/* clang-format on */

#endif
