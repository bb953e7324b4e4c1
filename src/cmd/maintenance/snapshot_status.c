/* SPDX-License-Identifier: MIT */
/* snapshot_status.c -- decree snapshot status: checks a snapshot file, and prints what it contains.
 */
#include <argp.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client_options.h"
#include "command_line.h"
#include "commands.h"
#include "etcd_snapshot.h"
#include "etcdctl_name.h"
#include "exit_status.h"
#include "export_file.h"
#include "given_snapshot.h"
#include "message_json.h"
#include "output_finish.h"
#include "sentence.h"
#include "sha256.h"
#include "short_text.h"
#include "snapshot_commands.h"
#include "snapshot_extras.h"
#include "table.h"

static const char snapshot_status_doc[] =
    "Checks a snapshot with its checksums, and prints its contents in numbers. This needs no server.\v"
    "Examples:\n"
    "  decree snapshot status backup\n"
    "  decree snapshot status backup -w table\n"
    "  decree snapshot status backup --json\n"
    "\n"
    "It prints what etcd's own command prints: a checksum of the contents, the revision of the last change, the number "
    "of entries, and the size. --native adds the oldest readable revision (-1: nothing was compacted) and the number of "
    "leases, and those of registers and of the log's items if there are any.\n"
    "\n"
    "For a native snapshot, the hash is the first four bytes of the SHA-256, and the entries are the keys with all their "
    "revisions. FILE may also be a bare database of etcd, or the export of an embedded member, whose revision is its slot.\n"
    "\n"
    "Exit status: 0 the snapshot is intact; 64 FILE is not a snapshot, or wrong command line; 74 FILE "
    "cannot be read; 78 FILE is damaged, or has a later version.";

struct snapshot_status_arguments {
    struct client_settings settings;
    const char *file;
};

static error_t snapshot_status_parse_option(int key, char *argument, struct argp_state *state)
{
    struct snapshot_status_arguments *arguments = state->input;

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
    default: /* argp also passes special keys, such as ARGP_KEY_INIT */
        return ARGP_ERR_UNKNOWN;
    }
}

struct status_row {
    uint32_t hash;
    int64_t revision, compacted;
    /* The store's own revision. `revision` is only that of the last change in the file, which is
     * lower if a compaction has removed later changes. */
    int64_t store_revision;
    uint64_t keys, bytes, leases, alarms, short_sum;
    char sha256[2 * SHA256_BYTES + 1];         /* empty for a bare database */
    char version[ETCD_DATABASE_VERSION_BYTES]; /* Only files of etcd 3.6 and later have this. */
    struct snapshot_extras extras;
};

static void row_take_sum(struct status_row *row, const uint8_t sum[SHA256_BYTES])
{
    short_text_hex(row->sha256, sum, SHA256_BYTES);
    row->short_sum = snapshot_sum_shorten(sum);
}

static int check_etcd(const char *path, bool skips_sum, struct status_row *ret_row, char *sentence)
{
    struct etcd_snapshot snapshot = {.path = path, .skips_sum = skips_sum};
    const struct etcd_database *database = &snapshot.database;
    int error = etcd_snapshot_read(&snapshot, NULL, sentence);
    uint8_t sum[SHA256_BYTES];

    if (error != 0)
        return error;
    *ret_row = (struct status_row){.hash = database->hash,
                                   .revision = database->last_revision,
                                   .store_revision = database->revision,
                                   .compacted = database->compacted,
                                   .keys = database->key_count,
                                   .bytes = database->bytes,
                                   .leases = database->lease_count,
                                   .alarms = database->alarm_count};
    memcpy(ret_row->version, database->version, sizeof(database->version));
    if (snapshot.has_sum && snapshot_sum_read(path, snapshot.sum_at, sum))
        row_take_sum(ret_row, sum);
    error = snapshot_extras_read(path, NULL, &ret_row->extras, sentence);
    ret_row->alarms += ret_row->extras.alarms;
    return error;
}

/* The revision of an embedded member's export is its slot, and it has no keys. */
static int check_export(const char *path, struct status_row *ret_row, char *sentence)
{
    struct export_file file;
    int error = export_file_read(path, nullptr, nullptr, &file, sentence);

    if (error == 0)
        *ret_row = (struct status_row){.hash = (uint32_t)file.sum,
                                       .revision = (int64_t)file.head.slot,
                                       .store_revision = (int64_t)file.head.slot,
                                       .compacted = -1,
                                       .bytes = file.bytes,
                                       .extras.identity = file.head.cluster};
    return error;
}

static int check_file(const char *path, struct status_row *ret_row, char *sentence)
{
    struct snapshot_summary summary;
    const struct snapshot_header *header = &summary.header;
    int error;

    if (export_file_is(path))
        return check_export(path, ret_row, sentence);
    error = given_snapshot_check(path, &summary, sentence);
    if (error != 0)
        return error == DECREE_INVALID ? check_etcd(path, false, ret_row, sentence) : error;
    *ret_row = (struct status_row){.revision = header->revision,
                                   .store_revision = header->revision,
                                   .compacted = header->compacted,
                                   .keys = header->record_count,
                                   .bytes = summary.file_bytes,
                                   .leases = header->lease_count,
                                   .alarms = header->alarm_count};
    for (size_t i = 0; i < 4; i++)
        ret_row->hash = ret_row->hash << 8 | summary.sum[i];
    row_take_sum(ret_row, summary.sum);
    return 0;
}

struct snapshot_origin snapshot_read_origin(const char *path, char *sentence)
{
    char unused[SENTENCE_BYTES];
    struct status_row row;
    bool is_damaged = check_file(path, &row, sentence) != 0;

    if (is_damaged && check_etcd(path, true, &row, unused) != 0)
        return (struct snapshot_origin){.is_damaged = true};
    return (struct snapshot_origin){row.extras.identity, row.store_revision, row.short_sum,
                                    is_damaged};
}

struct snapshot_origin snapshot_skim_origin(const char *path)
{
    char unused[SENTENCE_BYTES];
    struct status_row row;

    if (check_etcd(path, true, &row, unused) != 0 || row.extras.identity == 0)
        return snapshot_read_origin(path, unused);
    return (struct snapshot_origin){row.extras.identity, row.store_revision, row.short_sum, false};
}

static void snapshot_status_print_json(const struct status_row *row, bool native)
{
    struct json_writer json = json_line_begin_object();

    json_put_unsigned(&json, "hash", row->hash);
    json_put_signed(&json, "revision", row->revision);
    json_put_unsigned(&json, "totalKey", row->keys);
    json_put_unsigned(&json, "totalSize", row->bytes);
    if (row->version[0] != '\0')
        json_put_text(&json, "version", row->version);
    if (native) {
        json_put_signed(&json, "compactRevision", row->compacted);
        json_put_unsigned(&json, "leases", row->leases);
        json_put_unsigned(&json, "alarms", row->alarms);
    }
    if (native && row->extras.has_registers) {
        json_put_unsigned(&json, "registers", row->extras.registers.keys);
        json_put_bool(&json, "registersConfirmed", row->extras.registers.is_confirmed);
    }
    if (native && row->extras.has_log)
        json_put_unsigned(&json, "logItems", row->extras.log_items);
    if (native && row->sha256[0] != '\0')
        json_put_text(&json, "sha256", row->sha256);
    json_line_end_object(&json);
}

static void snapshot_status_print_fields(const struct status_row *row, bool native)
{
    printf("\"Hash\" : %" PRIu32 "\n\"Revision\" : %" PRId64 "\n\"Keys\" : %" PRIu64
           "\n\"Size\" : %" PRIu64 "\n",
           row->hash, row->revision, row->keys, row->bytes);
    if (row->version[0] != '\0')
        printf("\"Version\" : %s\n", row->version);
    if (native)
        printf("\"Compacted\" : %" PRId64 "\n\"Leases\" : %" PRIu64 "\n", row->compacted,
               row->leases);
    if (native && (row->extras.has_registers || row->extras.has_log))
        printf("\"Registers\" : %" PRIu64 "\n\"LogItems\" : %" PRIu64 "\n",
               row->extras.registers.keys, row->extras.log_items);
}

static int print_row(const struct status_row *row, enum output_format format, bool native)
{
    const char *heads[9] = {"HASH",      "REVISION", "TOTAL KEYS", "TOTAL SIZE",
                            "COMPACTED", "LEASES",   "REGISTERS",  "LOG ITEMS"};
    bool shows_extras = native && (row->extras.has_registers || row->extras.has_log);
    unsigned count = shows_extras ? 8 : native ? 6 : 4;
    struct table table;
    char size[SHORT_TEXT_SIZE_BYTES];

    if (row->version[0] != '\0')
        heads[count++] = "VERSION";
    short_text_size(size, sizeof(size), (double)row->bytes);
    table_init(&table, heads, count);
    table_add(&table, "%" PRIx32, row->hash);
    table_add(&table, "%" PRId64, row->revision);
    table_add(&table, "%" PRIu64, row->keys);
    table_add(&table, "%s", size);
    if (native) {
        table_add(&table, "%" PRId64, row->compacted);
        table_add(&table, "%" PRIu64, row->leases);
    }
    if (shows_extras) {
        table_add(&table, "%" PRIu64, row->extras.registers.keys);
        table_add(&table, "%" PRIu64, row->extras.log_items);
    }
    if (row->version[0] != '\0')
        table_add(&table, "%s", row->version);
    return table_print_as(&table, format, native);
}

static int snapshot_status_print(const struct status_row *row, enum output_format format,
                                 bool native)
{
    int status = EXIT_OK;

    if (format == OUTPUT_PROTOBUF)
        status = client_options_refuse_protobuf();
    else if (format == OUTPUT_JSON)
        snapshot_status_print_json(row, native);
    else if (format == OUTPUT_FIELDS)
        snapshot_status_print_fields(row, native);
    else
        status = print_row(row, format, native);
    return status == EXIT_OK ? output_finish() : status;
}

int snapshot_status(int argc, char **argv)
{
    static const struct argp argp = {
        NULL, snapshot_status_parse_option, "FILE", snapshot_status_doc, client_options_alone, NULL,
        NULL};
    struct snapshot_status_arguments arguments = {.settings.access.is_unused = true};
    struct status_row row;
    char sentence[SENTENCE_BYTES];
    int error;

    command_line_parse(&argp, "decree snapshot status", argc, argv, &arguments);
    error = check_file(arguments.file, &row, sentence);
    if (error != 0) {
        command_error("decree snapshot status: %s\n", sentence);
        return etcdctl_status(exit_status(error), EXIT_FAILED);
    }
    snapshot_extras_warn(&row.extras);
    return snapshot_status_print(&row, arguments.settings.format, arguments.settings.native);
}
