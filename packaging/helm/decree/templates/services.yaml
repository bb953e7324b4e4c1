# SPDX-License-Identifier: MIT
apiVersion: v1
kind: Service
metadata:
  {{- include "decree.metadata" (list . "member" .Release.Name) | nindent 2 }}
spec:
  selector:
    {{- include "decree.labels" (list . "member") | nindent 4 }}
  ports:
    - {name: client, port: 2379, targetPort: client}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "decree.metadata" (list . "member" (print .Release.Name "-peers")) | nindent 2 }}
spec:
  clusterIP: None
  # Members must find each other before they can be ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "decree.labels" (list . "member") | nindent 4 }}
  ports:
    - {name: client, port: 2379, targetPort: client}
    - {name: peer, port: 2380, targetPort: peer}
