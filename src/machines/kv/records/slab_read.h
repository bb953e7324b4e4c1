/* SPDX-License-Identifier: MIT */
/* slab_read.h -- checked reads of a mapped slab file. They distinguish a wrong checksum from a
 * read error of the disk.
 *
 * A page that the disk fails to read shows zeros (slab_disk.h), and so fails its check. After a
 * failed check, these functions therefore read the page again, and repeat the check. They return
 * 0 if the bytes are intact, SLAB_BAD_SOURCE if the checksum is wrong, or an errno if the disk
 * cannot read the bytes. Any thread may call them.
 */
#ifndef DECREE_KV_SLAB_READ_H
#define DECREE_KV_SLAB_READ_H

#include "slab_disk.h"
#include "slab_file.h"

struct slab_origin {
    const struct slab_disk *disk;
    uint64_t file; /* the number of the file */
};

[[nodiscard]] int slab_read_item(struct slab_origin origin, const struct slab_table *table,
                                 uint32_t at, struct slab_item *ret_item);
[[nodiscard]] int slab_check_value(struct slab_origin origin, const struct slab_item *item);
[[nodiscard]] int slab_check_order(struct slab_origin origin, const struct slab_table *table);
[[nodiscard]] int slab_check_header(struct slab_origin origin, const uint8_t *mapped);

/* Reads the table from the disk again. A caller whose own check of the table has failed calls this,
 * and then repeats the check. Returns 0 or an errno. */
[[nodiscard]] int slab_reread_table(struct slab_origin origin, const struct slab_table *table);

/* Returns the errno in the result of a check, or 0 if the result is not an errno. */
static inline int slab_errno(int result)
{
    return result > 0 ? result : 0;
}

#endif
