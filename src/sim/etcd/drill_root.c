/* SPDX-License-Identifier: MIT */
/* drill_root.c -- the operator has lost root's password, and gets back in; see drill.h.
 *
 * One member starts as with --reset-root-password. Then any member must refuse the old password,
 * and accept the new one. With that login the operator switches authentication off.
 */
#include "drill.h"

#include "etcd_fakes.h"

#define NEW_PASSWORD "found"

static struct drill_call *root_log_in(struct drill *drill, unsigned node, const char *password)
{
    drill->token = NULL;
    pb_string(&drill->out, 1, model_user_name(MODEL_ROOT));
    pb_string(&drill->out, 2, password);
    return drill_call(drill, node, "/etcdserverpb.Auth/Authenticate");
}

static void root_reset(struct drill *drill)
{
    struct password_work *work = model_new(&drill->model->heap, sizeof(*work));
    struct model_op *op = drill_op(drill, COMMAND_AUTH, "", "");
    uint64_t revision = model_now(drill->model)->rights->revision, since_ns = drill_now(drill);
    struct sim_node *node = &drill->cluster->nodes[drill_node(drill, 0)];

    memcpy(work->password, NEW_PASSWORD, sizeof(NEW_PASSWORD));
    etcd_fake_crypto.hash_password(work);
    op->action = AUTH_USER_SET_PASSWORD;
    (void)check_write_offered(&drill->etcd->checks,
                              &(struct check_call){.op = op, .caller = {MODEL_ROOT, revision}});
    sim_node_crash(node, false);
    drill->etcd->members.root_hash = work->hash;
    sim_node_restart(node);
    drill->etcd->members.root_hash = NULL;
    while (model_now(drill->model)->rights->revision == revision &&
           drill_waits(drill, since_ns, "a new password for root"))
        continue;
}

void drill_root(struct drill *drill)
{
    struct model_op *op = drill_op(drill, COMMAND_AUTH, "", "");
    uint64_t since_ns = drill_now(drill);

    if (!model_now(drill->model)->rights->is_enabled)
        return;
    root_reset(drill);
    drill_expect_error(root_log_in(drill, drill_node(drill, 0), PB_PASSWORD),
                       "authentication failed");
    op->action = AUTH_DISABLE;
    /* Log in again for each attempt, because a token may expire before it is used. */
    while (drill_waits(drill, since_ns, "that root switches authentication off") &&
           model_now(drill->model)->rights->is_enabled) {
        unsigned node = drill_node(drill, 0);
        const Etcdserverpb__AuthenticateResponse *login = drill_read(
            root_log_in(drill, node, NEW_PASSWORD),
            &etcdserverpb__authenticate_response__descriptor);

        drill->token = login != NULL ? login->token : NULL;
        drill_await(drill_offer(drill, node, op));
        drill_settle(drill);
    }
    drill->token = NULL;
}
