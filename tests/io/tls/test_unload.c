/* SPDX-License-Identifier: MIT */
/* test_unload.c -- dlclose() leaves the library in place, because OpenSSL calls into it whenever the
 * program frees a session of its own. */
#include <dlfcn.h>
#include <stdlib.h>

int main(int argc, char **argv)
{
    void *library = argc == 2 ? dlopen(argv[1], RTLD_NOW) : NULL;

    if (library == NULL || dlclose(library) != 0)
        return EXIT_FAILURE;
    return dlopen(argv[1], RTLD_NOW | RTLD_NOLOAD) != NULL ? EXIT_SUCCESS : EXIT_FAILURE;
}
