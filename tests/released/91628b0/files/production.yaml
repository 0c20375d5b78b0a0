# Five nodes in three racks, dialled by name and bound on every interface. With three replicas any
# node, and any one rack, may fail without stopping a key.
version: 1
cluster:
  name: prod
  partitions: 1024               # room for ten nodes
  replication: 3
topology:
  remove_after: 10m              # longer than a reboot
nodes:
  - { name: kv1, address: "kv1.example.net:7400", zone: rack-a }
  - { name: kv2, address: "kv2.example.net:7400", zone: rack-b }
  - { name: kv3, address: "kv3.example.net:7400", zone: rack-c }
  - { name: kv4, address: "kv4.example.net:7400", zone: rack-a }
  - { name: kv5, address: "kv5.example.net:7400", zone: rack-b }
defaults:
  listen: "0.0.0.0:7400"
  peer_listen: "0.0.0.0:7401"
  http_listen: "0.0.0.0:7480"    # scraped by Prometheus; has no TLS, so keep it inside the network
  data_dir: /var/lib/kvd/${node}
tls:
  mode: mutual
  ca_file: /etc/kvd/tls/ca.pem
  cert_file: /etc/kvd/tls/${node}.pem
  key_file: /etc/kvd/tls/${node}.key
rebalance: { max_bytes_per_second: 64MiB, max_concurrent: 4 }
storage:
  block_cache: 4GiB              # of 16 GiB of memory
  min_free: 10%
log: { level: info, format: journal }
