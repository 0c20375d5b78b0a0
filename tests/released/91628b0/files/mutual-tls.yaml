# Three nodes that trust only certificates of one authority. A certificate's URI says who it is:
#   kvd://vault/node/n1        may speak to peers as n1
#   kvd://vault/client/billing may do what the rules below allow
#   kvd://vault/admin/alice    may change the cluster
# Nodes dialled by address need that address among their certificate's subject alternative names.
version: 1
cluster:
  name: vault
  replication: 3
nodes:
  - { name: n1, address: "10.0.0.1:7400" }
  - { name: n2, address: "10.0.0.2:7400" }
  - { name: n3, address: "10.0.0.3:7400" }
tls:
  mode: mutual
  ca_file: /etc/kvd/tls/ca.pem
  cert_file: /etc/kvd/tls/${node}.pem
  key_file: /etc/kvd/tls/${node}.key
auth:
  rules:
    - { identity: "kvd://vault/client/billing", allow: [read, write], prefix: "billing/" }
    - { identity: "kvd://vault/client/reports-*", allow: [read] }
    - { identity: "kvd://vault/admin/*", allow: [read, write, admin] }
