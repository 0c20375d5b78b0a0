{{- /* What can be refused without a pod. scripts/check.sh has the rest. */}}
{{- $name := include "kvd.name" . }}
{{- $kubectl := print "kubectl -n " .Release.Namespace }}
{{- $tls := .Values.tls }}

{{- if or (not (regexMatch "^[a-z][a-z0-9-]{0,31}$" $name)) (regexMatch "kvd.*-(nodes|backup|restore|check|bind)$" $name) }}
{{- fail (print $name " cannot name a cluster. Name the release with a letter and at most 27 of a-z, 0-9 and -, "
    "and do not end with -nodes, -backup, -restore, -check or -bind.") }}
{{- end }}
{{- if not .Values.image }}
{{- fail "image is not set. Build deploy/container/Containerfile, push it, and add --set image=REGISTRY/kvd:TAG" }}
{{- end }}
{{- if ne 1 (len (compact (values (omit $tls "dnsNames")))) }}
{{- fail (print "Set exactly one of tls.certManager=true, tls.secrets and tls.plaintext=true. "
    "With plaintext, every pod of the Kubernetes cluster may read and write.") }}
{{- end }}
{{- if and $tls.secrets (not (and $tls.secrets.nodes $tls.secrets.admin)) }}
{{- fail "tls.secrets is incomplete. Name a Secret for both nodes and admin, as values.yaml describes." }}
{{- end }}
{{- if and $tls.dnsNames (not $tls.certManager) }}
{{- fail "tls.dnsNames needs tls.certManager=true. With tls.secrets, put the names into the certificate of the nodes." }}
{{- end }}
{{- if and (lt (int .Values.replicas) 3) (not .Values.allowFewerReplicas) }}
{{- fail (print "replicas=" .Values.replicas " is the number of copies of each key. The number of pods is nodes=" .Values.nodes ". "
    "With fewer than three copies, keys are unavailable while a pod is down, and only a backup replaces a lost volume. "
    "If you accept that, add --set allowFewerReplicas=true") }}
{{- end }}
{{- if and .Values.rules $tls.plaintext }}
{{- fail "rules need TLS, because a client has no identity without it. Set tls.certManager=true or tls.secrets instead of tls.plaintext." }}
{{- end }}
{{- if and .Values.rules (dig "auth" "rules" "" .Values.settings) }}
{{- fail "Both rules and settings.auth.rules are set. Put all rules into one of them." }}
{{- end }}
{{- if and .Values.redis.sentinelName (not .Values.redis.enabled) }}
{{- fail "redis.sentinelName needs the Redis port. Add --set redis.enabled=true" }}
{{- end }}
{{- if ne (empty .Values.backup.restic.repository) (empty .Values.backup.restic.secret) }}
{{- fail "Set both backup.restic.repository and backup.restic.secret, as values.yaml describes." }}
{{- end }}

{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $founded := lookup "v1" "ConfigMap" .Release.Namespace $name | dig "data" "founded" "" }}
{{- if and $founded (ne $founded (include "kvd.founded" .)) }}
{{- fail (print "The cluster on the volumes data-" $name "-* cannot change to " (include "kvd.founded" .) ".\n"
    "Run this command again with: --set " $founded "\n"
    "For other values, install a second release and restore a backup into it (manual/kubernetes.md)."
    (empty $set | ternary (print "\nIf those volumes are gone: " $kubectl " delete configmap " $name) "")) }}
{{- end }}

{{- with dig "metadata" "annotations" "kvd/storage" "" $set }}
{{- if ne . (print "storage.size=" $.Values.storage.size ",storage.className=" $.Values.storage.className) }}
{{- fail (print "Kubernetes cannot change the storage of a StatefulSet. Run this command again with: --set " . "\n"
    "Or enlarge each volume with: " $kubectl " edit pvc -l app.kubernetes.io/name=" $name "\n"
    "and then, before you upgrade: " $kubectl " delete statefulset " $name " --cascade=orphan") }}
{{- end }}
{{- if ne (get $set.metadata.annotations "kvd/plaintext") (toString $tls.plaintext) }}
{{- fail (print "tls.plaintext cannot change while nodes run, because nodes with and without TLS do not talk.\n"
    "To stop all nodes and keep their volumes: " $kubectl " delete statefulset " $name " --cascade=foreground\n"
    "Then run this command again.") }}
{{- end }}
{{- end }}
