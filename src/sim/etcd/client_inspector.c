/* SPDX-License-Identifier: MIT */
/* client_inspector.c -- a simulated client that asks members about themselves; see etcd_client.h.
 *
 * It asks the questions of an operator's tools while the faults go on. A table lists them. A member
 * may refuse any of them, but a steady cluster must answer. The checker "reports" compares an
 * answer with the model, if the model knows it.
 */
#include "etcd_client.h"

#include <inttypes.h>

#include "health.pb-c.h"
#include "insight.pb-c.h"
#include "members.pb-c.h"
#include "sim_feature.h"

struct known_hash {
    struct known_hash *next;
    int64_t revision, compacted;
    uint32_t hash;
};

struct inspector {
    struct etcd_client client;
    const struct question *asked;
    unsigned name; /* the user or role in the question */
    struct known_hash *hashes;
    uint64_t due_ns;
};

struct question {
    const char *path;
    const ProtobufCMessageDescriptor *answer;
    /* These two may be NULL. write() encodes the request. fits() returns true if the answer matches
     * the model after this step. */
    void (*write)(struct inspector *inspector, struct byte_buffer *out);
    bool (*fits)(struct inspector *inspector, const void *answer, size_t step);
    bool is_linearizable;
};

static const struct model_step *step_of(const struct inspector *inspector, size_t step)
{
    return &client_model(&inspector->client)->steps[step];
}

/* ---- the store ---- */

static bool status_fits(struct inspector *inspector, const void *answer, size_t step)
{
    const Etcdserverpb__StatusResponse *status = answer;

    return status->header->revision == step_of(inspector, step)->revision;
}

static void hash_write(struct inspector *inspector, struct byte_buffer *out)
{
    struct etcd_client *client = &inspector->client;

    pb_number(out, 1,
              inspector->hashes != NULL && client_one_in(client, 2) ? inspector->hashes->revision
                                                                    : client_draw_revision(client));
}

/* Checks a hash. All members must have the same one for the same revision and compaction. */
static bool hash_fits(struct inspector *inspector, const void *answer, size_t step)
{
    const Etcdserverpb__HashKVResponse *hash = answer;
    struct known_hash *known = inspector->hashes;

    if (hash->compact_revision != step_of(inspector, step)->compacted)
        return false;
    for (; known != NULL; known = known->next)
        if (known->revision == hash->hash_revision && known->compacted == hash->compact_revision)
            return known->hash == hash->hash;
    known = model_new(&client_model(&inspector->client)->heap, sizeof(*known));
    *known = (struct known_hash){inspector->hashes, hash->hash_revision, hash->compact_revision,
                                 hash->hash};
    inspector->hashes = known;
    return true;
}

static void usage_write(struct inspector *inspector, struct byte_buffer *out)
{
    pb_number(out, 3, (int64_t)prng_below(&inspector->client.prng, 17));
    pb_number(out, 4, (int64_t)random_magnitude(&inspector->client.prng, 0, 30));
}

/* Checks a report on the store's usage. The member reads its keys in slices, so their number is
 * checked only if none has changed during the call. */
static bool usage_fits(struct inspector *inspector, const void *answer, size_t step)
{
    const Decree__V1__UsageReport *report = answer;
    const struct model *model = client_model(&inspector->client);
    int64_t revision = step_of(inspector, step)->revision;
    uint64_t keys = 0, bytes = 0;

    for (size_t key = 0; key < model->key_count; key++) {
        const struct model_pair *pair = model_pair_at(model, key, revision);

        keys += pair != NULL;
        bytes += pair != NULL ? strlen(pair->key) + pair->value.size : 0;
    }
    return report->revision == (uint64_t)revision &&
           (step_of(inspector, inspector->client.call.own_step)->revision != revision ||
            (report->total != NULL && report->total->keys == keys &&
             report->total->live_bytes == bytes));
}

static bool alarms_fit(struct inspector *inspector, const void *answer, size_t step)
{
    const Etcdserverpb__AlarmResponse *alarms = answer;

    return alarms->header->revision == step_of(inspector, step)->revision && alarms->n_alarms == 0;
}

static bool diagnosis_fits(struct inspector *inspector, const void *answer, size_t step)
{
    const Decree__V1__Diagnosis *diagnosis = answer;

    return diagnosis->revision == (uint64_t)step_of(inspector, step)->revision &&
           diagnosis->quorum->running <= diagnosis->quorum->voters;
}

/* ---- users and roles ---- */

static bool auth_status_fits(struct inspector *inspector, const void *answer, size_t step)
{
    const Etcdserverpb__AuthStatusResponse *status = answer;
    const struct model_rights *rights = step_of(inspector, step)->rights;

    return (status->enabled != 0) == rights->is_enabled && status->authrevision == rights->revision;
}

/* Returns true if the list has exactly the names whose bits are in `set`. */
static bool names_are(char *const *names, size_t count, const char *(*name_of)(unsigned),
                      unsigned set)
{
    unsigned found = 0;

    for (size_t i = 0; i < count; i++)
        for (unsigned name = 0; name < MODEL_NAMES; name++)
            found |= (unsigned)(strcmp(names[i], name_of(name)) == 0) << name;
    return found == set && count == membership_size(set);
}

static bool users_fit(struct inspector *inspector, const void *answer, size_t step)
{
    const Etcdserverpb__AuthUserListResponse *list = answer;
    unsigned set = 0;

    for (unsigned name = 0; name < MODEL_NAMES; name++)
        set |= (unsigned)step_of(inspector, step)->rights->users[name].exists << name;
    return names_are(list->users, list->n_users, model_user_name, set);
}

static bool roles_fit(struct inspector *inspector, const void *answer, size_t step)
{
    const Etcdserverpb__AuthRoleListResponse *list = answer;
    unsigned set = 0;

    for (unsigned name = 0; name < MODEL_NAMES; name++)
        set |= (unsigned)step_of(inspector, step)->rights->roles[name].exists << name;
    return names_are(list->roles, list->n_roles, model_role_name, set);
}

static void user_write(struct inspector *inspector, struct byte_buffer *out)
{
    pb_string(out, 1, model_user_name(inspector->name));
}

static bool user_fits(struct inspector *inspector, const void *answer, size_t step)
{
    const Etcdserverpb__AuthUserGetResponse *user = answer;
    const struct model_rights *rights = step_of(inspector, step)->rights;

    return rights->users[inspector->name].exists &&
           names_are(user->roles, user->n_roles, model_role_name,
                     rights->users[inspector->name].roles);
}

static void role_write(struct inspector *inspector, struct byte_buffer *out)
{
    pb_string(out, 1, model_role_name(inspector->name));
}

static bool role_fits(struct inspector *inspector, const void *answer, size_t step)
{
    const struct model_role *role = &step_of(inspector, step)->rights->roles[inspector->name];

    return role->exists &&
           ((const Etcdserverpb__AuthRoleGetResponse *)answer)->n_perm == role->count;
}

/* ---- the questions ---- */

/* Sets the request's first field at random. That field asks for a linearizable answer. */
static void flag_write(struct inspector *inspector, struct byte_buffer *out)
{
    pb_number(out, 1, client_one_in(&inspector->client, 2));
}

static void events_write(struct inspector *inspector, struct byte_buffer *out)
{
    pb_number(out, 2, client_one_in(&inspector->client, 2));
}

#define OF_ETCD(method, answer) \
    .path = "/etcdserverpb." method, &etcdserverpb__##answer##__descriptor
#define OF_DECREE(method, answer) .path = "/decree.v1." method, &decree__v1__##answer##__descriptor

static const struct question questions[] = {
    {OF_ETCD("Maintenance/Status", status_response), .fits = status_fits},
    {OF_ETCD("Maintenance/HashKV", hash_kvresponse), hash_write, hash_fits},
    {OF_ETCD("Maintenance/HashKV", hash_kvresponse), hash_write, hash_fits},
    {OF_ETCD("Maintenance/Hash", hash_response)},
    {OF_ETCD("Maintenance/Defragment", defragment_response)},
    {OF_ETCD("Maintenance/Alarm", alarm_response), NULL, alarms_fit, true},
    {OF_ETCD("Cluster/MemberList", member_list_response), flag_write},
    {OF_ETCD("Auth/AuthStatus", auth_status_response), NULL, auth_status_fits, true},
    {OF_ETCD("Auth/UserList", auth_user_list_response), NULL, users_fit, true},
    {OF_ETCD("Auth/RoleList", auth_role_list_response), NULL, roles_fit, true},
    {OF_ETCD("Auth/UserGet", auth_user_get_response), user_write, user_fits, true},
    {OF_ETCD("Auth/RoleGet", auth_role_get_response), role_write, role_fits, true},
    {OF_DECREE("Members/Status", members_report), flag_write},
    {OF_DECREE("Insight/Diagnose", diagnosis), .fits = diagnosis_fits},
    {OF_DECREE("Insight/Load", load_report)},
    {OF_DECREE("Insight/Events", events_report), events_write},
    {OF_DECREE("Insight/Usage", usage_report), usage_write, usage_fits},
    {OF_DECREE("Insight/Probe", probe_response)},
    {.path = "/grpc.health.v1.Health/Check", &grpc__health__v1__health_check_response__descriptor}};

static uint64_t inspector_act(struct etcd_client *client)
{
    struct inspector *inspector = (struct inspector *)client;
    const struct sim_options *options = client->clients->options;

    if (client_now(client) < inspector->due_ns)
        return inspector->due_ns - client_now(client);
    client_move(client);
    if (client_member(client) == NULL)
        return options->heartbeat;
    inspector->due_ns = client_now(client) + random_between(&client->prng, 0, 2 * options->inspect);
    inspector->asked =
        &questions[prng_below(&client->prng, sizeof(questions) / sizeof(questions[0]))];
    if (sim_diagnosis == NULL && strstr(inspector->asked->path, ".Insight/") != NULL)
        return options->inspect;
    inspector->name = (unsigned)random_between(&client->prng, 1, MODEL_NAMES - 1);
    if (inspector->asked->write != NULL)
        inspector->asked->write(inspector, &client->clients->out);
    client_invoke(client, inspector->asked->path, strrchr(inspector->asked->path, '.') + 1);
    return options->inspect;
}

/* Checks an answer against the model. Answers are not mixed into the run's digest, which must be
 * the same on every platform, because they report memory sizes that are not. */
static void inspector_answered(struct etcd_client *client, const uint8_t *message, size_t size)
{
    struct inspector *inspector = (struct inspector *)client;
    const struct question *asked = inspector->asked;
    const void *answer = pb_read(&client->clients->scratch, asked->answer, message, size);

    for (size_t step = asked->is_linearizable ? client->call.floor : client->call.own_step;
         answer != NULL && step <= client_model(client)->step; step++)
        if (asked->fits == NULL || asked->fits(inspector, answer, step))
            return;
    etcd_checks_fail(client->clients->checks, "reports",
                     "node %u answers %s wrongly; expected a state of the model during the call",
                     client->call.node, asked->path);
}

const struct etcd_role etcd_inspector = {.size = sizeof(struct inspector),
                                         .is_operator = true,
                                         .act = inspector_act,
                                         .answered = inspector_answered};
