/* SPDX-License-Identifier: MIT */
/* spare_values.h -- finds intact copies of damaged values in commands that the store has not
 * applied.
 *
 * A member that takes a peer's state drops its own commands up to that state. If a value is damaged
 * in that state, one of these commands may have the last good copy. The commands need not be
 * decided, because a copy is used only if it matches the checksum of the damaged record.
 */
#ifndef DECREE_KV_SPARE_VALUES_H
#define DECREE_KV_SPARE_VALUES_H

#include "slab_file.h"

struct spare_values { /* It begins as all zero. */
    struct spare_value *all;
    size_t count, capacity;
};

/* Notes the large values of all puts in a command, and ignores a malformed command. The bytes are
 * borrowed until spare_values_release(). Returns false when out of memory. */
bool spare_values_add(struct spare_values *spares, const uint8_t *command, size_t size);

/* Returns the bytes that the damaged value of this record should have, or NULL. */
const uint8_t *spare_values_find(struct spare_values *spares, const struct slab_item *wanted);

void spare_values_release(struct spare_values *spares);

#endif
