{{/* The name of the StatefulSet, with which all other names begin. */}}
{{- define "kvd.name" -}}
{{ .Release.Name }}{{ if not (contains "kvd" .Release.Name) }}-kvd{{ end }}
{{- end }}

{{- define "kvd.cluster" -}}
{{ .Values.clusterName | default (include "kvd.name" .) }}
{{- end }}

{{/* How an operator runs kvctl. */}}
{{- define "kvd.kvctl" -}}
kubectl -n {{ .Release.Namespace }} exec {{ include "kvd.name" . }}-0 -- kvctl
{{- end }}

{{/* What the pods of nodes and Jobs have in common. */}}
{{- define "kvd.pod" -}}
automountServiceAccountToken: false
securityContext:
  runAsNonRoot: true
  {{- if ne (toString .Values.runAsUser) "auto" }}
  {{- $user := .Values.runAsUser | int64 }}
  runAsUser: {{ $user }}
  runAsGroup: {{ $user }}
  fsGroup: {{ $user }}
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
{{- range $key, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" "serviceAccountName" }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{- define "kvd.container" -}}
image: {{ .Values.image }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{- define "kvd.claim" -}}
accessModes: [ReadWriteOnce]
resources: { requests: { storage: {{ .size }} } }
{{- with .className }}
storageClassName: {{ quote . }}
{{- end }}
{{- end }}

{{/* (list $ ROLE): the Secret of nodes or admin. The mode is 0440: kvd refuses a key open to all. */}}
{{- define "kvd.secret" -}}
{{- $ := first . -}}
secretName: {{ get $.Values.tls.secrets (last .) | default (print (include "kvd.name" $) "-" (last .)) }}, defaultMode: 288
{{- end }}

{{- define "kvd.zone" -}}
- name: ZONE
  valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
{{- end }}

{{- define "kvd.clientPorts" -}}
{{- $redis := (first .).Values.redis -}}
- { name: clients, {{ last . }}: 7400 }
{{- if $redis.enabled }}
- { name: redis, {{ last . }}: {{ $redis.port }} }
{{- end }}
{{- if $redis.sentinelName }}
- { name: sentinel, {{ last . }}: {{ $redis.sentinelPort }} }
{{- end }}
{{- end }}
