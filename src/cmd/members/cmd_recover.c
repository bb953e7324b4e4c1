/* SPDX-License-Identifier: MIT */
/* cmd_recover.c -- decree recover: makes a new cluster of one stopped member, and reports what may be lost. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "backend.h"
#include "cluster_spec.h"
#include "command_line.h"
#include "commands.h"
#include "directory.h"
#include "folder_layout.h"
#include "folder_salvage.h"
#include "host_members.h"
#include "identity.h"
#include "log_member.h"
#include "logger_stderr.h"
#include "message_json.h"
#include "os.h"
#include "output_finish.h"
#include "recovery_trial.h"
#include "replica_markers.h"
#include "segment.h"
#include "sentence.h"

/* A printed command has at most this size. It is enough for 31 members, or for a path in quotes. */
#define COMMAND_BYTES 20480u
#define SHELL_WORD "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_./-"

enum { KEY_DATA = 'd', KEY_BUMP = 0x300 };

struct recover {
    const char *data;
    uint64_t bump; /* the number of COMMAND_LEAP */
    bool json;
    bool is_log;      /* The folder belongs to `decree log`. */
    bool is_embedded; /* It belongs to a program that embeds the library. */
    bool has_kept_files;
    int64_t revision; /* of the recovered store; 0 if it is unknown */
    struct folder_layout layout;
    struct host_recovery result;
    const struct roster_contact *self, *former[DECREE_MEMBERS_MAX];
    uint32_t former_count;
    char start_command[COMMAND_BYTES], grow_command[COMMAND_BYTES];
};

static const struct argp_option recover_options[] = {
    {"data", KEY_DATA, "DIR", 0, "Data directory of the stopped member", 0},
    {"bump-revision", KEY_BUMP, "N", 0,
     "Add N to the revision, and compact all earlier ones. By default, the revision leaps to the microseconds since 1970. 0 "
     "keeps revisions and history, so those of lost writes are used again",
     0},
    {"json", FIELD_KEY(recover, json), NULL, 0, "Print the report as one line of JSON", 0},
    {0},
};

static const char doc[] =
    "Makes a new cluster of one stopped member, when a majority is lost for good. Writes that this member has not "
    "received are lost, and the other members cannot return with their data. This cannot be undone, so copy the "
    "folder first. While a quorum runs, use `decree member replace`, which loses nothing.\v"
    "To pick the best survivor, start all that are left, and run `decree status` with their endpoints; it needs no "
    "quorum. Take the one with the highest SLOT, and among equals the last leader. Avoid a member that is "
    "repairing itself. Then stop all of them, and recover only this one.\n\n"
    "A backup may have more writes than any survivor. If yours reaches a later revision than the survivor's "
    "REVISION, use `decree snapshot restore` instead.\n\n"
    "A login with a password does need a quorum. While authentication is on, use root's certificate, or read the slot "
    "from etcd_server_proposals_committed_total in each member's /metrics, which needs no login.\n\n"
    "The command also takes the data_dir of a program that embeds decree, and the folder of `decree log`, which is "
    "\"path\" in its configuration.\n\n"
    "Examples:\n"
    "  decree status --endpoints 10.0.0.1:2379,10.0.0.2:2379\n"
    "  decree recover --data /var/lib/decree/decree.data\n\n"
    "Exit status: 0 recovered; 64 wrong command line; 74 the folder is no data directory, or the disk failed; 75 the "
    "member is running; 78 the folder has too little for a new cluster, or the member would not start. A refusal "
    "changes no file.";

static error_t recover_parse_option(int key, char *argument, struct argp_state *state)
{
    struct recover *recover = state->input;

    switch (key) {
    case KEY_DATA:
        recover->data = argument;
        return 0;
    case KEY_BUMP:
        recover->bump = command_line_number(argument, "--bump-revision", 0, KV_BUMP_MAX, state);
        return 0;
    case ARGP_KEY_ARG:
        argp_error(state, "expected --data DIR, not '%s'", argument);
        return 0;
    case ARGP_KEY_END:
        if (recover->data == NULL || recover->data[0] == '\0')
            argp_error(state, "--data is missing: the data directory of the surviving member");
        return 0;
    default:
        return command_line_default(recover_options, key, argument, state);
    }
}

/* Lists the other members of the old cluster. If a member was being replaced, it and its
 * replacement are listed as one, because they share a name or an address. */
static void recover_find_former(struct recover *recover)
{
    const struct roster *before = &recover->result.before;

    recover->self = &recover->result.now.members[0].contact;
    for (uint32_t i = 0; i < before->count; i++) {
        const struct roster_contact *contact = &before->members[i].contact;
        bool skip = contact->name[0] == '\0' || (before->members[i].flags & ROSTER_REPLACED) != 0 ||
                    strcmp(contact->name, recover->self->name) == 0;

        for (uint32_t k = 0; k < recover->former_count; k++)
            skip = skip || strcmp(contact->name, recover->former[k]->name) == 0;
        if (!skip)
            recover->former[recover->former_count++] = contact;
    }
}

static bool recover_has_store(const struct recover *recover)
{
    return !recover->is_log && !recover->is_embedded;
}

static bool recover_is_of_log(const char *folder)
{
    char token[CLUSTER_IDENTITY_BYTES];
    struct store_error error = {0};
    struct identity identity;

    return identity_read(fs_system(), folder, &identity, &error) == 0 &&
           cluster_identity_read(identity.cluster_token, token) != 0 &&
           strcmp(token, LOG_MEMBER_TOKEN) == 0;
}

static void recover_write_contact(FILE *stream, const struct roster_contact *contact)
{
    char address[CLUSTER_ADDRESS_BYTES] = "HOST:PORT";

    if (contact->port != 0)
        cluster_address_write(contact->host, contact->port, roster_contact_is_https(contact),
                              address);
    fprintf(stream, "%s=%s", contact->name, address);
}

static void recover_write_data(FILE *stream, const struct recover *recover)
{
    const char *quote = recover->data[strspn(recover->data, SHELL_WORD)] == '\0' ? "" : "'";

    fprintf(stream, " --data %s", quote);
    for (const char *at = recover->data; *at != '\0'; at++)
        if (*at == '\'')
            fputs("'\\''", stream);
        else
            fputc(*at, stream);
    fputs(quote, stream);
}

static void recover_write_start(FILE *stream, const struct recover *recover)
{
    if (recover->is_embedded)
        return;
    if (recover->is_log) {
        fputs("decree log CONFIG.json IP:PORT", stream);
        return;
    }
    fprintf(stream, "decree serve --name %s --cluster ", recover->self->name);
    recover_write_contact(stream, recover->self);
    recover_write_data(stream, recover);
    if (roster_contact_is_https(recover->self))
        fprintf(stream, " --certs certs/%s", recover->self->name);
}

static void recover_write_grow(FILE *stream, const struct recover *recover)
{
    fprintf(stream, "%s %s", recover->is_log ? "CHANGE SET" : "decree member set",
            recover->self->name);
    for (uint32_t i = 0; i < recover->former_count; i++) {
        fputc(',', stream);
        recover_write_contact(stream, recover->former[i]);
    }
    if (recover->former_count == 0)
        fputs(",NAME=HOST:PORT,NAME=HOST:PORT", stream);
    if (recover->is_embedded)
        recover_write_data(stream, recover);
}

static void recover_make_command(const struct recover *recover, char *command,
                                 void (*write)(FILE *stream, const struct recover *recover))
{
    FILE *stream = fmemopen(command, COMMAND_BYTES - 1, "w");

    if (stream == NULL)
        return;
    write(stream, recover);
    fclose(stream);
}

static void recover_print_json(const struct recover *recover)
{
    const struct engine_recovery *log = &recover->result.log;
    struct json_writer json = json_line_begin_object();

    json_put_text(&json, "name", recover->self->name);
    json_put_unsigned(&json, "decided", log->decided);
    json_put_unsigned(&json, "kept", log->kept);
    json_put_unsigned(&json, "missing", log->missing);
    json_put_bool(&json, "damaged", log->damaged);
    json_begin_array(&json, "former_members");
    for (uint32_t i = 0; i < recover->former_count; i++)
        json_put_text(&json, NULL, recover->former[i]->name);
    json_end_array(&json);
    if (recover->has_kept_files)
        json_put_text(&json, "damaged_files", "*.kept");
    else
        json_put_null(&json, "damaged_files");
    if (recover->is_embedded)
        json_put_null(&json, "start_command");
    else
        json_put_text(&json, "start_command", recover->start_command);
    json_put_text(&json, "grow_command", recover->grow_command);
    if (recover_has_store(recover) && recover->revision != 0)
        json_put_signed(&json, "revision", recover->revision);
    json_line_end_object(&json);
}

static void recover_print_losses(const struct recover *recover)
{
    const struct engine_recovery *log = &recover->result.log;

    printf("%s is now the only member of a new cluster.\n\n", recover->self->name);
    printf("Its log was decided up to slot %" PRIu64 ".\n", log->decided);
    printf("Undecided commands that it has kept, since they may have been acknowledged: %" PRIu64
           ".\n",
           log->kept);
    if (log->missing > 0)
        printf("Slots of the log that it lacks, whose commands are lost: %" PRIu64 ".\n",
               log->missing);
    if (log->missing > 0 && recover_has_store(recover))
        printf(
            "The lines write_lost on standard error describe them. Later writes may have other\n"
            "results without them, so also check each key that a line write_in_doubt has named.\n");
    if (log->damaged)
        printf(
            "The folder was damaged, so writes that this member had stored may be missing too.\n");
    if (recover->has_kept_files)
        printf("The damaged files are kept as %s/*.kept. They stay until you delete them.\n",
               recover->layout.home);
    if (recover->result.before.count != 1 && recover->is_log)
        printf(
            "Items that only the other members had stored are missing, even if they were\n"
            "acknowledged, and new items get their indexes. Restart clients that remember an index.\n");
    else if (recover->result.before.count != 1)
        printf(
            "Writes and register versions that only the other members had stored are missing, even\n"
            "if they were acknowledged.\n");
    if (!recover_has_store(recover) || recover->revision == 0)
        return;
    if ((recover->bump & KV_LEAP_TO_CLOCK) != 0)
        printf("The revision leaps, so that none is used twice. Watches end as compacted.\n");
    else if (recover->bump > 0)
        printf("The revision leaps by %" PRIu64 ". Watches end as compacted.\n", recover->bump);
    else
        printf(
            "Revisions may be used again, so restart clients that watch or cache keys, or hold locks.\n");
}

static void recover_print_log_steps(const struct recover *recover)
{
    printf("- Start %s with its old configuration, address and options:\n    %s\n",
           recover->self->name, recover->start_command);
    printf(
        "- Grow the cluster again. Send this line to that address, and start the others with --join:\n    %s\n",
        recover->grow_command);
}

static void recover_print_steps(const struct recover *recover)
{
    printf("\nNext steps:\n");
    if (recover_has_store(recover) && recover->revision != 0)
        printf("- The store ends at revision %" PRId64
               ". If you have a backup with a later revision, it has more\n"
               "  writes: use `decree snapshot restore` instead of starting this member.\n",
               recover->revision);
    if (recover->result.before.count != 1) {
        printf("- Stop the former members, and move away their data directories");
        for (uint32_t i = 0; i < recover->former_count; i++)
            printf("%s%s", i > 0 ? ", " : ": ", recover->former[i]->name);
        printf(".\n");
    }
    if (recover->is_log) {
        recover_print_log_steps(recover);
        return;
    }
    if (recover->is_embedded) {
        printf("- Start your program on this folder, with its old options.\n"
               "- Grow the cluster again, and open the new members with members.join:\n    %s\n",
               recover->grow_command);
        return;
    }
    printf(
        "- Start %s with its old flags, or add them to the command below. Keep --certs or the flags\n"
        "  for TLS (--cert-file, --peer-cert-file, ...): without them its ports have no TLS. Also keep\n"
        "  --listen, --audit-log and the limits:\n    %s\n",
        recover->self->name, recover->start_command);
    printf("- Grow the cluster again:\n    %s\n", recover->grow_command);
}

static int recover_folder(struct recover *recover, const struct logger *logger, char *error_text)
{
    struct folder_layout *layout = &recover->layout;
    struct memory_limit limit = memory_limit_find("", 0);
    int error;

    folder_layout_find(layout, recover->data, NULL, false);
    if (layout->second != NULL)
        return folder_layout_check(layout, error_text);
    if (layout->awaits_inheritance || folder_layout_is_split(layout))
        return sentence_fail(
            error_text, DECREE_INVALID,
            "%.1000s %s; start the member once with its own flags and --force-new-cluster",
            recover->data,
            layout->awaits_inheritance ? "has data of etcd" : "has its journal in --wal-dir");
    recover->is_log = recover_is_of_log(recover->data);
    recover->is_embedded = !recover->is_log && folder_is_of_program(layout->home);
    if (recover->is_embedded)
        recover->bump = 0;
    member_memory_prepare_process(&limit);
    error = recovery_trial_run(&(struct recovery_trial_options){.data_dir = layout->home,
                                                                .memory_limit = &limit,
                                                                .logger = logger,
                                                                .ret_revision = &recover->revision,
                                                                .leap = recover->bump},
                               error_text);
    if (error != 0)
        return error;
    return host_recover(layout->home, backend_member_id, recover->bump, logger, &recover->result,
                        error_text);
}

struct inner_search {
    const char *outer;
    unsigned count;
    char found[LAYOUT_PATH_BYTES];
};

static int recover_note_inner(void *context, const char *name)
{
    struct inner_search *search = context;
    const char *slash = search->outer[strlen(search->outer) - 1] == '/' ? "" : "/";
    char path[LAYOUT_PATH_BYTES];
    struct folder_layout layout;

    if (name[0] == '.' ||
        snprintf(path, sizeof(path), "%s%s%s", search->outer, slash, name) >= (int)FS_PATH_MAX)
        return 0;
    folder_layout_find(&layout, path, NULL, false);
    if (folder_has(layout.home, IDENTITY_NAME) && search->count++ == 0)
        memcpy(search->found, path, strlen(path) + 1);
    return 0;
}

/* If `folder` contains exactly one data directory, this suggests it to the user. If there are
 * several, it suggests none, because only the operator can choose the survivor. */
static void recover_name_inner(const char *folder)
{
    struct inner_search search = {.outer = folder};

    (void)fs_system()->ops->list(fs_system(), folder, recover_note_inner, &search);
    if (search.count == 1)
        fprintf(stderr, "It contains the data directory %s. Did you mean that one?\n",
                search.found);
}

int cmd_recover(int argc, char **argv)
{
    static const struct argp argp = {
        recover_options, recover_parse_option, "--data DIR", doc, NULL, NULL, NULL};
    static struct recover recover;
    char error_text[SENTENCE_BYTES];
    struct repair_markers markers;
    struct logger_stderr logger;
    int error;

    recover.bump = kv_leap_to_clock((uint64_t)os_wall_ms());
    command_line_parse(&argp, "decree recover", argc, argv, &recover);
    error = repair_markers_read(&markers, error_text);
    if (error != 0)
        return command_fail(exit_status(error), "decree recover: %s\n", error_text);
    if (markers.is_done)
        return output_finish();
    logger_stderr_init(&logger, DECREE_LOG_ERROR, LOG_FORMAT_TEXT);
    error = recover_folder(&recover, &logger.logger, error_text);
    if (error != 0) {
        if (recover_has_store(&recover) &&
            ((error == DECREE_CORRUPT && strstr(error_text, RECOVERY_DESPITE_DAMAGE) == NULL) ||
             (error == DECREE_NOT_FOUND &&
              (folder_has_saved_state(recover.layout.home) ||
               folder_has_ending(recover.layout.home, SEGMENT_ENDING))) ||
             (error == DECREE_IDENTITY && folder_has_saved_state(recover.layout.home))))
            folder_salvage_advise(recover.data, error_text);
        fprintf(stderr, "decree recover: %s\n", error_text);
        if (error == DECREE_NOT_FOUND && recover.layout.first == NULL)
            recover_name_inner(recover.data);
        if (error == DECREE_LOCKED)
            fprintf(stderr, "Only a stopped member can be recovered. Nothing has changed.\n");
        return exit_status(error);
    }
    repair_markers_write(&markers, recover.layout.home);
    recover.has_kept_files = recover.result.log.damaged &&
                             folder_has_ending(recover.layout.home, KEPT_ENDING);
    recover_find_former(&recover);
    recover_make_command(&recover, recover.start_command, recover_write_start);
    recover_make_command(&recover, recover.grow_command, recover_write_grow);
    if (recover.json) {
        recover_print_json(&recover);
    } else {
        recover_print_losses(&recover);
        recover_print_steps(&recover);
    }
    return output_finish();
}
