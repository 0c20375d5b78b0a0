{{- define "kvd.script.backup" -}}
{{- $backup := .Values.backup -}}
kvctl backup create /backup/kvd{{ if $backup.frequent }} --frequent{{ end }}{{ with $backup.rate }} --rate {{ . }}{{ end }}
{{- if $backup.frequent }}
# prune reads all backups that it keeps, so it runs once an hour.
find /backup/ -maxdepth 1 -name pruned -mmin -60 | grep -q . && exit
kvctl backup prune /backup/kvd --keep-within 2h --keep-hourly 24 --keep-daily 7
{{- else if $backup.restic.repository }}
# Each retry of a failed upload adds a backup. Those must not displace the backups of earlier days.
kvctl backup prune /backup/kvd --keep 7 --keep-daily 7
{{- else }}
kvctl backup prune /backup/kvd --keep 7  # It verifies them, too.
{{- end }}
{{- if $backup.restic.repository }}
{{ .Files.Get "scripts/restic.sh" }}{{ .Files.Get "scripts/upload.sh" }}
{{- end }}
{{- if $backup.frequent }}
touch /backup/pruned
{{- end }}
{{- end }}

{{- define "kvd.script.restore" -}}
{{ if .Values.backup.restic.repository }}{{ .Files.Get "scripts/restic.sh" }}{{ end }}
{{- .Files.Get "scripts/restore.sh" | trim }}
{{- end }}

{{/* (list $ TASK): the pod of the task backup or restore. It is an admin, because only an admin may
     read or write the access policy. */}}
{{- define "kvd.backupPod" -}}
{{- $ := first . }}
{{- $task := last . }}
{{- $name := include "kvd.name" $ }}
{{- $restic := $.Values.backup.restic }}
{{- $downloads := and $restic.repository (eq $task "restore") -}}
metadata:
  labels: { app.kubernetes.io/name: {{ $name }}-{{ $task }} }
  {{- with $.Values.podAnnotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  restartPolicy: Never
  {{- if eq $task "backup" }}
  terminationGracePeriodSeconds: 1  # The shell ignores SIGTERM, and the Job's next pod needs the folder.
  {{- end }}
  {{- include "kvd.pod" $ | nindent 2 }}
  containers:
    - name: kvctl
      {{- include "kvd.container" $ | nindent 6 }}
      command: [sh, -ec]
      args:
        - |
          {{- include (print "kvd.script." $task) $ | nindent 10 }}
      env:
        - { name: KVCTL_CLUSTER_FILE, value: /etc/kvd/cluster.yaml }
        - { name: RELEASE, value: {{ $.Release.Namespace }}/{{ $.Release.Name }} }
        {{- if not $.Values.tls.plaintext }}
        - { name: KVCTL_CERT, value: /etc/kvd-tls/tls.crt }
        - { name: KVCTL_KEY, value: /etc/kvd-tls/tls.key }
        {{- end }}
      {{- if $restic.repository }}
        - { name: RESTIC_REPOSITORY, value: {{ quote $restic.repository }} }
        - { name: KEEP_DAYS, value: {{ quote $restic.keepDays }} }
      envFrom:
        - secretRef: { name: {{ quote $restic.secret }}, optional: true }  # The script says what is missing.
      {{- end }}
      resources:
        {{- toYaml $.Values.backup.resources | nindent 8 }}
      volumeMounts:
        - { name: backup, mountPath: /backup }
        - { name: cluster, mountPath: /etc/kvd }
        {{- if $restic.repository }}
        - { name: tmp, mountPath: /tmp }
        {{- end }}
        {{- if not $.Values.tls.plaintext }}
        - { name: tls, mountPath: /etc/kvd-tls, readOnly: true }
        {{- end }}
        {{- if $downloads }}
        - { name: download, mountPath: /download }
        {{- end }}
  volumes:
    - { name: backup, persistentVolumeClaim: { claimName: {{ $name }}-backup } }
    - { name: cluster, configMap: { name: {{ $name }} } }
    {{- if $restic.repository }}
    - { name: tmp, emptyDir: {} }
    {{- end }}
    {{- if not $.Values.tls.plaintext }}
    - { name: tls, secret: { {{ include "kvd.secret" (list $ "admin") }} } }
    {{- end }}
    {{- if $downloads }}
    - name: download
      ephemeral:
        volumeClaimTemplate:
          spec:
            {{- include "kvd.claim" $.Values.backup.storage | nindent 12 }}
    {{- end }}
{{- end }}
