/* SPDX-License-Identifier: MIT */
/* login_cache.c -- remembers correct passwords for a while; see login_cache.h. */
#include "login_cache.h"

#include <string.h>

#include <decree/error.h>

#include "checksum.h"

int login_cache_print(struct login_cache *cache, const struct etcd_ports *ports,
                      struct kv_bytes user, uint64_t host, const struct password_work *work,
                      struct login_print *ret_print)
{
    uint8_t text[sizeof(work->password) + sizeof(work->known)];
    bool has_mac;

    if (!cache->has_key && !ports->random(ports->context, cache->key, sizeof(cache->key)))
        return DECREE_NOMEM;
    cache->has_key = true;
    memcpy(text, work->password, sizeof(work->password));
    memcpy(text + sizeof(work->password), work->known, sizeof(work->known));
    has_mac = ports->crypto->mac(cache->key, text, sizeof(text), ret_print->mac);
    explicit_bzero(text, sizeof(text));
    if (!has_mac)
        return DECREE_NOMEM;
    ret_print->owner = checksum(user.data, user.size, host);
    return 0;
}

void login_cache_add(struct login_cache *cache, const struct login_print *print, uint64_t now_ms)
{
    assert(cache->has_key);
    cache->entries[print->owner % LOGIN_CACHE_ENTRIES] = (struct login_cache_entry){
        *print, now_ms + LOGIN_CACHE_LIFE_MS};
}

bool login_cache_try(struct login_cache *cache, const struct login_print *print, uint64_t now_ms)
{
    struct login_cache_entry *entry = &cache->entries[print->owner % LOGIN_CACHE_ENTRIES];

    if (entry->print.owner != print->owner)
        return false;
    if (now_ms < entry->expires_ms &&
        secrets_are_equal(entry->print.mac, print->mac, sizeof(print->mac)))
        return true;
    explicit_bzero(entry, sizeof(*entry));
    return false;
}

void login_cache_sweep(struct login_cache *cache, uint64_t now_ms)
{
    for (size_t i = 0; cache->has_key && i < LOGIN_CACHE_ENTRIES; i++)
        if (cache->entries[i].expires_ms != 0 && cache->entries[i].expires_ms <= now_ms)
            explicit_bzero(&cache->entries[i], sizeof(cache->entries[i]));
}
