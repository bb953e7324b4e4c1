/* SPDX-License-Identifier: MIT */
/* silent_resolver.c -- for LD_PRELOAD: no name server is asked, and the lookup of a name in a thread never ends. */
#include <netdb.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

/* The main thread learns at once that the name is unknown, so that the start goes on. */
__attribute__((visibility("default"))) int getaddrinfo(const char *restrict host,
                                                       const char *restrict service,
                                                       const struct addrinfo *restrict hints,
                                                       struct addrinfo **restrict ret_found)
{
    (void)service, (void)hints, (void)ret_found;
    if (syscall(SYS_gettid) == getpid())
        return EAI_AGAIN;
    fprintf(stderr, "the lookup of %s hangs\n", host);
    for (;;)
        pause();
}
