/* SPDX-License-Identifier: MIT */
/* version.c -- returns the release of the library; see decree/version.h. */
#include <decree/version.h>

const char *decree_version(void)
{
    return DECREE_VERSION_STRING;
}

int decree_version_number(void)
{
    return DECREE_VERSION_NUMBER;
}
