# Three nodes, which clients on this machine reach at 127.0.0.1:7400:
#
#   podman build -t kvd -f deploy/container/Containerfile .
#   podman-compose -f deploy/container/compose.yaml up
#
# or docker instead of podman. The file is mounted, not a config: Debian 12's podman-compose has none.
name: kvd

x-node: &node
  image: kvd
  restart: on-failure
  stop_grace_period: 90s
  healthcheck:                   # Images of podman's own format have none.
    test: [CMD, kvctl, ping]
    interval: 10s
    timeout: 5s
    start_period: 60s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

# A variable that is null has the value of the shell that runs Compose. deploy/manual/upgrade.md says when
# to set KVD_ALL_NODES_STOPPED.
services:
  n1:
    <<: *node
    environment: { KVD_NODE: n1, KVD_ALL_NODES_STOPPED: null }
    ports: ["127.0.0.1:7400:7400"]
    volumes: ["n1:/var/lib/kvd", "./cluster.yaml:/etc/kvd/cluster.yaml:ro"]
  n2:
    <<: *node
    environment: { KVD_NODE: n2, KVD_ALL_NODES_STOPPED: null }
    volumes: ["n2:/var/lib/kvd", "./cluster.yaml:/etc/kvd/cluster.yaml:ro"]
  n3:
    <<: *node
    environment: { KVD_NODE: n3, KVD_ALL_NODES_STOPPED: null }
    volumes: ["n3:/var/lib/kvd", "./cluster.yaml:/etc/kvd/cluster.yaml:ro"]

volumes:
  n1:
  n2:
  n3:
