/* SPDX-License-Identifier: MIT */
/* features_of_store.c -- gives the store its extension, from feature_list.h. */
#include "feature_list.h"
#include "kv_extension.h"

#define DECLARE(name) extern const struct kv_extension name;
STORE_FEATURE(DECLARE)

/* Expands to the address of the extension in the list. If the list is empty, only the NULL after it
 * remains. */
#define CHOOSE(name) true ? &(name): /* NOLINT(bugprone-macro-parentheses): NULL completes it */
const struct kv_extension *const kv_extension = STORE_FEATURE(CHOOSE) NULL;
