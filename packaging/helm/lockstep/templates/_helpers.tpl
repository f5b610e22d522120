{{/* The name of the StatefulSet, with which all other names begin. */}}
{{- define "lockstep.name" -}}
{{- if and (not .Values.nameOverride) (contains "lockstep" .Release.Name) }}{{ .Release.Name }}
{{- else }}{{ .Release.Name }}-{{ .Values.nameOverride | default "lockstep" }}
{{- end }}
{{- end }}

{{/* These two take a list of the root and the component. */}}
{{- define "lockstep.selector" -}}
app.kubernetes.io/name: {{ (first .).Values.nameOverride | default "lockstep" | quote }}
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{- define "lockstep.labels" -}}
{{ include "lockstep.selector" . }}
app.kubernetes.io/managed-by: {{ (first .).Release.Service }}
{{- end }}

{{/* The port at which the chart's own pods reach the nodes. */}}
{{- define "lockstep.port" -}}
{{- ternary 7443 7001 (eq .Values.tls.clients "required") -}}
{{- end }}

{{- define "lockstep.hasTls" -}}
{{- if or (ne .Values.tls.peers "disabled") (ne .Values.tls.clients "disabled") }}true{{ end -}}
{{- end }}

{{/* The value of an option in `config`, or nothing. It takes a list of the root and the option. */}}
{{- define "lockstep.option" -}}
{{- get ((first .).Values.config | default dict) (last .) -}}
{{- end }}

{{/* The ports for clients, but for those of DNS. */}}
{{- define "lockstep.ports" -}}
{{- if ne .Values.tls.clients "required" }}
- {name: clients, port: 7001}
{{- end }}
{{- if ne .Values.tls.clients "disabled" }}
- {name: clients-tls, port: 7443}
{{- end }}
{{- range $name := list "cluster-client" "etcd" "etcd-tls" "mqtt" "mqtt-tls" }}
{{- with include "lockstep.option" (list $ (printf "%s-port" $name)) | int }}
- {name: {{ $name }}, port: {{ . }}}
{{- end }}
{{- end }}
- {name: http, port: 8081}
{{- end }}

{{/* What all pods have in common. */}}
{{- define "lockstep.pod" -}}
# Kubernetes would otherwise set variables that begin with LOCKSTEP_, which is how a node gets its options.
enableServiceLinks: false
{{- $context := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- if not (.Capabilities.APIVersions.Has "security.openshift.io/v1") }}{{/* OpenShift chooses the ids itself. */}}
{{- $_ := merge $context (dict "runAsUser" 7001 "runAsGroup" 7001 "fsGroup" 7001) }}
{{- end }}
{{- range $key, $value := .Values.podSecurityContext }}
{{- $_ := set $context $key $value }}
{{- end }}
securityContext: {{ toJson $context }}
{{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- with get $.Values $key }}
{{ $key }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}

{{- define "lockstep.container" -}}
image: {{ .Values.image | quote }}
imagePullPolicy: {{ .Values.imagePullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "lockstep.password" -}}
secretKeyRef:
  name: {{ .Values.auth.existingSecret | default (printf "%s-password" (include "lockstep.name" .)) | quote }}
  key: password
{{- end }}

{{/* For the scripts, and for `lockstep` in `kubectl exec`. The founders answer even while no pod is ready. */}}
{{- define "lockstep.env" -}}
{{- $name := include "lockstep.name" . }}
{{- $port := include "lockstep.port" . }}
{{- $addresses := list }}
{{- range $pod := list 1 2 3 }}
{{- $addresses = append $addresses (printf "%s-%d.%s-nodes.%s.svc:%s" $name $pod $name $.Release.Namespace $port) }}
{{- end -}}
- {name: NAME, value: {{ quote $name }}}
- {name: NAMESPACE, value: {{ quote .Release.Namespace }}}
- {name: PORT, value: {{ quote $port }}}
- {name: MAINTENANCE, value: {{ quote .Values.maintenance }}}
- name: REDISCLI_AUTH
  valueFrom: {{- include "lockstep.password" . | nindent 4 }}
- name: LOCKSTEP_CLI_ADDRESS
  value: {{ printf "%s.%s.svc:%s" $name .Release.Namespace $port | prepend $addresses | join "," | quote }}
{{- if eq .Values.tls.clients "required" }}
- {name: LOCKSTEP_CLI_TLS, value: "yes"}
- {name: LOCKSTEP_CLI_CACERT, value: /tls/ca.crt}
- {name: LOCKSTEP_CLI_CERT, value: /tls/tls.crt}
- {name: LOCKSTEP_CLI_KEY, value: /tls/tls.key}
- {name: LOCKSTEP_CLI_SNI, value: lockstep-node}
{{- else }}
- {name: LOCKSTEP_CLI_TLS, value: "no"}
{{- end }}
{{- end }}

{{- define "lockstep.tlsVolume" -}}
- name: tls
  secret:
    secretName: {{ .Values.tls.existingSecret | default (printf "%s-tls" (include "lockstep.name" .)) | quote }}
    defaultMode: 288 # 0440
{{- end }}

{{- define "lockstep.conf" -}}
{{- if include "lockstep.hasTls" . -}}
tls-ca-cert-file /tls/ca.crt
tls-cert-file /tls/tls.crt
tls-key-file /tls/tls.key
{{ end -}}
tls-cluster {{ get (dict "disabled" "no" "optional" "optional" "required" "yes") .Values.tls.peers }}
{{- if ne .Values.tls.peers "required" }}
protected-mode no
{{- end }}
{{- if ne .Values.tls.clients "disabled" }}
tls-port 7443
tls-auth-clients {{ ternary "yes" "no" .Values.tls.clientCertificates }}
{{- end }}
{{- if eq .Values.tls.clients "required" }}
port 0
{{- end }}
{{- range $name, $value := omit (.Values.config | default dict) "client-mode" "http-names" }}
{{- if kindIs "bool" $value }}
{{ $name }} {{ ternary "yes" "no" $value }}
{{- else if kindIs "string" $value }}{{/* `quote` has escapes that the node does not know. */}}
{{ $name }} "{{ $value | replace "\\" "\\\\" | replace "\"" "\\\"" | replace "\n" "\\n" | replace "\r" "\\r" }}"
{{- else }}
{{ $name }} {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{/* The files of the nodes' pods. */}}
{{- define "lockstep.files" -}}
lockstep.conf: {{ print (include "lockstep.conf" .) "\n" | quote }}
{{ (.Files.Glob "files/{common,node,zone}.sh").AsConfig }}
{{- end }}

{{/* The metadata of a pod. It takes a list of the root, the annotations and the component. */}}
{{- define "lockstep.podMetadata" -}}
{{- $values := (first .).Values -}}
labels: {{ merge (include "lockstep.selector" . | fromYaml) ($values.podLabels | default dict) | toJson }}
annotations: {{ merge (index . 1) ($values.podAnnotations | default dict) | toJson }}
{{- end }}
