/* SPDX-License-Identifier: MIT */
/* demo_next.c -- see demo_next.h. */
#include "demo_next.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "busy_port.h"
#include "embedded_pages.h"

#define SERVE_PORT 2379u /* defaults of `decree serve` */
#define SERVE_PEER_PORT 2380u

/* Whether a shell finds this program by the word "decree". */
static bool is_in_path(const char *program)
{
    const char *folders = getenv("PATH");
    char path[PATH_MAX], found[PATH_MAX];

    for (; folders != NULL && *folders != '\0'; folders += folders[0] == ':' ? 1 : 0) {
        size_t size = strcspn(folders, ":");

        if (size > 0 && snprintf(path, sizeof(path), "%.*s/decree", (int)size, folders) > 0 &&
            access(path, X_OK) == 0)
            return realpath(path, found) != NULL && strcmp(found, program) == 0;
        folders += size;
    }
    return false;
}

/* Writes the shell's word for this program: its name, or its path, in quotes if it needs them. */
static const char *find_program(char word[PATH_MAX + 3])
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-+";
    char program[PATH_MAX];

    if (realpath("/proc/self/exe", program) == NULL || is_in_path(program) ||
        strchr(program, '\'') != NULL)
        return "decree";
    snprintf(word, PATH_MAX + 3, program[strspn(program, plain)] == '\0' ? "%s" : "'%s'", program);
    return word;
}

void demo_next_print(const struct demo_cluster *cluster)
{
    const struct demo_node *node = &cluster->nodes[0];
    char word[PATH_MAX + 3], serve[128] = "", endpoints[64] = "";
    const char *program = find_program(word);

    if (busy_port_is_held("127.0.0.1", SERVE_PORT) ||
        busy_port_is_held("127.0.0.1", SERVE_PEER_PORT)) {
        snprintf(serve, sizeof(serve), " --listen %s --cluster n1=127.0.0.1:%u", node->endpoint,
                 (unsigned)node->peer_port);
        snprintf(endpoints, sizeof(endpoints), " --endpoints %s", node->endpoint);
    }
    printf("\nNow a store of your own; it serves when it prints 'ready':\n"
           "  %s serve%s &\n"
           "  %s put city Paris%s\n"
           "  %s get city%s\n"
           "`%s demo --keep` leaves a cluster of three running.\n",
           program, serve, program, endpoints, program, endpoints, program);
    fflush(stdout);
}

void demo_next_print_kept(const struct demo_cluster *cluster)
{
    char word[PATH_MAX + 3];
    const char *program = find_program(word);

    printf("\nThe cluster is left running. To use it:\n"
           "  export DECREE_ENDPOINTS=%s\n"
           "  %s status\n"
           "  %s get demo/ --prefix --limit 3\n"
           "To end it, and to remove its folder %s:\n"
           "  %s demo --stop\n",
           cluster->endpoints, program, program, cluster->directory, program);
    if (embedded_console.file_count > 0)
        printf("Its console is at http://%s/console/\n", cluster->nodes[0].endpoint);
    fflush(stdout);
}
