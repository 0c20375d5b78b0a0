{{- if .Values.backup.enabled -}}
# Only a pattern for `kubectl create job --from`. It never runs by itself: February has no 31st.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "kvd.name" . }}-restore
spec:
  schedule: "0 0 31 2 *"
  suspend: true
  jobTemplate:
    spec:
      backoffLimit: 0
      ttlSecondsAfterFinished: 86400
      template:
        {{- include "kvd.backupPod" (list . "restore") | nindent 8 }}
{{- end }}
