/* SPDX-License-Identifier: MIT */
/* snapshot_convert.c -- decree snapshot convert: loads a file of any format, and writes it in that of etcd. */
#include <stdio.h>

#include "client_options.h"
#include "command_line.h"
#include "etcd_writer.h"
#include "exit_status.h"
#include "file_store.h"
#include "message_json.h"
#include "output_finish.h"
#include "progress.h"
#include "sha256.h"
#include "snapshot_commands.h"
#include "snapshot_target.h"

#define CONVERT_COMMAND "decree snapshot convert"
#define PORTION_BYTES ((size_t)128 << 10)

static const char convert_doc[] =
    "Writes the snapshot FILE as NEW_FILE in etcd's format, so that etcd can restore a snapshot of a release before "
    "0.3.0. This needs no server.\v"
    "Examples:\n"
    "  decree snapshot convert old-backup for-etcd\n"
    "\n"
    "Exit status: 0 success; 64 FILE is not a snapshot, or wrong command line; 74 a file cannot be read or written, or NEW_FILE exists; "
    "78 FILE is damaged, or has a later version.";

struct convert_arguments {
    struct client_settings settings; /* This field must be first; see command_line_default(). */
    const char *files[2];
};

struct conversion {
    struct etcd_writer *writer;
    struct sha256 *sha256;
    struct snapshot_target target;
    uint8_t portion[PORTION_BYTES];
};

static error_t convert_parse_option(int key, char *argument, struct argp_state *state)
{
    struct convert_arguments *arguments = state->input;

    if (key == ARGP_KEY_ARG && state->arg_num >= 2)
        argp_error(state, "too many arguments: '%s'", argument);
    else if (key == ARGP_KEY_ARG)
        arguments->files[state->arg_num] = argument;
    else if (key == ARGP_KEY_END && (arguments->files[1] == NULL || arguments->files[1][0] == '\0'))
        argp_error(state, "a file is missing: " CONVERT_COMMAND " FILE NEW_FILE");
    else
        return command_line_default(NULL, key, argument, state);
    return 0;
}

static int convert_fail_memory(void)
{
    return command_fail(exit_status(DECREE_NOMEM), CONVERT_COMMAND ": out of memory\n");
}

/* Makes the writer. Returns the size of the new file, or 0 when out of memory. */
static uint64_t convert_measure(struct conversion *conversion, const struct kv *kv)
{
    conversion->writer = etcd_writer_new(kv, NULL);
    while (conversion->writer != NULL && etcd_writer_measure(conversion->writer) != 0) {}
    return conversion->writer == NULL ? 0 : etcd_writer_left(conversion->writer);
}

static int convert_write(struct conversion *conversion, uint64_t bytes)
{
    struct progress progress = progress_begin("writing the snapshot", bytes);
    uint8_t *portion = conversion->portion;
    int status = EXIT_OK;
    size_t size;

    for (; bytes > 0 && status == EXIT_OK; bytes -= size) {
        if (etcd_writer_read(conversion->writer, portion, PORTION_BYTES, &size) != 0)
            return convert_fail_memory();
        sha256_add(conversion->sha256, portion, size);
        progress_add(&progress, size);
        status = snapshot_target_write(&conversion->target, portion, size);
    }
    sha256_end(conversion->sha256, portion);
    return status == EXIT_OK ? snapshot_target_write(&conversion->target, portion, SHA256_BYTES)
                             : status;
}

static int convert_file(struct conversion *conversion, const struct convert_arguments *arguments)
{
    static struct file_store store;
    char error_text[SENTENCE_BYTES];
    int status,
        error = file_store_open(&store, arguments->files[0], arguments->files[1], error_text);

    if (error == 0 && (store.extras.has_registers || store.extras.has_log))
        error = sentence_fail(
            error_text, DECREE_INVALID,
            "'%.500s' has etcd's format already, and a conversion would lose its registers and its "
            "ordered log; use it as it is",
            arguments->files[0]);
    if (error == 0) {
        uint64_t bytes = convert_measure(conversion, store.kv);

        conversion->sha256 = sha256_new();
        status = bytes > 0 && conversion->sha256 != NULL ? convert_write(conversion, bytes)
                                                         : convert_fail_memory();
    } else {
        status = command_fail(exit_status(error), CONVERT_COMMAND ": %s\n", error_text);
    }
    sha256_free(conversion->sha256);
    etcd_writer_free(conversion->writer);
    file_store_close(&store);
    return status;
}

int snapshot_convert(int argc, char **argv)
{
    static const struct argp argp = {
        NULL, convert_parse_option, "FILE NEW_FILE", convert_doc, client_options_alone, NULL, NULL};
    static struct conversion conversion;
    struct convert_arguments arguments = {.settings.access.is_unused = true};
    int status;

    command_line_parse(&argp, CONVERT_COMMAND, argc, argv, &arguments);
    status = snapshot_target_open(&conversion.target, arguments.files[1]);
    if (status == EXIT_OK)
        status = snapshot_target_close(&conversion.target, convert_file(&conversion, &arguments));
    if (status != EXIT_OK || conversion.target.is_stdout)
        return status;
    if (arguments.settings.format == OUTPUT_JSON) {
        struct json_writer json = json_line_begin_object();

        json_put_text(&json, "file", arguments.files[1]);
        json_line_end_object(&json);
    } else {
        printf("Snapshot saved at %s\n", arguments.files[1]);
    }
    return output_finish();
}
