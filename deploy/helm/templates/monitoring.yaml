{{- if .Values.monitoring.enabled }}
{{- $name := include "kvd.name" . }}
{{- $cluster := print .Release.Namespace "/" .Release.Name -}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels: {{ toJson .Values.monitoring.labels }}
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $name }} }
  podMetricsEndpoints:
    - port: http
      interval: 15s
      relabelings:  # The labels that the alerts and the dashboard expect.
        - { targetLabel: job, replacement: kvd }
        - { targetLabel: cluster, replacement: {{ $cluster }} }
        - { targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name] }
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{ toJson .Values.monitoring.labels }}
spec:
  groups:
    - name: backups
      rules:  # Tells the alerts what kube-state-metrics knows of this cluster's backups, and its size.
        - record: kvd_backup_last_success_timestamp_seconds
          expr: max(kube_cronjob_status_last_successful_time{namespace="{{ .Release.Namespace }}", cronjob="{{ $name }}-backup"})
          labels: { cluster: {{ $cluster }} }
        - record: kvd:nodes_wanted  # A pending pod is no target, so `up` cannot tell that it is missing.
          expr: vector({{ .Values.nodes }})
          labels: { cluster: {{ $cluster }} }
    {{- with .Values.monitoring.alerts }}
    {{- (fromYaml .).groups | required "monitoring.alerts has no groups. Give it with --set-file." | toYaml | nindent 4 }}
    {{- end }}
{{- end }}
