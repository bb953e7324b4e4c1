/* SPDX-License-Identifier: MIT */
/* migration_methods.h -- the rows of the service decree.v1.Migration, in the form of method_table.h. */
#ifndef DECREE_FEATURES_MIGRATION_METHODS_H
#define DECREE_FEATURES_MIGRATION_METHODS_H

/* clang-format off */
#define MIGRATION_METHODS(SERVICE, UNARY, STREAM)                                                  \
    SERVICE(decree__v1__migration__descriptor)                                                     \
    UNARY("/decree.v1.Migration/Order", migration_order_call, .need = RIGHTS_ROOT)                 \
    UNARY("/decree.v1.Migration/Status", migration_status_call, .need = RIGHTS_ROOT,               \
        .on_learner = true, .shows = SHOWS_NO_KEYS)                                                \
    UNARY("/decree.v1.Migration/Login", migration_login_call, .need = RIGHTS_NOBODY,               \
        .on_learner = true, .reads_first = true, .audit = "login", .shows = SHOWS_NO_KEYS,         \
        .login = LOGIN_WITH_QUORUM)
/* clang-format on */

#endif
