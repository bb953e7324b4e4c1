/* SPDX-License-Identifier: MIT */
/* lab_exports.c -- exports the functions of lab.h to web/ui/lab/run/machine.ts. An instance of the
 * module holds one lab. The page writes each line of a script to a buffer before its call. */
#include "lab.h"

#ifdef __wasm__
#define IMPORT(name) __attribute__((import_module("page"), import_name(name)))
#define EXPORT(name) __attribute__((export_name(name)))
#else /* for clang-tidy */
#define IMPORT(name)
#define EXPORT(name)
#endif

IMPORT("output") lab_output page_output;

EXPORT("line") char *export_line(void);
EXPORT("lineBytesMax") size_t export_line_bytes_max(void);
EXPORT("open") int export_open(uint64_t report_from_ns);
EXPORT("act") int export_act(void);
EXPORT("run") bool export_run(uint64_t until_ns);
EXPORT("now") uint64_t export_now(void);

static struct lab *lab;
static char line[LAB_LINE_BYTES_MAX + 1];

char *export_line(void)
{
    return line;
}

size_t export_line_bytes_max(void)
{
    return LAB_LINE_BYTES_MAX;
}

int export_open(uint64_t report_from_ns)
{
    lab_close(lab);
    lab = NULL;
    return lab_open(&lab, line, report_from_ns, page_output, NULL);
}

int export_act(void)
{
    return lab_act(lab, line);
}

bool export_run(uint64_t until_ns)
{
    return lab_run(lab, until_ns);
}

uint64_t export_now(void)
{
    return lab == NULL ? 0 : lab_now(lab);
}
