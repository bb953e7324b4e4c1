/* SPDX-License-Identifier: MIT */
/* etcd_fakes.h -- stand-ins for cryptography, JWTs and files: quick, deterministic, and without any secrecy. */
#ifndef DECREE_SIM_ETCD_FAKES_H
#define DECREE_SIM_ETCD_FAKES_H

#include "bolt.h"
#include "etcd_ports.h"

extern const struct etcd_crypto etcd_fake_crypto;

struct etcd_jwt etcd_fake_jwt(uint64_t life_seconds);

/* Returns a file that has these bytes, which are borrowed. */
struct bolt_file etcd_fake_file(struct kv_bytes *bytes);

#endif
