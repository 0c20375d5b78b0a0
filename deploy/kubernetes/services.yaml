# How nodes find each other, also before any of them is ready: none would be, else.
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
# Where clients ask first: kvctl --insecure -e kvd.kvd:7400
apiVersion: v1
kind: Service
metadata:
  name: kvd
spec:
  selector: { app.kubernetes.io/name: kvd }
  ports:
    - { name: clients, port: 7400 }
