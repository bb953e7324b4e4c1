/* SPDX-License-Identifier: MIT */
/* etcd_fakes.h -- stand-ins for cryptography and JWTs: quick, deterministic, and without any secrecy. */
#ifndef DECREE_SIM_ETCD_FAKES_H
#define DECREE_SIM_ETCD_FAKES_H

#include "etcd_ports.h"

extern const struct etcd_crypto etcd_fake_crypto;

struct etcd_jwt etcd_fake_jwt(uint64_t life_seconds);

#endif
