# Rendered by deploy/helm/render. Edit your own copy; in kvd's sources, edit the chart.
# Only a pattern for `kubectl create job --from`. It never runs by itself: February has no 31st.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: kvd-restore
spec:
  schedule: "0 0 31 2 *"
  suspend: true
  jobTemplate:
    spec:
      backoffLimit: 0
      ttlSecondsAfterFinished: 86400
      template:
        metadata:
          labels: { app.kubernetes.io/name: kvd-restore }
        spec:
          restartPolicy: Never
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
                  # shellcheck shell=sh disable=SC2086  # OPTIONS has several words.
                  # manual/reference/kubernetes.md describes SNAPSHOT, OPTIONS, CONFIRM and UNDO.
                  set -f
                  export XDG_STATE_HOME=/backup/state  # The records of kvctl undo outlive the Job.
                  refuse() {
                    echo "Nothing was restored. $1" >&2
                    echo "manual/reference/kubernetes.md shows how to give the Job a variable." >&2
                    exit 1
                  }

                  [ "$UNDO" != yes ] || exec kvctl undo --yes $OPTIONS
                  case " $OPTIONS " in
                    *" --plan "* | *" --dry-run "*) ;;
                    *)
                      key=$(kvctl keys --limit 1 -o json -t 5m)
                      [ -z "$key" ] || [ "$CONFIRM" = "$RELEASE" ] ||
                        refuse "The cluster has keys. To restore into it, or to continue, set CONFIRM=$RELEASE"
                      ;;
                  esac

                  folder=/backup/kvd
                  if [ -n "$RESTIC_REPOSITORY" ] && [ "$SNAPSHOT" != volume ]; then
                    if [ -z "$SNAPSHOT" ]; then
                      restic snapshots --no-lock --tag kvd
                      clusters=$(restic snapshots --no-lock --tag kvd --json |
                        grep -o '"hostname":"[^"]*"' | sort -u | wc -l)
                      [ "$clusters" = 1 ] ||
                        refuse "The snapshots are of $clusters clusters. Set SNAPSHOT to an ID above, or to volume."
                    fi
                    folder=/download/kvd
                    restic restore "${SNAPSHOT:-latest}" --no-lock --tag kvd --target "$folder"
                  fi
                  kvctl backup list "$folder"
                  exec kvctl restore "$folder" $OPTIONS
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
