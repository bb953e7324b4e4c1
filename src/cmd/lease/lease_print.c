/* SPDX-License-Identifier: MIT */
/* lease_print.c -- etcdctl's JSON of leases is not that of the messages: the header's fields stand
 * flat among the others, and those have names of their own. */
#include "lease_print.h"

#include <inttypes.h>
#include <stdio.h>

#include "message_json.h"

struct lease_text {
    char digits[18];
};

/* A client may choose a negative ID, which Go prints with a sign. */
static struct lease_text lease_text(int64_t lease)
{
    struct lease_text text;

    if (lease < 0)
        snprintf(text.digits, sizeof(text.digits), "-%015" PRIx64, -(uint64_t)lease);
    else
        snprintf(text.digits, sizeof(text.digits), "%016" PRIx64, (uint64_t)lease);
    return text;
}

static void open_json(const Etcdserverpb__ResponseHeader *header)
{
    output_json_open(header != NULL ? &header->base : NULL);
}

void lease_print_grant(enum output_format format, const Etcdserverpb__LeaseGrantResponse *response)
{
    if (format == OUTPUT_JSON) {
        open_json(response->header);
        printf("\"ID\":%" PRId64 ",\"TTL\":%" PRId64 ",\"Error\":", response->id, response->ttl);
        string_json_print(stdout, response->error);
        puts("}");
    } else if (!output_answer(format, &response->base)) {
        printf("lease %s granted with TTL(%" PRId64 "s)\n", lease_text(response->id).digits,
               response->ttl);
    }
}

void lease_print_revoke(enum output_format format, int64_t lease,
                        const Etcdserverpb__LeaseRevokeResponse *response)
{
    if (!output_answer(format, &response->base))
        printf("lease %s revoked\n", lease_text(lease).digits);
}

static void print_keys_json(const Etcdserverpb__LeaseTimeToLiveResponse *response)
{
    if (response->n_keys == 0)
        printf("null");
    for (size_t i = 0; i < response->n_keys; i++) {
        putchar(i == 0 ? '[' : ',');
        bytes_json_print(stdout, &response->keys[i]);
    }
    if (response->n_keys > 0)
        putchar(']');
}

static void print_keys(const Etcdserverpb__LeaseTimeToLiveResponse *response)
{
    printf(", attached keys([");
    for (size_t i = 0; i < response->n_keys; i++) {
        if (i > 0)
            putchar(' ');
        fwrite(response->keys[i].data, 1, response->keys[i].len, stdout);
    }
    printf("])");
}

void lease_print_time_to_live(enum output_format format, bool keys,
                              const Etcdserverpb__LeaseTimeToLiveResponse *response)
{
    if (format == OUTPUT_JSON) {
        open_json(response->header);
        printf("\"id\":%" PRId64 ",\"ttl\":%" PRId64 ",\"granted-ttl\":%" PRId64 ",\"keys\":",
               response->id, response->ttl, response->grantedttl);
        print_keys_json(response);
        puts("}");
    } else if (output_answer(format, &response->base)) {
        return;
    } else if (response->grantedttl == 0 && response->ttl == -1) {
        printf("lease %s already expired\n", lease_text(response->id).digits);
    } else {
        printf("lease %s granted with TTL(%" PRId64 "s), remaining(%" PRId64 "s)",
               lease_text(response->id).digits, response->grantedttl, response->ttl);
        if (keys)
            print_keys(response);
        putchar('\n');
    }
}

void lease_print_list(enum output_format format, const Etcdserverpb__LeaseLeasesResponse *response)
{
    if (format == OUTPUT_JSON) {
        open_json(response->header);
        printf("\"leases\":[");
        for (size_t i = 0; i < response->n_leases; i++)
            printf("%s{\"id\":%" PRId64 "}", i > 0 ? "," : "", response->leases[i]->id);
        puts("]}");
    } else if (!output_answer(format, &response->base)) {
        printf("found %zu leases\n", response->n_leases);
        for (size_t i = 0; i < response->n_leases; i++)
            printf("%s\n", lease_text(response->leases[i]->id).digits);
    }
}

void lease_print_renewal(enum output_format format,
                         const Etcdserverpb__LeaseKeepAliveResponse *response)
{
    if (format == OUTPUT_JSON) {
        open_json(response->header);
        printf("\"ID\":%" PRId64 ",\"TTL\":%" PRId64 "}\n", response->id, response->ttl);
    } else if (!output_answer(format, &response->base)) {
        printf("lease %s keepalived with TTL(%" PRId64 ")\n", lease_text(response->id).digits,
               response->ttl);
    }
}

void lease_print_end(enum output_format format, int64_t lease)
{
    if (format <= OUTPUT_SIMPLE)
        printf("lease %s expired or revoked.\n", lease_text(lease).digits);
}
