/* SPDX-License-Identifier: MIT */
/* client_registers.c -- a simulated client that uses one register through decree.v1.Register;
 * see etcd_client.h.
 *
 * Competing clients are tested by `decree sim --registers`. This single client only checks that
 * the service reports its results correctly, on a member that also runs a store with files. Each
 * version must have one value, which the client has offered. No answer may show an older version
 * than an earlier answer did.
 */
#include "etcd_client.h"

#include <inttypes.h>

#include "register.pb-c.h"

#define VERSIONS_MAX 64u

enum registrar_call {
    REGISTRAR_SET = 0,
    REGISTRAR_SWAP,
    REGISTRAR_GET,
    REGISTRAR_HISTORY,
    REGISTRAR_CALLS
};

struct registrar {
    struct etcd_client client;
    enum registrar_call call;
    /* the last value that was offered; values are single bytes, from 1 */
    uint8_t offered;
    uint8_t values[VERSIONS_MAX]; /* the value of each version; 0 if it is unknown */
    uint64_t count;               /* the number of versions that an answer has shown to exist */
    uint64_t due_ns;
};

static uint64_t registrar_act(struct etcd_client *client)
{
    static const char *const paths[] = {"/decree.v1.Register/Set",
                                        "/decree.v1.Register/CompareAndSet",
                                        "/decree.v1.Register/Get", "/decree.v1.Register/History"};
    struct registrar *registrar = (struct registrar *)client;
    struct byte_buffer *out = &client->clients->out;
    uint64_t every_ns = 2 * client->clients->options->inspect;

    if (client_now(client) < registrar->due_ns || client_member(client) == NULL)
        return every_ns / 2 + 1;
    registrar->due_ns = client_now(client) + random_between(&client->prng, 0, 2 * every_ns);
    registrar->call = (enum registrar_call)random_between(
        &client->prng, registrar->offered < VERSIONS_MAX ? REGISTRAR_SET : REGISTRAR_GET,
        REGISTRAR_CALLS - 1);
    pb_string(out, 1, "register");
    if (registrar->call == REGISTRAR_SWAP && registrar->count > 0)
        byte_buffer_append(out, (const uint8_t[]){2 * 8, (uint8_t)(registrar->count - 1)}, 2);
    if (registrar->call <= REGISTRAR_SWAP)
        pb_string(out, registrar->call == REGISTRAR_SET ? 2 : 3,
                  (const char[]){(char)++registrar->offered, '\0'});
    client_invoke(client, paths[registrar->call], strrchr(paths[registrar->call], '.') + 1);
    return every_ns;
}

/* Checks and notes a version of the register from an answer. `least` is the lowest version that the
 * answer may have. */
static void registrar_learn(struct registrar *registrar, uint64_t version, uint8_t value,
                            uint64_t least)
{
    if (version < least || version >= registrar->offered || value == 0 ||
        value > registrar->offered ||
        (registrar->values[version] != 0 && registrar->values[version] != value)) {
        etcd_checks_fail(
            registrar->client.clients->checks, "reports",
            "node %u shows version %" PRIu64
            " of a register with value %u; expected its one value, and version %" PRIu64
            " at least",
            registrar->client.call.node, version, value, least);
        return;
    }
    registrar->values[version] = value;
    registrar->count = version < registrar->count ? registrar->count : version + 1;
}

static void registrar_see(struct registrar *registrar, const Decree__V1__RegisterVersion *found,
                          uint64_t least)
{
    registrar_learn(registrar, found != NULL ? found->version : 0,
                    found != NULL && found->value.len == 1 ? found->value.data[0] : 0, least);
}

static void registrar_answered(struct etcd_client *client, const uint8_t *message, size_t size)
{
    static const ProtobufCMessageDescriptor *const answers[] = {
        &decree__v1__register_set_response__descriptor,
        &decree__v1__register_compare_and_set_response__descriptor,
        &decree__v1__register_get_response__descriptor,
        &decree__v1__register_history_response__descriptor};
    struct registrar *registrar = (struct registrar *)client;
    const void *answer = client_read(client, answers[registrar->call], message, size);
    const Decree__V1__RegisterCompareAndSetResponse *swap = answer;
    const Decree__V1__RegisterHistoryResponse *history = answer;
    uint64_t count = registrar->count;

    if (answer == NULL)
        return;
    if (registrar->call == REGISTRAR_SET)
        registrar_learn(registrar, ((const Decree__V1__RegisterSetResponse *)answer)->version,
                        registrar->offered, count);
    else if (registrar->call == REGISTRAR_SWAP && swap->succeeded)
        registrar_learn(registrar, swap->version, registrar->offered, count);
    else if (registrar->call == REGISTRAR_SWAP)
        registrar_see(registrar, swap->present, count);
    else if (registrar->call == REGISTRAR_GET)
        registrar_see(registrar, ((const Decree__V1__RegisterGetResponse *)answer)->found,
                      count > 0 ? count - 1 : 0);
    for (size_t i = 0; registrar->call == REGISTRAR_HISTORY && i < history->n_versions; i++)
        registrar_see(registrar, history->versions[i], 0);
}

const struct etcd_role etcd_registrar = {.size = sizeof(struct registrar),
                                         .is_operator = true,
                                         .act = registrar_act,
                                         .answered = registrar_answered};
