/* SPDX-License-Identifier: MIT */
/* model_store.c -- implements the model of etcd's store; see model_store.h. */
#include "model_store.h"

#define NESTED_TXNS_MAX 64u

/* The state of one evaluation of an op in the model. If a txn writes, its reads use the new
 * revision that its writes get, so that they see those writes. */
struct evaluation {
    struct model *model;
    /* The op runs on the state after this many commands, which is model->steps[step]. */
    size_t step;
    int64_t revision, compacted; /* the store's revision and compacted revision before the op */
    int64_t visible;             /* the revision at which the op reads and writes */
    bool branches[NESTED_TXNS_MAX];
    size_t branch_count, branches_taken;
    enum kv_error put_error, range_error;
};

void model_init(struct model *model)
{
    static const struct model_rights no_rights = {.revision = 1};

    *model = (struct model){.steps = model_grow(NULL, 0, sizeof(*model->steps)),
                            .changes = model_grow(NULL, 0, sizeof(*model->changes)),
                            .change_count = 1};
    model->steps[0] = (struct model_step){.revision = 1, .compacted = -1, .rights = &no_rights};
    model->changes[0] = (struct model_change){.pair.key = ""};
}

void model_release(struct model *model)
{
    model_heap_release(&model->heap);
    byte_buffer_release(&model->text);
    free(model->steps);
    free(model->changes);
    free(model->keys);
    free(model->leases);
    free(model->alarms);
}

/* ---- the past ---- */

size_t model_step_at(const struct model *model, uint64_t slot)
{
    size_t step = model->step;

    while (model->steps[step].slot > slot)
        step--;
    return step;
}

static const char *key_name(const struct model *model, size_t key)
{
    return model->changes[model->keys[key]].pair.key;
}

/* Returns the index of the first key that does not sort before `name`. */
static size_t key_place(const struct model *model, const char *name)
{
    size_t key = 0;

    while (key < model->key_count && strcmp(key_name(model, key), name) < 0)
        key++;
    return key;
}

static bool key_is_in(const struct model *model, size_t key, const char *first, const char *end)
{
    return key < model->key_count && model_range_has(first, end, key_name(model, key));
}

const struct model_pair *model_pair_at(const struct model *model, size_t key, int64_t revision)
{
    const struct model_change *change = &model->changes[model->keys[key]];

    while (change->pair.mod > revision)
        change = &model->changes[change->before];
    return change->pair.version > 0 ? &change->pair : NULL;
}

const struct model_pair *model_find(const struct model *model, const char *name, int64_t revision)
{
    size_t key = key_place(model, name);

    return key_is_in(model, key, name, "") ? model_pair_at(model, key, revision) : NULL;
}

struct model_lease *model_lease_at(const struct model *model, int64_t id, size_t step)
{
    for (size_t i = model->lease_count; i-- > 0;) {
        struct model_lease *lease = &model->leases[i];

        if (lease->id == id && lease->first_step <= step)
            return lease->end_step == 0 || step < lease->end_step ? lease : NULL;
    }
    return NULL;
}

size_t model_first_change(const struct model *model, int64_t revision)
{
    size_t at = model->change_count;

    while (at > 1 && model->changes[at - 1].pair.mod >= revision)
        at--;
    return at;
}

/* ---- rights ---- */

enum kv_error model_judge_lease(const struct model *model, size_t step, struct model_caller caller,
                                enum auth_access access, int64_t id)
{
    const struct model_step *state = &model->steps[step];
    enum kv_error error = model_rights_on_user(state->rights, caller);

    for (size_t key = 0; key < model->key_count && error == KV_OK && id != 0; key++) {
        const struct model_pair *pair = model_pair_at(model, key, state->revision);

        if (pair != NULL && pair->lease == id)
            error = model_rights_on_keys(state->rights, caller, access, pair->key, "");
    }
    return error;
}

static enum kv_error judge_txn(const struct model *model, size_t step, struct model_caller caller,
                               const struct model_op *op)
{
    const struct model_rights *rights = model->steps[step].rights;
    enum kv_error error = model_rights_on_user(rights, caller);

    for (size_t i = 0; i < op->compare_count && error == KV_OK; i++)
        error = model_rights_on_keys(rights, caller, AUTH_READ, op->compares[i].key,
                                     op->compares[i].end);
    for (size_t i = 0; i < op->success_count + op->failure_count && error == KV_OK; i++)
        error = model_judge(model, step, caller, &op->ops[i]);
    return error;
}

enum kv_error model_judge(const struct model *model, size_t step, struct model_caller caller,
                          const struct model_op *op)
{
    const struct model_rights *rights = model->steps[step].rights;
    enum auth_access access = op->prev_kv ? AUTH_READ_WRITE : AUTH_WRITE;
    enum kv_error error;

    if (!rights->is_enabled)
        return KV_OK;
    if (op->kind == COMMAND_TXN)
        return judge_txn(model, step, caller, op);
    if (op->kind == COMMAND_RANGE)
        return model_rights_on_keys(rights, caller, AUTH_READ, op->key, op->end);
    if (op->kind == COMMAND_PUT || op->kind == COMMAND_DELETE_RANGE) {
        error = model_rights_on_keys(rights, caller, access, op->key, op->end);
        return error != KV_OK ? error
                              : model_judge_lease(model, step, caller, AUTH_WRITE, op->lease);
    }
    if (op->kind == COMMAND_LEASE_REVOKE)
        return model_judge_lease(model, step, caller, AUTH_WRITE, op->lease);
    if (op->kind == COMMAND_LEASE_GRANT || op->action == AUTH_LOGIN)
        return model_rights_on_user(rights, caller);
    if (op->kind == COMMAND_COMPACT || op->kind == COMMAND_AUTH)
        return model_rights_on_root(rights, caller);
    return KV_OK;
}

/* ---- checks, all on the state before the op ---- */

static bool pair_holds(const struct model_pair *pair, const struct model_compare *compare)
{
    const int64_t numbers[] = {pair->version, pair->create, pair->mod, 0, pair->lease};
    int order = (numbers[compare->target] > compare->number) -
                (numbers[compare->target] < compare->number);

    if (compare->target == COMPARE_VALUE) {
        if (pair->version == 0)
            return false;
        order = strcmp((const char *)pair->value.data, (const char *)compare->value.data);
    }
    return (const bool[]){order == 0, order > 0, order < 0, order != 0}[compare->result];
}

static bool compare_holds(const struct evaluation *run, const struct model_compare *compare)
{
    const struct model *model = run->model;
    bool holds = true, has_pair = false;

    for (size_t key = key_place(model, compare->key);
         key_is_in(model, key, compare->key, compare->end); key++) {
        const struct model_pair *pair = model_pair_at(model, key, run->revision);

        has_pair = has_pair || pair != NULL;
        holds = holds && (pair == NULL || pair_holds(pair, compare));
    }
    return has_pair ? holds : pair_holds(&(struct model_pair){.key = ""}, compare);
}

static enum kv_error check_model_put(const struct evaluation *run, const struct model_op *op,
                                     bool is_in_txn)
{
    bool lacks_lease = op->lease != 0 && model_lease_at(run->model, op->lease, run->step) == NULL;

    if ((op->ignore_value || op->ignore_lease) && (is_in_txn || !lacks_lease) &&
        model_find(run->model, op->key, run->revision) == NULL)
        return KV_KEY_NOT_FOUND;
    return lacks_lease ? KV_LEASE_NOT_FOUND : KV_OK;
}

static void check_op(struct evaluation *run, const struct model_op *op, bool is_in_txn)
{
    bool holds = true;

    if (op->kind == COMMAND_PUT && run->put_error == KV_OK)
        run->put_error = check_model_put(run, op, is_in_txn);
    if (op->kind == COMMAND_RANGE && run->range_error == KV_OK && op->number > 0)
        run->range_error = op->number > run->revision    ? KV_FUTURE_REVISION
                           : op->number < run->compacted ? KV_COMPACTED
                                                         : KV_OK;
    if (op->kind != COMMAND_TXN)
        return;
    for (size_t i = 0; i < op->compare_count; i++)
        holds = holds && compare_holds(run, &op->compares[i]);
    assert(run->branch_count < NESTED_TXNS_MAX);
    run->branches[run->branch_count++] = holds;
    for (size_t i = 0; i < (holds ? op->success_count : op->failure_count); i++)
        check_op(run, &op->ops[holds ? i : op->success_count + i], true);
}

/* ---- keys ---- */

static void add_change(struct model *model, struct model_pair pair)
{
    size_t key = key_place(model, pair.key);

    if (!key_is_in(model, key, pair.key, "")) {
        model->keys = model_grow(model->keys, model->key_count, sizeof(*model->keys));
        memmove(model->keys + key + 1, model->keys + key,
                (model->key_count++ - key) * sizeof(*model->keys));
        model->keys[key] = 0;
    }
    model->changes = model_grow(model->changes, model->change_count, sizeof(*model->changes));
    model->changes[model->change_count] = (struct model_change){pair, model->step + 1,
                                                                model->keys[key]};
    model->keys[key] = model->change_count++;
}

static void perform_put(struct evaluation *run, const struct model_op *op)
{
    const struct model_pair *found = model_find(run->model, op->key, run->visible);
    struct model_pair pair = found != NULL ? *found : (struct model_pair){.create = run->visible};

    text_add(&run->model->text, "put");
    if (found != NULL && op->prev_kv)
        text_add_pair(&run->model->text, found);
    add_change(run->model, (struct model_pair){op->key, op->ignore_value ? pair.value : op->value,
                                               pair.create, run->visible, pair.version + 1,
                                               op->ignore_lease ? pair.lease : op->lease});
}

static void perform_delete(struct evaluation *run, const struct model_op *op)
{
    struct model *model = run->model;
    int64_t count = 0;

    text_add(&model->text, "delete");
    for (size_t key = key_place(model, op->key); key_is_in(model, key, op->key, op->end); key++) {
        const struct model_pair *pair = model_pair_at(model, key, run->visible);

        if (pair == NULL)
            continue;
        if (op->prev_kv)
            text_add_pair(&model->text, pair);
        add_change(model, (struct model_pair){.key = pair->key, .mod = run->visible});
        count++;
    }
    text_add_number(&model->text, " count ", count);
}

/* Returns true if the op's sort order puts the pair with the later key first. */
static bool comes_first(const struct model_op *op, const struct model_pair *later,
                        const struct model_pair *earlier)
{
    return op->order == MODEL_BY_KEY_DOWN ||
           (op->order == MODEL_BY_MOD && later->mod < earlier->mod) ||
           (op->order == MODEL_BY_VALUE &&
            strcmp((const char *)later->value.data, (const char *)earlier->value.data) < 0) ||
           (op->order == MODEL_BY_CREATE_DOWN && later->create > earlier->create);
}

static void perform_range(struct evaluation *run, const struct model_op *op)
{
    struct model *model = run->model;
    struct model_pair *pairs = malloc((model->key_count + 1) * sizeof(*pairs));
    int64_t count = 0, found = 0;

    assert(pairs != NULL);
    for (size_t key = key_place(model, op->key); key_is_in(model, key, op->key, op->end); key++) {
        const struct model_pair *pair = model_pair_at(model, key,
                                                      op->number > 0 ? op->number : run->visible);
        int64_t at = found;

        count += pair != NULL;
        if (pair == NULL || pair->mod < op->min_mod || op->count_only)
            continue;
        for (found++; at > 0 && comes_first(op, pair, &pairs[at - 1]); at--)
            pairs[at] = pairs[at - 1];
        pairs[at] = *pair;
        pairs[at].value.size = op->keys_only ? 0 : pair->value.size;
    }
    text_add(&model->text, "range");
    for (int64_t i = 0; i < found && (op->limit == 0 || i < op->limit); i++)
        text_add_pair(&model->text, &pairs[i]);
    text_add_number(&model->text, op->limit != 0 && found > op->limit ? " more, count " : " count ",
                    count);
    free(pairs);
}

static void perform(struct evaluation *run, const struct model_op *op)
{
    bool holds;

    if (op->kind == COMMAND_PUT)
        perform_put(run, op);
    if (op->kind == COMMAND_DELETE_RANGE)
        perform_delete(run, op);
    if (op->kind == COMMAND_RANGE)
        perform_range(run, op);
    if (op->kind != COMMAND_TXN)
        return;
    holds = run->branches[run->branches_taken++];
    text_add(&run->model->text, holds ? "then (" : "else (");
    for (size_t i = 0; i < (holds ? op->success_count : op->failure_count); i++) {
        perform(run, &op->ops[holds ? i : op->success_count + i]);
        text_add(&run->model->text, ";");
    }
    text_add(&run->model->text, ")");
}

static enum kv_error evaluate(struct model *model, size_t step, const struct model_op *op,
                              bool writes)
{
    const struct model_step *state = &model->steps[step];
    struct evaluation run = {.model = model,
                             .step = step,
                             .revision = state->revision,
                             .compacted = state->compacted,
                             .visible = state->revision + writes};

    check_op(&run, op, false);
    if (run.put_error != KV_OK || run.range_error != KV_OK)
        return run.put_error != KV_OK ? run.put_error : run.range_error;
    perform(&run, op);
    return KV_OK;
}

static const char *take_result(struct model *model, enum kv_error error, int64_t revision)
{
    if (error != KV_OK)
        text_add_error(&model->text, error);
    else
        text_add_number(&model->text, " @", revision);
    return text_take(&model->text);
}

const char *model_read(struct model *model, size_t step, const struct model_op *op)
{
    assert(!model_op_writes(op));
    return take_result(model, evaluate(model, step, op, false), model->steps[step].revision);
}

/* ---- leases ---- */

static enum kv_error grant_lease(struct model *model, const struct model_op *op)
{
    if (model_lease_at(model, op->lease, model->step) != NULL)
        return KV_LEASE_EXISTS;
    model->leases = model_grow(model->leases, model->lease_count, sizeof(*model->leases));
    model->leases[model->lease_count++] = (struct model_lease){.id = op->lease,
                                                               .granted = op->number,
                                                               .stamp = ++model->stamp,
                                                               .first_step = model->step + 1,
                                                               .renewed_step = model->step + 1};
    text_add_number(&model->text, "lease ", op->lease);
    text_add_number(&model->text, " for ", op->number);
    return KV_OK;
}

/* Returns true if an expiry or a lease checkpoint has no effect, because it is out of date. Its
 * stamp shows which renewals its proposer knew of (command.h). It is out of date if the lease
 * was renewed since, or a new leader has begun. */
static bool is_void(const struct model *model, const struct model_lease *lease, uint64_t stamp)
{
    return stamp < lease->stamp || stamp < model->begun_stamp;
}

static enum kv_error end_lease(struct model *model, int64_t id, uint64_t stamp)
{
    struct model_lease *lease = model_lease_at(model, id, model->step);
    int64_t revision = model_now(model)->revision;

    if (lease == NULL)
        return KV_LEASE_NOT_FOUND;
    if (is_void(model, lease, stamp))
        return KV_OK;
    lease->end_step = model->step + 1;
    lease->is_expired = stamp != UINT64_MAX;
    for (size_t key = 0; key < model->key_count; key++) {
        const struct model_pair *pair = model_pair_at(model, key, revision);

        if (pair != NULL && pair->lease == id)
            add_change(model, (struct model_pair){.key = pair->key, .mod = revision + 1});
    }
    return KV_OK;
}

static void renew_leases(struct model *model, const struct command_ids *ids)
{
    struct reader reader;

    reader_init(&reader, ids->items.data, ids->items.size);
    for (size_t i = 0; i < ids->id_count; i++) {
        struct model_lease *lease = model_lease_at(model, command_read_id(&reader), model->step);

        if (lease == NULL)
            continue;
        lease->stamp = ++model->stamp;
        lease->remaining = 0;
        lease->renewed_step = model->step + 1;
    }
}

static void note_questions(struct model *model, const struct command_ids *ids)
{
    struct reader reader;

    reader_init(&reader, ids->items.data, ids->items.size);
    for (size_t i = 0; i < ids->id_count; i++) {
        struct model_lease *lease = model_lease_at(model, command_read_id(&reader), model->step);

        if (lease != NULL && !model_is_questioned(model, lease))
            lease->question_step = model->step + 1;
    }
}

static void note_remaining(struct model *model, const struct command_checkpoint *checkpoint)
{
    struct reader reader;

    reader_init(&reader, checkpoint->items.data, checkpoint->items.size);
    for (size_t i = 0; i < checkpoint->lease_count; i++) {
        struct command_lease_grant left = command_read_lease(&reader);
        struct model_lease *lease = model_lease_at(model, left.id, model->step);

        if (lease == NULL || is_void(model, lease, checkpoint->stamp))
            continue;
        lease->remaining = (int64_t)left.seconds;
        lease->checkpoint_step = model->step + 1;
    }
}

/* ---- alarms ---- */

static void set_alarm(struct model *model, const struct command_alarm *alarm)
{
    size_t kept = 0;
    bool is_raised = false;

    for (size_t i = 0; i < model->alarm_count; i++) {
        bool is_same = model->alarms[i].member == alarm->member &&
                       model->alarms[i].type == alarm->type;

        is_raised = is_raised || is_same;
        if (!is_same || alarm->activate)
            model->alarms[kept++] = model->alarms[i];
    }
    model->alarm_count = kept;
    if (is_raised || !alarm->activate)
        return;
    model->alarms = model_grow(model->alarms, kept, sizeof(*model->alarms));
    model->alarms[model->alarm_count++] = (struct kv_alarm){alarm->member, alarm->type};
}

static bool takes_room(const struct model_op *op)
{
    for (size_t i = 0; i < op->success_count + op->failure_count; i++)
        if (takes_room(&op->ops[i]))
            return true;
    return op->kind == COMMAND_PUT || op->kind == COMMAND_LEASE_GRANT;
}

static enum kv_error judge_alarms(const struct model *model, const struct model_op *op)
{
    bool is_about_data = op->kind <= COMMAND_LEASE_CHECKPOINT || op->kind == COMMAND_LEASE_EXPIRE;

    for (size_t i = 0; i < model->alarm_count && is_about_data; i++)
        if (model->alarms[i].type == ALARM_CORRUPT)
            return KV_CORRUPT;
    return model->alarm_count > 0 && takes_room(op) ? KV_NO_SPACE : KV_OK;
}

/* ---- steps ---- */

static enum kv_error compact(struct model_step *step)
{
    if (step->op->number <= step->compacted)
        return KV_COMPACTED;
    if (step->op->number > step->revision)
        return KV_FUTURE_REVISION;
    step->compacted = step->op->number;
    return KV_OK;
}

static enum kv_error change_rights(struct model *model, struct model_step *step)
{
    struct model_rights *rights = model_new(&model->heap, sizeof(*rights));

    *rights = *step->rights;
    step->rights = rights;
    return model_rights_change(rights, step->op);
}

static enum kv_error perform_step(struct model *model, struct model_step *step,
                                  const struct command *command)
{
    switch (command->op) {
    case COMMAND_PUT:
    case COMMAND_DELETE_RANGE:
    case COMMAND_RANGE:
    case COMMAND_TXN:
        return evaluate(model, model->step, step->op, true);
    case COMMAND_COMPACT:
        return compact(step);
    case COMMAND_AUTH:
        return change_rights(model, step);
    case COMMAND_LEASE_GRANT:
        return grant_lease(model, step->op);
    case COMMAND_LEASE_REVOKE:
        return end_lease(model, step->op->lease, UINT64_MAX);
    case COMMAND_LEASE_EXPIRE:
        step->stamp = command->u.lease_expire.stamp;
        return end_lease(model, step->op->lease, step->stamp);
    case COMMAND_LEASE_RENEWALS:
        renew_leases(model, &command->u.lease_ids);
        break;
    case COMMAND_LEASE_CHECKPOINT:
        step->stamp = command->u.checkpoint.stamp;
        note_remaining(model, &command->u.checkpoint);
        break;
    /* Only a new leader proposes this command, which counts as a renewal of all leases. The new
     * begun_stamp makes all expiries and lease checkpoints with an older stamp void; see
     * is_void(). */
    case COMMAND_LEASE_RENEW:
        model->begun_stamp = ++model->stamp;
        model->begun_step = model->step + 1;
        break;
    case COMMAND_LEASE_QUESTION:
        note_questions(model, &command->u.lease_ids);
        break;
    case COMMAND_ALARM:
        set_alarm(model, &command->u.alarm);
        break;
    case COMMAND_LEAP:
        step->revision = (int64_t)(command->u.leap & ~KV_LEAP_TO_CLOCK) +
                         ((command->u.leap & KV_LEAP_TO_CLOCK) != 0 ? 0 : step->revision);
        step->compacted = step->revision;
        break;
    case COMMAND_MEMBER:
    case COMMAND_EXTENSION:
        break;
    }
    return KV_OK;
}

bool model_apply(struct model *model, uint64_t slot, uint64_t now_ns, const uint8_t *data,
                 size_t size)
{
    struct model_op *op = model_new(&model->heap, sizeof(*op));
    struct model_step step = *model_now(model);
    size_t changes_before = model->change_count;
    struct command command;
    const char *text;

    if (!command_decode(data, size, &command))
        return false;
    model_op_of_command(&model->heap, &command, op);
    step.slot = slot;
    step.at_ns = now_ns;
    step.op = op;
    step.is_answered = false;
    step.stamp = 0;
    step.caller = model_caller_of_command(&command);
    step.error = judge_alarms(model, op);
    if (step.error == KV_OK)
        step.error = model_judge(model, model->step, step.caller, op);
    if (step.error == KV_OK)
        step.error = perform_step(model, &step, &command);
    step.revision += model->change_count > changes_before;
    text = take_result(model, step.error, step.revision);
    step.result = model_string(&model->heap, text, strlen(text));
    text_add_op(&model->text, op);
    text = text_take(&model->text);
    step.request = model_string(&model->heap, text, strlen(text));
    model->steps = model_grow(model->steps, ++model->step, sizeof(step));
    model->steps[model->step] = step;
    return true;
}
