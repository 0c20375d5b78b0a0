# When each alert fires, and when it does not, for promtool test rules: a sample a minute. What is asked
# for is every alert that fires at that time, so that each test also shows that no other one does.
rule_files: [../../deploy/prometheus/alerts.yaml]
evaluation_interval: 1m

tests:
  - name: partitions without an owner for a minute, not for a moment
    interval: 1m
    input_series:
      - { series: 'kvd_partition_leaderless_replicas{cluster="c", instance="n1"}', values: "0 85 0 0 4 4 4 0" }
      - { series: 'kvd_partition_leaderless_replicas{cluster="c", instance="n2"}', values: "0x7" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 3m, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 5m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdPartitionsWithoutOwner", alertstate="firing", severity="critical", cluster="c", instance="n1"}'
            value: 1
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 7m, exp_samples: [] }

  - name: all pods are pending, and so no targets; an install takes some minutes
    interval: 1m
    input_series:
      - { series: 'kvd:nodes_wanted{cluster="pending"}', values: "3x8" }
      - { series: 'kvd:nodes_wanted{cluster="new"}', values: "3x8" }
      - { series: 'up{job="kvd", cluster="new", instance="kvd-0"}', values: "_x3 0 1x4" }
      - { series: 'up{job="kvd", cluster="pending", instance="kvd-0"}', values: "_x7 1 1" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 6m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdClusterDown", alertstate="firing", severity="critical", cluster="pending"}'
            value: 1
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 8m, exp_samples: [] }

  - name: a shard that does not answer
    interval: 1m
    input_series:
      - { series: 'kvd_runtime_shard_answering{cluster="c", instance="n1", shard="0"}', values: "1x7" }
      - { series: 'kvd_runtime_shard_answering{cluster="c", instance="n1", shard="1"}', values: "1 0 1 0 0 0 1 1" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 2m, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 4m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdNodeStuck", alertstate="firing", severity="critical", cluster="c", instance="n1", shard="1"}'
            value: 1
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 6m, exp_samples: [] }

  - name: puts refused because a disk is full; refusals for other reasons are no full disk
    interval: 1m
    input_series:
      - { series: 'kvd_rpc_requests_total{cluster="c", instance="n1", op="put", reason="OK"}', values: "0+600x20" }
      - { series: 'kvd_rpc_requests_total{cluster="c", instance="n1", op="put", reason="VALUE_TOO_LARGE"}', values: "0+60x20" }
      - { series: 'kvd_rpc_requests_total{cluster="c", instance="n1", op="put", reason="DISK_FULL"}', values: "0x9 0+60x4 240x20" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 9m, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 13m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdDiskFull", alertstate="firing", severity="critical", cluster="c", instance="n1"}'
            value: 1
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 25m, exp_samples: [] }

  - name: a node that is down for a minute; one that missed a scrape is not, nor is what is no kvd
    interval: 1m
    input_series:
      - { series: 'up{job="kvd", cluster="c", instance="n1"}', values: "1 0 1 0 0 0 1" }
      - { series: 'up{job="other", instance="o"}', values: "0x6" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 2m, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 5m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdNodeDown", alertstate="firing", severity="warning", job="kvd", cluster="c", instance="n1"}'
            value: 1
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 6m, exp_samples: [] }

  - name: a node that starts again and again, unlike one that was restarted twice
    interval: 1m
    input_series:
      - { series: 'process_start_time_seconds{job="kvd", cluster="c", instance="n1"}', values: "100 100 200 200 300 300 400 400x20" }
      - { series: 'process_start_time_seconds{job="kvd", cluster="c", instance="n2"}', values: "100 100 200 200 300 300x21" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 5m, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 7m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdNodeRestarts", alertstate="firing", severity="warning", job="kvd", cluster="c", instance="n1"}'
            value: 1
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 25m, exp_samples: [] }

  - name: replicas that nobody makes anew
    interval: 1m
    input_series:
      - { series: 'kvd_topology_partitions_under_replicated{cluster="c", instance="n1"}', values: "0 256x10 0x5 256x20" }
      - { series: 'kvd_topology_partitions_under_replicated{cluster="c", instance="n2"}', values: "0 256x10 0x5 255x20" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 16m, exp_samples: [] }
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 32m, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 33m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdUnderReplicated", alertstate="firing", severity="warning", cluster="c"}'
            value: 1

  - name: a node that does not catch up; one that lacks what is underway does not lack much
    interval: 1m
    input_series:
      - { series: 'kvd_raft_behind_entries{cluster="c", instance="n1"}', values: "0 90000x15" }
      - { series: 'kvd_raft_behind_entries{cluster="c", instance="n2"}', values: "0 9000x15" }
      - { series: 'kvd_raft_behind_entries{cluster="c", instance="n3"}', values: "900000-100000x9 0x5" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 10m, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 11m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdNodeBehind", alertstate="firing", severity="warning", cluster="c", instance="n1"}'
            value: 1

  - name: a job that moves nothing; one that moves replicas, however slowly, is not stuck
    interval: 1m
    input_series:
      - { series: 'kvd_topology_jobs{cluster="c", instance="n1", kind="join", state="running"}', values: "0 1x110" }
      - { series: 'kvd_topology_jobs{cluster="c", instance="n1", kind="leave", state="running"}', values: "0x111" }
      - { series: 'kvd_partition_replicas{cluster="c", instance="n4"}', values: "0x10 1x25 2x75" }
      - { series: 'kvd_topology_jobs{cluster="d", instance="n1", kind="join", state="running"}', values: "0 1x110" }
      - { series: 'kvd_partition_replicas{cluster="d", instance="n4"}', values: "0x10 1x25 2x25 3x50" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 96m, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 97m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdJobStuck", alertstate="firing", severity="warning", cluster="c", kind="join"}'
            value: 1

  - name: a disk that is almost full
    interval: 1m
    input_series:
      - { series: 'kvd_storage_free_bytes{cluster="c", instance="n1"}', values: "20 14x5 20 14x11" }
      - { series: 'kvd_storage_capacity_bytes{cluster="c", instance="n1"}', values: "100x18" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 17m, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 18m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdDiskLow", alertstate="firing", severity="warning", cluster="c", instance="n1"}'
            value: 1

  - name: a certificate that expires within two weeks; without TLS there is none
    interval: 1m
    input_series:
      - { series: 'kvd_rpc_certificate_expires_timestamp_seconds{cluster="c", instance="n1"}', values: "1296000x1600" }
      - { series: 'kvd_rpc_certificate_expires_timestamp_seconds{cluster="c", instance="n2"}', values: "0x1600" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 24h, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 26h
        exp_samples:
          - labels: 'ALERTS{alertname="KvdCertificateExpires", alertstate="firing", severity="warning", cluster="c", instance="n1"}'
            value: 1

  - name: an authority and a client that expire raise one alert each for all nodes
    interval: 1m
    input_series:
      - { series: 'kvd_rpc_expiring_authorities{cluster="c", instance="n1"}', values: "0x10 1x10" }
      - { series: 'kvd_rpc_expiring_authorities{cluster="c", instance="n2"}', values: "0x10 1x10" }
      - { series: 'kvd_rpc_expiring_client_certificates{cluster="c", instance="n1"}', values: "0x21" }
      - { series: 'kvd_rpc_expiring_client_certificates{cluster="c", instance="n2"}', values: "0x10 2x10" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 10m, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 20m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdAuthorityExpires", alertstate="firing", severity="warning", cluster="c"}'
            value: 1
          - labels: 'ALERTS{alertname="KvdClientCertificateExpires", alertstate="firing", severity="warning", cluster="c"}'
            value: 1

  - name: a certificate that lives for a day, in its last six hours
    interval: 1m
    input_series:
      - { series: 'kvd_rpc_certificate_expires_timestamp_seconds{cluster="c", instance="n1"}', values: "86400x1200" }
      - { series: 'kvd_rpc_certificate_issued_timestamp_seconds{cluster="c", instance="n1"}', values: "0x1200" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 17h, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 19h
        exp_samples:
          - labels: 'ALERTS{alertname="KvdCertificateExpires", alertstate="firing", severity="warning", cluster="c", instance="n1"}'
            value: 1

  - name: snapshots that do not come; a node that gets one after the other is fine
    interval: 1m
    input_series:
      - { series: 'kvd_raft_awaited_snapshots{cluster="c", instance="n1"}', values: "9x30" }
      - { series: 'kvd_raft_awaited_snapshots{cluster="c", instance="n2"}', values: "200-1x30" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 14m, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 20m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdSnapshotsAwaited", alertstate="firing", severity="warning", cluster="c", instance="n1"}'
            value: 1

  - name: one large snapshot that advances is not stuck
    interval: 1m
    input_series:
      - { series: 'kvd_topology_jobs{cluster="c", instance="n1", kind="join"}', values: "1x60" }
      - { series: 'kvd_raft_awaited_snapshots{cluster="c", instance="n2"}', values: "1x60" }
      - { series: 'kvd_raft_behind_bytes{cluster="c", instance="n2"}', values: "2000000000-30000000x60" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 50m, exp_samples: [] }

  - name: a cut link, of which only some nodes know
    interval: 1m
    input_series:
      - { series: 'kvd_topology_cut_links{cluster="c", instance="n1"}', values: "0 0 1x5" }
      - { series: 'kvd_topology_cut_links{cluster="c", instance="n2"}', values: "0x7" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 2m, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 4m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdLinkCut", alertstate="firing", severity="warning", cluster="c"}'
            value: 1

  - name: a node misses new rules and another fails to reload, but not a rollout of a few minutes
    interval: 1m
    input_series:
      - { series: 'kvd_node_access_differs{cluster="c", instance="n1"}', values: "1x3 0x10" }
      - { series: 'kvd_node_access_differs{cluster="c", instance="n3"}', values: "0x3 1x10" }
      - { series: 'kvd_node_reload_failed{cluster="c", instance="n1"}', values: "1 1 0x12" }
      - { series: 'kvd_node_reload_failed{cluster="c", instance="n2"}', values: "0x3 1x10" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 3m, exp_samples: [] }
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 8m, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 10m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdAccessDiffers", alertstate="firing", severity="warning", cluster="c", instance="n3"}'
            value: 1
          - labels: 'ALERTS{alertname="KvdReloadFailed", alertstate="firing", severity="warning", cluster="c", instance="n2"}'
            value: 1

  - name: a stall that lasts, and not one that passes
    interval: 30s
    input_series:
      - { series: 'kvd_storage_stalled{cluster="c", instance="n1"}', values: "0 1x10" }
      - { series: 'kvd_storage_stalled{cluster="c", instance="n2"}', values: "0 0 0 1 1 0x6" }
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 2m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdDiskStalled", alertstate="firing", severity="warning", cluster="c", instance="n1"}'
            value: 1

  - name: a node that stays slow, and not one that recovers
    interval: 30s
    input_series:
      - { series: 'kvd_node_slow{cluster="c", instance="n1"}', values: "0 1x10" }
      - { series: 'kvd_node_slow{cluster="c", instance="n2"}', values: "0 0 0 0 1 1 1 0x4" }
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 3m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdNodeSlow", alertstate="firing", severity="warning", cluster="c", instance="n1"}'
            value: 1

  - name: damage, and the hour after a node has mended it
    interval: 1m
    input_series:
      - { series: 'kvd_storage_damaged{cluster="c", instance="n1"}', values: "0 0 1 1 0x70" }
      - { series: 'kvd_storage_renewed{cluster="c", instance="n1"}', values: "0x3 1x70" }
      - { series: 'process_start_time_seconds{cluster="c", instance="n1"}', values: "0x3 240x70" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 1m, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 30m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdDataDamaged", alertstate="firing", severity="warning", cluster="c", instance="n1"}'
            value: 1
      - { expr: 'count(ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: [{ labels: "{}", value: 1 }] }
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 70m, exp_samples: [] }

  - name: a node that slept; a clock that was set a little is followed
    interval: 1m
    input_series:
      - { series: 'kvd_node_wall_clock_ahead_seconds{cluster="c", instance="n1"}', values: "28800x20" }
      - { series: 'kvd_node_wall_clock_ahead_seconds{cluster="c", instance="n2"}', values: "-2x20" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 9m, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 11m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdClockAdrift", alertstate="firing", severity="warning", cluster="c", instance="n1"}'
            value: 1

  - name: slow requests; scans and what operators ask may take their time
    interval: 1m
    input_series:
      - { series: 'kvd_rpc_request_seconds_bucket{cluster="c", instance="n1", op="put", le="0.5"}', values: "0+97x20" }
      - { series: 'kvd_rpc_request_seconds_bucket{cluster="c", instance="n1", op="put", le="1"}', values: "0+100x20" }
      - { series: 'kvd_rpc_request_seconds_bucket{cluster="c", instance="n1", op="put", le="+Inf"}', values: "0+100x20" }
      - { series: 'kvd_rpc_request_seconds_bucket{cluster="c", instance="n1", op="get", le="0.5"}', values: "0+100x20" }
      - { series: 'kvd_rpc_request_seconds_bucket{cluster="c", instance="n1", op="get", le="1"}', values: "0+100x20" }
      - { series: 'kvd_rpc_request_seconds_bucket{cluster="c", instance="n1", op="get", le="+Inf"}', values: "0+100x20" }
      - { series: 'kvd_rpc_request_seconds_bucket{cluster="c", instance="n1", op="admin", le="0.5"}', values: "0+0x20" }
      - { series: 'kvd_rpc_request_seconds_bucket{cluster="c", instance="n1", op="admin", le="1"}', values: "0+100x20" }
      - { series: 'kvd_rpc_request_seconds_bucket{cluster="c", instance="n1", op="admin", le="+Inf"}', values: "0+100x20" }
      - { series: 'kvd_rpc_request_seconds_bucket{cluster="c", instance="n1", op="scan", le="0.5"}', values: "0+0x20" }
      - { series: 'kvd_rpc_request_seconds_bucket{cluster="c", instance="n1", op="scan", le="1"}', values: "0+100x20" }
      - { series: 'kvd_rpc_request_seconds_bucket{cluster="c", instance="n1", op="scan", le="+Inf"}', values: "0+100x20" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 10m, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 11m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdRequestsSlow", alertstate="firing", severity="warning", cluster="c", instance="n1", op="put"}'
            value: 1

  - name: a node that refuses one request in fifty; one in a thousand is nothing
    interval: 1m
    input_series:
      - { series: 'kvd_rpc_requests_total{cluster="c", instance="n1", op="put", reason="OK"}', values: "0+980x20" }
      - { series: 'kvd_rpc_requests_total{cluster="c", instance="n1", op="put", reason="OVERLOADED"}', values: "0+20x20" }
      - { series: 'kvd_rpc_requests_total{cluster="c", instance="n2", op="put", reason="OK"}', values: "0+999x20" }
      - { series: 'kvd_rpc_requests_total{cluster="c", instance="n2", op="put", reason="OVERLOADED"}', values: "0+1x20" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 5m, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 6m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdOverloaded", alertstate="firing", severity="warning", cluster="c", instance="n1"}'
            value: 1

  - name: unknown outcomes that go on; a lost owner leaves some, once
    interval: 1m
    input_series:
      - { series: 'kvd_partition_unknown_outcomes_total{cluster="c", instance="n1"}', values: "0+1x20" }
      - { series: 'kvd_partition_unknown_outcomes_total{cluster="c", instance="n2"}', values: "0 0 50x18" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 10m, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 11m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdOutcomesUnknown", alertstate="firing", severity="warning", cluster="c", instance="n1"}'
            value: 1

  - name: a slow disk
    interval: 1m
    input_series:
      - { series: 'kvd_storage_fsync_seconds_bucket{cluster="c", instance="n1", le="0.1"}', values: "0+97x20" }
      - { series: 'kvd_storage_fsync_seconds_bucket{cluster="c", instance="n1", le="0.25"}', values: "0+100x20" }
      - { series: 'kvd_storage_fsync_seconds_bucket{cluster="c", instance="n1", le="+Inf"}', values: "0+100x20" }
      - { series: 'kvd_storage_fsync_seconds_bucket{cluster="c", instance="n2", le="0.1"}', values: "0+100x20" }
      - { series: 'kvd_storage_fsync_seconds_bucket{cluster="c", instance="n2", le="0.25"}', values: "0+100x20" }
      - { series: 'kvd_storage_fsync_seconds_bucket{cluster="c", instance="n2", le="+Inf"}', values: "0+100x20" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 10m, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 11m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdFsyncSlow", alertstate="firing", severity="warning", cluster="c", instance="n1"}'
            value: 1

  - name: writes that wait for compactions a tenth of the time; a hundredth is usual
    interval: 1m
    input_series:
      - { series: 'kvd_storage_write_stall_seconds_total{cluster="c", instance="n1"}', values: "0+6x20" }
      - { series: 'kvd_storage_write_stall_seconds_total{cluster="c", instance="n2"}', values: "0+0.6x20" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 10m, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 14m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdWriteStalls", alertstate="firing", severity="warning", cluster="c", instance="n1"}'
            value: 1

  - name: a node that gets no CPU; a pause now and then is none
    interval: 1m
    input_series:
      - { series: 'kvd_heartbeat_self_late_seconds{cluster="c", instance="n1"}', values: "0 0.4x15" }
      - { series: 'kvd_heartbeat_self_late_seconds{cluster="c", instance="n2"}', values: "0 2 2 0x3 2 2 0x9" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 10m, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 11m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdNodeLate", alertstate="firing", severity="warning", cluster="c", instance="n1"}'
            value: 1

  - name: a single unsettled pop
    interval: 1m
    input_series:
      - { series: 'kvd_resp_unsettled_pops_total{cluster="c", instance="n1"}', values: "0x10 1x30" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 9m, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 13m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdPopsUnsettled", alertstate="firing", severity="warning", cluster="c", instance="n1"}'
            value: 1
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 30m, exp_samples: [] }

  - name: unsettled pops that a node finds at its start after a long outage
    interval: 1m
    input_series:
      - { series: 'kvd_resp_unsettled_pops_total{cluster="c", instance="n1"}', values: "_x30 2x30" }
      - { series: 'process_start_time_seconds{cluster="c", instance="n1"}', values: "_x30 1790x30" }
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 33m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdPopsUnsettled", alertstate="firing", severity="warning", cluster="c", instance="n1"}'
            value: 1
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 50m, exp_samples: [] }

  - name: elections without end; a lost node costs some, and owners that change places none
    interval: 1m
    input_series:
      - { series: 'kvd_raft_led_groups{cluster="c", instance="n1"}', values: "128x60" }
      - { series: 'kvd_raft_led_groups{cluster="c", instance="n2"}', values: "129x60" }
      - { series: 'kvd_raft_elections_total{cluster="c", instance="n1", reason="suspicion"}', values: "0+40x40 1600x20" }
      - { series: 'kvd_raft_elections_total{cluster="d", instance="n1", reason="suspicion"}', values: "0 0 170x58" }
      - { series: 'kvd_raft_elections_total{cluster="d", instance="n1", reason="transfer"}', values: "0+100x60" }
      - { series: 'kvd_raft_led_groups{cluster="d", instance="n1"}', values: "257x60" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 14m, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 25m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdElections", alertstate="firing", severity="warning", cluster="c"}'
            value: 1
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 50m, exp_samples: [] }

  - name: a night without a backup, by timer or by CronJob; the newest backup of a cluster counts
    interval: 5m
    input_series:
      - { series: 'kvd_backup_last_success_timestamp_seconds{cluster="c", instance="m1"}', values: "0x400 120000x20" }
      - { series: 'kvd_backup_last_success_timestamp_seconds{cluster="d", instance="m1"}', values: "0x420" }
      - { series: 'kvd_backup_last_success_timestamp_seconds{cluster="d", instance="m2"}', values: "0x287 86400x132" }
      - { series: 'kube_cronjob_status_last_successful_time{cluster="e", cronjob="kvd-backup"}', values: "0x400 120000x20" }
      - { series: 'kube_cronjob_status_last_successful_time{cluster="f", cronjob="other"}', values: "0x420" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 29h, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 31h
        exp_samples:
          - labels: 'ALERTS{alertname="KvdBackupTooOld", alertstate="firing", severity="warning", cluster="c"}'
            value: 1
          - labels: 'ALERTS{alertname="KvdBackupTooOld", alertstate="firing", severity="warning", cluster="e"}'
            value: 1
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 34h, exp_samples: [] }

  - name: frequent backups that stop are too old after an hour, and stay so; a few by hand are not frequent
    interval: 5m
    input_series:
      - { series: 'kvd_backup_last_success_timestamp_seconds{cluster="c", instance="m1"}', values: "0+300x24 7200x400" }
      - { series: 'kube_cronjob_status_last_successful_time{cluster="e", cronjob="kvd-backup"}', values: "0+300x24 7200x400" }
      - { series: 'kvd_backup_last_success_timestamp_seconds{cluster="works", instance="m1"}', values: "0+300x424" }
      - { series: 'kvd_backup_last_success_timestamp_seconds{cluster="by-hand", instance="m1"}', values: "0+300x5 1500x282 86400x136" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 3h, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 3h15m
        exp_samples: &stopped
          - labels: 'ALERTS{alertname="KvdBackupTooOld", alertstate="firing", severity="warning", cluster="c"}'
            value: 1
          - labels: 'ALERTS{alertname="KvdBackupTooOld", alertstate="firing", severity="warning", cluster="e"}'
            value: 1
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 32h5m, exp_samples: *stopped }

  - name: a cluster whose backup never succeeded, or is not reported any more; a new one has a night's time
    interval: 5m
    input_series:
      - { series: 'up{job="kvd", cluster="never", instance="n1"}', values: "1x400" }
      - { series: 'kube_cronjob_status_last_successful_time{cluster="never", cronjob="other"}', values: "0+300x400" }
      - { series: 'up{job="kvd", cluster="lost", instance="n1"}', values: "1x400" }
      - { series: 'kvd_backup_last_success_timestamp_seconds{cluster="lost", instance="m1"}', values: "0 0" }
      - { series: 'up{job="kvd", cluster="timer", instance="n1"}', values: "1x400" }
      - { series: 'kvd_backup_last_success_timestamp_seconds{cluster="timer", instance="m1"}', values: "_x288 86400x112" }
      - { series: 'up{job="kvd", instance="kvd-0"}', values: "1x400" }
      - { series: 'kube_cronjob_status_last_successful_time{cronjob="kvd-backup"}', values: "_x288 86400x112" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 29h, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 31h
        exp_samples:
          - labels: 'ALERTS{alertname="KvdBackupMissing", alertstate="firing", severity="warning", cluster="never"}'
            value: 1
          - labels: 'ALERTS{alertname="KvdBackupMissing", alertstate="firing", severity="warning", cluster="lost"}'
            value: 1

  - name: keys that stay locked; a failover is no alert
    interval: 1m
    input_series:
      - { series: 'kvd_node_oldest_intent_seconds{instance="stuck"}', values: "0+60x5 0x5" }
      - { series: 'kvd_node_oldest_intent_seconds{instance="failover"}', values: "0 1 0 2 0x6" }
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 3m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdKeysLocked", alertstate="firing", severity="critical", instance="stuck"}'
            value: 1
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 8m, exp_samples: [] }

  - name: a copy that falls behind, and one that has ended with a small lag; a short outage is no alert
    interval: 1m
    input_series:
      - { series: 'kvd_replicate_lag_seconds{target="behind"}', values: "1+60x20 1x10" }
      - { series: 'kvd_replicate_lag_seconds{target="brief"}', values: "1 61 121 181 1x26" }
      - { series: 'kvd_replicate_lag_seconds{target="ended"}', values: "1x30" }
      - { series: 'kvd_replicate_report_timestamp_seconds{target="behind"}', values: "0+60x30" }
      - { series: 'kvd_replicate_report_timestamp_seconds{target="ended"}', values: "0x20 1260+60x10" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 5m, exp_samples: [] }
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 10m
        exp_samples:
          - labels: 'ALERTS{alertname="KvdReplicateBehind", alertstate="firing", severity="warning", target="behind"}'
            value: 1
          - labels: 'ALERTS{alertname="KvdReplicateStopped", alertstate="firing", severity="warning", target="ended"}'
            value: 1
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 25m, exp_samples: [] }
