# The nodes of ../kubernetes, which talk only to those who have a certificate. With cert-manager in
# the Kubernetes cluster: kubectl apply -k deploy/kubernetes-tls
# What to change before: the same as there, and the names in certificates.yaml if nodes are added.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: kvd
resources:
  - ../kubernetes
  - certificates.yaml
  - client.yaml
replacements:
  - source: { kind: StatefulSet, name: kvd, fieldPath: spec.template.spec.containers.0.image }
    targets:
      - select: { kind: Pod, name: kvctl }
        fieldPaths: [spec.containers.0.image]
patches:
  - path: statefulset.yaml
  - path: backup.yaml
  - path: restore.yaml
configMapGenerator:
  - name: kvd
    namespace: kvd
    behavior: replace
    files: [cluster.yaml]
