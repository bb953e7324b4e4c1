/* SPDX-License-Identifier: MIT */
/* feature_list.h -- the features of the program. Each list has only those that are built.
 *
 * The files features_of_*.c turn these lists into tables. Each layer of the program has such a
 * file of its own, so that a test of the store, for example, need not link the server.
 */
#ifndef DECREE_FEATURES_FEATURE_LIST_H
#define DECREE_FEATURES_FEATURE_LIST_H

#include "backup/service/backup_methods.h"
#include "built_parts.h"
#include "insight/service/insight_methods.h"
#include "migration/relay/migration_methods.h"
#include "origins/service/paxoskv_methods.h"

/* These features add to the services; see service_feature.h. */
#define SERVICE_FEATURES(X) \
    IF_BUILT(MIGRATION, X(migration_services)) IF_BUILT(INSIGHT, X(insight_services))

/* The rows of all methods. Metrics and reflection list the methods in this order. The rows that
 * belong to no feature are in method_table.h. */
#define ALL_METHODS(...)                                \
    ETCD_METHODS(__VA_ARGS__)                           \
    IF_BUILT(BACKUP, BACKUP_METHODS(__VA_ARGS__))       \
    MEMBERS_METHODS(__VA_ARGS__)                        \
    IF_BUILT(INSIGHT, INSIGHT_METHODS(__VA_ARGS__))     \
    IF_BUILT(MIGRATION, MIGRATION_METHODS(__VA_ARGS__)) \
    REGISTER_METHODS(__VA_ARGS__)                       \
    IF_BUILT(ORIGINS, PAXOSKV_METHODS(__VA_ARGS__))     \
    ABOUT_METHODS(__VA_ARGS__)

/* These features add to the server; see server_feature.h. */
#define SERVER_FEATURES(X) \
    IF_BUILT(MIGRATION, X(migration_server)) IF_BUILT(INSIGHT, X(insight_server))

/* These features add commands to the program; see command_feature.h. */
/* clang-format off */
#define COMMAND_FEATURES(X)                   \
    IF_BUILT(MIGRATION, X(migration_program)) \
    IF_BUILT(TAKEOVER, X(takeover_program))   \
    IF_BUILT(BACKUP, X(backup_program))       \
    IF_BUILT(INSIGHT, X(insight_program))     \
    IF_BUILT(LAB, X(lab_program))             \
    IF_BUILT(SIMULATOR, X(simulator_program)) \
    IF_BUILT(ORIGINS, X(origins_program))
/* clang-format on */

#endif
