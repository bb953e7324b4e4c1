/* SPDX-License-Identifier: MIT */
/* sim_etcd.h -- a run of `decree sim --etcd`: the shipped store and services on the simulated nodes.
 *
 *     faults      all faults happen, while the clients work
 *     steady      a quorum is healthy, and serves each client
 *     quiet       nothing new begins: all leases end, all waits for locks end, all watches get everything
 *     judgement   all stores are equal to the model, also after a failure of all power
 *
 * This folder is built as a separate library, because libdecree and the lab have neither the store
 * nor the services.
 */
#ifndef DECREE_SIM_ETCD_H
#define DECREE_SIM_ETCD_H

#include "sim_run.h"

/* Works like sim_run(), for options with `etcd`. */
void sim_etcd_run(const struct sim_options *options, struct sim_trace *trace,
                  struct sim_result *ret_result);

#endif
