{{- $name := include "lockstep.name" . }}
{{- $labels := merge (include "lockstep.labels" (list . "monitoring") | fromYaml) (.Values.monitoring.labels | default dict) }}
{{- if .Values.monitoring.serviceMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels: {{- include "lockstep.selector" (list . "node") | nindent 6 }}
  endpoints:
    - port: http
      # The alerts and the dashboard expect this job.
      relabelings:
        - {action: replace, targetLabel: job, replacement: lockstep}
{{- end }}
{{- if .Values.monitoring.prometheusRule }}
{{- /* The rules are those of packaging/monitoring, restricted to the nodes of this release. */}}
{{- $service := printf "%s-nodes" $name }}
{{- $own := printf "namespace=%q,service=%q" .Release.Namespace $service }}
{{- $alerts := .Files.Get "files/alerts.yml" | fromYaml }}
{{- if not $alerts.groups }}
{{- fail "files/alerts.yml of the chart has no rules: it is a link, so copy the chart with `helm package` or `cp -rL`" }}
{{- end }}
{{- range $group := $alerts.groups }}
{{- range $rule := $group.rules }}
{{- $expr := regexReplaceAll "\\b(up|lockstep_\\w+)\\b\\{?" $rule.expr "${0}@" | replace "{@" (printf "{%s," $own) | replace "@" (printf "{%s}" $own) }}
{{- $_ := set $rule "expr" $expr }}
{{- $_ := set $rule "labels" (merge (dict "namespace" $.Release.Namespace "service" $service) ($rule.labels | default dict)) }}
{{- end }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ toJson $labels }}
spec: {{- toYaml $alerts | nindent 2 }}
{{- end }}
