{{/* The pod of a node. Nothing here may depend on `replicas` or `users`, since a change restarts all nodes. */}}
{{- define "lockstep.node" -}}
{{- $name := include "lockstep.name" . -}}
{{ include "lockstep.pod" . }}
automountServiceAccountToken: false
terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
{{- if .Values.oneNodePerMachine }}
affinity:
  podAntiAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      - topologyKey: kubernetes.io/hostname
        labelSelector:
          matchLabels: {{- include "lockstep.selector" (list . "node") | nindent 12 }}
{{- end }}
{{- if .Values.zones.enabled }}
serviceAccountName: {{ $name }}-node
topologySpreadConstraints:
  - topologyKey: {{ .Values.zones.label | quote }}
    maxSkew: 1
    minDomains: 3
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {{- include "lockstep.selector" (list . "node") | nindent 8 }}
initContainers:
  - name: zone
    {{- include "lockstep.container" . | nindent 4 }}
    command: [sh, /chart/zone.sh]
    env:
      - {name: ZONE_LABEL, value: {{ .Values.zones.label | quote }}}
      - {name: MACHINE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
    resources: {{ .Values.resources | default dict | toJson }}
    volumeMounts:
      - {name: chart, mountPath: /chart, readOnly: true}
      - {name: zone, mountPath: /zone}
      - {name: token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
{{- end }}
containers:
  - name: lockstep
    {{- include "lockstep.container" . | nindent 4 }}
    command: [sh, /chart/node.sh]
    env:
      {{- include "lockstep.env" . | nindent 6 }}
      - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
      - {name: LOCKSTEP_MACHINE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
      - {name: LOCKSTEP_DATA, value: /data}
      - {name: LOCKSTEP_LISTEN, value: "0.0.0.0:7001"}
      - {name: LOCKSTEP_HTTP_PORT, value: "8081"}
      {{- $httpNames := list (include "lockstep.option" (list . "http-names") | replace "$" "$$") }}
      {{- range $suffix := list "" ".%s" ".%s.svc" ".%s.svc.cluster.local" }}
      {{- $domain := replace "%s" $.Release.Namespace $suffix }}
      {{- range $host := list "%s" "%s-nodes" "*.%s-nodes" }}
      {{- $httpNames = append $httpNames (print (printf $host (include "lockstep.name" $)) $domain) }}
      {{- end }}
      {{- end }}
      - {name: LOCKSTEP_HTTP_NAMES, value: {{ compact $httpNames | join "," | quote }}}
      - {name: LOCKSTEP_CLIENT_MODE, value: {{ include "lockstep.option" (list . "client-mode") | replace "$" "$$" | default "standalone" | quote }}}
      - name: LOCKSTEP_REQUIREPASS
        valueFrom: {{- include "lockstep.password" . | nindent 10 }}
    ports:
      - {name: peers, containerPort: 17001}
      {{- include "lockstep.ports" . | replace " port: " " containerPort: " | trim | nindent 6 }}
    {{- if not .Values.maintenance }}
    # The port is closed while a new pod waits for its invitation.
    startupProbe:
      httpGet: {path: /livez, port: http}
      periodSeconds: 1
      timeoutSeconds: 3
      failureThreshold: 600
    # This needs no majority, and also passes while the node loads its data.
    livenessProbe:
      httpGet: {path: /livez, port: http}
      periodSeconds: 10
      timeoutSeconds: 3
      failureThreshold: 6
    readinessProbe:
      httpGet: {path: /readyz, port: http}
      periodSeconds: 2
      timeoutSeconds: 3
      failureThreshold: 2
    # This is for evictions by others, which know only readiness. It can delay the stop, but not prevent it.
    lifecycle:
      preStop:
        exec:
          command:
            - timeout
            - {{ sub .Values.terminationGracePeriodSeconds 15 | quote }}
            - curl
            - --silent
            - --fail
            - --noproxy
            - "*"
            - --retry
            - "100000"
            - --retry-delay
            - "1"
            - http://127.0.0.1:8081/can-stop
    {{- end }}
    resources: {{ .Values.resources | default dict | toJson }}
    volumeMounts:
      - {name: data, mountPath: /data}
      - {name: chart, mountPath: /chart, readOnly: true}
      {{- if include "lockstep.hasTls" . }}
      - {name: tls, mountPath: /tls, readOnly: true}
      {{- end }}
      {{- if .Values.zones.enabled }}
      - {name: zone, mountPath: /zone, readOnly: true}
      {{- end }}
volumes:
  - name: chart
    configMap: {name: {{ $name }}-node}
  {{- if include "lockstep.hasTls" . }}
  {{- include "lockstep.tlsVolume" . | nindent 2 }}
  {{- end }}
  {{- if .Values.zones.enabled }}
  - {name: zone, emptyDir: {}}
  - name: token
    projected:
      sources:
        - serviceAccountToken: {path: token}
        - configMap: {name: kube-root-ca.crt}
  {{- end }}
{{- end }}

{{/* It changes exactly when the nodes must restart. */}}
{{- define "lockstep.checksum" -}}
{{- list (include "lockstep.node" .) (include "lockstep.files" .) .Values.podLabels .Values.podAnnotations | toJson | sha256sum -}}
{{- end }}
