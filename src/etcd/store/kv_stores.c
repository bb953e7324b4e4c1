/* SPDX-License-Identifier: MIT */
/* kv_stores.c -- holds a member's current store, and loads and frees the others; see
 * kv_stores.h. */
#include "kv_stores.h"

#include <inttypes.h>
#include <stdlib.h>

#include <decree/error.h>

#include "image.h"
#include "kv_extension.h"
#include "kv_files.h"

struct kv_old_store {
    struct kv_old_store *next;
    struct kv *kv;
};

struct kv_loading {
    struct image_loader *loader;
    /* The memory for adding the current store to the list of old ones. It is allocated when the
     * load begins, so that the switch to the new store cannot fail. */
    struct kv_old_store *old;
};

static struct kv *new_store(const struct kv_stores *stores)
{
    struct kv_options options = stores->port.options(stores->port.context);

    return kv_new(&options);
}

int kv_stores_init(struct kv_stores *stores, const struct kv_store_port *port,
                   const struct logger *logger)
{
    *stores = (struct kv_stores){.port = *port, .logger = logger};
    stores->kv = new_store(stores);
    return stores->kv != NULL ? 0 : DECREE_NOMEM;
}

void kv_stores_release(struct kv_stores *stores)
{
    while (stores->old != NULL) {
        struct kv_old_store *old = stores->old;

        stores->old = old->next;
        kv_free(old->kv);
        free(old);
    }
    kv_free(stores->kv);
    *stores = (struct kv_stores){0};
}

/* ---- old stores ---- */

/* Adds kv, which may be NULL, to the old stores. `old` is the memory for its list entry. */
static void retire(struct kv_stores *stores, struct kv_old_store *old, struct kv *kv)
{
    *old = (struct kv_old_store){.next = stores->old, .kv = kv};
    stores->old = old;
}

static void replace(struct kv_stores *stores, struct kv_old_store *old, struct kv *fresh)
{
    kv_continue_counters(fresh, stores->kv);
    kv_files_abandon(stores->kv);
    retire(stores, old, stores->kv);
    stores->kv = fresh;
}

bool kv_stores_free_some(struct kv_stores *stores)
{
    for (struct kv_old_store **at = &stores->old; *at != NULL; at = &(*at)->next) {
        struct kv_old_store *old = *at;

        if (old->kv != NULL && kv_pins(old->kv) > 0)
            continue;
        if (old->kv != NULL && kv_free_some(old->kv))
            return !kv_waits(old->kv);
        *at = old->next;
        free(old);
        return true;
    }
    return false;
}

int kv_stores_renew(struct kv_stores *stores)
{
    struct kv_old_store *old = malloc(sizeof(*old));
    struct kv *fresh = old != NULL ? new_store(stores) : NULL;

    if (fresh == NULL) {
        free(old);
        return DECREE_NOMEM;
    }
    kv_extension_pass_on(stores->kv, fresh);
    replace(stores, old, fresh);
    return 0;
}

/* ---- loading ---- */

static void loading_free(struct kv_loading *loading)
{
    image_loader_free(loading->loader);
    free(loading->old);
    free(loading);
}

struct kv_loading *kv_stores_load_begin(struct kv_stores *stores, struct spare_values *spares)
{
    struct kv_loading *loading = calloc(1, sizeof(*loading));
    struct kv_options options = stores->port.options(stores->port.context);

    if (loading == NULL)
        return NULL;
    loading->old = malloc(sizeof(*loading->old));
    if (loading->old != NULL)
        loading->loader = image_loader_new(&options);
    if (loading->loader == NULL) {
        loading_free(loading);
        return NULL;
    }
    image_loader_replace(loading->loader, &stores->kv, spares);
    return loading;
}

/* Logs why a saved store cannot be loaded. */
static int report_fault(const struct kv_stores *stores, const struct kv_loading *loading,
                        enum snapshot_error error)
{
    uint64_t offset;
    const char *reason = image_loader_reason(loading->loader, &offset);

    if (error == SNAPSHOT_OK)
        return 0;
    if (reason == kv_extension_left_out)
        stores->port.stop(reason);
    log_error(stores->logger, "image_refused", "offset=%" PRIu64 " reason=\"%s\"", offset, reason);
    if (error == SNAPSHOT_NO_MEMORY)
        return DECREE_NOMEM;
    return error == SNAPSHOT_VERSION ? DECREE_VERSION : DECREE_CORRUPT;
}

int kv_stores_load_next(struct kv_stores *stores, struct kv_loading *loading, const uint8_t *data,
                        size_t size)
{
    stores->taken_bytes += size;
    return report_fault(stores, loading, image_loader_add(loading->loader, data, size));
}

/* Refuses a loaded store whose revision is lower than the current store's, because watches and
 * other readers have already seen the higher revision. The exception is a store with a later
 * kv_custody.era, which is a copy from another master. All readers have ended before such a copy
 * begins. */
static int check_revision(const struct kv_stores *stores, const struct kv *kv)
{
    if (kv_revision(kv) >= kv_revision(stores->kv) ||
        kv_custody(kv)->era > kv_custody(stores->kv)->era)
        return 0;
    log_error(stores->logger, "image_refused",
              "revision=%" PRId64 " present=%" PRId64 " reason=\"it is older than the store\"",
              kv_revision(kv), kv_revision(stores->kv));
    return DECREE_INVALID;
}

int kv_stores_load_end(struct kv_stores *stores, struct kv_loading *loading, bool accept)
{
    struct kv *kv = NULL;
    int error = accept ? report_fault(stores, loading, image_loader_finish(loading->loader, &kv))
                       : 0;
    struct kv *rest = image_loader_abandon(loading->loader);

    loading->loader = NULL;
    if (kv != NULL && error == 0)
        error = check_revision(stores, kv);
    if (kv != NULL && error == 0)
        replace(stores, loading->old, kv);
    else
        retire(stores, loading->old, kv != NULL ? kv : rest);
    loading->old = NULL;
    loading_free(loading);
    return error;
}
