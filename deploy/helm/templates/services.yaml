{{- $name := include "kvd.name" . -}}
# How nodes find each other, also before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: {{ $name }} }
  ports:
    {{- include "kvd.clientPorts" (list . "port") | nindent 4 }}
    - { name: peers, port: 7401 }
    - { name: http, port: 7480 }
---
# Where clients ask first.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
spec:
  selector: { app.kubernetes.io/name: {{ $name }} }
  ports:
    {{- include "kvd.clientPorts" (list . "port") | nindent 4 }}
