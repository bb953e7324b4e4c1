/* SPDX-License-Identifier: MIT */
/* left_out.h -- the words with which a program refuses what its build has left out. */
#ifndef DECREE_BASE_LEFT_OUT_H
#define DECREE_BASE_LEFT_OUT_H

/* `part` is a value of the option `without` in meson_options.txt. */
#define LEFT_OUT(part) "this decree was built without the part '" part "'; use a build that has it"

#endif
