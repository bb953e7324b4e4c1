# SPDX-License-Identifier: MIT
# docs/running/kubernetes.md explains the chart. The objects have the name of the release, written NAME below.

# Another NAME. It cannot change later, because the claims and the members have it.
fullnameOverride: ""

image:
  # The image of decree's Containerfile, in a registry of yours.
  repository: decree
  # Default: the chart's appVersion.
  tag: ""
  # Such as sha256:0123...; it replaces the tag.
  digest: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Three survive one failure, five survive two. Change the number with `helm upgrade`, not with `kubectl scale`.
# The chart allows up to 15.
replicas: 3
# History to keep; "0" keeps all.
historyRetention: 1h
# Further flags of `decree serve`, such as --quota-backend-bytes=8589934592.
extraArgs: []
# Further variables, volumes and mounts of the members, as in a pod, such as for the key of --auth-token=jwt.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
clusterDomain: cluster.local

# The Service for clients. Empty values leave the choice to Kubernetes.
service:
  type: ClusterIP
  labels: {}
  annotations: {}
  clusterIP: ""
  nodePort: 0
  loadBalancerClass: ""
  loadBalancerSourceRanges: []
  externalTrafficPolicy: ""

# The volume of each member. Kubernetes does not let an upgrade change these.
# 10Gi are enough for 4 GB of data. The quota of 32 GiB does not follow this size; lower it with extraArgs.
storage:
  size: 10Gi
  className: ""

# A member keeps within its limit of memory by itself.
resources:
  requests: {cpu: 100m, memory: 1Gi}
  limits: {memory: 1Gi}

tls:
  enabled: false
  # cert-manager makes two CAs and the three secrets. Otherwise they must exist, each with tls.crt, tls.key and ca.crt.
  certManager: false
  # Defaults: NAME-server, NAME-peer and NAME-root. The last is the client root, for the jobs and for `kubectl exec`.
  serverSecret: ""
  peerSecret: ""
  rootSecret: ""
  # Demand a certificate of every client.
  clientCertAuth: true

# A secret whose key "password" has the password of root. The jobs need it if users are on and clients show no certificates.
rootPasswordSecret: ""
auth:
  # A job adds root with that password, and switches users on. To switch them off again, run `decree auth disable`.
  enabled: false

# Lets only members reach the peer port, and only pods of the release's namespace the client port.
networkPolicy: true
# Further clients, as in `from` of a NetworkPolicy, such as [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}}].
# Without any, a Service of the type NodePort or LoadBalancer admits all.
clientsFrom: []

backup:
  enabled: false
  schedule: "17 * * * *"
  # So many snapshots of the present store stay. In a full claim the oldest make room for the next, but the newest always stays.
  keep: 24
  # An existing claim for the snapshots. By default the chart makes NAME-backups, and leaves it when it is uninstalled.
  claim: ""
  # Enough for 25 snapshots of a store of 2 GiB.
  size: 64Gi
  className: ""

# A PodMonitor and a PrometheusRule with alerts, for the Prometheus operator. The alert on backups needs kube-state-metrics.
monitoring:
  enabled: false
  labels: {}

# While one of these is set, no member runs, and a job prepares a volume.
# A file in the claim of the backups, from which a new cluster begins.
restoreFile: ""
# The pod, such as NAME-2, whose data become a new cluster after a lost majority.
recoverPod: ""

# With true, an empty store begins only when you ask for it. That is the default with Argo CD and `helm template`, which cannot
# tell a first installation from a total loss. Give them false only if the data may be lost.
manualFounding: null
# The revision whose upgrade may begin an empty store after all volumes are lost. helm refuses a wrong number.
# It has no effect under `helm template`.
newStoreRevision: 0
# The revision whose upgrade may endanger the cluster. A refused upgrade names the number, and later ones are checked again.
forceRevision: 0

# For the pods of the members. The values are strings, so quote a number, or pass it with --set-string.
podLabels: {}
podAnnotations: {}
# For the pods of all jobs, for example to keep a mesh's sidecar out.
jobLabels: {}
jobAnnotations: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
# Default: members prefer different nodes.
affinity: {}
# A constraint without a labelSelector counts the members.
topologySpreadConstraints: []
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 2379
  runAsGroup: 2379
  fsGroup: 2379
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
