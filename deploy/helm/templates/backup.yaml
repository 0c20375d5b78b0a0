{{- if .Values.backup.enabled -}}
# Give this volume a storage class that outlives the nodes' disks.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ include "kvd.name" . }}-backup
  annotations: { helm.sh/resource-policy: keep }
spec:
  {{- include "kvd.claim" .Values.backup.storage | nindent 2 }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "kvd.name" . }}-backup
spec:
  schedule: {{ .Values.backup.schedule | default (.Values.backup.frequent | ternary "*/5 * * * *" "15 4 * * *") | quote }}
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      activeDeadlineSeconds: {{ mul .Values.backup.deadlineHours 3600 }}  # A Job that hangs would hold up all later ones.
      template:
        {{- include "kvd.backupPod" (list . "backup") | nindent 8 }}
{{- end }}
