/* SPDX-License-Identifier: MIT */
/* rights_table.c -- see rights_table.h. */
#include "rights_table.h"

#include <assert.h>
#include <string.h>

#define RULE(path, need, wait, wording)                           \
    {                                                             \
        path, RIGHTS_##need, RIGHTS_WAIT_##wait, RIGHTS_##wording \
    }

static const struct rights_rule RULES[] = {
    RULE("/etcdserverpb.KV/Range", KEYS, NEVER, CODED),
    RULE("/etcdserverpb.KV/RangeStream", KEYS, NEVER, CODED),
    RULE("/etcdserverpb.KV/Put", KEYS, NEVER, CODED),
    RULE("/etcdserverpb.KV/DeleteRange", KEYS, NEVER, CODED),
    RULE("/etcdserverpb.KV/Txn", KEYS, NEVER, CODED),
    RULE("/etcdserverpb.KV/Compact", ROOT, NEVER, CODED),

    RULE("/etcdserverpb.Watch/Watch", BY_HANDLER, NEVER, CODED),

    RULE("/etcdserverpb.Lease/LeaseGrant", USER, NEVER, CODED),
    RULE("/etcdserverpb.Lease/LeaseRevoke", KEYS, NEVER, CODED),
    RULE("/etcdserverpb.Lease/LeaseKeepAlive", USER, NEVER, CODED),
    RULE("/etcdserverpb.Lease/LeaseTimeToLive", USER, NEVER, CODED),
    RULE("/etcdserverpb.Lease/LeaseLeases", KEYS, NEVER, CODED),

    RULE("/etcdserverpb.Cluster/MemberList", LISTING, NEVER, CODED),
    RULE("/etcdserverpb.Cluster/MemberAdd", ROOT, HEALTHY, CODED),
    RULE("/etcdserverpb.Cluster/MemberRemove", ROOT, HEALTHY, CODED),
    RULE("/etcdserverpb.Cluster/MemberUpdate", ROOT, HEALTHY, CODED),
    RULE("/etcdserverpb.Cluster/MemberPromote", ROOT, HEALTHY, CODED),

    RULE("/etcdserverpb.Maintenance/Status", USER, NEVER, CODED),
    /* Raising and disarming an alarm need root. */
    RULE("/etcdserverpb.Maintenance/Alarm", USER, NEVER, CODED),
    RULE("/etcdserverpb.Maintenance/Defragment", ROOT, NEVER, CODED),
    RULE("/etcdserverpb.Maintenance/Downgrade", ROOT, NEVER, CODED),
    RULE("/etcdserverpb.Maintenance/Hash", ROOT, OR_ALONE, CODED),
    RULE("/etcdserverpb.Maintenance/HashKV", ROOT, OR_ALONE, CODED),
    RULE("/etcdserverpb.Maintenance/MoveLeader", ROOT, OR_ALONE, CODED),
    RULE("/etcdserverpb.Maintenance/Snapshot", ROOT, OR_ALONE, RAW),

    RULE("/etcdserverpb.Auth/Authenticate", NOBODY, NEVER, CODED),
    RULE("/etcdserverpb.Auth/AuthStatus", NOBODY, NEVER, CODED),
    /* Root, or a user that gets itself or its own role. The handlers audit refusals. */
    RULE("/etcdserverpb.Auth/AuthEnable", BY_HANDLER, NEVER, CODED),
    RULE("/etcdserverpb.Auth/AuthDisable", BY_HANDLER, NEVER, CODED),
    RULE("/etcdserverpb.Auth/UserAdd", BY_HANDLER, NEVER, CODED),
    RULE("/etcdserverpb.Auth/UserGet", BY_HANDLER, NEVER, CODED),
    RULE("/etcdserverpb.Auth/UserList", BY_HANDLER, NEVER, CODED),
    RULE("/etcdserverpb.Auth/UserDelete", BY_HANDLER, NEVER, CODED),
    RULE("/etcdserverpb.Auth/UserChangePassword", BY_HANDLER, NEVER, CODED),
    RULE("/etcdserverpb.Auth/UserGrantRole", BY_HANDLER, NEVER, CODED),
    RULE("/etcdserverpb.Auth/UserRevokeRole", BY_HANDLER, NEVER, CODED),
    RULE("/etcdserverpb.Auth/RoleAdd", BY_HANDLER, NEVER, CODED),
    RULE("/etcdserverpb.Auth/RoleGet", BY_HANDLER, NEVER, CODED),
    RULE("/etcdserverpb.Auth/RoleList", BY_HANDLER, NEVER, CODED),
    RULE("/etcdserverpb.Auth/RoleDelete", BY_HANDLER, NEVER, CODED),
    RULE("/etcdserverpb.Auth/RoleGrantPermission", BY_HANDLER, NEVER, CODED),
    RULE("/etcdserverpb.Auth/RoleRevokePermission", BY_HANDLER, NEVER, CODED),

    RULE("/v3lockpb.Lock/Lock", KEYS, NEVER, BARE),
    RULE("/v3lockpb.Lock/Unlock", KEYS, NEVER, BARE),

    RULE("/v3electionpb.Election/Campaign", KEYS, NEVER, BARE),
    RULE("/v3electionpb.Election/Proclaim", KEYS, NEVER, BARE),
    RULE("/v3electionpb.Election/Leader", KEYS, NEVER, BARE),
    RULE("/v3electionpb.Election/Observe", KEYS, NEVER, BARE),
    RULE("/v3electionpb.Election/Resign", KEYS, NEVER, BARE),

    RULE("/decree.v1.Members/Status", USER, NEVER, CODED),
    RULE("/decree.v1.Members/Observe", USER, NEVER, CODED),
    RULE("/decree.v1.Members/Add", ROOT, HEALTHY, CODED),
    RULE("/decree.v1.Members/Replace", ROOT, HEALTHY, CODED),
    RULE("/decree.v1.Members/Set", ROOT, HEALTHY, CODED),
    RULE("/decree.v1.Members/Settle", ROOT, HEALTHY, CODED),

    RULE("/decree.v1.Register/Set", KEYS, QUORUM, CODED),
    RULE("/decree.v1.Register/Get", KEYS, QUORUM, CODED),
    RULE("/decree.v1.Register/CompareAndSet", KEYS, QUORUM, CODED),
    RULE("/decree.v1.Register/History", KEYS, QUORUM, CODED),
    RULE("/decree.v1.Register/Compact", KEYS, QUORUM, CODED),
    RULE("/decree.v1.Register/Delete", KEYS, QUORUM, CODED),

    /* A false vote can break the agreement on a register, so no permission on keys is enough. */
    RULE("/paxoskv.PaxosKV/Prepare", ROOT, VOTE, CODED),
    RULE("/paxoskv.PaxosKV/Accept", ROOT, VOTE, CODED),

    RULE("/grpc.health.v1.Health/Check", NOBODY, NEVER, CODED),
    RULE("/grpc.health.v1.Health/List", NOBODY, NEVER, CODED),
    RULE("/grpc.health.v1.Health/Watch", NOBODY, NEVER, CODED),

    /* Reflection shows only the public .proto files, which tools need to log in. */
    RULE("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", NOBODY, NEVER, CODED),
    RULE("/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", NOBODY, NEVER, CODED),

    RULE(NULL, ROOT, READ, CODED), /* all other methods */
};

const struct rights_rule *rights_table_find(struct rights_table *table,
                                            const struct grpc_call *call)
{
    size_t index = grpc_method_index(call);
    const struct rights_rule *rule = RULES;

    assert(index < RIGHTS_METHODS_MAX);
    if (table->rules[index] != NULL)
        return table->rules[index];
    while (rule->path != NULL && strcmp(rule->path, grpc_call_path(call)) != 0)
        rule++;
    table->rules[index] = rule;
    return rule;
}
