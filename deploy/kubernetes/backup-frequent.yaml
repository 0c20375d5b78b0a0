# Rendered by deploy/helm/render. Edit your own copy; in kvd's sources, edit the chart.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: kvd-backup
spec:
  schedule: '*/5 * * * *'
  jobTemplate:
    spec:
      template:
        spec:
          containers:
            - name: kvctl
              args:
                - |
                  kvctl backup create /backup/kvd --frequent
                  # prune reads all backups that it keeps, so it runs once an hour.
                  find /backup/ -maxdepth 1 -name pruned -mmin -60 | grep -q . && exit
                  kvctl backup prune /backup/kvd --keep-within 2h --keep-hourly 24 --keep-daily 7
                  touch /backup/pruned
