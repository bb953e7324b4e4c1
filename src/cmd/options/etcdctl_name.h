/* SPDX-License-Identifier: MIT */
/* etcdctl_name.h -- tells whether the program was started as etcdctl or etcdutl, as through a link.
 *
 * Where decree and etcdctl give the same words different meanings, the program's name decides.
 * docs/reference/etcdctl.md lists these cases.
 */
#ifndef DECREE_CMD_ETCDCTL_NAME_H
#define DECREE_CMD_ETCDCTL_NAME_H

#define ETCDCTL_EXIT_CONNECTION 2
#define ETCDCTL_EXIT_INPUT 3
#define ETCDCTL_EXIT_FEATURE 4
#define ETCDCTL_EXIT_INTERRUPTED 5
#define ETCDCTL_EXIT_ARGUMENTS 128

#define ETCDCTL_VERSIONS "3.5.16\nAPI version: 3.5\n"

/* These return true if the program was started under that name. etcdctl_is_name() is also true
 * under the name etcdutl, because that tool has the same conventions and exit statuses. */
bool etcdctl_is_name(void);
bool etcdutl_is_name(void);

/* Returns as_etcdctl if the program was started as etcdctl or etcdutl, and otherwise as_decree. */
[[nodiscard]] int etcdctl_status(int as_decree, int as_etcdctl);

/* Takes a status of exit_status.h. Under the name etcdctl, it returns the status that etcdctl
 * usually has in that case, and otherwise the status itself. */
int etcdctl_usual_status(int status);

#endif
