/* SPDX-License-Identifier: MIT */
/* editions.h -- the machine of notes.h with two versions, for the programs of release 0.4.0 and later ones.
 *
 * Version 2 puts a semicolon behind each new word, and the switch to it adds the word "converted". So the text shows under which
 * version each command was applied. The releases' data have these rules. */
#ifndef DECREE_TESTS_EDITIONS_H
#define DECREE_TESTS_EDITIONS_H

#include "notes.h"

#include <decree/machine.h>

struct edition {
    struct notes notes; /* comes first, so the functions of notes.h take the same context */
    uint32_t version;
    uint32_t loaded; /* the version of the last state that was loaded, or 0 */
};

static inline void *edition_apply(void *context, decree_slot slot, const uint8_t *data,
                                  uint32_t size)
{
    struct edition *edition = context;

    notes_apply(context, slot, data, size);
    if (edition->version == 2)
        edition->notes.text[strlen(edition->notes.text) - 1] = ';';
    return context;
}

static inline int edition_apply_entries(void *context, struct decree_entry *entries, uint32_t count)
{
    for (struct decree_entry *entry = entries; entry < entries + count; entry++) {
        entry->result = edition_apply(context, entry->position.slot, entry->data, entry->size);
        ((struct notes *)context)->position = entry->position;
    }
    return 0;
}

static inline void edition_enter(void *context, uint32_t version)
{
    ((struct edition *)context)->version = version;
}

static inline int edition_convert(void *context, uint32_t from, uint32_t to,
                                  const struct decree_position *position)
{
    if (from != 1 || to != 2)
        return DECREE_INVALID;
    notes_apply(context, 0, (const uint8_t *)"converted", 9);
    if (position != NULL)
        ((struct notes *)context)->position = *position;
    return 0;
}

static inline void edition_loading(void *context, uint32_t version)
{
    ((struct edition *)context)->loaded = version;
}

static inline struct decree_machine_versions edition_versions(void)
{
    return (struct decree_machine_versions){.oldest = 1,
                                            .newest = 2,
                                            .enter = edition_enter,
                                            .convert = edition_convert,
                                            .loading = edition_loading};
}

#endif
