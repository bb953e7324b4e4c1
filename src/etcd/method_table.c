/* SPDX-License-Identifier: MIT */
/* method_table.c -- see method_table.h. */
#include "method_table.h"

#include "backup.pb-c.h"
#include "election.pb-c.h"
#include "health.pb-c.h"
#include "insight.pb-c.h"
#include "lock.pb-c.h"
#include "members.pb-c.h"
#include "migration.pb-c.h"
#include "paxoskv.pb-c.h"
#include "reflection.pb-c.h"
#include "reflection_v1alpha.pb-c.h"
#include "register.pb-c.h"
#include "rpc.pb-c.h"

const ProtobufCServiceDescriptor *const method_services[] = {
    &etcdserverpb__kv__descriptor,
    &etcdserverpb__watch__descriptor,
    &etcdserverpb__lease__descriptor,
    &etcdserverpb__cluster__descriptor,
    &etcdserverpb__maintenance__descriptor,
    &etcdserverpb__auth__descriptor,
    &v3lockpb__lock__descriptor,
    &v3electionpb__election__descriptor,
    &decree__v1__backup__descriptor,
    &decree__v1__members__descriptor,
    &decree__v1__insight__descriptor,
    &decree__v1__migration__descriptor,
    &decree__v1__register__descriptor,
    &paxoskv__paxos_kv__descriptor,
    &grpc__health__v1__health__descriptor,
    &grpc__reflection__v1__server_reflection__descriptor,
    &grpc__reflection__v1alpha__server_reflection__descriptor,
    NULL,
};

#define ROW_UNARY(route, name, ...) {.path = route, .handle = name, __VA_ARGS__},
#define ROW_STREAM(route, name, ...) {.path = route, .stream = &name, __VA_ARGS__},

const struct method method_table[] = {METHOD_TABLE(ROW_UNARY, ROW_STREAM){0}};
