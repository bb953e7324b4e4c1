/* SPDX-License-Identifier: MIT */
/* lab_play.c -- reads a script of web/lab/lab.h, and prints its events.
 *
 *     lab-play [UNTIL_MS [FROM_MS]] < script
 *
 * It runs for 1000 ms by default, and skips lines that are empty or begin with '#'.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lab.h"
#include "world.h"

static void print_event(void *context, const char *line, size_t size)
{
    fwrite(line, 1, size, context);
}

static bool read_ms(const char *word, uint64_t *ret_ns)
{
    char *end;
    unsigned long long ms = strtoull(word, &end, 10);

    if (end == word || (*end != '\0' && strcmp(end, "ms") != 0) ||
        ms > LAB_TIME_NS_MAX / SIM_MILLISECOND)
        return false;
    *ret_ns = ms * SIM_MILLISECOND;
    return true;
}

int main(int argc, char **argv)
{
    uint64_t until_ns = SIM_SECOND, from_ns = 0;
    struct lab *lab = NULL;
    char *line = NULL;
    size_t capacity = 0;
    int error = 0;

    if (argc > 3 || (argc > 1 && !read_ms(argv[1], &until_ns)) ||
        (argc > 2 && !read_ms(argv[2], &from_ns))) {
        fputs("usage: lab-play [UNTIL_MS [FROM_MS]] < script\n", stderr);
        return 2;
    }
    while (error == 0 && getline(&line, &capacity, stdin) >= 0) {
        line[strcspn(line, "\n")] = '\0';
        if (line[0] != '\0' && line[0] != '#')
            error = lab == NULL ? lab_open(&lab, line, from_ns, print_event, stdout)
                                : lab_act(lab, line);
    }
    if (error == 0 && lab != NULL)
        lab_run(lab, until_ns);
    lab_close(lab);
    free(line);
    return error == 0 ? 0 : 1;
}
