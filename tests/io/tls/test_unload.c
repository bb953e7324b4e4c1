/* SPDX-License-Identifier: MIT */
/* test_unload.c -- tests that dlclose() does not unload the library. The library must stay
 * loaded, because OpenSSL calls into it whenever the program frees one of its own TLS sessions. */
#include <dlfcn.h>
#include <stdlib.h>

int main(int argc, char **argv)
{
    void *library = argc == 2 ? dlopen(argv[1], RTLD_NOW) : NULL;

    if (library == NULL || dlclose(library) != 0)
        return EXIT_FAILURE;
    return dlopen(argv[1], RTLD_NOW | RTLD_NOLOAD) != NULL ? EXIT_SUCCESS : EXIT_FAILURE;
}
