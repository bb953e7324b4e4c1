/* SPDX-License-Identifier: MIT */
/* cmd_member.c -- decree member: the help texts and the argument parsing of its subcommands. */
#include <string.h>

#include "command_line.h"
#include "commands.h"
#include "member_commands.h"

enum {
    KEY_PEER_URLS = 0x200,
    KEY_CONSISTENCY,
    KEY_WAIT_TIMEOUT,
    KEY_PREPARE_QUORUM,
    KEY_VOTE_QUORUM
};

#define OPTION_PEER_URLS                                                   \
    {"peer-urls",                                                          \
     KEY_PEER_URLS,                                                        \
     "URL,...",                                                            \
     0,                                                                    \
     "The member's address for the other members, as http[s]://HOST:PORT", \
     1}
#define OPTION_NO_WAIT                                              \
    {"no-wait", FIELD_KEY(member_arguments, no_wait),         NULL, \
     0,         "Return as soon as the cluster has the plan", 1}
#define OPTION_WAIT_TIMEOUT                                                    \
    {"wait-timeout",                                                           \
     KEY_WAIT_TIMEOUT,                                                         \
     "TIME",                                                                   \
     0,                                                                        \
     "Stop waiting after this time; the change continues (default: no limit)", \
     1}
#define PLAN_DOC                                                                               \
    "The cluster carries the change out, also after Ctrl-C. The same command again shows its " \
    "progress. With --json, each step is one line.\n\n"                                        \
    "Exit status: 0 done, or planned if the command does not wait; 1 refused or called off; "  \
    "64 wrong command line; 69 no server answered, or the time is up."

static const char help[] =
    "Usage: decree member list|status|settle [OPTION...]\n"
    "  or:  decree member replace OLD [NEW=HOST:PORT] [OPTION...]\n"
    "  or:  decree member set NAME[=HOST:PORT],... [OPTION...]\n"
    "  or:  decree member add|remove|update|promote MEMBER [OPTION...]\n"
    "Shows and changes the members of a cluster, while it serves clients.\n"
    "\n"
    "  list      print the members and their addresses\n"
    "  status    print roles, progress and quorums, and what to do about problems\n"
    "  replace   replace one member, after its machine or its disk is lost\n"
    "  set       go from the present members to any others\n"
    "  settle    end a change that waits for former voters that are gone for good\n"
    "\n"
    "Single steps, as in etcdctl:\n"
    "  add       add a voter, or a learner, which gets all data but has no vote\n"
    "  remove    remove a member, which then stops\n"
    "  update    give a member another address\n"
    "  promote   make a learner a voter\n"
    "\n"
    "Examples:\n"
    "  decree member list\n"
    "  decree member replace n3 n4=10.0.0.4:2380\n"
    "  decree member set n1,n2,n3,n4=10.0.0.4:2380,n5=10.0.0.5:2380\n"
    "  decree member status --data n1    # a member that a program embeds\n"
    "\n"
    "`decree member set --help` and so on list the options. Changes need a quorum;\n"
    "if it is lost for good, see `decree recover --help`.\n";

static const struct argp_option list_options[] = {
    {"consistency", KEY_CONSISTENCY, "l|s", 0,
     "l: the latest list, which needs a quorum; s: the list of one server (default s; under the name etcdctl, l)",
     1},
    {0}};

static const struct argp_option status_options[] = {
    {"wait", FIELD_KEY(member_arguments, wait), NULL, 0,
     "Show the progress of the present change until it is complete", 1},
    OPTION_WAIT_TIMEOUT,
    {0}};

static const struct argp_option replace_options[] = {OPTION_NO_WAIT, OPTION_WAIT_TIMEOUT, {0}};

static const struct argp_option set_options[] = {
    {"prepare-quorum", KEY_PREPARE_QUORUM, "N", 0,
     "Members that must promise before a member leads; 0 is a majority", 1},
    {"vote-quorum", KEY_VOTE_QUORUM, "N", 0,
     "Members that must store a write; 0 is a majority. If one quorum is given, the other is a "
     "majority; if none is given, both stay",
     1},
    OPTION_NO_WAIT,
    OPTION_WAIT_TIMEOUT,
    {0}};

static const struct argp_option add_options[] = {
    OPTION_PEER_URLS,
    {"learner", FIELD_KEY(member_arguments, learner), NULL, 0,
     "The member has no vote until `decree member promote`", 1},
    {"auto-promote", FIELD_KEY(member_arguments, auto_promote), NULL, 0,
     "The member is a learner until it has caught up, and then a voter", 1},
    {0}};

static const struct argp_option update_options[] = {OPTION_PEER_URLS, {0}};

/* If a part takes arguments, the first one is required. */
static const struct client_part member_parts[] = {
    {.command = "decree member list",
     .run = member_run_list,
     .options = list_options,
     .doc =
         "Lists the members of the cluster, with their addresses. --hex makes the ids hexadecimal in JSON too.\v"
         "Examples:\n"
         "  decree member list\n"
         "  decree member list -w table"},
    {.command = "decree member status",
     .run = member_run_status,
     .options = status_options,
     .doc =
         "Prints each member's role and progress as one server sees them, the quorums, and what to do about "
         "members that need help. It works without a quorum.\v"
         "A voter counts in quorums. A learner gets all data, but does not count. During a change, joining "
         "learners catch up, and then take the place of leaving voters.\n\n"
         "Examples:\n"
         "  decree member status\n"
         "  decree member status --wait --wait-timeout 10m"},
    {.command = "decree member replace",
     .usage = "OLD NEW=HOST:PORT\nNAME",
     .word_count = 2,
     .run = member_run_replace,
     .options = replace_options,
     .doc =
         "Replaces the member OLD, a name or an id, whether it runs or not. Prints the command that starts NEW, "
         "and waits. When NEW has caught up, it gets the vote, and OLD stops.\n\n"
         "NAME alone is for a lost disk: the new member has the name and address of the old one. The command "
         "returns at once. Then start the member with its old flags on an empty folder.\v"
         "Examples:\n"
         "  decree member replace n3 n4=10.0.0.4:2380\n"
         "  decree member replace n2\n\n" PLAN_DOC},
    {.command = "decree member set",
     .usage = "NAME[=HOST:PORT],...",
     .word_count = 1,
     .run = member_run_set,
     .options = set_options,
     .doc =
         "Makes the listed members the voters, and removes all others, learners too. The name is enough for a "
         "present member. Prints the commands that start the new members, and waits. They vote only when they have "
         "caught up, so a wrong address does no harm: run the command again with the right one.\v"
         "Examples:\n"
         "  decree member set n1,n2=10.0.0.2:2380,n3=10.0.0.3:2380\n"
         "  decree member set n4=10.0.1.4:2380,n5=10.0.1.5:2380,n6=10.0.1.6:2380\n"
         "  decree member set n1,n2,n3,n4,n5 --prepare-quorum 4 --vote-quorum 2\n\n" PLAN_DOC},
    {.command = "decree member settle",
     .run = member_run_settle,
     .doc =
         "Ends a change whose votes have moved, but which cannot copy the registers, because too many former voters "
         "are gone for good. `decree member status` names them. If they can return, start them instead.\n\n"
         "Register versions that only they had are lost, and they must stay off. The command is refused unless a "
         "change waits for them.\v"
         "Examples:\n"
         "  decree member status\n"
         "  decree member settle"},
    {.command = "decree member add",
     .usage = "NAME=HOST:PORT\nNAME --peer-urls=URL",
     .word_count = 1,
     .run = member_run_add,
     .options = add_options,
     .doc =
         "Adds a member, and prints the settings that start it. A voter counts in quorums at once, so a cluster of "
         "one stops until the second member runs. --auto-promote avoids that, and is the default with --data.\v"
         "Examples:\n"
         "  decree member add n4=10.0.0.4:2380 --auto-promote\n"
         "  decree member add n4 --peer-urls=http://10.0.0.4:2380 --learner"},
    {.command = "decree member remove",
     .usage = "MEMBER",
     .word_count = 1,
     .run = member_run_remove,
     .doc =
         "Removes a member, given by its name or id. The member stops, and its data directory cannot be used "
         "again. The change is refused if too few running voters would remain.\v"
         "Examples:\n"
         "  decree member remove n3\n"
         "  decree member remove 8211f1d0f64f3269"},
    {.command = "decree member update",
     .usage = "MEMBER=HOST:PORT\nMEMBER --peer-urls=URL",
     .word_count = 1,
     .run = member_run_update,
     .options = update_options,
     .doc =
         "Changes the address where the others reach a member, given by its name or id. The member keeps its data. "
         "Restart it with the new address afterwards. An address without http:// or https:// keeps the present scheme.\v"
         "Examples:\n"
         "  decree member update n3=10.0.1.3:2380\n"
         "  decree member update 8211f1d0f64f3269 --peer-urls=http://10.0.1.3:2380"},
    {.command = "decree member promote",
     .usage = "MEMBER",
     .word_count = 1,
     .run = member_run_promote,
     .doc =
         "Makes a learner, given by its name or id, a voter. The change is refused until the learner has caught "
         "up; `decree member status` shows how far it is.\v"
         "Examples:\n"
         "  decree member promote n4"},
    {0},
};

static bool member_needs_address(const struct client_part *part)
{
    return part->run == member_run_add || part->run == member_run_update;
}

static void member_parse_argument(struct member_arguments *arguments, char *text,
                                  struct argp_state *state)
{
    const struct client_part *part = arguments->task.part;
    char error_text[SENTENCE_BYTES];

    if (part->run == member_run_list) {
        client_options_refuse_argument(text, state);
        return;
    }
    if (state->arg_num >= part->word_count)
        argp_error(state, "too many arguments: '%s'", text);
    if (part->run != member_run_set && state->arg_num == 0 &&
        (!member_needs_address(part) || strchr(text, '=') == NULL)) {
        arguments->member = text;
        return;
    }
    if (cluster_spec_parse(&arguments->spec, text, part->run == member_run_set, error_text) != 0)
        argp_error(state, "%s", error_text);
    if (part->run != member_run_set && arguments->spec.count > 1)
        argp_error(state, "expected one member; `decree member set` changes several");
    arguments->list = text;
    if (member_needs_address(part))
        arguments->member = arguments->spec.members[0].name;
}

/* Checks a peer URL. As in etcdctl, a wrong one fails before a server is asked. */
static void member_check_url(const char *url, struct argp_state *state)
{
    struct endpoints parsed;
    const char *reason;

    if (endpoints_parse(url, &parsed, &reason) != 0 || parsed.items[0].scheme == 0 ||
        url[strlen(url) - 1] == '/')
        command_line_fail(state, EXIT_FAILED,
                          "--peer-urls: '%s' is not http://HOST:PORT or https://HOST:PORT", url);
}

static void member_parse_urls(struct member_arguments *arguments, char *text,
                              struct argp_state *state)
{
    for (arguments->url_count = 0; text != NULL && arguments->url_count < MEMBER_URLS_MAX;)
        arguments->urls[arguments->url_count++] = strsep(&text, ",");
    if (text != NULL)
        argp_error(state, "--peer-urls has more than %u URLs", MEMBER_URLS_MAX);
    for (size_t i = 0; i < arguments->url_count; i++)
        member_check_url(arguments->urls[i], state);
}

static void member_check_arguments(const struct member_arguments *arguments,
                                   struct argp_state *state)
{
    const struct client_part *part = arguments->task.part;

    if (part->word_count > 0 && state->arg_num == 0)
        argp_error(state, "expected %.*s", (int)strcspn(part->usage, "\n"), part->usage);
    if (member_needs_address(part) && (arguments->list != NULL) == (arguments->url_count > 0))
        argp_error(state, "give the address either as NAME=HOST:PORT or with --peer-urls");
    if (arguments->auto_promote && arguments->url_count > 1)
        argp_error(state, "--auto-promote takes one URL");
    if (arguments->no_wait && arguments->wait_ms != 0)
        argp_error(state, "--no-wait and --wait-timeout exclude each other");
}

static error_t member_parse_option(int key, char *argument, struct argp_state *state)
{
    struct member_arguments *arguments = state->input;

    switch (key) {
    case KEY_PEER_URLS:
        member_parse_urls(arguments, argument, state);
        return 0;
    case KEY_CONSISTENCY:
        arguments->consistency = argument[0];
        if (strcmp(argument, "l") != 0 && strcmp(argument, "s") != 0)
            argp_error(state, "the consistency must be l or s, not '%s'", argument);
        return 0;
    case KEY_WAIT_TIMEOUT:
        arguments->wait = true;
        arguments->wait_ms = command_line_duration(argument, state);
        return 0;
    case KEY_PREPARE_QUORUM:
    case KEY_VOTE_QUORUM:
        arguments->sets_quorums = true;
        *(key == KEY_VOTE_QUORUM ? &arguments->vote_quorum : &arguments->prepare_quorum) =
            (uint32_t)command_line_number(argument, "a quorum", 0, DECREE_MEMBERS_MAX, state);
        return 0;
    case ARGP_KEY_ARG:
        member_parse_argument(arguments, argument, state);
        return 0;
    case ARGP_KEY_END:
        member_check_arguments(arguments, state);
        return 0;
    default:
        return command_line_default(arguments->task.part->options, key, argument, state);
    }
}

int cmd_member(int argc, char **argv)
{
    struct member_arguments arguments = {0};

    return client_task_run_part(&arguments.task, "member", member_parts, member_parse_option, help,
                                argc, argv);
}
