# Three nodes on this machine, plaintext on loopback. One terminal per node:
#   kvd --config loopback-three-nodes.yaml --node n1      (n2, n3)
#   kvctl -e 127.0.0.1:7400 status
# Peers listen on the client port + 1, HTTP on the client port + 80.
version: 1
cluster:
  name: demo
nodes:
  - { name: n1, address: "127.0.0.1:7400" }
  - { name: n2, address: "127.0.0.1:7410" }
  - { name: n3, address: "127.0.0.1:7420" }
defaults:
  data_dir: .kvd-demo/${node}
