/* SPDX-License-Identifier: MIT */
/* cmd_backup.c -- parses the command lines of `decree backup` and its subcommands. */
#include <decree/error.h>

#include "backup_command_rows.h"
#include "backup_commands.h"
#include "backup_text.h"
#include "command_line.h"
#include "command_words.h"
#include "sentence.h"
#include "tls_system.h"

#define HOUR_MS INT64_C(3600000)
#define FOLDER_STATUS "64 wrong command line; 74 DIR cannot be read"

enum {
    KEY_FOLLOW = 0x300,
    KEY_KEEP,
    KEY_FULL_EVERY,
    KEY_MAX_AGE,
    KEY_TO,
    KEY_DELETIONS,
    KEY_REVISION,
    KEY_DRY_RUN,
    KEY_WITHOUT_AUTH,
    KEY_OTHER_CLUSTER
};

static const char help[] =
    "Usage: decree backup --follow DIR [OPTION...]\n"
    "  or:  decree backup follow|status|list|verify DIR [OPTION...]\n"
    "  or:  decree backup changes DIR [PREFIX] [OPTION...]\n"
    "  or:  decree backup undo DIR PREFIX [OPTION...]\n"
    "  or:  decree backup export DIR FILE [OPTION...]\n"
    "Keeps full snapshots and every change between them in DIR, so that you can\n"
    "restore the store of any moment, with its leases and users.\n"
    "\n"
    "  follow    the same as --follow: copy each change, until Ctrl-C\n"
    "  status    test the newest copy, and print how old it is; for monitoring\n"
    "  list      print the times and revisions that can be restored\n"
    "  changes   print the revisions that have changed or deleted keys\n"
    "  undo      put deleted keys back into the running cluster\n"
    "  verify    check every file, and restore from every snapshot as a test\n"
    "  export    write the store of one moment as an ordinary snapshot\n"
    "\n"
    "      --follow=DIR           The folder to write; it is made if it is missing\n"
    "      --keep=TIME            follow: keep every moment this long (default 7d)\n"
    "      --full-every=TIME      follow: between full snapshots (default 24h)\n"
    "      --max-age=TIME         status: fail if the copy is older (default 1m)\n"
    "      --deletions            changes: only revisions that have deleted keys\n"
    "      --revision=REV[-REV]   undo: the deletion, if there are several\n"
    "      --dry-run              undo: only print what would come back\n"
    "      --other-cluster        undo: accept a cluster that was not followed\n"
    "      --to=TIME|REV          export: the moment (default: the present)\n"
    "                             undo: put back the absent keys of this moment\n"
    "      --json                 Print JSON\n"
    "      --endpoints=HOST:PORT,...\n"
    "                             follow, undo: the servers. For logins and TLS,\n"
    "                             see `decree help connection`\n"
    "\n"
    "To undo a wrong deletion:\n"
    "  decree backup --follow backups &                        (before)\n"
    "  decree backup changes backups app/ --deletions          (it prints 1043)\n"
    "  decree backup undo backups app/ --revision 1043\n"
    "\n"
    "`decree backup --follow --help` and so on say more. For a single file, use\n"
    "`decree snapshot save`.\n";

static const struct argp_option follow_options[] = {
    {"follow", KEY_FOLLOW, "DIR", OPTION_HIDDEN, NULL, 1},
    {"keep", KEY_KEEP, "TIME", 0,
     "Keep every moment until the follower has run this long (default 7d)", 1},
    {"full-every", KEY_FULL_EVERY, "TIME", 0,
     "Take a full snapshot this often (default 24h), and whenever the changes outgrow the last", 1},
    {0},
};

static const struct argp_option status_options[] = {
    {"max-age", KEY_MAX_AGE, "TIME", 0, "Fail if the newest copy is older (default 1m)", 1},
    {0},
};

static const struct argp_option changes_options[] = {
    {"deletions", KEY_DELETIONS, 0, 0, "Print only the revisions that have deleted keys", 1},
    {0},
};

static const struct argp_option undo_options[] = {
    {"revision", KEY_REVISION, "REV[-REV]", 0,
     "The revision of the deletion, or the first and the last of several. @N behind it chooses a history. It may be left out if the backup has only one, and lacks no revision",
     1},
    {"to", KEY_TO, "TIME|REV", 0,
     "Instead of a deletion: put back all absent keys that the prefix had at this moment", 1},
    {"dry-run", KEY_DRY_RUN, 0, 0, "Print what would happen to each key, and change nothing", 1},
    {"other-cluster", KEY_OTHER_CLUSTER, 0, 0,
     "Accept a cluster that does not prove to have the backup's history", 1},
    {0},
};

static const struct argp_option export_options[] = {
    {"to", KEY_TO, "TIME|REV", 0,
     "A revision, a time, or latest for the backup's end, however old. Without it, the export has all acknowledged writes, or fails after 10 s",
     1},
    {"without-auth", KEY_WITHOUT_AUTH, 0, 0,
     "Accept that authentication was off at that time, although it is on in the newest state", 1},
    {0},
};

struct backup_part {
    const char *command, *usage;
    const struct argp_option *options;
    int (*run)(const struct backup_arguments *arguments);
    const char *doc;
};

static const struct backup_part parts[] = {
    {"decree backup follow", "DIR", follow_options, backup_follow,
     "Copies each change of the cluster to DIR as it happens, and takes full snapshots. `decree backup --follow DIR` is the "
     "same. It needs root's rights. It changes to another of the --endpoints when one fails, waits while the cluster is down or "
     "the disk is full, and continues after its own restart. DIR belongs to one store. Only a cluster that was restored or recovered from it continues there.\v"
     "Example:\n"
     "  decree backup --follow /srv/backups --endpoints n1:2379,n2:2379 --keep 30d\n"
     "\n"
     "Exit status: 0 after SIGINT or SIGTERM; 1 the servers refuse; 64 wrong command line; 74 DIR cannot be used; 75 another "
     "follower has DIR."},
    {"decree backup status", "DIR", status_options, backup_status,
     "Restores the newest copy in DIR as a test, and prints how old it is. A copy counts only when a quorum has confirmed that it lacks nothing.\v"
     "Example:\n"
     "  decree backup status /srv/backups --max-age 30s --json\n"
     "\n"
     "Exit status: 0 the copy is fresh, restores, and has a follower; 1 it is too old, there is none, no follower runs, or the endpoints refuse it or have another store; " FOLDER_STATUS
     "; 78 its files are damaged or missing."},
    {"decree backup list", "DIR", NULL, backup_list,
     "Prints the revisions and the times that DIR can restore. The times have a gap wherever no follower was connected.\v"
     "Example:\n"
     "  decree backup list /srv/backups\n"
     "\n"
     "Exit status: 0 success; " FOLDER_STATUS "."},
    {"decree backup changes", "DIR [PREFIX]", changes_options, backup_changes,
     "Prints a line for each revision that has changed keys with this prefix, the oldest first. `decree backup undo` takes back a "
     "deletion. A < marks a change that the follower has only fetched at that time.\v"
     "Example:\n"
     "  decree backup changes /srv/backups app/ --deletions\n"
     "\n"
     "Exit status: 0 success; " FOLDER_STATUS "; 78 a file is damaged."},
    {"decree backup undo", "DIR PREFIX", undo_options, backup_undo,
     "Puts the keys with this prefix that a revision has deleted back into the running cluster, with their last values and their "
     "leases. A key that exists again stays as it is, and a key whose lease has ended stays deleted. The keys get new revisions, in "
     "several steps. After a failure, the same command continues.\v"
     "Examples:\n"
     "  decree backup undo /srv/backups app/ --dry-run\n"
     "  decree backup undo /srv/backups app/ --revision 1043 --endpoints n1:2379\n"
     "\n"
     "Exit status: 0 success; 1 the servers refuse, or are of another cluster; 64 wrong command line, or DIR has no such deletion, "
     "or several; 69 no server answered; 74 DIR cannot be read; 78 a file is damaged."},
    {"decree backup verify", "DIR", NULL, backup_verify,
     "Checks all checksums in DIR, loads each full snapshot, and applies its changes. The follower may run meanwhile.\v"
     "Example:\n"
     "  decree backup verify /srv/backups\n"
     "\n"
     "Exit status: 0 the backup is sound; " FOLDER_STATUS "; 78 a file is damaged or missing."},
    {"decree backup export", "DIR FILE", export_options, backup_export,
     "Writes the store of one moment to FILE as an ordinary snapshot, which decree and etcd restore.\v"
     "Example:\n"
     "  decree backup export /srv/backups before.db --to -10m\n"
     "\n"
     "Exit status: 0 success; 64 wrong command line, DIR lacks that moment, or it is not up to date and --to is missing; 74 a file cannot be read or written, or FILE exists; 78 a file "
     "is damaged."},
    {0},
};

struct backup_line {
    struct backup_arguments arguments; /* This field must be first; see command_line_default(). */
    const struct backup_part *part;
};

static int64_t backup_read_duration(const char *text, const char *option, struct argp_state *state)
{
    int64_t ms = 0;

    if (!backup_duration_parse(text, &ms) || ms == 0)
        argp_error(state, "%s takes a length of time, such as 30s, 12h or 7d, not '%s'", option,
                   text);
    return ms;
}

static void backup_read_revisions(const char *text, struct backup_arguments *arguments,
                                  struct argp_state *state)
{
    if (!backup_revisions_parse(text, &arguments->first_revision, &arguments->last_revision,
                                &arguments->history))
        argp_error(state, "--revision takes a revision, as in 1043, 1043-1100 or 1043@7, not '%s'",
                   text);
}

static error_t backup_parse_option(int key, char *argument, struct argp_state *state)
{
    struct backup_line *line = state->input;
    struct backup_arguments *arguments = &line->arguments;
    bool is_export = line->part->run == backup_export, is_undo = line->part->run == backup_undo;

    if ((key == ARGP_KEY_ARG || key == KEY_FOLLOW) && arguments->folder == NULL)
        arguments->folder = argument;
    else if (key == ARGP_KEY_ARG && arguments->second == NULL &&
             (is_export || is_undo || line->part->run == backup_changes))
        arguments->second = argument;
    else if (key == ARGP_KEY_ARG || key == KEY_FOLLOW)
        argp_error(state, "too many arguments: '%s'", argument);
    else if (key == KEY_KEEP)
        arguments->keep_ms = backup_read_duration(argument, "--keep", state);
    else if (key == KEY_FULL_EVERY)
        arguments->full_every_ms = backup_read_duration(argument, "--full-every", state);
    else if (key == KEY_MAX_AGE)
        arguments->age_ms_max = backup_read_duration(argument, "--max-age", state);
    else if (key == KEY_TO)
        arguments->to = argument;
    else if (key == KEY_DELETIONS)
        arguments->wants_deletions = true;
    else if (key == KEY_REVISION)
        backup_read_revisions(argument, arguments, state);
    else if (key == KEY_DRY_RUN)
        arguments->is_dry_run = true;
    else if (key == KEY_OTHER_CLUSTER)
        arguments->allows_other_cluster = true;
    else if (key == KEY_WITHOUT_AUTH)
        arguments->may_lack_auth = true;
    else if (key == ARGP_KEY_END && arguments->to != NULL && arguments->first_revision != 0)
        argp_error(state, "give either --revision or --to");
    else if (key == ARGP_KEY_END &&
             (arguments->folder == NULL || (is_undo && arguments->second == NULL) ||
              (is_export && (arguments->second == NULL || arguments->second[0] == '\0'))))
        argp_error(state, "an argument is missing: %s %s", line->part->command, line->part->usage);
    else
        return command_line_default(NULL, key, argument, state);
    return 0;
}

static int backup_run(const struct backup_part *part, int argc, char **argv)
{
    const struct argp argp = {part->options, backup_parse_option,  part->usage,
                              part->doc,     client_options_alone, NULL,
                              NULL};
    static struct backup_line line;
    char error_text[SENTENCE_BYTES];
    int error;

    line = (struct backup_line){
        .arguments = {.settings.access.is_unused = part->run != backup_follow &&
                                                   part->run != backup_undo,
                      .command = part->command,
                      .keep_ms = HOUR_MS * 24 * 7,
                      .full_every_ms = HOUR_MS * 24,
                      .age_ms_max = BACKUP_AGE_MS_MAX},
        .part = part};
    command_line_parse(&argp, part->command, argc, argv, &line);
    if (tls_system_check(error_text) != 0)
        return command_fail(exit_status(DECREE_INVALID), "decree backup: %s\n", error_text);
    if (line.arguments.settings.folder != nullptr)
        return command_fail(
            EXIT_USAGE,
            "%s: this is for servers; save an embedded member with `decree snapshot save FILE`\n",
            part->command);
    error = part->run == backup_follow ? 0 : backup_choose_copy(&line.arguments.folder, error_text);
    if (error != 0)
        return command_fail(exit_status(error), "%s: %s\n", part->command, error_text);
    return part->run(&line.arguments);
}

int cmd_backup(int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        /* Remove --follow and treat DIR as a plain argument, so that other options may come
         * between the two. */
        if (strcmp(argv[i], "--follow") == 0) {
            memmove(&argv[i], &argv[i + 1], (size_t)(argc - i) * sizeof(*argv));
            return backup_run(&parts[0], argc - 1, argv);
        }
        if (strncmp(argv[i], "--follow=", strlen("--follow=")) == 0)
            return backup_run(&parts[0], argc, argv);
    }
    return backup_run(command_choose_part("backup", parts, sizeof(*parts), help, argc, argv),
                      argc - 1, argv + 1);
}
