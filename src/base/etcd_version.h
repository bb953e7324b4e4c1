/* SPDX-License-Identifier: MIT */
/* etcd_version.h -- the version of etcd's API that this server reports. Clients choose their
 * features by this version. Some clients split it at the dots, and expect each part to be a
 * number. */
#ifndef DECREE_BASE_ETCD_VERSION_H
#define DECREE_BASE_ETCD_VERSION_H

#define ETCD_MINOR_VERSION "3.7"
#define ETCD_VERSION ETCD_MINOR_VERSION ".0"
#define ETCD_VERSION_JSON                                                  \
    "{\"etcdserver\":\"" ETCD_VERSION "\",\"etcdcluster\":\"" ETCD_VERSION \
    "\",\"storage\":\"" ETCD_VERSION "\"}"

#endif
