{{- $name := include "lockstep.name" . -}}
# Gives each pod a name in DNS. The nodes must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "lockstep.labels" (list . "node") | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "lockstep.selector" (list . "node") | nindent 4 }}
  ports:
    - {name: peers, port: 17001}
    {{- include "lockstep.ports" . | trim | nindent 4 }}
---
# One address for clients. It leads only to nodes that are ready, and every node takes writes.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "lockstep.labels" (list . "clients") | nindent 4 }}
spec:
  selector: {{- include "lockstep.selector" (list . "node") | nindent 4 }}
  ports: {{- include "lockstep.ports" . | trim | nindent 4 }}
{{- with include "lockstep.option" (list . "dns-port") | int }}
---
# An upgrade merges a Service's ports by their numbers, and would lose one of these two. So each number has a new Service.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-dns-{{ . }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "lockstep.labels" (list $ "dns") | nindent 4 }}
spec:
  selector: {{- include "lockstep.selector" (list $ "node") | nindent 4 }}
  ports:
    - {name: dns, port: {{ . }}}
    - {name: dns-udp, port: {{ . }}, protocol: UDP}
{{- end }}
