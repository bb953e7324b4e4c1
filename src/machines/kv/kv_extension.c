/* SPDX-License-Identifier: MIT */
/* kv_extension.c -- see kv_extension.h. */
#include "kv_extension.h"

#include <assert.h>
#include <stdlib.h>

#include "kv_inside.h"

const struct kv_custody *kv_custody(const struct kv *kv)
{
    return &kv->custody;
}

void kv_update_custody(struct kv *kv)
{
    if (kv_extension != NULL)
        kv->custody = kv_extension->custody(kv);
}

size_t kv_extension_state_bytes(void)
{
    return kv_extension != NULL ? kv_extension->state_bytes : 0;
}

enum kv_error kv_extension_apply(struct kv *kv, const struct command_extension *command)
{
    enum kv_error error = kv_extension != NULL ? kv_extension->apply(kv, command) : KV_MALFORMED;

    kv_update_custody(kv);
    return error;
}

void kv_extension_pass_on(const struct kv *kv, struct kv *successor)
{
    assert(kv->custody.needs_store);
    kv_extension->pass_on(kv, successor);
    kv_update_custody(successor);
}

void kv_extension_release(struct kv *kv)
{
    if (kv_extension != NULL)
        kv_extension->release(kv);
}

uint8_t *kv_extension_section(const struct kv *kv, size_t *ret_size)
{
    size_t capacity = kv_extension != NULL ? kv_extension->section_bytes_max(kv) : 1;
    uint8_t *section = malloc(capacity);
    struct writer writer;

    if (section == NULL)
        return NULL;
    writer_init(&writer, section, capacity);
    if (kv_extension != NULL)
        kv_extension->write_section(kv, &writer);
    *ret_size = (size_t)(writer.at - section);
    return section;
}

const char *kv_extension_load(struct kv *kv, const uint8_t *data, size_t size)
{
    const char *reason = kv_extension != NULL ? kv_extension->load_section(kv, data, size)
                                              : kv_extension_left_out;

    kv_update_custody(kv);
    return reason;
}
