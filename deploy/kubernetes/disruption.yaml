# Rendered by deploy/helm/render. Edit your own copy; in kvd's sources, edit the chart.
# One node at a time may be away.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: kvd
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: kvd }
