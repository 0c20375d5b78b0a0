# Rendered by deploy/helm/render. Edit your own copy; in kvd's sources, edit the chart.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: kvd-authority
spec:
  secretName: kvd-authority
  isCA: true
  commonName: kvd main
  duration: 87600h
  # With a new key, a renewed authority would not vouch for the certificates that are in use.
  privateKey: { algorithm: ECDSA, rotationPolicy: Never }
  issuerRef: { name: kvd-authority }
---
# All nodes share one, since the pods of a StatefulSet share their secrets.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: kvd-nodes
spec:
  secretName: kvd-nodes
  uris:
    - kvd://main/node/kvd-0
    - kvd://main/node/kvd-1
    - kvd://main/node/kvd-2
  # What clients dial: a node, or the service.
  dnsNames:
    - kvd-0.kvd-nodes.kvd.svc
    - kvd-1.kvd-nodes.kvd.svc
    - kvd-2.kvd-nodes.kvd.svc
    - kvd.kvd
    - kvd.kvd.svc
    - kvd.kvd.svc.cluster.local
    - kvd
  usages: [digital signature, server auth, client auth]
  privateKey: { algorithm: ECDSA }
  issuerRef: { name: kvd }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: kvd-admin
spec:
  secretName: kvd-admin
  uris: ["kvd://main/admin/kubernetes"]
  usages: [digital signature, client auth]
  privateKey: { algorithm: ECDSA }
  issuerRef: { name: kvd }
---
# An authority of the kvd cluster's own, and whom it names. SECURITY.md says what a name may do.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: kvd-authority
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: kvd
spec:
  ca: { secretName: kvd-authority }
