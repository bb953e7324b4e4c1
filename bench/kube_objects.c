/* SPDX-License-Identifier: MIT */
/* kube_objects.c -- makes the keys, values and requests of bench/kube_load; see kube_objects.h. */
#include "kube_objects.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PLACES_MAX 100000000u
#define NAMESPACES 500u
#define NAME_BYTES 22u /* ns-NNN/, 8 digits, a dash, 6 digits */
#define NOISE_BYTES (32u << 20)
#define COMPARE_MOD_REVISION 2u

static uint8_t *noise;
static struct prng noise_prng;

void kube_make_noise(void)
{
    noise = malloc(NOISE_BYTES + KUBE_VALUE_BYTES_MAX);
    if (noise == NULL)
        raw_die("out of memory");
    prng_init(&noise_prng, raw_now_ns());
    for (size_t at = 0; at < NOISE_BYTES + KUBE_VALUE_BYTES_MAX; at += sizeof(uint64_t))
        memcpy(noise + at, &(uint64_t){prng_next(&noise_prng)}, sizeof(uint64_t));
}

bool kube_kind_init(struct kube_kind *kind, const char *text)
{
    size_t name_size = strcspn(text, ":");
    unsigned long places, least, most;
    char *end;

    if (name_size == 0 || name_size > 32 || text[name_size] != ':')
        return false;
    places = strtoul(text + name_size + 1, &end, 10);
    if (*end != ':')
        return false;
    least = most = strtoul(end + 1, &end, 10);
    if (*end == '-')
        most = strtoul(end + 1, &end, 10);
    if (*end != ':' || places == 0 || places > PLACES_MAX || least < sizeof(uint64_t) ||
        most < least || most > KUBE_VALUE_BYTES_MAX)
        return false;
    *kind = (struct kube_kind){.places = (uint32_t)places,
                               .least_bytes = (uint32_t)least,
                               .most_bytes = (uint32_t)most,
                               .per_second = strtod(end + 1, &end),
                               .objects = calloc(places, sizeof(*kind->objects)),
                               .vacant = calloc(places, sizeof(*kind->vacant))};
    if (kind->objects == NULL || kind->vacant == NULL)
        raw_die("out of memory");
    kind->prefix_size = (size_t)snprintf(kind->prefix, sizeof(kind->prefix), "/registry/%.*s/",
                                         (int)name_size, text);
    return *end == '\0' && kind->per_second > 0;
}

uint32_t kube_kind_pick(const struct kube_kind *kind, struct prng *prng)
{
    uint32_t place = (uint32_t)prng_below(prng, kind->places);

    for (uint32_t tried = 0; tried < kind->places; tried++, place = (place + 1) % kind->places)
        if (!kind->objects[place].is_taken)
            return place;
    return KUBE_NO_PLACE;
}

static uint32_t get_digits(const uint8_t *at, size_t count)
{
    uint32_t number = 0;

    for (size_t i = 0; i < count; i++)
        number = number * 10 + (uint32_t)(at[i] - '0');
    return number;
}

void kube_kind_learn(struct kube_kind *kind, struct raw_field pair)
{
    struct raw_field key = raw_find_field(pair, 1);
    uint32_t place;

    if (key.bytes == NULL || key.value != kube_key_bytes(kind))
        return;
    place = get_digits(key.bytes + kind->prefix_size + 7, 8);
    if (place >= kind->places)
        return;
    kind->objects[place].generation = get_digits(key.bytes + kind->prefix_size + 16, 6);
    kind->objects[place].revision = raw_find_field(pair, 3).value;
}

static void put_digits(char *at, size_t count, uint32_t number)
{
    for (size_t i = count; i > 0; i--, number /= 10)
        at[i - 1] = (char)('0' + number % 10);
}

size_t kube_key_bytes(const struct kube_kind *kind)
{
    return kind->prefix_size + NAME_BYTES;
}

static size_t kube_key(const struct kube_kind *kind, uint32_t place, char *key)
{
    char *name = key + kind->prefix_size;

    memcpy(key, kind->prefix, kind->prefix_size);
    memcpy(name, "ns-000/00000000-000000", NAME_BYTES + 1);
    put_digits(name + 3, 3, place % NAMESPACES);
    put_digits(name + 7, 8, place);
    put_digits(name + 16, 6, kind->objects[place].generation);
    return kube_key_bytes(kind);
}

size_t kube_value_bytes(const struct kube_kind *kind, uint32_t place)
{
    double share = (double)(place * 2654435761u) / 4294967296.0;

    return (size_t)(kind->least_bytes /
                    (1 - share * (1 - (double)kind->least_bytes / kind->most_bytes)));
}

uint8_t *kube_put_key(uint8_t *at, const struct kube_kind *kind, uint32_t place)
{
    char key[KUBE_KEY_BYTES_MAX];

    return raw_put_bytes(at, 1, key, kube_key(kind, place, key));
}

uint8_t *kube_put_pair(uint8_t *at, const struct kube_kind *kind, uint32_t place, uint64_t due_ns)
{
    size_t size = kube_value_bytes(kind, place);

    at = raw_put_bytes(kube_put_key(at, kind, place), 2,
                       noise + prng_next(&noise_prng) % NOISE_BYTES, size);
    memcpy(at - size, &due_ns, sizeof(due_ns));
    return at;
}

uint8_t *kube_put_range_end(uint8_t *at, const struct kube_kind *kind)
{
    at = raw_put_bytes(at, 2, kind->prefix, kind->prefix_size);
    at[-1]++;
    return at;
}

static size_t key_field_bytes(const struct kube_kind *kind)
{
    return raw_field_bytes(kube_key_bytes(kind));
}

/* Writes the protobuf tags and lengths that precede one request in a txn. `branch` and `request`
 * are field numbers, and `size` is the size of the request. */
static uint8_t *put_branch(uint8_t *at, uint32_t branch, uint32_t request, size_t size)
{
    return raw_put_head(raw_put_head(at, branch, raw_field_bytes(size)), request, size);
}

uint8_t *kube_put_operation(uint8_t *at, const struct kube_kind *kind, uint32_t place,
                            uint64_t due_ns)
{
    size_t size = key_field_bytes(kind) + raw_field_bytes(kube_value_bytes(kind, place));

    return kube_put_pair(put_branch(at, 2, 2, size), kind, place, due_ns);
}

uint8_t *kube_put_guarded(uint8_t *at, const struct kube_kind *kind, uint32_t place, bool deletes,
                          uint64_t due_ns)
{
    uint8_t compare[KUBE_KEY_BYTES_MAX + 32];
    uint8_t *end = raw_put_number(compare, 2, COMPARE_MOD_REVISION);
    char key[KUBE_KEY_BYTES_MAX];
    size_t key_size = kube_key(kind, place, key);

    end = raw_put_number(raw_put_bytes(end, 3, key, key_size), 6, kind->objects[place].revision);
    at = raw_put_bytes(at, 1, compare, (size_t)(end - compare));
    if (deletes)
        at = raw_put_bytes(put_branch(at, 2, 3, key_field_bytes(kind)), 1, key, key_size);
    else
        at = kube_put_operation(at, kind, place, due_ns);
    return raw_put_bytes(put_branch(at, 3, 1, key_field_bytes(kind)), 1, key, key_size);
}
