/* SPDX-License-Identifier: MIT */
/* client_keys.c -- the simulated clients that read and change keys, and the administrator; see
 * etcd_client.h. */
#include "etcd_client.h"

#include "arithmetic.h"

/* A random txn has at most this many ops, including the ops of nested txns. */
#define TXN_OPS_MAX 8u
#define FEW_KEYS 10u
#define BULK_OPS_MAX 48u
/* A put with a short value takes at most this many bytes of a txn's command. */
#define BULK_OP_BYTES 100u
/* A single put takes at most this many bytes, without its value. */
#define PUT_BYTES 200u

/* ---- writers ---- */

/* Divides the keys of a random txn into one range for puts and another for deletions, because a
 * txn may change a key only once. */
struct txn_plan {
    uint64_t next_put, puts_end, deletes_first, deletes_end;
    unsigned ops_left;
    bool writes;
};

static void draw_put(struct etcd_client *client, uint64_t key, struct model_op *op)
{
    op->kind = COMMAND_PUT;
    op->key = client_key(client, key);
    op->prev_kv = client_one_in(client, 3);
    op->ignore_value = client_one_in(client, 24);
    op->ignore_lease = client_one_in(client, 12);
    if (!op->ignore_value)
        op->value = client_draw_value(client);
    if (!op->ignore_lease && client->clients->options->sessions > 0 && client_one_in(client, 8))
        op->lease = client_draw_lease(client);
}

static void draw_read(struct etcd_client *client, struct model_op *op)
{
    op->kind = COMMAND_RANGE;
    client_draw_range(client, &op->key, &op->end);
    op->number = client_one_in(client, 3) ? client_draw_revision(client) : 0;
    op->limit = client_one_in(client, 4) ? (int64_t)random_between(&client->prng, 1, 3) : 0;
    op->keys_only = client_one_in(client, 8);
    op->count_only = !op->keys_only && client_one_in(client, 10);
}

/* Draws a compare. The operand is near the key's present state, so that both branches are taken. */
static struct model_compare draw_compare(struct etcd_client *client)
{
    static const struct model_pair missing = {.key = "", .value.data = (const uint8_t *)""};
    const struct model *model = client_model(client);
    struct model_compare compare = {.target = (enum compare_target)prng_below(&client->prng, 5)};
    const struct model_pair *pair;

    client_draw_range(client, &compare.key, &compare.end);
    compare.end = client_one_in(client, 3) ? compare.end : "";
    compare.result = client_one_in(client, 2) ? COMPARE_EQUAL
                                              : (enum compare_result)prng_below(&client->prng, 4);
    pair = model_find(model, compare.key, model_now(model)->revision);
    pair = pair != NULL ? pair : &missing;
    if (compare.target == COMPARE_VALUE)
        compare.value = pair->value;
    else
        compare.number = (const int64_t[]){pair->version, pair->create, pair->mod, 0,
                                           pair->lease}[compare.target] ^
                         client_one_in(client, 4);
    return compare;
}

static void draw_txn(struct etcd_client *client, struct txn_plan *plan, struct model_op *op);

static void draw_inner_op(struct etcd_client *client, struct txn_plan *plan, struct model_op *op)
{
    uint64_t choice = prng_below(&client->prng, 8), first;

    *op = (struct model_op){.key = "", .end = ""};
    if (choice == 0 && plan->ops_left > 0) {
        draw_txn(client, plan, op);
    } else if (choice < 3 || !plan->writes) {
        draw_read(client, op);
    } else if (choice > 4 && plan->next_put < plan->puts_end) {
        draw_put(client, plan->next_put++, op);
    } else {
        first = random_between(&client->prng, plan->deletes_first, plan->deletes_end - 1);
        op->kind = COMMAND_DELETE_RANGE;
        op->key = client_key(client, client_one_in(client, 2) ? plan->deletes_first : first);
        op->end = client_one_in(client, 3) ? "" : client_key(client, plan->deletes_end);
        op->prev_kv = client_one_in(client, 2);
    }
}

static size_t draw_count(struct etcd_client *client, struct txn_plan *plan, unsigned most)
{
    unsigned count = (unsigned)random_between(&client->prng, 0, most);

    count = count < plan->ops_left ? count : plan->ops_left;
    plan->ops_left -= count;
    return count;
}

static void draw_txn(struct etcd_client *client, struct txn_plan *plan, struct model_op *op)
{
    struct model_heap *heap = &client_model(client)->heap;

    op->kind = COMMAND_TXN;
    op->compare_count = (size_t)random_magnitude(&client->prng, 0, 2);
    op->success_count = draw_count(client, plan, 4);
    op->failure_count = op->compare_count > 0 ? draw_count(client, plan, 2) : 0;
    op->compares = model_new(heap, op->compare_count * sizeof(*op->compares));
    op->ops = model_new(heap, (op->success_count + op->failure_count) * sizeof(*op->ops));
    for (size_t i = 0; i < op->compare_count; i++)
        op->compares[i] = draw_compare(client);
    for (size_t i = 0; i < op->success_count + op->failure_count; i++)
        draw_inner_op(client, plan, &op->ops[i]);
}

static void draw_whole_txn(struct etcd_client *client, bool writes, struct model_op *op)
{
    uint64_t keys = client->clients->options->keys,
             border = random_between(&client->prng, 1, keys - 1);
    struct txn_plan plan = client_one_in(client, 2)
                               ? (struct txn_plan){0, border, border, keys, TXN_OPS_MAX, writes}
                               : (struct txn_plan){border, keys, 0, border, TXN_OPS_MAX, writes};

    draw_txn(client, &plan, op);
}

/* Draws a txn that puts many keys. Its revision has many changes, and a later deletion of a range
 * finds many keys. So members need several slices of work (turns of their loop) for each. */
static void draw_fill(struct etcd_client *client, struct model_op *op)
{
    uint64_t keys = client->clients->options->keys, first = prng_below(&client->prng, keys);

    op->kind = COMMAND_TXN;
    op->success_count = keys < TXN_OPS_MAX ? (size_t)keys : TXN_OPS_MAX;
    op->ops = model_new(&client_model(client)->heap, op->success_count * sizeof(*op->ops));
    for (size_t i = 0; i < op->success_count; i++)
        op->ops[i] = (struct model_op){.kind = COMMAND_PUT,
                                       .key = client_key(client, (first + i) % keys),
                                       .end = "",
                                       .value = client_draw_value(client)};
}

/* Draws a txn with many short puts. With draw_fill() alone, filling a store with many keys would
 * take too long. The keys have a random stride, so that the leaves of the store's index split at
 * varying places. */
static void draw_bulk(struct etcd_client *client, struct model_op *op)
{
    const struct sim_options *options = client->clients->options;
    uint64_t stride = random_magnitude(&client->prng, 1, 4),
             first = prng_below(&client->prng, options->keys);
    uint64_t most = min_u64(min_u64(options->keys / stride, BULK_OPS_MAX),
                            options->value_bytes / BULK_OP_BYTES);

    op->kind = COMMAND_TXN;
    op->success_count = (size_t)random_between(&client->prng, most / 2, most);
    op->ops = model_new(&client_model(client)->heap, op->success_count * sizeof(*op->ops));
    for (size_t i = 0; i < op->success_count; i++)
        op->ops[i] = (struct model_op){
            .kind = COMMAND_PUT,
            .key = client_key(client, (first + i * stride) % options->keys),
            .end = "",
            .value = client_make_value(client, i % 16)};
}

/* Draws a single put. It may have an empty value, or one that nearly fills a command. */
static void draw_single_put(struct etcd_client *client, struct model_op *op)
{
    const struct sim_options *options = client->clients->options;

    draw_put(client, prng_below(&client->prng, options->keys), op);
    if (op->ignore_value || options->odd_values == 0 ||
        !prng_chance(&client->prng, (uint32_t)options->odd_values))
        return;
    if (client_one_in(client, 4))
        op->value = (struct kv_bytes){(const uint8_t *)"", 0};
    else
        op->value = client_make_value(
            client, (size_t)random_between(&client->prng, 0, options->value_bytes - PUT_BYTES));
}

/* Draws a txn that deletes all keys but the last, and puts the last key. This tests how watches get
 * a large revision in slices, without needing many keys.
 *
 * kv_next_large() takes a revision for large if two slabs begin with it. Here a deletion that runs
 * in slices gets a slab of its own, and the put begins the second one. */
static void draw_sweep(struct etcd_client *client, struct model_op *op)
{
    const char *last = client_key(client, client->clients->options->keys - 1);

    op->kind = COMMAND_TXN;
    op->success_count = 2;
    op->ops = model_new(&client_model(client)->heap, 2 * sizeof(*op->ops));
    op->ops[0] = (struct model_op){
        .kind = COMMAND_DELETE_RANGE, .key = client_key(client, 0), .end = last};
    op->ops[1] = (struct model_op){
        .kind = COMMAND_PUT, .key = last, .end = "", .value = client_draw_value(client)};
}

static uint64_t writer_act(struct etcd_client *client)
{
    const struct sim_options *options = client->clients->options;
    bool reads = prng_chance(&client->prng, (uint32_t)options->reads);
    uint64_t choice = prng_below(&client->prng, 14);
    struct model_op *op;

    if (client_member(client) == NULL)
        return options->heartbeat;
    op = client_new_op(client, COMMAND_DELETE_RANGE);
    if (choice < 4) {
        draw_whole_txn(client, !reads, op);
    } else if (reads) {
        draw_read(client, op);
        op->order = choice < 6 ? (enum model_order)prng_below(&client->prng, 4) : MODEL_BY_KEY;
        op->min_mod = choice == 6 ? client_draw_revision(client) : 0;
    } else if (choice < 6) {
        client_draw_range(client, &op->key, &op->end);
        op->prev_kv = client_one_in(client, 2);
    } else if (options->keys > FEW_KEYS && (choice == 7 || choice == 8)) {
        draw_bulk(client, op);
    } else if (choice < 8) {
        draw_fill(client, op);
    } else if (choice < 10) {
        draw_sweep(client, op);
    } else {
        draw_single_put(client, op);
    }
    client_perform(client, op, reads && client_one_in(client, 5));
    return options->think;
}

const struct etcd_role etcd_writer = {.size = sizeof(struct etcd_client), .act = writer_act};

/* ---- the administrator ---- */

struct administrator {
    struct etcd_client client;
    /* When the next compaction, the next change of users, and the next move of the leader are
     * due. */
    uint64_t compact_ns, users_ns, move_ns;
    bool has_set_up, compacts_ahead;
};

enum { PERMISSION_ALL = 0, PERMISSION_LOWER, PERMISSION_UPPER, PERMISSION_COUNT = 6 };

/* Returns the test permission with this number. PERMISSION_LOWER and PERMISSION_UPPER together
 * cover all keys. */
static struct model_permission permission_of(struct etcd_client *client, uint64_t number)
{
    uint64_t keys = client->clients->options->keys, border = keys > FEW_KEYS ? keys / 2 : 2;
    const struct model_permission permissions[PERMISSION_COUNT] = {
        {"a", MODEL_NO_END, AUTH_READ_WRITE},
        {"a", client_key(client, border), AUTH_READ_WRITE},
        {client_key(client, border), MODEL_NO_END, AUTH_READ_WRITE},
        {client_key(client, 0), client_key(client, 2 * border), AUTH_READ_WRITE},
        {"a", "b", AUTH_READ_WRITE},
        {client_key(client, 1), "", AUTH_READ_WRITE}};

    return permissions[number];
}

static bool role_has(const struct model_role *role, struct model_permission permission)
{
    for (size_t i = 0; i < role->count; i++)
        if (strcmp(role->permissions[i].key, permission.key) == 0 &&
            strcmp(role->permissions[i].end, permission.end) == 0)
            return true;
    return false;
}

static bool set_action(struct model_op *op, enum auth_action action, unsigned user, unsigned role)
{
    op->action = action;
    op->user = user;
    op->role = role;
    return true;
}

static bool set_permission(struct model_op *op, enum auth_action action, unsigned role,
                           struct model_permission permission)
{
    op->key = permission.key;
    op->end = permission.end;
    op->access = action == AUTH_ROLE_GRANT ? permission.access : 0;
    return set_action(op, action, 0, role);
}

/* Draws the next command that sets up users and roles. The goal is that each user has the role with
 * its own number, and each role has some permission. With the option `narrow`, a role has both
 * PERMISSION_LOWER and PERMISSION_UPPER. Returns false if nothing is missing. */
static bool draw_repair(struct etcd_client *client, const struct model_rights *rights,
                        struct model_op *op)
{
    for (unsigned name = 0; name < MODEL_NAMES; name++) {
        if (!rights->users[name].exists)
            return set_action(op, AUTH_USER_ADD, name, 0);
        if (name != MODEL_ROOT && !rights->roles[name].exists)
            return set_action(op, AUTH_ROLE_ADD, 0, name);
        if ((rights->users[name].roles >> name & 1) == 0)
            return set_action(op, AUTH_USER_GRANT_ROLE, name, name);
        for (unsigned part = PERMISSION_LOWER; part <= PERMISSION_UPPER && name != MODEL_ROOT &&
                                               client->clients->options->narrow != 0;
             part++)
            if (!role_has(&rights->roles[name], permission_of(client, part)))
                return set_permission(op, AUTH_ROLE_GRANT, name, permission_of(client, part));
        if (name != MODEL_ROOT && rights->roles[name].count == 0)
            return set_permission(op, AUTH_ROLE_GRANT, name,
                                  permission_of(client, client_one_in(client, 2)
                                                            ? PERMISSION_LOWER + name % 2
                                                            : PERMISSION_ALL));
    }
    return !rights->is_enabled && set_action(op, AUTH_ENABLE, 0, 0);
}

static void draw_revocation(struct etcd_client *client, const struct model_rights *rights,
                            struct model_op *op)
{
    unsigned name = (unsigned)random_between(&client->prng, 1, MODEL_NAMES - 1);
    unsigned other = (unsigned)prng_below(&client->prng, MODEL_NAMES);
    const struct model_role *role = &rights->roles[name];
    struct model_permission permission = permission_of(client,
                                                       prng_below(&client->prng, PERMISSION_COUNT));
    uint64_t choice = prng_below(&client->prng, 16);

    if (role->count > 0 && choice < 6)
        permission = role->permissions[prng_below(&client->prng, role->count)];
    permission.access = (enum auth_access)random_between(&client->prng, AUTH_READ, AUTH_READ_WRITE);
    if (choice < 9)
        set_permission(op, choice < 4 ? AUTH_ROLE_REVOKE : AUTH_ROLE_GRANT, name, permission);
    else if (choice < 11)
        set_action(op, AUTH_USER_REVOKE_ROLE, name, choice == 9 ? name : other);
    else if (choice == 11)
        set_action(op, AUTH_USER_GRANT_ROLE, name, other);
    else if (choice < 14)
        set_action(op, choice == 12 ? AUTH_USER_DELETE : AUTH_USER_SET_PASSWORD, name, 0);
    else
        set_action(op, choice == 14 ? AUTH_ROLE_DELETE : AUTH_DISABLE, 0, choice == 14 ? name : 0);
}

/* Sometimes draws a command that takes away the right to a part of the keys from the user of a
 * watching client. Some watches on that client's stream then stay permitted, and others do not.
 * Returns false if it draws nothing. */
static bool draw_narrowing(struct etcd_client *client, struct model_op *op)
{
    const struct etcd_clients *clients = client->clients;
    unsigned first;

    if (clients->options->narrow == 0 ||
        !prng_chance(&client->prng, (uint32_t)clients->options->narrow))
        return false;
    first = (unsigned)prng_below(&client->prng, clients->count);
    for (unsigned i = 0; i < clients->count; i++) {
        const struct etcd_client *other = clients->all[(first + i) % clients->count];

        if (other->role == &etcd_watcher && other->caller.user != MODEL_ROOT)
            return set_permission(
                op, AUTH_ROLE_REVOKE, other->caller.user,
                permission_of(client, PERMISSION_LOWER + prng_below(&client->prng, 2)));
    }
    return false;
}

static void change_users(struct administrator *administrator)
{
    struct etcd_client *client = &administrator->client;
    const struct model_rights *rights = model_now(client_model(client))->rights;
    struct model_op *op = client_new_op(client, COMMAND_AUTH);

    administrator->has_set_up = administrator->has_set_up || rights->is_enabled;
    if (((administrator->has_set_up && client_one_in(client, 4)) ||
         !draw_repair(client, rights, op)) &&
        !draw_narrowing(client, op))
        draw_revocation(client, rights, op);
    client_perform(client, op, false);
    if (administrator->has_set_up)
        etcd_clients_stir(
            client->clients,
            random_magnitude(&client->prng, 1000, 2 * client->clients->options->heartbeat));
}

/* Asks for a compaction. With is_ahead, it compacts up to a revision that pending writes have
 * yet to make. Members may then apply those writes and the compaction in one turn. */
static void compact_store(struct etcd_client *client, bool is_ahead)
{
    struct model_op *op = client_new_op(client, COMMAND_COMPACT);

    op->number = model_now(client_model(client))->revision;
    if (is_ahead)
        op->number += (int64_t)random_between(&client->prng, 1, 3);
    else if (client_one_in(client, 2))
        op->number = client_draw_revision(client);
    pb_number(&client->clients->out, 2, client_one_in(client, 3));
    client_perform(client, op, false);
}

static void plan_compaction(struct administrator *administrator)
{
    struct etcd_client *client = &administrator->client;

    administrator->compacts_ahead = client_one_in(client, 2);
    if (!administrator->compacts_ahead)
        compact_store(client, false);
    for (int i = 0; i < 3; i++)
        etcd_clients_stir(client->clients, SIM_MICROSECOND);
    if (administrator->compacts_ahead)
        client_rest(client, 2 * SIM_MICROSECOND);
}

static void move_leader(struct etcd_client *client)
{
    struct etcd_members *members = client->clients->members;
    unsigned leader = sim_cluster_top_leader(members->cluster);
    unsigned to = (unsigned)random_between(&client->prng, 1, members->cluster->node_count);

    if (leader == 0 || !etcd_member_serves(&members->all[leader]) ||
        !etcd_member_serves(&members->all[to]) || (client->clients->nodes >> leader & 1) == 0)
        return;
    client->node = leader;
    pb_number(&client->clients->out, 1, (int64_t)members->all[to].backend.base.member_id);
    client_invoke(client, "/etcdserverpb.Maintenance/MoveLeader", "move-leader");
}

static bool is_due(struct etcd_client *client, uint64_t *due_ns, uint64_t every_ns)
{
    if (every_ns == 0 || client_now(client) < *due_ns)
        return false;
    *due_ns = client_now(client) + random_between(&client->prng, 0, 2 * every_ns);
    return true;
}

static uint64_t administrator_act(struct etcd_client *client)
{
    struct administrator *administrator = (struct administrator *)client;
    const struct sim_options *options = client->clients->options;
    bool compacts_ahead = administrator->compacts_ahead;

    if (client_member(client) == NULL)
        return options->heartbeat;
    administrator->compacts_ahead = false;
    if (compacts_ahead)
        compact_store(client, true);
    else if (is_due(client, &administrator->users_ns,
                    administrator->has_set_up ? options->users : options->users != 0))
        change_users(administrator);
    else if (is_due(client, &administrator->compact_ns, options->compact))
        plan_compaction(administrator);
    else if (client_now(client) < options->seconds &&
             is_due(client, &administrator->move_ns, 2 * options->hand_over))
        move_leader(client);
    return client_pause(client, 2 * options->heartbeat);
}

/* Makes the administrator act again at once, as long as the users are not set up. That way, most
 * of a run has users. */
static void administrator_answered(struct etcd_client *client, const uint8_t *, size_t)
{
    if (client->clients->options->users != 0 && !((struct administrator *)client)->has_set_up)
        client_rest(client, SIM_MICROSECOND);
}

const struct etcd_role etcd_administrator = {.size = sizeof(struct administrator),
                                             .act = administrator_act,
                                             .answered = administrator_answered};
