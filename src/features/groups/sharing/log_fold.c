/* SPDX-License-Identifier: MIT */
/* log_fold.c -- see log_fold.h. */
#include "log_fold.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "checksum.h"

/* A summary is written when no equal line has come for this many election timeouts. That is
 * longer than a group waits in the waking line (waking_line.h), so groups that wake late are
 * still included. */
#define QUIET_ELECTIONS 4u

/* A summary is also written when its first line is this many election timeouts old. */
#define OLDEST_ELECTIONS 30u

static uint64_t line_key(const struct group_line *line)
{
    uint64_t key = checksum(line->event, strlen(line->event), 0);
    const char *rest = line->details;

    for (const char *path; (path = strstr(rest, line->path)) != NULL;
         rest = path + strlen(line->path))
        key = checksum(rest, (size_t)(path - rest), key);
    return checksum(rest, strlen(rest), key) | 1;
}

static void fold_count(struct fold *fold, const struct group_line *line, uint64_t name_key,
                       uint64_t now_ns)
{
    size_t used = strlen(fold->names);

    fold->last_ns = now_ns;
    if (census_may_have(&fold->counted, name_key))
        return;
    census_add(&fold->counted, name_key);
    if (fold->count++ == 0)
        (void)snprintf(fold->details, sizeof(fold->details), "%s", line->details);
    if (used + 1 + strlen(line->name) >= sizeof(fold->names))
        fold->lacks_names = true;
    else
        (void)snprintf(fold->names + used, sizeof(fold->names) - used, "%s%s", used == 0 ? "" : ",",
                       line->name);
}

bool log_fold_add(struct log_fold *log, const struct group_line *line, uint64_t now_ns)
{
    uint64_t key = line_key(line), name_key = checksum(line->name, strlen(line->name), 0);
    struct fold *unused = NULL;

    for (struct fold *fold = log->folds; fold < log->folds + FOLDS_MAX; fold++) {
        if (fold->key == key && fold->first_key != name_key)
            fold_count(fold, line, name_key, now_ns);
        if (fold->key == key)
            return fold->first_key != name_key;
        if (fold->key == 0 && unused == NULL)
            unused = fold;
    }
    if (unused != NULL) {
        *unused = (struct fold){key, name_key, now_ns, now_ns, line->level, .count = 0};
        (void)snprintf(unused->event, sizeof(unused->event), "%s", line->event);
    }
    return false;
}

bool log_fold_take(struct log_fold *log, uint64_t now_ns, struct fold *ret_fold)
{
    for (struct fold *fold = log->folds; fold < log->folds + FOLDS_MAX; fold++) {
        if (fold->key == 0 || (now_ns < fold->last_ns + QUIET_ELECTIONS * log->election_ns &&
                               now_ns < fold->first_ns + OLDEST_ELECTIONS * log->election_ns))
            continue;
        fold->key = 0;
        if (fold->count > 0) {
            *ret_fold = *fold;
            return true;
        }
    }
    return false;
}

void fold_write(const struct fold *fold, const struct logger *logger)
{
    logger_write(logger, fold->level, fold->event, "groups=%" PRIu64 " names=\"%s%s\"%s%s",
                 fold->count, fold->names, fold->lacks_names ? ",..." : "",
                 fold->details[0] == '\0' ? "" : " ", fold->details);
}
