{{- if .Values.backup.enabled }}
{{- $name := include "lockstep.name" . }}
{{- $backup := .Values.backup }}
{{- if not (or $backup.remote $backup.volume.existingClaim) }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}-backup
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "lockstep.labels" (list . "backup") | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
spec:
  accessModes: [ReadWriteOnce]
  {{- with $backup.volume.className }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests: {storage: {{ $backup.volume.size }}}
---
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-backup
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "lockstep.labels" (list . "backup") | nindent 4 }}
spec:
  replicas: 1
  # Only one process may append to a backup.
  strategy: {type: Recreate}
  selector:
    matchLabels: {{- include "lockstep.selector" (list . "backup") | nindent 6 }}
  template:
    metadata: {{- include "lockstep.podMetadata" (list . dict "backup") | nindent 6 }}
    spec:
      {{- include "lockstep.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      containers:
        - name: backup
          {{- include "lockstep.container" . | nindent 10 }}
          {{- if .Values.maintenance }}
          command: [sh, -c, "trap 'exit 0' TERM; sleep infinity & wait"]
          {{- else }}
          command:
            - sh
            - -c
            - {{ if not $backup.remote }}mkdir -p "$BACKUP" && {{ end }}exec lockstep backup save "$BACKUP" "$@"
            - sh
            - --follow
            - --new-file-every={{ $backup.newFileEvery }}
            - --keep={{ $backup.keep }}
            {{- if $backup.keySecret }}
            - --key-file=/backup-key/key
            {{- end }}
          {{- end }}
          env:
            {{- include "lockstep.env" . | nindent 12 }}
            - {name: TMPDIR, value: /tmp}
            {{- if $backup.remote }}
            - {name: BACKUP, value: {{ printf "rclone:%s" $backup.remote | replace "$" "$$" | quote }}}
            - {name: RCLONE_CONFIG, value: /rclone/rclone.conf}
            - {name: HOME, value: /tmp}
            {{- else }}
            - {name: BACKUP, value: {{ printf "/backups/%s" $backup.volume.directory | quote }}}
            {{- end }}
          {{- with $backup.remoteSecret }}
          envFrom:
            - secretRef: {name: {{ quote . }}}
          {{- end }}
          resources: {{ toJson $backup.resources }}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            {{- if not $backup.remote }}
            - {name: backups, mountPath: /backups}
            {{- end }}
            {{- if $backup.remoteSecret }}
            - {name: rclone, mountPath: /rclone, readOnly: true}
            {{- end }}
            {{- if $backup.keySecret }}
            - {name: key, mountPath: /backup-key, readOnly: true}
            {{- end }}
            {{- if eq .Values.tls.clients "required" }}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        {{- if not $backup.remote }}
        - name: backups
          persistentVolumeClaim:
            claimName: {{ $backup.volume.existingClaim | default (printf "%s-backup" $name) | quote }}
        {{- end }}
        {{- with $backup.remoteSecret }}
        - {name: rclone, secret: {secretName: {{ quote . }}, defaultMode: 288}} # 0440
        {{- end }}
        {{- with $backup.keySecret }}
        - {name: key, secret: {secretName: {{ quote . }}, defaultMode: 288}} # 0440
        {{- end }}
        {{- if eq .Values.tls.clients "required" }}
        {{- include "lockstep.tlsVolume" . | nindent 8 }}
        {{- end }}
{{- end }}
