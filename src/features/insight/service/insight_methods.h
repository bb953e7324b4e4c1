/* SPDX-License-Identifier: MIT */
/* insight_methods.h -- lists the methods of decree.v1.Insight for the method table
 * (method_table.h). */
#ifndef DECREE_FEATURES_INSIGHT_METHODS_H
#define DECREE_FEATURES_INSIGHT_METHODS_H

/* clang-format off */
#define INSIGHT_METHODS(SERVICE, UNARY, STREAM)                                                    \
    SERVICE(decree__v1__insight__descriptor)                                                       \
    UNARY("/decree.v1.Insight/Diagnose", insight_diagnose_call, .need = RIGHTS_NOBODY,             \
        .on_learner = true, .is_probe = true, .alone = ALONE_ALWAYS, .observes = true,             \
        .json = {"insight/diagnose"}, .shows = SHOWS_NO_KEYS)                                      \
    UNARY("/decree.v1.Insight/Load", insight_load_call, .need = RIGHTS_ROOT, .on_learner = true,   \
        .alone = ALONE_ALWAYS, .observes = true, .json = {"insight/load"}, .shows = SHOWS_NO_KEYS) \
    UNARY("/decree.v1.Insight/Events", insight_events_call, .need = RIGHTS_ROOT,                   \
        .on_learner = true, .alone = ALONE_ALWAYS, .observes = true, .json = {"insight/events"},   \
        .shows = SHOWS_NO_KEYS)                                                                    \
    UNARY("/decree.v1.Insight/Usage", insight_usage_call, .need = RIGHTS_KEYS,                     \
        .on_learner = true, .alone = ALONE_IF_STALE_LOGINS, .keys = METHOD_HAS_KEY,                \
        .json = {"insight/usage"}, .observes = true)                                               \
    UNARY("/decree.v1.Insight/Login", auth_authenticate_call, .need = RIGHTS_NOBODY,               \
        .on_learner = true, .reads_first = true, .observes = true, .json = {"insight/login"},      \
        .audit = "login", .shows = SHOWS_NO_KEYS, .login = LOGIN_ALSO_ALONE)                       \
    UNARY("/decree.v1.Insight/Judge", insight_judge_call, .need = RIGHTS_NOBODY,                   \
        .on_learner = true, .is_probe = true, .alone = ALONE_ALWAYS, .observes = true,             \
        .json = {"insight/judge"}, .shows = SHOWS_NO_KEYS)                                         \
    UNARY("/decree.v1.Insight/Probe", insight_probe_call, .need = RIGHTS_USER, .observes = true,   \
        .json = {"insight/probe"}, .shows = SHOWS_NO_KEYS)
/* clang-format on */

#endif
