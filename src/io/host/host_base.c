/* SPDX-License-Identifier: MIT */
/* host_base.c -- loads the registers with which a restored member begins.
 *
 * The registers are part of the restored state (the base). Each start loads them from the base
 * before it reads the journal, until the first checkpoint replaces the base. From then on the
 * journal has the registers, because each checkpoint writes all of them to the journal again.
 */
#include <errno.h>
#include <stdlib.h>

#include "engine_cores.h"
#include "fs_util.h"
#include "host_inside.h"
#include "register_backup.h"

#define PORTION_BYTES ((size_t)256 << 10)

static int seed_from_file(struct fs *fs, int file, struct register_seeding *seeding,
                          uint8_t *portion)
{
    struct register_totals totals;

    for (uint64_t at = 0;;) {
        ssize_t size = fs_read_all(fs, file, portion, PORTION_BYTES, at);
        int error = size < 0 ? DECREE_IO : 0;

        if (size == 0)
            return register_seeding_end(seeding, &totals) ? 0 : DECREE_CORRUPT;
        if (error == 0)
            error = register_seeding_add(seeding, portion, (size_t)size);
        if (error != 0)
            return error;
        at += (uint64_t)size;
    }
}

int host_seed_registers(struct host *host, const struct host_options *options)
{
    struct register_seeding *seeding;
    char path[FS_PATH_MAX];
    uint8_t *portion;
    int file, error;

    if (!options->members.has_base || options->members.lacks_base || options->without_registers ||
        options->data_dir == NULL)
        return 0;
    fs_path(path, options->data_dir, REGISTER_BACKUP_NAME);
    error = host->fs->ops->open(host->fs, path, FS_OPEN_READ, &file);
    if (error != 0)
        return error == -ENOENT ? 0 : DECREE_IO;
    seeding = register_seeding_new(engine_register_core(host->engine));
    portion = malloc(PORTION_BYTES);
    error = seeding == NULL || portion == NULL ? DECREE_NOMEM
                                               : seed_from_file(host->fs, file, seeding, portion);
    free(portion);
    register_seeding_free(seeding);
    host->fs->ops->close(host->fs, file);
    return error;
}
