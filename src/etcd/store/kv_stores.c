/* SPDX-License-Identifier: MIT */
/* kv_stores.c -- see kv_stores.h. */
#include "kv_stores.h"

#include <inttypes.h>
#include <stdlib.h>

#include <decree/error.h>

#include "image.h"
#include "migration.h"

struct kv_old_store {
    struct kv_old_store *next;
    struct kv *kv; /* NULL: it is freed; its files may not be yet */
    struct slab_files *files;
};

struct kv_loading {
    struct image_loader *loader;
    struct slab_files *files;
    struct kv_old_store *old; /* allocated before the store may need it */
};

static void close_files(const struct kv_stores *stores, struct slab_files *files)
{
    if (files != NULL)
        stores->port.close(files);
}

int kv_stores_init(struct kv_stores *stores, const struct kv_store_port *port,
                   const struct logger *logger)
{
    struct kv_slab_file_port files;
    struct kv_options options;

    *stores = (struct kv_stores){.port = *port, .logger = logger};
    if (port->open(port->context, &files, &options) != 0)
        return DECREE_NOMEM;
    stores->files = files.context;
    stores->kv = kv_new(&options);
    if (stores->kv != NULL)
        return 0;
    kv_stores_release(stores);
    return DECREE_NOMEM;
}

void kv_stores_release(struct kv_stores *stores)
{
    while (stores->old != NULL) {
        struct kv_old_store *old = stores->old;

        stores->old = old->next;
        kv_free(old->kv);
        close_files(stores, old->files);
        free(old);
    }
    kv_free(stores->kv);
    close_files(stores, stores->files);
    *stores = (struct kv_stores){0};
}

/* ---- old stores ---- */

/* Takes the memory for the list from `old`. */
static void retire(struct kv_stores *stores, struct kv_old_store *old, struct kv *kv,
                   struct slab_files *files)
{
    *old = (struct kv_old_store){.next = stores->old, .kv = kv, .files = files};
    stores->old = old;
}

bool kv_stores_free_some(struct kv_stores *stores)
{
    struct kv_old_store **at = &stores->old;

    while (*at != NULL) {
        struct kv_old_store *old = *at;

        if (old->kv != NULL && kv_pins(old->kv) == 0) {
            if (!kv_free_some(old->kv))
                old->kv = NULL;
            return old->kv == NULL || !kv_free_waits(old->kv);
        }
        if (old->kv == NULL && (old->files == NULL || stores->port.is_empty(old->files))) {
            *at = old->next;
            close_files(stores, old->files);
            free(old);
        } else {
            at = &old->next;
        }
    }
    return false;
}

int kv_stores_renew(struct kv_stores *stores)
{
    struct kv_old_store *old = malloc(sizeof(*old));
    struct kv_stores fresh;

    if (old == NULL || kv_stores_init(&fresh, &stores->port, stores->logger) != 0) {
        free(old);
        return DECREE_NOMEM;
    }
    migration_pass_on(stores->kv, fresh.kv);
    kv_continue_counters(fresh.kv, stores->kv);
    retire(stores, old, stores->kv, stores->files);
    stores->kv = fresh.kv;
    stores->files = fresh.files;
    return 0;
}

/* ---- loading ---- */

static void loading_free(const struct kv_stores *stores, struct kv_loading *loading)
{
    image_loader_free(loading->loader);
    close_files(stores, loading->files);
    free(loading->old);
    free(loading);
}

struct kv_loading *kv_stores_load_begin(struct kv_stores *stores)
{
    struct kv_loading *loading = calloc(1, sizeof(*loading));
    struct kv_slab_file_port files;
    struct kv_options options;

    if (loading == NULL)
        return NULL;
    loading->old = malloc(sizeof(*loading->old));
    if (loading->old != NULL && stores->port.open(stores->port.context, &files, &options) == 0) {
        loading->files = files.context;
        loading->loader = image_loader_new(&options);
    }
    if (loading->loader != NULL)
        return loading;
    loading_free(stores, loading);
    return NULL;
}

/* Logs what is wrong with the image. */
static int report_fault(const struct kv_stores *stores, const struct kv_loading *loading,
                        enum snapshot_error error)
{
    uint64_t offset;
    const char *reason = image_loader_reason(loading->loader, &offset);

    if (error == SNAPSHOT_OK)
        return 0;
    log_error(stores->logger, "image_refused", "offset=%" PRIu64 " reason=\"%s\"", offset, reason);
    if (error == SNAPSHOT_NO_MEMORY)
        return DECREE_NOMEM;
    return error == SNAPSHOT_VERSION ? DECREE_VERSION : DECREE_CORRUPT;
}

int kv_stores_load_next(struct kv_stores *stores, struct kv_loading *loading, const uint8_t *data,
                        size_t size)
{
    return report_fault(stores, loading, image_loader_add(loading->loader, data, size));
}

/* Watches and other readers hold revisions of the present store, so no older one may take its
 * place. A migration has ended all readers before it begins a new copy. */
static int check_revision(const struct kv_stores *stores, const struct kv *kv)
{
    if (kv_revision(kv) >= kv_revision(stores->kv) ||
        kv_migration(kv)->attempt > kv_migration(stores->kv)->attempt)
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
    if (kv != NULL && error == 0) {
        kv_continue_counters(kv, stores->kv);
        retire(stores, loading->old, stores->kv, stores->files);
        stores->kv = kv;
        stores->files = loading->files;
    } else {
        retire(stores, loading->old, kv != NULL ? kv : rest, loading->files);
    }
    loading->old = NULL;
    loading->files = NULL;
    loading_free(stores, loading);
    return error;
}
