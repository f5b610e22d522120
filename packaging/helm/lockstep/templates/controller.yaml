{{- $name := include "lockstep.name" . }}
{{- $files := (.Files.Glob "files/{common,controller}.sh").AsConfig }}
{{- $pods := list }}
{{- range $pod := untilStep 1 65 1 }}
{{- $pods = append $pods (printf "%s-%d" $name $pod) }}
{{- end }}
{{- $users := list }}
{{- range $user, $each := .Values.users }}
{{- $users = append $users (printf "%s %s" $user $each.rules) }}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-controller
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "lockstep.labels" (list . "controller") | nindent 4 }}
data: {{- $files | nindent 2 }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-controller
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "lockstep.labels" (list . "controller") | nindent 4 }}
---
# It can touch only this release's nodes, and no volume.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-controller
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "lockstep.labels" (list . "controller") | nindent 4 }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], verbs: [get], resourceNames: [{{ $name }}]}
  - {apiGroups: [apps], resources: [statefulsets/scale], verbs: [patch], resourceNames: [{{ $name }}]}
  - {apiGroups: [""], resources: [pods], verbs: [get, delete], resourceNames: {{ toJson $pods }}}
  - {apiGroups: [""], resources: [pods/eviction], verbs: [create], resourceNames: {{ toJson $pods }}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-controller
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "lockstep.labels" (list . "controller") | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-controller}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-controller, namespace: {{ quote .Release.Namespace }}}
---
# Every change of the values that concerns the nodes replaces this pod, so waiting for it is waiting for the change.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-controller
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "lockstep.labels" (list . "controller") | nindent 4 }}
spec:
  replicas: 1
  strategy: {type: Recreate}
  progressDeadlineSeconds: 86400
  selector:
    matchLabels: {{- include "lockstep.selector" (list . "controller") | nindent 6 }}
  template:
    metadata:
      {{- include "lockstep.podMetadata" (list . (dict "checksum" (sha256sum $files)) "controller") | nindent 6 }}
    spec:
      {{- include "lockstep.pod" . | nindent 6 }}
      serviceAccountName: {{ $name }}-controller
      terminationGracePeriodSeconds: 3
      containers:
        - name: controller
          {{- include "lockstep.container" . | nindent 10 }}
          command: [sh, /chart/controller.sh]
          env:
            {{- include "lockstep.env" . | nindent 12 }}
            - {name: REPLICAS, value: {{ int .Values.replicas | quote }}}
            - {name: CHECKSUM, value: {{ include "lockstep.checksum" . | quote }}}
            - {name: USERS, value: {{ join "\n" $users | replace "$" "$$" | quote }}}
          readinessProbe:
            exec:
              command: [test, -e, /tmp/settled]
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 1
          resources:
            requests: {cpu: 20m, memory: 64Mi}
            limits: {memory: 256Mi}
          volumeMounts:
            - {name: chart, mountPath: /chart, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- if eq .Values.tls.clients "required" }}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- end }}
            {{- if .Values.users }}
            - {name: users, mountPath: /users, readOnly: true}
            {{- end }}
      volumes:
        - {name: chart, configMap: {name: {{ $name }}-controller}}
        - {name: tmp, emptyDir: {}}
        {{- if eq .Values.tls.clients "required" }}
        {{- include "lockstep.tlsVolume" . | nindent 8 }}
        {{- end }}
        {{- with .Values.users }}
        - name: users
          projected:
            defaultMode: 288 # 0440
            sources:
              {{- range $user, $each := . }}
              - secret: {name: {{ quote $each.existingSecret }}, items: [{key: password, path: {{ quote $user }}}]}
              {{- end }}
        {{- end }}
