/* SPDX-License-Identifier: MIT */
/* snapshot_status.c -- decree snapshot status: is the file whole, and what is in it? */
#include <argp.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client_options.h"
#include "command_line.h"
#include "commands.h"
#include "etcdctl_name.h"
#include "exit_status.h"
#include "message_json.h"
#include "output_finish.h"
#include "sha256.h"
#include "short_text.h"
#include "snapshot_commands.h"
#include "snapshot_file.h"
#include "table.h"

static const char doc[] =
    "Checks a snapshot with its checksums, and prints its contents in numbers. This needs no server.\v"
    "Examples:\n"
    "  decree snapshot status backup\n"
    "  decree snapshot status backup -w table\n"
    "  decree snapshot status backup --json\n"
    "\n"
    "Like etcdctl, it prints the hash (the first four bytes of the SHA-256), the revision, the number of keys with "
    "all their revisions, and the size. --native adds the oldest readable revision (-1: nothing was compacted) and "
    "the number of leases.\n"
    "\n"
    "Exit status: 0 the snapshot is intact; 64 FILE is not a snapshot of decree, or wrong command line; 74 FILE "
    "cannot be read; 78 FILE is damaged, or has a later version.";

struct status_arguments {
    struct client_settings settings;
    const char *file;
};

static error_t snapshot_status_parse_option(int key, char *argument, struct argp_state *state)
{
    struct status_arguments *arguments = state->input;

    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &arguments->settings;
        return 0;
    case ARGP_KEY_ARG:
        if (arguments->file != NULL)
            argp_error(state, "too many arguments: '%s'", argument);
        arguments->file = argument;
        return 0;
    case ARGP_KEY_NO_ARGS:
        argp_error(state, "the file is missing: decree snapshot status FILE");
        return 0;
    default: /* argp has keys of its own */
        return ARGP_ERR_UNKNOWN;
    }
}

static uint32_t short_hash(const struct snapshot_summary *summary)
{
    return (uint32_t)summary->sum[0] << 24 | (uint32_t)summary->sum[1] << 16 |
           (uint32_t)summary->sum[2] << 8 | (uint32_t)summary->sum[3];
}

static void snapshot_status_print_json(const struct snapshot_summary *summary, bool native)
{
    char sum[2 * SHA256_BYTES + 1];

    short_text_hex(sum, summary->sum, SHA256_BYTES);
    printf("{\"hash\":%" PRIu32 ",\"revision\":%" PRId64 ",\"totalKey\":%" PRIu64
           ",\"totalSize\":%" PRIu64,
           short_hash(summary), summary->header.revision, summary->header.record_count,
           summary->file_bytes);
    if (native)
        printf(",\"compactRevision\":%" PRId64 ",\"leases\":%" PRIu64 ",\"alarms\":%" PRIu64
               ",\"sha256\":\"%s\"",
               summary->header.compacted, summary->header.lease_count, summary->header.alarm_count,
               sum);
    puts("}");
}

static void snapshot_status_print_fields(const struct snapshot_summary *summary, bool native)
{
    printf("\"Hash\" : %" PRIu32 "\n\"Revision\" : %" PRId64 "\n\"Keys\" : %" PRIu64
           "\n\"Size\" : %" PRIu64 "\n",
           short_hash(summary), summary->header.revision, summary->header.record_count,
           summary->file_bytes);
    if (native)
        printf("\"Compacted\" : %" PRId64 "\n\"Leases\" : %" PRIu64 "\n", summary->header.compacted,
               summary->header.lease_count);
}

static int print_row(const struct snapshot_summary *summary, enum output_format format, bool native)
{
    static const char *const heads[] = {"HASH",       "REVISION",  "TOTAL KEYS",
                                        "TOTAL SIZE", "COMPACTED", "LEASES"};
    struct table table;
    char size[SHORT_TEXT_SIZE_BYTES];

    short_text_size(size, sizeof(size), (double)summary->file_bytes);
    table_init(&table, heads, native ? 6 : 4);
    table_add(&table, "%" PRIx32, short_hash(summary));
    table_add(&table, "%" PRId64, summary->header.revision);
    table_add(&table, "%" PRIu64, summary->header.record_count);
    table_add(&table, "%s", size);
    if (native) {
        table_add(&table, "%" PRId64, summary->header.compacted);
        table_add(&table, "%" PRIu64, summary->header.lease_count);
    }
    return table_print_as(&table, format, native);
}

static int snapshot_status_print(const struct snapshot_summary *summary, enum output_format format,
                                 bool native)
{
    int status = EXIT_OK;

    if (format == OUTPUT_PROTOBUF)
        status = client_options_refuse_protobuf();
    else if (format == OUTPUT_JSON)
        snapshot_status_print_json(summary, native);
    else if (format == OUTPUT_FIELDS)
        snapshot_status_print_fields(summary, native);
    else
        status = print_row(summary, format, native);
    return status == EXIT_OK ? output_finish() : status;
}

int snapshot_status(int argc, char **argv)
{
    static const struct argp argp = {
        NULL, snapshot_status_parse_option, "FILE", doc, client_options_alone, NULL, NULL};
    struct status_arguments arguments = {.settings.access.is_unused = true};
    struct snapshot_summary summary;
    char sentence[SENTENCE_BYTES];
    int error;

    command_line_parse(&argp, "decree snapshot status", argc, argv, &arguments);
    error = snapshot_file_check(arguments.file, &summary, sentence);
    if (error != 0) {
        fprintf(stderr, "decree snapshot status: %s\n", sentence);
        return etcdctl_status(exit_status(error), EXIT_FAILED);
    }
    return snapshot_status_print(&summary, arguments.settings.format, arguments.settings.native);
}
