/* SPDX-License-Identifier: MIT */
/* memory_limit.h -- finds how much memory this process may use. That is the lowest of four
 * amounts: the machine's memory, the limits of the process's control groups and their parents,
 * the process's resource limits, and a limit that the user sets. */
#ifndef DECREE_OS_MEMORY_LIMIT_H
#define DECREE_OS_MEMORY_LIMIT_H

#include <stdint.h>

enum memory_source {
    MEMORY_MACHINE = 1,
    MEMORY_CGROUP_V1,
    MEMORY_CGROUP_V2_MAX,
    MEMORY_CGROUP_V2_HIGH,
    MEMORY_RLIMIT_DATA,
    MEMORY_RLIMIT_AS,
    MEMORY_OPTION,
    MEMORY_32_BITS,
};

struct memory_limit {
    uint64_t bytes;
    enum memory_source source;
    /* The process's RLIMIT_DATA and RLIMIT_AS, or UINT64_MAX without a limit. RLIMIT_DATA also
     * counts memory that is reserved and never used, such as most of a thread's stack. RLIMIT_AS
     * counts mapped files too. */
    uint64_t data_bytes, address_bytes;
    uint64_t option_bytes; /* the user's limit, as passed to memory_limit_find() */
    /* The process lacked a descriptor or memory to read a file, so the true limit may be lower. */
    bool is_uncertain;
    /* The mounts of the hierarchies with limits of memory, as "VERSION TOP PLACE " for each. A busy machine
     * has thousands of other mounts, so their list is read again only if has_mounts is false. */
    char mounts[1024];
    bool has_mounts;
};

/* Returns the lowest limit. `root` is "", or a folder that stands in for /, with a proc/ and a sys/
 * of its own. option_bytes is the user's limit, or 0. */
struct memory_limit memory_limit_find(const char *root, uint64_t option_bytes);

/* Reads the limits again, in the mounts of control groups that `earlier` has found. */
struct memory_limit memory_limit_renew(const char *root, const struct memory_limit *earlier);

/* Returns one word that names the source of a limit, for logs and labels. */
const char *memory_source_name(enum memory_source source);

#endif
