/* SPDX-License-Identifier: MIT */
/* etcdctl_name.c -- tells whether the program was started as etcdctl or etcdutl. */
#include "etcdctl_name.h"

#include <errno.h>
#include <string.h>

#include "commands.h"

bool etcdctl_is_name(void)
{
    return strncmp(program_invocation_short_name, "etcdctl", strlen("etcdctl")) == 0 ||
           etcdutl_is_name();
}

bool etcdutl_is_name(void)
{
    return strncmp(program_invocation_short_name, "etcdutl", strlen("etcdutl")) == 0;
}

int etcdctl_status(int as_decree, int as_etcdctl)
{
    return etcdctl_is_name() ? as_etcdctl : as_decree;
}

int etcdctl_usual_status(int status)
{
    if (status == EXIT_USAGE)
        return etcdctl_status(status, ETCDCTL_EXIT_ARGUMENTS);
    return status == EXIT_UNAVAILABLE ? etcdctl_status(status, EXIT_FAILED) : status;
}
