/* SPDX-License-Identifier: MIT */
/* version.h -- the release of the headers, and that of the library which the program has loaded.
 *
 *     #if DECREE_VERSION_NUMBER >= DECREE_MAKE_VERSION(0, 3, 0)
 *
 * The name DECREE_VERSION alone is an error code of decree/error.h.
 */
#ifndef DECREE_VERSION_H
#define DECREE_VERSION_H

#ifdef __cplusplus
extern "C" {
#endif

#define DECREE_VERSION_MAJOR 0
#define DECREE_VERSION_MINOR 7
#define DECREE_VERSION_PATCH 0
#define DECREE_VERSION_STRING "0.7.0"

/* A later release has a larger number. */
#define DECREE_MAKE_VERSION(major, minor, patch) (1000000 * (major) + 1000 * (minor) + (patch))
#define DECREE_VERSION_NUMBER \
    DECREE_MAKE_VERSION(DECREE_VERSION_MAJOR, DECREE_VERSION_MINOR, DECREE_VERSION_PATCH)

/* Returns the library's DECREE_VERSION_STRING. The text is static. */
const char *decree_version(void);

/* Returns the library's DECREE_VERSION_NUMBER. */
int decree_version_number(void);

#ifdef __cplusplus
}
#endif

#endif
