# The nodes of ../compose.yaml, which talk only to those who have a certificate. In this folder make
# them with the openssl commands of SECURITY.md ("With other tools"):
#
#   for node in n1 n2 n3; do issue node $node DNS:$node IP:127.0.0.1; done
#   issue client health                      # Asks each node whether it answers.
#   issue admin alice                        # You: kvctl --cacert ca.pem --cert alice.pem --key ...
#
# Move ca.key to where no container gets. Give the nodes' keys to the containers' user, and start:
#
#   podman unshare chown 65532 n?.key health.key         # With docker: sudo chown ...
#   podman-compose -f ../compose.yaml -f compose.yaml up
x-tls: &tls
  environment:
    KVD_CONFIG: /etc/kvd-tls/cluster.yaml
    KVCTL_CACERT: /etc/kvd-tls/ca.pem
    KVCTL_CERT: /etc/kvd-tls/health.pem
    KVCTL_KEY: /etc/kvd-tls/health.key
  volumes: ["./tls:/etc/kvd-tls:ro"]  # From the folder of the first file.

services:
  n1: *tls
  n2: *tls
  n3: *tls
