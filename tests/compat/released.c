/* SPDX-License-Identifier: MIT */
/* released.c -- runs the cases of all use_*.c that were compiled for one release: PROGRAM [use_NAME | CASE] */
#include "released.h"

#include <stdio.h>

#define USE(name) {#name, name},
static const struct {
    const char *name;
    int (*run)(void);
} uses[] = {USES};

int main(int argc, char **argv)
{
    const char *only = argc > 1 && strncmp(argv[1], "use_", 4) == 0 ? argv[1] : NULL;
    bool has_run = false;
    int failures = 0;

    if (argc > 1 && only == NULL)
        cmocka_set_test_filter(argv[1]);
    for (size_t i = 0; i < sizeof(uses) / sizeof(uses[0]); i++) {
        if (only != NULL && strcmp(only, uses[i].name) != 0)
            continue;
        printf("%s.c\n", uses[i].name);
        failures += uses[i].run();
        has_run = true;
    }
    if (!has_run)
        fprintf(stderr, "this program has no %s.c\n", argv[1]);
    return has_run && failures == 0 ? 0 : 1;
}
