/* SPDX-License-Identifier: MIT */
/* snapshot_load.c -- builds a store from the parts that the reader returns. */
#include <stdlib.h>

#include "kv_build.h"
#include "kv_inside.h"
#include "snapshot.h"

struct snapshot_loader {
    struct snapshot_reader *reader;
    struct kv *kv;
    /* The reason for an error that shows only in the complete store, or NULL. */
    const char *reason;
};

static const char *take_header(void *context, const struct snapshot_header *header)
{
    struct kv *kv = ((struct snapshot_loader *)context)->kv;

    kv_build_begin(kv, header->revision, header->compacted);
    kv_build_keyless(kv, header->keyless);
    kv->leapt_from = header->leapt_from;
    kv->lease_stamp = header->lease_stamp;
    kv->leases_begun = header->leases_begun;
    kv->accounts.revision = header->auth_revision;
    return NULL;
}

static const char *take_auth(void *context, const struct command_auth *change, uint64_t since)
{
    return kv_build_auth(((struct snapshot_loader *)context)->kv, change, since) == KV_OK
               ? NULL
               : "the users and roles contradict each other, or exceed a limit";
}

static const char *take_member(void *context, const struct command_member *member)
{
    struct kv *kv = ((struct snapshot_loader *)context)->kv;

    members_set(&kv->members, member);
    return NULL;
}

static const char *take_alarm(void *context, const struct kv_alarm *alarm)
{
    return kv_build_alarm(((struct snapshot_loader *)context)->kv, alarm)
               ? NULL
               : "an alarm appears twice";
}

static const char *take_lease(void *context, const struct snapshot_lease *lease)
{
    struct kv *kv = ((struct snapshot_loader *)context)->kv;
    struct lease *added = leases_add(&kv->leases, lease->id, lease->granted);

    added->remaining = lease->remaining;
    added->stamp = lease->stamp;
    return NULL;
}

static const char *take_change(void *context, const struct kv_change *change)
{
    return kv_build_change(((struct snapshot_loader *)context)->kv, change);
}

struct snapshot_loader *snapshot_loader_new(const struct kv_options *options)
{
    struct snapshot_loader *loader = calloc(1, sizeof(*loader));
    struct snapshot_visitor visitor = {loader,     take_header, take_member, take_alarm,
                                       take_lease, take_change, take_auth};

    if (loader == NULL)
        return NULL;
    loader->reader = snapshot_reader_new(&visitor);
    loader->kv = kv_new(options);
    if (loader->reader == NULL || loader->kv == NULL) {
        snapshot_loader_free(loader);
        return NULL;
    }
    return loader;
}

void snapshot_loader_free(struct snapshot_loader *loader)
{
    if (loader == NULL)
        return;
    snapshot_reader_free(loader->reader);
    kv_free(loader->kv);
    free(loader);
}

enum snapshot_error snapshot_loader_add(struct snapshot_loader *loader, const uint8_t *data,
                                        size_t size)
{
    return snapshot_reader_add(loader->reader, data, size);
}

enum snapshot_error snapshot_loader_finish(struct snapshot_loader *loader, struct kv **ret_kv)
{
    enum snapshot_error error = snapshot_reader_finish(loader->reader);

    assert(loader->kv != NULL);
    if (error != SNAPSHOT_OK)
        return error;
    if (kv_build_attach_leases(loader->kv, 0) > 0) {
        loader->reason = "a key belongs to a lease that is missing";
        return SNAPSHOT_DAMAGED;
    }
    *ret_kv = loader->kv;
    loader->kv = NULL;
    return SNAPSHOT_OK;
}

const char *snapshot_loader_reason(const struct snapshot_loader *loader, uint64_t *ret_offset)
{
    const char *reason = snapshot_reader_reason(loader->reader, ret_offset);

    return loader->reason != NULL ? loader->reason : reason;
}

const struct snapshot_header *snapshot_loader_header(const struct snapshot_loader *loader)
{
    return snapshot_reader_header(loader->reader);
}
