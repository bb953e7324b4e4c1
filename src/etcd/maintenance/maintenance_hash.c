/* SPDX-License-Identifier: MIT */
/* maintenance_hash.c -- etcdserverpb.Maintenance/Hash and HashKV: of this member's own store, as it
 * is at one moment, read in slices while the store goes on; to be compared between members.
 *
 * The hashes are decree's own function over the changes in the store, cut to 32 bits. They are
 * equal on members that hold the same, and have nothing to do with the hashes of an etcd.
 */
#include <stdlib.h>

#include "kept_call.h"
#include "kv_checks.h"
#include "maintenance_inside.h"

struct hashing {
    struct deferred_call deferred;
    struct kv_hasher *hasher;
    int64_t revision, compacted; /* of the store that is hashed */
    bool all;                    /* Hash, not HashKV */
};

static void hash_reply(const struct hashing *hashing)
{
    struct grpc_call *call = hashing->deferred.call;
    Etcdserverpb__ResponseHeader header = maintenance_header(call);
    Etcdserverpb__HashResponse all = ETCDSERVERPB__HASH_RESPONSE__INIT;
    Etcdserverpb__HashKVResponse response = ETCDSERVERPB__HASH_KVRESPONSE__INIT;

    all.header = response.header = &header;
    all.hash = response.hash = (uint32_t)kv_hasher_sum(hashing->hasher);
    response.compact_revision = hashing->compacted;
    response.hash_revision = hashing->revision;
    grpc_reply(call, hashing->all ? &all.base : &response.base);
}

static enum deferred_state hash_step(struct deferred_call *deferred, bool stop)
{
    struct hashing *hashing = list_owner(deferred, struct hashing, deferred);

    if (!stop && kv_hasher_step(hashing->hasher))
        return DEFERRED_WORKS;
    if (deferred_call_resume(deferred, stop))
        hash_reply(hashing);
    kv_hasher_free(hashing->hasher);
    free(hashing);
    return DEFERRED_DONE;
}

/* Revision 0: the newest. */
static void hash_begin(struct grpc_call *call, int64_t revision, bool all)
{
    const struct kv *kv = call_kv(call);
    struct hashing *hashing = calloc(1, sizeof(*hashing));
    struct kv_hasher *hasher = NULL;
    enum kv_error error = hashing == NULL ? KV_OK : kv_hasher_new(kv, revision, &hasher);

    if (hasher == NULL) {
        etcd_fail(call, error == KV_OK ? ETCD_NO_MEMORY : etcd_error_of_kv(error));
        free(hashing);
        return;
    }
    *hashing = (struct hashing){.deferred = {.call = call, .step = hash_step},
                                .hasher = hasher,
                                .revision = revision > 0 ? revision : kv_revision(kv),
                                .compacted = kv_compacted(kv),
                                .all = all};
    grpc_keep(call);
    grpc_lift_own_deadline(call);
    deferred_call_add(&hashing->deferred);
}

int maintenance_hash_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    if (grpc_decode(call, &etcdserverpb__hash_request__descriptor, message, size) != NULL)
        hash_begin(call, 0, true);
    return 0;
}

/* Hashes of two members can be compared only if revision and compact_revision are equal: compacted
 * revisions are not hashed. */
int maintenance_hash_kv_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Etcdserverpb__HashKVRequest *request = grpc_decode(
        call, &etcdserverpb__hash_kvrequest__descriptor, message, size);

    if (request != NULL)
        hash_begin(call, request->revision, false);
    return 0;
}
