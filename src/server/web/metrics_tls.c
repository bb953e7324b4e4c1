/* SPDX-License-Identifier: MIT */
/* metrics_tls.c -- certificates and handshakes, for the sides "client" and "peer". */
#include "metrics_inside.h"

/* X(name, type, field of tls_status, whether 0 is a value, help) */
/* clang-format off */
#define TLS_METRICS(X) \
    X(certificate_expiry_timestamp_seconds, gauge, certificate_expiry, false, \
      "Time at which this member's certificate expires, in seconds since 1970.") \
    X(ca_expiry_timestamp_seconds, gauge, ca_expiry, false, \
      "Time at which the first trusted CA expires, in seconds since 1970.") \
    X(crl_expiry_timestamp_seconds, gauge, crl_expiry, false, \
      "Time at which the next CRL is due, in seconds since 1970.") \
    X(reloads_total, counter, reloads, true, "Total number of new sets of files that were taken.") \
    X(reloads_refused_total, counter, reloads_refused, true, "Total number of new sets of files that were unusable.") \
    X(handshakes_total, counter, handshakes, true, "Total number of incoming handshakes that succeeded.") \
    X(handshakes_resumed_total, counter, resumed, true, "Total number of incoming handshakes that resumed a session.") \
    X(handshakes_refused_total, counter, handshakes_refused, true, "Total number of incoming handshakes that failed.") \
    X(handshakes_open, gauge, handshakes_open, true, "Current number of incoming handshakes.") \
    X(plaintext_connections, gauge, plain_connections, true, \
      "Current number of incoming connections without TLS on ports that also have TLS.")
/* clang-format on */

struct tls_family {
    const char *name, *type, *help;
    bool has_zero;
    uint64_t numbers[2];
};

static void put_tls_family(const struct tls_family *family, const struct tls_context *const *sides,
                           struct byte_buffer *out)
{
    static const char *const labels[] = {"side=\"client\"", "side=\"peer\""};
    bool has_head = false;

    for (size_t i = 0; i < 2; i++) {
        if (sides[i] == NULL || (family->numbers[i] == 0 && !family->has_zero))
            continue;
        if (!has_head)
            metrics_family(out, family->name, family->type, family->help);
        has_head = true;
        metrics_number(out, family->name, labels[i], family->numbers[i]);
    }
}

static struct tls_status side_status(const struct tls_context *context)
{
    struct tls_status status = {0};

    if (context != NULL)
        tls_context_status(context, &status);
    return status;
}

void metrics_tls_put(const struct tls_context *clients, const struct tls_context *peers,
                     struct byte_buffer *out)
{
    const struct tls_context *const sides[] = {clients, peers};
    const struct tls_status client = side_status(clients), peer = side_status(peers);
#define TLS_FAMILY(name, type, field, has_zero, help) \
    {"decree_tls_" #name, #type, help, has_zero, {(uint64_t)client.field, (uint64_t)peer.field}},
    const struct tls_family families[] = {TLS_METRICS(TLS_FAMILY)};
#undef TLS_FAMILY

    for (size_t i = 0; i < sizeof(families) / sizeof(families[0]); i++)
        put_tls_family(&families[i], sides, out);
}
