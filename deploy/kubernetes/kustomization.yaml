# Three nodes and their nightly backup: kubectl apply -k deploy/kubernetes
# What to change before: the image, cluster.yaml (also the namespace in its addresses), the disks.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: kvd
resources:
  - namespace.yaml
  - services.yaml
  - statefulset.yaml
  - disruption.yaml
  - backup.yaml
  - restore.yaml
# For a backup every five minutes:
# patches: [{ path: backup-frequent.yaml }]
images:
  - name: kvd
    newTag: latest
# A changed file gets a new name, so that the nodes restart with it, one after the other.
configMapGenerator:
  - name: kvd
    files: [cluster.yaml]
