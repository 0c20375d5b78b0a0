version: 1
cluster: { name: a, id: "6f1c2a9e-0b1d-4c3e-8f5a-112233445566", replication: 1 }
topology: { heartbeat_interval: 50ms, remove_after: 0, handback_after: 0s }
nodes:
- name: "0x1f"
  address: "[::1]:7400"
  listen: "[::1]:0"
  http_listen: ""
  data_dir: "~"
  zone: "no"
log: { file: "a: b # \"c\"", level: warn, keys: plain }
debug: { reflection: false }
storage: { compression: zstd, min_free: 1GiB }
limits:
