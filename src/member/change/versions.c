/* SPDX-License-Identifier: MIT */
/* versions.c -- switches a state machine to the version that the cluster has agreed on; see
 * versions.h. */
#include "versions.h"

#include <stdio.h>

struct version_range versions_range(const struct engine_versions *config)
{
    const struct decree_machine_versions *machine = &config->machine;

    if (config->is_stand_in)
        return (struct version_range){1, DECREE_MACHINE_VERSION_MAX};
    return (struct version_range){machine->oldest == 0 ? 1 : machine->oldest,
                                  machine->newest == 0 ? 1 : machine->newest};
}

struct machine_trouble versions_unfit(const struct view *view, uint32_t version)
{
    return (struct machine_trouble){.kind = MACHINE_UNFIT,
                                    .error = DECREE_VERSION,
                                    .version = version,
                                    .range = view->versions};
}

void versions_enter(struct versions *versions, uint32_t version)
{
    if (versions->calls.enter != NULL)
        versions->calls.enter(versions->context, version);
}

bool versions_require(struct versions *versions, uint32_t version)
{
    if (versions->trouble.kind == 0 && !version_range_has(versions->view->versions, version))
        versions->trouble = versions_unfit(versions->view, version);
    return versions->trouble.kind == 0;
}

bool versions_convert(struct versions *versions, uint32_t version)
{
    struct machine_trouble *trouble = &versions->trouble;
    int error = 0;

    assert(version_range_has(versions->view->versions, version));
    if (versions->calls.convert != NULL)
        error = versions->calls.convert(versions->context, versions_of_state(versions->view),
                                        version, NULL);
    if (error == 0) {
        versions_enter(versions, version);
        return true;
    }
    *trouble = (struct machine_trouble){.kind = MACHINE_FAILS,
                                        .error = error < 0 ? error : DECREE_MISUSE,
                                        .slot = versions->view->applied};
    (void)snprintf(trouble->text, sizeof(trouble->text), "convert: %s",
                   decree_error_text(trouble->error));
    return false;
}

/* At a start, a machine on disk may have a checkpoint whose version is too old for the program.
 * That checkpoint is accepted, because the machine's own files may have a later version. */
int versions_on_load(struct versions *versions, uint32_t version)
{
    const struct view *view = versions->view;
    bool is_too_old = version < view->versions.oldest;

    if (is_too_old && view->is_started &&
        roster_version(&view->metadata.roster) >= view->versions.oldest)
        return DECREE_VERSION;
    if (!(is_too_old && versions->is_on_disk && !view->is_started) &&
        !versions_require(versions, version))
        return DECREE_VERSION;
    versions->loading = version;
    if (versions->calls.loading != NULL)
        versions->calls.loading(versions->context, version);
    return 0;
}
