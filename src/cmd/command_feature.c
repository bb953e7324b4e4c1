/* SPDX-License-Identifier: MIT */
/* command_feature.c -- collects the hooks of all features; see command_feature.h. */
#include "command_feature.h"

#include <stddef.h>

#define TAKE(hook) all.hook = own->hook != NULL ? own->hook : all.hook

struct command_hooks command_hooks(void)
{
    struct command_hooks all = {0};

    for (size_t i = 0; command_features[i] != NULL; i++) {
        const struct command_hooks *own = &command_features[i]->hooks;

        TAKE(show_status);
        TAKE(explain_alarms);
        TAKE(find_snapshot);
        TAKE(inherit);
        TAKE(read_heirs);
        TAKE(guard_folder);
    }
    return all;
}
