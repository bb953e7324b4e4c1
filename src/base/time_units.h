/* SPDX-License-Identifier: MIT */
/* time_units.h -- converts units of time. MS_NS is a millisecond in nanoseconds, and so on. */
#ifndef DECREE_BASE_TIME_UNITS_H
#define DECREE_BASE_TIME_UNITS_H

#include <stdint.h>

#define MS_NS UINT64_C(1000000)
#define SECOND_NS UINT64_C(1000000000)

#endif
