# The guide is deploy/manual/kubernetes.md. Only `image` and one way of `tls` are required.
# As a dependency, the chart also accepts `enabled`, for `condition: kvd.enabled`.

# Built from deploy/container/Containerfile, such as registry.example.net/kvd:1.
image: ""
imagePullSecrets: []             # Such as [{ name: registry }].

# The number of pods. Before you lower it, let the nodes with the highest numbers leave.
nodes: 3
# The copies of each key, not the pods. At most `nodes`. To change it later, run `kvctl replicas` first.
replicas: 3
# The chart refuses fewer than three copies unless this is true. With fewer, keys are unavailable while a
# pod is down, and only a backup replaces a lost volume.
allowFewerReplicas: false

# These three are fixed when the cluster is founded.
clusterName: ""                  # By default the name of the StatefulSet.
partitions: 256                  # A power of two: about 100 for each node that there will ever be.
# Versions begin above this number. With 0 or `now` it is derived from the time, which is right for a
# restore too. Set a number only if `kvctl restore` asks for one.
firstIndex: 0

tls:                             # Choose one of certManager, secrets and plaintext.
  certManager: false             # cert-manager makes an authority for this cluster, and the two Secrets.
  dnsNames: []                   # With certManager: names that clients dial, besides those of the Service.
  secrets: {}                    # Secrets of your own, each with ca.crt, tls.crt and tls.key:
  #   nodes: NAME                  for each pod, the URI kvd://CLUSTER/node/POD and the DNS name
  #                                POD.kvd-nodes.NAMESPACE.svc; and the names by which clients dial the Service
  #   admin: NAME                  the URI kvd://CLUSTER/admin/kubernetes, for kvctl in the pods and for the Jobs
  plaintext: false               # Every pod of the Kubernetes cluster may read, write and remove nodes.

# What clients may do, with TLS. A client that no rule fits may do nothing, and admins may do everything.
# A change restarts the nodes. Leave this empty if you prefer `kvctl access grant`: a cluster that has
# adopted its rules (manual/reference/access.md) ignores this list.
rules: []
#  - { identity: client/billing, allow: [read, write], prefix: billing/ }
#  - { identity: client/reports-*, allow: [read] }

storage:                         # The volume of each node.
  size: 20Gi
  className: ""                  # By default that of the Kubernetes cluster.

# A node chooses its shards by its CPU limit, or without a limit by its CPU request.
resources:
  requests: { cpu: 500m, memory: 1Gi }
  limits: { memory: 2Gi }

# Spreads the pods over the zones of the machines, and the replicas of each key too. It needs Kubernetes
# 1.35, which gives a pod the zone of its machine, and a storage class with WaitForFirstConsumer.
# Choose it at the install, because a volume holds its pod in a zone.
# The pods then have an emptyDir without data, so kubectl drain needs --delete-emptydir-data.
zones: false
oneNodePerMachine: true          # false is for trials on fewer machines than nodes.
nodeSelector: {}
tolerations: []

# These hold for the pods of the nodes and of all Jobs.
runAsUser: 65532                 # Also the group. `auto` leaves both to the platform. Choose it at the install.
podAnnotations: {}
priorityClassName: ""
serviceAccountName: ""           # An account that exists. No pod mounts its token.

redis:
  enabled: false
  port: 6379
  sentinelName: ""               # With the name of a master, such as kvd, each node is a Sentinel too.
  sentinelPort: 26379

monitoring:                      # For the Prometheus Operator.
  enabled: false
  labels: {}                     # Those by which your Prometheus selects PodMonitors and PrometheusRules.
  alerts: ""                     # In one release: --set-file monitoring.alerts=deploy/prometheus/alerts.yaml

# Further sections of the cluster file (config/README.md), such as { limits: { max_value_bytes: 2MiB } }.
# A change restarts the nodes, one after the other.
settings: {}
env: {}                          # Variables of the nodes, such as { KVD_MAX_FEATURE_LEVEL: 10 }.

backup:
  enabled: true
  # false keeps the last seven backups, and with restic also one a day for a week. true keeps all of two
  # hours, one an hour for a day and one a day for a week, and uploads them once an hour.
  frequent: false
  schedule: ""                   # In UTC. By default at 04:15, or every five minutes if frequent.
  rate: ""                       # Bytes per second, by default 4MiB.
  deadlineHours: 23              # A Job is ended after this time, so that the next one can run.
  storage:                       # The volume of the backups. Choose a class that outlives the nodes' disks.
    size: 20Gi
    className: ""
  resources:                     # Of each Job.
    requests: { cpu: 250m, memory: 256Mi }
  restic:                        # An encrypted copy of that volume in an S3 store.
    repository: ""               # Such as s3:https://s3.example.net/kvd-backups. It is created if it is missing.
    # A Secret with RESTIC_PASSWORD, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. It may have further
    # variables of restic, and CA_CERT with the PEM of the store's private authority.
    secret: ""
    keepDays: 30
