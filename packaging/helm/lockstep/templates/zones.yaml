{{- if .Values.zones.enabled }}
{{- $name := include "lockstep.name" . -}}
# Only the init container of a node gets this account's token, to read the zone of its machine.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-node
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "lockstep.labels" (list . "node") | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}.{{ .Release.Namespace }}
  labels: {{- include "lockstep.labels" (list . "node") | nindent 4 }}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $name }}.{{ .Release.Namespace }}
  labels: {{- include "lockstep.labels" (list . "node") | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $name }}.{{ .Release.Namespace }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-node, namespace: {{ quote .Release.Namespace }}}
{{- end }}
