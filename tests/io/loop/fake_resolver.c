/* SPDX-License-Identifier: MIT */
/* fake_resolver.c -- see fake_resolver.h. A dial calls getaddrinfo() in a thread of its own. */
#include "fake_resolver.h"

#include <netdb.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

struct answer { /* in one piece, so that freeaddrinfo() is one free() */
    struct addrinfo items[ADDRESS_LIST_MAX]; /* first: its address is the answer's */
    struct address_list addresses;
};

/* A member repeats a failed look-up by itself, so a test cannot know whether one is under way. */
static pthread_mutex_t addresses_lock = PTHREAD_MUTEX_INITIALIZER;
static struct address_list fake_addresses;
static atomic_bool is_paused;
static uv_sem_t has_begun, may_answer;

void fake_resolver_set(const struct address_list *addresses)
{
    pthread_mutex_lock(&addresses_lock);
    fake_addresses = *addresses;
    pthread_mutex_unlock(&addresses_lock);
}

void fake_resolver_pause(void)
{
    uv_sem_init(&has_begun, 0);
    uv_sem_init(&may_answer, 0);
    atomic_store(&is_paused, true);
}

void fake_resolver_wait(void)
{
    uv_sem_wait(&has_begun);
}

void fake_resolver_resume(void)
{
    uv_sem_post(&may_answer);
}

static void fill_answer(struct answer *answer, int kind)
{
    for (uint32_t i = 0; i < answer->addresses.count; i++) {
        struct sockaddr *address = (struct sockaddr *)&answer->addresses.list[i];

        answer->items[i] = (struct addrinfo){
            .ai_family = address->sa_family,
            .ai_socktype = kind,
            .ai_addrlen = address->sa_family == AF_INET ? sizeof(struct sockaddr_in)
                                                        : sizeof(struct sockaddr_in6),
            .ai_addr = address,
            .ai_next = i + 1 < answer->addresses.count ? &answer->items[i + 1] : NULL};
    }
}

int getaddrinfo(const char *restrict, const char *restrict, const struct addrinfo *restrict hints,
                struct addrinfo **restrict ret_found)
{
    struct answer *answer;

    if (atomic_exchange(&is_paused, false)) {
        uv_sem_post(&has_begun);
        uv_sem_wait(&may_answer);
    }
    answer = calloc(1, sizeof(*answer));
    if (answer == NULL)
        return EAI_MEMORY;
    pthread_mutex_lock(&addresses_lock);
    answer->addresses = fake_addresses;
    pthread_mutex_unlock(&addresses_lock);
    if (answer->addresses.count == 0) {
        free(answer);
        return EAI_NONAME;
    }
    fill_answer(answer, hints->ai_socktype);
    *ret_found = answer->items;
    return 0;
}

void freeaddrinfo(struct addrinfo *found)
{
    free(found);
}
