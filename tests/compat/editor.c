/* SPDX-License-Identifier: MIT */
/* editor.c -- keeps the machine of editions.h in a folder, for the scenes of switched versions: editor groups|disk FOLDER
 *
 * With "groups", it runs two processes of groups.h on a hub, which share one group. With "disk", it runs one node with a
 * machine on disk. Each line of the input gets one line as its answer.
 *
 *     add WORD    proposes the word
 *     switch      switches to version 2
 *     save        saves the state at each member
 *     read        prints for each member the version in force, that of the state that it has loaded, and the text
 */
#include "editions.h"

#include <decree/groups.h>

#define TIMEOUT_MS 60000

static struct member {
    struct edition edition;
    struct decree_groups *groups;
    struct decree_node *node;
} members[2];
static int member_count;
static struct decree_hub *hub;
static char *why;

static void require(int error)
{
    if (error == 0)
        return;
    fprintf(stderr, "editor: %s\n", why != NULL ? why : decree_error_text(error));
    exit(1);
}

static void open_in_group(const char *folder, const char *name)
{
    char path[4096];
    struct member *member = &members[member_count++];
    struct decree_node_options options = {.machine = {.context = &member->edition,
                                                      .apply = edition_apply,
                                                      .save = notes_save,
                                                      .load = notes_load,
                                                      .without_digest = true,
                                                      .versions = edition_versions()}};
    struct decree_groups_options process = {.name = name,
                                            .cluster = "n1,n2",
                                            .data_dir = path,
                                            .hub = hub,
                                            .heartbeat_ms = 20,
                                            .election_ms = 200};

    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    require(decree_groups_open(&member->groups, &process, &why));
    require(decree_group_open(&member->node, member->groups, "shared", &options, &why));
}

static void open_on_disk(const char *folder)
{
    char path[4096];
    struct member *member = &members[member_count++];
    struct decree_disk_machine machine = notes_on_disk();
    struct decree_node_options options = {.data_dir = path,
                                          .machine = {.context = &member->edition.notes,
                                                      .without_digest = true,
                                                      .versions = edition_versions(),
                                                      .disk = &machine}};

    (void)snprintf(path, sizeof(path), "%s/journal", folder);
    machine.apply = edition_apply_entries;
    member->edition.notes.folder = folder;
    require(decree_node_open(&member->node, &options, &why));
}

static void print_state(void *argument, void *result)
{
    const struct edition *edition = argument;

    (void)result;
    printf("%u %u %s|", edition->version, edition->loaded, edition->notes.text);
}

static void answer(const char *line)
{
    struct decree_node *first = members[0].node;

    if (strncmp(line, "add ", 4) == 0)
        require(decree_node_propose_wait(first, line + 4, strcspn(line + 4, "\n"), TIMEOUT_MS, NULL,
                                         NULL));
    else if (strcmp(line, "switch\n") == 0)
        require(decree_node_switch_wait(first, 2, TIMEOUT_MS, &why));
    for (struct member *member = members; member < members + member_count; member++) {
        if (strcmp(line, "save\n") == 0)
            require(decree_node_save_wait(member->node, TIMEOUT_MS, &why));
        else if (strcmp(line, "read\n") == 0)
            require(decree_node_read_wait(member->node, TIMEOUT_MS, print_state, &member->edition));
    }
    puts("");
    fflush(stdout);
}

int main(int argc, char **argv)
{
    char line[256];

    require(argc == 3 ? decree_hub_new(&hub) : DECREE_INVALID);
    if (strcmp(argv[1], "groups") == 0) {
        open_in_group(argv[2], "n1");
        open_in_group(argv[2], "n2");
    } else {
        open_on_disk(argv[2]);
    }
    while (fgets(line, sizeof(line), stdin) != NULL)
        answer(line);
    for (struct member *member = members; member < members + member_count; member++) {
        decree_node_close(member->node);
        decree_groups_close(member->groups);
    }
    decree_hub_free(hub);
    return 0;
}
