{{/* A founded cluster keeps its number. Like 0, `now` leaves the choice to the founder. */}}
{{- define "kvd.firstIndex" -}}
{{- $live := lookup "v1" "ConfigMap" .Release.Namespace (include "kvd.name" .) }}
{{- $founded := dig "data" "founded" "" $live | regexFind "[0-9]+$" | int64 }}
{{- .Values.firstIndex | int64 | default $founded }}
{{- end }}

{{/* The values that cannot change, as --set takes them. */}}
{{- define "kvd.founded" -}}
clusterName={{ include "kvd.cluster" . }},partitions={{ .Values.partitions }},firstIndex={{ include "kvd.firstIndex" . }}
{{- end }}

{{/* kvd sees a CPU limit, but no request. This is its own rule, applied to the request. */}}
{{- define "kvd.shards" -}}
{{- $resources := .Values.resources | default dict }}
{{- $request := dig "requests" "cpu" 1 $resources | toString }}
{{- $cpus := divf (trimSuffix "m" $request) (hasSuffix "m" $request | ternary 1000 1) | ceil | int }}
{{- if dig "limits" "cpu" "" $resources }}0
{{- else if le $cpus 4 }}1
{{- else }}{{ min 8 (div (add (mul $cpus 6) 8) 16) }}
{{- end }}
{{- end }}

{{/* The value `rules` as the section auth. Admins come first, so that no rule locks out the Jobs. */}}
{{- define "kvd.auth" -}}
{{- $prefix := print "kvd://" (include "kvd.cluster" .) "/" }}
{{- $rules := list (dict "identity" (print $prefix "admin/*") "allow" (list "read" "write" "admin")) }}
{{- range .Values.rules }}
{{- $rules = append $rules (set (deepCopy .) "identity" (print $prefix .identity)) }}
{{- end }}
{{- dict "rules" $rules | toJson }}
{{- end }}

{{/* The part of the cluster file whose change restarts the nodes. */}}
{{- define "kvd.settings" -}}
{{- $further := omit .Values.settings "defaults" | deepCopy }}
{{- if .Values.rules }}
{{- $_ := merge $further (dict "auth" (include "kvd.auth" . | fromJson)) }}
{{- end -}}
defaults:
  listen: "0.0.0.0:7400"
  peer_listen: "0.0.0.0:7401"
  http_listen: "0.0.0.0:7480"
  {{- if .Values.redis.enabled }}
  resp_listen: "0.0.0.0:{{ .Values.redis.port }}"
  {{- end }}
  {{- with .Values.redis.sentinelName }}
  {{- $_ := merge $further (dict "resp" (dict "sentinel_name" .)) }}
  sentinel_listen: "0.0.0.0:{{ $.Values.redis.sentinelPort }}"
  {{- end }}
  data_dir: /var/lib/kvd/${node}
  # 0 goes by the pod's CPU limit, or without a limit by all CPUs of the machine.
  shards: {{ dig "defaults" "shards" (include "kvd.shards" .) .Values.settings }}
{{- if .Values.tls.plaintext }}
# Every pod of the Kubernetes cluster may read and write.
tls: { mode: disabled, allow_insecure: true }
{{- else }}
tls:
  mode: mutual
  ca_file: /etc/kvd-tls/ca.crt
  cert_file: /etc/kvd-tls/tls.crt
  key_file: /etc/kvd-tls/tls.key
{{- end }}
{{- with $further }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "kvd.file" -}}
{{- $name := include "kvd.name" . -}}
version: 1
cluster:
  name: {{ include "kvd.cluster" . | quote }}
  partitions: {{ .Values.partitions }}  # About 100 for each node that there will ever be.
  {{- if ne (int .Values.replicas) 3 }}
  replication: {{ .Values.replicas }}
  {{- end }}
  {{- with include "kvd.firstIndex" . | int64 }}
  first_index: {{ . }}
  {{- end }}
nodes:  # Each is named like its pod. A node that the cluster does not know yet joins by itself.
  {{- range until (int .Values.nodes) }}
  {{- $host := printf "%s-%d.%s-nodes.%s.svc" $name . $name $.Release.Namespace }}
  - { name: {{ $name }}-{{ . }}, address: "{{ $host }}:7400"
      {{- if $.Values.redis.enabled }}, resp_advertise: "{{ $host }}:{{ $.Values.redis.port }}"{{ end }} }
  {{- end }}
{{ include "kvd.settings" . }}
{{- end }}
