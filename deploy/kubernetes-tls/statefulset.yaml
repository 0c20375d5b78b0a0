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
          volumeMounts:
            - name: tls
              mountPath: /etc/kvd-tls
              readOnly: true
      volumes:
        - name: tls
          secret:
            secretName: kvd-nodes
            defaultMode: 288
