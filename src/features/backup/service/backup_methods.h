/* SPDX-License-Identifier: MIT */
/* backup_methods.h -- lists the methods of decree.v1.Backup for the method table
 * (method_table.h). */
#ifndef DECREE_FEATURES_BACKUP_METHODS_H
#define DECREE_FEATURES_BACKUP_METHODS_H

/* clang-format off */
#define BACKUP_METHODS(SERVICE, UNARY, STREAM)                                                     \
    SERVICE(decree__v1__backup__descriptor)                                                        \
    STREAM("/decree.v1.Backup/Follow", backup_follow_handler, .need = RIGHTS_ROOT,                 \
        .wait = RIGHTS_WAIT_READ)
/* clang-format on */

#endif
