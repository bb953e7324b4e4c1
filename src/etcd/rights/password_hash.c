/* SPDX-License-Identifier: MIT */
/* password_hash.c -- checks the form of passwords and of bcrypt hashes; see password_hash.h. */
#include "password_hash.h"

#include <assert.h>
#include <string.h>

#define SALT_AT 7u

bool password_is_usable(struct kv_bytes password)
{
    return password.size == 0 ||
           (password.size <= PASSWORD_BYTES_MAX && memchr(password.data, 0, password.size) == NULL);
}

uint32_t password_hash_cost(struct kv_bytes hash)
{
    static const char ALPHABET[] =
        "./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
    char text[PASSWORD_HASH_BYTES + 1] = "";
    uint32_t cost;

    if (hash.size != PASSWORD_HASH_BYTES)
        return 0;
    memcpy(text, hash.data, hash.size);
    if (strncmp(text, "$2", 2) != 0 || strspn(text + 2, "aby") != 1 || text[3] != '$' ||
        strspn(text + 4, "0123456789") != 2 || text[6] != '$' ||
        strspn(text + SALT_AT, ALPHABET) != PASSWORD_HASH_BYTES - SALT_AT)
        return 0;
    cost = (uint32_t)((text[4] - '0') * 10 + text[5] - '0');
    return cost >= PASSWORD_COST_MIN && cost <= PASSWORD_COST_MAX ? cost : 0;
}

void password_work_init(struct password_work *work, struct kv_bytes password, struct kv_bytes known,
                        uint32_t cost)
{
    assert(password_is_usable(password));
    assert(cost >= PASSWORD_COST_MIN && cost <= PASSWORD_COST_MAX);
    *work = (struct password_work){.cost = cost};
    if (password.size > 0)
        memcpy(work->password, password.data, password.size);
    if (password_hash_cost(known) != 0)
        memcpy(work->known, known.data, known.size);
}

bool secrets_are_equal(const void *one, const void *other, size_t size)
{
    const volatile uint8_t *left = one, *right = other;
    unsigned difference = 0;

    for (size_t i = 0; i < size; i++)
        difference |= left[i] ^ right[i];
    return difference == 0;
}

bool password_work_matches(const struct password_work *work)
{
    return work->hash[0] != '\0' && secrets_are_equal(work->hash, work->known, PASSWORD_HASH_BYTES);
}
