/* SPDX-License-Identifier: MIT */
/* kv_stores.c -- see kv_stores.h. */
#include "kv_stores.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>

#include <decree/error.h>

#include "image.h"
#include "random_seed.h"

#define SLABS_IN_MEMORY 16u /* of 1 MiB at most */
#define WRITING_CHECK_MS 1u
#define RETRY_FILES_NS UINT64_C(5000000000)
#define MS_NS UINT64_C(1000000)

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

static void out_of_memory(void *context, size_t size)
{
    const struct member_memory *memory = context;

    log_error(
        memory->logger, "out_of_memory",
        "bytes=%zu limit=%" PRIu64 " source=%s reason=\"neither memory nor the disk has room for "
        "the store; the member must stop\" hint=\"raise the limit, or free space on the disk\"",
        size, memory->limit.bytes, memory->limit.source);
    _Exit(EX_OSERR);
}

static void *resize_in_store(void *context, void *block, size_t size)
{
    const struct member_memory *memory = context;

    return spill_heap_resize(memory->stores, block, size);
}

static int open_slab_files(const struct kv_stores *stores, struct slab_files **ret_files)
{
    const struct memory_budget *budget = &stores->memory->budget;

    return slab_files_open(ret_files, stores->data_dir,
                           (struct slab_files_limits){budget->cached, budget->recalled},
                           stores->logger);
}

void kv_stores_options(const struct kv_stores *stores, struct slab_files *files,
                       struct kv_slab_file_port *ret_files, struct kv_options *ret_options)
{
    *ret_files = (struct kv_slab_file_port){
        .context = files,
        .slabs_in_memory = SLABS_IN_MEMORY,
        .write = slab_files_write,
        .finish = slab_files_finish,
        .unmap = slab_files_unmap,
        .prefetch = slab_files_prefetch,
        .bytes_max = stores->memory->budget.slabs,
        .bytes_held = slab_files_held,
        .prepare = slab_files_prepare,
        .discard = slab_files_discard,
    };
    *ret_options = (struct kv_options){
        .context = stores->memory,
        .resize = resize_in_store,
        .out_of_memory = out_of_memory,
        .slab_files = ret_files,
        .seed = random_seed(),
    };
}

int kv_stores_init(struct kv_stores *stores, const char *data_dir, struct member_memory *memory)
{
    struct kv_slab_file_port files;
    struct kv_options options;

    *stores = (struct kv_stores){
        .data_dir = strdup(data_dir), .logger = memory->logger, .memory = memory};
    if (stores->data_dir == NULL || open_slab_files(stores, &stores->files) != 0) {
        kv_stores_release(stores);
        return DECREE_NOMEM;
    }
    kv_stores_options(stores, stores->files, &files, &options);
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
        slab_files_close(old->files);
        free(old);
    }
    kv_free(stores->kv);
    slab_files_close(stores->files);
    free(stores->data_dir);
    *stores = (struct kv_stores){0};
}

/* ---- bursts ---- */

void kv_stores_follow_load(struct kv_stores *stores, uint64_t now_ns)
{
    bool is_burst = burst_goes_on(&stores->burst, stores->applied_bytes, now_ns);

    slab_files_hold(stores->files, is_burst ? stores->memory->budget.held : 0);
    if (stores->memory->is_full && now_ns - stores->retried_ns > RETRY_FILES_NS) {
        stores->retried_ns = now_ns;
        kv_retry_files(stores->kv);
    }
}

uint64_t kv_stores_check_in_ms(struct kv_stores *stores)
{
    if (slab_files_is_writing(stores->files) && kv_moves_slabs(stores->kv))
        return WRITING_CHECK_MS;
    return stores->burst.goes_on ? BURST_CHECK_NS / MS_NS : 0;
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
        if (old->kv == NULL && slab_files_is_empty(old->files)) {
            *at = old->next;
            slab_files_close(old->files);
            free(old);
        } else {
            at = &old->next;
        }
    }
    return false;
}

/* ---- loading ---- */

static void loading_free(struct kv_loading *loading)
{
    image_loader_free(loading->loader);
    slab_files_close(loading->files);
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
    if (loading->old != NULL && open_slab_files(stores, &loading->files) == 0) {
        kv_stores_options(stores, loading->files, &files, &options);
        loading->loader = image_loader_new(&options);
    }
    if (loading->loader != NULL)
        return loading;
    loading_free(loading);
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
 * place. */
static int check_revision(const struct kv_stores *stores, const struct kv *kv)
{
    if (kv_revision(kv) >= kv_revision(stores->kv))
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
    loading_free(loading);
    return error;
}
