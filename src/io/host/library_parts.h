/* SPDX-License-Identifier: MIT */
/* library_parts.h -- says which optional parts the library has. Only `scripts/plain-sources --only`
 * leaves parts out; it then defines these macros itself.
 *
 * A node calls a part only if it has an object of that part, such as the core of the registers. So
 * only the places that make such an object ask here. The other parts need no macro, because a
 * program gets their objects from public functions, which the linker then misses.
 */
#ifndef DECREE_HOST_LIBRARY_PARTS_H
#define DECREE_HOST_LIBRARY_PARTS_H

#ifndef LIBRARY_HAS_REGISTERS
#define LIBRARY_HAS_REGISTERS 1
#define LIBRARY_HAS_ADMIN 1
#define LIBRARY_HAS_DISK 1
#define LIBRARY_HAS_STORAGE 1
#endif

#define LIBRARY_LACKS(part)                           \
    "this libdecree is built without the part '" part \
    "'; add it to --only of plain-sources, or to CMake's DECREE_ONLY"

#endif
