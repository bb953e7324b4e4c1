/* SPDX-License-Identifier: MIT */
/* check_hashes.c -- the checker "hashes"; see etcd_checks.h.
 *
 * The members' stores are compared with each other in two ways: by the hash that clients can ask
 * for, and by the digest that members exchange. Each store is also compared with the model,
 * because a mistake that all members make would leave their hashes equal.
 */
#include "etcd_checks.h"

#include <inttypes.h>

#include "kv_auth.h"
#include "kv_digest.h"
#include "kv_repair.h"

/* The results of kv_hash() and kv_digest() after one step of the model, that is, after one command.
 * Clients can ask for the hash, and members exchange the digest. Each is 0 until a member has shown
 * it. */
struct store_sums {
    uint64_t hash, digest;
};

void check_applied(struct etcd_checks *checks, unsigned node, size_t step,
                   const struct kv_result *result)
{
    const struct model_step *expected = &checks->model.steps[step];

    if (result->error != expected->error || result->revision != expected->revision)
        etcd_checks_fail(checks, "hashes",
                         "node %u applies \"%.150s\" in slot %" PRIu64 ": %s, revision %" PRId64
                         "; expected %s, revision %" PRId64,
                         node, expected->request, expected->slot, kv_error_text(result->error),
                         result->revision, kv_error_text(expected->error), expected->revision);
}

static void add_pair(void *context, const struct kv_pair *pair)
{
    char key[64] = "";

    memcpy(key, pair->key.data, pair->key.size < sizeof(key) ? pair->key.size : sizeof(key) - 1);
    text_add_pair(context, &(struct model_pair){key, pair->value, pair->create_revision,
                                                pair->mod_revision, pair->version, pair->lease});
}

bool check_has_keys(struct model *model, const struct kv *kv, int64_t revision)
{
    const struct kv_bytes zero = {(const uint8_t *)"", 1};
    struct kv_range_request request = {.key = zero, .range_end = zero, .revision = revision};
    struct byte_buffer text = {0};
    struct kv_range_result result;
    bool is_equal = kv_range(kv, &request, add_pair, &text, &result) == KV_OK;

    for (size_t key = 0; key < model->key_count; key++)
        if (model_pair_at(model, key, revision) != NULL)
            text_add_pair(&model->text, model_pair_at(model, key, revision));
    is_equal = strcmp(text_take(&text), text_take(&model->text)) == 0 && is_equal;
    byte_buffer_release(&text);
    return is_equal;
}

bool check_has_leases(const struct model *model, size_t step, const struct kv *kv, bool with_times)
{
    struct kv_stats stats;
    struct kv_lease found;

    kv_stats(kv, &stats);
    for (size_t i = 0; i < model->lease_count; i++) {
        const struct model_lease *lease = &model->leases[i];

        if (model_lease_at(model, lease->id, step) != lease)
            continue;
        if (!kv_lease(kv, lease->id, &found) || found.granted != lease->granted ||
            (with_times && (found.remaining != lease->remaining || found.stamp != lease->stamp)))
            return false;
        stats.leases--;
    }
    return stats.leases == 0;
}

static const char *difference(struct model *model, size_t step, const struct kv *kv)
{
    const struct model_step *state = &model->steps[step];

    if (kv_revision(kv) != state->revision || kv_compacted(kv) != state->compacted)
        return "revisions";
    if (!check_has_keys(model, kv, state->revision))
        return "keys";
    if (state->compacted > 0 && !check_has_keys(model, kv, state->compacted))
        return "oldest keys";
    if (kv_auth_is_enabled(kv) != state->rights->is_enabled ||
        kv_auth_revision(kv) != state->rights->revision)
        return "users";
    return check_has_leases(model, step, kv, step == model->step) ? NULL : "leases";
}

static bool agrees(uint64_t *known, uint64_t shown)
{
    if (*known == 0)
        *known = shown;
    return shown == 0 || shown == *known;
}

void check_store(struct etcd_checks *checks, unsigned node, size_t step, const struct kv *kv)
{
    uint64_t slot = checks->model.steps[step].slot, hash = 0, spoiled = kv_damaged_reads(kv);
    const char *part;

    if (!kv_is_complete(kv))
        return;
    part = difference(&checks->model, step, kv);
    (void)kv_hash(kv, 0, &hash);
    /* Skip the check if the reads above have met a damaged value. A member notices that too, and
     * never passes such a value to a client. */
    if (kv_damaged_reads(kv) != spoiled)
        return;
    if (part != NULL)
        etcd_checks_fail(checks, "hashes",
                         "node %u has other %s after slot %" PRIu64 "; expected those of the model",
                         node, part, slot);
    while (checks->sum_count <= step) {
        checks->sums = model_grow(checks->sums, checks->sum_count, sizeof(*checks->sums));
        checks->sums[checks->sum_count++] = (struct store_sums){0, 0};
    }
    if (!agrees(&checks->sums[step].hash, hash) ||
        !agrees(&checks->sums[step].digest, kv_digest(kv)))
        etcd_checks_fail(checks, "hashes",
                         "node %u has another hash or digest after slot %" PRIu64
                         "; expected that of the other members",
                         node, slot);
}
