/* SPDX-License-Identifier: MIT */
/* kv_extension.h -- hooks by which a feature keeps replicated state in the store.
 *
 * The store has room for one such feature, which src/features/features_of_store.c names. It gets a kind of command
 * (COMMAND_EXTENSION), a section of each image, and some bytes of memory in each store. The store reads none of these. It only
 * asks who is the master of its data (struct kv_custody), after each call that may have changed the answer.
 */
#ifndef DECREE_KV_KV_EXTENSION_H
#define DECREE_KV_KV_EXTENSION_H

#include "kv.h"

struct kv_extension {
    /* Messages use these names for the feature and for its command. */
    const char *name, *command_word;
    size_t state_bytes; /* The size of the feature's state, which is all zero in a new store. */

    /* Applies a command. It is deterministic, as the store is. */
    enum kv_error (*apply)(struct kv *kv, const struct command_extension *command);
    struct kv_custody (*custody)(const struct kv *kv);

    /* Passes the feature's state on to `successor`, the new store that replaces `kv` after
     * kv_custody.needs_store was set. */
    void (*pass_on)(const struct kv *kv, struct kv *successor);
    void (*release)(struct kv *kv);

    /* These write and load the feature's section of the saved state. Loading returns NULL on
     * success, or else the reason why the bytes are invalid. */
    size_t (*section_bytes_max)(const struct kv *kv);
    void (*write_section)(const struct kv *kv, struct writer *writer);
    const char *(*load_section)(struct kv *kv, const uint8_t *data, size_t size);
};

/* The hooks of the program's extension. This is NULL if it has none, and each store is then always
 * its own master. */
extern const struct kv_extension *const kv_extension;

/* A program without the extension refuses its commands and its section with this text. It must not
 * skip them, because they change what later commands do. */
extern const char kv_extension_left_out[];

/* ---- These functions call the hooks, and also work without an extension. ---- */

size_t kv_extension_state_bytes(void);
enum kv_error kv_extension_apply(struct kv *kv, const struct command_extension *command);
void kv_extension_pass_on(const struct kv *kv, struct kv *successor);
void kv_extension_release(struct kv *kv);

/* Returns the extension's saved state in a block for free(), or NULL when out of memory. */
uint8_t *kv_extension_section(const struct kv *kv, size_t *ret_size);
const char *kv_extension_load(struct kv *kv, const uint8_t *data, size_t size);

/* Brings kv_custody() up to date. */
void kv_update_custody(struct kv *kv);

#endif
