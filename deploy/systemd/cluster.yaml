# The cluster of this machine's kvd@ services. As it is: one node, n1, for programs on this machine.
#
#   systemctl enable --now kvd@n1
#   kvctl put greeting hello
#
# For a cluster of several machines: list them all below, remove what is wrong with the file as
# `kvd --config /etc/kvd/cluster.yaml --check-config` has it, copy it unchanged to every machine, and
# start each one's node. Before the first start: what is under `cluster:` stays as it is founded.
# `kvd --print-config=sample` explains every key.
version: 1
cluster:
  name: main
  partitions: 256                # about 100 for each node that there will ever be
nodes:
  - { name: n1, address: "127.0.0.1:7400" }
  # - { name: n1, address: "10.0.0.1:7400", zone: rack-a }
  # - { name: n2, address: "10.0.0.2:7400", zone: rack-b }
  # - { name: n3, address: "10.0.0.3:7400", zone: rack-c }
defaults:
  data_dir: /var/lib/kvd/${node}

# Needed as soon as an address is not loopback: /usr/share/doc/kvd/manual/cluster.md has commands that
# make the files. A key must be readable by kvd (chgrp kvd, chmod 640) and not by others.
# tls:
#   mode: mutual
#   ca_file: /etc/kvd/tls/ca.pem
#   cert_file: /etc/kvd/tls/${node}.pem
#   key_file: /etc/kvd/tls/${node}.key
