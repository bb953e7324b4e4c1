/* SPDX-License-Identifier: MIT */
/* move_world.c -- the stores, the client and the operator; see move_world.h. */
#include "move_world.h"

#include <assert.h>
#include <stdlib.h>

#include "checksum.h"
#include "image.h"

#define FIRST_IDENTITY 77u

/* ---- stores and clients ---- */

enum kv_error move_apply(struct move_world *world, struct kv *kv, const struct command *command)
{
    size_t size = command_size(command);
    uint8_t *data = malloc(size);
    struct kv_result result;

    assert(data != NULL);
    command_encode(command, data, size);
    kv_apply(kv, data, size, &result);
    if (kv == world->backend.kv)
        backend_report_leases(&world->backend.base, data, size, &result);
    free(data);
    return result.error;
}

enum migration_phase move_phase(struct move_world *world)
{
    return (enum migration_phase)kv_migration(world->decree)->phase;
}

bool move_decree_has_data(struct move_world *world)
{
    return !world->is_decree_lost &&
           (move_phase(world) == MIGRATION_SERVING || move_phase(world) == MIGRATION_RETURNING ||
            move_phase(world) == MIGRATION_CLOSED || move_phase(world) == MIGRATION_RECALLING);
}

static void add_to_sum(void *context, const struct kv_pair *pair)
{
    uint64_t *sum = context;

    *sum = checksum(pair->value.data, pair->value.size, *sum + (uint64_t)pair->mod_revision);
}

uint64_t move_sum_of_keys(const struct kv *kv)
{
    struct kv_range_result result;
    uint64_t sum = 0;

    (void)kv_range(kv, &(struct kv_range_request){.key = TEXT("k"), .range_end = TEXT("l")},
                   add_to_sum, &sum, &result);
    return sum;
}

static bool root_logs_in(struct move_world *world)
{
    Etcdserverpb__AuthenticateRequest login = ETCDSERVERPB__AUTHENTICATE_REQUEST__INIT;
    char name[] = "root", password[] = MOVE_ROOT_PASSWORD;

    login.name = name;
    login.password = password;
    return move_etcd_answers(world, "/etcdserverpb.Auth/Authenticate", &login.base, "");
}

/* Offers a client's write to etcd. If etcd has users, a cut-over may block writes by revoking their
 * roles, and etcd then still accepts calls for leases. In reality that does no harm: clients send
 * these calls through decree, which repeats them on its own store after the cut-over. This model
 * does not repeat calls. So if etcd has users, it refuses calls for leases and compactions while a
 * migration does not pass calls on to etcd. */
static enum kv_error write_to_etcd(struct move_world *world, struct command command, bool is_root)
{
    bool is_for_keys = command.op == COMMAND_PUT || command.op == COMMAND_DELETE_RANGE;

    if (world->is_etcd_lost)
        return KV_OUT_OF_TURN;
    if (world->has_users && !is_for_keys) {
        if (!world->is_decree_lost && move_phase(world) != MIGRATION_NONE &&
            !migration_relays(kv_migration(world->decree)))
            return KV_OUT_OF_TURN;
        command.caller.kind = CALLER_SERVER;
    } else if (world->has_users) {
        if (is_root && !root_logs_in(world))
            return KV_OUT_OF_TURN;
        command.caller = (struct command_caller){CALLER_USER,
                                                 is_root ? TEXT("root") : TEXT("alice"),
                                                 kv_auth_revision(world->backend.kv)};
    }
    return move_apply(world, world->backend.kv, &command);
}

static void acknowledge(struct move_world *world, const struct command *command)
{
    move_expect(world, move_apply(world, world->truth, command) == KV_OK, MOVE_DATA,
                "a side takes a write that the earlier writes forbid");
    world->writes++;
    if (move_expect(world, kv_revision(world->truth) < MOVE_REVISIONS_MAX, MOVE_PROGRESS,
                    "the move does not end"))
        world->sums[kv_revision(world->truth)] = move_sum_of_keys(world->truth);
}

void move_write(struct move_world *world)
{
    uint64_t draw = prng_next(&world->prng);
    int64_t lease = (int64_t)world->writes / 12 + 1;
    struct kv_lease found;
    char key[8];
    struct command command = {.op = COMMAND_PUT};
    enum kv_error error;

    (void)snprintf(key, sizeof(key), "k%u", (unsigned)(draw >> 8) % 4);
    command.u.put = (struct command_put){.key = TEXT(key),
                                         .value = {(const uint8_t *)&draw, sizeof(draw)}};
    if (!kv_lease(world->truth, lease, &found))
        command = (struct command){
            .op = COMMAND_LEASE_GRANT,
            .u.lease_grant = {lease, (uint64_t)(600 + lease) - (draw >> 16) % 3 * 100}};
    else if (draw % 8 == 4) /* The next write grants the id again, often with another TTL. */
        command = (struct command){.op = COMMAND_LEASE_REVOKE, .u.lease_revoke = lease};
    else if (draw % 8 == 0 && kv_lease(world->truth, lease - 1, &found))
        command = (struct command){.op = COMMAND_LEASE_REVOKE, .u.lease_revoke = lease - 1};
    else if (draw % 8 == 1)
        command = (struct command){.op = COMMAND_DELETE_RANGE, .u.delete_range.key = TEXT(key)};
    else if (draw % 16 == 2 && kv_compacted(world->truth) < kv_revision(world->truth) - 2)
        command = (struct command){.op = COMMAND_COMPACT,
                                   .u.compact = (uint64_t)kv_revision(world->truth) - 1};
    else if (draw % 4 == 3)
        command.u.put.lease = lease;
    error = write_to_etcd(world, command, (draw >> 32) % 2 == 0);
    world->tried_writes++;
    move_expect(world, error != KV_OK || !move_decree_has_data(world), MOVE_ONE_WRITER,
                "etcd takes a write, although decree has the data");
    command.caller.kind = CALLER_SERVER;
    if (error != KV_OK && move_phase(world) != MIGRATION_NONE && !world->is_decree_lost) {
        error = move_apply(world, world->decree, &command);
        move_expect(world, error != KV_OK || move_decree_has_data(world), MOVE_ONE_WRITER,
                    "decree takes a write, although etcd has the data");
    }
    while (kv_tidy(world->decree)) {}
    if (error == KV_OK)
        acknowledge(world, &command);
}

static const char *option_of(enum migration_kind kind)
{
    return kind == MIGRATION_FOLLOW     ? "--from"
           : kind == MIGRATION_CUT_OVER ? "--cut-over"
           : kind == MIGRATION_BACK     ? "--back"
           : kind == MIGRATION_CANCEL   ? "--cancel"
           : kind == MIGRATION_ABANDON  ? "--without etcd"
                                        : "...";
}

enum kv_error move_order(struct move_world *world, enum migration_kind kind)
{
    Decree__V1__MigrationSource source = DECREE__V1__MIGRATION_SOURCE__INIT;
    struct command command = {
        .op = COMMAND_EXTENSION,
        .caller.kind = CALLER_SERVER,
        .u.extension = {(uint8_t)kind, 0, {1500, world->quiet_ms, kind == MIGRATION_BACK}, {0}}};
    char url[] = "http://etcd:2379", *urls = url, root[] = "root", password[] = MOVE_ROOT_PASSWORD;
    uint8_t bytes[128];
    enum kv_error error;

    source.urls = &urls;
    source.n_urls = 1;
    source.skip_verify = world->has_new_access;
    source.fence_identity = FIRST_IDENTITY;
    if (world->has_users) {
        source.user = root;
        source.password = password;
    }
    if (kind == MIGRATION_ABANDON)
        command.u.extension.numbers[0] = MIGRATION_LEAPS | MIGRATION_TAKES_PARTIAL;
    if (kind == MIGRATION_FOLLOW)
        command.u.extension.numbers[0] = world->backend.base.cluster_id;
    if (kind == MIGRATION_FOLLOW || (kind == MIGRATION_BACK && world->has_new_access)) {
        command.u.extension.data = (struct kv_bytes){
            bytes, decree__v1__migration_source__pack(&source, bytes)};
    }
    error = move_apply(world, world->decree, &command);
    move_trace(world, SIM_TRACE_EVENTS, "the operator runs `decree migrate %s`%s", option_of(kind),
               error == KV_OK ? "" : ", which is refused");
    return error;
}

void move_restart(struct move_world *world)
{
    struct image_writer *writer = image_writer_new(world->decree);
    struct image_loader *loader = image_loader_new(NULL);
    struct kv *loaded = NULL;
    uint8_t bytes[1 << 16];
    bool is_fine = true;
    size_t size;

    while (is_fine && !image_writer_is_done(writer))
        is_fine = image_writer_read(writer, bytes, sizeof(bytes), &size) &&
                  image_loader_add(loader, bytes, size) == SNAPSHOT_OK;
    image_writer_free(writer);
    if (move_expect(world, is_fine && image_loader_finish(loader, &loaded) == SNAPSHOT_OK,
                    MOVE_DATA, "decree cannot load its own image")) {
        kv_free(world->decree);
        world->decree = loaded;
    }
    image_loader_free(loader);
}

void move_disarm(struct move_world *world)
{
    size_t count;

    for (const struct kv_alarm *alarms; (alarms = kv_alarms(world->backend.kv, &count)), count > 0;)
        (void)move_apply(world, world->backend.kv,
                         &(struct command){.op = COMMAND_ALARM,
                                           .caller.kind = CALLER_SERVER,
                                           .u.alarm = {alarms[0].member, alarms[0].type, false}});
}

/* ---- the beginning and the end ---- */

void move_world_init(struct move_world *world)
{
    *world = (struct move_world){.now_ms = 1000,
                                 .identity = FIRST_IDENTITY,
                                 .quiet_ms = 300,
                                 .decree = kv_new(NULL),
                                 .truth = kv_new(NULL)};
    prng_init(&world->prng, 1);
    move_etcd_open(world);
    assert(world->decree != NULL && world->truth != NULL);
    for (unsigned i = 0; i < 30; i++)
        move_write(world);
}

void move_add_users(struct move_world *world)
{
    Etcdserverpb__AuthUserAddRequest root = ETCDSERVERPB__AUTH_USER_ADD_REQUEST__INIT;
    char name[] = "root", password[] = MOVE_ROOT_PASSWORD;
    const struct command_auth changes[] = {
        {.action = AUTH_USER_GRANT_ROLE, .user = TEXT("root"), .role = TEXT("root")},
        {.action = AUTH_USER_ADD, .user = TEXT("alice"), .no_password = true},
        {.action = AUTH_ROLE_ADD, .role = TEXT("staff")},
        {.action = AUTH_ROLE_GRANT,
         .role = TEXT("staff"),
         .permission = {AUTH_READ_WRITE, TEXT("k"), TEXT("l")}},
        {.action = AUTH_USER_GRANT_ROLE, .user = TEXT("alice"), .role = TEXT("staff")},
        {.action = AUTH_ENABLE}};
    bool is_done;

    root.name = name;
    root.password = password;
    is_done = move_etcd_answers(world, "/etcdserverpb.Auth/UserAdd", &root.base, "");
    for (size_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++)
        is_done &= move_apply(world, world->backend.kv,
                              &(struct command){.op = COMMAND_AUTH, .u.auth = changes[i]}) == KV_OK;
    assert(is_done);
    world->has_users = true;
}

void move_check_users(struct move_world *world)
{
    const struct kv *kv = world->backend.kv;
    struct kv_user user;
    struct kv_role role;

    move_expect(world, kv_auth_is_enabled(kv) == world->has_users, MOVE_RIGHTS,
                "etcd's authentication is not as at first");
    move_expect(world, !kv_user_at(kv, world->has_users ? 2 : 0, &user), MOVE_RIGHTS,
                "etcd keeps a user of the migration");
    for (size_t i = 0; kv_role_at(kv, i, &role); i++)
        move_expect(world, role.name.size == strlen("root") || role.name.size == strlen("staff"),
                    MOVE_RIGHTS, "etcd keeps a role of the migration");
    move_expect(world, !world->has_users || root_logs_in(world), MOVE_RIGHTS,
                "root cannot log in at etcd");
    move_expect(world,
                !world->has_users || (kv_user(kv, TEXT("alice"), &user) && user.role_count == 1),
                MOVE_RIGHTS, "a user of etcd lacks its role");
}

void move_world_release(struct move_world *world)
{
    move_etcd_close(world);
    kv_free(world->decree);
    kv_free(world->truth);
}
