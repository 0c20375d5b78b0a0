# One node on this machine: to develop against. It knows which node it is, as there is only one:
#   kvd --config single-node.yaml
version: 1
cluster:
  name: solo
  replication: 1
nodes:
  - { name: n1, address: "127.0.0.1:7400" }
defaults:
  data_dir: .kvd-solo
