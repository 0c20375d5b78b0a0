{{- $name := include "kvd.name" . -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-check
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 600
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: { app.kubernetes.io/name: {{ $name }}-check }
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      restartPolicy: Never
      {{- include "kvd.pod" . | nindent 6 }}
      containers:
        - name: check
          {{- include "kvd.container" . | nindent 10 }}
          command: [sh, -ec, {{ .Files.Get "scripts/check.sh" | quote }}]
          env:
            {{- range $key, $value := .Values.env }}
            - { name: {{ $key }}, value: {{ quote $value }} }
            {{- end }}
            - { name: NAME, value: {{ $name }} }
            - { name: NAMESPACE, value: {{ quote .Release.Namespace }} }
            - { name: KVCTL, value: {{ include "kvd.kvctl" . }} }
            - name: UNBLOCK
              value: kubectl -n {{ .Release.Namespace }} delete secret -l owner=helm,name={{ .Release.Name }},status=pending-rollback
            - { name: NODES, value: {{ quote .Values.nodes }} }
            - { name: REPLICAS, value: {{ quote .Values.replicas }} }
            - { name: FOUNDED, value: {{ include "kvd.founded" . | quote }} }
            - { name: FILE, value: {{ include "kvd.file" . | quote }} }
            - { name: OWN_SECRET, value: {{ get .Values.tls.secrets "nodes" | quote }} }
            - { name: KVCTL_CLUSTER_FILE, value: /etc/kvd/cluster.yaml }
            {{- if not .Values.tls.plaintext }}
            - { name: KVCTL_CERT, value: /etc/kvd-admin/tls.crt }
            - { name: KVCTL_KEY, value: /etc/kvd-admin/tls.key }
            {{- end }}
            {{- if .Values.zones }}
            {{- include "kvd.zone" . | nindent 12 }}
            {{- end }}
          resources: {{ toJson .Values.backup.resources }}
          volumeMounts:
            - { name: tmp, mountPath: /tmp }
            - { name: cluster, mountPath: /etc/kvd }
            - { name: tls, mountPath: /etc/kvd-tls }
            - { name: admin, mountPath: /etc/kvd-admin }
      volumes:
        - { name: tmp, emptyDir: {} }
        - { name: cluster, configMap: { name: {{ $name }}, optional: true } }
        - { name: tls, secret: { {{ include "kvd.secret" (list . "nodes") }}, optional: true } }
        - { name: admin, secret: { {{ include "kvd.secret" (list . "admin") }}, optional: true } }
