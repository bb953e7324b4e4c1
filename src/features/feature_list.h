/* SPDX-License-Identifier: MIT */
/* feature_list.h -- the features of the program. Outside a feature's own folder, only this file
 * may name the feature.
 *
 * The files features_of_*.c turn these lists into tables. Each layer of the program has such a
 * file of its own, so that a test of the store, for example, need not link the server.
 */
#ifndef DECREE_FEATURES_FEATURE_LIST_H
#define DECREE_FEATURES_FEATURE_LIST_H

#include "backup/service/backup_methods.h"
#include "insight/service/insight_methods.h"
#include "migration/relay/migration_methods.h"
#include "origins/service/paxoskv_methods.h"

/* The store can have only one extension; see kv_extension.h. */
#define STORE_FEATURE(X) X(migration_extension)

/* These features add to the services; see service_feature.h. */
#define SERVICE_FEATURES(X) X(migration_services) X(insight_services)

/* The rows of all methods. Metrics and reflection list the methods in this order. The rows that
 * belong to no feature are in method_table.h. */
#define ALL_METHODS(...)           \
    ETCD_METHODS(__VA_ARGS__)      \
    BACKUP_METHODS(__VA_ARGS__)    \
    MEMBERS_METHODS(__VA_ARGS__)   \
    INSIGHT_METHODS(__VA_ARGS__)   \
    MIGRATION_METHODS(__VA_ARGS__) \
    REGISTER_METHODS(__VA_ARGS__)  \
    PAXOSKV_METHODS(__VA_ARGS__)   \
    ABOUT_METHODS(__VA_ARGS__)

/* These features add to the server; see server_feature.h. */
#define SERVER_FEATURES(X) X(migration_server) X(insight_server)

/* These features add commands to the program; see command_feature.h. */
/* clang-format off */
#define COMMAND_FEATURES(X) \
    X(migration_program)    \
    X(takeover_program)     \
    X(backup_program)       \
    X(insight_program)      \
    X(origins_program)
/* clang-format on */

/* These features add kinds of runs to `decree sim`; see sim_feature.h. */
#define SIM_FEATURES(X) X(migration_sim)

#endif
