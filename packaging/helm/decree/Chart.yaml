# SPDX-License-Identifier: MIT
apiVersion: v2
name: decree
description: A replicated key-value store with etcd's API
type: application
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">=1.27.0-0"
