# Rendered by deploy/helm/render. Edit your own copy; in kvd's sources, edit the chart.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: kvd-backup
  namespace: kvd
spec:
  jobTemplate:
    spec:
      template:
        spec:
          containers:
            - name: kvctl
              env:
                - name: KVCTL_CERT
                  value: /etc/kvd-tls/tls.crt
                - name: KVCTL_KEY
                  value: /etc/kvd-tls/tls.key
              volumeMounts:
                - name: tls
                  mountPath: /etc/kvd-tls
                  readOnly: true
          volumes:
            - name: tls
              secret:
                secretName: kvd-admin
                defaultMode: 288
