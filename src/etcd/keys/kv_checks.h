/* SPDX-License-Identifier: MIT */
/* kv_checks.h -- what a request of etcdserverpb.KV must satisfy before anything is done about it;
 * the checks, their order and their words are etcd's. */
#ifndef DECREE_ETCD_KV_CHECKS_H
#define DECREE_ETCD_KV_CHECKS_H

#include "etcd_errors.h"
#include "kv_messages.h"

enum etcd_error check_range(const struct range_request *request);
enum etcd_error check_put(const struct put_request *request);
enum etcd_error check_delete_range(const struct delete_range_request *request);

#endif
