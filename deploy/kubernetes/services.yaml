# Rendered by deploy/helm/render. Edit your own copy; in kvd's sources, edit the chart.
# How nodes find each other, also before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: kvd-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: kvd }
  ports:
    - { name: clients, port: 7400 }
    - { name: peers, port: 7401 }
    - { name: http, port: 7480 }
---
# Where clients ask first.
apiVersion: v1
kind: Service
metadata:
  name: kvd
spec:
  selector: { app.kubernetes.io/name: kvd }
  ports:
    - { name: clients, port: 7400 }
