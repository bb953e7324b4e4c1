/* SPDX-License-Identifier: MIT */
/* fake_resolver.h -- answers getaddrinfo() in place of the system, in every program that links it. */
#ifndef DECREE_TESTS_LOOP_FAKE_RESOLVER_H
#define DECREE_TESTS_LOOP_FAKE_RESOLVER_H

#include "address_list.h"

/* Every name has these addresses from now on, in this order and with their own ports. With an
 * empty list, names are unknown. */
void fake_resolver_set(const struct address_list *addresses);

/* The next lookup gets no answer before fake_resolver_resume(), as if the name server were silent. */
void fake_resolver_pause(void);
void fake_resolver_wait(void); /* until that lookup has begun */
void fake_resolver_resume(void);

#endif
