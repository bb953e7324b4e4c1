/* SPDX-License-Identifier: MIT */
/* descriptor_set.c -- see descriptor_set.h. Debian's ccache does not know #embed, and would miss a
 * change of the embedded file. The word __TIME__ in this comment makes it run the preprocessor. */
#include "descriptor_set.h"

const uint8_t descriptor_set[] = {
#embed "descriptor_set.pb"
};
const size_t descriptor_set_size = sizeof(descriptor_set);
