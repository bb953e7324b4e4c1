/* SPDX-License-Identifier: MIT */
/* any_linux.c -- keeps the static program from loading modules of the machine.
 *
 * Such a module is made for the machine's C library, and can crash a program that has
 * another one inside. So neither glibc nor OpenSSL may load one.
 */
#include <nss.h>
#include <stddef.h>

void *any_linux_dlopen(const char *path, int flags) __asm__("__wrap_dlopen");

/* glibc has these two sources of names built in, so the linker's warnings about lookups do not apply. */
__attribute__((constructor)) static void any_linux_choose_lookups(void)
{
    (void)__nss_configure_lookup("hosts", "files dns");
    (void)__nss_configure_lookup("services", "files");
}

/* The linker puts this in the place of dlopen(). */
__attribute__((used)) void *any_linux_dlopen(const char *path, int flags)
{
    (void)path;
    (void)flags;
    return NULL;
}
