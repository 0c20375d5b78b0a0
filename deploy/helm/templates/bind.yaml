{{- $name := include "kvd.name" . }}
{{- $claim := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (print $name "-backup") }}
{{- if and .Values.backup.enabled (ne (dig "status" "phase" "" $claim) "Bound") -}}
# Most storage classes bind a volume at its first use. Without this Job, helm --wait would wait for the first backup.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-bind-{{ list .Chart.Version .Values | toJson | sha256sum | trunc 8 }}  # A Job cannot change.
spec:
  template:
    {{- with .Values.podAnnotations }}
    metadata: { annotations: {{ toJson . }} }
    {{- end }}
    spec:
      restartPolicy: Never
      {{- include "kvd.pod" . | nindent 6 }}
      containers:
        - name: bind
          {{- include "kvd.container" . | nindent 10 }}
          command: ["true"]
          resources: {{ toJson .Values.backup.resources }}
      volumes:
        - { name: backup, persistentVolumeClaim: { claimName: {{ $name }}-backup } }
{{- end }}
