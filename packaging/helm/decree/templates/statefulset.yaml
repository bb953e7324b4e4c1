# SPDX-License-Identifier: MIT
{{- $name := include "decree.name" . }}
{{- $scheme := include "decree.scheme" . }}
{{- $domain := include "decree.domain" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "decree.metadata" (list . "member" $name) | nindent 2 }}
spec:
  replicas: {{ if or .Values.restoreFile .Values.recoverPod }}0{{ else }}{{ .Values.replicas }}{{ end }}
  serviceName: {{ $name }}-peers
  # No member is ready before a quorum runs, and the founding needs all of them.
  podManagementPolicy: Parallel
  # With a partition, a pod that is made anew during an upgrade has the new number of replicas.
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}
  minReadySeconds: 5
  selector:
    matchLabels:
      {{- include "decree.labels" (list . "member") | nindent 6 }}
  template:
    metadata:
      {{- include "decree.podMetadata" (list . "member") | nindent 6 }}
    spec:
      {{- include "decree.pod" . | nindent 6 }}
      {{- if .Values.affinity }}
      affinity: {{ toJson .Values.affinity }}
      {{- else }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "decree.labels" (list . "member") | nindent 20 }}
      {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- range . }}
        {{- $members := dict "matchLabels" (include "decree.labels" (list $ "member") | fromYaml) }}
        - {{ set (deepCopy .) "labelSelector" (.labelSelector | default $members) | toJson }}
        {{- end }}
      {{- end }}
      containers:
        - name: decree
          {{- include "decree.container" . | nindent 10 }}
          resources: {{ toJson .Values.resources }}
          # A member sizes its buffers when it starts.
          resizePolicy:
            - {resourceName: memory, restartPolicy: RestartContainer}
            - {resourceName: cpu, restartPolicy: NotRequired}
          command:
            - decree
            - serve
            - --name=$(POD_NAME)
            {{- include "decree.peerFlags" . | nindent 12 }}
            - --cluster-token={{ $name }}.{{ .Release.Namespace }}
            - --data=/var/lib/decree/data
            - --listen-peer-urls={{ $scheme }}://0.0.0.0:2380
            - --listen-client-urls={{ $scheme }}://0.0.0.0:2379
            - --advertise-client-urls={{ $scheme }}://$(POD_NAME).{{ $domain }}:2379
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --auto-compaction-retention={{ .Values.historyRetention }}
            {{- if .Values.tls.enabled }}
            - --cert-file=/etc/decree/server/tls.crt
            - --key-file=/etc/decree/server/tls.key
            {{- if .Values.tls.clientCertAuth }}
            - --trusted-ca-file=/etc/decree/server/ca.crt
            - --client-cert-auth
            {{- end }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ . | quote }}
            {{- end }}
          env:
            {{- include "decree.clientEnv" (list . (print "$(POD_NAME)." $domain)) | nindent 12 }}
            # This is a variable and not a flag, because an image of 0.3.0 would refuse the flag.
            - {name: DECREE_FOUND_ON_REQUEST, value: "true"}
            {{- if and .Values.networkPolicy (not .Values.tls.enabled) }}
            # The network policy guards the peer port, so `decree auth enable` may do without TLS.
            - {name: DECREE_PEER_ALLOW_PLAINTEXT, value: "true"}
            {{- end }}
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
          # The port is closed while a replica waits for its admission or reads its data. A restart would help with neither.
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 43200
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 8
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
            # Older controllers ignore minReadySeconds when they update parallel pods, so the probe makes that pause too.
            successThreshold: 3
          # The Service sends new connections to a deleted pod until each node has learnt of the deletion. The member serves them.
          lifecycle:
            preStop:
              exec: {command: [sleep, "5"]}
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - {name: data, mountPath: /var/lib/decree}
            {{- include "decree.tlsMounts" (list . "server" "peer" "root") | indent 12 }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      {{- if or .Values.tls.enabled .Values.extraVolumes }}
      volumes:
        {{- include "decree.tlsVolumes" (list . "server" "peer" "root") | indent 8 }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
      {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        {{- include "decree.claim" .Values.storage | nindent 8 }}
