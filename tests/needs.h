/* SPDX-License-Identifier: MIT */
/* needs.h -- lets a test say what it needs of the computer. needs.py does the same for Python.
 *
 * A test that calls a function need...() is skipped at once if the computer lacks that thing.
 * scripts/test-results lists the reason.
 */
#ifndef DECREE_TESTS_NEEDS_H
#define DECREE_TESTS_NEEDS_H

#include <netdb.h>
#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

static inline void need(bool is_there, const char *reason)
{
    if (is_there)
        return;
    print_message("SKIPPED: %s\n", reason);
    skip();
}

/* Skips the test unless ::1 can be used. A kernel may have IPv6 and still give the loopback
 * interface no address. */
static inline void need_ipv6(void)
{
    struct sockaddr_in6 address = {.sin6_family = AF_INET6, .sin6_addr = IN6ADDR_LOOPBACK_INIT};
    int probe = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool is_bound = probe >= 0 && bind(probe, (struct sockaddr *)&address, sizeof(address)) == 0;

    if (probe >= 0)
        close(probe);
    need(is_bound, "this machine has no IPv6 address ::1");
}

static inline void need_localhost(void)
{
    struct addrinfo hints = {.ai_family = AF_INET}, *found;
    bool is_known = getaddrinfo("localhost", NULL, &hints, &found) == 0;

    if (is_known)
        freeaddrinfo(found);
    need(is_known, "this machine has no address for the name localhost; see /etc/hosts");
}

#endif
