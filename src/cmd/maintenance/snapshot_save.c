/* SPDX-License-Identifier: MIT */
/* snapshot_save.c -- decree snapshot save: writes blob after blob, and checks the sum at the end. */
#include <argp.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

#include "client_connection.h"
#include "client_options.h"
#include "command_line.h"
#include "commands.h"
#include "etcdctl_name.h"
#include "fs.h"
#include "message_json.h"
#include "output.h"
#include "output_finish.h"
#include "sha256.h"
#include "short_text.h"
#include "snapshot_commands.h"

/* ---- the target ---- */

/* The place that `decree snapshot save` writes to. Only a plain file is ever replaced.
 *
 *     the path leads to                        the snapshot
 *     nothing, or a plain file                 is written to FILE.part, which is synced and renamed; links stay
 *     standard output, a pipe, or a device     is written through
 *     a terminal, a disk, a folder, a socket   is refused, and so is a link without a target
 *
 * Functions return 0, or an exit status after an error text on stderr.
 */

struct snapshot_target {
    int file;
    bool is_stdout;
    char path[PATH_MAX];
    char part[PATH_MAX + sizeof(".part")]; /* empty: the snapshot is written through */
};

static int target_fail(const char *path, const char *reason)
{
    return command_fail(EX_IOERR, "decree: cannot write '%s': %s\n", path, reason);
}

static bool target_is_open_as(const char *path, int file)
{
    struct stat named, opened;

    return stat(path, &named) == 0 && fstat(file, &opened) == 0 && named.st_dev == opened.st_dev &&
           named.st_ino == opened.st_ino;
}

/* A part that an earlier run has left is made anew, since other users may be able to read it. */
static int target_open_part(struct snapshot_target *target)
{
    struct stat left;

    snprintf(target->part, sizeof(target->part), "%s.part", target->path);
    if (lstat(target->part, &left) == 0 && !S_ISREG(left.st_mode))
        return target_fail(target->part, "it exists, and is not a plain file; move it away");
    (void)unlink(target->part);
    target->file = open(target->part, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    return target->file >= 0 ? EXIT_OK : target_fail(target->part, strerror(errno));
}

/* Standard output is not opened again: it may be a socket, or another user's pipe. */
static int target_open_stream(struct snapshot_target *target)
{
    target->file = target->is_stdout ? fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0)
                                     : open(target->path, O_WRONLY | O_NOCTTY | O_CLOEXEC);
    if (target->file < 0)
        return target_fail(target->path, strerror(errno));
    if (!isatty(target->file))
        return EXIT_OK;
    close(target->file);
    return target_fail(target->path,
                       "it is a terminal, which changes bytes; name a file or a pipe");
}

static int snapshot_target_open(struct snapshot_target *target, const char *path)
{
    struct stat found;

    *target = (struct snapshot_target){.is_stdout = target_is_open_as(path, STDOUT_FILENO)};
    if (snprintf(target->path, sizeof(target->path), "%s", path) >= (int)sizeof(target->path))
        return target_fail(path, strerror(ENAMETOOLONG));
    if (lstat(path, &found) != 0)
        return errno == ENOENT ? target_open_part(target) : target_fail(path, strerror(errno));
    if (stat(path, &found) != 0)
        return target_fail(path, errno == ENOENT
                                     ? "it is a link without a target; name the file itself"
                                     : strerror(errno));
    if (target->is_stdout || S_ISFIFO(found.st_mode) || S_ISCHR(found.st_mode))
        return target_open_stream(target);
    if (!S_ISREG(found.st_mode))
        return target_fail(path, S_ISDIR(found.st_mode)
                                     ? "it is a folder; name a file in it"
                                     : "it is a disk or a socket; name a file or a pipe");
    return realpath(path, target->path) != NULL ? target_open_part(target)
                                                : target_fail(path, strerror(errno));
}

static int snapshot_target_write(const struct snapshot_target *target, const uint8_t *data,
                                 size_t size)
{
    for (size_t at = 0; at < size;) {
        ssize_t written = write(target->file, data + at, size - at);

        if (written > 0)
            at += (size_t)written;
        else if (written == 0 || errno != EINTR)
            return target_fail(target->path, strerror(written == 0 ? ENOSPC : errno));
    }
    return EXIT_OK;
}

static int target_keep(struct snapshot_target *target)
{
    struct fs *fs = fs_system();
    char folder[PATH_MAX];
    int error = fsync(target->file) == 0 ? 0 : -errno;

    if (!target_is_open_as(target->part, target->file))
        return target_fail(target->part, "another process has replaced it");
    memcpy(folder, target->path, sizeof(folder));
    if (error == 0)
        error = fs->ops->rename(fs, target->part, target->path);
    if (error == 0)
        error = fs->ops->sync_directory(fs, dirname(folder));
    return error == 0 ? EXIT_OK : target_fail(target->path, strerror(-error));
}

/* Keeps the file if status is 0, and otherwise deletes the part and returns status. */
static int snapshot_target_close(struct snapshot_target *target, int status)
{
    if (status == EXIT_OK && target->part[0] != '\0')
        status = target_keep(target);
    if (target_is_open_as(target->part, target->file))
        (void)unlink(target->part);
    if (close(target->file) != 0 && status == EXIT_OK)
        return target_fail(target->path, strerror(errno));
    return status;
}

/* ---- the command ---- */

#define SILENCE_MS 60000u

static const char doc[] =
    "Saves the store of one server to FILE. The server continues to serve clients, and the snapshot has the state "
    "at the time of the request. This also works for a server without a leader. The file is called FILE.part until "
    "it is complete and synced. A link stays, and its target is replaced. A pipe, a character device and standard "
    "output are written through.\v"
    "Examples:\n"
    "  decree snapshot save backup\n"
    "  decree snapshot save backup --endpoints 127.0.0.1:2381 --json\n"
    "  decree snapshot save /dev/stdout | gzip > backup.gz\n"
    "\n"
    "--timeout limits the time without data from the server (default 60s).\n"
    "\n"
    "Exit status: 0 success; 1 the server refused; 64 wrong command line; 69 the server did not answer; 74 the file "
    "could not be written, or the received data was damaged.";

struct save_arguments {
    struct client_settings settings; /* first: see command_line_default() */
    const char *file;
};

struct saving {
    struct snapshot_target target;
    uint64_t size;
    struct sha256 *sha256;
    uint8_t sum[SHA256_BYTES];
    bool all_came, sum_came, sum_is_right;
    int write_status;
};

static error_t snapshot_save_parse_option(int key, char *argument, struct argp_state *state)
{
    struct save_arguments *arguments = state->input;

    switch (key) {
    case ARGP_KEY_ARG:
        if (arguments->file != NULL)
            argp_error(state, "too many arguments: '%s'", argument);
        if (argument[0] == '\0')
            argp_error(state, "the name of the file is empty");
        arguments->file = argument;
        return 0;
    case ARGP_KEY_NO_ARGS:
        argp_error(state, "the file is missing: decree snapshot save FILE");
        return 0;
    default:
        return command_line_default(NULL, key, argument, state);
    }
}

static void take_sum(struct saving *saving, const uint8_t *data, size_t size)
{
    sha256_end(saving->sha256, saving->sum);
    saving->sum_came = true;
    saving->sum_is_right = size == SHA256_BYTES && memcmp(saving->sum, data, size) == 0;
}

static bool take_blob(void *context, uint64_t left, const uint8_t *data, size_t size)
{
    struct saving *saving = context;

    if (saving->sum_came)
        saving->sum_is_right = false; /* nothing should follow it */
    else if (saving->all_came)
        take_sum(saving, data, size);
    else
        sha256_add(saving->sha256, data, size);
    saving->all_came = left == 0;
    saving->write_status = snapshot_target_write(&saving->target, data, size);
    saving->size += size;
    return saving->write_status == EXIT_OK;
}

static int judge(const struct saving *saving, const struct client *client, enum grpc_status code)
{
    if (saving->write_status != EXIT_OK)
        return saving->write_status;
    if (code != GRPC_OK)
        return client_failure(client, code);
    if (saving->sum_came && saving->sum_is_right)
        return EXIT_OK;
    return command_fail(EX_IOERR,
                        "decree: %s: the received snapshot is incomplete or damaged: %s\n",
                        client_endpoint(client),
                        saving->sum_came ? "its SHA-256 checksum is wrong" : "its end is missing");
}

static int receive(struct saving *saving, const struct save_arguments *arguments)
{
    uint64_t silence_ms = arguments->settings.timeout_ms;
    struct client *client;
    int status = client_connect(&arguments->settings, &client);

    if (status != EXIT_OK)
        return status;
    silence_ms = silence_ms > 0 ? silence_ms : SILENCE_MS;
    status = judge(saving, client,
                   arguments->settings.names_native
                       ? client_native_snapshot(client, silence_ms, take_blob, saving)
                       : client_snapshot(client, silence_ms, take_blob, saving));
    client_free(client);
    return status;
}

static void print_saved(const struct saving *saving, const struct save_arguments *arguments)
{
    char sum[2 * SHA256_BYTES + 1];

    if (arguments->settings.format != OUTPUT_JSON || !arguments->settings.native) {
        printf("Snapshot saved at %s\n", arguments->file);
        return;
    }
    short_text_hex(sum, saving->sum, SHA256_BYTES);
    printf("{\"file\":");
    string_json_print(stdout, arguments->file);
    printf(",\"totalSize\":%llu,\"sha256\":\"%s\"}\n", (unsigned long long)saving->size, sum);
}

static int save(struct saving *saving, const struct save_arguments *arguments)
{
    int status = snapshot_target_open(&saving->target, arguments->file);

    return status == EXIT_OK ? snapshot_target_close(&saving->target, receive(saving, arguments))
                             : status;
}

int snapshot_save(int argc, char **argv)
{
    static const struct argp argp = {
        NULL, snapshot_save_parse_option, "FILE", doc, client_options_alone, NULL, NULL};
    static struct endpoints endpoints;
    static struct saving saving;
    struct save_arguments arguments = {0};
    int status;

    command_line_parse(&argp, "decree snapshot save", argc, argv, &arguments);
    status = client_endpoints(&arguments.settings, &endpoints);
    if (status != EXIT_OK)
        return status;
    if (endpoints.count != 1)
        return command_fail(
            etcdctl_status(EXIT_USAGE, ETCDCTL_EXIT_INTERRUPTED),
            "decree snapshot save: a snapshot comes from one server; name one endpoint only\n");
    saving.sha256 = sha256_new();
    if (saving.sha256 == NULL)
        return command_fail(EXIT_FAILED, "decree snapshot save: out of memory\n");
    status = save(&saving, &arguments);
    sha256_free(saving.sha256);
    if (status != EXIT_OK)
        return etcdctl_status(status, ETCDCTL_EXIT_INTERRUPTED);
    if (!saving.target.is_stdout)
        print_saved(&saving, &arguments);
    return output_finish();
}
