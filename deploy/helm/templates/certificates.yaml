{{- if .Values.tls.certManager }}
{{- $cluster := include "kvd.cluster" . }}
{{- $name := include "kvd.name" . -}}
# An authority of the kvd cluster's own, and whom it names. SECURITY.md says what a name may do.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-authority
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-authority
spec:
  secretName: {{ $name }}-authority
  isCA: true
  commonName: kvd {{ $cluster }}
  duration: 87600h
  # With a new key, a renewed authority would not vouch for the certificates that are in use.
  privateKey: { algorithm: ECDSA, rotationPolicy: Never }
  issuerRef: { name: {{ $name }}-authority }
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}
spec:
  ca: { secretName: {{ $name }}-authority }
---
# All nodes share one, since the pods of a StatefulSet share their secrets.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-nodes
spec:
  secretName: {{ $name }}-nodes
  uris:
    {{- range until (int .Values.nodes) }}
    - kvd://{{ $cluster }}/node/{{ $name }}-{{ . }}
    {{- end }}
  # What clients dial: a node, or the service.
  dnsNames:
    {{- range until (int .Values.nodes) }}
    - {{ $name }}-{{ . }}.{{ $name }}-nodes.{{ $.Release.Namespace }}.svc
    {{- end }}
    - {{ $name }}.{{ .Release.Namespace }}
    - {{ $name }}.{{ .Release.Namespace }}.svc
    - {{ $name }}.{{ .Release.Namespace }}.svc.cluster.local
    - {{ $name }}
    {{- range .Values.tls.dnsNames }}
    - {{ quote . }}
    {{- end }}
  usages: [digital signature, server auth, client auth]
  privateKey: { algorithm: ECDSA }
  issuerRef: { name: {{ $name }} }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-admin
spec:
  secretName: {{ $name }}-admin
  uris: ["kvd://{{ $cluster }}/admin/kubernetes"]
  usages: [digital signature, client auth]
  privateKey: { algorithm: ECDSA }
  issuerRef: { name: {{ $name }} }
{{- end }}
