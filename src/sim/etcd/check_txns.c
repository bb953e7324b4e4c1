/* SPDX-License-Identifier: MIT */
/* check_txns.c -- the checkers "txns" and "rights" for calls that have one answer; see
 * etcd_checks.h.
 *
 * Each command in the log must match a pending write, which is one that a client has sent and
 * that is not in the log yet. The only exceptions are the commands that members propose by
 * themselves. So no write is invented, changed, applied twice, or applied after it was refused.
 */
#include "etcd_checks.h"

#include <inttypes.h>

struct open_write {
    const char *request;
    /* Several callers may have sent this same write. This field is the caller that logged in
     * last. */
    struct model_caller caller;
    size_t count; /* the number of equal writes that are under way */
};

static const char *request_of(struct etcd_checks *checks, const struct check_call *call)
{
    text_add_op(&checks->model.text, call->op);
    return text_take(&checks->model.text);
}

static struct open_write *find_write(const struct etcd_checks *checks, const char *request)
{
    for (size_t i = 0; i < checks->write_count; i++)
        if (strcmp(checks->writes[i].request, request) == 0)
            return &checks->writes[i];
    return NULL;
}

static void close_write(struct etcd_checks *checks, struct open_write *write)
{
    if (--write->count == 0)
        *write = checks->writes[--checks->write_count];
}

bool check_write_offered(struct etcd_checks *checks, const struct check_call *call)
{
    const char *request = request_of(checks, call);
    struct open_write *write = find_write(checks, request);

    if (write == NULL) {
        checks->writes = model_grow(checks->writes, checks->write_count, sizeof(*write));
        write = &checks->writes[checks->write_count++];
        *write = (struct open_write){model_string(&checks->model.heap, request, strlen(request)),
                                     call->caller, 0};
    }
    if (write->caller.user != call->caller.user)
        return false;
    if (write->caller.revision < call->caller.revision)
        write->caller = call->caller;
    write->count++;
    return true;
}

/* ---- steps ---- */

static bool is_of_a_member(const struct etcd_checks *checks, const struct model_step *step)
{
    const struct model_op *op = step->op;

    if (op->kind == COMMAND_TXN && op->compare_count > 0)
        return op->compares[0].key[0] == CHECK_LOCK_PREFIX;
    if (op->kind == COMMAND_TXN) /* A candidate enters an election. */
        return op->success_count == 2 && op->ops[1].kind == COMMAND_PUT &&
               op->ops[1].key[0] == CHECK_LOCK_PREFIX;
    if (op->kind == COMMAND_COMPACT)
        return checks->server_compacts && step->caller.user >= MODEL_NOBODY;
    if (op->kind == COMMAND_AUTH)
        return op->action == AUTH_LOGIN;
    if (op->kind == COMMAND_LEASE_REVOKE)
        /* Members revoke lease 0 when they need a command without effect. Insight.Probe does so,
         * and so does write_shares.c. */
        return op->lease == 0;
    return op->kind > COMMAND_LEASE_REVOKE;
}

void check_txns_step(struct etcd_checks *checks)
{
    const struct model *model = &checks->model;
    const struct model_step *step = model_now(model);
    struct open_write *write = find_write(checks, step->request);

    /* A command that a member may have proposed by itself needs no pending write. If a client
     * has asked for the same compaction, its write stays pending, because the log does not show
     * who proposed this one. */
    if (is_of_a_member(checks, step))
        return;
    if (write == NULL) {
        etcd_checks_fail(checks, "txns",
                         "slot %" PRIu64 " holds \"%s\"; expected a write that is under way",
                         step->slot, step->request);
        return;
    }
    if (step->error == KV_OK &&
        model_judge(model, model->step - 1, write->caller, step->op) != KV_OK)
        etcd_checks_fail(checks, "rights",
                         "slot %" PRIu64 " performs \"%s\" of %s as %s; expected a refusal",
                         step->slot, step->request, model_user_name(write->caller.user),
                         model_user_name(step->caller.user));
    close_write(checks, write);
}

/* ---- answers ---- */

static bool is_refusal(enum kv_error error)
{
    return error == KV_USER_EMPTY || error == KV_PERMISSION_DENIED ||
           error == KV_OLD_AUTH_REVISION || error == KV_USER_NOT_FOUND || error == KV_NO_SPACE;
}

/* Looks for the step of the model that an answer belongs to. That is the oldest step during the
 * call which matches the request and the result, and is not marked as answered yet. Marks that
 * step and returns true, or returns false if there is none.
 *
 * A NULL `result` matches any refusal. If a step matches only the request, *other is set to its
 * result.
 */
static bool take_step(struct etcd_checks *checks, const struct check_call *call,
                      const char *request, const char *result, const char **other)
{
    for (size_t at = call->floor + 1; at <= checks->model.step; at++) {
        struct model_step *step = &checks->model.steps[at];

        if (step->is_answered || strcmp(step->request, request) != 0)
            continue;
        *other = step->result;
        step->is_answered = result != NULL ? strcmp(step->result, result) == 0
                                           : is_refusal(step->error);
        if (step->is_answered)
            return true;
    }
    return false;
}

static void check_read(struct etcd_checks *checks, const struct check_call *call,
                       const char *result)
{
    struct model *model = &checks->model;
    const char *expected;
    bool is_shown = false;

    for (size_t step = model->step + 1; step-- > call->floor;) {
        if (strcmp(model_read(model, step, call->op), result) != 0)
            continue;
        if (model_judge(model, step, call->caller, call->op) == KV_OK)
            return;
        is_shown = true;
    }
    if (is_shown) {
        etcd_checks_fail(checks, "rights", "node %u answers \"%s\" of %s; expected a refusal",
                         call->node, request_of(checks, call), model_user_name(call->caller.user));
        return;
    }
    expected = model_read(model, call->floor, call->op);
    expected = model_string(&model->heap, expected, strlen(expected));
    etcd_checks_fail(
        checks, "txns",
        "node %u answers \"%.90s\" with \"%.120s\"; expected \"%.120s\" or a later state",
        call->node, request_of(checks, call), result, expected);
}

void check_answered(struct etcd_checks *checks, const struct check_call *call, const char *result)
{
    const char *request, *expected = "no answer, because no slot of its time holds it";

    if (!model_op_writes(call->op)) {
        check_read(checks, call, result);
        return;
    }
    request = request_of(checks, call);
    if (!take_step(checks, call, request, result, &expected))
        etcd_checks_fail(checks, "txns",
                         "node %u answers \"%.90s\" with \"%.130s\"; expected \"%.130s\"",
                         call->node, request, result, expected);
}

static bool may_be_denied(const struct model *model, const struct check_call *call)
{
    for (size_t step = call->floor; step <= model->step; step++)
        if (model_judge(model, step, call->caller, call->op) != KV_OK)
            return true;
    return false;
}

void check_refused(struct etcd_checks *checks, const struct check_call *call, bool is_denied)
{
    const char *request = request_of(checks, call), *result = "another answer";
    struct open_write *write = find_write(checks, request);

    if (is_denied && !may_be_denied(&checks->model, call))
        etcd_checks_fail(checks, "rights",
                         "node %u denies \"%s\" to %s; expected that it has the right", call->node,
                         request, model_user_name(call->caller.user));
    if (!model_op_writes(call->op) || take_step(checks, call, request, NULL, &result))
        return;
    if (write != NULL)
        close_write(checks, write);
    else
        etcd_checks_fail(checks, "txns",
                         "node %u refuses \"%s\"; expected \"%s\", as the log has it", call->node,
                         request, result);
}
