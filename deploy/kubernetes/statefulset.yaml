# Rendered by deploy/helm/render. Edit your own copy; in kvd's sources, edit the chart.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kvd
spec:
  serviceName: kvd-nodes
  replicas: 3
  podManagementPolicy: Parallel  # All must be up once for the cluster to be founded.
  selector:
    matchLabels: { app.kubernetes.io/name: kvd }
  template:
    metadata:
      labels: { app.kubernetes.io/name: kvd }
    spec:
      terminationGracePeriodSeconds: 90
      affinity:
        podAntiAffinity:         # A machine that is lost takes one copy with it.
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: kvd }
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: kvd
          image: kvd
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          args: [--stay]         # After `kvctl leave`, until its pod is taken away.
          env:
            - name: KVD_NODE
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: HOME, value: /var/lib/kvd }  # For the records of kvctl undo.
          ports:
            - { name: clients, containerPort: 7400 }
            - { name: peers, containerPort: 7401 }
            - { name: http, containerPort: 7480 }
          startupProbe:          # The next pod may stop when this one has caught up: up to a day.
            httpGet: { path: "/readyz?startup", port: http }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 43200
          livenessProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 10
            timeoutSeconds: 3
            failureThreshold: 3
          readinessProbe:        # From then on the Service sends clients here while it serves.
            httpGet: { path: /servez, port: http }
            periodSeconds: 1     # Three failures take less than the 5 s of timeouts.drain_delay.
            timeoutSeconds: 3
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 500m
              memory: 1Gi
          volumeMounts:
            - { name: data, mountPath: /var/lib/kvd }
            - { name: cluster, mountPath: /etc/kvd }
      volumes:
        - { name: cluster, configMap: { name: kvd } }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 20Gi } }
