{{- $name := include "kvd.name" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  annotations:
    kvd/storage: storage.size={{ .Values.storage.size }},storage.className={{ .Values.storage.className }}
    kvd/plaintext: {{ quote .Values.tls.plaintext }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.nodes }}
  podManagementPolicy: Parallel  # All must be up once for the cluster to be founded.
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $name }} }
  template:
    metadata:
      labels: { app.kubernetes.io/name: {{ $name }} }
      annotations:
        kvd/settings: {{ include "kvd.settings" . | sha256sum | quote }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      terminationGracePeriodSeconds: 90
      {{- if .Values.oneNodePerMachine }}
      affinity:
        podAntiAffinity:         # A machine that is lost takes one copy with it.
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: {{ $name }} }
      {{- end }}
      {{- if .Values.zones }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: { app.kubernetes.io/name: {{ $name }} }
      {{- end }}
      {{- include "kvd.pod" . | nindent 6 }}
      containers:
        - name: kvd
          {{- include "kvd.container" . | nindent 10 }}
          {{- if .Values.zones }}
          command:               # Each node tells the cluster its own zone.
            - sh
            - -ec
            - |
              sed "s/{ name: $KVD_NODE,/& zone: '$ZONE',/" /etc/kvd/cluster.yaml >/tmp/cluster.yaml
              exec kvd --config /tmp/cluster.yaml "$@"
            - kvd
          {{- end }}
          args: [--stay]         # After `kvctl leave`, until its pod is taken away.
          env:
            - name: KVD_NODE
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            {{- if .Values.zones }}
            {{- include "kvd.zone" . | nindent 12 }}
            {{- end }}
            {{- if not .Values.tls.plaintext }}
            - { name: KVCTL_CLUSTER_FILE, value: /etc/kvd/cluster.yaml }
            - { name: KVCTL_CERT, value: /etc/kvd-admin/tls.crt }
            - { name: KVCTL_KEY, value: /etc/kvd-admin/tls.key }
            {{- end }}
            {{- if not (hasKey (.Values.env | default dict) "HOME") }}
            - { name: HOME, value: /var/lib/kvd }  # For the records of kvctl undo.
            {{- end }}
            {{- if not (hasKey (.Values.env | default dict) "KVD_NOTES_DIR") }}
            - { name: KVD_NOTES_DIR, value: /dev/shm/kvd }  # It outlives the pod's containers.
            {{- end }}
            {{- range $key, $value := .Values.env }}
            - { name: {{ $key }}, value: {{ quote $value }} }
            {{- end }}
          ports:
            {{- include "kvd.clientPorts" (list . "containerPort") | nindent 12 }}
            - { name: peers, containerPort: 7401 }
            - { name: http, containerPort: 7480 }
          startupProbe:          # The next pod may stop when this one has caught up: up to a day.
            httpGet: { path: "/readyz?startup", port: http }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 43200
          livenessProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 10
            timeoutSeconds: 3
            failureThreshold: 3
          readinessProbe:        # From then on the Service sends clients here while it serves.
            httpGet: { path: /servez, port: http }
            periodSeconds: 1     # Three failures take less than the 5 s of timeouts.drain_delay.
            timeoutSeconds: 3
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/kvd }
            - { name: cluster, mountPath: /etc/kvd }
            {{- if .Values.zones }}
            - { name: tmp, mountPath: /tmp }
            {{- else }}
            - { name: data, mountPath: /tmp, subPath: tmp }
            {{- end }}
            {{- if not .Values.tls.plaintext }}
            - { name: tls, mountPath: /etc/kvd-tls, readOnly: true }
            - { name: admin, mountPath: /etc/kvd-admin, readOnly: true }
            {{- end }}
      volumes:
        - { name: cluster, configMap: { name: {{ $name }} } }
        {{- if .Values.zones }}
        - { name: tmp, emptyDir: {} }  # Only if needed, because kubectl drain stops at an emptyDir.
        {{- end }}
        {{- if not .Values.tls.plaintext }}
        - { name: tls, secret: { {{ include "kvd.secret" (list . "nodes") }} } }
        - { name: admin, secret: { {{ include "kvd.secret" (list . "admin") }} } }
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        {{- include "kvd.claim" .Values.storage | nindent 8 }}
