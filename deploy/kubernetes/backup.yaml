# Rendered by deploy/helm/render. Edit your own copy; in kvd's sources, edit the chart.
# Give this volume a storage class that outlives the nodes' disks.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: kvd-backup
spec:
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 20Gi } }
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: kvd-backup
spec:
  schedule: "15 4 * * *"
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      template:
        metadata:
          labels: { app.kubernetes.io/name: kvd-backup }
        spec:
          restartPolicy: Never
          terminationGracePeriodSeconds: 1  # The shell ignores SIGTERM, and the Job's next pod needs the folder.
          automountServiceAccountToken: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            runAsGroup: 65532
            fsGroup: 65532
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: { type: RuntimeDefault }
          containers:
            - name: kvctl
              image: kvd
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: { drop: [ALL] }
              command: [sh, -ec]
              args:
                - |
                  kvctl backup create /backup/kvd
                  kvctl backup prune /backup/kvd --keep 7  # It verifies them, too.
              env:
                - { name: KVCTL_CLUSTER_FILE, value: /etc/kvd/cluster.yaml }
                - { name: RELEASE, value: kvd/kvd }
              resources:
                requests:
                  cpu: 250m
                  memory: 256Mi
              volumeMounts:
                - { name: backup, mountPath: /backup }
                - { name: cluster, mountPath: /etc/kvd }
          volumes:
            - { name: backup, persistentVolumeClaim: { claimName: kvd-backup } }
            - { name: cluster, configMap: { name: kvd } }
