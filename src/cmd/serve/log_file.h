/* SPDX-License-Identifier: MIT */
/* log_file.h -- writes the member's log lines to a file, and may rotate it by the rules of etcd's library,
 * lumberjack:
 *
 *     etcd.log --full--> etcd-2025-01-31T12-00-00.123.log --compress--> etcd-2025-01-31T12-00-00.123.log.gz
 *
 * The functions wait for the disk, so a separate thread calls them.
 */
#ifndef DECREE_CMD_LOG_FILE_H
#define DECREE_CMD_LOG_FILE_H

#include <limits.h>
#include <stddef.h>
#include <stdint.h>

struct log_rotation {
    uint64_t bytes_max;             /* 0: the file is not rotated */
    uint32_t days_max, backups_max; /* 0: no limit */
    bool has_local_time, compresses;
};

struct log_file {
    char path[PATH_MAX];
    struct log_rotation rotation;
    int descriptor; /* -1: not open */
    uint64_t size;
    bool is_regular;
    bool is_torn;   /* The file ends inside a line. */
    bool is_tidied; /* The rotated files have been deleted and compressed as the rules demand. */
};

/* Parses the text of --log-rotation-config-json, which may be NULL. Returns NULL on success. After
 * a mistake it returns a static sentence, and sets the default rules. */
const char *log_rotation_parse(const char *text, struct log_rotation *ret_rotation);

/* Opens file->path. If a file is open already, it reopens the path only if that file was moved
 * away, as by logrotate. It does not block on a pipe without a reader. This and the next
 * function return 0 or an errno. */
[[nodiscard]] int log_file_open(struct log_file *file);

[[nodiscard]] int log_file_append(struct log_file *file, const char *line, size_t size);

/* Deletes and compresses rotated files as the rules demand. It acts once after a start, and
 * once after each rotation. This may take seconds. */
void log_file_tidy(struct log_file *file);

void log_file_close(struct log_file *file);

#endif
