apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "kvd.name" . }}
  labels: { app.kubernetes.io/name: {{ include "kvd.name" . }} }
  # It stays with the volumes, and tells the next install what they hold.
  annotations: { helm.sh/resource-policy: keep }
data:
  founded: {{ include "kvd.founded" . }}
  nodes: {{ quote .Values.nodes }}
  replicas: {{ quote .Values.replicas }}
  cluster.yaml: |
    {{- include "kvd.file" . | nindent 4 }}
