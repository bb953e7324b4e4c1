/* SPDX-License-Identifier: MIT */
/* silent_resolver.c -- for LD_PRELOAD: no name server is asked, and the lookup of a name in a thread never ends. */
#include <dlfcn.h>
#include <netdb.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

typedef int resolver(const char *, const char *, const struct addrinfo *, struct addrinfo **);

/* In the main thread, this resolves numeric addresses and fails at once for names, so that the
 * program can start. In any other thread it hangs for ever. */
__attribute__((visibility("default"))) int getaddrinfo(const char *restrict host,
                                                       const char *restrict service,
                                                       const struct addrinfo *restrict hints,
                                                       struct addrinfo **restrict ret_found)
{
    struct addrinfo numeric = hints != NULL ? *hints : (struct addrinfo){0};
    resolver *real;

    *(void **)&real = dlsym(RTLD_NEXT, "getaddrinfo");
    numeric.ai_flags |= AI_NUMERICHOST;
    if (syscall(SYS_gettid) == getpid())
        return real(host, service, &numeric, ret_found);
    fprintf(stderr, "the lookup of %s hangs\n", host);
    for (;;)
        pause();
}
