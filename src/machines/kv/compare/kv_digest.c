/* SPDX-License-Identifier: MIT */
/* kv_digest.c -- see kv_digest.h. */
#include "kv_digest.h"

#include "checksum.h"
#include "kv_inside.h"

#define ODD_FACTOR UINT64_C(0x9e3779b97f4a7c15)
/* One call of kv_digest_prepare() checksums at most about this many bytes of compacted records. */
#define WASTE_WORK (UINT64_C(1) << 20)

/* A digest must be quick. So above these limits it covers only how many leases, users and roles
 * there are, and not their contents. */
#define LEASES_READ_MAX 4096u
#define GRANTS_BYTES_READ_MAX (64u << 10)
#define NAMES_READ_MAX 1024u

static uint64_t digest_number(uint64_t digest, uint64_t number)
{
    digest = (digest ^ number) * ODD_FACTOR;
    return digest ^ digest >> 32;
}

static uint64_t digest_bytes(uint64_t digest, struct kv_bytes bytes)
{
    return digest_number(digest, checksum(bytes.data, bytes.size, 0));
}

/* Adds the leases to the digest. Their order must not matter, because it differs from store to
 * store. */
static uint64_t digest_leases(uint64_t digest, const struct kv *kv)
{
    const struct lease *lease;
    uint64_t sum = 0;
    size_t at = 0;

    while (kv->leases.table.count <= LEASES_READ_MAX &&
           (lease = leases_next(&kv->leases, &at)) != NULL) {
        uint64_t one = digest_number(1, (uint64_t)lease->by_id.id);

        one = digest_number(one, (uint64_t)lease->granted);
        one = digest_number(one, (uint64_t)lease->remaining);
        one = digest_number(one, lease->stamp);
        sum += digest_number(one, lease->keys.count);
    }
    digest = digest_number(digest, kv->leases.table.count);
    digest = digest_number(digest, kv->lease_stamp);
    digest = digest_number(digest, kv->leases_begun);
    return digest_number(digest, sum);
}

static uint64_t digest_role(uint64_t digest, const struct account_role *role)
{
    digest = digest_bytes(digest, role->name);
    for (size_t i = 0; i < role->permissions.count; i++) {
        const struct auth_permission *permission = &role->permissions.all[i];

        digest = digest_number(digest, permission->access);
        digest = digest_bytes(digest_bytes(digest, permission->key), permission->range_end);
    }
    return digest;
}

static uint64_t digest_user(uint64_t digest, const struct account *user)
{
    digest = digest_bytes(digest, user->name);
    digest = digest_bytes(digest, (struct kv_bytes){user->hash, user->hash_size});
    for (size_t i = 0; i < user->roles.count; i++)
        digest = digest_bytes(digest, user->roles.names[i]);
    return digest;
}

static uint64_t digest_accounts(uint64_t digest, const struct accounts *accounts)
{
    digest = digest_number(digest, accounts->revision << 1 | accounts->is_enabled);
    digest = digest_number(digest, (uint64_t)accounts->users.count << 32 | accounts->roles.count);
    if (accounts->users.count + accounts->roles.count > NAMES_READ_MAX ||
        accounts->grants_bytes > GRANTS_BYTES_READ_MAX)
        return digest;
    for (size_t i = 0; i < accounts->roles.count; i++)
        digest = digest_role(digest, accounts->roles.values[i]);
    for (size_t i = 0; i < accounts->users.count; i++)
        digest = digest_user(digest, accounts->users.values[i]);
    return digest;
}

static uint64_t digest_cluster(uint64_t digest, const struct kv *kv)
{
    for (size_t i = 0; i < kv->alarm_count; i++)
        digest = digest_number(digest_number(digest, kv->alarms[i].member), kv->alarms[i].type);
    for (size_t i = 0; i < kv->members.count; i++) {
        const struct kv_member *member = &kv->members.all[i];

        digest = digest_bytes(digest_number(digest, member->id), member->name);
        for (size_t k = 0; k < member->url_count; k++)
            digest = digest_bytes(digest, member->urls[k]);
    }
    return digest;
}

uint64_t kv_digest(const struct kv *kv)
{
    uint64_t digest;

    if (kv->deletions != NULL || !kv_sum_kept(kv, &digest))
        return 0;
    digest = digest_number(digest, (uint64_t)kv->revision);
    digest = digest_number(digest, (uint64_t)kv->compacted);
    digest = digest_number(digest, kv->index.alive);
    digest = digest_accounts(digest_leases(digest, kv), &kv->accounts);
    if (kv->custody.era != 0)
        digest = digest_number(digest_number(digest, kv->custody.era), kv->custody.stage);
    return digest_cluster(digest, kv) | 1;
}

/* Sums the compacted records that are still in slabs, so that the digest can leave them out.
 * This waits until kv_tidy() is done. By then the slabs with many compacted records have been
 * copied without them, so those records never have to be read. */
bool kv_digest_prepare(struct kv *kv)
{
    struct kv_scrub *scrub = &kv->scrub;
    uint64_t work = WASTE_WORK;

    if (scrub->summed_compacted == kv->forgotten + 1 || !kv_is_tidy(kv))
        return false;
    for (uint32_t i = 0; i < kv->store.slab_count; i++)
        if (!slab_sum_waste(&kv->store.slabs[i], &work))
            return true;
    scrub->summed_compacted = kv->forgotten + 1;
    kv_note_compaction(kv);
    return false;
}
