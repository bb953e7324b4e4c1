/* SPDX-License-Identifier: MIT */
/* metrics_process.c -- the metrics of the process, such as its CPU time, under the names that
 * Prometheus' client libraries use.
 *
 *     /proc/self/stat     ... 14 utime 15 stime ... 22 starttime, in ticks ... 23 vsize 24 rss in pages
 *     /proc/stat          btime: when the machine started
 *     /proc/self/fd       the open descriptors
 */
#include <dirent.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "metrics_inside.h"

#define TEXT_BYTES 1024u

struct process {
    uint64_t cpu_ticks, start_ticks, virtual_bytes, resident_pages;
};

static bool read_text(const char *path, char *ret_text)
{
    FILE *file = fopen(path, "re");
    size_t size;

    if (file == NULL)
        return false;
    size = fread(ret_text, 1, TEXT_BYTES - 1, file);
    ret_text[size] = '\0';
    fclose(file);
    return size > 0;
}

/* Fields of /proc/self/stat, counted from the first after the name; see proc(5). */
enum {
    FIELD_USER = 11,
    FIELD_SYSTEM = 12,
    FIELD_START = 19,
    FIELD_VIRTUAL,
    FIELD_RESIDENT,
    FIELDS
};

/* Reads /proc/self/stat. The fields follow its last parenthesis, because the program's name before
 * that may hold any character. */
static bool read_process(struct process *ret_process)
{
    char text[TEXT_BYTES], *at;
    uint64_t fields[FIELDS] = {0};

    if (!read_text("/proc/self/stat", text) || (at = strrchr(text, ')')) == NULL)
        return false;
    for (int i = 0; i < FIELDS; i++) {
        at = strchr(at, ' ');
        if (at == NULL)
            return false;
        /* Fields with a letter or a negative number are misread here, but not used. */
        fields[i] = strtoull(++at, NULL, 10);
    }
    ret_process->cpu_ticks = fields[FIELD_USER] + fields[FIELD_SYSTEM];
    ret_process->start_ticks = fields[FIELD_START];
    ret_process->virtual_bytes = fields[FIELD_VIRTUAL];
    ret_process->resident_pages = fields[FIELD_RESIDENT];
    return true;
}

static uint64_t machine_started_seconds(void)
{
    FILE *file = fopen("/proc/stat", "re");
    char line[TEXT_BYTES];
    uint64_t seconds = 0;

    while (file != NULL && seconds == 0 && fgets(line, sizeof(line), file) != NULL)
        if (strncmp(line, "btime ", 6) == 0)
            seconds = strtoull(line + 6, NULL, 10);
    if (file != NULL)
        fclose(file);
    return seconds;
}

static uint64_t open_descriptors(void)
{
    DIR *directory = opendir("/proc/self/fd");
    uint64_t count = 0;

    if (directory == NULL)
        return 0;
    for (struct dirent *entry; (entry = readdir(directory)) != NULL;)
        count += entry->d_name[0] != '.';
    closedir(directory);
    return count > 0 ? count - 1 : 0; /* without the descriptor that reads the directory */
}

static uint64_t descriptors_max(void)
{
    struct rlimit limit;

    return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? (uint64_t)limit.rlim_cur : 0;
}

void metrics_process_put(struct byte_buffer *out)
{
    double ticks = (double)sysconf(_SC_CLK_TCK);
    uint64_t descriptors = open_descriptors();
    struct process process;

    metrics_single(out, "process_open_fds", "gauge", "Number of open file descriptors.",
                   descriptors);
    metrics_single(out, "process_max_fds", "gauge", "Largest number of open file descriptors.",
                   descriptors_max());
    metrics_single(out, "os_fd_used", "gauge", "etcd's name for process_open_fds.", descriptors);
    metrics_single(out, "os_fd_limit", "gauge", "etcd's name for process_max_fds.",
                   descriptors_max());
    if (!read_process(&process))
        return;
    metrics_family(out, "process_cpu_seconds_total", "counter",
                   "Total CPU time in seconds, user and system.");
    metrics_real(out, "process_cpu_seconds_total", NULL, (double)process.cpu_ticks / ticks);
    metrics_single(out, "process_virtual_memory_bytes", "gauge", "Virtual memory size in bytes.",
                   process.virtual_bytes);
    metrics_single(out, "process_resident_memory_bytes", "gauge", "Resident memory size in bytes.",
                   process.resident_pages * (uint64_t)sysconf(_SC_PAGESIZE));
    metrics_family(out, "process_start_time_seconds", "gauge",
                   "Start time of the process, in seconds since the Unix epoch.");
    metrics_real(out, "process_start_time_seconds", NULL,
                 (double)machine_started_seconds() + (double)process.start_ticks / ticks);
}
