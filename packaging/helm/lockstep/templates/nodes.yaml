{{- $name := include "lockstep.name" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-node
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "lockstep.labels" (list . "node") | nindent 4 }}
data: {{- include "lockstep.files" . | nindent 2 }}
---
# No eviction takes a second node away while one is not ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "lockstep.labels" (list . "node") | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "lockstep.selector" (list . "node") | nindent 6 }}
---
# The controller sets `replicas`, and evicts the pods that are to be updated.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "lockstep.labels" (list . "node") | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  updateStrategy: {type: OnDelete}
  ordinals: {start: 1}
  # No node is ready before a majority runs, so the pods must not wait for each other.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "lockstep.selector" (list . "node") | nindent 6 }}
  template:
    metadata:
      {{- include "lockstep.podMetadata" (list . (dict "checksum" (include "lockstep.checksum" .)) "node") | nindent 6 }}
    spec: {{- include "lockstep.node" . | nindent 6 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
