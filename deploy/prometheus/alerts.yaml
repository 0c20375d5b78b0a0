# What somebody should be told of kvd, for Prometheus' rule_files.
#
# severity "critical": keys cannot be read or written, somebody has to get up. "warning": everything is
# served, but slower, or with less left to lose: in working hours.
#
# Each alert says what it means (description) and what to do (next). The rules expect a scrape job
# "kvd", at most a minute between two scrapes, and, where one Prometheus watches several clusters, a
# label "cluster" on their targets: see prometheus.yaml beside this file.
groups:
  - name: kvd
    rules:
      # Clients are refused, or wait.
      - alert: KvdPartitionsWithoutOwner
        expr: kvd_partition_leaderless_replicas > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions have no owner within reach of {{ $labels.instance }}"
          description: >-
            Their keys can be neither read nor written through this node, and if all nodes say so, not at
            all: a majority of their replicas is down or unreachable.
          next: >-
            kvctl status says which nodes are missing. Start them, or mend the network between them. If a
            majority is lost for good: kvd recover, as manual/restore.md says.
      - alert: KvdClusterDown
        # The Helm chart records kvd:nodes_wanted.
        expr: kvd:nodes_wanted unless on (cluster) up{job="kvd"} == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "no node of {{ $labels.cluster }} answers"
          description: >-
            No key is served, or Prometheus does not reach the pods. Pending pods cause no other alert.
          next: >-
            kubectl -n NAMESPACE describe pods says what the pods wait for, such as a machine or a volume.
      - alert: KvdNodeStuck
        expr: kvd_runtime_shard_answering == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "shard {{ $labels.shard }} of {{ $labels.instance }} does not answer"
          description: >-
            The process runs and does nothing. Whoever asks it waits; the other nodes took over what it
            owned.
          next: >-
            Look whether its disk hangs or nobody reads its log. Then restart it: systemctl restart kvd@NODE,
            and kvctl wait --ready.
      - alert: KvdKeysLocked
        expr: kvd_node_oldest_intent_seconds > 10
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "a transaction has locked keys on {{ $labels.instance }} for {{ $value | humanizeDuration }}"
          description: >-
            Reads and writes of these keys wait, and then fail. All other keys are served.
          next: >-
            kvctl doctor names the partition that has to decide the transaction. The keys are free when it
            has a majority again, and can reach this node.

      - alert: KvdDiskFull
        expr: sum by (cluster, instance) (rate(kvd_rpc_requests_total{reason="DISK_FULL"}[5m])) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} refuses puts: a disk is full"
          description: >-
            The disk is full where an owner keeps its data. Deletes and reads go on, puts of
            the partitions it owns are refused.
          next: >-
            kvctl nodes shows whose disk it is. Make room there, or add a node that takes a share: kvctl join.
            It heals by itself.

      # Everything is served, and less may happen than before.
      - alert: KvdNodeDown
        expr: up{job="kvd"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: >-
            The others serve what it owned, and nobody waits. Of three replicas two are left: the loss of one
            more node stops writes.
          next: >-
            kvctl status says how the others see it, journalctl -u kvd@NODE why it ended. Start it; if it is
            lost: kvctl replace OLD NEW, or kvctl remove.
      - alert: KvdNodeRestarts
        expr: changes(process_start_time_seconds{job="kvd"}[15m]) > 2
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} started {{ $value }} times within 15 minutes"
          description: >-
            Each time the others take over, and it has to catch up before it counts again.
          next: >-
            journalctl -u kvd@NODE: the last line before each end says why, and
            manual/reference/errors.md what the exit code means.
      - alert: KvdUnderReplicated
        expr: max by (cluster) (kvd_topology_partitions_under_replicated) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} partitions lack a replica for 15 minutes"
          description: >-
            They are served. After topology.remove_after their replicas should have been made anew on other
            nodes; so there is no node that could take them, or nobody is allowed to decide it.
          next: >-
            kvctl status says what is in the way. Start the missing node, or bring another one: kvctl replace
            OLD NEW.
      - alert: KvdNodeBehind
        expr: kvd_raft_behind_entries > 10000
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} lacks {{ $value | humanize }} entries, and does not catch up"
          description: >-
            Its replicas do not count until they have them: the loss of another node may stop
            writes.
          next: >-
            kvctl nodes, and kvctl ring for what moves. Its disk or its network is slower than what is
            written; compare KvdFsyncSlow, and the dashboard's disk.
      - alert: KvdSnapshotsAwaited
        expr: >-
          kvd_raft_awaited_snapshots > 0 unless delta(kvd_raft_awaited_snapshots[15m]) < 0
          unless delta(kvd_raft_behind_bytes[5m]) < 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} replicas of {{ $labels.instance }} wait for a snapshot, and get none"
          description: >-
            They do not count until they have one: the loss of another node may stop writes.
          next: >-
            kvctl status, and the logs of the owners. Is its disk full, or is more written than its network
            can carry?
      - alert: KvdLinkCut
        expr: max by (cluster) (kvd_topology_cut_links) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} pairs of nodes are up and cannot reach each other"
          description: >-
            A third node passes requests on. Replicas behind the cut fall behind, and the loss of that third
            node may stop keys.
          next: >-
            kvctl status names the nodes. Look at routes and firewalls between their peer addresses, and stop
            no node meanwhile.
      # Nodes differ for a moment while a new cluster file is rolled out.
      - alert: KvdAccessDiffers
        expr: kvd_node_access_differs > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has other access rules or Redis users than other nodes"
          description: >-
            A client that one node refuses may be served by another. Either side may have missed a change of
            the cluster file.
          next: >-
            kvctl status says which nodes agree. Give every node the same cluster file, and run systemctl
            reload kvd@NODE there.
      - alert: KvdReloadFailed
        expr: kvd_node_reload_failed > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} could not reload its cluster file or certificate"
          description: >-
            The node keeps its earlier settings or certificate, and may not start again with these files.
          next: >-
            journalctl -u kvd@NODE names the mistake. Correct the file, and run systemctl reload kvd@NODE.
      - alert: KvdNodeSlow
        expr: kvd_node_slow > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The disk or the link of {{ $labels.instance }} is much slower than those of its peers"
          description: >-
            The node has handed its partitions over where it could. Writes become slow if a majority needs
            it, as while another node is down.
          next: >-
            kvctl status says whether it is the disk or the link. See "A slow node" in
            manual/reference/damage.md.
      # A node may mend itself between two scrapes.
      - alert: KvdDiskStalled
        expr: kvd_storage_stalled > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is stalled"
          description: >-
            The node cannot write or read its files in time, and has handed its partitions over where
            it could. It falls behind, so one more failure may stop them.
          next: >-
            kvctl status names the cause. Look at its disk (dmesg, iostat), and at "A disk that hangs" in
            manual/recovery.md.

      - alert: KvdDataDamaged
        expr: >-
          kvd_storage_damaged > 0
          or (kvd_storage_renewed > 0 and time() - process_start_time_seconds < 3600)
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has found damage in its data"
          description: >-
            Its disk returned other bytes than were written. With three replicas of each key the others serve
            everything, and the node copies its data anew. With fewer, some keys may be unreadable.
          next: >-
            kvctl status says whether it is mended. Look at its disk (dmesg, smartctl) in any case, and at
            "Replace a disk, or damaged data" in manual/recovery.md.
      - alert: KvdClockAdrift
        expr: abs(kvd_node_wall_clock_ahead_seconds) > 5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "the time of {{ $labels.instance }} is {{ $value | humanizeDuration }} off its machine's clock"
          description: >-
            The machine was suspended, or its clock was set. If most nodes are off, keys with an absolute end
            expire at the wrong time.
          next: >-
            kvctl doctor compares the clocks. If the machine's clock is right, restart the node.
      - alert: KvdJobStuck
        expr: >-
          max by (cluster, kind) (kvd_topology_jobs) > 0
          unless on (cluster) sum by (cluster) (changes(kvd_partition_replicas[30m])) > 0
          unless on (cluster) (delta(kvd_raft_behind_bytes[5m]) < 0 and kvd_raft_awaited_snapshots > 0)
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "a job ({{ $labels.kind }}) is underway and has moved no replica for half an hour"
          description: >-
            Everything is served, but the cluster does not get the shape that somebody asked for.
          next: >-
            kvctl jobs: its last column says what it waits for. kvctl jobs ID --abort takes it back.
      - alert: KvdDiskLow
        expr: kvd_storage_free_bytes / kvd_storage_capacity_bytes < 0.15
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk left"
          description: >-
            Below storage.min_free, 5 % unless the file says otherwise, or more on a small disk, puts to what it owns
            are refused.
          next: >-
            kvctl nodes shows what kvd itself takes of it. Make room, or add a node that takes a share: kvctl
            join.
      - alert: KvdAuthorityExpires
        expr: max by (cluster) (kvd_rpc_expiring_authorities) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "a certificate authority of {{ $labels.cluster }} expires soon"
          description: >-
            From then on all certificates that it has issued are refused.
          next: >-
            kvctl doctor names it and the date. Change the authority as SECURITY.md says.
      - alert: KvdClientCertificateExpires
        expr: max by (cluster) (kvd_rpc_expiring_client_certificates) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the certificate of a client of {{ $labels.cluster }} expires soon"
          description: >-
            From then on that client cannot connect.
          next: >-
            kvctl doctor names it and the date. Renew it and let the client connect again, or revoke it.
      # In the last quarter of its life, and 14 days before its end at the earliest. Nodes of 0.2 do not
      # tell its life: if theirs was renewed lately, in its last hour.
      - alert: KvdCertificateExpires
        expr: >-
          kvd_rpc_certificate_expires_timestamp_seconds - time() < 14 * 86400
          and kvd_rpc_certificate_expires_timestamp_seconds > 0
          unless kvd_rpc_certificate_expires_timestamp_seconds - time()
          > (kvd_rpc_certificate_expires_timestamp_seconds - kvd_rpc_certificate_issued_timestamp_seconds) / 4
          unless (changes(kvd_rpc_certificate_expires_timestamp_seconds[14d]) > 0
          and kvd_rpc_certificate_expires_timestamp_seconds - time() > 3600
          unless kvd_rpc_certificate_issued_timestamp_seconds)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: >-
            From then on neither clients nor other nodes connect to it.
          next: >-
            Put a new certificate in the place of the old one (tls.cert_file, tls.key_file): kvd uses it within
            5 s, without a restart, and says in its log why if it does not.
      - alert: KvdBackupTooOld
        # Frequent backups get one hour. They are remembered until the limit of 30 hours takes over.
        expr: >-
          time() - max by (cluster) (kvd_backup_last_success_timestamp_seconds
          or kube_cronjob_status_last_successful_time{cronjob="kvd-backup"}) > 30 * 3600
          or (time() - max by (cluster) (kvd_backup_last_success_timestamp_seconds
          or kube_cronjob_status_last_successful_time{cronjob="kvd-backup"}) > 3600
          and on (cluster) max_over_time((changes(kvd_backup_last_success_timestamp_seconds[2h])
          or changes(kube_cronjob_status_last_successful_time{cronjob="kvd-backup"}[2h]))[31h:30m]) >= 12)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "the last backup succeeded {{ $value | humanizeDuration }} ago"
          description: >-
            A restore would lose everything that was written since.
          next: >-
            journalctl -u kvd-backup says why it failed, and systemctl start kvd-backup tries again. The unit of
            frequent backups is kvd-backup-frequent. On Kubernetes:
            kubectl -n kvd logs -l app.kubernetes.io/name=kvd-backup.
      - alert: KvdBackupMissing
        expr: >-
          count by (cluster) (up{job="kvd"}) unless on (cluster) (kvd_backup_last_success_timestamp_seconds
          or kube_cronjob_status_last_successful_time{cronjob="kvd-backup"})
        for: 30h
        labels: { severity: warning }
        annotations:
          summary: "no successful backup is known"
          description: >-
            No backup has ever succeeded, or Prometheus is not told of it. Without a backup, deleted keys
            cannot be brought back.
          next: >-
            Set up the nightly backup of manual/backup.md, or look why it fails: journalctl -u kvd-backup.
            If it succeeds, give node_exporter or kube-state-metrics the same label "cluster" as the nodes.
      - alert: KvdReplicateBehind
        expr: kvd_replicate_lag_seconds > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the copy at {{ $labels.target }} is {{ $value | humanizeDuration }} behind its source"
          description: >-
            A switch to the copy would lose what was written in that time.
          next: >-
            journalctl -u kvd-replicate says which cluster it waits for. If it is copying, the source is
            written faster than the link or the target can follow, or the first copy is not finished.
      - alert: KvdReplicateStopped
        expr: time() - kvd_replicate_report_timestamp_seconds > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "kvctl replicate to {{ $labels.target }} last reported {{ $value | humanizeDuration }} ago"
          description: >-
            The copy gets no changes, and its lag is not known.
          next: >-
            journalctl -u kvd-replicate says why it has ended, and manual/replication.md what to do. If the
            copy is no longer wanted, remove its file of metrics.

      # Slower than it should be.
      - alert: KvdRequestsSlow
        expr: >-
          histogram_quantile(0.99, sum by (cluster, instance, op, le) (
          rate(kvd_rpc_request_seconds_bucket{op!~"admin|scan"}[5m]))) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "one {{ $labels.op }} in a hundred takes {{ $value | humanizeDuration }} at {{ $labels.instance }}"
          description: >-
            Clients wait, and some give up before they are answered.
          next: >-
            kvctl status first: is a node missing? Then the log of this node (journalctl -u kvd@NODE): it has
            a line for each slow operation, with where its time went.
      - alert: KvdOverloaded
        expr: >-
          sum by (cluster, instance) (rate(kvd_rpc_requests_total{reason="OVERLOADED"}[5m]))
          / sum by (cluster, instance) (rate(kvd_rpc_requests_total[5m])) > 0.01
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} refuses {{ $value | humanizePercentage }} of what it is asked"
          description: >-
            More is asked than it can do or than limits.max_inflight_bytes lets it hold. Nothing of what is
            refused was applied; clients that try again add to it.
          next: >-
            Ask less, or spread it over more nodes: kvctl join, then kvctl jobs. Is one node asked more than
            the others? Give clients all endpoints.
      - alert: KvdOutcomesUnknown
        expr: sum by (cluster, instance) (rate(kvd_partition_unknown_outcomes_total[5m])) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps telling clients that the outcome of a write is unknown"
          description: >-
            Their time was up before a majority had the write. It may be applied or not; whoever repeats it
            under the same request id is safe, as kvd's own clients do.
          next: >-
            kvctl status: are owners lost again and again, or is a node slow? Compare KvdFsyncSlow and
            KvdElections; allow more time than timeouts.request if clients give less.
      - alert: KvdPopsUnsettled
        # A node counts the pops of its last run before its first scrape, which increase() can miss.
        expr: >-
          sum by (cluster, instance) (increase(kvd_resp_unsettled_pops_total[15m])) > 0
          or sum by (cluster, instance) (
          kvd_resp_unsettled_pops_total > 0 and time() - process_start_time_seconds < 900)
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} may have lost elements that Redis clients have popped"
          description: >-
            The node could neither send them to their clients nor put them back.
          next: >-
            Search its log for "a popped element may be lost", which names the keys and the reasons.
            Check these queues for missing jobs.
      - alert: KvdFsyncSlow
        expr: >-
          histogram_quantile(0.99, sum by (cluster, instance, le) (
          rate(kvd_storage_fsync_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "the disk of {{ $labels.instance }} takes {{ $value | humanizeDuration }} to make a write durable"
          description: >-
            Every put waits for a majority of such disks. From 500 ms on the node gives away what it owns.
          next: >-
            Who else writes to that disk? iostat -x 1. If it stays so, move the node to another one: kvctl
            replace OLD NEW.
      - alert: KvdWriteStalls
        expr: rate(kvd_storage_write_stall_seconds_total[5m]) > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} spends {{ $value | humanizePercentage }} of its time waiting for compactions"
          description: >-
            More is written than its disk can put in order. What is committed is applied late, and reads of
            it wait.
          next: >-
            kvctl nodes: does it own more than the others (kvctl rebalance)? Otherwise write less, or give it
            a faster disk.
      - alert: KvdNodeLate
        expr: kvd_heartbeat_self_late_seconds > 0.3
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is up to {{ $value | humanizeDuration }} late with its own heartbeats"
          description: >-
            It gets no CPU in time, or its machine is paused. The others suspect it, and what it owns
            changes hands for nothing.
          next: >-
            Who else runs there? top, and vmstat 1 for stolen time. Give it a machine, or cores, of its own.
      - alert: KvdElections
        expr: >-
          sum by (cluster) (increase(kvd_raft_elections_total{reason!="transfer"}[5m]))
          > 0.5 * sum by (cluster) (kvd_raft_led_groups)
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "owners are elected again and again, {{ $value | humanize }} times in 5 minutes"
          description: >-
            Each time the keys of a partition wait for some milliseconds, or up to a second.
          next: >-
            The dashboard's suspicions say which node loses touch with whom; kvctl status how they see it.
            Look at its network, and at KvdNodeLate and KvdFsyncSlow.
