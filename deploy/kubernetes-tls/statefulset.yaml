# Rendered by deploy/helm/render. Edit your own copy; in kvd's sources, edit the chart.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kvd
  namespace: kvd
spec:
  template:
    spec:
      containers:
        - name: kvd
          env:
            - name: KVCTL_CLUSTER_FILE
              value: /etc/kvd/cluster.yaml
            - name: KVCTL_CERT
              value: /etc/kvd-admin/tls.crt
            - name: KVCTL_KEY
              value: /etc/kvd-admin/tls.key
          volumeMounts:
            - name: tls
              mountPath: /etc/kvd-tls
              readOnly: true
            - name: admin
              mountPath: /etc/kvd-admin
              readOnly: true
      volumes:
        - name: tls
          secret:
            secretName: kvd-nodes
            defaultMode: 288
        - name: admin
          secret:
            secretName: kvd-admin
            defaultMode: 288
