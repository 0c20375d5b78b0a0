# Rendered by deploy/helm/render. Edit your own copy; in kvd's sources, edit the chart.
version: 1
cluster:
  name: "main"
  partitions: 1024  # About 100 for each node that there will ever be.
nodes:  # Each is named like its pod. A node that the cluster does not know yet joins by itself.
  - { name: kvd-0, address: "kvd-0.kvd-nodes.kvd.svc:7400" }
  - { name: kvd-1, address: "kvd-1.kvd-nodes.kvd.svc:7400" }
  - { name: kvd-2, address: "kvd-2.kvd-nodes.kvd.svc:7400" }
defaults:
  listen: "0.0.0.0:7400"
  peer_listen: "0.0.0.0:7401"
  http_listen: "0.0.0.0:7480"
  data_dir: /var/lib/kvd/${node}
  # 0 goes by the pod's CPU limit, or without a limit by all CPUs of the machine.
  shards: 0
tls:
  mode: mutual
  ca_file: /etc/kvd-tls/ca.crt
  cert_file: /etc/kvd-tls/tls.crt
  key_file: /etc/kvd-tls/tls.key
